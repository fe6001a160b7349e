// The groups of a whole cluster. Each node lists those that it coordinates, and a partition of the committed offsets that moves
// meanwhile may be on no node's list. So each node also tells, before and after its list, which partitions it leads.

import { ErrorCode } from '../../protocol/error-codes.ts'
import { metadata } from '../../protocol/messages/metadata.ts'
import { listGroups } from '../../protocol/messages/list-groups.ts'
import { throwIfError } from '../client-error.ts'
import type { BrokerConnection } from '../connection.ts'

export interface ListedGroup {
  readonly groupId: string
  /** `classic`, `consumer` or `share`. */
  readonly type: string
  readonly protocolType: string
  /** Empty where the broker is too old to tell. */
  readonly state: string
}

export interface GroupsOfNode {
  readonly groups: readonly ListedGroup[]
  /** The partitions of the committed offsets that it led all the while: all their groups are here. */
  readonly led: ReadonlySet<number>
  /** Partitions of the committed offsets that the node knows of; 0 before the first group. */
  readonly partitions: number
  /** The user may not describe that topic, so `led` and `partitions` say nothing. */
  readonly isHidden?: boolean
}

type Coverage = Pick<GroupsOfNode, 'led' | 'partitions' | 'isHidden'>

const OFFSETS_TOPIC = '__consumer_offsets'

/** Throws KafkaError while the node can't tell: it has just taken over, or lost its majority. */
export async function groupsOfNode(connection: BrokerConnection, nodeId: number): Promise<GroupsOfNode> {
  const { value, ...coverage } = await whileLeading(connection, nodeId, OFFSETS_TOPIC, async () => {
    const { errorCode, groups } = await connection.request(listGroups, () => ({}))
    throwIfError(errorCode, `groups of node ${nodeId}`)
    return groups
  })
  return {
    groups: value.map(({ groupId, protocolType, groupState, groupType }) => ({
      groupId,
      type: groupType.toLowerCase() || 'classic',
      protocolType,
      state: groupState,
    })),
    ...coverage,
  }
}

/** What `ask` returns, and the partitions of a coordinator's topic that the node led all the while. */
export async function whileLeading<T>(
  connection: BrokerConnection,
  nodeId: number,
  topic: string,
  ask: () => Promise<T>,
): Promise<Coverage & { readonly value: T }> {
  const before = await epochsLed(connection, nodeId, topic)
  const value = await ask()
  const after = await epochsLed(connection, nodeId, topic)
  const led = [...after.epochs].filter(([partition, epoch]) => before.epochs.get(partition) === epoch)
  return {
    value,
    led: new Set(led.map(([partition]) => partition)),
    partitions: after.partitions,
    isHidden: after.isHidden,
  }
}

/** Whether every partition of the coordinator's topic is on one of the lists. */
export function isComplete<List extends Coverage>(lists: readonly List[]): boolean {
  const led = new Set(lists.flatMap((list) => [...list.led]))
  return led.size >= Math.max(0, ...lists.map(({ partitions }) => partitions))
}

async function epochsLed(
  connection: BrokerConnection,
  nodeId: number,
  topic: string,
): Promise<{ readonly epochs: ReadonlyMap<number, number>; readonly partitions: number; readonly isHidden: boolean }> {
  const { topics } = await connection.request(metadata, () => ({
    topics: [{ name: topic }],
    allowAutoTopicCreation: false,
  }))
  const partitions = topics[0]?.partitions ?? []
  const own = partitions.filter(({ leaderId }) => leaderId === nodeId)
  return {
    epochs: new Map(own.map(({ partitionIndex, leaderEpoch }) => [partitionIndex, leaderEpoch])),
    partitions: partitions.length,
    isHidden: topics[0]?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  }
}
