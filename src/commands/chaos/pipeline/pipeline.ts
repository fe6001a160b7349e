// A transactional read-process-write pipeline that runs alongside the load (the producers) of `chronik chaos`: workers
// copy the load's topic to an output topic. At the end, the input is compared with two reads of the output: one made
// during the faults and one made afterwards.

import { createTopic } from '#clients/client/admin/topics.ts'
import { isTransient } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import type { PartitionContents } from '#commands/testbed/clients/whole-log.ts'
import type { Anomaly } from '#commands/testbed/history/anomaly.ts'
import { sleep, realClockAndTimers } from '#commands/testbed/processes/process.ts'
import type { PipelineStats } from '../report-data.ts'
import { consumerFailure, NotRecovered } from '../run-errors.ts'
import type { ScenarioDependencies } from '../scenario-context.ts'
import { poll } from '#foundation/env/retry.ts'
import { checkExactlyOnceOutput, type OutputRecord } from './check-output.ts'
import { PipelineWorkers } from './workers.ts'

export interface PipelineDependencies extends Pick<
  ScenarioDependencies,
  'env' | 'options' | 'view' | 'stopping' | 'errors'
> {
  readonly bootstrap: string
}

/** The transaction version of each worker. */
const PROTOCOLS = [2, 1, 2] as const
/**
 * How long the pipeline may make no progress. This exceeds the sum of the workers' transaction and session timeouts.
 */
const STALL_MS_MAX = 60_000
const POLL_MS = 50
/** How long a resumed zombie worker may run before it is killed. */
const ZOMBIE_MS = 1_000

export class Pipeline {
  readonly #parts: PipelineDependencies
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #output: string
  #workers: PipelineWorkers | undefined
  #follower: OutputReader | undefined
  #killed = 0
  #zombies = 0
  #checked: { readonly inputs: number; readonly outputs: number } | undefined
  anomalies: readonly Anomaly[] = []

  constructor(parts: PipelineDependencies) {
    const { env, options, bootstrap } = parts
    this.#parts = parts
    this.#cluster = new Cluster(env, { bootstrap: addressesOf(bootstrap), clientId: 'pipeline' })
    this.#groupId = `${options.topic}-pipeline`
    this.#output = `${options.topic}-output`
  }

  get workerCount(): number {
    return PROTOCOLS.length
  }

  get figures(): PipelineStats {
    return {
      topic: this.#output,
      committed: this.#workers?.committed ?? 0,
      aborted: this.#workers?.aborted ?? 0,
      workersKilled: this.#killed,
      zombies: this.#zombies,
      checked: this.#checked ?? null,
    }
  }

  async open(): Promise<void> {
    const { options, bootstrap, stopping, errors } = this.#parts
    const { topic: input, partitions, replicas: replicationFactor } = options
    const [groupId, output] = [this.#groupId, this.#output]
    await stopping.before(createTopic(this.#cluster, { name: output, partitions, replicationFactor }))
    this.#follower = this.#readOutput()
    this.#workers = new PipelineWorkers(
      PROTOCOLS.map((protocol, i) => ({
        bootstrap,
        groupId,
        input,
        output,
        partitions,
        protocol,
        name: `${input}-worker-${i + 1}`,
      })),
      errors.add,
    )
  }

  /**
   * Resolves when all workers are ready and another transaction has committed. Throws `NotRecovered` or `RunCancelled`.
   */
  async progress(): Promise<void> {
    const workers = this.#workers!
    const holds = async (what: string, condition: () => boolean): Promise<void> =>
      this.#until(what, () => {
        this.#parts.stopping.check()
        return condition()
      })
    await holds('not all workers had started', () => workers.areReady)
    const before = workers.committed
    await holds('no transaction had committed', () => workers.committed > before)
  }

  killWorker(index: number): void {
    this.#workers!.replace(index).child.signal('SIGKILL')
    this.#killed++
    this.#parts.view.note(`worker ${index + 1} killed`)
  }

  /** Pauses a worker, lets a replacement take over, and then resumes the zombie in the middle of its transaction. */
  async raiseZombie(index: number): Promise<void> {
    const { child, ended } = this.#workers!.replace(index)
    child.pause()
    this.#zombies++
    this.#parts.view.note(`worker ${index + 1} paused and replaced`)
    try {
      await this.progress()
      child.resume()
      await this.#parts.stopping.before(Promise.race([ended, sleep(ZOMBIE_MS)]))
    } finally {
      child.signal('SIGKILL')
    }
  }

  /** Checks the output once the load has ended. `anomalies` is set even if this throws `NotRecovered`. */
  async check(input: readonly PartitionContents[]): Promise<void> {
    const follower = this.#follower!
    const last = this.#readOutput()
    let isComplete = false
    try {
      await this.#until('the pipeline had not processed all input', () => this.#hasProcessed(input))
      await this.#workers?.close()
      const wanted = this.#partitionsOf(this.#output).map((partition) => ({ ...partition, at: 'end' as const }))
      const ends = await findOffsets(this.#cluster, wanted)
      await this.#until('an open transaction still held back the output', () =>
        [follower, last].every((reader) => reader.hasReached(ends)),
      )
      isComplete = true
    } finally {
      last.close()
      const check = (reader: string, { records }: OutputReader): Anomaly[] =>
        checkExactlyOnceOutput(input, { topic: this.#output, reader, records, isComplete })
      const atEnd = check('a consumer that read the output at the end', last)
      const meanwhile = check('the consumer that read the output during the run', follower)
      this.anomalies = [...atEnd, ...meanwhile.filter(({ name }) => !atEnd.some((other) => other.name === name))]
    }
    const inputs = input.reduce((sum, { records }) => sum + records.length, 0)
    this.#checked = { inputs, outputs: last.records.length }
  }

  async close(): Promise<void> {
    this.#follower?.close()
    this.#cluster.close()
    await this.#workers?.close()
  }

  #readOutput(): OutputReader {
    return new OutputReader(this.#cluster, this.#partitionsOf(this.#output), this.#parts.errors.add)
  }

  #partitionsOf(topic: string): TopicPartition[] {
    const { partitions: length } = this.#parts.options
    return Array.from({ length }, (_, partition) => ({ topic, partition }))
  }

  async #hasProcessed(input: readonly PartitionContents[]): Promise<boolean> {
    const coordinator = new Coordinator(this.#cluster, this.#groupId)
    const partitions = this.#partitionsOf(this.#parts.options.topic)
    try {
      const committed = await fetchCommitted(coordinator, this.#groupId, partitions, 1000, true)
      const offsets = new Map(committed.map(({ partition, offset }) => [partition, offset]))
      return input.every(({ records }, i) => (offsets.get(i) ?? 0) > (records.at(-1)?.offset ?? -1))
    } catch (error) {
      if (isTransient(error)) return false
      throw error
    }
  }

  async #until(otherwise: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    if (await poll(realClockAndTimers, { delay: POLL_MS, timeoutMs: STALL_MS_MAX }, holds)) return
    const said = this.#workers?.lastWords ?? ''
    const last = said === '' ? '' : ` The last error of a worker was: ${said}`
    throw new NotRecovered(`After ${STALL_MS_MAX / 1000} s ${otherwise}.${last}`)
  }
}

/** A `read_committed` consumer of the whole output. */
class OutputReader {
  readonly records: OutputRecord[] = []
  readonly #consumer: Consumer
  #failure: Error | undefined
  #isClosed = false

  constructor(cluster: Cluster, partitions: readonly TopicPartition[], onFailure: (error: Error) => void) {
    this.#consumer = new Consumer(cluster, { isolation: 'read_committed' })
    this.#consumer.assign(partitions.map((partition) => ({ ...partition, from: { offset: 0 } })))
    this.#read().catch((error: unknown) => {
      if (this.#isClosed) return // closing interrupts the poll
      this.#failure = consumerFailure(error)
      onFailure(this.#failure)
    })
  }

  /** Whether the consumer has reached all of `ends`. Throws if the read loop has failed. */
  hasReached(ends: readonly (TopicPartition & { readonly offset: number })[]): boolean {
    if (this.#failure !== undefined) throw this.#failure
    return ends.every((end) => (this.#consumer.position(end) ?? 0) >= end.offset)
  }

  close(): void {
    this.#isClosed = true
    this.#consumer.close()
  }

  async #read(): Promise<void> {
    while (!this.#isClosed) {
      for (const { partition, offset, value } of await this.#consumer.poll(500)) {
        this.records.push({ partition, offset, value: Buffer.from(value ?? []).toString() })
      }
    }
  }
}
