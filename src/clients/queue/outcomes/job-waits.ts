// Waits for jobs to finish. An event usually ends a wait. The job is also looked up, at the start and then every few
// seconds, because it may have finished before, or may end without an event. The removal of a delayed job has no event,
// so the schedule topic is followed while such a job is awaited.

import { type JobEvent, QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { jobIdAt, jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { needingAcls, QueueError, toQueueError } from '../errors.ts'
import type { QueueOfGroup } from '../job-counts.ts'
import { utf8TextOf } from '../job-data.ts'
import type { JobIdKind } from '../types.ts'
import { describeResults, findJob, findJobAgain, type FoundJob, isEventOfJob, lookupAclsOf } from './job-lookup.ts'
import { TopicFeed } from './topic-feed.ts'

const CHECK_INTERVAL_MS = 5000
const CONCURRENT_LOOKUPS = 16

interface Wait {
  readonly id: string
  readonly by: JobIdKind | undefined
  readonly result: PromiseWithResolvers<unknown>
  /** The job, once it has been found. */
  job: FoundJob | undefined
  /** Aborted to look the job up again at once. */
  pause: AbortController
  isOver: boolean
}

export class JobWaits {
  readonly #of: QueueOfGroup
  readonly #waits = new Map<string, Set<Wait>>()
  readonly #lookups = new Limiter(CONCURRENT_LOOKUPS)
  /** The waits whose job is in the schedule topic. */
  readonly #scheduled = new Set<Wait>()
  #isFollowingSchedules = false
  #storesResults = false

  constructor(of: QueueOfGroup) {
    this.#of = of
  }

  /** Resolves with the job's result, or rejects with QueueError. Once `ready` has resolved, `onEvent` must get all events. */
  async until({ id, by }: Pick<Wait, 'id' | 'by'>, ttlMs: number | undefined, ready: Promise<void>): Promise<unknown> {
    const wait: Wait = {
      id,
      by,
      result: Promise.withResolvers(),
      job: undefined,
      pause: new AbortController(),
      isOver: false,
    }
    const waits = this.#waits.getOrInsertComputed(id, () => new Set()).add(wait)
    const expire = (): void =>
      wait.result.reject(new QueueError('timed-out', `job ${id} has not finished within ${ttlMs} ms`))
    const timer = ttlMs === undefined ? undefined : this.#of.cluster.env.timers.after(ttlMs, expire)
    ready.then(() => this.#watch(wait)).catch(wait.result.reject)
    try {
      return await wait.result.promise
    } finally {
      timer?.cancel()
      wait.isOver = true
      wait.pause.abort()
      this.#scheduled.delete(wait)
      waits.delete(wait)
      if (waits.size === 0) this.#waits.delete(id)
    }
  }

  has(jobId: string): boolean {
    return this.#waits.has(jobId)
  }

  /** A completed event must have its `returnvalue`. */
  onEvent(event: JobEvent): void {
    if (event.event === 'progress') return
    for (const wait of this.#waits.get(event.jobId) ?? []) {
      // The event may be of an earlier job with the same id.
      const stored = wait.job?.stored
      if (stored === undefined ? wait.by === 'position' && event.jobId === jobIdAt(event) : isEventOfJob(event, stored))
        settle(wait, event)
      else wait.pause.abort()
    }
  }

  close(): void {
    for (const waits of this.#waits.values())
      for (const { result } of waits) result.reject(new QueueError('closed', 'the QueueEvents was closed'))
  }

  async #watch(wait: Wait): Promise<void> {
    while (!wait.isOver) {
      wait.pause = new AbortController()
      try {
        await this.#lookups.within(() => this.#check(wait))
      } catch (error) {
        // A wait outlasts an outage.
        if (toQueueError(error).code !== 'unavailable') throw toQueueError(error)
      }
      await sleepFor(this.#of.cluster.env.timers, CHECK_INTERVAL_MS, wait.pause.signal)
    }
  }

  async #check(wait: Wait): Promise<void> {
    if (wait.isOver) return
    const [of, { id, by }] = [this.#of, wait]
    this.#storesResults ||= (await needingAcls(lookupAclsOf(of), describeResults(of))).storesResults
    if (!this.#storesResults)
      throw new QueueError(
        'unsupported',
        `waiting for a job needs the option results, or ${QUEUE_RESULTS_CONFIG}=true on topic ${of.topic}`,
      )
    const job = await (wait.job === undefined ? findJob(of, id, { by }) : findJobAgain(of, wait.job))
    if (job === undefined && wait.job !== undefined) return settle(wait, { event: 'removed' })
    if (job === undefined)
      throw new QueueError('not-found', `queue ${of.topic} has no job ${id}; it may have been removed`)
    if (job.outcome !== undefined) return settle(wait, job.outcome)
    if (!isJobUnfinished(job.state))
      throw new QueueError('not-found', `job ${id} has no stored outcome; its state is ${job.state}`)
    wait.job = job
    if (job.stored !== undefined || wait.isOver) return void this.#scheduled.delete(wait)
    this.#scheduled.add(wait)
    if (!this.#isFollowingSchedules) void this.#followSchedules()
  }

  /** Looks a job up again when its schedule gets a tombstone. After an outage, the next check starts this again. */
  async #followSchedules(): Promise<void> {
    const feed = new TopicFeed(this.#of.cluster, scheduleTopicOf(this.#of.topic))
    const checkAgain = (waits: Iterable<Wait> = []): void => {
      for (const wait of waits) if (wait.job?.stored === undefined) wait.pause.abort()
    }
    this.#isFollowingSchedules = true
    try {
      await feed.start()
      // A job may have been removed between its lookup and the start.
      for (const waits of this.#waits.values()) checkAgain(waits)
      while (this.#scheduled.size > 0) {
        for (const { key, value } of await feed.poll())
          if (key !== null && value === null) checkAgain(this.#waits.get(jobIdOfSchedule(utf8TextOf(key))))
      }
    } catch (thrown) {
      const error = toQueueError(thrown)
      if (error.code !== 'unavailable') for (const { result } of this.#scheduled) result.reject(error)
    } finally {
      this.#isFollowingSchedules = false
      feed.close()
    }
  }
}

function settle({ id, result }: Wait, event: JobEvent | { readonly event: 'removed' }): void {
  if (event.event === 'completed') result.resolve(event.returnvalue ?? null)
  else if (event.event === 'failed') result.reject(new QueueError('job-failed', event.failedReason))
  else result.reject(new QueueError('cancelled', `job ${id} was cancelled`))
}
