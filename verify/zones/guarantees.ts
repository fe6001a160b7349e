// Tests each row of "What each cluster survives" in docs/concepts/guarantees.md. A seed builds one simulated cluster, gives the controller
// time for its automatic changes, and then really removes nodes, zones and disks. Clients alone judge the outcome.

import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import { RACK_REPAIR_DELAY_MS } from '#kafka/controller/reassignment/rack-repair.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { acceptAllDataLoss, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ClientJudge, JUDGE_CONFIGS } from './client-judge.ts'
import type { Count } from './histories.ts'

interface Guarantee {
  /** The rack of each node, or `-` for none. */
  readonly layout: string
  readonly replicas: number
  /** How many nodes the cluster keeps serving without. */
  readonly nodes: number
  /** How many disks it can lose. Defaults to `nodes`. */
  readonly disks?: number
  /** Whether it keeps serving, and loses no record, without any one zone. */
  readonly zone?: true
  /** How many nodes found the cluster. The others join one by one. Defaults to all. */
  readonly founders?: number
  readonly config?: Readonly<Record<string, string>>
  /** The values of `chronik.survival.priority` that the cluster gets one after the other, each in a rolling restart. */
  readonly priorities?: readonly string[]
}

const PRIORITY = 'chronik.survival.priority'
const TWO_COPIES = {
  'offsets.topic.replication.factor': '2',
  'transaction.state.log.replication.factor': '2',
  'share.coordinator.state.topic.replication.factor': '2',
}

export const GUARANTEES: readonly Guarantee[] = [
  // Racks that allow only one of the two promises.
  { layout: 'aaabc', replicas: 5, nodes: 2 },
  { layout: 'aaaaabc', replicas: 5, nodes: 2 },
  { layout: 'abcaa', replicas: 3, nodes: 1, zone: true, founders: 3 },
  { layout: 'aaabc', replicas: 3, nodes: 1, zone: true, founders: 1 },
  { layout: 'abcaa', replicas: 5, nodes: 2, founders: 3, config: { [PRIORITY]: 'nodes' } },
  // The priority `rack` cuts the voters to three, as 0.6.0 always did.
  { layout: 'aaabc', replicas: 3, nodes: 1, zone: true, priorities: ['rack', 'current'] },
  { layout: 'aaabc', replicas: 5, nodes: 2, priorities: ['rack', 'nodes'] },
  // One node, and two.
  { layout: '-', replicas: 1, nodes: 0 },
  { layout: 'a', replicas: 1, nodes: 0 },
  { layout: '--', replicas: 2, nodes: 0, disks: 1, config: TWO_COPIES },
  { layout: 'ab', replicas: 2, nodes: 0, disks: 1, config: TWO_COPIES },
  { layout: '--', replicas: 2, nodes: 0, disks: 1, founders: 1, config: TWO_COPIES },
  // Three or more nodes.
  { layout: '---', replicas: 3, nodes: 1 },
  { layout: '---', replicas: 3, nodes: 1, founders: 1 },
  { layout: '----', replicas: 3, nodes: 1 },
  { layout: 'aaa', replicas: 3, nodes: 1 },
  { layout: 'aaabc', replicas: 3, nodes: 1 },
  // Five or more nodes.
  { layout: '-----', replicas: 5, nodes: 2 },
  { layout: '-----', replicas: 5, nodes: 2, founders: 1 },
  { layout: '------', replicas: 5, nodes: 2 },
  { layout: '-------', replicas: 5, nodes: 2, founders: 3 },
  { layout: '--------', replicas: 7, nodes: 2, founders: 7 },
  // Two zones.
  { layout: 'aab', replicas: 3, nodes: 1 },
  { layout: 'abab', replicas: 3, nodes: 1 },
  { layout: 'aaaab', replicas: 5, nodes: 2 },
  { layout: 'ababab', replicas: 5, nodes: 2, founders: 3 },
  // Three or more zones.
  { layout: 'abc', replicas: 3, nodes: 1, zone: true },
  { layout: 'aabc', replicas: 3, nodes: 1, zone: true },
  { layout: 'aaabbc', replicas: 3, nodes: 1, zone: true },
  { layout: 'aabbc', replicas: 5, nodes: 2, zone: true },
  { layout: 'aaabcd', replicas: 5, nodes: 2, zone: true },
  { layout: 'aaaabbc', replicas: 5, nodes: 2, zone: true },
  { layout: 'aaabcb', replicas: 5, nodes: 2, zone: true, founders: 5 },
  { layout: 'abcabc', replicas: 5, nodes: 2, zone: true, founders: 3 },
]

const WITH_ACLS = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }
/** Longer than the 10 s after which a node that enforces ACLs refuses clients without a controller (law R8.12). */
const OUTAGE_MS = 13_000
const REPAIR_MS = RACK_REPAIR_DELAY_MS + 5_000
const RECOVERY_MS = 3_000

/** Seeds 1 and 2 test the first guarantee with and without ACLs, seeds 3 and 4 the second, and so on. */
export async function runGuarantee(seed: number, count: Count): Promise<void> {
  const guarantee = GUARANTEES[((seed - 1) >> 1) % GUARANTEES.length]!
  const { layout, replicas, founders = layout.length } = guarantee
  const hasAcls = seed % 2 === 1
  try {
    await new GuaranteeDrill(guarantee, { seed, hasAcls, count }).run()
  } catch (error) {
    const cluster = `${layout} with ${founders} founders, ${replicas} replicas and ${hasAcls ? '' : 'no '}ACLs`
    throw new Error(`${cluster}: ${messageOfError(error)}`, { cause: error })
  }
}

class GuaranteeDrill {
  readonly #guarantee: Guarantee
  readonly #hasAcls: boolean
  readonly #count: Count
  readonly #ids: readonly number[]
  readonly #cluster: SimCluster
  readonly #observed: SimReassignments
  readonly #judge: ClientJudge
  readonly #chance: Prng

  constructor(guarantee: Guarantee, { seed, hasAcls, count }: { seed: number; hasAcls: boolean; count: Count }) {
    const { layout, founders = layout.length, config } = guarantee
    this.#guarantee = guarantee
    this.#hasAcls = hasAcls
    this.#count = count
    this.#ids = Array.from(layout, (_, i) => i + 1)
    const configs = { ...JUDGE_CONFIGS, ...(hasAcls ? WITH_ACLS : {}), ...config }
    this.#cluster = SimCluster.off({ seed, nodes: founders, config: configs })
    for (const id of this.#ids) if (layout[id - 1] !== '-') this.#cluster.racks.set(id, layout[id - 1]!)
    this.#observed = new SimReassignments(this.#cluster, this.#ids)
    this.#judge = new ClientJudge(this.#cluster, layout.length)
    this.#chance = new Prng(`zones/guarantees/${seed}`)
  }

  async run(): Promise<void> {
    const { layout, nodes, disks = nodes, zone } = this.#guarantee
    await this.#build()
    const zones = zone ? [...Map.groupBy(this.#ids, (id) => layout[id - 1]).values()] : []
    const outages = nodes > 0 ? [this.#ofSmallestGroup(nodes), this.#sample(this.#ids, nodes)] : []
    for (const ids of [...outages, ...zones]) await this.#serveWithout(ids)
    if (disks > 0) await this.#loseDisks(this.#chance.pick([this.#ofSmallestGroup(disks), ...this.#sample(zones, 1)]))
    // Beyond the table, the cluster may stop serving, but loses nothing.
    for (const id of this.#ids) this.#cluster.kill(id)
    await this.#recover()
    await this.#judge.expectService('after all nodes were down')
  }

  async #build(): Promise<void> {
    const [cluster, judge] = [this.#cluster, this.#judge]
    const { replicas, config, priorities = [] } = this.#guarantee
    await cluster.boot(...cluster.ids)
    // In half of the clusters that grow, the internal topics exist before they do.
    if (config !== TWO_COPIES && this.#chance.chance(0.5)) await judge.createInternalTopics()
    await cluster.join(...this.#ids.slice(cluster.ids.length))
    await judge.createTopics(replicas)
    if (this.#hasAcls) await judge.addAcls()
    await judge.expectService('at first')
    await cluster.pass(REPAIR_MS)
    for (const priority of priorities) {
      for (const id of this.#ids) {
        cluster.configs.set(id, { [PRIORITY]: priority })
        await cluster.stop(id)
        await this.#recover()
      }
      await cluster.pass(REPAIR_MS)
    }
  }

  async #serveWithout(ids: readonly number[]): Promise<void> {
    for (const id of ids) this.#cluster.kill(id)
    await this.#cluster.pass(OUTAGE_MS)
    await this.#judge.expectService(`without node ${ids.join(' and ')}`)
    await this.#recover()
    this.#count('outages')
  }

  /** The nodes return on empty disks, as docs/operations/lost-disks.md describes. */
  async #loseDisks(ids: readonly number[]): Promise<void> {
    const cluster = this.#cluster
    await this.#judge.expectService('before a loss of disks')
    const survivors = this.#ids.filter((id) => !ids.includes(id))
    // The others have joined through node 1, which can't answer until it has its own disk back.
    for (const id of cluster.ids.length === 1 && ids.includes(1) ? ids : []) {
      cluster.joinsThrough(id, survivors)
      cluster.options.set(id, { ...cluster.options.get(id), nodeId: id })
    }
    await replaceDisks(cluster, ...ids)
    await cluster.pass(OUTAGE_MS)
    const started = cluster.begin(...ids)
    await cluster.pass(RECOVERY_MS)
    // Without a majority of the nodes, only the operator can admit the new disks. The survivors still have every acknowledged record.
    if (survivors.length <= ids.length) await acceptAllDataLoss(cluster, survivors[0]!)
    await cluster.settle(started, 20_000)
    await this.#recover()
    await this.#judge.expectService(`after the loss of the disk of node ${ids.join(' and ')}`)
    this.#count('losses of disks')
  }

  async #recover(): Promise<void> {
    const cluster = this.#cluster
    await cluster.boot(...this.#ids.filter((id) => !cluster.up.includes(id)))
    await cluster.pass(RECOVERY_MS)
  }

  /** The worst nodes to lose: voters of the group that has the fewest, be it the metadata log or any partition. */
  #ofSmallestGroup(count: number): number[] {
    const { metadataGroup, topics } = this.#observed.metadata.image
    const groups: (readonly number[])[] = [
      metadataGroup === undefined ? this.#cluster.ids : nodeIdsOf(metadataGroup.voters),
      ...[...topics.values()].flatMap(({ partitions }) => partitions.map(({ replicas }) => replicas)),
    ]
    const sizeMin = Math.min(...groups.map(({ length }) => length))
    return this.#sample(this.#chance.pick(groups.filter(({ length }) => length === sizeMin)), count)
  }

  #sample<Item>(items: readonly Item[], count: number): Item[] {
    const left = [...items]
    while (left.length > count) left.splice(this.#chance.between(0, left.length - 1), 1)
    return left
  }
}
