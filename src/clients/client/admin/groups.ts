// Administration of groups of every type: list, describe, offsets and lag, delete.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { deleteGroups } from '#foundation/protocol/messages/delete-groups.ts'
import { offsetDelete } from '#foundation/protocol/messages/offset-delete.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'
import { type DescribedGroup, describeGroupsAtCoordinator } from './group-descriptions.ts'
import { listGroupsAtCoordinator, coversAllCoordinatorPartitions, type ListedGroup } from './group-list.ts'
import { fetchCommitted } from '../consumer/group-offsets.ts'
import {
  byTopic,
  findOffsets,
  clientPartitionKey,
  consumerLagAtPosition,
  type TopicPartition,
} from '../partition-offsets.ts'
import { makeRetrySafe } from './repeated-change.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { findShareOffsets, type SharePartitionProgress } from '../share/admin-share-offsets.ts'

export interface TopicSelection {
  readonly name: string
  /** Undefined means all partitions. */
  readonly partitions: readonly number[] | undefined
}

export class ActiveGroupError extends KafkaError {
  readonly group: DescribedGroup
  constructor(group: DescribedGroup) {
    const advice = 'stop its consumers before resetting its offsets'
    super(ErrorCode.NON_EMPTY_GROUP, `group ${group.groupId} has members`, advice)
    this.group = group
  }
}

export interface GroupPartitionLag extends TopicPartition {
  /**
   * The committed offset. Null if there is none, in which case a member starts according to its `auto.offset.reset`.
   */
  readonly committed: number | null
  /** The partition's high watermark. Null if the partition no longer exists. */
  readonly end: number | null
  /** The lag, excluding markers and aborted records. Null if either offset is null. */
  readonly lag: number | null
  /**
   * The number of offsets in the partition, which is an upper bound of the lag. Present only if there is no committed
   * offset.
   */
  readonly retained?: number | null
}

/**
 * A partition in which a group has no committed offset, so that its lag is unknown. `end` and `retained` are null while
 * the partition has no leader.
 */
export interface PartitionWithoutGroupOffset extends TopicPartition {
  readonly end: number | null
  /** The high watermark minus the log start offset: the upper bound of the lag. */
  readonly retained: number | null
}

/** Lists the groups of all nodes, sorted by id. Retries while a coordinator is moving, so that no group is missed. */
export async function listAllGroups(cluster: Cluster): Promise<ListedGroup[]> {
  const timeoutMs = cluster.requestTimeoutMs
  return retryKafkaRequest(cluster, { timeoutMs }, async () => {
    const { nodes } = await cluster.refresh([])
    const lists = await Promise.all(
      nodes.map(async (node) => listGroupsAtCoordinator(await cluster.connectionTo(node), node.id)),
    )
    if (!coversAllCoordinatorPartitions(lists)) {
      throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'some groups have no coordinator')
    }
    const groups = new Map(lists.flatMap((list) => list.groups.map((group) => [group.groupId, group])))
    return [...groups.values()].toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1))
  })
}

/**
 * Depending on the broker's version, a nonexistent group either has the state `Dead` or throws KafkaError
 * `GROUP_ID_NOT_FOUND`.
 */
export async function describeGroup(
  cluster: Cluster,
  groupId: string,
  coordinator = new Coordinator(cluster, groupId),
): Promise<DescribedGroup> {
  const timeoutMs = cluster.requestTimeoutMs
  return coordinator.call({ timeoutMs }, async (connection) => {
    const group = (await describeGroupsAtCoordinator(connection, [groupId])).get(groupId)
    if (group === undefined) throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `group ${groupId}`)
    if (group instanceof KafkaError) throw group
    return group
  })
}

export async function findGroup(
  cluster: Cluster,
  groupId: string,
  coordinator?: Coordinator,
): Promise<DescribedGroup | undefined> {
  try {
    const group = await describeGroup(cluster, groupId, coordinator)
    return group.state === 'Dead' ? undefined : group
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return undefined
    throw error
  }
}

/** Like `findGroup`, but throws ActiveGroupError if the group has members, or one is joining. */
export async function findInactiveGroup(cluster: Cluster, groupId: string): Promise<DescribedGroup | undefined> {
  const group = await findGroup(cluster, groupId)
  if (group !== undefined && (group.members.length > 0 || group.state !== 'Empty')) throw new ActiveGroupError(group)
  return group
}

/** A share group's start offsets, or another group's committed offsets in `partitions`, by default in all. */
export async function fetchGroupOffsets(
  cluster: Cluster,
  groupId: string,
  isShare: boolean,
  partitions: readonly TopicPartition[] | null = null,
): Promise<(TopicPartition & { readonly offset: number | null })[]> {
  if (!isShare) return fetchCommitted(new Coordinator(cluster, groupId), groupId, partitions, cluster.requestTimeoutMs)
  return (await findShareOffsets(cluster, groupId)).map((progress) => ({ ...progress, offset: progress.startOffset }))
}

/**
 * Returns the group's offset and lag, sorted, for every partition of the topics in which it has commits or assignments.
 */
export async function fetchGroupLag(
  cluster: Cluster,
  { groupId, members }: Pick<DescribedGroup, 'groupId' | 'members'>,
): Promise<GroupPartitionLag[]> {
  const coordinator = new Coordinator(cluster, groupId)
  const committed = await fetchCommitted(coordinator, groupId, null, cluster.requestTimeoutMs)
  const assigned = members.flatMap(({ assignment }) => assignment)
  const uncommitted = await fetchPartitionsWithoutCommit(cluster, committed, assigned)
  const ends = await findOffsets(
    cluster,
    (await filterExistingPartitions(cluster, committed)).map(({ topic, partition, offset }) => ({
      topic,
      partition,
      at: 'end',
      lagFrom: offset,
    })),
  )
  const endOf = new Map(ends.map((end) => [clientPartitionKey(end), end]))
  return [
    ...committed.map(({ topic, partition, offset }): GroupPartitionLag => {
      const end = endOf.get(clientPartitionKey({ topic, partition }))
      const lag = end === undefined ? null : consumerLagAtPosition(end, offset)
      return { topic, partition, committed: offset, end: end?.offset ?? null, lag }
    }),
    ...uncommitted.map((partition): GroupPartitionLag => ({ ...partition, committed: null, lag: null })),
  ].toSorted(compareTopicPartitions)
}

/** Returns the partitions without a committed offset, among all topics that have a committed or assigned partition. */
export async function fetchPartitionsWithoutCommit(
  cluster: Cluster,
  committed: readonly TopicPartition[],
  assigned: readonly TopicPartition[],
): Promise<PartitionWithoutGroupOffset[]> {
  const topics = [...new Set([...committed, ...assigned].map(({ topic }) => topic))]
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => cluster.refresh(topics))
  const partitions = partitionsWithoutCommit(
    committed,
    assigned,
    (topic) => cluster.topic(topic)?.partitions.length ?? 0,
  )
  const led = partitions.filter((at) => cluster.leaderOf(at.topic, at.partition) !== undefined)
  const find = async (at: 'beginning' | 'end'): Promise<ReadonlyMap<string, number>> => {
    const found = await findOffsets(
      cluster,
      led.map((partition) => ({ ...partition, at })),
    )
    return new Map(found.map((partition) => [clientPartitionKey(partition), partition.offset]))
  }
  const starts = await find('beginning')
  const ends = await find('end')
  return partitions.map((at) => {
    const [start, end] = [starts.get(clientPartitionKey(at)), ends.get(clientPartitionKey(at))]
    const retained = start === undefined || end === undefined ? null : Math.max(0, end - start)
    return { ...at, end: end ?? null, retained }
  })
}

/**
 * Like `fetchPartitionsWithoutCommit`, for a caller that knows the partition counts. A deleted topic has 0 partitions.
 */
export function partitionsWithoutCommit(
  committed: readonly TopicPartition[],
  assigned: readonly TopicPartition[],
  partitionCount: (topic: string) => number,
): TopicPartition[] {
  const byName = Map.groupBy(committed, ({ topic }) => topic)
  const topics = new Set([...byName.keys(), ...assigned.map(({ topic }) => topic)])
  return [...topics].flatMap((topic) => {
    const known = new Set(byName.get(topic)?.map(({ partition }) => partition))
    return Array.from({ length: partitionCount(topic) }, (_, partition) => ({ topic, partition })).filter(
      ({ partition }) => !known.has(partition),
    )
  })
}

export function emptyShareProgress({ topic, partition }: TopicPartition): SharePartitionProgress {
  return {
    topic,
    partition,
    startOffset: null,
    lag: null,
    inFlight: null,
    redelivered: null,
    archived: null,
    deadLettered: null,
    deadLetterError: null,
  }
}

export async function filterExistingPartitions<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
): Promise<T[]> {
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    cluster.refresh([...new Set(partitions.map(({ topic }) => topic))]),
  )
  return partitions.filter(({ topic, partition }) => partition < (cluster.topic(topic)?.partitions.length ?? 0))
}

/** Orders by topic name (by code unit), then by partition. */
export function compareTopicPartitions(a: TopicPartition, b: TopicPartition): number {
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1
}

/** Deletes a group, which must have no members. */
export async function deleteGroup(cluster: Cluster, groupId: string): Promise<void> {
  const coordinator = new Coordinator(cluster, groupId)
  const remove = async (connection: BrokerConnection): Promise<void> => {
    const answer = await connection.request(deleteGroups, () => ({ groupsNames: [groupId] }))
    for (const { errorCode, errorMessage } of answer.results)
      throwIfError(errorCode, `delete group ${groupId}`, errorMessage)
  }
  const timeoutMs = cluster.requestTimeoutMs
  await coordinator.call({ timeoutMs }, makeRetrySafe('GROUP_ID_NOT_FOUND', remove))
}

/**
 * Deletes committed offsets, and returns each partition's error code. Throws KafkaError if the whole request is
 * refused.
 */
export function deleteGroupOffsets(
  cluster: Cluster,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<(TopicPartition & { readonly errorCode: number })[]> {
  const topics = byTopic(partitions).map(([name, list]) => ({
    name,
    partitions: list.map(({ partition }) => ({ partitionIndex: partition })),
  }))
  return new Coordinator(cluster, groupId).call({ timeoutMs: cluster.requestTimeoutMs }, async (connection) => {
    const response = await connection.request(offsetDelete, () => ({ groupId, topics }))
    throwIfError(response.errorCode, `delete offsets of group ${groupId}`)
    return response.topics.flatMap(({ name, partitions: results }) =>
      results.map(({ partitionIndex, errorCode }) => ({ topic: name, partition: partitionIndex, errorCode })),
    )
  })
}
