// Reads the jobs that the status of a queue lists. Throws QueueError, or an error of the client.

import type { StartedJob } from '#foundation/base/features/job-actions.ts'
import { JOB_ID_PREFIX, jobIdAt, jobIdOf, jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import { listSchedules, type PendingSchedule } from '#clients/client/admin/schedules.ts'
import type { DeadLetter } from '#clients/client/redrive/dead-letter-scan.ts'
import type { DeadLetterOrigin } from '#clients/client/redrive/dead-letter.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { QueueOfGroup } from '../job-counts.ts'
import { utf8TextOf } from '../job-data.ts'
import { jobIdOfRecord, textHeadersOf } from '../job-record.ts'
import { visitScheduleRecords } from '../job-schedulers.ts'
import { jobsInQueue, listJobsByState, readRecordsAtPlaces } from '../outcomes/job-lists.ts'
import { describeResults, describeStoredJob } from '../outcomes/job-lookup.ts'
import { contentFieldsOf, type StatusJob, textExcerptOf } from './status-job.ts'

export type PlacedJob = StartedJob & { readonly partition: number }

const CONCURRENT_LOOKUPS = 8

const jsonExcerptOf = (value: unknown): string | undefined => textExcerptOf(JSON.stringify(value))

export async function readStartedJobs(of: QueueOfGroup, jobs: readonly PlacedJob[]): Promise<StatusJob[]> {
  const records = await readRecordsAtPlaces(of, jobs, false)
  return jobs.map(({ deliveryCount, dueAtMs, error, memberId, ...job }) => {
    const record = records.get(jobIdAt(job))
    return {
      ...job,
      ...contentFieldsOf(record),
      id: record === undefined ? jobIdAt(job) : jobIdOfRecord(record),
      timeMs: dueAtMs,
      attempts: deliveryCount,
      error: textExcerptOf(error),
      memberId: memberId || undefined,
    }
  })
}

/** Calls `beforeReading` if the queue has an events topic. */
export async function withProgress(
  of: QueueOfGroup,
  jobs: readonly StatusJob[],
  beforeReading: () => void,
): Promise<readonly StatusJob[]> {
  if (jobs.length === 0 || !(await describeResults(of)).hasEventsTopic) return jobs
  beforeReading()
  const places = jobs.map(({ partition, offset }) => ({ partition: partition!, offset: offset! }))
  const records = await readRecordsAtPlaces(of, places, true)
  const lookups = new Limiter(CONCURRENT_LOOKUPS)
  return Promise.all(
    jobs.map(async (job, i) => {
      const record = records.get(jobIdAt(places[i]!))
      const found = record && (await lookups.within(() => describeStoredJob(of, record)))
      return { ...job, progress: jsonExcerptOf(found?.progress) }
    }),
  )
}

/** The newest ones. The search for older ones would have to pass every job that has finished since. */
export async function readWaitingJobs(of: QueueOfGroup, limit: number): Promise<StatusJob[]> {
  const places = []
  for await (const job of limit === 0 ? [] : jobsInQueue(of, 'waiting', { isAscending: false }))
    if (places.push(job) === limit) break
  const records = await readRecordsAtPlaces(of, places, false)
  return places.flatMap((place) => {
    const record = records.get(jobIdAt(place))
    if (record === undefined) return []
    return {
      ...place,
      ...contentFieldsOf(record),
      id: jobIdOfRecord(record),
      state: 'waiting',
      timeMs: record.timestampMs,
    }
  })
}

/** The newest ones. The queue must store results. */
export async function readCompletedJobs(of: QueueOfGroup, limit: number): Promise<StatusJob[]> {
  const jobs = await listJobsByState(of, ['completed'], { start: 0, end: limit - 1, isAscending: false })
  return jobs.map(({ id, record, stored, outcome }) => ({
    ...contentFieldsOf(record),
    id,
    state: 'completed',
    timeMs: outcome?.finishedMs ?? record.timestampMs,
    partition: stored?.partition,
    offset: stored?.offset,
    attempts: outcome?.attemptsMade,
    result: outcome?.event === 'completed' ? jsonExcerptOf(outcome.returnvalue) : undefined,
  }))
}

/** The next ones of a schedule topic. With `id`, only the job or the scheduler that has it. */
export async function readNextScheduledJobs(
  { cluster }: QueueOfGroup,
  topic: string,
  { id, ...page }: { readonly limit: number; readonly onlyRepeating: boolean; readonly id?: string | undefined },
): Promise<StatusJob[]> {
  const keys = id === undefined ? [undefined] : [id, JOB_ID_PREFIX + id].map((key) => Buffer.from(key))
  const lists = await Promise.all(keys.map((key) => listSchedules(cluster, topic, { ...page, id: key })))
  const schedules = lists.flatMap((list) => list.schedules).filter(({ repeat }) => repeat || !page.onlyRepeating)
  const contents = new Map<PendingSchedule, ReturnType<typeof contentFieldsOf>>()
  const keep = async (schedule: PendingSchedule, record: LogRecord) =>
    void contents.set(schedule, contentFieldsOf({ ...record, key: schedule.targetKey }))
  for (const [partition, ofPartition] of Map.groupBy(schedules, (schedule) => schedule.partition))
    await visitScheduleRecords(cluster, { topic, partition }, ofPartition, keep)
  return schedules.map((schedule) => ({
    ...(contents.get(schedule) ?? contentFieldsOf(undefined)),
    id: jobIdOfSchedule(utf8TextOf(schedule.id)),
    state: 'scheduled',
    timeMs: schedule.dueMs,
    schedule: { topic, id: schedule.id, state: schedule.state, ...(schedule.repeat && { repeat: schedule.repeat }) },
    error: textExcerptOf(schedule.reason),
  }))
}

export function deadJobOf({ timestampMs }: DeadLetter, origin: DeadLetterOrigin): StatusJob {
  return {
    ...contentFieldsOf(origin.copy),
    id: jobIdOf(origin, textHeadersOf(origin.copy?.headers ?? [])),
    state: 'dead',
    timeMs: timestampMs,
    partition: origin.partition,
    offset: origin.offset,
    attempts: origin.deliveryCount ?? undefined,
    error: textExcerptOf(origin.reason),
  }
}
