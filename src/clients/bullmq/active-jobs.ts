// The jobs that a BullMQ `Worker` is running, from their delivery to their acknowledgement.
//
// An attempt's notes are stored before its acknowledgement, so a crash between the two counts as a stall, and loses
// nothing. A result travels in the acknowledgement, so a job has one outcome (decision 0249).

import { JOB_ATTEMPTS_MAX, JOB_BACKOFF_MS_MAX, JOB_ERROR_BYTES_MAX } from '#foundation/base/features/queue-terms.ts'
import type { AcknowledgementDetail } from '#clients/client/share/acknowledgements.ts'
import type { ShareAcknowledgeAction, ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { UnrecoverableError } from '#clients/queue/errors.ts'
import { jobIdOfRecord, textHeadersOf } from '#clients/queue/job-record.ts'
import { fitsAcknowledgement, jobValueJsonOf } from '#clients/queue/outcomes/event-writer.ts'
import { errorOf } from '#clients/queue/thrown-values.ts'
import type { Timer } from '#foundation/env/env.ts'
import { Deliveries, type Delivery } from './deliveries.ts'
import { bullIdOf, BULLMQ_HEADER, parsesAsJson, jobJsonOf, type JobNotes, keepOf } from './job-form.ts'
import { deleteLastingNotes, writeNotes } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import { missingLock, unsupported } from './refusals.ts'
import type { BullClassOptions, BullEvent, BullJobOptions, JobJson, NextJob } from './types.ts'

const LOCK_MS = 30_000
const LOCK_CHECK_MS_MIN = 50
/** How long the event `drained` waits to share the write of the next job's notes. */
const DRAINED_LINGER_MS = 10
const STALLED_TOO_OFTEN = 'job stalled more than allowable limit'
/** Further attempts are released as unattempted, so that the brokers' limit never ends a job that BullMQ retries. */
const COUNTED_DELIVERIES_MAX = JOB_ATTEMPTS_MAX / 2
/** The newest stack traces of a job are kept up to this length, and so is its failure reason. */
const FAILURE_LENGTH_MAX = 64 * 1024

export interface ActiveJob {
  readonly owner: ActiveJobs
  readonly record: ShareConsumerRecord
  readonly token: string
  /** As it was delivered. */
  readonly json: JobJson
  notes: JobNotes
  hasLastingNotes: boolean
  /** On the monotonic clock: when BullMQ's lock ends, unless it renews it. */
  lockedUntilMs: number
  /** The write of the notes that say it has started. It never rejects. */
  readonly started: Promise<void>
}

export interface AttemptFailure {
  readonly failedReason?: string
  readonly stacktrace?: string
}

function notesOfFailure({ failedReason, stacktrace }: AttemptFailure): JobNotes {
  if (stacktrace === undefined) return {}
  let length = 0
  const traces = (JSON.parse(stacktrace) as unknown[]).map((trace) => String(trace).slice(0, FAILURE_LENGTH_MAX))
  const newest = traces.reverse().filter((trace) => (length += trace.length) <= FAILURE_LENGTH_MAX)
  return {
    failedReason: String(failedReason ?? '').slice(0, FAILURE_LENGTH_MAX),
    stacktrace: JSON.stringify(newest.reverse()),
  }
}

export class ActiveJobs {
  readonly deliveries: Deliveries
  readonly #store: QueueStore
  readonly #options: BullClassOptions
  /** By id. An id has several if a job was delivered again after its lock was lost. */
  readonly #jobs = new Map<string, ActiveJob[]>()
  #stalled: string[] = []
  #lockCheck: Timer | undefined
  /** Defined while the event `drained` is unpublished. */
  #drained: Timer | undefined

  constructor(store: QueueStore, options: BullClassOptions) {
    this.#store = store
    this.#options = options
    this.deliveries = new Deliveries(store, options)
  }

  get isIdle(): boolean {
    return this.#jobs.size === 0
  }

  withId(id: string): readonly ActiveJob[] {
    return this.#jobs.get(id) ?? []
  }

  /** The jobs that have come to this worker after a stall, since the last call. */
  takeStalled(): string[] {
    const stalled = this.#stalled
    this.#stalled = []
    return stalled
  }

  start(delivery: Delivery | undefined, token: string): NextJob {
    if (delivery === undefined || this.deliveries.isClosed) return []
    const { record, notes: earlier } = delivery
    const { name, maxStalledCount = 1, removeOnComplete, removeOnFail } = this.#options
    const jobId = bullIdOf(jobIdOfRecord(record))
    const json = jobJsonOf(jobId, record, earlier)
    const opts = json.opts as BullJobOptions
    // A worker of `chronik/queue` has left no notes of the attempts that it made.
    const isForeign =
      earlier === undefined && record.deliveryCount > 1 && !(BULLMQ_HEADER in textHeadersOf(record.headers))
    const unnoted = isForeign ? Math.min(record.deliveryCount, opts.attempts || 1) - 1 : 0
    const stalls = Math.max(0, record.deliveryCount - unnoted - (earlier?.nextDelivery ?? 1))
    const start = {
      processedOn: Math.floor(this.#store.env.clock.nowMs()),
      attemptsStarted: json.attemptsStarted + 1 + (earlier?.nextDelivery === undefined ? stalls : 0),
      attemptsMade: json.attemptsMade + unnoted,
      stalledCounter: json.stalledCounter + stalls,
      delay: 0,
      ...(name !== undefined && { processedBy: name }),
    }
    const keep = {
      completed: keepOf(opts.removeOnComplete, removeOnComplete),
      failed: keepOf(opts.removeOnFail, removeOnFail),
    }
    const notes = { ...earlier, ...start, keep, dueMs: undefined, nextDelivery: record.deliveryCount }
    Object.assign(json, start)
    if (stalls > 0 && start.stalledCounter > maxStalledCount && json.repeatJobKey === undefined)
      json.deferredFailure = STALLED_TOO_OFTEN
    // BullMQ would throw while it parses the data, and never end the job.
    if (!parsesAsJson(json.data)) Object.assign(json, { data: '{}', deferredFailure: "the record's value is not JSON" })
    const events: BullEvent[] = [{ event: 'active', jobId, prev: 'waiting' }]
    if (earlier?.dueMs !== undefined) events.unshift({ event: 'waiting', jobId, prev: 'delayed' })
    if (stalls > 0) events.unshift({ event: 'stalled', jobId }, { event: 'waiting', jobId, prev: 'active' })
    if (this.#takeDrained()) events.unshift({ event: 'drained' })
    if (stalls > 0 && this.#stalled.length < JOB_ATTEMPTS_MAX) this.#stalled.push(jobId)
    const lockedUntilMs = this.#store.env.clock.monotonicMs() + this.#lockMs
    const hasLastingNotes = earlier !== undefined
    const started = this.#store.inBackground(
      writeNotes(this.#store, record, notes, { isLasting: hasLastingNotes, events }),
    )
    this.#jobs
      .getOrInsert(jobId, [])
      .push({ owner: this, record, token, json, notes, hasLastingNotes, started, lockedUntilMs })
    this.#watchLocks([])
    return [json, jobId, 0, 0]
  }

  /** The brokers' lock is renewed in the background. Returns whether it holds. */
  renew(job: ActiveJob, durationMs: number): boolean {
    job.lockedUntilMs = this.#store.env.clock.monotonicMs() + durationMs
    return !this.deliveries.isLost(job.record)
  }

  /** Hands back the jobs that are still running, and leaves the group. */
  close(): Promise<void> {
    this.#lockCheck?.cancel()
    this.#publishDrained()
    this.#jobs.clear()
    return this.deliveries.close()
  }

  async complete(job: ActiveJob, result: unknown, fetchesNext: boolean): Promise<NextJob | undefined> {
    let json: string | undefined
    try {
      json = jobValueJsonOf('result', result, { acceptsLoss: true })
    } catch (error) {
      throw new UnrecoverableError(errorOf(error).message)
    }
    if (json !== undefined && !fitsAcknowledgement(json))
      json = await this.orHandBack(job, this.#store.events.storeResult(job.record.partition, json))
    return this.#end(job, 'accept', json === undefined ? {} : { result: json }, fetchesNext)
  }

  async fail(job: ActiveJob, failure: AttemptFailure, fetchesNext: boolean): Promise<NextJob | undefined> {
    const { id: jobId, opts } = job.json
    const attemptsMade = job.json.attemptsMade + 1
    const isExhausted = attemptsMade >= ((opts as BullJobOptions).attempts ?? 0)
    await this.#noteEnd(
      job,
      notesOfFailure(failure),
      isExhausted ? [{ event: 'retries-exhausted', jobId, attemptsMade }] : [],
    )
    const error = String(failure.failedReason ?? '')
      .slice(0, JOB_ERROR_BYTES_MAX)
      .toWellFormed()
    return this.#end(job, 'reject', { error }, fetchesNext)
  }

  /** Makes the job wait for its next run. Without a `failure`, the run is none of BullMQ's attempts. */
  async release(
    job: ActiveJob,
    delay: number,
    failure: AttemptFailure | undefined,
    fetchesNext: boolean,
  ): Promise<NextJob | undefined> {
    const { id: jobId, attemptsMade } = job.json
    const { deliveryCount, attempts } = job.record
    if (failure === undefined && delay > JOB_BACKOFF_MS_MAX) throw unsupported('moveToDelayed by more than 30 days')
    const waitMs = Math.min(Math.max(0, Math.ceil(delay) || 0), JOB_BACKOFF_MS_MAX)
    const dueMs = waitMs === 0 ? undefined : Math.floor(this.#store.env.clock.nowMs()) + waitMs
    // Only a higher delivery count replaces a wait that an operator has ended (decision 0255). So the brokers count a
    // delay too, unless the job has attempts of its own that this would use up.
    const isCounted = failure !== undefined || (waitMs > 0 && attempts >= JOB_ATTEMPTS_MAX)
    const isUnattempted = !isCounted || deliveryCount >= COUNTED_DELIVERIES_MAX
    const nextDelivery = isUnattempted ? Math.max(2, deliveryCount) : deliveryCount + 1
    const notes = {
      dueMs,
      delay: waitMs,
      nextDelivery,
      ...(failure && { ...notesOfFailure(failure), attemptsMade: attemptsMade + 1 }),
    }
    job.hasLastingNotes = true
    await this.#noteEnd(job, notes, [
      waitMs === 0 ? { event: 'waiting', jobId, prev: 'active' } : { event: 'delayed', jobId, delay: dueMs },
    ])
    return this.#end(
      job,
      'release',
      { waitMs, isUnattempted, error: job.notes.failedReason?.slice(0, JOB_ERROR_BYTES_MAX).toWellFormed() ?? '' },
      fetchesNext,
    )
  }

  /** Resolves once a later run would see the change. */
  async change(job: ActiveJob, changes: JobNotes): Promise<void> {
    const notes = { ...job.notes, ...changes }
    job.hasLastingNotes = true
    await writeNotes(this.#store, job.record, notes, { isLasting: true })
    job.notes = { ...job.notes, ...changes }
  }

  get #lockMs(): number {
    return this.#options.lockDuration ?? LOCK_MS
  }

  /**
   * A job stalls if BullMQ has stopped renewing its lock, as after a `DelayedError` without `moveToDelayed`. That takes two
   * checks, so that the renewals that a blocked event loop has held up come first.
   */
  #watchLocks(expired: readonly ActiveJob[]): void {
    const { clock, timers } = this.#store.env
    if (this.isIdle) return
    this.#lockCheck ??= timers.after(Math.max(LOCK_CHECK_MS_MIN, this.#lockMs / 2), () => {
      this.#lockCheck = undefined
      const [earlier, nowMs] = [new Set(expired), clock.monotonicMs()]
      const jobs = [...this.#jobs.values()].flat().filter((job) => job.lockedUntilMs < nowMs)
      for (const job of jobs.filter((overdue) => earlier.has(overdue))) {
        this.#forget(job)
        void this.deliveries.consumer.acknowledge(job.record, 'release', { waitMs: 0 })
      }
      this.#watchLocks(jobs)
    })
  }

  async #noteEnd(job: ActiveJob, changes: JobNotes, events: BullEvent[]): Promise<void> {
    // Another worker may be writing the job's notes by now.
    if (this.deliveries.isLost(job.record)) return
    job.notes = { ...job.notes, ...changes }
    await this.orHandBack(
      job,
      writeNotes(this.#store, job.record, job.notes, { isLasting: job.hasLastingNotes, events }),
    )
  }

  /** If the write fails, the job runs again, and that costs no attempt. */
  orHandBack<T>(job: ActiveJob, write: Promise<T>): Promise<T> {
    return write.catch((error: unknown) => {
      this.#forget(job)
      this.deliveries.handBack(job)
      throw error
    })
  }

  async #end(
    job: ActiveJob,
    action: ShareAcknowledgeAction,
    detail: AcknowledgementDetail,
    fetchesNext: boolean,
  ): Promise<NextJob | undefined> {
    const { deliveries } = this
    this.#forget(job)
    const acknowledging = deliveries.consumer.acknowledge(job.record, action, detail)
    const [outcome, next] = await Promise.all([acknowledging, fetchesNext ? deliveries.take() : undefined, job.started])
    if (outcome.kind !== 'confirmed') {
      if (next !== undefined) deliveries.handBack(next)
      throw missingLock(
        job.json.id,
        action === 'release' ? 'moveToDelayed' : 'moveToFinished',
        new Error(outcome.message),
      )
    }
    if (action !== 'release' && job.hasLastingNotes)
      void this.#store.inBackground(deleteLastingNotes(this.#store, job.record))
    if (action !== 'release' && fetchesNext && next === undefined && this.isIdle && !deliveries.isClosed)
      this.#drained ??= this.#store.env.timers.after(DRAINED_LINGER_MS, () => this.#publishDrained())
    return fetchesNext ? this.start(next, job.token) : undefined
  }

  #takeDrained(): boolean {
    const timer = this.#drained
    this.#drained = undefined
    timer?.cancel()
    return timer !== undefined
  }

  #publishDrained(): void {
    if (this.#takeDrained()) void this.#store.publish({ event: 'drained' })
  }

  #forget(job: ActiveJob): void {
    const others = this.withId(job.json.id).filter((other) => other !== job)
    if (others.length === 0) this.#jobs.delete(job.json.id)
    else this.#jobs.set(job.json.id, others)
  }
}
