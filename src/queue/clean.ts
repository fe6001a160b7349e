// Deletes the jobs at the start of a queue's topic that every group has finished.

import { fetchAllGroupOffsets } from '../client/admin/all-offsets.ts'
import { describeConfig } from '../client/admin/configs.ts'
import { deleteRecordsBefore, describeTopics } from '../client/admin/topics.ts'
import type { Cluster } from '../client/cluster.ts'
import { findOffsets } from '../client/partition-offsets.ts'
import type { DeadLetterOrigin } from '../client/redrive/dead-letter.ts'
import { countPendingDeadLetters } from '../client/redrive/pending-dead-letters.ts'
import { retryKafkaRequest } from '../client/retrying.ts'
import { needingAcls } from './errors.ts'

/** Deletes finished jobs whose timestamp is before `beforeMs`, and returns the number of deleted offsets. Throws the client's errors. */
export async function deleteFinishedJobs(cluster: Cluster, topic: string, beforeMs: number): Promise<number> {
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
    partitions.map((one) => ({ ...one, at: 'beginning' })),
  )
  const recent = await findOffsets(
    cluster,
    partitions.map((one) => ({ ...one, at: { timestampMs: beforeMs } })),
  )
  const keptFrom = recent.map(({ partition, offset }) =>
    readers.reduce(
      // A group that has no offset in the partition has finished nothing there.
      (lowest, reader) => Math.min(lowest, reader.partitions.find((one) => one.partition === partition)?.offset ?? 0),
      offset < 0 ? Infinity : offset,
    ),
  )
  for (const { group } of workers) {
    await forEachDeadJob(cluster, group, (dead) => {
      const { partition, offset } = dead
      if (dead.topic !== topic || dead.copy !== undefined || offset < (starts[partition]?.offset ?? Infinity)) return
      keptFrom[partition] = Math.min(keptFrom[partition]!, offset)
    })
  }
  const cuts = partitions
    .map((one) => ({ ...one, offset: keptFrom[one.partition]! }))
    .filter((one) => one.offset > starts[one.partition]!.offset)
  await needingAcls(`Delete on topic ${topic}`, deleteRecordsBefore(cluster, cuts))
  return cuts.reduce((sum, { partition, offset }) => sum + offset - starts[partition]!.offset, 0)
}

/** Visits the group's dead letters that are not redriven yet. One without a copy needs its original. */
async function forEachDeadJob(
  cluster: Cluster,
  groupId: string,
  visit: (dead: DeadLetterOrigin) => void,
): Promise<void> {
  const describing = describeConfig(cluster, { type: 'group', name: groupId })
  const configs = await needingAcls(`DescribeConfigs on group ${groupId}`, describing)
  const topic = configs.find(({ name }) => name === 'errors.deadletterqueue.topic.name')?.value ?? ''
  if (topic === '') return
  const scanning = countPendingDeadLetters(
    cluster,
    { groupId, topic },
    { onRead: () => true, onLetter: (_, { origin }) => origin && visit(origin) },
  )
  await needingAcls(`Read on topic ${topic} and on the topic of its redrives`, scanning)
}
