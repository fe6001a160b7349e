// Finds the state of the newest job with an id, as one share group sees it (decisions 0171 and 0192).
//
// No state is stored for a job, so it looks in the three topics through which a job moves, in that order: the schedule
// topic, the queue's topic and the dead-letter topic. The group knows only that a job has finished. The job has failed
// if it has a dead letter that was not redriven. It has completed if the group's failure history shows that it never
// had one. Otherwise its state is `unknown`.
//
// Throws QueueError, or an error of the client.

import { jobIdOfSchedule, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { EARLIER_FAILURES_HEADER, parseFailureHistory } from '#foundation/base/features/failure-history.ts'
import {
  REPEAT_COUNT_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_LIST_MAX,
  SCHEDULE_SOURCE_HEADER,
  scheduleTopicOf,
} from '#foundation/base/features/schedule-terms.ts'
import { isJobUnfinished, type UnfinishedProgress } from '#foundation/base/features/unique-job-terms.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import { describeJob, findScheduledJobs } from '#clients/client/admin/jobs.ts'
import {
  describeScheduleTopicOf,
  findScheduleTopic,
  listSchedules,
  type ScheduleTopic,
} from '#clients/client/admin/schedules.ts'
import type { DeadLetterOrigin } from '#clients/client/redrive/dead-letter.ts'
import { RenamedQueueCheck } from '#clients/client/redrive/renamed-queue.ts'
import type { RedriveProgress } from '#clients/client/redrive/redrive-progress.ts'
import { openDeadLetters } from '#clients/client/redrive/redrive.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { needingAcls } from './errors.ts'
import { deadLetterTopicIn, groupProgressOf, type QueueOfGroup } from './job-counts.ts'
import { utf8TextOf } from './job-data.ts'
import { jobIdOfRecord, textHeadersOf } from './job-record.ts'
import { isNewerJob, JobSearch, type StoredJob, storedJobsIn, storedRangesOf } from './job-search.ts'
import { LostFailures } from './lost-failures.ts'
import { topicExists } from './topic-setup.ts'
import type { JobStateOfId } from './types.ts'

/** How far the search goes back beyond the group's oldest unfinished job, if it meets no trace of the id. */
export const FINISHED_JOBS_SEARCHED_MAX = 10_000
/** A dead letter that is older than its job by more than this is of an earlier topic with the same name. */
const CLOCK_SLACK_MS = 1000

type GroupProgress = Awaited<ReturnType<typeof groupProgressOf>>

interface DeadLetter {
  readonly origin: DeadLetterOrigin
  readonly timestampMs: number
}

interface ScheduledJobs {
  readonly state?: UnfinishedProgress
  /** The key of the schedule that has this state. */
  readonly stateKey?: Uint8Array
  /** The key of the last due schedule with the job's id. Its copy may be in the queue already. */
  readonly dueKey?: string | undefined
  /** More schedules are due than were listed. */
  readonly isPartial?: boolean
}

/** `scheduleKey` is the key that a delayed job with this id has in the schedule topic. */
export function findJobState(of: QueueOfGroup, id: string, scheduleKey: Uint8Array): Promise<JobStateOfId> {
  const acls = `Read on topic ${of.topic} and on topic ${scheduleTopicOf(of.topic)}, and Describe on group ${of.group}`
  return needingAcls(acls, stateOfId(of, id, scheduleKey))
}

async function stateOfId(of: QueueOfGroup, id: string, scheduleKey: Uint8Array): Promise<JobStateOfId> {
  const { state: scheduled, dueKey, isPartial } = await findInSchedules(of, id, scheduleKey)
  if (scheduled !== undefined) return scheduled
  const group = await groupProgressOf(of)
  const search = new JobSearch(of.cluster, id, await storedRangesOf(of.cluster, of.topic))
  await search.lookUp()
  const placed = dueKey === undefined ? await search.readPosition() : undefined
  if (placed !== undefined && isNewerJob(placed, search.newest)) return stateOfStoredJob(of, placed, [])
  await search.readBackTo((partition) => (progressIn(group, partition)?.startOffset ?? 0) - FINISHED_JOBS_SEARCHED_MAX)
  const foundHeaders = (): readonly RecordHeader[] => search.newest?.headers ?? []
  if (dueKey !== undefined && textHeadersOf(foundHeaders())[SCHEDULE_ID_HEADER] !== dueKey) return 'waiting'
  if (search.newest === undefined) {
    const failures = await failuresOfId(of, id)
    if (failures.some(({ origin }) => !hasReusableId(origin.copy?.headers ?? []))) return 'failed'
    if (failures.length === 0 || isPartial) return 'unknown'
    // A later job with the id may have completed, and only the rest of the queue can tell.
    await search.readBackTo(() => 0)
    if (search.newest === undefined) {
      return (await includesLastDeletedJob(of, failures)) ? 'failed' : stateOfDeletedJob(of, failures)
    }
  }
  const isReusable = hasReusableId(foundHeaders())
  const trimmed = isReusable ? await search.readNewerRecords() : []
  const state = await stateOfStoredJob(of, search.newest, trimmed)
  return isReusable && isPartial && !isJobUnfinished(state) ? 'unknown' : state
}

const progressIn = (group: GroupProgress, partition: number): GroupProgress[number] | undefined =>
  group.find(({ partitionIndex }) => partitionIndex === partition)

/** An id that is made of an offset, or of a repeating job's due time, names only one job. */
function hasReusableId(headers: readonly RecordHeader[]): boolean {
  const texts = textHeadersOf(headers)
  return SCHEDULE_ID_HEADER in texts && !(REPEAT_COUNT_HEADER in texts)
}

/** `held`: an unfinished job holds the id, or is pending under it. `free`: a finished job may have it. `new`: no job has it. */
export type JobIdUse = 'held' | 'free' | 'new'

/** It reads no backlog. */
export async function findJobIdUse(of: QueueOfGroup, id: string, key: Uint8Array): Promise<JobIdUse> {
  const [schedules, use] = await Promise.all([describeScheduleTopicOf(of.cluster, of.topic), useInQueue(of, id)])
  if (schedules === undefined || use === 'held') return use
  // The queue is asked last, because a schedule may have moved there meanwhile.
  return (await findUnfinishedSchedule(of, schedules, id, key)) === undefined ? useInQueue(of, id) : 'held'
}

async function useInQueue({ cluster, topic, group: groupId }: QueueOfGroup, id: string): Promise<JobIdUse> {
  if (cluster.topic(topic) === undefined && !(await topicExists(cluster, topic))) return 'new'
  const useIn = async (partition: number): Promise<JobIdUse> => {
    const offset = (await describeJobIds(cluster, { topic, partition, jobId: id }))?.offset
    if (offset === undefined) return 'free'
    if (offset < 0) return 'new'
    if (!isJobUnfinished(await describeJob(cluster, { topic, partition, offset, groupId }))) return 'free'
    const [job] = await Array.fromAsync(storedJobsIn(cluster, { topic, partition, from: offset, to: offset + 1 }))
    return job !== undefined && !job.isUndecided && jobIdOfRecord(job) === id ? 'held' : 'free'
  }
  const uses = await Promise.all((cluster.topic(topic)?.partitions ?? []).map((_, partition) => useIn(partition)))
  return (['held', 'free'] as const).find((use) => uses.includes(use)) ?? 'new'
}

const isScheduleOf = (id: string, scheduleKey: Uint8Array): boolean => jobIdOfSchedule(utf8TextOf(scheduleKey)) === id

async function findUnfinishedSchedule(
  { cluster, group: groupId }: QueueOfGroup,
  { topic, partitions }: ScheduleTopic,
  id: string,
  key: Uint8Array,
): Promise<ScheduledJobs | undefined> {
  const partition = partitionOfKey(key, partitions)
  const jobs = await findScheduledJobs(cluster, { topic, partition, groupId, key, deduplicationId: Buffer.from(id) })
  // A finished job may have been redriven as another record.
  for (const { key: stateKey, progress: state } of jobs)
    if (isScheduleOf(id, stateKey) && isJobUnfinished(state)) return { state, stateKey }
  return undefined
}

export async function findInSchedules(of: QueueOfGroup, id: string, key: Uint8Array): Promise<ScheduledJobs> {
  const { cluster } = of
  const described = await describeScheduleTopicOf(cluster, of.topic)
  if (described === undefined) return {}
  const unfinished = await findUnfinishedSchedule(of, described, id, key)
  if (unfinished !== undefined) return unfinished
  const { topic } = described
  // The leader can't look up an immediate job with a deduplication TTL, because its key has a random part.
  const { overdue } = await listSchedules(cluster, topic, { limit: 0 })
  if (overdue === 0) return {}
  const { schedules } = await listSchedules(cluster, topic, { limit: Math.min(overdue, SCHEDULE_LIST_MAX) })
  const due = schedules.findLast(
    (listed) => listed.state !== 'waiting' && !listed.repeat && isScheduleOf(id, listed.id),
  )
  return { dueKey: due && utf8TextOf(due.id), isPartial: overdue > SCHEDULE_LIST_MAX }
}

/** `trimmed` has the other partitions that may have deleted a newer job with the same id. */
export async function stateOfStoredJob(
  of: QueueOfGroup,
  job: StoredJob,
  trimmed: readonly number[],
): Promise<JobStateOfId> {
  if (job.isUndecided) return 'unknown'
  const { partition, offset } = job
  const progressNow = () => describeJob(of.cluster, { topic: of.topic, partition, offset, groupId: of.group })
  const progress = await progressNow()
  if (progress !== 'finished' && progress !== 'gone') return progress
  const group = await groupProgressOf(of)
  // The group's history no longer covers a job that a reset has just made unfinished.
  const isFinished = progress === 'finished' && (await progressNow()) === 'finished'
  const history = progressIn(group, partition)
  // The group has skipped the jobs below `skippedBelow`, because it started at a later offset.
  const hasRun = isFinished && history !== undefined && offset >= history.skippedBelow
  const mayBeOfNewerJob = ({ origin, timestampMs }: DeadLetter): boolean =>
    trimmed.includes(origin.partition) && timestampMs >= job.timestampMs && idOf(origin) === jobIdOfRecord(job)
  const isWanted = (letter: DeadLetter): boolean => isLetterOf(job, letter) || mayBeOfNewerJob(letter)
  const { pending, redriven, lostIn } = await readDeadLetters(of, group, isWanted)
  const hasLostLetters = (other: number): boolean => lostIn(other).isAnyMissing(progressIn(group, other))
  if (pending.some(mayBeOfNewerJob)) return stateOfDeletedJob(of, await failuresOfId(of, jobIdOfRecord(job)))
  const isDoubtful = trimmed.length > 0 && (pending.length > 0 || trimmed.some(hasLostLetters))
  if (isDoubtful && !(await seemsLastWithId(of, jobIdOfRecord(job), job))) return 'unknown'
  if (pending.length > 0) return hasRun && lostIn(partition).hasSucceededSince(offset, history) ? 'completed' : 'failed'
  // A redriven job went on as a record that has another id, or was not found.
  return hasRun && redriven === 0 && !lostIn(partition).mayHaveFailed(offset, history) ? 'completed' : 'unknown'
}

/** The failed jobs with this id, except those that were redriven, or have succeeded after a reset of the group. */
async function failuresOfId(of: QueueOfGroup, id: string): Promise<DeadLetter[]> {
  const group = await groupProgressOf(of)
  const { pending, lostIn } = await readDeadLetters(of, group, ({ origin }) => idOf(origin) === id)
  return pending.filter(({ origin: { partition, offset } }) => {
    const history = progressIn(group, partition)
    return history === undefined || offset >= history.startOffset || lostIn(partition).mayHaveFailed(offset, history)
  })
}

/** Whether the queue still has every job that may have been added after one of these. */
async function includesLastDeletedJob(of: QueueOfGroup, failures: readonly DeadLetter[]): Promise<boolean> {
  const ranges = await storedRangesOf(of.cluster, of.topic)
  return failures.some(({ origin: { partition, offset } }) =>
    ranges.every((range) => range.from === (range.partition === partition ? offset + 1 : 0)),
  )
}

async function stateOfDeletedJob(of: QueueOfGroup, failures: readonly DeadLetter[]): Promise<JobStateOfId> {
  const [last] = failures.toSorted((a, b) => b.timestampMs - a.timestampMs)
  if (last === undefined) return 'unknown'
  const job = { ...last.origin, headers: last.origin.copy?.headers ?? [], timestampMs: last.timestampMs }
  return (await seemsLastWithId(of, idOf(last.origin), job)) ? 'failed' : 'unknown'
}

/**
 * For a queue that has deleted later jobs. A later job with the id leaves an entry in the index of ids, or its record
 * or tombstone in the schedule topic. All of them are removed in the end, so true is no proof.
 */
async function seemsLastWithId(
  of: QueueOfGroup,
  id: string,
  job: JobPlace & Pick<StoredJob, 'headers' | 'timestampMs'>,
): Promise<boolean> {
  for (const { from, to: _to, ...place } of await storedRangesOf(of.cluster, of.topic)) {
    const indexed = (await describeJobIds(of.cluster, { ...place, jobId: id }))?.offset ?? -1
    if (indexed < from && indexed > (place.partition === job.partition ? job.offset : -1)) return false
  }
  const [, partition, offset] = (textHeadersOf(job.headers)[SCHEDULE_SOURCE_HEADER] ?? '').split('/').map(Number)
  const topic = await findScheduleTopic(of.cluster, of.topic)
  for (const range of topic === undefined ? [] : await storedRangesOf(of.cluster, topic)) {
    const isOwnPartition = range.partition === partition
    const from = isOwnPartition ? Math.max(range.from, offset! + 1) : range.from
    for await (const { key, value, timestampMs } of storedJobsIn(of.cluster, { ...range, from })) {
      if (key === null || jobIdOfSchedule(utf8TextOf(key)) !== id) continue
      // The job's own tombstone follows its delivery at once.
      const slackMs = value === null ? CLOCK_SLACK_MS : 0
      if ((isOwnPartition && value !== null) || timestampMs > job.timestampMs + slackMs) return false
    }
  }
  return true
}

const idOf = (origin: DeadLetterOrigin): string => jobIdOfRecord({ ...origin, headers: origin.copy?.headers ?? [] })

function isLetterOf(job: StoredJob, { origin, timestampMs }: DeadLetter): boolean {
  if (origin.partition !== job.partition || origin.offset !== job.offset) return false
  const value = origin.copy?.value
  const hasOtherValue = value && job.value && Buffer.compare(value, job.value) !== 0
  return !hasOtherValue && timestampMs + CLOCK_SLACK_MS >= job.timestampMs
}

interface DeadLetterFindings {
  /** The wanted dead letters that were not redriven. Of each partition of the queue, it has only the highest offset. */
  readonly pending: readonly DeadLetter[]
  readonly redriven: number
  /** Knows all of the group's dead letters from that partition of the queue, wanted or not. */
  readonly lostIn: (partition: number) => LostFailures
}

async function readDeadLetters(
  of: QueueOfGroup,
  group: GroupProgress,
  isWanted: (letter: DeadLetter) => boolean,
): Promise<DeadLetterFindings> {
  const { cluster } = of
  const pending = new Map<number, DeadLetter>()
  const lost: LostFailures[] = []
  const lostIn = (partition: number): LostFailures => (lost[partition] ??= new LostFailures())
  let redriven = 0
  const read = async (topic: string): Promise<void> => {
    let redrives: RedriveProgress | undefined
    const renamed = new RenamedQueueCheck(cluster, { groupId: of.group, deadLetterTopic: topic })
    for (const range of await storedRangesOf(cluster, topic)) {
      for await (const record of storedJobsIn(cluster, range)) {
        const origin = record.isUndecided ? undefined : await renamed.originOf(record.partition, record)
        if (origin?.topic !== of.topic || !origin.groups.includes(of.group)) continue
        const earlier = parseFailureHistory(textHeadersOf(record.headers)[EARLIER_FAILURES_HEADER] ?? '')
        lostIn(origin.partition).noteLetter(origin.offset, earlier)
        const letter = { origin, timestampMs: record.timestampMs }
        if (!isWanted(letter)) continue
        redrives ??= (await openDeadLetters(cluster, of.group, topic)).progress
        if (redrives.skipDone(record.partition, record.offset) !== record.offset) redriven++
        else if (origin.offset >= (pending.get(origin.partition)?.origin.offset ?? 0))
          pending.set(origin.partition, letter)
      }
    }
  }
  const topic = await deadLetterTopicIn(of, group)
  if (topic !== undefined) await needingAcls(`Read on topic ${topic} and on the topic of its redrives`, read(topic))
  return { pending: [...pending.values()], redriven, lostIn }
}
