// The topics of one BullMQ queue, and the connection to them. Beside a queue with results, BullMQ needs a place for what
// it changes after a job was added. That goes into two indexed topics, as JSON:
//
//   history   the queue's events topic. It expires with the finished jobs, and `QueueEvents` follows it.
//   notes     QUEUE-bullmq-notes. It never expires, and has what an unfinished job needs for its next run.
//
// The methods reject with QueueError, or an error of the client.

import { derivedTopicName } from '#foundation/base/derived-topic-name.ts'
import {
  jobEventsTopicConfigs,
  jobEventsTopicOf,
  TAKES_JOB_EVENTS_CONFIG,
} from '#foundation/base/features/job-events.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import { hasFeatureLevel } from '#clients/client/admin/feature-level.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { lookUpKey } from '#clients/client/key-lookup.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { needingAcls, QueueError, toQueueError, withSecurityHint } from '#clients/queue/errors.ts'
import type { QueueOfGroup } from '#clients/queue/job-counts.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { type CommonQueueSettings, commonSettingsOf } from '#clients/queue/options.ts'
import { JobEventWriter } from '#clients/queue/outcomes/event-writer.ts'
import { JobQueue } from '#clients/queue/queue.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import { createIfMissing, ensureJobTopic, type JobTopic, topicConfigsOf } from '#clients/queue/topic-setup.ts'
import type { QueueOptions } from '#clients/queue/types.ts'
import { parsedObjectOf } from './job-form.ts'
import type { BullEvent } from './types.ts'

const EVENTS_KEY = 'bullmq/events'
const KEY_INDEX = 'chronik.key.index'
const NOTES_TOPIC_CONFIGS = {
  [KEY_INDEX]: 'true',
  'cleanup.policy': 'compact',
  'max.message.bytes': jobEventsTopicConfigs('')['max.message.bytes']!,
  // A starting worker reads the whole topic, and only closed segments are compacted.
  'segment.bytes': String(16 * 1024 * 1024),
}

export type StoreTopic = 'history' | 'notes'

export class QueueStore implements QueueOfGroup {
  readonly env: QueueEnv
  readonly cluster: Cluster
  readonly topic: string
  readonly group: string
  readonly topics: Readonly<Record<StoreTopic, string>>
  readonly options: QueueOptions
  readonly producer: Producer
  readonly events: JobEventWriter
  /** Gets the failures that no call can report. */
  readonly onError: (error: unknown) => void
  readonly #settings: CommonQueueSettings
  readonly #operation: 'Read' | 'Write'
  readonly #pending = new Set<Promise<unknown>>()
  #queue: JobQueue<string> | undefined
  #setup: Promise<JobTopic> | undefined
  #hasTriedToConnect = false

  /** Throws TypeError. */
  constructor(
    env: QueueEnv,
    topic: string,
    options: QueueOptions,
    operation: 'Read' | 'Write',
    onError: (error: unknown) => void,
  ) {
    this.env = env
    this.options = { ...options, results: true, encoding: 'text' }
    this.#settings = commonSettingsOf(topic, { ...this.options })
    this.#operation = operation
    this.onError = onError
    this.cluster = new Cluster(env, this.#settings.connection)
    this.topic = topic
    this.group = topic
    this.topics = { history: jobEventsTopicOf(topic), notes: derivedTopicName(topic, '-bullmq-notes') }
    const timeoutMs = this.cluster.requestTimeoutMs
    this.producer = new Producer(this.cluster, {
      lingerMs: 0,
      deliveryTimeoutMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      autoCreateTopics: false,
      isolatesRefusals: true,
    })
    this.events = new JobEventWriter(this.cluster, this.producer, topic)
  }

  /** The same queue in `chronik/queue`, which adds the jobs. Its data is JSON text. */
  get queue(): JobQueue<string> {
    return (this.#queue ??= new JobQueue(
      this.env,
      this.topic,
      { ...this.options, group: this.group },
      { separatesIds: true },
    ))
  }

  /** Creates the topics that are missing. */
  setUp(): Promise<JobTopic> {
    return (this.#setup ??= this.#createTopics().catch((error: unknown) => {
      this.#setup = undefined
      throw this.#setupErrorOf(error)
    }))
  }

  /** The topics may have been deleted, so the next call sets them up again. */
  forgetSetup(): void {
    this.#setup = undefined
  }

  /** After the topics were deleted, also forgets what `queue` knows of them. */
  async reset(): Promise<void> {
    const queue = this.#queue
    this.#queue = undefined
    this.forgetSetup()
    await queue?.close()
  }

  async read<T extends object>(from: StoreTopic, key: string): Promise<T | undefined> {
    const { cluster } = this
    const query = { topic: this.topics[from], key: Buffer.from(key), timeoutMs: cluster.requestTimeoutMs }
    // The node that is asked for metadata may not know a new topic yet.
    const lookup = retryKafkaRequest(cluster, query, () => lookUpKey(cluster, query))
    const record = await needingAcls(`Read on topic ${query.topic}`, lookup)
    return record?.value ? (parsedObjectOf(utf8TextOf(record.value)) as T | undefined) : undefined
  }

  /** Null deletes the key. Resolves with the record's offset. */
  async write(to: StoreTopic, key: string, value: object | null): Promise<number> {
    const topic = this.topics[to]
    const record = { topic, partition: 0, key: Buffer.from(key), value: value && Buffer.from(JSON.stringify(value)) }
    return (await needingAcls(`Write on topic ${topic}`, this.producer.send(record))).offset
  }

  writeEvents(events: readonly BullEvent[]): Promise<number> {
    return this.write('history', EVENTS_KEY, { events })
  }

  /** What the events report has happened, so a failure to publish them does not fail the call. */
  publish(...events: BullEvent[]): Promise<void> {
    return this.inBackground(this.writeEvents(events))
  }

  /** The result never rejects. */
  inBackground(work: Promise<unknown>): Promise<void> {
    return this.track(work).then(() => undefined, this.onError)
  }

  /** Makes `close` wait for the work. */
  track<T>(work: Promise<T>): Promise<T> {
    this.#pending.add(work)
    return work.finally(() => this.#pending.delete(work))
  }

  async close(waits: boolean): Promise<void> {
    if (waits) while (this.#pending.size > 0) await Promise.allSettled(this.#pending)
    const closing = this.#queue?.close()
    this.producer.abort()
    this.cluster.close()
    if (waits) await closing
  }

  async #createTopics(): Promise<JobTopic> {
    const { cluster, topic, topics } = this
    if (this.#operation === 'Read' && !this.#hasTriedToConnect) void this.#tryToConnect()
    await this.#requireLevel()
    const jobTopic = await ensureJobTopic({ cluster, warn: this.env.warn }, this.#settings, this.#operation)
    const retentionMs = (await topicConfigsOf(cluster, topic))?.values['retention.ms'] ?? '-1'
    await Promise.all([
      this.#ensureTopic(topics.history, jobEventsTopicConfigs(retentionMs), [TAKES_JOB_EVENTS_CONFIG, KEY_INDEX]),
      this.#ensureTopic(topics.notes, NOTES_TOPIC_CONFIGS, [KEY_INDEX, 'cleanup.policy']),
    ])
    return jobTopic
  }

  /** The set-up retries until its timeout, and BullMQ's `Worker` ignores how it ends. So a wrong address is reported at once. */
  async #tryToConnect(): Promise<void> {
    this.#hasTriedToConnect = true
    try {
      await this.cluster.anyConnection()
    } catch (error) {
      this.onError(this.#setupErrorOf(error))
    }
  }

  #setupErrorOf(error: unknown): QueueError {
    return withSecurityHint(toQueueError(error), this.#settings.connection)
  }

  /** An existing topic must have the `required` configs. It may otherwise hold other data, which `obliterate` would delete. */
  async #ensureTopic(name: string, configs: Record<string, string>, required: readonly string[]): Promise<void> {
    if (await createIfMissing(this.cluster, name, () => configs, 'Write')) return
    const stored = (await topicConfigsOf(this.cluster, name))?.values
    if (stored === undefined)
      throw new QueueError('unauthorized', `this client needs the ACL DescribeConfigs on topic ${name}`)
    const other = required.find((config) => stored[config] !== configs[config])
    if (other === undefined) return
    throw new QueueError(
      'refused',
      `queue ${this.topic} needs topic ${name} for itself, but that lacks ${other}=${configs[other]}`,
    )
  }

  /** An earlier broker would ignore the wait that a release names. */
  async #requireLevel(): Promise<void> {
    if (await hasFeatureLevel(this.cluster, FeatureLevel.JOB_ACTIONS)) return
    const need = `Chronik with ${CHRONIK_FEATURE_NAME} ${FeatureLevel.JOB_ACTIONS}`
    throw new QueueError('unsupported', `chronik/bullmq needs ${need}: run "chronik cluster upgrade"`)
  }
}
