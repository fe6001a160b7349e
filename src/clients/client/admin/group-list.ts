// Lists the groups of a whole cluster by asking every coordinator. Groups could be missed if an offsets topic partition
// changes leader meanwhile, so each node's leaderships are checked before and after its ListGroups request.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import { throwIfError } from '../client-error.ts'
import type { BrokerConnection } from '../connection.ts'

export interface ListedGroup {
  readonly groupId: string
  /** `classic`, `consumer`, `share` or `streams`. */
  readonly type: string
  readonly protocolType: string
  /** Empty if the broker is too old to report it. */
  readonly state: string
}

export interface CoordinatorGroupListing {
  readonly groups: readonly ListedGroup[]
  /** The offsets topic partitions that the node led throughout the request. `groups` includes all their groups. */
  readonly led: ReadonlySet<number>
  /** The partition count of the offsets topic, as the node knows it. 0 before the first group exists. */
  readonly partitions: number
  /** True if the user may not describe the offsets topic, in which case `led` and `partitions` are meaningless. */
  readonly isHidden?: boolean
  /** The response to a `ReadersQuery`, as ListGroups has it. */
  readonly hiddenReaders?: number
}

/** Asks Chronik whether groups that the caller may not describe read a topic. */
export interface ReadersQuery {
  readonly readersOf: string
  readonly exceptGroup: string
}

type Coverage = Pick<CoordinatorGroupListing, 'led' | 'partitions' | 'isHidden'>

const OFFSETS_TOPIC = '__consumer_offsets'

/**
 * Lists the groups that one node coordinates. Throws KafkaError if the node has just taken over or has lost its
 * majority.
 */
export async function listGroupsAtCoordinator(
  connection: BrokerConnection,
  nodeId: number,
  query?: ReadersQuery,
): Promise<CoordinatorGroupListing> {
  const { value, ...coverage } = await withLeadershipCheck(connection, nodeId, OFFSETS_TOPIC, async () => {
    const response = await connection.request(listGroups, () => ({ ...(connection.isChronik && query) }))
    throwIfError(response.errorCode, `groups of node ${nodeId}`)
    return response
  })
  return {
    hiddenReaders: value.hiddenReaders,
    groups: value.groups.map(({ groupId, protocolType, groupState, groupType }) => ({
      groupId,
      type: groupType.toLowerCase() || 'classic',
      protocolType,
      state: groupState,
    })),
    ...coverage,
  }
}

/**
 * Runs `ask`, and returns its result together with the partitions of `topic` that the node led, in the same epoch, both
 * before and after.
 */
export async function withLeadershipCheck<T>(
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

/** Whether the lists together cover every partition of the coordinator topic. */
export function coversAllCoordinatorPartitions<List extends Coverage>(lists: readonly List[]): boolean {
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
