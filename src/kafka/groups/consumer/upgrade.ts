// Finds or creates the group that a member of the consumer protocol joins. A classic group is converted while its
// members keep reading: each keeps its partitions, and its generation becomes its member epoch.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '#foundation/protocol/persisted/consumer-protocol.ts'
import { ClassicGroup, CONSUMER_PROTOCOL_TYPE } from '../classic/classic-group.ts'
import { type ClassicMember, NO_BYTES } from '../classic/classic-member.ts'
import { isReplaceable } from '../group.ts'
import { type GroupWriteBatch, GroupError } from '../group-write-batch.ts'
import { asMemberTargets } from '../heartbeat/heartbeat-group.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { partitionKey } from '../in-flight-offsets.ts'
import { groupEpochPartitionsByTopic } from '../heartbeat/reconcile.ts'
import { type PartitionsWithEpochs, ReconciliationState } from '../heartbeat/current-assignment.ts'
import { type ClassicSubscription, decodeConsumerProtocol, ownedPartitionsToAssignment } from './classic-protocol.ts'
import { ConsumerGroup } from './consumer-group.ts'
import { CONSUMER_GROUP_RECORD_TYPES, CONSUMER_MEMBER_DEFAULTS, sortedTopicNames } from './records.ts'

type NamedPartitions = ClassicSubscription['ownedPartitions']

interface Converted {
  readonly member: ClassicMember
  readonly subscription: ClassicSubscription
  readonly assigned: NamedPartitions
}

export function getOrCreateConsumerGroup(
  host: CoordinatedGroups,
  batch: GroupWriteBatch,
  groupId: string,
): ConsumerGroup | GroupError {
  const before = batch.group
  if (before instanceof ConsumerGroup) return before
  if (before !== undefined && !(before instanceof ClassicGroup) && !isReplaceable(before)) {
    const message = `The id belongs to a ${before.type} group, not to a consumer group.`
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, message)
  }
  const group = new ConsumerGroup(host, groupId)
  batch.replace(group)
  if (!(before instanceof ClassicGroup) || before.isEmpty) return group
  // Wait for current metadata, because classic assignments must be translated from topic names to ids. The partitions
  // of an unknown topic would be dropped here and later get two owners.
  if (!host.isMetadataCurrent) return new GroupError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  const members = convertibleMembers(host, before)
  if (typeof members === 'string') {
    const message = `The classic group can't be converted to the consumer protocol while it has members: ${members}.`
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, message)
  }
  addMembers(group, batch, members, Math.max(1, before.generation))
  const fields = { event: 'group', group: groupId, protocol: 'consumer' }
  batch.onAppended(() => host.env.log.info('group converted', fields))
  return group
}

function convertibleMembers(host: CoordinatedGroups, classic: ClassicGroup): Converted[] | string {
  const configs = host.configs()
  const policy = configs['group.consumer.migration.policy']
  if (policy !== 'bidirectional' && policy !== 'upgrade') {
    return `group.consumer.migration.policy is ${policy}`
  }
  if (classic.protocolType !== CONSUMER_PROTOCOL_TYPE) return 'its members are not consumers'
  if (classic.memberCount > configs['group.consumer.max.size']) {
    return 'it is larger than group.consumer.max.size'
  }
  const converted: Converted[] = []
  for (const member of classic.members.values()) {
    // Skip new members, which own nothing and may not know their id yet. They get REBALANCE_IN_PROGRESS and rejoin.
    if (member.isNew) continue
    const metadata = member.protocols[0]?.metadata ?? NO_BYTES
    const subscription = decodeConsumerProtocol(consumerProtocolSubscription, metadata)
    const assignment =
      member.assignment.length === 0
        ? { assignedPartitions: [], userData: null }
        : decodeConsumerProtocol(consumerProtocolAssignment, member.assignment)
    if (subscription === undefined || assignment === undefined) {
      return "a member's subscription or assignment is malformed"
    }
    if ((assignment.userData?.length ?? 0) > 0) {
      return 'its assignor sends user data, which would be lost; switch to a built-in assignor first'
    }
    converted.push({ member, subscription, assigned: assignment.assignedPartitions })
  }
  return converted
}

/**
 * Adds the classic members to the consumer group. A cooperative member keeps reading the partitions that it reported as
 * owned, even those missing from its assignment. These are marked as pending revocation, so no other member gets them
 * until the member rejoins.
 */
function addMembers(group: ConsumerGroup, batch: GroupWriteBatch, members: readonly Converted[], epoch: number): void {
  const taken = new Set<string>()
  const take = (topics: NamedPartitions): PartitionsWithEpochs =>
    groupEpochPartitionsByTopic(
      ownedPartitionsToAssignment(topics, group.host.metadata).flatMap(({ topicId, partitions }) =>
        partitions.flatMap((partition) => {
          const key = partitionKey(topicId, partition)
          if (taken.has(key)) return []
          taken.add(key)
          return [{ topicId, partition, epoch }]
        }),
      ),
    )
  const targets = new Map(members.map(({ member, assigned }) => [member.memberId, take(assigned)]))
  for (const { member, subscription } of members) {
    const { memberId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs } = member
    batch.put(group.table, CONSUMER_GROUP_RECORD_TYPES.member, memberId, {
      ...CONSUMER_MEMBER_DEFAULTS,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      instanceId: member.groupInstanceId,
      rackId: subscription.rackId || null,
      subscribedTopicNames: sortedTopicNames(subscription.topics),
      classicMemberMetadata: { sessionTimeoutMs, supportedProtocols: member.protocols },
    })
    const revoking = take(subscription.ownedPartitions)
    const { STABLE, UNREVOKED_PARTITIONS } = ReconciliationState
    batch.put(group.table, CONSUMER_GROUP_RECORD_TYPES.current, memberId, {
      memberEpoch: epoch,
      previousMemberEpoch: epoch,
      state: revoking.length === 0 ? STABLE : UNREVOKED_PARTITIONS,
      assignedPartitions: targets.get(memberId)!,
      partitionsPendingRevocation: revoking,
    })
  }
  group.bumpEpoch(batch, epoch)
  group.setTarget(batch, asMemberTargets(targets))
  // Force a new target, because the classic assignment may be incomplete or differ from what this group's assignor
  // computes.
  group.bumpEpoch(batch)
}
