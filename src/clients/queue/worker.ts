// The consuming side of a job queue. A worker is a member of a share group (KIP-932) that runs a handler for each job,
// and then accepts, releases or rejects its record. It stops only when it is closed. Any other failure is reported as
// an event, and retried.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { integerArgument, objectArgument, optionalIntegerArgument, refuseArgument } from '#foundation/base/arguments.ts'
import { JOB_CANCELLED_MESSAGE } from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_ID_HEADER, scheduleTopicOf, SCHEDULING_HEADERS } from '#foundation/base/features/schedule-terms.ts'
import { describeJob } from '#clients/client/admin/jobs.ts'
import { isTransient } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { AcknowledgeOutcome } from '#clients/client/share/acknowledgements.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { type ShareTask, ShareWorkLoop } from '#clients/client/share/share-work-loop.ts'
import { backoffMs, narrowJitter, raceTimeout, retry, type BackoffPolicy, sleepFor } from '#foundation/env/retry.ts'
import { QueueError, toQueueError, withSecurityHint } from './errors.ts'
import { prepareWorkerGroup, type WorkerGroupRules } from './group-setup.ts'
import { hasWaitingJobs } from './job-counts.ts'
import { jobIdOfRecord, recordOfJob, textHeadersOf } from './job-record.ts'
import { type JobRun, JobRunner } from './job-runner.ts'
import { requireLimitSupport } from './limits.ts'
import { refuseCompanionTopic } from './name-collisions.ts'
import { type WorkerSettings, workerSettingsOf } from './options.ts'
import { OutageReports } from './outage-reports.ts'
import { jobValueJsonOf } from './outcomes/event-writer.ts'
import { JobReports } from './outcomes/job-reports.ts'
import type { QueueEnv } from './queue-env.ts'
import { errorOf, isUnrecoverable, messageOf, storedErrorOf } from './thrown-values.ts'
import { ensureJobTopic, topicExists } from './topic-setup.ts'
import type { Job, JobHandler, WorkerCloseOptions, WorkerEventMap, WorkerOptions } from './types.ts'

const CLOSE_TIMEOUT_MS = 30_000
/** How long a closing worker waits for the brokers. They also release its jobs when it disconnects. */
const LEAVE_TIMEOUT_MS = 3000
/**
 * How long a `failed` event waits to learn whether the job has finished elsewhere. It does not wait for a cluster that
 * is down.
 */
const FINISH_CHECK = { timeoutMs: 1000, retryMs: 100 }
const TOPIC_CHECK_INTERVAL_MS = 10_000

type EndedRun<Data, Result> = Exclude<JobRun<Data, Result>, { kind: 'abandoned' }>

export class JobWorker<Data = unknown, Result = unknown> extends EventEmitter<WorkerEventMap<Data, Result>> {
  readonly name: string
  readonly #env: QueueEnv
  readonly #settings: WorkerSettings
  readonly #runner: JobRunner<Data, Result>
  readonly #cluster: Cluster
  readonly #backoff: BackoffPolicy
  readonly #stopping = new AbortController()
  readonly #warnings = new Set<string>()
  /** The latest attempt to set up the topic and the group. */
  #setup: Promise<WorkerGroupRules> | undefined
  #loop: ShareWorkLoop | undefined
  #closing: Promise<void> | undefined
  /** Resolves when `close` stops waiting for jobs. */
  readonly #closed = Promise.withResolvers<void>()
  readonly #jobPrototype = jobPrototypeOf((job, progress) => this.#updateProgress(job as Job<Data>, progress))
  /** Undefined until a job has a result or progress to store. */
  #reports: JobReports | undefined
  #concurrency: number
  /** Set while the worker is paused, and resolved when that ends. */
  #pause: PromiseWithResolvers<void> | undefined
  #isChronik = false
  #mayBeOrdered = false
  /** The id that the topic had when it was last found to be no schedule topic. */
  #checkedTopicId: string | undefined
  /** Whether `drained` was emitted since the last job. A symbol stands for a check that is in progress. */
  #drain: 'open' | 'emitted' | symbol = 'open'

  constructor(env: QueueEnv, name: string, handler: JobHandler<Data, Result>, options: WorkerOptions) {
    super()
    if (typeof handler !== 'function') refuseArgument('the handler', handler, 'a function')
    this.#env = env
    this.#settings = workerSettingsOf(name, options)
    this.#concurrency = this.#settings.concurrency
    this.#runner = new JobRunner(env, this.#settings, handler, {
      onBusy: () => this.#loop?.renewIfDue(),
      onStart: (job) => {
        Object.setPrototypeOf(job, this.#jobPrototype)
        this.#notify(() => this.emit('active', job, 'waiting'))
      },
    })
    this.#cluster = new Cluster(env, this.#settings.connection)
    this.#backoff = { firstMs: 250, maxMs: 5000, jitter: narrowJitter(env.random) }
    this.name = name
    this.#run().catch((error: unknown) => this.#report(error))
  }

  /**
   * Resolves once the topic and the group are set up. If that fails, it rejects with QueueError, and the worker tries
   * again.
   */
  async waitUntilReady(): Promise<void> {
    await this.#setup
  }

  /** How many jobs run at once. Lowering it lets the running jobs finish. An invalid value throws TypeError. */
  get concurrency(): number {
    return this.#concurrency
  }

  set concurrency(value: number) {
    this.#concurrency = integerArgument('concurrency', value, 1)
    this.#loop?.setConcurrency(this.#slots)
  }

  get #slots(): number {
    return this.#pause === undefined ? this.#concurrency : 0
  }

  /** Starts no job until `resume`, and waits for the running ones unless `doNotWaitActive` is true. */
  async pause(doNotWaitActive = false): Promise<void> {
    if (!this.isRunning()) return
    const isNew = this.#pause === undefined
    const pause = (this.#pause ??= Promise.withResolvers())
    this.#loop?.setConcurrency(0)
    if ((this.#cluster.topic(this.name)?.partitions.length ?? 1) > 1)
      this.#warn(`a paused worker keeps its partitions of ${this.name}, so their jobs can wait; close gives them up`)
    if (!doNotWaitActive) await Promise.race([this.#loop?.whenIdle(), pause.promise])
    if (isNew && this.#pause === pause) this.#notify(() => this.emit('paused'))
  }

  resume(): void {
    if (this.#pause === undefined || !this.isRunning()) return
    this.#pause.resolve()
    this.#pause = undefined
    this.#loop?.setConcurrency(this.#slots)
    this.#notify(() => this.emit('resumed'))
  }

  isPaused(): boolean {
    return this.#pause !== undefined
  }

  /** False once `close` has been called. */
  isRunning(): boolean {
    return !this.#stopping.signal.aborted
  }

  /**
   * Takes no more jobs, waits for the running ones, and disconnects. After the timeout, their signals are aborted and
   * they are handed back, without losing an attempt. `close(true)` does that at once.
   */
  async close(options?: WorkerCloseOptions | boolean): Promise<void> {
    const closeOptions = typeof options === 'boolean' ? { timeout: options ? 0 : undefined } : options
    const { timeout } = objectArgument('the options of close', closeOptions, ['timeout'])
    const timeoutMs = optionalIntegerArgument('timeout', timeout) ?? CLOSE_TIMEOUT_MS
    const isFirst = !this.#stopping.signal.aborted
    this.#stopping.abort()
    this.#loop?.stop()
    if (isFirst) this.#notify(() => this.emit('closing', 'closing queue'))
    // Each call has its own deadline, so that a second signal can hurry a shutdown.
    if (this.#loop !== undefined && this.#closing === undefined) {
      const idle = Promise.race([this.#loop.whenIdle(), this.#closed.promise])
      await raceTimeout(this.#env.timers, idle, timeoutMs)
    }
    await (this.#closing ??= this.#disconnect())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #disconnect(): Promise<void> {
    this.#closed.resolve()
    this.#pause?.resolve()
    this.#runner.abandonAll()
    try {
      if (this.#loop !== undefined) await raceTimeout(this.#env.timers, this.#loop.close(), LEAVE_TIMEOUT_MS)
    } catch (error) {
      this.#emitError(toQueueError(error))
    }
    this.#loop?.abort()
    this.#reports?.close()
    this.#cluster.close()
    // A listener may call `close`, which must find `#closing` set.
    await Promise.resolve()
    this.#notify(() => this.emit('closed'))
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping
    const isRetriable = (error: unknown): boolean => {
      this.#report(error)
      return true
    }
    const rules = await retry(
      this.#env,
      { delay: this.#backoff, signal, isRetriable },
      () => (this.#setup = this.#setUp()),
    )
    if (signal.aborted) return
    const { topic, group, limiter } = this.#settings
    const outages = new OutageReports(this.#env.clock)
    let failedPolls = 0
    this.#loop = new ShareWorkLoop(this.#cluster, {
      groupId: group,
      topics: [topic],
      concurrency: this.#slots,
      recordsPerTask: 1,
      recordsMax: Infinity,
      renewLocks: rules.mayRenew,
      // Lets the broker respond to a fetch before the acknowledgements in it are durable.
      mayDefer: true,
      terms: { ...rules.retries, ...(limiter && { limiterMax: limiter.max, limiterDurationMs: limiter.durationMs }) },
      run: (task) => {
        failedPolls = 0
        this.#drain = 'open'
        return this.#runJob(task, rules)
      },
      onEmptyPoll: () => void this.#checkDrained(),
      onLockLost: (record, reason) => this.#runner.onLockLost(record, reason),
      onRetry: (error) => void (outages.isReportDue(error) && this.#report(error)),
      onPollError: (error) => {
        this.#report(error)
        return sleepFor(this.#env.timers, backoffMs(this.#backoff, ++failedPolls), signal)
      },
    })
    this.#notify(() => this.emit('ready'))
    await Promise.all([this.#loop.run(), this.#watchTopic(this.#loop)])
  }

  /** A poll is also empty during an outage or under a limit, and programs close their worker at this event. */
  async #checkDrained(): Promise<void> {
    if (this.#drain !== 'open' || this.listenerCount('drained') === 0 || !this.#loop!.hasPartitions) return
    const check = (this.#drain = Symbol())
    const { topic, group } = this.#settings
    let isDrained = false
    try {
      isDrained = !this.#isChronik || !(await hasWaitingJobs({ cluster: this.#cluster, topic, group }))
    } catch (error) {
      const { code, message } = toQueueError(error)
      // The loop reports outages.
      if (code !== 'unavailable' && code !== 'closed') this.#warn(`can't tell whether ${topic} is drained: ${message}`)
    }
    if (this.#drain !== check || this.#stopping.signal.aborted) return
    this.#drain = isDrained ? 'emitted' : 'open'
    if (isDrained) this.#notify(() => this.emit('drained'))
  }

  /** The members of a group get no error when their topic is deleted, only no partitions. */
  async #watchTopic(loop: ShareWorkLoop): Promise<void> {
    const { signal } = this.#stopping
    const { topic } = this.#settings
    for (;;) {
      await sleepFor(this.#env.timers, TOPIC_CHECK_INTERVAL_MS, signal)
      if (signal.aborted) return
      try {
        if (loop.hasPartitions || (await topicExists(this.#cluster, topic))) continue
        this.#report(
          new QueueError('unavailable', `topic ${topic} was deleted; the worker waits until it is created again`),
        )
      } catch (error) {
        // The loop reports outages.
        if (!isTransient(error)) this.#report(error)
      }
    }
  }

  async #setUp(): Promise<WorkerGroupRules> {
    const context = { cluster: this.#cluster, warn: (message: string) => this.#warn(message) }
    try {
      const topic = await ensureJobTopic(context, this.#settings, 'Read')
      this.#checkedTopicId = this.#cluster.topic(this.name)?.topicId
      this.#isChronik = topic.isChronik
      this.#mayBeOrdered = topic.mayBeOrdered
      if (this.#settings.limiter !== undefined) requireLimitSupport('limiter', topic)
      return await prepareWorkerGroup(context, this.#settings, topic)
    } catch (error) {
      throw withSecurityHint(toQueueError(error), this.#settings.connection)
    }
  }

  async #runJob({ records, acknowledge }: ShareTask, { attempts }: WorkerGroupRules): Promise<void> {
    const record = records[0]!
    const header = record.headers.length === 0 ? undefined : schedulingHeaderOf(record)
    if (header !== undefined && !(await this.#mayRunScheduled())) return void (await acknowledge('hand-back'))
    const ran = await this.#runner.run(record, this.#mayBeOrdered && record.key !== null)
    if (ran.kind === 'abandoned') return
    const { run, acceptance } = record.storesResult ? await this.#storeReports(record, ran) : { run: ran }
    // `close` has handed the job back meanwhile.
    if (this.#closing !== undefined && record.storesResult) return
    const { job } = run
    if (header !== undefined) this.#warnOfIgnoredSchedule(header)
    const reportCancellation = (): void => {
      const error = new QueueError(
        'cancelled',
        'the job was cancelled',
        run.kind === 'returned' ? {} : { cause: run.error },
      )
      this.#notify(() => this.emit('failed', job, error, false))
    }
    let outcome
    if (run.kind === 'returned') {
      outcome = (await acknowledge('accept', acceptance))[0]!
      if (isCancellation(outcome)) return reportCancellation()
      if (outcome.kind === 'confirmed') this.#notify(() => this.emit('completed', job, run.result))
      else this.#runner.keepUnconfirmed(record, job, run.result)
    } else {
      const { error } = run
      const isFinal =
        run.kind === 'failed' && (isUnrecoverable(error) || record.deliveryCount >= (record.attempts || attempts))
      // A hand-back is a release that does not count as an attempt.
      const verdict = run.kind === 'interrupted' ? 'hand-back' : isFinal ? 'reject' : 'release'
      outcome = (await acknowledge(verdict, storedErrorOf(error)))[0]!
      if (isCancellation(outcome)) return reportCancellation()
      const willRetry = !isFinal || outcome.kind === 'refused'
      // If the job has finished elsewhere, it is neither retried nor rejected, so a `failed` event would be wrong.
      if (willRetry && outcome.kind !== 'confirmed' && (await this.#hasFinished(record))) {
        const message = `job ${jobIdOfRecord(record)} has finished without this worker, which lost its lock, and does not run again`
        return this.#emitError(new QueueError('lock-lost', message, { cause: error }))
      }
      this.#notify(() => this.emit('failed', job, error, willRetry))
    }
    if (outcome.kind === 'confirmed') return
    const message = `job ${jobIdOfRecord(record)} may run again, because its acknowledgement was not confirmed: ${outcome.message}`
    this.#emitError(new QueueError(outcome.kind === 'refused' ? 'lock-lost' : 'unknown-outcome', message))
  }

  get #openReports(): JobReports {
    return (this.#reports ??= new JobReports(this.#cluster, this.#settings, {
      onError: (error) => this.#report(error),
      warn: (message) => this.#warn(message),
    }))
  }

  /**
   * A run whose result is refused has failed. After an outage, its job is handed back instead, which costs no attempt.
   * The job's next delivery to this worker uses the result again.
   */
  async #storeReports(
    record: ShareConsumerRecord,
    run: EndedRun<Data, Result>,
  ): Promise<{ run: EndedRun<Data, Result>; acceptance?: string | undefined }> {
    await this.#openReports.endProgress(record)
    if (run.kind !== 'returned') return { run }
    try {
      return { run, acceptance: await this.#openReports.acceptanceOf(record, run.result) }
    } catch (thrown) {
      const error = errorOf(thrown)
      if (!isUnrecoverable(error)) this.#runner.keepUnconfirmed(record, run.job, run.result)
      const isOutage = error instanceof QueueError && ['unavailable', 'unknown-outcome'].includes(error.code)
      return { run: { kind: isOutage ? 'interrupted' : 'failed', job: run.job, error } }
    }
  }

  async #updateProgress(job: Job<Data>, progress: unknown): Promise<void> {
    const json =
      jobValueJsonOf('progress', progress) ?? refuseArgument('progress', progress, 'a value that JSON can carry')
    const record = recordOfJob(job)
    Reflect.defineProperty(job, 'progress', { value: progress, configurable: true })
    this.#notify(() => this.emit('progress', job, progress))
    if (!record.storesResult) this.#warn(`progress is not stored, because queue ${this.name} lacks the option results`)
    // Another worker may be running the job.
    else if (!job.signal.aborted) await this.#openReports.storeProgress(record, json)
  }

  /** Also false if the cluster can't tell in time. The caller then reports the acknowledgement's own error. */
  async #hasFinished({ partition, offset }: ShareConsumerRecord): Promise<boolean> {
    const { topic, group: groupId } = this.#settings
    const progress = describeJob(this.#cluster, { topic, partition, offset, groupId }, FINISH_CHECK.retryMs).catch(
      () => undefined,
    )
    return (await raceTimeout(this.#env.timers, progress, FINISH_CHECK.timeoutMs)) === 'finished'
  }

  /** Since the set-up, the topic may have been deleted, and created again as another queue's schedule topic. */
  async #mayRunScheduled(): Promise<boolean> {
    const { signal } = this.#stopping
    const topicId = this.#cluster.topic(this.name)?.topicId
    try {
      if (topicId !== this.#checkedTopicId) await refuseCompanionTopic(this.#cluster, this.name, this.#isChronik)
      this.#checkedTopicId = topicId
      return !signal.aborted
    } catch (error) {
      this.#report(error)
      await sleepFor(this.#env.timers, TOPIC_CHECK_INTERVAL_MS, signal)
      return false
    }
  }

  #warnOfIgnoredSchedule(header: string): void {
    this.#warn(
      `a job in topic ${this.name} has the header ${header}, which does not delay it, repeat it or deduplicate it there; ` +
        `produce it to the schedule topic, such as ${scheduleTopicOf(this.name)}`,
    )
  }

  /** Reports a failed request, unless closing the worker may have caused it. */
  #report(error: unknown): void {
    if (this.#stopping.signal.aborted) return
    const { topic, group } = this.#settings
    this.#emitError(toQueueError(error, `Read on group ${group} and on topic ${topic}`))
  }

  /** Runs listeners. One that throws must not stop the worker. */
  #notify(emit: () => void): void {
    try {
      emit()
    } catch (error) {
      this.#emitError(errorOf(error))
    }
  }

  #emitError(error: Error): void {
    try {
      // Without a listener, `emit` throws the error.
      this.emit('error', error)
    } catch (unhandled) {
      this.#env.warn(`worker of queue ${this.name}: ${messageOf(errorOf(unhandled))}`)
    }
  }

  #warn(message: string): void {
    if (this.#warnings.has(message)) return
    this.#warnings.add(message)
    this.#notify(() => this.emit('warning', message) || this.#env.warn(message))
  }
}

/** The members are not enumerable, because programs log and compare their jobs. */
function jobPrototypeOf(update: (job: object, progress: unknown) => Promise<void>): object {
  function updateProgress(this: object, progress: unknown): Promise<void> {
    return update(this, progress)
  }
  const member = (value: unknown): PropertyDescriptor => ({ value, writable: true, configurable: true })
  return Object.defineProperties({}, { progress: member(0), updateProgress: member(updateProgress) })
}

const isCancellation = (outcome: AcknowledgeOutcome): boolean =>
  outcome.kind !== 'confirmed' && outcome.message === JOB_CANCELLED_MESSAGE

function schedulingHeaderOf(record: ShareConsumerRecord): string | undefined {
  const headers = textHeadersOf(record.headers)
  // A job with a schedule id has been through a schedule topic, or a check of its ids.
  return SCHEDULE_ID_HEADER in headers ? undefined : SCHEDULING_HEADERS.find((name) => name in headers)
}
