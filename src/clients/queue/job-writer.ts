// Writes the records of a `Queue`: sets up its topics, bounds the memory of unacknowledged jobs, and keeps the calls in order.

import { jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { BATCH_PATTERNS_MAX, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { directRecordOf } from '#clients/client/admin/schedule-records.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { Condition } from '#foundation/env/condition.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { isMissingAcl, QueueError, toQueueError, withSecurityHint } from './errors.ts'
import { IdRoute } from './id-route.ts'
import { IdTurns } from './id-turns.ts'
import { type JobRecord, jobRecordBytes, RELEASE_HEADERS } from './job-record.ts'
import type { QueueSettings } from './options.ts'
import { PendingRemovals } from './pending-removals.ts'
import type { Sending, Setup, TopicKind, Writing } from './sending.ts'
import { SerializerCalls } from './serializers.ts'
import {
  ensureJobTopic,
  ensureScheduledJobTopic,
  type QueueSetupContext,
  topicExists,
  jobPriorityProblem,
  jobRetriesProblem,
} from './topic-setup.ts'

/** What a waiting job counts against `bufferBytes` beyond its record, for the objects that track it. */
export const JOB_OVERHEAD_BYTES = 512
/** Kafka sends a worker the whole batch for each job that it takes from it. Chronik sends only the job. */
const KAFKA_BATCH_BYTES = 16 * 1024

export class JobWriter {
  readonly #name: string
  readonly #settings: QueueSettings
  readonly #cluster: Cluster
  readonly #warn: (message: string) => void
  readonly #onUniqueId: () => void
  readonly #serializing: SerializerCalls | undefined
  readonly #drained = new Condition()
  /** Keeps a batch within the leader's limit on cron patterns. */
  readonly #repeating = new Limiter(BATCH_PATTERNS_MAX)
  readonly #turns = new IdTurns()
  readonly #route: IdRoute
  readonly #removals = new PendingRemovals()
  /** Resolves once the releases of ids and the admissions of all calls so far have ended. */
  #barrier: Promise<unknown> = Promise.resolve()
  #producer: Producer | undefined
  /**
   * The set-up of the queue's topic and of its schedule topic. All calls wait for the same promise, which keeps them in
   * order.
   */
  readonly #setups = new Map<TopicKind, Promise<Setup>>()
  /** The ids that the topics had when they were set up. */
  readonly #topicIds = new Map<string, string | undefined>()
  #bufferedBytes = 0

  /** `onUniqueId` is called when a job that holds a unique id has been stored. */
  constructor({ cluster, warn }: QueueSetupContext, settings: QueueSettings, onUniqueId: () => void) {
    const { topic, serializer } = settings
    this.#name = topic
    this.#settings = settings
    this.#cluster = cluster
    this.#warn = warn
    this.#route = new IdRoute(cluster, topic)
    this.#onUniqueId = onUniqueId
    this.#serializing =
      serializer && new SerializerCalls(cluster.env.timers, serializer, topic, cluster.requestTimeoutMs)
  }

  /** Waits for the calls of `send` in progress. */
  async close(): Promise<void> {
    await this.#drained.until(() => this.#bufferedBytes === 0)
    this.#producer?.abort()
  }

  async send(record: JobRecord, { job, ...sending }: Sending = {}): Promise<ProducedRecordMetadata> {
    let bytes = this.#reserve(JOB_OVERHEAD_BYTES + jobRecordBytes(record))
    try {
      const serialized = this.#serializing && (await this.#serializing.inTurn(job))
      if (serialized === undefined) return await this.#dispatch(record, sending)
      bytes += this.#reserve(jobRecordBytes(serialized), bytes)
      return await this.#dispatch({ ...record, value: serialized.value }, sending, serialized.headers)
    } finally {
      this.#bufferedBytes -= bytes
      if (this.#bufferedBytes === 0) this.#drained.wake()
    }
  }

  /** Counts `bytes` against `bufferBytes`, which only a call that is alone may exceed. `ownBytes` are those that it has already. */
  #reserve(bytes: number, ownBytes = 0): number {
    const { bufferBytes } = this.#settings
    if (this.#bufferedBytes > ownBytes && this.#bufferedBytes + bytes > bufferBytes) {
      const advice = 'await earlier calls before adding more, or raise bufferBytes'
      throw new QueueError(
        'buffer-full',
        `unacknowledged jobs fill the ${bufferBytes} bytes of queue ${this.#name}; ${advice}`,
      )
    }
    this.#bufferedBytes += bytes
    return bytes
  }

  #dispatch(record: JobRecord, asked: Sending, headers?: JobRecord['headers']): Promise<ProducedRecordMetadata> {
    const { value, features, scheduleId } = record
    const removals = asked.removal === undefined ? this.#removals.before(record) : undefined
    const sending = removals ? { ...asked, admission: Promise.all([asked.admission, removals]) } : asked
    const route = this.#route
    if (!features.includes('immediate')) {
      const write = () => this.#write(record, sending, headers)
      return scheduleId === undefined && route.hasWaitingJobs ? route.inTurn(undefined, write) : write()
    }
    const choice = route.isDirect(() => this.setUp('jobs'))
    const ready = Promise.all([choice, sending.admission, this.#barrier]).catch((cause: unknown) => {
      // The topic may have been deleted, so the next call sets it up again.
      this.#setups.delete('jobs')
      throw toQueueError(cause, `Write on topic ${this.#name}`)
    })
    if (removals) this.#barrier = Promise.allSettled([this.#barrier, removals]).then(() => undefined)
    const write = ([isDirect]: Awaited<typeof ready>) => {
      const direct = isDirect && directRecordOf(this.#name, jobIdOfSchedule(scheduleId!), record)
      const sent = direct
        ? { key: direct.key, headers: direct.headers, value, features, scheduleId: undefined }
        : record
      return this.#write(sent, { hasWaited: true }, headers)
    }
    return route.track(route.inTurn(ready, write))
  }

  async #write(
    { key, value, headers: own, scheduleId, features }: JobRecord,
    { revise, removal, admission, hasWaited }: Writing,
    serializerHeaders: JobRecord['headers'] = [],
  ): Promise<ProducedRecordMetadata> {
    const headers = serializerHeaders.length === 0 ? own : [...own, ...serializerHeaders]
    const kind = scheduleId === undefined ? 'jobs' : 'schedules'
    const topic = this.#topicOf(kind)
    // The leader compares a scheduler's start and end with the time of the call.
    const timestampMs = features.includes('repeat') ? this.#cluster.env.clock.nowMs() : undefined
    const setup = this.setUp(kind)
    const turn = scheduleId === undefined ? undefined : this.#turns.take(scheduleId, revise !== undefined)
    // Removals don't wait for each other, so that they share requests.
    const barrier = removal === undefined && hasWaited !== true ? this.#barrier : undefined
    const freesIds = removal !== undefined || features.includes('releasesId')
    const added = freesIds ? this.#route.whenAdded() : undefined
    if (removal !== undefined) this.#removals.add(removal.id, turn!.ended)
    const awaited = features.includes('releasesId') ? turn!.ended : admission
    if (awaited !== undefined) this.#barrier = Promise.allSettled([this.#barrier, awaited]).then(() => undefined)
    try {
      const ready = await setup
      let problem = features.includes('retries') ? jobRetriesProblem(this.#name, ready) : undefined
      if (features.includes('priority')) problem ??= ready.priorityProblem
      if (problem !== undefined) {
        // The next call sees a changed config.
        this.#forgetSetup(kind, setup)
        throw new QueueError('unsupported', problem)
      }
      const write = async (): Promise<ProducedRecordMetadata> => {
        await Promise.all([barrier, admission, added])
        if (turn?.earlier !== undefined) await turn.earlier
        const final = revise === undefined ? headers : [...(await revise(scheduleId!)).headers, ...serializerHeaders]
        const send = (some: JobRecord['headers']) =>
          ready.producer.send({ topic, key, value, headers: some, timestampMs })
        if (removal?.releasesWindow !== true) return send(final)
        return (await Promise.all([send(RELEASE_HEADERS), send(final)]))[1]
      }
      // While repeating jobs wait for their turn, other schedules must not overtake them.
      // An immediate job may, because they can be waiting for a removal that waits for it.
      const mustWait =
        kind === 'schedules' && hasWaited !== true && (features.includes('repeat') || !this.#repeating.hasFreeSlot)
      const stored = await (kind === 'jobs'
        ? ready.producer.send({ topic, key, value, headers, mayBeDuplicate: true })
        : mustWait
          ? this.#repeating.within(write)
          : write())
      if (this.#cluster.topic(topic)?.topicId !== this.#topicIds.get(topic)) {
        // The topic was deleted and created again, perhaps automatically and so with the default configs.
        this.#forgetSetup(kind, setup)
        if (kind === 'schedules') await this.#confirmScheduleTopic()
      }
      if (features.includes('uniqueId')) this.#onUniqueId()
      if (removal !== undefined) await removal.afterwards()
      return stored
    } catch (cause) {
      const error = toQueueError(
        cause,
        `Write on topic ${topic}${kind === 'jobs' ? '' : ` and on topic ${this.#name}`}`,
      )
      if (this.#cluster.topic(topic)?.topicId !== this.#topicIds.get(topic)) this.#forgetSetup(kind, setup)
      if (kind === 'schedules' && cause instanceof ProduceError && cause.error === 'MESSAGE_TOO_LARGE') {
        const advice = `this job must fit the max.message.bytes of both ${topic} and ${this.#name}`
        throw new QueueError(error.code, `${error.message}; ${advice}`, { cause })
      }
      if (error.code !== 'unavailable') throw error
      // The topic may have been deleted, so the next call sets it up again.
      this.#forgetSetup(kind, setup)
      if (!(cause instanceof ProduceError) || this.#cluster.topic(topic) !== undefined) throw error
      throw new QueueError('unavailable', `topic ${topic} was deleted; the next call creates it again`, { cause })
    } finally {
      turn?.end()
    }
  }

  /** An ordinary topic may acknowledge a scheduled job too, but never delivers it. */
  async #confirmScheduleTopic(): Promise<void> {
    await this.setUp('schedules').catch((error: QueueError) => {
      if (error.code === 'refused') throw error
      const problem = `topic ${scheduleTopicOf(this.#name)} was created again, and can't be checked: ${error.message}`
      throw new QueueError('unknown-outcome', problem, { cause: error })
    })
  }

  #topicOf(kind: TopicKind): string {
    return kind === 'jobs' ? this.#name : scheduleTopicOf(this.#name)
  }

  #forgetSetup(kind: TopicKind, setup: Promise<Setup>): void {
    if (this.#setups.get(kind) === setup) this.#setups.delete(kind)
  }

  /** Whether the queue's topic is missing. A call that only reads must not create it, which would block its restore. */
  async isTopicMissing(): Promise<boolean> {
    if (this.#setups.has('jobs')) return false
    try {
      // An earlier `add` of a delayed job may be creating the topic.
      await Promise.allSettled(this.#setups.values())
      return !(await topicExists(this.#cluster, this.#name))
    } catch (error) {
      // The call itself names the ACL that it lacks.
      if (isMissingAcl(error)) return false
      throw withSecurityHint(toQueueError(error), this.#settings.connection)
    }
  }

  setUp(kind: TopicKind): Promise<Setup> {
    const known = this.#setups.get(kind)
    if (known !== undefined) return known
    const setup = this.#createTopics(kind).catch((error: unknown) => {
      this.#setups.delete(kind)
      const acls = `Write on topic ${scheduleTopicOf(this.#name)}, and Create and Read if it does not exist yet`
      throw withSecurityHint(toQueueError(error, acls), this.#settings.connection)
    })
    this.#setups.set(kind, setup)
    return setup
  }

  async #createTopics(kind: TopicKind): Promise<Setup> {
    const cluster = this.#cluster
    const timeoutMs = cluster.requestTimeoutMs
    const { isChronik } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.anyConnection())
    if (kind === 'schedules' && !isChronik) {
      throw new QueueError(
        'unsupported',
        'delay, at and remove need Chronik, as do repeat and deduplication; this cluster has no scheduled delivery',
      )
    }
    const context = { cluster, warn: this.#warn }
    const jobTopic = await ensureJobTopic(context, this.#settings, 'Write')
    if (kind === 'schedules') await ensureScheduledJobTopic(context, this.#name, jobTopic)
    const topic = this.#topicOf(kind)
    this.#topicIds.set(topic, cluster.topic(topic)?.topicId)
    const producer = (this.#producer ??= new Producer(cluster, {
      lingerMs: 0,
      bufferBytes: Infinity,
      deliveryTimeoutMs: timeoutMs,
      requestTimeoutMs: timeoutMs,
      autoCreateTopics: false,
      // If the broker refuses one job, the other jobs of its batch are sent again.
      isolatesRefusals: true,
      ...(isChronik ? {} : { batchBytes: KAFKA_BATCH_BYTES }),
    }))
    return { ...jobTopic, producer, priorityProblem: await jobPriorityProblem(cluster, jobTopic) }
  }
}
