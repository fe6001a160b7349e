// Describes groups of every type. Each type has its own API, which responds with GROUP_ID_NOT_FOUND for a group of
// another type.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { decodeVersioned } from '#foundation/protocol/message.ts'
import { consumerGroupDescribe } from '#foundation/protocol/messages/consumer-group-describe.ts'
import { describeGroups } from '#foundation/protocol/messages/describe-groups.ts'
import { shareGroupDescribe } from '#foundation/protocol/messages/share-group-describe.ts'
import { streamsGroupDescribe } from '#foundation/protocol/messages/streams-group-describe.ts'
import { consumerProtocolAssignment } from '#foundation/protocol/persisted/consumer-protocol.ts'
import { KafkaError } from '../client-error.ts'
import type { BrokerConnection } from '../connection.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { fetchInputPartitionCounts, internalTopicsOf, taskPartitionMapper } from './streams-tasks.ts'

export interface DescribedGroup {
  readonly groupId: string
  /** `consumer` is KIP-848's protocol, `share` a queue (KIP-932), and `streams` Kafka Streams' protocol (KIP-1071). */
  readonly type: 'classic' | 'consumer' | 'share' | 'streams'
  readonly state: string
  readonly protocolType: string
  /** The assignor, where the group has one. */
  readonly protocol: string
  readonly members: readonly DescribedMember[]
  /** In a streams group: the topics that the application reads, apart from its internal ones. */
  readonly sourceTopics?: readonly string[]
  /** In a streams group: the changelog and repartition topics. */
  readonly internalTopics?: readonly string[]
  /** In a streams group: why its state is `NotReady`. Null in other states, and from Apache Kafka. */
  readonly notReadyReason?: string | null
}

export interface DescribedMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** In a streams group: the input partitions of the member's active tasks. */
  readonly assignment: readonly TopicPartition[]
  /** In a consumer group or streams group: the assignment that the member is moving to. */
  readonly targetAssignment?: readonly TopicPartition[]
  /** In a streams group: the input partitions of the tasks whose state the member keeps a copy of. */
  readonly standbyAssignment?: readonly TopicPartition[]
}

type Description = DescribedGroup | KafkaError
type Describe = (to: BrokerConnection, ids: readonly string[]) => Promise<[string, Description][]>

/**
 * Describes the groups at one coordinator. Depending on the broker's version, a nonexistent group has the state `Dead`
 * or is a KafkaError GROUP_ID_NOT_FOUND. Throws RequestError.
 */
export async function describeGroupsAtCoordinator(
  connection: BrokerConnection,
  groupIds: readonly string[],
): Promise<Map<string, Description>> {
  const found = new Map(await describeClassic(connection, groupIds))
  const others = [
    [consumerGroupDescribe, describeConsumer],
    [shareGroupDescribe, describeShare],
    [streamsGroupDescribe, describeStreams],
  ] as const
  for (const [api, describe] of others) {
    // Only a classic group can have the empty id; the other APIs refuse it.
    const missing = groupIds.filter((id) => id !== '' && isAbsent(found.get(id)))
    if (missing.length === 0 || connection.versionOf(api) === undefined) continue
    for (const [id, description] of await describe(connection, missing)) {
      if (!isAbsent(description)) found.set(id, description)
    }
  }
  return found
}

/**
 * Whether the result means that no such group exists. UNSUPPORTED_VERSION counts, because the cluster does not
 * support that group type.
 */
function isAbsent(description: Description | undefined): boolean {
  if (!(description instanceof KafkaError)) return description === undefined || description.state === 'Dead'
  return description.code === ErrorCode.GROUP_ID_NOT_FOUND || description.code === ErrorCode.UNSUPPORTED_VERSION
}

function entry(
  group: { groupId: string; groupState: string; errorCode: number; errorMessage: string | null },
  rest: () => Omit<DescribedGroup, 'groupId' | 'state'>,
): [string, Description] {
  const { groupId, groupState: state, errorCode, errorMessage } = group
  if (errorCode === ErrorCode.NONE) return [groupId, { groupId, state, ...rest() }]
  return [groupId, new KafkaError(errorCode, `group ${groupId}`, errorMessage)]
}

const describeClassic: Describe = async (connection, ids) => {
  const { groups } = await connection.request(describeGroups, () => ({ groups: ids }))
  return groups.map((group) =>
    entry(group, () => ({
      type: 'classic',
      protocolType: group.protocolType,
      protocol: group.protocolData,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        assignment: group.protocolType === 'consumer' ? decoded(member.memberAssignment) : [],
      })),
    })),
  )
}

const describeConsumer: Describe = async (connection, groupIds) => {
  const { groups } = await connection.request(consumerGroupDescribe, () => ({ groupIds }))
  return groups.map((group) =>
    entry(group, () => ({
      type: 'consumer',
      protocolType: 'consumer',
      protocol: group.assignorName,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.instanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        assignment: flattened(member.assignment),
        targetAssignment: flattened(member.targetAssignment),
      })),
    })),
  )
}

const describeShare: Describe = async (connection, groupIds) => {
  const { groups } = await connection.request(shareGroupDescribe, () => ({
    groupIds,
    includeAuthorizedOperations: false,
  }))
  return groups.map((group) =>
    entry(group, () => ({
      type: 'share',
      protocolType: 'share',
      protocol: group.assignorName,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: null,
        clientId: member.clientId,
        clientHost: member.clientHost,
        assignment: flattened(member.assignment),
      })),
    })),
  )
}

const describeStreams: Describe = async (connection, groupIds) => {
  const { groups } = await connection.request(streamsGroupDescribe, () => ({
    groupIds,
    includeAuthorizedOperations: false,
    includeNotReadyReason: connection.isChronik,
  }))
  const partitionCounts = await fetchInputPartitionCounts(connection, groups)
  return groups.map((group) => {
    const partitionsOf = taskPartitionMapper(group, partitionCounts)
    return entry(group, () => ({
      type: 'streams',
      protocolType: 'streams',
      protocol: group.assignorName ?? '',
      sourceTopics: group.topology?.subtopologies?.flatMap(({ sourceTopics }) => sourceTopics) ?? [],
      internalTopics: internalTopicsOf(group),
      notReadyReason: group.notReadyReason,
      members: group.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.instanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        assignment: partitionsOf(member.assignment.activeTasks),
        targetAssignment: partitionsOf(member.targetAssignment.activeTasks),
        standbyAssignment: partitionsOf(member.assignment.standbyTasks),
      })),
    }))
  })
}

/** The member's host, without the slash that Kafka puts before it. */
export const memberHostOf = ({ clientHost }: DescribedMember): string => clientHost.replace(/^\//, '')

function flattened(assignment: {
  readonly topicPartitions: readonly { topicName: string; partitions: readonly number[] }[]
}): TopicPartition[] {
  return assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  )
}

function decoded(assignment: Uint8Array): TopicPartition[] {
  if (assignment.length === 0) return []
  const { value } = decodeVersioned(consumerProtocolAssignment, assignment, { newerAs: 'last' })
  return value.assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ topic, partition })),
  )
}
