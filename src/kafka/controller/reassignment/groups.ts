// Finds a Raft group's voters and reassignment in the metadata, and builds the records that change them. It works for
// partitions and for the metadata log alike.

import type { LogId } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { METADATA_LOG_ID, type MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { partitionOfLog } from '../records/tier.ts'
import { type RaftGroupMembership, replicaHoldersOf, membershipOf } from './membership.ts'

/** Undefined for a deleted topic, and for the metadata group before its first change. */
export function raftMembershipOf(image: MetadataImage, id: LogId): RaftGroupMembership | undefined {
  if (id === METADATA_LOG_ID) return image.metadataGroup
  const { topicId, partition } = partitionOfLog(id)
  const found = image.topicsById.get(topicId)?.partitions[partition]
  return found === undefined ? undefined : membershipOf(found)
}

/** One record per topic, since applying a record copies the topic's list of partitions. */
export function buildVoterChangeRecords(groups: ReadonlyMap<LogId, RaftGroupMembership>): MetadataRecord[] {
  const ofPartitions = [...groups].flatMap(([id, membership]) =>
    id === METADATA_LOG_ID ? [] : [{ ...partitionOfLog(id), membership }],
  )
  const records = Array.from(
    Map.groupBy(ofPartitions, ({ topicId }) => topicId),
    ([topicId, changed]): MetadataRecord => ({
      type: 'partitionVoters',
      topicId,
      partitions: changed.map(({ partition: index, membership }) => ({ index, membership })),
    }),
  )
  const membership = groups.get(METADATA_LOG_ID)
  return membership === undefined ? records : [{ type: 'metadataVoters', membership }, ...records]
}

/**
 * Converts node ids to voters. Current replicas keep their recorded directory id; other nodes must be registered
 * brokers.
 */
export function votersForNodes(
  { brokers }: Pick<MetadataImage, 'brokers'>,
  group: RaftGroupMembership,
  nodeIds: readonly number[],
): Voter[] {
  const holders = replicaHoldersOf(group)
  return nodeIds.map((id) => {
    const { nodeId, directoryId } = holders.find((voter) => voter.nodeId === id) ?? brokers.get(String(id))!
    return { nodeId, directoryId }
  })
}
