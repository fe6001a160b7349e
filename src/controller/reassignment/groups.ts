// Finds a group's membership in the metadata, and builds the record that changes it. Partitions and the metadata group are alike here.

import type { LogId } from '../../base/brand.ts'
import { Level, LEVEL_FEATURE } from '../../base/format-level.ts'
import { type CommandResult, failed } from '../commands.ts'
import { levelOf, METADATA_LOG_ID, type MetadataImage } from '../metadata-image.ts'
import type { MetadataRecord } from '../metadata-records.ts'
import { type GroupMembership, membershipOf, type PartitionKey } from './membership.ts'

function keyOf(id: LogId): PartitionKey {
  const dash = id.lastIndexOf('-')
  return { topicId: id.slice(0, dash), partition: Number(id.slice(dash + 1)) }
}

/** Undefined for a deleted topic, and for the metadata group before its first change. */
export function groupOf(image: MetadataImage, id: LogId): GroupMembership | undefined {
  if (id === METADATA_LOG_ID) return image.metadataGroup
  const { topicId, partition } = keyOf(id)
  const found = image.topicsById.get(topicId)?.partitions[partition]
  return found === undefined ? undefined : membershipOf(found)
}

export function votersRecord(id: LogId, membership: GroupMembership): MetadataRecord {
  if (id === METADATA_LOG_ID) return { type: 'metadataVoters', membership }
  const { topicId, partition: index } = keyOf(id)
  return { type: 'partitionVoters', topicId, partitions: [{ index, membership }] }
}

export function levelRefusal(image: MetadataImage): CommandResult | undefined {
  if (levelOf(image) >= Level.MEMBERSHIP) return undefined
  return failed(
    'UNSUPPORTED_VERSION',
    `Reassigning partitions needs ${LEVEL_FEATURE} ${Level.MEMBERSHIP}, and the cluster is at ${levelOf(image)}: ` +
      'upgrade every node, then run "chronik cluster upgrade".',
  )
}
