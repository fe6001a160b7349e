// Finds a job's state by its id, as one group sees it (decision 0171). It looks where a job can be, in the order in which one moves: the
// schedule topic, the queue's topic, and the dead letters. Throws QueueError, or an error of the client.

import { EARLIER_FAILURES_HEADER, parseFailureHistory } from '../base/features/failure-history.ts'
import { scheduleTopicOf } from '../base/features/schedule-terms.ts'
import { isJobUnfinished, type UnfinishedProgress } from '../base/features/unique-job-terms.ts'
import { describeJob, findScheduledJobs } from '../client/admin/jobs.ts'
import { describeScheduleTopic, findScheduleTopic } from '../client/admin/schedules.ts'
import { describeTopics } from '../client/admin/topics.ts'
import { KafkaError } from '../client/client-error.ts'
import type { Cluster } from '../client/cluster.ts'
import { readStoredBatches } from '../client/consumer/stored-batches.ts'
import { findOffsets, type TopicPartition } from '../client/partition-offsets.ts'
import { type DeadLetterOrigin, parseDeadLetter } from '../client/redrive/dead-letter.ts'
import type { RedriveProgress } from '../client/redrive/redrive-progress.ts'
import { openDeadLetters } from '../client/redrive/redrive.ts'
import { partitionOfKey } from '../records/partitioner.ts'
import { dataRecordsIn, type LogRecord } from '../records/read.ts'
import { needingAcls } from './errors.ts'
import { deadLetterTopicIn, groupProgressOf, type QueueOfGroup } from './job-counts.ts'
import { utf8TextOf } from './job-data.ts'
import { jobIdOfRecord, jobIdOfSchedule, textHeadersOf } from './job-record.ts'
import { LostFailures } from './lost-failures.ts'
import type { JobStateOfId } from './types.ts'

type StoredJob = LogRecord & { readonly partition: number }
type OffsetRange = TopicPartition & { readonly from: number; readonly to: number }

/** How far the search goes back beyond the group's oldest unfinished job. */
export const FINISHED_JOBS_SEARCHED_MAX = 10_000
/** The search goes from the end in steps that grow by this factor, because most calls are about a recent job. */
const STEP = { first: 64, growth: 4 }
/** A dead letter that is older than its job by more than this is of an earlier topic with the same name. */
const CLOCK_SLACK_MS = 1000

/** `scheduleKey` is the key that a delayed job with this id has. */
export async function findJobState(of: QueueOfGroup, id: string, scheduleKey: Uint8Array): Promise<JobStateOfId> {
  const { cluster, topic, group: groupId } = of
  const acls = `Read on topic ${topic} and on topic ${scheduleTopicOf(topic)}, and Describe on group ${groupId}`
  const scheduled = await needingAcls(acls, stateInSchedules(of, id, scheduleKey))
  if (scheduled !== undefined) return scheduled
  const job = await needingAcls(acls, findStoredJob(of, id))
  const progressNow = async () =>
    job && describeJob(cluster, { topic, partition: job.partition, offset: job.offset, groupId })
  const progress = await progressNow()
  if (progress !== undefined && progress !== 'finished' && progress !== 'gone') return progress
  // A group stores only that a job has finished. Its dead letters tell how.
  const partitions = await groupProgressOf(of)
  // The group's history no longer covers a job that a reset has just made unfinished.
  const isFinished = progress === 'finished' && (await progressNow()) === 'finished'
  const letters = await deadLetterTopicIn(of, partitions)
  const own = partitions.find(({ partitionIndex }) => partitionIndex === job?.partition)
  const hasRun = isFinished && own !== undefined && job!.offset >= own.skippedBelow
  const lost = new LostFailures()
  const scan = async (): Promise<'failed' | 'unknown' | undefined> => {
    let redrives: RedriveProgress | undefined
    let hasLetter = false
    for await (const { origin, partition, offset, timestampMs, headers } of deadLettersOf(of, letters)) {
      if (job === undefined ? isLetterOfId(origin, id) : isLetterOf(job, origin, timestampMs)) {
        redrives ??= (await openDeadLetters(cluster, groupId, letters!)).progress
        hasLetter ||= redrives.skipDone(partition, offset) === offset
        if (hasLetter && !hasRun) break
      }
      if (origin.partition === job?.partition)
        lost.noteLetter(origin.offset, parseFailureHistory(textHeadersOf(headers)[EARLIER_FAILURES_HEADER] ?? ''))
    }
    if (hasLetter) return hasRun && lost.hasSucceededSince(job!.offset, own) ? undefined : 'failed'
    // The job was retried, as a record that has another id or was not found.
    return redrives && 'unknown'
  }
  const byLetters = await needingAcls(`Read on topic ${letters} and on the topic of its redrives`, scan())
  if (byLetters !== undefined) return byLetters
  return hasRun && !lost.mayHaveFailed(job!.offset, own) ? 'completed' : 'unknown'
}

const isLetterOfId = (origin: DeadLetterOrigin, id: string): boolean =>
  jobIdOfRecord({ ...origin, headers: origin.copy?.headers ?? [] }) === id

export function isLetterOf(job: StoredJob, origin: DeadLetterOrigin, timestampMs: number): boolean {
  if (origin.partition !== job.partition || origin.offset !== job.offset) return false
  const value = origin.copy?.value
  const hasOtherValue = value && job.value && Buffer.compare(value, job.value) !== 0
  return !hasOtherValue && timestampMs + CLOCK_SLACK_MS >= job.timestampMs
}

async function stateInSchedules(
  { cluster, topic: target, group: groupId }: QueueOfGroup,
  id: string,
  key: Uint8Array,
): Promise<UnfinishedProgress | undefined> {
  const topic = await findScheduleTopic(cluster, target)
  if (topic === undefined) return undefined
  const partition = partitionOfKey(key, (await describeScheduleTopic(cluster, topic)).partitions)
  const jobs = await findScheduledJobs(cluster, { topic, partition, groupId, key, deduplicationId: Buffer.from(id) })
  // A finished job may have been retried as another record.
  return jobs
    .filter((one) => jobIdOfSchedule(utf8TextOf(one.key)) === id)
    .map(({ progress }) => progress)
    .find(isJobUnfinished)
}

/** The newest record with the id. */
async function findStoredJob(of: QueueOfGroup, id: string): Promise<StoredJob | undefined> {
  const { cluster, topic } = of
  const progress = await groupProgressOf(of)
  const ranges = await storedRangesOf(cluster, topic)
  const [, partition, offset] = (/^(\d{1,9}):(\d{1,15})$/.exec(id) ?? []).map(Number)
  const named = ranges.find((one) => one.partition === partition && one.from <= offset! && offset! < one.to)
  let newest = named && (await lastWithId(cluster, { ...named, from: offset!, to: offset! + 1 }, id))
  if (newest !== undefined) return newest
  for (const range of ranges) {
    const unfinishedFrom = progress.find(({ partitionIndex }) => partitionIndex === range.partition)?.startOffset ?? 0
    const floor = Math.max(range.from, unfinishedFrom - FINISHED_JOBS_SEARCHED_MAX)
    let found: StoredJob | undefined
    for (let [to, step] = [range.to, STEP.first]; to > floor && found === undefined; to -= step, step *= STEP.growth)
      found = await lastWithId(cluster, { ...range, from: Math.max(floor, to - step), to }, id)
    if (found !== undefined && found.timestampMs >= (newest?.timestampMs ?? -Infinity)) newest = found
  }
  return newest
}

async function lastWithId(cluster: Cluster, range: OffsetRange, id: string): Promise<StoredJob | undefined> {
  const { partition } = range
  let last: StoredJob | undefined
  for await (const record of recordsIn(cluster, range)) {
    if (jobIdOfRecord({ partition, offset: record.offset, headers: record.headers }) === id)
      last = { ...record, partition }
  }
  return last
}

/** Also those that were retried. */
async function* deadLettersOf(
  { cluster, topic, group }: QueueOfGroup,
  letters: string | undefined,
): AsyncGenerator<StoredJob & { readonly origin: DeadLetterOrigin }> {
  for (const range of letters === undefined ? [] : await storedRangesOf(cluster, letters)) {
    for await (const record of recordsIn(cluster, range)) {
      const origin = parseDeadLetter(record)
      if (origin?.topic === topic && origin.groups.includes(group))
        yield { ...record, partition: range.partition, origin }
    }
  }
}

async function storedRangesOf(cluster: Cluster, topic: string): Promise<OffsetRange[]> {
  const { partitions } = (await describeTopics(cluster, [topic]))[0]!
  const offsetsAt = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at })),
    )
  const [starts, ends] = await Promise.all([offsetsAt('beginning'), offsetsAt('end')])
  return partitions.map(({ partition }, i) => ({ topic, partition, from: starts[i]!.offset, to: ends[i]!.offset }))
}

/** The committed records. Retention may delete the first ones meanwhile. */
async function* recordsIn(cluster: Cluster, { from, to, ...place }: OffsetRange): AsyncGenerator<LogRecord> {
  let next = from
  while (next < to) {
    try {
      for await (const batch of readStoredBatches(cluster, place, next)) {
        for (const record of batch.isAborted ? [] : dataRecordsIn(batch.bytes))
          if (record.offset >= next && record.offset < to) yield record
        if ((next = batch.next) >= to) break
      }
      return
    } catch (error) {
      if (!(error instanceof KafkaError) || error.error !== 'OFFSET_OUT_OF_RANGE') throw error
      const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
      if (start!.offset <= next) throw error
      next = start!.offset
    }
  }
}
