// Finds a job with its state, progress and outcome, as one share group sees it (decision 0249).
//
// It asks in the order in which a job moves: the schedule topic, the queue, the partition's leader, and the events topic.
// The leader's state overrides an outcome, because a reset of the group runs a job again. Throws QueueError, or an error
// of the client.

import {
  type JobEvent,
  jobEventKeyOf,
  jobEventsTopicOf,
  jobPointerKeyOf,
  parseJobEvent,
} from '#foundation/base/features/job-events.ts'
import { jobIdOfSchedule, type JobPlace } from '#foundation/base/features/job-ids.ts'
import {
  SCHEDULE_ID_HEADER,
  SCHEDULE_SOURCE_HEADER,
  scheduleTopicOf,
} from '#foundation/base/features/schedule-terms.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import { describeJobRun, type JobRunProgress } from '#clients/client/admin/jobs.ts'
import { listSchedules, type PendingSchedule } from '#clients/client/admin/schedules.ts'
import { lookUpKey } from '#clients/client/key-lookup.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { poll, type RetryPolicy } from '#foundation/env/retry.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { needingAcls, QueueError } from '../errors.ts'
import { groupProgressOf, type QueueOfGroup } from '../job-counts.ts'
import { utf8TextOf } from '../job-data.ts'
import { findJobByPosition, type JobName } from '../job-position.ts'
import { jobIdOfRecord, textHeadersOf } from '../job-record.ts'
import { visitScheduleRecords } from '../job-schedulers.ts'
import { JobSearch, type StoredJob, storedJobsIn, storedRangesOf } from '../job-search.ts'
import { findInSchedules, FINISHED_JOBS_SEARCHED_MAX, stateOfStoredJob } from '../job-state.ts'
import type { JobIdKind, JobStateOfId } from '../types.ts'

export type JobOutcome = Extract<JobEvent, { event: 'completed' | 'failed' }> & { readonly finishedMs: number }

export interface FoundJob {
  readonly id: string
  readonly state: JobStateOfId
  readonly record: LogRecord
  /** Undefined while it is in the schedule topic, where it has `dueMs` and `schedulePartition` instead. */
  readonly stored?: StoredJob
  readonly dueMs?: number
  readonly schedulePartition?: number
  readonly progress?: unknown
  /** A completed job's has its `returnvalue`, however that was stored. */
  readonly outcome?: JobOutcome
}

const JOB_END = { firstMs: 20, maxMs: 500 }
const PUBLICATION = { firstMs: 2, maxMs: 250 }

export const lookupAclsOf = ({ topic, group }: QueueOfGroup): string =>
  `Read on the topics ${topic}, ${scheduleTopicOf(topic)} and ${jobEventsTopicOf(topic)}, and Describe on group ${group}`

/** The newest job with the id. Undefined if the queue has none, or if it was cancelled. */
export function findJob(
  of: QueueOfGroup,
  id: string,
  { by, scheduleKey }: Omit<JobName, 'id'> = {},
): Promise<FoundJob | undefined> {
  return needingAcls(lookupAclsOf(of), jobOfName(of, { id, by, scheduleKey }))
}

/** Finds the same job, or one that has replaced it in the schedule topic. Undefined if it was removed. */
export async function findJobAgain(of: QueueOfGroup, job: FoundJob): Promise<FoundJob | undefined> {
  if (job.stored !== undefined) return needingAcls(lookupAclsOf(of), describeStoredJob(of, job.stored))
  const found = await findJob(of, job.id, { by: 'id' })
  const source = textHeadersOf(found?.stored?.headers ?? [])[SCHEDULE_SOURCE_HEADER] ?? ''
  const [, partition, offset = Infinity] = source.split('/').map(Number)
  // The removal of a schedule uncovers an earlier job with the same id: a copy, or one that was added directly.
  const isEarlier =
    source === ''
      ? (found?.stored?.timestampMs ?? Infinity) <= job.record.timestampMs
      : partition === job.schedulePartition && offset < job.record.offset
  return isEarlier ? undefined : found
}

/** Looks the job up until it has finished or is gone, or until the wait ends. For callers that follow no events. */
export function awaitJobEnd(
  of: QueueOfGroup,
  id: string,
  { by, ...wait }: Pick<RetryPolicy, 'timeoutMs' | 'signal'> & { readonly by?: JobIdKind | undefined },
): Promise<FoundJob | undefined> {
  let job: FoundJob | undefined
  const until = (found: FoundJob | undefined): boolean => found === undefined || !isJobUnfinished(found.state)
  return poll(
    of.cluster.env,
    { ...wait, delay: JOB_END, until },
    async () => (job = await (job ? findJobAgain(of, job) : findJob(of, id, { by }))),
  )
}

async function jobOfName(of: QueueOfGroup, name: JobName): Promise<FoundJob | undefined> {
  const { id, by, scheduleKey = Buffer.from(id) } = name
  const placed = await findJobByPosition(of, name)
  if (placed !== undefined || by === 'position') return placed && describeStoredJob(of, placed)
  const { state, stateKey, dueKey } = await findInSchedules(of, id, scheduleKey)
  const key = state === 'active' ? undefined : (stateKey ?? (dueKey === undefined ? undefined : Buffer.from(dueKey)))
  const scheduled = key && (await findScheduledJob(of, key))
  if (scheduled !== undefined && state !== undefined) return { ...scheduled, state }
  const stored = await newestInQueue(of, id)
  // A due schedule stays listed for a moment after its copy is in the queue.
  if (scheduled !== undefined && textHeadersOf(stored?.headers ?? [])[SCHEDULE_ID_HEADER] !== dueKey) return scheduled
  return stored && describeStoredJob(of, stored)
}

async function findScheduledJob(of: QueueOfGroup, key: Uint8Array): Promise<FoundJob | undefined> {
  const { schedules } = await listSchedules(of.cluster, scheduleTopicOf(of.topic), { limit: 1, id: key })
  return (await readScheduledJobs(of, schedules))[0]
}

/** Leaves out schedulers, and schedules that have ended meanwhile. */
export async function readScheduledJobs(
  { cluster, topic }: QueueOfGroup,
  schedules: readonly PendingSchedule[],
): Promise<FoundJob[]> {
  const jobs = new Map<PendingSchedule, FoundJob>()
  const once = schedules.filter(({ repeat }) => repeat === undefined)
  for (const [partition, some] of Map.groupBy(once, (schedule) => schedule.partition)) {
    await visitScheduleRecords(
      cluster,
      { topic: scheduleTopicOf(topic), partition },
      some,
      async (schedule, record) => {
        if (record.value === null) return
        const [id, state] = [
          jobIdOfSchedule(utf8TextOf(schedule.id)),
          schedule.state === 'waiting' ? 'delayed' : 'waiting',
        ] as const
        const { targetKey: key, dueMs } = schedule
        jobs.set(schedule, { id, state, record: { ...record, key }, dueMs, schedulePartition: partition })
      },
    )
  }
  return once.flatMap((schedule) => jobs.get(schedule) ?? [])
}

/**
 * The events topic names the last job with an id to get an outcome. That finds a job far behind the group, but a newer
 * one may have finished before it, or have no outcome.
 */
async function newestInQueue(of: QueueOfGroup, id: string): Promise<StoredJob | undefined> {
  const search = new JobSearch(of.cluster, id, await storedRangesOf(of.cluster, of.topic), of.onSearch)
  await search.lookUp()
  const group = await groupProgressOf(of)
  const startOf = (partition: number): number => group.find((own) => own.partitionIndex === partition)?.startOffset ?? 0
  await search.readBackTo((partition) => startOf(partition) - FINISHED_JOBS_SEARCHED_MAX)
  const { hasEventsTopic } = await describeResults(of)
  const named = hasEventsTopic ? await latestEventRecord(of, jobPointerKeyOf(of.group, id)) : undefined
  const finished = named && (await jobAt(of, JSON.parse(named.text) as JobPlace, id))
  const { newest } = search
  if (newest === undefined || finished === undefined) return newest ?? finished
  return finished.partition !== newest.partition && finished.timestampMs > newest.timestampMs ? finished : newest
}

/** Whether the queue stores results, and whether it has an events topic. */
export const describeResults = ({ cluster, topic, group: groupId }: QueueOfGroup): Promise<JobRunProgress> =>
  describeJobRun(cluster, { topic, groupId, partition: 0, offset: 0 }, 1)

/** Undefined unless a job is there, and has the `id` if that is given. */
export async function jobAt(
  { cluster, topic }: QueueOfGroup,
  { partition, offset }: JobPlace,
  id?: string,
): Promise<StoredJob | undefined> {
  const range = (await storedRangesOf(cluster, topic)).find((stored) => stored.partition === partition)
  if (range === undefined || offset < range.from || offset >= range.to) return undefined
  const [job] = await Array.fromAsync(storedJobsIn(cluster, { ...range, from: offset, to: offset + 1 }))
  return job !== undefined && (id === undefined || jobIdOfRecord(job) === id) ? job : undefined
}

/** Undefined if the job was cancelled or skipped. */
export async function describeStoredJob(
  of: QueueOfGroup,
  stored: StoredJob,
  omitsValues = false,
): Promise<FoundJob | undefined> {
  const { cluster, topic, group: groupId } = of
  const found = { id: jobIdOfRecord(stored), record: stored, stored }
  if (stored.isUndecided) return { ...found, state: 'unknown' }
  const isEnding = ({ run: [progress], storesResults }: JobRunProgress): boolean =>
    progress === 'publishing' || (progress === 'failed' && storesResults)
  const policy = {
    delay: PUBLICATION,
    timeoutMs: cluster.requestTimeoutMs,
    until: (run: JobRunProgress) => !isEnding(run),
  }
  const { partition, offset } = stored
  const described = await poll(cluster.env, policy, () =>
    describeJobRun(cluster, { topic, groupId, partition, offset }, 1),
  )
  if (isEnding(described))
    throw new QueueError(
      'unavailable',
      `job ${found.id} has finished, but its outcome can't be published now; "chronik group describe ${groupId}" says why`,
    )
  const state = described.run[0]!
  const eventOf = (kind: 'outcome' | 'progress') =>
    described.hasEventsTopic ? latestEventOf(of, kind, stored) : undefined
  const [reported, ended] = await Promise.all([
    omitsValues ? undefined : eventOf('progress'),
    isJobUnfinished(state) ? undefined : eventOf('outcome'),
  ])
  const job = { ...found, progress: reported?.event === 'progress' ? reported.data : undefined }
  if (isJobUnfinished(state)) return { ...job, state }
  if (ended?.event === 'completed' || ended?.event === 'failed') {
    const outcome = omitsValues ? ended : await withReturnValue(of, ended)
    return outcome === undefined ? { ...job, state: 'unknown' } : { ...job, state: outcome.event, outcome }
  }
  if (state === 'gone') return undefined
  const inferred = await stateOfStoredJob(of, stored, [])
  // A caller would take a completed job's missing result for null.
  return { ...job, state: inferred === 'completed' && described.storesResults ? 'unknown' : inferred }
}

export const isEventOfJob = (event: JobEvent, job: StoredJob): boolean =>
  event.partition === job.partition &&
  event.offset === job.offset &&
  (event.jobTimestamp ?? job.timestampMs) === job.timestampMs

async function latestEventOf(of: QueueOfGroup, kind: 'outcome' | 'progress', job: StoredJob) {
  const key = jobEventKeyOf(kind, of.group, job)
  const record = await latestEventRecord(of, key)
  const event = record && parseJobEvent(of.group, key, () => record.text)
  return event !== undefined && isEventOfJob(event, job) ? { ...event, finishedMs: record!.timestampMs } : undefined
}

/** Reads a large result from its own record. Undefined if that was deleted. */
export async function withReturnValue<Event extends JobEvent>(
  of: QueueOfGroup,
  event: Event,
): Promise<Event | undefined> {
  if (event.event !== 'completed' || event.resultKey === undefined) return event
  const record = await latestEventRecord(of, event.resultKey)
  return record && { ...event, returnvalue: JSON.parse(record.text) }
}

/** The events topic must exist, although the node that is asked for its metadata may not know it yet. */
async function latestEventRecord({ cluster, topic: queue }: QueueOfGroup, key: string) {
  const timeoutMs = cluster.requestTimeoutMs
  const query = { topic: jobEventsTopicOf(queue), key: Buffer.from(key), timeoutMs }
  const record = await retryKafkaRequest(cluster, { timeoutMs }, () => lookUpKey(cluster, query))
  return record?.value ? { text: utf8TextOf(record.value), timestampMs: record.timestampMs } : undefined
}
