// Reads a few of a topic's newest records, to see how they are encoded.

import { metadata } from '#foundation/protocol/messages/metadata.ts'
import type { Cluster } from '../cluster.ts'
import { type ConsumedRecord, Consumer } from './consumer.ts'
import { findOffsets } from '../partition-offsets.ts'

const PARTITIONS_MAX = 16
const OFFSETS_MAX = 10
/** The bit of the ACL operation Read among a topic's authorized operations. */
const MAY_READ = 1 << 3
/**
 * Long enough to fetch existing records. The poll may return none if the offsets are markers, aborted or compacted away.
 */
const POLL_MS = 500

/**
 * Reads the newest committed records of one partition. Returns none if the topic is missing or empty, or if the user may not read
 * it, which is checked first so that the broker logs no denial. Throws like `findOffsets`.
 */
export async function sampleNewestRecords(
  cluster: Cluster,
  topic: string,
  timeoutMs: number,
): Promise<ConsumedRecord[]> {
  const { topics } = await (
    await cluster.anyConnection()
  ).request(metadata, () => ({
    topics: [{ name: topic }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  }))
  const [found] = topics
  if (found === undefined || (found.topicAuthorizedOperations & MAY_READ) === 0) return []
  const partitions = found.partitions
    .filter(({ leaderId }) => leaderId >= 0)
    .slice(0, PARTITIONS_MAX)
    .map(({ partitionIndex: partition }) => ({ topic, partition }))
  const find = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map((partition) => ({ ...partition, at })),
      timeoutMs,
      'read_committed',
    )
  const starts = await find('beginning')
  const ends = await find('end')
  const index = ends.findIndex(({ offset }, i) => offset > starts[i]!.offset)
  if (index < 0) return []
  const offset = Math.max(starts[index]!.offset, ends[index]!.offset - OFFSETS_MAX)
  const consumer = new Consumer(cluster, { fetchWaitMs: 0 })
  try {
    consumer.assign([{ ...partitions[index]!, from: { offset } }])
    return await consumer.poll(POLL_MS)
  } finally {
    consumer.close()
  }
}
