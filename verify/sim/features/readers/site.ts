// The cluster and the topic of one seed, with an operator who writes to the topic and keeps the model up to date.
//
// Partition 0 has its only replica on the node whose disk is lost or restored. Partition 1 has further replicas, so it can change
// its leader, and never loses a record.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { reassignPartitions } from '#clients/client/admin/reassignments.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { PROMPT_STREAMS_CONFIGS } from '#clients/client/testing/streams-member.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import type { Env } from '#foundation/env/env.ts'
import { retry } from '#foundation/env/retry.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { textHeader } from '#node/server/testing/schedules.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { formatErrorStack } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import { HEARTBEAT_MS, isClientFailure, TIMEOUT_MS } from '../positions/readers.ts'
import { RollbackSite } from '../rollback/site.ts'
import { NodeApis } from './drivers/node-apis.ts'
import { fetchFrom, TOPIC } from './fetch.ts'
import { LogModel, type PartitionContents } from './log-model.ts'
import type { ReadersPlan } from './plan.ts'

/** Longer than an outage, so that a running member keeps its positions unless its coordinator removes it. */
export const SESSION_MS = 20_000
/** Longer than a session, because a member whose response was lost holds its partitions until then. */
export const PATIENCE_MS = SESSION_MS + 60_000
const CONFIGS = {
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'group.share.min.record.lock.duration.ms': '5000',
  'group.share.record.lock.duration.ms': '5000',
  'chronik.iceberg.warehouse': 'file:///lake',
  ...PROMPT_STREAMS_CONFIGS,
  ...Object.fromEntries(
    ['consumer', 'share', 'streams'].flatMap((kind) => [
      ...['heartbeat', 'min.heartbeat'].map((name) => [`group.${kind}.${name}.interval.ms`, String(HEARTBEAT_MS)]),
      ...['session', 'min.session'].map((name) => [`group.${kind}.${name}.timeout.ms`, String(SESSION_MS)]),
    ]),
  ),
}

export class TopicSite {
  readonly world: World
  readonly chance: Prng
  readonly nodes: RollbackSite
  readonly cluster: SimCluster
  readonly apis: NodeApis
  readonly model = new LogModel()
  /** The node whose disk is lost or restored. */
  readonly victim: number
  readonly #topicConfigs: Readonly<Record<string, string>>
  readonly #hosts = new Set<SimHost>()
  #operator: Cluster
  #serial = 0
  /** The values up to this one may have been delivered while the topic had no order. */
  unorderedUpTo = 0

  constructor(world: World, chance: Prng, plan: ReadersPlan) {
    this.world = world
    this.chance = chance
    this.apis = new NodeApis(world)
    this.nodes = new RollbackSite(world, chance, plan.nodes, CONFIGS)
    this.cluster = this.nodes.cluster
    this.victim = chance.pick(this.cluster.ids)
    this.#topicConfigs = Object.assign({}, ...plan.rows.map(({ row }) => row.kind === 'reader' && row.topicConfigs))
    this.#operator = this.boot('operator').client
  }

  get operator(): Cluster {
    return this.#operator
  }

  get isOrdered(): boolean {
    return this.#topicConfigs[SHARE_ORDERING_CONFIG] === 'key'
  }

  get bootstrap(): string[] {
    return this.cluster.ids.map((id) => `${this.cluster.host(id).name}:9092`)
  }

  /** Starts a process on the host, in place of any that runs there. */
  boot(name: string): { readonly host: SimHost; readonly env: Env; readonly client: Cluster } {
    const host = this.world.simulation.host(name)
    this.adopt(host)
    host.kill()
    const env = host.boot()
    return { host, env, client: this.cluster.client(env, { requestTimeoutMs: TIMEOUT_MS }) }
  }

  /** Has the host killed when the seed ends. */
  adopt(host: SimHost): void {
    this.#hosts.add(host)
  }

  /** Reports it if a program that runs in the background fails. */
  watch(where: string, running: Promise<unknown>): Promise<void> {
    return running.then(
      () => undefined,
      (error: unknown) => this.world.report({ name: 'client-failed', where, text: formatErrorStack(error) }),
    )
  }

  /** The operator knows what has been done to the cluster, and trusts nothing that its client has cached. */
  restartOperator(): void {
    this.#operator = this.boot('operator').client
  }

  close(): void {
    this.nodes.sendAway(this.cluster.ids)
    for (const host of this.#hosts) host.kill()
  }

  settle<T>(work: Promise<T>): Promise<T> {
    return this.cluster.settle(work, PATIENCE_MS)
  }

  retry<T>(attempt: (operator: Cluster) => Promise<T>): Promise<T> {
    const operator = this.#operator
    return retry(operator.env, { delay: 50, timeoutMs: PATIENCE_MS, isRetriable: isClientFailure }, () =>
      attempt(operator),
    )
  }

  /** Unique within the seed, and valid JSON, as a job's data must be. */
  nextValue(): string {
    return String(++this.#serial)
  }

  /** Removes the topic's order by key, if it has one, while `change` runs. */
  async withoutOrder(change: () => Promise<void>): Promise<void> {
    if (!this.isOrdered) return change()
    const set = (value: string | null): Promise<unknown> =>
      this.settle(
        this.retry((operator) =>
          alterConfig(operator, { type: 'topic', name: TOPIC }, { [SHARE_ORDERING_CONFIG]: value }),
        ),
      )
    this.unorderedUpTo = this.#serial
    await set(null)
    await change()
    await set('key')
    // Every leader must have the config again before the next records are written.
    await this.cluster.pass(1_000)
  }

  async createTopic(): Promise<void> {
    const { cluster, victim } = this
    await cluster.create(TOPIC, { assignments: [[victim], [victim]], configs: this.#topicConfigs })
    if (cluster.ids.length === 1) return
    // A pair of replicas begins an era at a loss, although it loses nothing.
    const others = cluster.ids.filter((id) => id !== victim).slice(this.chance.below(2))
    const replicas = [victim, ...others]
    await this.settle(this.retry((operator) => reassignPartitions(operator, TOPIC, [{ partition: 1, replicas }])))
    const isMoved = (id: number): boolean => {
      const view = cluster.partition(id, TOPIC, 1)
      return view.replicas.length === replicas.length && view.reassignment === undefined
    }
    await cluster.until('the replicas are added', () => cluster.up.every(isMoved))
  }

  /** Resolves once every partition has acknowledged some records. Each is also a dead letter, for the row of the redrive. */
  write(countMax: number): Promise<void> {
    return this.retry(async (operator) => {
      const [topic] = await describeTopics(operator, [TOPIC])
      const producer = new Producer(operator, { lingerMs: 0, requestTimeoutMs: TIMEOUT_MS, autoCreateTopics: false })
      const sent = topic!.partitions.flatMap(({ partition }) =>
        Array.from({ length: this.chance.between(1, countMax) }, () => {
          const value = this.nextValue()
          const origin = Object.entries({ topic: 'gone', partition: '0', offset: value })
          const headers = origin.map(([name, text]) => textHeader(`__dlq.errors.${name}`, text))
          const key = this.isOrdered ? Buffer.from(`ordered ${Number(value) % 2}`) : null
          return producer.send({ topic: TOPIC, partition, key, value: Buffer.from(value), headers })
        }),
      )
      await Promise.all(sent).finally(() => producer.abort())
    })
  }

  /** Reads the topic into the model. */
  async observe(): Promise<void> {
    const contradiction = this.model.extend(await this.settle(this.retry(readTopic)))
    if (contradiction !== undefined) this.world.report({ name: 'record-lost', where: TOPIC, text: contradiction })
  }
}

async function readTopic(client: Cluster): Promise<PartitionContents[]> {
  const [topic] = await describeTopics(client, [TOPIC])
  const { topicId, partitions } = topic!
  const offsetsAt = async (at: 'beginning' | 'end'): Promise<Map<number, number>> => {
    const found = await findOffsets(
      client,
      partitions.map(({ partition }) => ({ topic: TOPIC, partition, at })),
    )
    return new Map(found.map(({ partition, offset }) => [partition, offset]))
  }
  const [starts, ends] = await Promise.all([offsetsAt('beginning'), offsetsAt('end')])
  return Promise.all(
    partitions.map(async (_, partition) => {
      const logStart = starts.get(partition)!
      const values: string[] = []
      while (logStart + values.length < ends.get(partition)!) {
        const records = await fetchFrom(client, { topicId, partition, offset: logStart + values.length })
        values.push(...records.map(({ value }) => value))
      }
      return { logStart, values }
    }),
  )
}
