// The producing side of a job queue. Jobs go to the queue's topic, and scheduled ones to its schedule topic.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { integerArgument } from '../base/arguments.ts'
import { scheduleTopicOf } from '../base/schedule-terms.ts'
import { ensureScheduleTopic } from '../client/admin/schedules.ts'
import { Cluster } from '../client/cluster.ts'
import type { ProducedRecordMetadata } from '../client/producer/produce-batch.ts'
import { Producer } from '../client/producer/producer.ts'
import { retryKafkaRequest } from '../client/retrying.ts'
import { Condition } from '../env/condition.ts'
import { deleteFinishedJobs } from './clean.ts'
import { QueueError, toQueueError } from './errors.ts'
import { encodeJobData } from './job-data.ts'
import { cancellationOf, jobIdAt, type JobRecord, jobRecordOf } from './job-record.ts'
import { type QueueSettings, queueSettingsOf } from './options.ts'
import type { QueueEnv } from './queue-env.ts'
import { ensureJobTopic } from './topic-setup.ts'
import type { AddedJob, JobOptions, QueueEventMap, QueueOptions } from './types.ts'

/** What a waiting job counts against `bufferBytes` beyond its record, for the objects that track it. */
const JOB_OVERHEAD_BYTES = 512
/** Kafka sends a worker the whole batch for each job that it takes from it. Chronik sends only the job. */
const KAFKA_BATCH_BYTES = 16 * 1024

export class JobQueue<Data = unknown> extends EventEmitter<QueueEventMap> {
  readonly name: string
  readonly #env: QueueEnv
  readonly #settings: QueueSettings
  readonly #cluster: Cluster
  readonly #drained = new Condition()
  readonly #warnings = new Set<string>()
  #producer: Producer | undefined
  /** The set-up of the queue's topic and of its schedule topic. All calls wait for the same promise, which keeps them in order. */
  readonly #setups = new Map<'jobs' | 'schedules', Promise<Producer>>()
  #bufferedBytes = 0
  #closing: Promise<void> | undefined

  constructor(env: QueueEnv, name: string, options: QueueOptions) {
    super()
    this.#env = env
    this.#settings = queueSettingsOf(name, options)
    this.#cluster = new Cluster(env, this.#settings.connection)
    this.name = name
  }

  /**
   * Adds a job, and resolves once the cluster has acknowledged it. Concurrent calls share requests. Rejects with TypeError for data
   * or options that are not valid, and otherwise with QueueError.
   */
  async add(data: Data, options?: JobOptions): Promise<AddedJob<Data>> {
    const record = jobRecordOf(this.#env, encodeJobData(data, this.#settings.encoding), options)
    const stored = await this.#send(record)
    return { id: record.scheduleId ?? jobIdAt(stored), data }
  }

  /**
   * Cancels the scheduled job with this id. If this resolves before the job is due, the job never runs. It has no effect on a job
   * that is already due, or that does not exist.
   */
  async remove(jobId: string): Promise<void> {
    await this.#send(cancellationOf(jobId))
  }

  /**
   * Deletes the jobs that are older than `grace` and that every group has finished, up to the first one that is not. Resolves with
   * their number.
   */
  async clean(grace: number): Promise<number> {
    const beforeMs = this.#env.clock.nowMs() - integerArgument('grace', grace, 0, Number.MAX_SAFE_INTEGER)
    await this.waitUntilReady()
    return deleteFinishedJobs(this.#cluster, this.name, Math.max(0, beforeMs)).catch((error: unknown) => {
      throw toQueueError(error)
    })
  }

  /** Connects, and creates the queue's topic if necessary. The first `add` does that too. */
  async waitUntilReady(): Promise<void> {
    this.#refuseIfClosed()
    await this.#setUp('jobs')
  }

  /** Waits for the calls of `add` and `remove` in progress, and disconnects. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    await this.#drained.until(() => this.#bufferedBytes === 0)
    this.#producer?.abort()
    this.#cluster.close()
  }

  #refuseIfClosed(): void {
    if (this.#closing !== undefined) throw new QueueError('closed', `queue ${this.name} is closed`)
  }

  async #send({ key, value, headers, scheduleId }: JobRecord): Promise<ProducedRecordMetadata> {
    this.#refuseIfClosed()
    let bytes = JOB_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0)
    const { bufferBytes } = this.#settings
    if (this.#bufferedBytes > 0 && this.#bufferedBytes + bytes > bufferBytes) {
      const advice = 'await earlier calls before adding more, or raise bufferBytes'
      throw new QueueError(
        'buffer-full',
        `unacknowledged jobs fill the ${bufferBytes} bytes of queue ${this.name}; ${advice}`,
      )
    }
    const kind = scheduleId === undefined ? 'jobs' : 'schedules'
    const topic = kind === 'jobs' ? this.name : scheduleTopicOf(this.name)
    const setup = this.#setUp(kind)
    this.#bufferedBytes += bytes
    try {
      return await (await setup).send({ topic, key, value, headers })
    } catch (cause) {
      const error = toQueueError(cause, `Write on topic ${topic}${kind === 'jobs' ? '' : ` and on topic ${this.name}`}`)
      // The topic may have been deleted, so the next call sets it up again.
      if (error.code === 'unavailable' && this.#setups.get(kind) === setup) this.#setups.delete(kind)
      throw error
    } finally {
      this.#bufferedBytes -= bytes
      if (this.#bufferedBytes === 0 && this.#closing !== undefined) this.#drained.wake()
    }
  }

  #setUp(kind: 'jobs' | 'schedules'): Promise<Producer> {
    const known = this.#setups.get(kind)
    if (known !== undefined) return known
    const setup = this.#createTopics(kind).catch((error: unknown) => {
      this.#setups.delete(kind)
      throw toQueueError(error, `Write on topic ${scheduleTopicOf(this.name)}`)
    })
    this.#setups.set(kind, setup)
    return setup
  }

  async #createTopics(kind: 'jobs' | 'schedules'): Promise<Producer> {
    const cluster = this.#cluster
    const timeoutMs = cluster.requestTimeoutMs
    const { isChronik } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.anyConnection())
    if (kind === 'schedules' && !isChronik) {
      throw new QueueError('unsupported', 'delay, at and remove need Chronik; this cluster has no scheduled delivery')
    }
    await ensureJobTopic({ cluster, warn: (message) => this.#warn(message) }, this.#settings, 'Write')
    if (kind === 'schedules') await ensureScheduleTopic(cluster, this.name)
    return (this.#producer ??= new Producer(cluster, {
      lingerMs: 0,
      bufferBytes: Infinity,
      deliveryTimeoutMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      autoCreateTopics: false,
      isolatesRefusals: true,
      ...(isChronik ? {} : { batchBytes: KAFKA_BATCH_BYTES }),
    }))
  }

  #warn(message: string): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    if (!this.emit('warning', message)) this.#env.warn(message)
  }
}
