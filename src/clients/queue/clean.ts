// Implements `Queue.clean`: deletes the jobs at the start of a queue's topic that every group has finished. It never
// deletes the only copy of a failed job. A dead letter may lack its job's value or headers, and the original must then
// stay until it is redriven. Jobs that every share group has skipped through `share.auto.offset.reset` stay too.

import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import { describeJobIds } from '#clients/client/admin/job-ids.ts'
import { deleteRecordsBefore, describeTopics } from '#clients/client/admin/topics.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { type DeadLetterOrigin, parseDeadLetter } from '#clients/client/redrive/dead-letter.ts'
import { deadLetterTopicsOf } from '#clients/client/redrive/dead-letter-topics.ts'
import { countPendingDeadLetters } from '#clients/client/redrive/pending-dead-letters.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { isMissingAcl, needingAcls } from './errors.ts'
import { type QueueSetupContext, topicExists } from './topic-setup.ts'

/**
 * Deletes finished jobs whose timestamp is before `beforeMs`, and returns the number of deleted offsets. Throws the
 * client's errors.
 */
export async function deleteFinishedJobs(
  { cluster, warn }: QueueSetupContext,
  topic: string,
  beforeMs: number,
): Promise<number> {
  // This throws unless it has seen every group of the cluster.
  const listing = retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    fetchAllGroupOffsets(cluster),
  )
  const readers = (await needingAcls('Describe on every group', listing)).flatMap(({ topics, ...group }) =>
    topics.filter(({ name }) => name === topic).map(({ partitions }) => ({ ...group, partitions })),
  )
  // Only a share group shows that a job has run. A consumer group, such as an archiver's, can only hold jobs back.
  const workers = readers.filter(({ isShareGroup }) => isShareGroup)
  if (workers.length === 0) return 0
  const partitions = (await describeTopics(cluster, [topic]))[0]!.partitions.map(({ partition }) => ({
    topic,
    partition,
  }))
  const starts = await findOffsets(
    cluster,
    partitions.map((partition) => ({ ...partition, at: 'beginning' })),
  )
  const recent = await findOffsets(
    cluster,
    partitions.map((partition) => ({ ...partition, at: { timestampMs: beforeMs } })),
  )
  const keptFrom = recent.map(({ partition, offset }) =>
    readers.reduce(
      // A group that has no offset in the partition has finished nothing there.
      (lowest, reader) =>
        Math.min(lowest, reader.partitions.find((candidate) => candidate.partition === partition)?.offset ?? 0),
      offset < 0 ? Infinity : offset,
    ),
  )
  const skippedBelow = partitions.map(() => Infinity)
  /**
   * By partition: the failed jobs whose dead letter has none of their headers. Only the original shows whether it had
   * any.
   */
  const doubtful = partitions.map(() => new Set<number>())
  for (const { group } of workers) {
    for (const { partitionIndex: partition, ...progress } of await progressOf(cluster, group, topic)) {
      skippedBelow[partition] = Math.min(skippedBelow[partition] ?? Infinity, progress.skippedBelow)
      const start = starts[partition]?.offset ?? Infinity
      if (progress.uncopiedBelow <= start) continue
      // The job just below `uncopiedBelow` has failed without being copied. If it has a dead letter, the scan below
      // keeps it until it is redriven. The counters alone don't prove that, because a reset or a restore restarts them.
      const last = { topic, partition, offset: progress.uncopiedBelow - 1, group }
      if (
        progress.deadLetterTopic !== '' &&
        progress.archived <= progress.deadLettered &&
        (await hasDeadLetter(cluster, progress.deadLetterTopic, last))
      )
        continue
      keptFrom[partition] = start
      warn(
        `jobs of ${topic}-${partition} below offset ${progress.uncopiedBelow} have failed in group ${group} without a dead letter, ` +
          "so clean keeps the partition; reset the group's offsets, or delete those records",
      )
    }
    await forEachDeadJob(cluster, group, (dead) => {
      const { partition, offset } = dead
      if (dead.topic !== topic || offset < (starts[partition]?.offset ?? Infinity) || offset >= keptFrom[partition]!)
        return
      if (dead.copy === undefined) keptFrom[partition] = offset
      else if (!dead.copyHasHeaders) doubtful[partition]!.add(offset)
    })
  }
  for (const { partition, offset: start } of starts) {
    if (keptFrom[partition]! <= start) continue
    if (skippedBelow[partition]! > start) {
      keptFrom[partition] = start
      warn(
        `no group has run the jobs of ${topic}-${partition} below offset ${skippedBelow[partition]}, ` +
          `so clean keeps the partition; reset a group's offsets, or delete those records`,
      )
    } else {
      keptFrom[partition] = Math.min(
        keptFrom[partition]!,
        await firstWithHeaders(cluster, { topic, partition }, doubtful[partition]!),
      )
      // A job's record holds its deduplication id until the TTL ends.
      const ids = await describeJobIds(cluster, { topic, partition, below: keptFrom[partition] })
      if (ids !== undefined) keptFrom[partition] = ids.expiredBelow
    }
  }
  const cuts = partitions
    .map((partition) => ({ ...partition, offset: keptFrom[partition.partition]! }))
    .filter((position) => position.offset > starts[position.partition]!.offset)
  await needingAcls(`Delete on topic ${topic}`, deleteRecordsBefore(cluster, cuts))
  return cuts.reduce((sum, { partition, offset }) => sum + offset - starts[partition]!.offset, 0)
}

/** Visits the group's dead letters that are not redriven yet. One without a copy needs its original. */
async function forEachDeadJob(
  cluster: Cluster,
  groupId: string,
  visit: (dead: DeadLetterOrigin) => void,
): Promise<void> {
  for (const topic of await needingAcls(`DescribeConfigs on group ${groupId}`, deadLetterTopicsOf(cluster, groupId))) {
    const acls = `Read on topic ${topic} and on the topic of its redrives`
    if (!(await needingAcls(acls, topicExists(cluster, topic)))) continue
    const scanning = countPendingDeadLetters(
      cluster,
      { groupId, topic },
      { onRead: () => true, onLetter: (_, { origin }) => origin && visit(origin) },
    )
    await needingAcls(acls, scanning)
  }
}

async function hasDeadLetter(
  cluster: Cluster,
  topic: string,
  job: TopicPartition & { readonly offset: number; readonly group: string },
): Promise<boolean> {
  const isOfJob = (origin: DeadLetterOrigin | undefined): boolean =>
    origin?.topic === job.topic &&
    origin.partition === job.partition &&
    origin.offset === job.offset &&
    origin.groups.includes(job.group)
  const search = async (): Promise<boolean> => {
    if (!(await topicExists(cluster, topic))) return false
    const { partitions } = (await describeTopics(cluster, [topic]))[0]!
    const starts = await findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at: 'beginning' })),
    )
    for (const { partition, offset } of starts) {
      for await (const { bytes } of readStoredBatches(cluster, { topic, partition }, offset)) {
        for (const record of dataRecordsIn(bytes)) if (isOfJob(parseDeadLetter(record))) return true
      }
    }
    return false
  }
  return needingAcls(`Read on topic ${topic}`, search())
}

/** The group's state in each partition. Only Chronik reports what it has skipped and dropped. */
export function progressOf(cluster: Cluster, groupId: string, topic: string) {
  return new Coordinator(cluster, groupId).call({ timeoutMs: cluster.requestTimeoutMs }, async (connection) => {
    const { groups } = await connection.request(describeShareGroupOffsets, () => ({
      groups: [{ groupId, topics: null }],
    }))
    const partitions = groups[0]!.topics.find(({ topicName }) => topicName === topic)?.partitions ?? []
    for (const { errorCode, errorMessage } of [...groups, ...partitions])
      throwIfError(errorCode, `offsets of share group ${groupId}`, errorMessage)
    return partitions
  })
}

/**
 * The first of the offsets whose record has headers, or can't be read for lack of an ACL. Infinity if there is none.
 */
async function firstWithHeaders(
  cluster: Cluster,
  place: TopicPartition,
  offsets: ReadonlySet<number>,
): Promise<number> {
  if (offsets.size === 0) return Infinity
  const sorted = [...offsets].toSorted((a, b) => a - b)
  try {
    for await (const { bytes } of readStoredBatches(cluster, place, sorted[0]!)) {
      for (const { offset, headers } of dataRecordsIn(bytes)) {
        if (offsets.has(offset) && headers.length > 0) return offset
        if (offset >= sorted.at(-1)!) return Infinity
      }
    }
  } catch (error) {
    if (!isMissingAcl(error)) throw error
  }
  return sorted[0]!
}
