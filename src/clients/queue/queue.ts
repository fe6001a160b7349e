// The producing side of a job queue, with an API like BullMQ's. A queue is a topic, a job is a record, and the workers
// are a share group. A job with a time or an id goes to the queue's compacted *schedule topic* instead, under a key
// called its *schedule id*, and the broker copies it to the queue when it is due. A *scheduler* is such a record that
// repeats. A deduplication *window* is the period in which the broker drops further jobs with the same id.
//
// With `isLikeBullMq` (the option `compatibility: 'bullmq'`), the calls that have BullMQ's names also have its meanings
// and defaults. A *feature level* is a version of the cluster's formats: `QUEUES` adds queue topics, `JOB_RULES` lets a
// cancellation end a window, and `UNIQUE_JOBS` adds the lookup of a job by its id.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { integerArgument, objectArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { BATCH_PATTERNS_MAX, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { schedulerFormOf } from '#foundation/base/features/scheduler-form.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { fetchSchedulerForm } from '#clients/client/admin/schedules.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { Condition } from '#foundation/env/condition.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { checkAddCall } from './add-call.ts'
import { JOB_ID_PREFIX } from './bullmq-meanings.ts'
import { deleteFinishedJobs } from './clean.ts'
import { isMissingAcl, QueueError, toQueueError, withSecurityHint } from './errors.ts'
import { GroupWatch } from './group-watch.ts'
import { IdTurns } from './id-turns.ts'
import { countJobs, jobStatesArgument, type QueueOfGroup, retryFailedJobs } from './job-counts.ts'
import { encodeJobData } from './job-data.ts'
import {
  cancellationOf,
  holdsUniqueId,
  jobIdAt,
  jobIdOfSchedule,
  type JobRecord,
  jobRecordOf,
  RELEASE_HEADERS,
  windowEndOf,
} from './job-record.ts'
import { findJobSchedulers } from './job-schedulers.ts'
import { findJobState } from './job-state.ts'
import { QueueLimits } from './limits.ts'
import { MarkerWatch } from './marker-watch.ts'
import { addedJobDescriptorsOf, declareMissingMembers, warnOfMissingMembers } from './missing-members.ts'
import { ATTEMPT_OPTIONS, optionsArgument, type QueueSettings, queueSettingsOf, textArgument } from './options.ts'
import type { QueueEnv } from './queue-env.ts'
import { RemovalWatch } from './removal-watch.ts'
import {
  DEFAULT_NAME_WARNING,
  dependsOnStoredScheduler,
  replacementWarning,
  unknownFormWarning,
  withStoredMeaning,
} from './stored-scheduler.ts'
import { ensureJobTopic, ensureScheduledJobTopic, unsupportedFeatureProblem } from './topic-setup.ts'
import type {
  AddedJob,
  CountedState,
  JobOptions,
  JobScheduler,
  JobState,
  JobStateOfId,
  JobTemplate,
  QueueEventMap,
  QueueOptions,
  RateLimitOptions,
  RepeatOptions,
} from './types.ts'
import type { TopicKind, Upsert, Revision, Sending, Setup } from './sending.ts'

/** What a waiting job counts against `bufferBytes` beyond its record, for the objects that track it. */
const JOB_OVERHEAD_BYTES = 512
/** Kafka sends a worker the whole batch for each job that it takes from it. Chronik sends only the job. */
const KAFKA_BATCH_BYTES = 16 * 1024

export class JobQueue<Data = unknown> extends EventEmitter<QueueEventMap> {
  static {
    declareMissingMembers('queue', this.prototype)
  }

  readonly name: string
  readonly #env: QueueEnv
  readonly #settings: QueueSettings
  readonly #cluster: Cluster
  readonly #limits: QueueLimits
  readonly #group: QueueOfGroup
  /**
   * These three only warn: of a group without workers, of an inflated job count, and of a window that `remove` ended.
   */
  readonly #watch: GroupWatch
  readonly #markers: MarkerWatch
  readonly #removals: RemovalWatch
  readonly #drained = new Condition()
  readonly #warnings = new Set<string>()
  /** Keeps a batch within the leader's limit on cron patterns. */
  readonly #repeating = new Limiter(BATCH_PATTERNS_MAX)
  readonly #retrying = new Limiter(1)
  readonly #turns = new IdTurns()
  readonly #missingOfAdded = addedJobDescriptorsOf((message) => this.#warn(message))
  #producer: Producer | undefined
  /**
   * The set-up of the queue's topic and of its schedule topic. All calls wait for the same promise, which keeps them in
   * order.
   */
  readonly #setups = new Map<TopicKind, Promise<Setup>>()
  /** The ids that the topics had when they were set up. */
  readonly #topicIds = new Map<string, string | undefined>()
  #bufferedBytes = 0
  #closing: Promise<void> | undefined

  constructor(env: QueueEnv, name: string, options: QueueOptions) {
    super()
    this.#env = env
    this.#settings = queueSettingsOf(name, options)
    this.#cluster = new Cluster(env, this.#settings.connection)
    this.#limits = new QueueLimits(this.#cluster, name, () => this.waitUntilReady())
    this.#group = { cluster: this.#cluster, topic: name, group: this.#settings.group }
    this.#watch = new GroupWatch(this.#group, (message) => this.#warn(message))
    this.#markers = new MarkerWatch(this.#group, (message) => this.#warn(message))
    this.#removals = new RemovalWatch(this.#cluster, scheduleTopicOf(name), (text) =>
      this.#warn(`queue ${name}: ${text}`),
    )
    this.name = name
    warnOfMissingMembers('queue', this as EventEmitter, (message) => this.#warn(message))
  }

  /**
   * Adds a job, and resolves once the cluster has acknowledged it. Concurrent calls share requests. Rejects with
   * TypeError for data or options that are not valid, and otherwise with QueueError.
   */
  async add(data: Data, options?: JobOptions, ...excess: never[]): Promise<AddedJob<Data>> {
    const warning = checkAddCall(this.#settings, data, options, excess)
    if (warning !== undefined) this.#warn(`queue ${this.name}: ${warning}`)
    return await this.#add(data, options)
  }

  async #add(data: Data, options: JobOptions | undefined, upsert?: Upsert): Promise<AddedJob<Data>> {
    const isUpsert = upsert !== undefined
    const { encoding, defaults, isLikeBullMq } = this.#settings
    const value = encodeJobData(data, encoding)
    const recordBeside = (existing?: JobScheduler): JobRecord => {
      const timeZone = (isLikeBullMq && options?.repeat !== undefined && this.#env.timeZone?.()) || 'UTC'
      const call = isLikeBullMq ? { isUpsert, existing, timeZone, nowMs: this.#env.clock.nowMs() } : undefined
      return jobRecordOf(this.#env, value, options, defaults, call)
    }
    const record = recordBeside()
    if (record.warning !== undefined) this.#warn(`queue ${this.name}: ${record.warning}`)
    const repeat = options?.repeat
    let revise: Revision | undefined
    if (isLikeBullMq && repeat?.every !== undefined && (isUpsert || repeat.key !== undefined))
      revise = async (id) => recordBeside(await this.#schedulerOf(id))
    else if (!isLikeBullMq && repeat !== undefined) revise = this.#schedulerRevision(record, options!, upsert)
    const stored = await this.#send(record, { revise })
    const added = { id: record.scheduleId === undefined ? jobIdAt(stored) : jobIdOfSchedule(record.scheduleId), data }
    return isLikeBullMq ? Object.defineProperties(added, this.#missingOfAdded) : added
  }

  /** Undefined if the call does the same whatever scheduler it replaces. */
  #schedulerRevision(record: JobRecord, { name, jobId, repeat }: JobOptions, upsert?: Upsert): Revision | undefined {
    const warn = (message: string): void => this.#warn(`queue ${this.name}: ${message}`)
    const call = { name, every: repeat!.every, pattern: repeat!.pattern, hasDefaultName: false, ...upsert }
    if (call.hasDefaultName) warn(DEFAULT_NAME_WARNING)
    const replacesByJobId = upsert === undefined && jobId !== undefined && repeat!.key === undefined
    if (!replacesByJobId && !dependsOnStoredScheduler(call)) return undefined
    return async (id) => {
      let stored: JobScheduler | undefined
      try {
        stored = await this.#schedulerOf(id)
      } catch (error) {
        // Reading needs an ACL that adding does not, so a client without it goes on.
        if (!isMissingAcl(error)) throw error
        if (!dependsOnStoredScheduler(call)) return record
        const topic = scheduleTopicOf(this.name)
        const form = await fetchSchedulerForm(this.#cluster, topic, Buffer.from(id))
        if (form !== undefined) return withStoredMeaning(record, call, form)
        warn(unknownFormWarning(topic))
      }
      if (stored === undefined) return record
      const warning = replacesByJobId ? replacementWarning(stored, call) : undefined
      if (warning !== undefined) warn(warning)
      return withStoredMeaning(record, call, schedulerFormOf(stored.name !== undefined, stored.pattern))
    }
  }

  async #schedulerOf(id: string): Promise<JobScheduler<Data> | undefined> {
    return (await findJobSchedulers<Data>(this.#cluster, this.#settings, { id: Buffer.from(id) }))[0]
  }

  /**
   * Creates or replaces the scheduler `id`, which adds a job at each of its times. Calling it again with the same
   * times, as at every start of a program, neither skips nor adds a job. Rejects like `add`.
   */
  async upsertJobScheduler(id: string, repeat: RepeatOptions, template?: JobTemplate<Data>): Promise<AddedJob<Data>> {
    const { name, data = {}, opts } = objectArgument('the template', template, ['name', 'data', 'opts'])
    const options = optionsArgument("the template's opts", opts, [...ATTEMPT_OPTIONS, 'key', 'headers'])
    const jobId = textArgument("the scheduler's id", id)
    const job = { ...options, name: (name ?? jobId) as string, jobId, repeat: objectArgument('repeat', repeat) }
    return this.#add(data as Data, job, { hasDefaultName: name === undefined })
  }

  /** Resolves with whether the scheduler existed. The jobs that it has added stay. */
  async removeJobScheduler(id: string): Promise<boolean> {
    const exists = (await this.getJobScheduler(id)) !== undefined
    // Remove it in any case, because an open transaction may be holding it back.
    await this.#send(cancellationOf(id))
    return exists
  }

  async getJobScheduler(id: string): Promise<JobScheduler<Data> | undefined> {
    this.#refuseIfClosed()
    return this.#schedulerOf(textArgument("the scheduler's id", id))
  }

  /** The schedulers from index `start` to `end` inclusive, by their next due time. An `end` of -1 is the last. */
  async getJobSchedulers(start = 0, end = -1, ascending = !this.#settings.isLikeBullMq): Promise<JobScheduler<Data>[]> {
    this.#refuseIfClosed()
    const range = [integerArgument('start', start), integerArgument('end', end, -1) + 1 || Infinity] as const
    return findJobSchedulers(this.#cluster, this.#settings, {
      pick: (all) => (ascending ? all : all.toReversed()).slice(...range),
    })
  }

  /** Ends the window of a deduplication id, so that the next job with it is added. */
  async removeDeduplicationKey(id: string): Promise<void> {
    await this.#send(windowEndOf(id))
  }

  /**
   * Cancels the scheduled job with this id, and ends its deduplication window unless `keepDeduplication` is true. If
   * this resolves before the job is due, the job never runs. It has no effect on a job that is already due, or that
   * does not exist.
   */
  async remove(jobId: string, options?: { readonly keepDeduplication?: boolean | undefined }): Promise<void> {
    const { isLikeBullMq } = this.#settings
    // As a callback of `map`, it gets an index.
    const keeps: unknown = typeof options === 'object' ? options?.keepDeduplication : undefined
    if (keeps !== undefined && typeof keeps !== 'boolean') refuseArgument('keepDeduplication', keeps, 'true or false')
    const cancellation = cancellationOf(jobId, isLikeBullMq ? JOB_ID_PREFIX : '')
    if (isLikeBullMq && /^(\d+:\d+|repeat:.*:\d+)$/s.test(jobId))
      throw new QueueError('unsupported', `job ${jobId} is in the queue already; remove cancels only delayed jobs`)
    const warnsOfRelease = keeps === undefined && !isLikeBullMq
    await this.#send(cancellation, { releasesWindow: keeps !== true, warnsOfRelease })
  }

  /** The number of jobs in each of these states, or in all. Counting the failed ones reads the dead-letter topic. */
  async getJobCounts<State extends CountedState = JobState>(...states: State[]): Promise<Record<State, number>> {
    const wanted = jobStatesArgument(states)
    return this.#withGroup('getJobCounts', (of) => countJobs(of, wanted, this.#markers))
  }

  /**
   * The state of the newest job with this id. For one that holds no unique id, it reads the queue's topic from the end.
   */
  async getJobState(id: string): Promise<JobStateOfId> {
    const key = Buffer.from((this.#settings.isLikeBullMq ? JOB_ID_PREFIX : '') + textArgument("the job's id", id))
    const warn = (message: string): void => this.#warn(`queue ${this.name}: ${message}`)
    return this.#withGroup('getJobState', (of) => findJobState({ ...of, warn }, id, key), FeatureLevel.UNIQUE_JOBS)
  }

  /** Adds each failed job to the queue again, once, with all its attempts. Resolves with their number. */
  async retryJobs(options?: { readonly state?: 'failed' | undefined }): Promise<number> {
    const { state = 'failed' } = objectArgument('the options of retryJobs', options, ['state'])
    if (state !== 'failed') refuseArgument('state', state, "'failed'")
    // Two concurrent calls would use the same transactional id, and fence each other.
    return this.#retrying.within(() => this.#withGroup('retryJobs', retryFailedJobs))
  }

  async #withGroup<T>(
    call: string,
    use: (of: QueueOfGroup) => Promise<T>,
    needed: number = FeatureLevel.QUEUES,
  ): Promise<T> {
    this.#refuseIfClosed()
    const setup = this.#setUp('jobs')
    const { level } = await setup
    if (level < needed) {
      // The next call sees an upgrade.
      this.#forgetSetup('jobs', setup)
      const advice = level === 0 ? '' : ': upgrade all nodes, and run "chronik cluster upgrade"'
      throw new QueueError('unsupported', `${call} needs Chronik at feature level ${needed}${advice}`)
    }
    this.#watch.onUse({ holdsId: false })
    return use(this.#group).catch((error: unknown) => {
      throw toQueueError(error)
    })
  }

  /**
   * Deletes the jobs that are older than `grace` and that every group has finished, up to the first one that is not.
   * Resolves with their number.
   */
  async clean(grace: number, ...excess: never[]): Promise<number> {
    if (excess.length > 0)
      throw new TypeError('the call is clean(grace); it has no limit, and deletes only finished jobs')
    const beforeMs = this.#env.clock.nowMs() - integerArgument('grace', grace, 0, Number.MAX_SAFE_INTEGER)
    await this.waitUntilReady()
    const context = { cluster: this.#cluster, warn: (message: string) => this.#warn(message) }
    return deleteFinishedJobs(context, this.name, Math.max(0, beforeMs)).catch((error: unknown) => {
      throw toQueueError(error)
    })
  }

  /**
   * Lets each group run at most this many jobs at once, over all its workers. The limit is stored with the queue's
   * topic.
   */
  setGlobalConcurrency(concurrency: number): Promise<void> {
    return this.#limits.setConcurrency(concurrency)
  }

  getGlobalConcurrency(): Promise<number | null> {
    return this.#limits.concurrency()
  }

  removeGlobalConcurrency(): Promise<void> {
    return this.#limits.removeConcurrency()
  }

  /**
   * Lets each group start at most `max` jobs in any `duration`, over all its workers. The limit is stored with the
   * queue's topic.
   */
  setGlobalRateLimit(max: number, duration: number): Promise<void> {
    return this.#limits.setRate(max, duration)
  }

  getGlobalRateLimit(): Promise<RateLimitOptions | null> {
    return this.#limits.rate()
  }

  removeGlobalRateLimit(): Promise<void> {
    return this.#limits.removeRate()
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
    await this.#watch.finish()
    this.#producer?.abort()
    this.#cluster.close()
  }

  #refuseIfClosed(): void {
    if (this.#closing !== undefined) throw new QueueError('closed', `queue ${this.name} is closed`)
  }

  async #send(
    { key, value, headers, scheduleId, features }: JobRecord,
    { revise, releasesWindow = false, warnsOfRelease = false }: Sending = {},
  ): Promise<ProducedRecordMetadata> {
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
    // The leader compares a scheduler's start and end with the time of the call.
    const timestampMs = features.includes('repeat') ? this.#env.clock.nowMs() : undefined
    const setup = this.#setUp(kind)
    const turn = scheduleId === undefined ? undefined : this.#turns.take(scheduleId, revise !== undefined)
    this.#bufferedBytes += bytes
    try {
      const ready = await setup
      for (const feature of features) {
        const problem = unsupportedFeatureProblem(this.name, ready, feature)
        if (problem === undefined) continue
        // The next call sees an upgrade or a changed config.
        this.#forgetSetup(kind, setup)
        throw new QueueError('unsupported', problem)
      }
      const write = async (): Promise<ProducedRecordMetadata> => {
        if (turn?.earlier !== undefined) await turn.earlier
        const final = revise === undefined ? headers : (await revise(scheduleId!)).headers
        const send = (some: JobRecord['headers']) =>
          ready.producer.send({ topic, key, value, headers: some, timestampMs })
        if (!releasesWindow || ready.level < FeatureLevel.JOB_RULES) return send(final)
        const [release, cancellation] = await Promise.all([send(RELEASE_HEADERS), send(final)])
        if (warnsOfRelease) await this.#removals.check(release)
        return cancellation
      }
      // While repeating jobs wait for their turn, other schedules must not overtake them.
      const mustWait = kind === 'schedules' && (features.includes('repeat') || !this.#repeating.hasFreeSlot)
      const stored = await (kind === 'jobs'
        ? ready.producer.send({ topic, key, value, headers })
        : mustWait
          ? this.#repeating.within(write)
          : write())
      if (this.#cluster.topic(topic)?.topicId !== this.#topicIds.get(topic)) {
        // The topic was deleted and created again, perhaps automatically and so with the default configs.
        this.#forgetSetup(kind, setup)
        if (kind === 'schedules') await this.#confirmScheduleTopic()
      }
      if (holdsUniqueId(features)) this.#watch.onUse({ holdsId: true })
      return stored
    } catch (cause) {
      const error = toQueueError(cause, `Write on topic ${topic}${kind === 'jobs' ? '' : ` and on topic ${this.name}`}`)
      if (this.#cluster.topic(topic)?.topicId !== this.#topicIds.get(topic)) this.#forgetSetup(kind, setup)
      if (kind === 'schedules' && cause instanceof ProduceError && cause.error === 'MESSAGE_TOO_LARGE') {
        const advice = `this job must fit the max.message.bytes of both ${topic} and ${this.name}`
        throw new QueueError(error.code, `${error.message}; ${advice}`, { cause })
      }
      if (error.code !== 'unavailable') throw error
      // The topic may have been deleted, so the next call sets it up again.
      this.#forgetSetup(kind, setup)
      if (!(cause instanceof ProduceError) || this.#cluster.topic(topic) !== undefined) throw error
      throw new QueueError('unavailable', `topic ${topic} was deleted; the next call creates it again`, { cause })
    } finally {
      turn?.end()
      this.#bufferedBytes -= bytes
      if (this.#bufferedBytes === 0 && this.#closing !== undefined) this.#drained.wake()
    }
  }

  /** In version 0.4.0, an ordinary topic acknowledges a scheduled job too, but never delivers it. */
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

  #forgetSetup(kind: TopicKind, setup: Promise<Setup>): void {
    if (this.#setups.get(kind) === setup) this.#setups.delete(kind)
  }

  #setUp(kind: TopicKind): Promise<Setup> {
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
    const context = { cluster, warn: (message: string) => this.#warn(message) }
    const jobTopic = await ensureJobTopic(context, this.#settings, 'Write')
    if (kind === 'schedules') await ensureScheduledJobTopic(context, this.name, jobTopic)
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
    return { ...jobTopic, producer }
  }

  #warn(message: string): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    if (!this.emit('warning', message)) this.#env.warn(message)
  }
}
