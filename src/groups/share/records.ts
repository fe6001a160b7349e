// The record types of a share group in `__consumer_offsets`.

import type { ValueOf } from '../../protocol/message.ts'
import {
  shareGroupCurrentMemberAssignmentKey,
  shareGroupCurrentMemberAssignmentValue,
  shareGroupMemberMetadataKey,
  shareGroupMemberMetadataValue,
  shareGroupMetadataKey,
  shareGroupMetadataValue,
  shareGroupStatePartitionMetadataKey,
  shareGroupStatePartitionMetadataValue,
  shareGroupTargetAssignmentMemberKey,
  shareGroupTargetAssignmentMemberValue,
  shareGroupTargetAssignmentMetadataKey,
  shareGroupTargetAssignmentMetadataValue,
} from '../../protocol/persisted/share-group.ts'
import { recordType } from '../heartbeat/record-table.ts'

export type ShareMember = ValueOf<typeof shareGroupMemberMetadataValue>
export type ShareMemberAssignment = ValueOf<typeof shareGroupCurrentMemberAssignmentValue>

export const SHARE_RECORD_TYPES = {
  member: recordType(shareGroupMemberMetadataKey, shareGroupMemberMetadataValue),
  epoch: recordType(shareGroupMetadataKey, shareGroupMetadataValue),
  targetEpoch: recordType(shareGroupTargetAssignmentMetadataKey, shareGroupTargetAssignmentMetadataValue),
  target: recordType(shareGroupTargetAssignmentMemberKey, shareGroupTargetAssignmentMemberValue),
  current: recordType(shareGroupCurrentMemberAssignmentKey, shareGroupCurrentMemberAssignmentValue),
  statePartitions: recordType(shareGroupStatePartitionMetadataKey, shareGroupStatePartitionMetadataValue),
}
