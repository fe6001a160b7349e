// Lists a queue's jobs by state, as one share group sees them. It first finds where the jobs of a page are, and then
// reads them. A job that changes its state in between is left out. Throws QueueError, or an error of the client.

import { refuseArgument } from '#foundation/base/arguments.ts'
import { jobEventsTopicOf, parseJobEvent, QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { jobIdAt, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { SCHEDULE_LIST_MAX } from '#foundation/base/features/schedule-terms.ts'
import { JOB_RUN_LENGTH_MAX, type UnfinishedProgress } from '#foundation/base/features/unique-job-terms.ts'
import { describeJobRun } from '#clients/client/admin/jobs.ts'
import {
  findScheduleTopic,
  listSchedules,
  type PendingSchedule,
  type ScheduleCursor,
} from '#clients/client/admin/schedules.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { needingAcls, QueueError } from '../errors.ts'
import { groupProgressOf, type QueueOfGroup } from '../job-counts.ts'
import { utf8TextOf } from '../job-data.ts'
import { type StoredJobRange, type StoredJob, storedJobsIn, storedRangesOf } from '../job-search.ts'
import type { ListedState } from '../types.ts'
import { describeResults, describeStoredJob, type FoundJob, lookupAclsOf, readScheduledJobs } from './job-lookup.ts'

export const LISTED_STATES = ['waiting', 'active', 'delayed', 'completed', 'failed'] as const satisfies ListedState[]
/** The most jobs of one state that a call returns. */
export const LISTED_JOBS_MAX = 10_000
const CONCURRENT_LOOKUPS = 8
/** Reading on is cheaper than a new fetch, up to this many offsets. */
const GAP_MAX = 200

export interface JobPage {
  readonly start: number
  /** Inclusive. -1 is the last. */
  readonly end: number
  readonly isAscending: boolean
  /** Leaves out the data, progress and result of each job, which can be large. */
  readonly omitsValues?: boolean
}

export type Candidate = JobPlace | PendingSchedule

/** Undefined if none is named. Throws TypeError. */
export function listedStatesArgument(requested: unknown): ListedState[] | undefined {
  const states = [requested ?? []]
    .flat()
    .map(
      (state) =>
        LISTED_STATES.find((known) => known === state) ??
        refuseArgument('a state', state, `one of ${LISTED_STATES.join(', ')}`),
    )
  return states.length === 0 ? undefined : [...new Set(states)]
}

/** The page of each state, one after another. Without `states`, it lists all that the queue can tell. */
export function listJobsByState(
  of: QueueOfGroup,
  states: readonly ListedState[] | undefined,
  page: JobPage,
): Promise<FoundJob[]> {
  const list = async (): Promise<FoundJob[]> => {
    const { storesResults, hasEventsTopic } = await describeResults(of)
    const pages: FoundJob[][] = []
    for (const state of states ?? LISTED_STATES) {
      const isFinished = state === 'completed' || state === 'failed'
      if (isFinished && !hasEventsTopic && !storesResults && states !== undefined)
        throw new QueueError(
          'unsupported',
          `listing ${state} jobs needs ${QUEUE_RESULTS_CONFIG}=true on topic ${of.topic}`,
        )
      if (isFinished && !hasEventsTopic) continue
      const candidates = isFinished ? finishedJobs(of, state, page) : unfinishedJobs(of, state, page)
      pages.push((await readJobs(of, await pageOf(candidates, state, page), page)).filter((job) => job.state === state))
    }
    return pages.flat()
  }
  return needingAcls(lookupAclsOf(of), list())
}

async function pageOf(
  candidates: AsyncIterable<Candidate>,
  state: ListedState,
  { start, end }: JobPage,
): Promise<Candidate[]> {
  const page: Candidate[] = []
  let index = 0
  if (end >= 0 && end < start) return page
  for await (const candidate of candidates) {
    if (index >= start && page.push(candidate) > LISTED_JOBS_MAX)
      throw new QueueError(
        'refused',
        `more than ${LISTED_JOBS_MAX} jobs are ${state}; list them in pages, with a start and an end`,
      )
    if (index++ === end) break
  }
  return page
}

/** Cuts the range into parts of `JOB_RUN_LENGTH_MAX` offsets. */
function* runsOf(range: StoredJobRange, isAscending: boolean): Generator<StoredJobRange> {
  for (let done = 0; done < range.to - range.from; done += JOB_RUN_LENGTH_MAX) {
    const length = Math.min(JOB_RUN_LENGTH_MAX, range.to - range.from - done)
    const from = isAscending ? range.from + done : range.to - done - length
    yield { ...range, from, to: from + length }
  }
}

const inOrder = <T>(items: readonly T[], isAscending: boolean): readonly T[] =>
  isAscending ? items : items.toReversed()

/** In ascending order: those in the queue by partition and offset, and then those in the schedule topic by due time. */
export async function* unfinishedJobs(
  of: QueueOfGroup,
  state: UnfinishedProgress,
  page: JobPage,
): AsyncGenerator<Candidate> {
  for (const source of inOrder([jobsInQueue, jobsInSchedules], page.isAscending)) yield* source(of, state, page)
}

export async function* jobsInQueue(
  of: QueueOfGroup,
  state: UnfinishedProgress,
  { isAscending }: Pick<JobPage, 'isAscending'>,
): AsyncGenerator<JobPlace> {
  const { cluster, topic, group: groupId } = of
  const group = await groupProgressOf(of)
  for (const range of inOrder(await storedRangesOf(cluster, topic), isAscending)) {
    const { partition } = range
    const own = group.find(({ partitionIndex }) => partitionIndex === partition)
    const runs = (order: boolean) => runsOf({ ...range, from: Math.max(range.from, own?.startOffset ?? 0) }, order)
    const placesIn = async ({ from, to }: StoredJobRange): Promise<JobPlace[]> => {
      of.onSearch?.()
      const { run } = await describeJobRun(cluster, { topic, groupId, partition, offset: from }, to - from)
      return run.flatMap((progress, i) => (progress === state ? { partition, offset: from + i } : []))
    }
    if (state === 'waiting') {
      for (const run of runs(isAscending)) {
        const places = await placesIn(run)
        if (places.length === 0) continue
        // Transaction markers and aborted records look like waiting jobs until the leader reaches them.
        const offsets = new Set<number>(await Array.fromAsync(storedJobsIn(cluster, run), ({ offset }) => offset))
        yield* inOrder(
          places.filter(({ offset }) => offsets.has(offset)),
          isAscending,
        )
      }
      continue
    }
    // Jobs that have started are usually before the backlog, so the search ends when it has them all.
    const count = state === 'active' ? own?.inFlight : own?.retrying
    const started: JobPlace[] = []
    for (const run of runs(true)) {
      if (count === undefined || (count >= 0 && started.length >= count)) break
      started.push(...(await placesIn(run)))
    }
    yield* inOrder(started, isAscending)
  }
}

async function* jobsInSchedules(
  { cluster, topic: queue }: QueueOfGroup,
  state: UnfinishedProgress,
  { start, end, isAscending }: JobPage,
): AsyncGenerator<Candidate> {
  const topic = state === 'active' ? undefined : await findScheduleTopic(cluster, queue)
  if (topic === undefined) return
  async function* ascending(name: string): AsyncGenerator<PendingSchedule> {
    let after: ScheduleCursor | undefined
    do {
      const { schedules, next } = await listSchedules(cluster, name, { limit: SCHEDULE_LIST_MAX, after })
      for (const schedule of schedules) {
        const isDue = schedule.state !== 'waiting'
        if (!isDue && state === 'waiting') return
        if (schedule.repeat === undefined && isDue === (state === 'waiting')) yield schedule
      }
      after = next
    } while (after !== undefined)
  }
  if (isAscending) return yield* ascending(topic)
  // Brokers list schedules only in ascending order. Keep those that the page can reach, because a node runs this too.
  const reach = Math.min(end < 0 ? Infinity : end, start + LISTED_JOBS_MAX) + 1
  let last: PendingSchedule[] = []
  for await (const schedule of ascending(topic)) if (last.push(schedule) >= 2 * reach) last = last.slice(-reach)
  yield* last.reverse()
}

/** In the order of their outcomes, within each partition of the events topic. */
async function* finishedJobs(
  of: QueueOfGroup,
  state: 'completed' | 'failed',
  { isAscending }: JobPage,
): AsyncGenerator<Candidate> {
  const { cluster, topic, group } = of
  const stored = await storedRangesOf(cluster, topic)
  const seen = new Set<string>()
  for (const range of inOrder(await storedRangesOf(cluster, jobEventsTopicOf(topic)), isAscending)) {
    for (const run of runsOf(range, isAscending)) {
      of.onSearch?.()
      const places: JobPlace[] = []
      for await (const { key, value } of storedJobsIn(cluster, run)) {
        const event = key && value ? parseJobEvent(group, utf8TextOf(key), () => utf8TextOf(value)) : undefined
        if (event?.event === state && event.offset >= (stored[event.partition]?.from ?? Infinity))
          places.push({ partition: event.partition, offset: event.offset })
      }
      for (const place of inOrder(places, isAscending)) {
        if (seen.has(jobIdAt(place))) continue
        seen.add(jobIdAt(place))
        yield place
      }
    }
  }
}

async function readJobs(
  of: QueueOfGroup,
  candidates: readonly Candidate[],
  { omitsValues = false }: JobPage,
): Promise<FoundJob[]> {
  const isScheduled = (candidate: Candidate): candidate is PendingSchedule => 'dueMs' in candidate
  const places = candidates.filter((candidate) => !isScheduled(candidate))
  const records = await readRecordsAtPlaces(of, places, omitsValues)
  const lookups = new Limiter(CONCURRENT_LOOKUPS)
  const inQueue = await Promise.all(
    places
      .flatMap((place) => records.get(jobIdAt(place)) ?? [])
      .map((job) => lookups.within(() => describeStoredJob(of, job, omitsValues))),
  )
  const scheduled = await readScheduledJobs(of, candidates.filter(isScheduled))
  const found = inQueue.filter((job) => job !== undefined)
  return candidates[0] !== undefined && isScheduled(candidates[0]) ? [...scheduled, ...found] : [...found, ...scheduled]
}

/** By `partition:offset`. */
export async function readRecordsAtPlaces(
  { cluster, topic }: QueueOfGroup,
  places: readonly JobPlace[],
  omitsValues: boolean,
): Promise<Map<string, StoredJob>> {
  const wanted = new Set(places.map(jobIdAt))
  const records = new Map<string, StoredJob>()
  for (const range of places.length === 0 ? [] : await storedRangesOf(cluster, topic)) {
    const offsets = places
      .flatMap(({ partition, offset }) => (partition === range.partition && offset < range.to ? offset : []))
      .sort((a, b) => a - b)
    for (let first = 0, last = 0; first < offsets.length; first = ++last) {
      while ((offsets[last + 1] ?? Infinity) - offsets[last]! <= GAP_MAX) last++
      for await (const job of storedJobsIn(cluster, { ...range, from: offsets[first]!, to: offsets[last]! + 1 }))
        if (wanted.has(jobIdAt(job))) records.set(jobIdAt(job), omitsValues ? withoutValue(job) : job)
    }
  }
  return records
}

/** The copy does not keep the fetch response in memory. */
function withoutValue(job: StoredJob): StoredJob {
  const headers = job.headers.map(({ key, value }) => ({
    key: new Uint8Array(key),
    value: value && new Uint8Array(value),
  }))
  return { ...job, key: job.key && new Uint8Array(job.key), value: null, headers }
}
