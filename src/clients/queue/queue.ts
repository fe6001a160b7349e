// The producing side of a job queue, with an API like BullMQ's.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { JOB_ID_PREFIX, jobIdAt, jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { integerArgument, objectArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { type CancelResult, prepareCancellation } from '#clients/client/admin/schedule-records.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { ProducedRecordMetadata } from '#clients/client/producer/produce-batch.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { checkBulk, type CheckedJob, sendBulk } from './add-bulk.ts'
import { checkAddCall } from './add-call.ts'
import { deleteFinishedJobs } from './clean.ts'
import { QueueError, toQueueError } from './errors.ts'
import { GroupWatch } from './group-watch.ts'
import { countJobs, jobStatesArgument, type QueueOfGroup, retryFailedJobs } from './job-counts.ts'
import { encodeJobData } from './job-data.ts'
import {
  cancellationOf,
  type JobRecord,
  jobRecordBytes,
  jobRecordOf,
  deduplicationEndOf,
  scheduleKeyOfJob,
} from './job-record.ts'
import { type JobRemoval, removeDueJob } from './job-removal.ts'
import { findJobSchedulers } from './job-schedulers.ts'
import { findJobState } from './job-state.ts'
import { JOB_OVERHEAD_BYTES, JobWriter } from './job-writer.ts'
import { QueueLimits } from './limits.ts'
import { MarkerWatch } from './marker-watch.ts'
import {
  ATTEMPT_OPTIONS,
  jobIdKindArgument,
  optionsArgument,
  type QueueSettings,
  queueSettingsOf,
  textArgument,
} from './options.ts'
import { listedStatesArgument, listJobsByState } from './outcomes/job-lists.ts'
import { findJob } from './outcomes/job-lookup.ts'
import { asAwaitable, snapshotOf } from './outcomes/job-snapshot.ts'
import type { QueueEnv } from './queue-env.ts'
import { schedulerRevision } from './scheduler-revision.ts'
import { SharedIds } from './shared-ids.ts'
import type {
  AddedJob,
  BulkJob,
  CountedState,
  JobDeserializer,
  JobLookupOptions,
  JobOptions,
  JobScheduler,
  JobSnapshot,
  JobState,
  JobStateOfId,
  JobTemplate,
  ListedState,
  QueueEventMap,
  QueueOptions,
  RateLimitOptions,
  RepeatOptions,
} from './types.ts'
import type { Revision, Sending, Upsert } from './sending.ts'

/**
 * How many calls of `remove` look up their job at once, and how long that may delay a cancellation. Fewer look in the
 * queue, because the lookups of delayed jobs share their connections, and must end before those jobs are due.
 */
const LOOKUPS = { delayedCountMax: 64, dueCountMax: 8, waitMsMax: 5000 }

type RemoveOptions = JobLookupOptions & { readonly keepDeduplication?: boolean | undefined }

export class JobQueue<Data = unknown> extends EventEmitter<QueueEventMap> {
  readonly name: string
  readonly #env: QueueEnv
  readonly #settings: QueueSettings
  readonly #cluster: Cluster
  readonly #limits: QueueLimits
  readonly #group: QueueOfGroup
  readonly #writer: JobWriter
  readonly #watch: GroupWatch
  readonly #markers: MarkerWatch
  readonly #separatesIds: boolean
  readonly #sharedIds: SharedIds
  readonly #warnings = new Set<string>()
  /** The calls that `close` must wait for, beside those that the writer has. */
  readonly #calls = new Set<Promise<unknown>>()
  readonly #retrying = new Limiter(1)
  readonly #lookingUpDelayed = new Limiter(LOOKUPS.delayedCountMax)
  readonly #lookingUp = new Limiter(LOOKUPS.dueCountMax)
  #closing: Promise<void> | undefined

  /**
   * `separatesIds` is for BullMQ's backend. A delayed job then holds its `jobId` like any other, and can have that of a
   * scheduler. A scheduler replaces another whatever that has stored.
   */
  constructor(env: QueueEnv, name: string, options: QueueOptions, { separatesIds = false } = {}) {
    super()
    this.#separatesIds = separatesIds
    this.#env = env
    this.#settings = queueSettingsOf(name, options)
    this.#cluster = new Cluster(env, this.#settings.connection)
    this.#limits = new QueueLimits(this.#cluster, name, () => this.waitUntilReady())
    this.#group = { cluster: this.#cluster, topic: name, group: this.#settings.group }
    this.#watch = new GroupWatch(this.#group, (message) => this.#warn(message))
    this.#markers = new MarkerWatch(this.#group, (message) => this.#warn(message))
    const context = { cluster: this.#cluster, warn: (message: string) => this.#warn(message) }
    this.#writer = new JobWriter(context, this.#settings, () => this.#watch.onUse({ holdsId: true }))
    this.#sharedIds = new SharedIds(this.#cluster, name)
    this.name = name
  }

  /**
   * Adds a job, and resolves once the cluster has acknowledged it. Concurrent calls share requests. Rejects with
   * TypeError for data or options that are not valid, and otherwise with QueueError.
   */
  async add(data: Data, options?: JobOptions, ...excess: never[]): Promise<AddedJob<Data>> {
    checkAddCall(this.#settings, data, options, excess)
    const job = this.#check(data, options)
    this.#refuseIfClosed()
    return await job.send()
  }

  /**
   * Adds the jobs in their order. If one is not valid, it rejects with TypeError and adds none. It is not atomic: after
   * any other failure, the `results` of its AddBulkError say which jobs were added.
   */
  async addBulk(jobs: readonly BulkJob<Data>[]): Promise<AddedJob<Data>[]> {
    const checked = checkBulk<Data>(jobs, (data, options) => this.#check(data, options))
    this.#refuseIfClosed()
    return await this.#track(sendBulk(checked, this.#settings.bufferBytes / 2))
  }

  #track<T>(call: Promise<T>): Promise<T> {
    this.#calls.add(call)
    return call.finally(() => this.#calls.delete(call))
  }

  /** Throws TypeError. */
  #check(data: Data, options: JobOptions | undefined, upsert?: Upsert): CheckedJob<Data> {
    const { encoding, defaults, serializer } = this.#settings
    const value = serializer === undefined ? encodeJobData(data, encoding) : null
    const record = jobRecordOf(this.#env, value, options, defaults, this.#separatesIds)
    let revise: Revision | undefined
    if (options?.repeat !== undefined && !this.#separatesIds) {
      const source = { cluster: this.#cluster, queue: this.name, schedulerOf: (id: string) => this.#schedulerOf(id) }
      revise = schedulerRevision(source, record, options, upsert)
    }
    return { bytes: JOB_OVERHEAD_BYTES + jobRecordBytes(record), send: () => this.#add(data, record, revise) }
  }

  async #add(data: Data, record: JobRecord, revision: Revision | undefined): Promise<AddedJob<Data>> {
    const revise = this.#separatesIds ? revision : this.#sharedIds.guard(record, revision)
    const admission =
      record.features.includes('uniqueId') && !this.#settings.isGroupGiven ? this.#watch.admitUniqueId() : undefined
    const stored = await this.#writer.send(record, { revise, admission, job: { data } })
    return record.scheduleId === undefined
      ? asAwaitable({ id: jobIdAt(stored), data }, 'position')
      : asAwaitable({ id: jobIdOfSchedule(record.scheduleId), data }, 'id')
  }

  /** Calls that replace or remove a scheduler give no deserializer, so that they work even if its data can't be read. */
  async #schedulerOf(id: string, deserializer?: JobDeserializer): Promise<JobScheduler<Data> | undefined> {
    return (
      await findJobSchedulers<Data>(this.#cluster, { ...this.#settings, deserializer }, { id: Buffer.from(id) })
    )[0]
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
    const checked = this.#check(data as Data, job, { hasDefaultName: name === undefined })
    this.#refuseIfClosed()
    return checked.send()
  }

  /** Resolves with whether the scheduler existed. The jobs that it has added stay. */
  async removeJobScheduler(id: string): Promise<boolean> {
    this.#refuseIfClosed()
    const exists = (await this.#schedulerOf(textArgument("the scheduler's id", id))) !== undefined
    // Remove it in any case, because an open transaction may be holding it back.
    await this.#send(cancellationOf(id))
    return exists
  }

  async getJobScheduler(id: string): Promise<JobScheduler<Data> | undefined> {
    this.#refuseIfClosed()
    return this.#schedulerOf(textArgument("the scheduler's id", id), this.#settings.deserializer)
  }

  /** The schedulers from index `start` to `end` inclusive, by their next due time. An `end` of -1 is the last. */
  async getJobSchedulers(start = 0, end = -1, ascending = true): Promise<JobScheduler<Data>[]> {
    this.#refuseIfClosed()
    const range = [integerArgument('start', start), integerArgument('end', end, -1) + 1 || Infinity] as const
    return findJobSchedulers(this.#cluster, this.#settings, {
      pick: (all) => (ascending ? all : all.toReversed()).slice(...range),
    })
  }

  /** Ends the deduplication window of a deduplication id, so that the next job with it is added. */
  async removeDeduplicationKey(id: string): Promise<void> {
    await this.#send(deduplicationEndOf(id))
  }

  /**
   * Removes the job with this id if it is delayed, waiting, or waiting for a retry. Resolves with true if that job will
   * not run again, and with false if it is running, has finished or does not exist. Undefined means that the job was
   * just due, or could not be looked up, as without the Read ACL; it is removed unless it has reached the queue.
   * A deduplication id with a `ttl` stays taken, unless the job is delayed and `keepDeduplication` is false.
   */
  remove(jobId: string, options?: RemoveOptions): Promise<boolean | undefined> {
    return this.#remove(jobId, options, false)
  }

  /** Like `remove`, but it also ends a running job. A `Worker` aborts that job's signal within 3 s. */
  cancel(jobId: string, options?: RemoveOptions): Promise<boolean | undefined> {
    return this.#remove(jobId, options, true)
  }

  async #remove(id: string, options: RemoveOptions | undefined, includesActive: boolean): Promise<boolean | undefined> {
    // As a callback of `map`, it gets an index.
    const keeps: unknown = typeof options === 'object' ? options?.keepDeduplication : undefined
    if (keeps !== undefined && typeof keeps !== 'boolean') refuseArgument('keepDeduplication', keeps, 'true or false')
    const cancellation = cancellationOf(id, this.#separatesIds ? JOB_ID_PREFIX : '')
    const by = jobIdKindArgument(options)
    // A tombstone would cancel a delayed job that has the id as its own.
    if (by === 'position') return this.#track(this.#removeAtPosition({ id, by, includesActive }))
    const place = { topic: scheduleTopicOf(this.name), id: cancellation.key! }
    let resultOf!: () => CancelResult
    let result: boolean | undefined
    const revise: Revision = async () => {
      resultOf = await this.#lookingUpDelayed.within(() => prepareCancellation(this.#cluster, place, LOOKUPS.waitMsMax))
      return cancellation
    }
    const afterwards = async (): Promise<void> => {
      const scheduled = resultOf()
      if (scheduled === 'cancelled') return void (result = true)
      const removal: JobRemoval = { id, scheduleKey: place.id, includesActive, by: scheduled === 'was-due' ? 'id' : by }
      const isRemoved = await this.#lookingUp.within(() => this.#removeDue(removal, scheduled))
      result = isRemoved === false && scheduled !== 'not-pending' ? undefined : isRemoved
    }
    await this.#send(cancellation, { revise, removal: { id, releasesWindow: keeps === false, afterwards } })
    return result
  }

  async #removeAtPosition(removal: JobRemoval): Promise<boolean | undefined> {
    return !(await this.#isMissing()) && this.#lookingUp.within(() => this.#removeDue(removal, 'not-pending'))
  }

  /** `remove` also serves clients that may only cancel delayed jobs, so for it a refusal is a warning. */
  async #removeDue(removal: JobRemoval, scheduled: CancelResult): Promise<boolean | undefined> {
    if (scheduled === 'unknown' && !removal.includesActive) return undefined
    const { topic, group } = this.#group
    try {
      const outcome = await removeDueJob(this.#group, removal)
      return outcome === 'arriving' ? undefined : outcome === 'cancelled'
    } catch (thrown) {
      const error = toQueueError(thrown, `Read on group ${group}, on topic ${topic} and on its schedule topic`)
      if (error.code === 'unavailable') throw new QueueError('unknown-outcome', error.message, { cause: thrown })
      if (removal.includesActive || error.code === 'closed') throw error
      this.#warn(`remove can't remove waiting jobs: ${error.message}`)
      return false
    }
  }

  /**
   * Stops the delivery of jobs to all workers of all groups, until `resume`. Running jobs go on, and jobs can be added.
   * The pause is stored with the queue's topic.
   */
  async pause(): Promise<void> {
    await this.#limits.setPaused(true)
    this.emit('paused')
  }

  async resume(): Promise<void> {
    await this.#limits.setPaused(false)
    this.emit('resumed')
  }

  async isPaused(): Promise<boolean> {
    return !(await this.#isMissing()) && this.#limits.isPaused()
  }

  /** The number of jobs in each of these states, or in all. Counting the failed ones reads the dead-letter topic. */
  async getJobCounts<State extends CountedState = JobState>(...states: State[]): Promise<Record<State, number>> {
    const wanted = jobStatesArgument(states)
    if (await this.#isMissing()) return Object.fromEntries(wanted.map((state) => [state, 0])) as Record<State, number>
    return this.#withGroup('getJobCounts', (of) => countJobs(of, wanted, this.#markers))
  }

  /**
   * The state of the newest job with this id. For one that holds no unique id, it reads the queue's topic from the end.
   */
  async getJobState(id: string): Promise<JobStateOfId> {
    const key = scheduleKeyOfJob(id, this.#separatesIds)
    if (await this.#isMissing()) return 'unknown'
    return this.#withGroup('getJobState', (of) => findJobState(of, id, key))
  }

  /** The newest job with this id. Undefined if it was removed, or if the queue has none. */
  async getJob(id: string, options?: JobLookupOptions): Promise<JobSnapshot<Data> | undefined> {
    const name = { scheduleKey: scheduleKeyOfJob(id, this.#separatesIds), by: jobIdKindArgument(options) }
    if (await this.#isMissing()) return undefined
    const found = await this.#withGroup('getJob', (of) => findJob(of, id, name))
    return found && snapshotOf(found, this.#settings)
  }

  /**
   * For each state, its jobs from index `start` to `end` inclusive, the newest first. An `end` of -1 is the last. Only a
   * queue with results lists finished jobs.
   */
  async getJobs(
    states?: ListedState | readonly ListedState[],
    start = 0,
    end = -1,
    ascending = false,
  ): Promise<JobSnapshot<Data>[]> {
    const wanted = listedStatesArgument(states)
    if (typeof ascending !== 'boolean') refuseArgument('ascending', ascending, 'true or false')
    const page = {
      start: integerArgument('start', start),
      end: integerArgument('end', end, -1),
      isAscending: ascending,
    }
    if (await this.#isMissing()) return []
    const found = await this.#withGroup('getJobs', (of) => listJobsByState(of, wanted, page))
    return Array.fromAsync(found, (job) => snapshotOf<Data>(job, this.#settings))
  }

  /**
   * Adds each failed job to the queue again, once, with all its attempts. Resolves with their number. Other groups of
   * the queue would run them again too, so the call is refused if there are any, unless `allGroups` is true.
   */
  async retryJobs(options?: {
    readonly state?: 'failed' | undefined
    readonly allGroups?: boolean | undefined
  }): Promise<number> {
    const { state = 'failed', allGroups = false } = objectArgument('the options of retryJobs', options, [
      'state',
      'allGroups',
    ])
    if (typeof allGroups !== 'boolean') refuseArgument('allGroups', allGroups, 'true or false')
    if (state !== 'failed') refuseArgument('state', state, "'failed'")
    if (await this.#isMissing()) return 0
    // Two concurrent calls would use the same transactional id, and fence each other.
    return this.#retrying.within(() => this.#withGroup('retryJobs', (of) => retryFailedJobs(of, allGroups)))
  }

  async #isMissing(): Promise<boolean> {
    this.#refuseIfClosed()
    return this.#writer.isTopicMissing()
  }

  async #withGroup<T>(call: string, use: (of: QueueOfGroup) => Promise<T>): Promise<T> {
    this.#refuseIfClosed()
    const { isChronik } = await this.#writer.setUp('jobs')
    if (!isChronik) throw new QueueError('unsupported', `${call} needs Chronik`)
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
    if (await this.#isMissing()) return 0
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

  async getGlobalConcurrency(): Promise<number | null> {
    return (await this.#isMissing()) ? null : this.#limits.concurrency()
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

  async getGlobalRateLimit(): Promise<RateLimitOptions | null> {
    return (await this.#isMissing()) ? null : this.#limits.rate()
  }

  removeGlobalRateLimit(): Promise<void> {
    return this.#limits.removeRate()
  }

  /** Connects, and creates the queue's topic if necessary. The first `add` does that too. */
  async waitUntilReady(): Promise<void> {
    this.#refuseIfClosed()
    await this.#writer.setUp('jobs')
  }

  /** Waits for the calls of `add`, `addBulk`, `remove` and `cancel` in progress, and disconnects. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#calls)
    await this.#writer.close()
    await this.#watch.finish()
    this.#cluster.close()
  }

  #refuseIfClosed(): void {
    if (this.#closing !== undefined) throw new QueueError('closed', `queue ${this.name} is closed`)
  }

  async #send(record: JobRecord, sending?: Sending): Promise<ProducedRecordMetadata> {
    this.#refuseIfClosed()
    return await this.#writer.send(record, sending)
  }

  #warn(message: string): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    if (!this.emit('warning', message)) this.#env.warn(message)
  }
}
