// One group whose members come and go, pause, crash, and change between the classic and the consumer protocol, while its topic grows.

import { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Client } from '../../client/client.ts'
import type { Feature, FeatureGroup, FeatureHooks } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { ClassicMember } from './classic-member.ts'
import { ConsumerMember } from './consumer-member.ts'
import { groupTimeoutConfigs, SESSION_MS } from '../../client/group-timers.ts'
import { TopicFeed } from './feed.ts'
import { GROUP, type GroupHistory, type Member, TOPIC } from './member.ts'
import { checkFetchedOffset, checkExclusiveOwnership } from './ownership.ts'
import { addPartitionsLater } from '../../client/admin.ts'
import { CONSUMER_BUGS } from './bugs.ts'

type Protocol = 'classic' | 'consumer'

const SLOTS = 3
const FIRST_PARTITIONS = 3
/** How long each step of a protocol migration lasts, during which new members prefer that step's protocol. */
const ROLLOUT_STEP_MS = 1_000
const ROLLOUTS: readonly (readonly Protocol[])[] = [
  ['consumer'],
  ['classic', 'consumer'],
  ['consumer', 'classic'],
  ['classic', 'consumer', 'classic'],
  ['consumer', 'classic', 'consumer'],
]

export const consumers: Feature = {
  name: 'consumers',
  bugs: CONSUMER_BUGS,
  runsBesideRelease: true,
  moments: ['reconcile', 'reconcile', 'reconcile done', 'reconcile done', 'heartbeat', 'leave'],
  counters: [
    'assigned partitions',
    'fenced members',
    'slow revocations',
    'grown topics',
    'migrations to consumer',
    'migrations to classic',
  ],
  configs: ({ seed }) => groupTimeoutConfigs('consumer', seed),
  create: (world) => new ConsumerWorkload(world),
}

class ConsumerWorkload implements FeatureHooks {
  readonly topics = [{ name: TOPIC, partitions: FIRST_PARTITIONS }]
  readonly groups: readonly FeatureGroup[]
  readonly #world: World
  readonly #chance: Prng
  readonly #history: GroupHistory = {
    tenures: [],
    commits: [],
    nextOffset: (partition) => this.#feed?.nextOffset(partition) ?? this.#history.commits.length,
  }
  readonly #feed: TopicFeed | undefined
  /** The live members, by slot. */
  readonly #members = new Map<number, Member>()
  readonly #rollout: readonly Protocol[]
  readonly #isCooperative: boolean
  #partitions = FIRST_PARTITIONS
  #startedMs = 0
  /** True once the final check has finished, which tells the members to leave. */
  #isChecked = false
  #grown: Promise<void> | undefined

  constructor(world: World) {
    this.#world = world
    this.#chance = world.simulation.chance.split('consumers')
    this.#rollout = this.#chance.pick(ROLLOUTS)
    this.#isCooperative = this.#chance.chance(0.5)
    this.#feed = world.spec.needs.feedsConsumers ? new TopicFeed(() => this.#partitions) : undefined
    this.groups = this.#feed === undefined ? [] : [{ name: GROUP, kind: 'consumer' }]
  }

  start(): void {
    this.#startedMs = this.#world.nowMs
    for (let slot = 0; slot < SLOTS; slot++) {
      this.#fill(slot, this.#chance.chance(0.25) ? `instance-${slot}` : null)
    }
    void this.#world.spawn('watcher', (client) => this.#watch(client))
    const feed = this.#feed
    if (feed !== undefined) void this.#world.spawn('feeder', (client) => feed.run(client, () => this.#isChecked))
    if (this.#chance.chance(0.5)) {
      this.#grown = this.#world.spawn('operator', async (client) => {
        await addPartitionsLater(client, TOPIC, FIRST_PARTITIONS + 2)
        this.#partitions += 2
      })
    }
  }

  async check(): Promise<void> {
    const world = this.#world
    const healedMs = world.nowMs
    const converged = Promise.resolve(this.#grown).then(() => world.until(() => this.#isConverged(healedMs)))
    const isConverged = await world.stage(converged, () => {
      const owners = [...this.#members.values()].map(
        ({ client, owned, settledMs }) =>
          `${client.name} [${[...owned.keys()].join()}]${settledMs < 0 ? ' unsettled' : ''}`,
      )
      return { name: 'not-converged', where: GROUP, text: `${this.#partitions} partitions: ${owners.join(', ')}` }
    })
    for (const problem of checkExclusiveOwnership(this.#history.tenures)) world.report(problem)
    if (!isConverged) return
    const fetched = world.spawn('auditor', (client) => this.#checkOffsets(client))
    await world.stage(fetched, 'OffsetFetch')
    const feed = this.#feed
    if (feed !== undefined)
      await world.stage(
        world.until(() => feed.isAhead),
        'the feeder',
      )
    this.#isChecked = true
  }

  #isConverged(sinceMs: number): boolean {
    const members = [...this.#members.values()]
    const tenures = members.flatMap(({ owned }) => [...owned.values()])
    return (
      members.length === SLOTS &&
      members.every(({ settledMs }) => settledMs > sinceMs) &&
      tenures.length === this.#partitions &&
      new Set(tenures.map(({ partition }) => partition)).size === this.#partitions &&
      tenures.every(({ provenMs }) => provenMs > sinceMs)
    )
  }

  get #protocol(): Protocol {
    const step = Math.floor((this.#world.nowMs - this.#startedMs) / ROLLOUT_STEP_MS)
    return this.#rollout[Math.min(step, this.#rollout.length - 1)]!
  }

  /** Starts a member in the slot, and replaces it whenever it exits. */
  #fill(slot: number, instanceId: string | null): void {
    const world = this.#world
    const protocol = this.#protocol
    const again = (): void => {
      this.#members.delete(slot)
      if (world.problems.length === 0 && !this.#isChecked) this.#fill(slot, instanceId)
    }
    const main = async (client: Client): Promise<void> => {
      const classic = { isCooperative: this.#isCooperative, partitions: () => this.#partitions }
      const member =
        protocol === 'classic'
          ? new ClassicMember(client, this.#history, instanceId, classic)
          : new ConsumerMember(client, this.#history, instanceId)
      this.#members.set(slot, member)
      await client.sleep(client.chance.between(0, 150))
      while (!this.#isChecked && !client.misbehaves(protocol === this.#protocol ? 0.02 : 0.3)) {
        await member.step()
        if (client.misbehaves(0.005)) world.crash(client.name)
        if (!client.misbehaves(0.04)) continue
        client.note('pauses')
        // Pause for about the session timeout or longer, so that the next commit races with the member's expiry or follows it.
        await client.sleep(SESSION_MS + client.chance.pick([client.chance.between(-120, 20), 600, 800]))
        await member.commit()
      }
      client.note('leaves')
      await member.leave()
    }
    void world.spawn(`${protocol}-${slot}`, main, again).then(again)
  }

  /** Counts the group's protocol migrations, and checks that none of them loses a committed offset. */
  async #watch(client: Client): Promise<void> {
    let before: string | undefined
    while (this.#world.isFaulty) {
      await client.sleep(200)
      const { response } = await client.call(listGroups, {
        to: { group: GROUP },
        version: 5,
        body: { statesFilter: [], typesFilter: [] },
        errorOf: ({ errorCode }) => errorCode,
      })
      const type = response?.groups.find(({ groupId }) => groupId === GROUP)?.groupType.toLowerCase()
      if (type === undefined) client.forget({ group: GROUP })
      if (type === undefined || type === before) continue
      if (before !== undefined) this.#world.count(`migrations to ${type}`)
      client.note(`the group's type is ${type}`)
      before = type
      await this.#checkOffsets(client)
    }
  }

  async #checkOffsets(client: Client): Promise<void> {
    const sentMs = this.#world.nowMs
    const partitionIndexes = Array.from({ length: this.#partitions }, (_, i) => i)
    const { topics } = await client.insist(offsetFetch, {
      to: { group: GROUP },
      version: 7,
      body: { groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes }] },
      errorOf: (response) => response.errorCode || response.topics[0]!.partitions[0]!.errorCode,
    })
    for (const { partitionIndex: partition, committedOffset: offset } of topics[0]!.partitions) {
      const problems = checkFetchedOffset(this.#history.commits, { partition, offset, sentMs })
      for (const problem of problems) this.#world.report(problem)
    }
  }
}
