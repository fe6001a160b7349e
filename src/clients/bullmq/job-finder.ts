// Finds, lists and counts the jobs of a queue as BullMQ sees them. It joins what `chronik/queue` finds with the jobs' notes.

import { jobPointerKeyOf } from '#foundation/base/features/job-events.ts'
import { JOB_ID_PREFIX, jobIdAt, jobIdOfSchedule, type JobPlace } from '#foundation/base/features/job-ids.ts'
import {
  REPEAT_COUNT_HEADER,
  SCHEDULE_DUE_HEADER,
  SCHEDULE_ID_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { JOB_RUN_LENGTH_MAX, type UnfinishedProgress } from '#foundation/base/features/unique-job-terms.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import { describeJobRun } from '#clients/client/admin/jobs.ts'
import { findScheduleTopic, listSchedules, type PendingSchedule } from '#clients/client/admin/schedules.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { groupProgressOf } from '#clients/queue/job-counts.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { jobIdOfRecord, textHeadersOf } from '#clients/queue/job-record.ts'
import { type StoredJob, storedJobsIn } from '#clients/queue/job-search.ts'
import { readRecordsAtPlaces, unfinishedJobs } from '#clients/queue/outcomes/job-lists.ts'
import {
  describeStoredJob,
  findJob,
  type FoundJob,
  jobAt,
  readScheduledJobs,
} from '#clients/queue/outcomes/job-lookup.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { poll } from '#foundation/env/retry.ts'
import { FinishedJobList } from './finished-jobs.ts'
import { bullIdOf, jobJsonOf, type JobNotes, keepOf, placeOfBullId, priorityOf } from './job-form.ts'
import { readNotes } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import { type JobSchedulers, schedulerIdOf } from './schedulers.ts'
import type { BullJobOptions, BullState, FinishedState, JobJson } from './types.ts'

/** The most unfinished jobs of a state that one call reads. */
export const EXAMINED_JOBS_MAX = 10_000
const CONCURRENT_LOOKUPS = 8
/** How long a call waits for jobs that are between two topics. */
const PASSAGE = { delay: { firstMs: 2, maxMs: 50 }, timeoutMs: 500 }

export interface BullJob {
  readonly json: JobJson
  readonly state: BullState
  readonly notes: JobNotes
  /** Undefined for the next job of a scheduler, which does not exist yet. */
  readonly found: FoundJob | undefined
}

export interface ListedJob {
  readonly id: string
  /** Undefined while it is in the schedule topic. */
  readonly place?: JobPlace
  readonly schedule?: PendingSchedule
  /** Of an unfinished job in the queue, without its data. */
  readonly record?: StoredJob
  readonly state?: BullState
  readonly priority?: number
  /** When it has finished, or when it is due. */
  readonly atMs?: number
}

/** As in Redis, `end` is inclusive, and a negative index counts from the end. */
export function redisRangeOf<T>(items: readonly T[], start: number, end: number): T[] {
  return items.slice(start, end < 0 ? Math.max(0, items.length + end + 1) : end + 1)
}

export const isFinishedState = (state: string): state is FinishedState => state === 'completed' || state === 'failed'

export class JobFinder {
  readonly #store: QueueStore
  readonly #schedulers: JobSchedulers
  readonly #finished: Record<FinishedState, FinishedJobList>
  readonly #lookups = new Limiter(CONCURRENT_LOOKUPS)

  constructor(store: QueueStore, schedulers: JobSchedulers) {
    this.#store = store
    this.#schedulers = schedulers
    this.#finished = {
      completed: new FinishedJobList(store, 'completed'),
      failed: new FinishedJobList(store, 'failed'),
    }
  }

  async find(id: string): Promise<BullJob | undefined> {
    const place = placeOfBullId(id)
    const first = place === undefined ? await this.#unfinishedInQueue(id) : await this.#jobAt(place, place.id)
    if (first !== undefined) return first
    const next = await this.#schedulers.nextJob(id)
    if (next !== undefined) return { json: next, state: 'delayed', notes: {}, found: undefined }
    const until = (job: FoundJob | undefined): boolean => job?.state !== 'waiting' || job.stored !== undefined
    const lookUp = () => findJob(this.#store, id, { scheduleKey: Buffer.from(JOB_ID_PREFIX + id) })
    return this.#joined(await poll(this.#store.env, { ...PASSAGE, until }, lookUp))
  }

  /** Needs no search, unless the job has moved since it was listed. `omitsData` is enough to remove it. */
  findListed({ id, place, schedule, record, state }: ListedJob, omitsData = false): Promise<BullJob | undefined> {
    return this.#lookups.within(async () => {
      if (omitsData && record !== undefined)
        return {
          json: jobJsonOf(id, record, undefined),
          state: state!,
          notes: {},
          found: { id, state: 'waiting', record, stored: record },
        }
      if (place !== undefined) return this.#storedAt(place)
      const [scheduled] = schedule === undefined ? [] : await readScheduledJobs(this.#store, [schedule])
      return scheduled === undefined ? this.find(id) : this.#joined(scheduled)
    })
  }

  /** Whether a job with this custom id has finished, and is still listed. */
  async hasFinished(id: string): Promise<boolean> {
    const place = await this.#store.read<JobPlace>('history', jobPointerKeyOf(this.#store.group, id))
    const job = place && (await this.#jobAt(place, id))
    return (
      job !== undefined &&
      isFinishedState(job.state) &&
      (await this.#finished[job.state].current()).has(jobIdAt(place!))
    )
  }

  /** In the order in which they run or have finished. `countMax` lets it stop early, and unless `mayCut`, too many are refused. */
  async list(state: BullState, { countMax = Infinity, isAscending = true, mayCut = false } = {}): Promise<ListedJob[]> {
    await this.#settle(state)
    if (isFinishedState(state)) {
      const all = [...(await this.#finished[state].current()).values()]
      const page = (isAscending ? all : all.reverse()).slice(0, countMax)
      return page.map((job) => ({ id: job.id, place: job, atMs: job.finishedMs }))
    }
    const isSorted = state === 'prioritized' || state === 'delayed'
    const jobs: ListedJob[] = []
    for await (const job of this.#unfinished(state === 'prioritized' ? 'waiting' : state, isSorted || isAscending)) {
      if (job === 'more') {
        if (mayCut || countMax <= EXAMINED_JOBS_MAX) break
        throw new QueueError(
          'refused',
          `more than ${EXAMINED_JOBS_MAX} jobs are ${state}; list them in pages, with a start and an end`,
        )
      }
      if (job.state === state && jobs.push(job) >= countMax && !isSorted) break
    }
    if (state === 'waiting' || state === 'prioritized') {
      const retries = (await this.#dueRetries()).filter((job) => job.state === state)
      jobs.splice(isSorted || isAscending ? 0 : jobs.length, 0, ...retries)
    }
    if (state === 'delayed') {
      const waiting = await this.waitingJobsOfSchedulers()
      jobs.push(...(await this.#schedulers.listNextJobs()).filter(({ id }) => !waiting.has(schedulerIdOf(id)!)))
    }
    if (isSorted) jobs.sort((a, b) => (state === 'delayed' ? a.atMs! - b.atMs! : a.priority! - b.priority!))
    return (isSorted && !isAscending ? jobs.reverse() : jobs).slice(0, countMax)
  }

  async count(states: readonly BullState[]): Promise<Record<BullState, number>> {
    const counts = { waiting: 0, prioritized: 0, active: 0, delayed: 0, completed: 0, failed: 0 }
    await this.#settle(...states)
    if (!states.every(isFinishedState))
      Object.assign(counts, await this.#store.queue.getJobCounts('waiting', 'active', 'delayed'))
    const retries = counts.delayed === 0 ? [] : await this.#dueRetries()
    const due = Math.min(counts.delayed, retries.length)
    counts.delayed -= due
    counts.waiting += due
    if (states.includes('delayed') && counts.delayed > 0 && counts.waiting > 0)
      counts.delayed = Math.max(0, counts.delayed - (await this.waitingJobsOfSchedulers()).size)
    if (counts.waiting > 0 && (states.includes('waiting') || states.includes('prioritized'))) {
      let prioritized = retries.filter(({ state }) => state === 'prioritized').length
      for await (const job of this.#unfinished('waiting', true)) if (job !== 'more' && job.priority) prioritized++
      counts.prioritized = Math.min(counts.waiting, prioritized)
      counts.waiting -= counts.prioritized
    }
    for (const state of states.filter(isFinishedState)) counts[state] = (await this.#finished[state].current()).size
    return counts
  }

  /** By scheduler. As in BullMQ, it has no next job while one waits for its first run, because the brokers skip that. */
  async waitingJobsOfSchedulers(): Promise<Map<string, ListedJob>> {
    const jobs = new Map<string, ListedJob>()
    const ids = new Set((await this.#schedulers.listNextJobs()).map(({ id }) => schedulerIdOf(id)))
    if (ids.size === 0) return jobs
    await this.#settle('waiting')
    for await (const job of this.#unfinished('waiting', false)) {
      const headers = job === 'more' ? {} : textHeadersOf(job.record?.headers ?? [])
      const id = headers[SCHEDULE_ID_HEADER]
      if (REPEAT_COUNT_HEADER in headers && ids.delete(id)) jobs.set(id!, job as ListedJob)
      if (ids.size === 0) break
    }
    return jobs
  }

  /** The brokers report a retry as delayed until it runs. This looks only at the first of them. */
  async #dueRetries(): Promise<ListedJob[]> {
    const places: JobPlace[] = []
    for await (const job of unfinishedJobs(this.#store, 'delayed', { start: 0, end: -1, isAscending: true }))
      if ('dueMs' in job || places.push(job) >= JOB_RUN_LENGTH_MAX) break
    return (await this.#listedAt(places, 'delayed')).filter(({ state }) => state !== 'delayed')
  }

  #stateOf(progress: UnfinishedProgress, priority: number | undefined, dueMs: number | undefined): BullState {
    if (progress === 'active' || (progress === 'delayed' && (dueMs ?? 0) > this.#store.env.clock.nowMs()))
      return progress
    return priority ? 'prioritized' : 'waiting'
  }

  /** Ends with `more` if it has left some out. */
  async *#unfinished(state: UnfinishedProgress, isAscending: boolean): AsyncGenerator<ListedJob | 'more'> {
    const places: JobPlace[] = []
    let count = 0
    for await (const job of unfinishedJobs(this.#store, state, { start: 0, end: -1, isAscending })) {
      if (++count > EXAMINED_JOBS_MAX) break
      const isScheduled = 'dueMs' in job
      if (isScheduled || places.push(job) >= JOB_RUN_LENGTH_MAX) yield* await this.#listedAt(places.splice(0), state)
      if (isScheduled) yield { id: jobIdOfSchedule(utf8TextOf(job.id)), schedule: job, state, atMs: job.dueMs }
    }
    yield* await this.#listedAt(places, state)
    if (count > EXAMINED_JOBS_MAX) yield 'more'
  }

  async #listedAt(places: readonly JobPlace[], state: UnfinishedProgress): Promise<ListedJob[]> {
    const records = await readRecordsAtPlaces(this.#store, places, true)
    const listed = places
      .flatMap((place) => records.get(jobIdAt(place)) ?? [])
      .map(async (record) => {
        const notes =
          state === 'delayed' ? await this.#lookups.within(() => readNotes(this.#store, record, false)) : undefined
        const place = { partition: record.partition, offset: record.offset }
        const [id, priority, atMs] = [
          bullIdOf(jobIdOfRecord(record)),
          priorityOf(textHeadersOf(record.headers)),
          notes?.dueMs ?? 0,
        ]
        return { id, place, record, priority, atMs, state: this.#stateOf(state, priority, atMs) }
      })
    return Promise.all(listed)
  }

  /** Waits briefly for the jobs that are now on their way into the queue, or whose outcome is being published. */
  async #settle(...states: BullState[]): Promise<void> {
    const { env, cluster, topic, group: groupId } = this.#store
    const schedules = states.every(isFinishedState) ? undefined : await findScheduleTopic(cluster, topic)
    const nowMs = env.clock.nowMs()
    if (schedules !== undefined) {
      await poll(env, PASSAGE, async () => {
        const { partitions, overdue } = await listSchedules(cluster, schedules, { limit: 0 })
        return overdue === 0 || partitions.every(({ oldestDueMs }) => (oldestDueMs ?? Infinity) > nowMs)
      })
    }
    for (const { partitionIndex: partition, startOffset: offset, lag } of await groupProgressOf(this.#store)) {
      // A job whose outcome is being published is no part of the lag.
      if (offset < 0 || (lag === 0 && !states.some(isFinishedState))) continue
      let ending: number[] | undefined
      await poll(env, PASSAGE, async () => {
        const { run } = await describeJobRun(cluster, { topic, groupId, partition, offset }, JOB_RUN_LENGTH_MAX)
        ending = (ending ?? [...run.keys()]).filter((i) => run[i] === 'publishing' || run[i] === 'failed')
        return ending.length === 0
      })
    }
  }

  /** A shortcut. Such a job holds its id, so no newer one has it. */
  async #unfinishedInQueue(id: string): Promise<BullJob | undefined> {
    const { cluster, topic } = this.#store
    const offset = (await describeJobIds(cluster, { topic, partition: 0, jobId: id }))?.offset ?? -1
    const job = offset < 0 ? undefined : await this.#storedAt({ partition: 0, offset })
    return job?.json.id === id && !isFinishedState(job.state) ? job : undefined
  }

  /** The place must be below the partition's end. */
  async #storedAt({ partition, offset }: JobPlace): Promise<BullJob | undefined> {
    const { cluster, topic } = this.#store
    const [stored] = await Array.fromAsync(storedJobsIn(cluster, { topic, partition, from: offset, to: offset + 1 }))
    return this.#joined(stored && (await describeStoredJob(this.#store, stored)))
  }

  async #jobAt(place: JobPlace, chronikId: string): Promise<BullJob | undefined> {
    const stored = await jobAt(this.#store, place, chronikId)
    return this.#joined(stored && (await describeStoredJob(this.#store, stored)))
  }

  async #joined(found: FoundJob | undefined): Promise<BullJob | undefined> {
    if (found === undefined || found.state === 'unknown') return undefined
    const { stored, state, outcome, progress } = found
    const notes = (stored && (await readNotes(this.#store, stored, isFinishedState(state)))) ?? {}
    const json = jobJsonOf(bullIdOf(found.id), found.record, notes)
    if (progress !== undefined) json.progress = progress as JobJson['progress']
    if (SCHEDULE_DUE_HEADER in textHeadersOf(found.record.headers) && notes.delay === undefined) json.delay = 0
    if (!isFinishedState(state))
      return { json, notes, found, state: this.#stateOf(state, json.priority, stored ? notes.dueMs : Infinity) }
    const { removeOnComplete, removeOnFail } = json.opts as BullJobOptions
    const keep = keepOf(state === 'completed' ? removeOnComplete : removeOnFail, notes.keep?.[state])
    if (notes.isRemoved === true || keep?.count === 0) return undefined
    if (keep !== undefined && !(await this.#finished[state].current()).has(jobIdAt(stored!))) return undefined
    json.attemptsMade++
    if (outcome !== undefined) json.finishedOn = Math.max(outcome.finishedMs, json.processedOn ?? 0)
    if (outcome?.event === 'completed') json.returnvalue = JSON.stringify(outcome.returnvalue ?? null)
    // The outcome has only the start of a long reason. The notes have all of it, but may be those of another run.
    if (outcome?.event === 'failed' && json.failedReason?.toWellFormed().startsWith(outcome.failedReason) !== true)
      json.failedReason = outcome.failedReason
    return { json, notes, found, state }
  }
}
