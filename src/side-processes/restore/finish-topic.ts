// The end of a topic's restore: its log start offsets are set, its offsets are compared with the backup, groups get
// their offsets, and the topic is released to clients. The leaders then abort the transactions that the backup left
// open. The release removes `chronik.restoring`, the config that keeps clients out.

import { assert } from '#foundation/base/assert.ts'
import { RESTORED_PRODUCER_ID_MIN } from '#foundation/base/producer-id-leap.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { findProducers } from '#clients/client/transactions/admin-transactions.ts'
import type { PartitionRestore } from './partition-restore.ts'
import type { GroupOffsetsRestorer } from './group-offsets.ts'
import { describeRestoreStates, markRestored } from './target-topics.ts'
import { TopicNotRestored } from './restore-failures.ts'

/** Thrown when a restored topic does not match the backup. */
class DifferentTopic extends TopicNotRestored {
  override readonly name = 'DifferentTopic'
}

export interface TopicRestore {
  readonly name: string
  readonly formerId: string
  readonly partitions: readonly PartitionRestore[]
}

/**
 * A producer whose records in this partition are aborted from `firstOffset` on. They have no marker, or committed after
 * the cut.
 */
export interface TransactionAbortedByRestore {
  readonly topic: string
  readonly partition: number
  /** The producer id in the cluster that was backed up. */
  readonly producerId: number
  readonly firstOffset: number
  /** How many of its transactions the backup has as committed. Absent if it only has an open one. */
  readonly commits?: number
}

/** Idempotent. Returns the aborted transactions. Throws TopicNotRestored, KafkaError, RequestError. */
export async function finishTopicRestore(
  cluster: Cluster,
  { name, formerId, partitions }: TopicRestore,
  positions: GroupOffsetsRestorer,
): Promise<readonly TransactionAbortedByRestore[]> {
  assert(
    partitions.every(({ isFull }) => isFull),
    'a topic is released only when all its records are acknowledged',
  )
  // Check that this is still the topic being restored, because the steps below delete records and overwrite offsets by
  // topic name.
  const made = (await describeRestoreStates(cluster, [name])).get(name)
  if (made !== undefined && (made.formerId !== formerId || !made.isRestoring)) {
    throw new DifferentTopic(`topic ${name} was re-created or lost its chronik.restoring config during the restore`)
  }
  const begun = partitions.filter(({ logStart }) => logStart > 0)
  if (begun.length > 0) {
    await deleteRecordsBefore(
      cluster,
      begun.map(({ topic, partition, logStart: offset }) => ({ topic, partition, offset })),
    )
  }
  const placesAt = (at: 'beginning' | 'end') => partitions.map(({ topic, partition }) => ({ topic, partition, at }))
  const starts = await findOffsets(cluster, placesAt('beginning'))
  const ends = await findOffsets(cluster, placesAt('end'))
  for (const [i, { partition, logStart, end }] of partitions.entries()) {
    const [start, next] = [starts[i]!.offset, ends[i]!.offset]
    if (start === logStart && next === end) continue
    throw new DifferentTopic(
      `partition ${partition} of topic ${name} has offsets ${start} to ${next} but the backup has ${logStart} to ${end}: ` +
        'delete the topic and run the restore again',
    )
  }
  await positions.restore(name, partitions)
  const open = await openTransactionsIn(cluster, partitions)
  await markRestored(cluster, name)
  const beyondCut = partitions.flatMap(({ topic, partition, abortedCommits }) =>
    Array.from(abortedCommits, ([producerId, commits]) => ({ topic, partition, producerId, ...commits })),
  )
  const others = open.filter(({ partition, producerId }) => !partitions[partition]!.abortedCommits.has(producerId))
  return [...beyondCut, ...others].toSorted((a, b) => a.partition - b.partition || a.firstOffset - b.firstOffset)
}

async function openTransactionsIn(
  cluster: Cluster,
  partitions: readonly PartitionRestore[],
): Promise<readonly TransactionAbortedByRestore[]> {
  const asked = partitions
    .filter(({ isTransactional }) => isTransactional)
    .map(({ topic, partition }) => ({ topic, partition }))
  if (asked.length === 0) return []
  // A restore adds `RESTORED_PRODUCER_ID_MIN` to producer ids, so the remainder is the id in the backup.
  return (await findProducers(cluster, asked)).flatMap(({ topic, partition, producerId, openSince: firstOffset }) =>
    firstOffset === null ? [] : [{ topic, partition, producerId: producerId % RESTORED_PRODUCER_ID_MIN, firstOffset }],
  )
}
