// Administration of groups of every type: list, describe, offsets and lag, delete.

import { ErrorCode } from '../protocol/error-codes.ts'
import { deleteGroups } from '../protocol/messages/delete-groups.ts'
import { KafkaError, throwIfError } from './client-error.ts'
import type { Cluster } from './cluster.ts'
import { Coordinator } from './coordinator.ts'
import { type DescribedGroup, describeGroupsAt } from './group-descriptions.ts'
import { groupsOfNode, isComplete, type ListedGroup } from './group-list.ts'
import { fetchCommitted } from './group-offsets.ts'
import { findOffsets, keyOf, lagBehind, type TopicPartition } from './partition-offsets.ts'
import { retrying } from './retrying.ts'

export interface GroupProgress extends TopicPartition {
  /** The next offset to read; null: none is committed, so a member begins where its `auto.offset.reset` says. */
  readonly committed: number | null
  /** The partition's high watermark; null where the partition is gone. */
  readonly end: number | null
  /** Without markers and aborted records; null if either offset is null. */
  readonly lag: number | null
}

/** Of every node, sorted by id. While a coordinator moves it asks again, so that none is missing. */
export async function listAllGroups(cluster: Cluster): Promise<ListedGroup[]> {
  const timeoutMs = cluster.requestTimeoutMs
  return retrying(cluster, { timeoutMs }, async () => {
    const { nodes } = await cluster.refresh([])
    const lists = await Promise.all(
      nodes.map(async (node) => groupsOfNode(await cluster.connectionTo(node), node.id)),
    )
    if (!isComplete(lists)) {
      throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'some groups have no coordinator')
    }
    const groups = new Map(lists.flatMap((list) => list.groups.map((one) => [one.groupId, one])))
    return [...groups.values()].toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1))
  })
}

/**
 * A group that does not exist has the state `Dead`, or is a KafkaError `GROUP_ID_NOT_FOUND`, as the broker's version
 * has it.
 */
export async function describeGroup(
  cluster: Cluster,
  groupId: string,
  coordinator = new Coordinator(cluster, groupId),
): Promise<DescribedGroup> {
  const timeoutMs = cluster.requestTimeoutMs
  return coordinator.call({ timeoutMs }, async (connection) => {
    const group = (await describeGroupsAt(connection, [groupId])).get(groupId)
    if (group === undefined) throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `group ${groupId}`)
    if (group instanceof KafkaError) throw group
    return group
  })
}

/** Undefined if there is no such group. */
export async function findGroup(
  cluster: Cluster,
  groupId: string,
): Promise<DescribedGroup | undefined> {
  try {
    const group = await describeGroup(cluster, groupId)
    return group.state === 'Dead' ? undefined : group
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return undefined
    throw error
  }
}

/** Where the group stands in each partition that it committed for or that a member has, sorted. */
export async function groupProgress(
  cluster: Cluster,
  { groupId, members }: Pick<DescribedGroup, 'groupId' | 'members'>,
): Promise<GroupProgress[]> {
  const coordinator = new Coordinator(cluster, groupId)
  const committed = await fetchCommitted(coordinator, groupId, null, cluster.requestTimeoutMs)
  const offsetOf = new Map(committed.map((at) => [keyOf(at), at.offset]))
  const assigned = members.flatMap(({ assignment }) => assignment)
  const all = new Map([...committed, ...assigned].map((at) => [keyOf(at), at]))
  const existing = await existingOf(cluster, [...all.values()])
  const ends = await findOffsets(
    cluster,
    existing.map(({ topic, partition }) => ({
      topic,
      partition,
      at: 'end',
      lagFrom: offsetOf.get(keyOf({ topic, partition })),
    })),
  )
  const endOf = new Map(ends.map((end) => [keyOf(end), end]))
  return [...all]
    .map(([key, { topic, partition }]) => {
      const [offset = null, end] = [offsetOf.get(key), endOf.get(key)]
      const lag = offset === null || end === undefined ? null : lagBehind(end, offset)
      return { topic, partition, committed: offset, end: end?.offset ?? null, lag }
    })
    .toSorted(byPlace)
}

/** Those that there are still. */
export async function existingOf<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
): Promise<T[]> {
  await cluster.refresh([...new Set(partitions.map(({ topic }) => topic))])
  return partitions.filter(
    ({ topic, partition }) => partition < (cluster.topic(topic)?.partitions.length ?? 0),
  )
}

/** In the order of topic names (by code unit), then of partitions. */
export function byPlace(a: TopicPartition, b: TopicPartition): number {
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1
}

/** The group must have no members. */
export async function deleteGroup(cluster: Cluster, groupId: string): Promise<void> {
  const coordinator = new Coordinator(cluster, groupId)
  const limits = { timeoutMs: cluster.requestTimeoutMs, repeatable: false }
  await coordinator.call(limits, async (connection) => {
    const answer = await connection.request(deleteGroups, () => ({ groupsNames: [groupId] }))
    for (const { errorCode } of answer.results) throwIfError(errorCode, `delete group ${groupId}`)
  })
}
