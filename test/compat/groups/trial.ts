// A test fixture with three nodes, a continuously written topic, and the workers of one group that consumes it.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { waitFor } from '../../../harness/wait.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Consumer, type ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { describeGroupsAtCoordinator, type DescribedGroup } from '#clients/client/admin/group-descriptions.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { SuiteContext } from '../suite.ts'
import { buildWorkers, GroupWorkerPool } from './workers.ts'

export const TOPIC = 'work'
export const GROUP = 'workers'
export const DEAD_LETTERS = 'dlq.work'
export const TIMEOUT_MS = 120_000
const PRODUCE_EVERY_MS = 200
const RECORDS_AT_ONCE = 48
/** Makes the batches large enough that a redelivered record arrives as an excerpt of its batch. */
const KEY = Buffer.alloc(200, 'k')
const NODE_DOWN_MS = 3_000

const SETTINGS = [
  'offsets.topic.num.partitions=3',
  'share.coordinator.state.topic.num.partitions=3',
  'group.share.min.record.lock.duration.ms=1000',
  ...['consumer', 'share'].flatMap((type) => [
    `group.${type}.min.session.timeout.ms=15000`,
    `group.${type}.session.timeout.ms=15000`,
    `group.${type}.min.heartbeat.interval.ms=1000`,
    `group.${type}.heartbeat.interval.ms=1000`,
  ]),
]

export const recordKey = (record: { partition: number; offset: number }): string =>
  `${record.partition}@${record.offset}`

export class GroupFixture {
  readonly nodes: ClusterProcesses
  readonly cluster: Cluster
  readonly workers: GroupWorkerPool
  /** The values of the acknowledged records, by `recordKey`. */
  readonly produced = new Map<string, string>()
  readonly #directory: string
  readonly #producer: Producer
  #producing: NodeJS.Timeout | undefined
  #produceFailure: unknown

  private constructor(directory: string, portBase: number) {
    const settings = SETTINGS.flatMap((setting) => ['--set', setting])
    this.#directory = directory
    this.nodes = new ClusterProcesses({ directory, nodes: 3, portBase, settings })
    const bootstrap = this.nodes.bootstrap()
    this.cluster = new Cluster(nodeEnv(), { bootstrap: addressesOf(bootstrap) })
    this.#producer = new Producer(this.cluster, { deliveryTimeoutMs: TIMEOUT_MS })
    const http = this.nodes.ids.map((id) => `127.0.0.1:${this.nodes.httpPort(id)}`).join()
    this.workers = new GroupWorkerPool({ bootstrap, http, topic: TOPIC, group: GROUP })
  }

  /** Starts the fixture, which is closed when the suite ends. */
  static async open(
    context: SuiteContext,
    name: string,
    partitions: number,
    configs: Record<string, string> = {},
  ): Promise<GroupFixture> {
    await buildWorkers()
    const trial = new GroupFixture(path.join(context.directory, name), await context.freePorts(PORTS_PER_CLUSTER))
    context.afterSuite(() => trial.#close())
    await trial.nodes.open()
    await createTopic(trial.cluster, { name: TOPIC, partitions, replicationFactor: 3, configs })
    return trial
  }

  startProducing(partitions: number, valueOf: (index: number) => string): void {
    let index = 0
    this.#producing = setInterval(() => {
      for (let i = 0; i < RECORDS_AT_ONCE; i++) {
        const value = valueOf(index++)
        this.#producer.send({ topic: TOPIC, partition: i % partitions, key: KEY, value: Buffer.from(value) }).then(
          (record) => this.produced.set(recordKey(record), value),
          (error: unknown) => (this.#produceFailure ??= error),
        )
      }
    }, PRODUCE_EVERY_MS)
  }

  async stopProducing(): Promise<void> {
    clearInterval(this.#producing)
    await this.#producer.flush()
    if (this.#produceFailure !== undefined) throw this.#produceFailure
  }

  async describeGroup(): Promise<DescribedGroup & { readonly coordinator: number }> {
    const coordinator = new Coordinator(this.cluster, GROUP)
    return coordinator.call({ timeoutMs: TIMEOUT_MS, repeatable: true }, async (connection) => {
      const group = (await describeGroupsAtCoordinator(connection, [GROUP])).get(GROUP)!
      if (group instanceof Error) throw group
      return { ...group, coordinator: coordinator.nodeId! }
    })
  }

  /** Kills the node with SIGKILL, and starts it again after the others have had time to take over. */
  async crash(nodeId: number): Promise<void> {
    await this.nodes.kill(nodeId)
    await sleep(NODE_DOWN_MS)
    await this.nodes.start(nodeId)
  }

  /** Waits until every running worker has reported an event of this type since the call. */
  async untilAllReport(type: 'read' | 'accepted'): Promise<void> {
    const sinceMs = Date.now()
    for (const worker of this.workers.running) {
      await this.until(`${worker.name} to report "${type}"`, () =>
        this.workers.events.some(
          (event) => event.timeMs > sinceMs && event.worker === worker.name && event.type === type,
        ),
      )
    }
  }

  async untilShareGroupHasNoLag(partitions: number): Promise<void> {
    await this.until('a lag of 0', async () => {
      const offsets = await findShareOffsets(this.cluster, GROUP)
      return offsets.length === partitions && offsets.every(({ lag }) => lag === 0)
    })
  }

  async readRecords(partition: { topic: string; partition: number }): Promise<ConsumedRecord[]> {
    const consumer = new Consumer(this.cluster)
    consumer.assign([{ ...partition, from: 'beginning' }])
    const found: ConsumedRecord[] = []
    do found.push(...(await consumer.poll(1_000)))
    while ((found.at(-1)?.offset ?? -1) + 1 !== consumer.highWatermark(partition))
    consumer.close()
    return found
  }

  /** Returns the headers of a partition's records, by `recordKey`. */
  async readHeaders(partition: { topic: string; partition: number }): Promise<Map<string, Record<string, string>>> {
    return new Map(
      (await this.readRecords(partition)).map((record) => [recordKey(record), textHeadersOf(record.headers)]),
    )
  }

  /** Returns the timestamp of each record's first dead letter, by the record's `recordKey`. */
  async readDeadLetterTimes(): Promise<Map<string, number>> {
    const letters = await this.readRecords({ topic: DEAD_LETTERS, partition: 0 })
    return new Map(
      letters.toReversed().map(({ headers, timestampMs }) => {
        const texts = textHeadersOf(headers)
        return [`${texts['__dlq.errors.partition']}@${texts['__dlq.errors.offset']}`, timestampMs]
      }),
    )
  }

  /** Returns the `recordKey` of each record that was dead-lettered. */
  async readDeadLetters(): Promise<Set<string>> {
    return new Set((await this.readDeadLetterTimes()).keys())
  }

  /** Waits until `isDone` returns true. Fails early if a worker exits unexpectedly. */
  async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(what, TIMEOUT_MS, () => this.workers.running.length > 0 && isDone(), 300)
  }

  async #close(): Promise<void> {
    clearInterval(this.#producing)
    this.#producer.abort()
    this.cluster.close()
    await Promise.all([this.workers.close(), this.nodes.close()])
    const lines = this.workers.events.map((event) => Object.values(event).join(' '))
    writeFileSync(path.join(this.#directory, 'events.txt'), lines.join('\n'))
  }
}
