// The producing side of a job queue. Jobs go to the queue's topic, and scheduled ones to its schedule topic.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { integerArgument } from '../base/arguments.ts'
import { scheduleTopicOf } from '../base/schedule-terms.ts'
import { Cluster } from '../client/cluster.ts'
import { type ProducedRecordMetadata, ProduceError } from '../client/producer/produce-batch.ts'
import { Producer } from '../client/producer/producer.ts'
import { retryKafkaRequest } from '../client/retrying.ts'
import { Condition } from '../env/condition.ts'
import { deleteFinishedJobs } from './clean.ts'
import { QueueError, toQueueError, withSecurityHint } from './errors.ts'
import { encodeJobData } from './job-data.ts'
import { ADD_USAGE, cancellationOf, jobIdAt, type JobRecord, jobRecordOf } from './job-record.ts'
import { type QueueSettings, queueSettingsOf } from './options.ts'
import type { QueueEnv } from './queue-env.ts'
import { ensureJobTopic, ensureScheduledJobTopic } from './topic-setup.ts'
import type { AddedJob, JobOptions, QueueEventMap, QueueOptions } from './types.ts'

/** What a waiting job counts against `bufferBytes` beyond its record, for the objects that track it. */
const JOB_OVERHEAD_BYTES = 512
/** Kafka sends a worker the whole batch for each job that it takes from it. Chronik sends only the job. */
const KAFKA_BATCH_BYTES = 16 * 1024

type TopicKind = 'jobs' | 'schedules'

export class JobQueue<Data = unknown> extends EventEmitter<QueueEventMap> {
  readonly name: string
  readonly #env: QueueEnv
  readonly #settings: QueueSettings
  readonly #cluster: Cluster
  readonly #drained = new Condition()
  readonly #warnings = new Set<string>()
  #producer: Producer | undefined
  /** The set-up of the queue's topic and of its schedule topic. All calls wait for the same promise, which keeps them in order. */
  readonly #setups = new Map<TopicKind, Promise<Producer>>()
  /** The ids that the topics had when they were set up. */
  readonly #topicIds = new Map<string, string | undefined>()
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
  async add(data: Data, options?: JobOptions, ...excess: never[]): Promise<AddedJob<Data>> {
    // BullMQ's add(name, data, options) would otherwise add the name as a job, without its delay.
    if (excess.length > 0) throw new TypeError(`add got a third argument (${ADD_USAGE})`)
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
  async clean(grace: number, ...excess: never[]): Promise<number> {
    if (excess.length > 0)
      throw new TypeError('the call is clean(grace); it has no limit, and deletes only finished jobs')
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
    const topic = this.#topicOf(kind)
    const setup = this.#setUp(kind)
    this.#bufferedBytes += bytes
    try {
      const stored = await (await setup).send({ topic, key, value, headers })
      if (this.#cluster.topic(topic)?.topicId !== this.#topicIds.get(topic)) {
        // The topic was deleted and created again, perhaps automatically and so with the default configs.
        this.#forgetSetup(kind, setup)
        if (kind === 'schedules') await this.#confirmScheduleTopic()
      }
      return stored
    } catch (cause) {
      const error = toQueueError(cause, `Write on topic ${topic}${kind === 'jobs' ? '' : ` and on topic ${this.name}`}`)
      if (error.code !== 'unavailable') throw error
      // The topic may have been deleted, so the next call sets it up again.
      this.#forgetSetup(kind, setup)
      if (!(cause instanceof ProduceError) || this.#cluster.topic(topic) !== undefined) throw error
      throw new QueueError('unavailable', `topic ${topic} was deleted; the next call creates it again`, { cause })
    } finally {
      this.#bufferedBytes -= bytes
      if (this.#bufferedBytes === 0 && this.#closing !== undefined) this.#drained.wake()
    }
  }

  /** An ordinary topic acknowledges a scheduled job too, but never delivers it. */
  async #confirmScheduleTopic(): Promise<void> {
    await this.#setUp('schedules').catch((error: QueueError) => {
      if (error.code === 'refused') throw error
      const problem = `topic ${scheduleTopicOf(this.name)} was created again, and can't be checked: ${error.message}`
      throw new QueueError('unknown-outcome', problem, { cause: error })
    })
  }

  #topicOf(kind: TopicKind): string {
    return kind === 'jobs' ? this.name : scheduleTopicOf(this.name)
  }

  #forgetSetup(kind: TopicKind, setup: Promise<Producer>): void {
    if (this.#setups.get(kind) === setup) this.#setups.delete(kind)
  }

  #setUp(kind: TopicKind): Promise<Producer> {
    const known = this.#setups.get(kind)
    if (known !== undefined) return known
    const setup = this.#createTopics(kind).catch((error: unknown) => {
      this.#setups.delete(kind)
      const acls = `Write on topic ${scheduleTopicOf(this.name)}, and Create and Read if it does not exist yet`
      throw withSecurityHint(toQueueError(error, acls), this.#settings.connection)
    })
    this.#setups.set(kind, setup)
    return setup
  }

  async #createTopics(kind: TopicKind): Promise<Producer> {
    const cluster = this.#cluster
    const timeoutMs = cluster.requestTimeoutMs
    const { isChronik } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.anyConnection())
    if (kind === 'schedules' && !isChronik) {
      throw new QueueError('unsupported', 'delay, at and remove need Chronik; this cluster has no scheduled delivery')
    }
    const context = { cluster, warn: (message: string) => this.#warn(message) }
    await ensureJobTopic(context, this.#settings, 'Write')
    if (kind === 'schedules') await ensureScheduledJobTopic(context, this.name)
    const topic = this.#topicOf(kind)
    this.#topicIds.set(topic, cluster.topic(topic)?.topicId)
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
