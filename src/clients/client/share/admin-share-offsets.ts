// The start offsets of a share group (KIP-932): describe, alter, delete. Every function throws KafkaError or
// RequestError.

import type { OrderBlock } from '#foundation/base/features/order-terms.ts'
import { alterShareGroupOffsets } from '#foundation/protocol/messages/alter-share-group-offsets.ts'
import { deleteShareGroupOffsets } from '#foundation/protocol/messages/delete-share-group-offsets.ts'
import { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { type CopiedShareState, NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'
import type { CommittedOffset } from '../consumer/group-offsets.ts'
import { byTopic, type TopicPartition } from '../partition-offsets.ts'

/** A share group's progress in one partition. A field is null if the broker does not report it. */
export interface SharePartitionProgress extends TopicPartition {
  /**
   * The share-partition start offset, below which every record is finished. Null until a member has fetched from the
   * partition.
   */
  readonly startOffset: number | null
  /** The number of unfinished records, whether waiting or in flight. */
  readonly lag: number | null
  /**
   * Chronik extensions: the number of records that members hold, and how many were redelivered, archived and
   * dead-lettered.
   */
  readonly inFlight: number | null
  readonly redelivered: number | null
  readonly archived: number | null
  readonly deadLettered: number | null
  /** How many unfinished records await a further attempt. Absent if none is known to. */
  readonly retrying?: number
  /** In a topic that is ordered by key: the record that the most others wait for. Absent if none waits. */
  readonly orderBlock?: OrderBlock
  /** Why dead letters can't be written now. Their records stay unfinished. */
  readonly deadLetterError: string | null
}

/** The unfinished records that no member holds. */
export const waitingRecordsOf = ({ lag, inFlight }: Pick<SharePartitionProgress, 'lag' | 'inFlight'>): number | null =>
  lag === null || inFlight === null ? null : Math.max(0, lag - inFlight)

export function findShareOffsets(cluster: Cluster, groupId: string): Promise<SharePartitionProgress[]> {
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  return new Coordinator(cluster, groupId).call(limits, (to) => shareOffsetsAtCoordinator(to, groupId))
}

/** Describes the offsets on a connection to the group's coordinator, without retries. */
export async function shareOffsetsAtCoordinator(
  connection: BrokerConnection,
  groupId: string,
): Promise<SharePartitionProgress[]> {
  const { groups } = await connection.request(describeShareGroupOffsets, () => ({
    groups: [{ groupId, topics: null }],
  }))
  const known = (value: number): number | null => (value < 0 ? null : value)
  return groups.flatMap(({ errorCode, errorMessage, topics }) => {
    throwIfError(errorCode, `offsets of share group ${groupId}`, errorMessage)
    return topics.flatMap(({ topicName: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, ...result }) => {
        const context = `offset of share group ${groupId} in ${topic}-${partition}`
        throwIfError(result.errorCode, context, result.errorMessage)
        return {
          topic,
          partition,
          startOffset: known(result.startOffset),
          lag: known(result.lag),
          inFlight: known(result.inFlight),
          redelivered: known(result.redelivered),
          archived: known(result.archived),
          deadLettered: known(result.deadLettered),
          ...(result.retrying > 0 && { retrying: result.retrying }),
          ...(result.orderBlock && { orderBlock: result.orderBlock }),
          deadLetterError: result.deadLetterError,
        }
      }),
    )
  })
}

/**
 * Sets the start offsets and discards these partitions' delivery counts and acknowledgements. The group must have no
 * members. A `shareState`, which comes from a backup or another cluster, restores what the group had finished or
 * retried above its start offset.
 */
export function resetShareOffsets(
  cluster: Cluster,
  groupId: string,
  offsets: readonly (CommittedOffset & { readonly shareState?: CopiedShareState })[],
): Promise<void> {
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  return new Coordinator(cluster, groupId).call(limits, async (connection) => {
    const response = await connection.request(alterShareGroupOffsets, () => ({
      groupId,
      topics: byTopic(offsets).map(([topicName, list]) => ({
        topicName,
        partitions: list.map((position) => ({
          partitionIndex: position.partition,
          startOffset: position.offset,
          shareState: position.shareState ?? NO_COPIED_STATE,
        })),
      })),
    }))
    throwIfError(response.errorCode, `offsets of share group ${groupId}`, response.errorMessage)
    for (const { topicName, partitions } of response.responses) {
      for (const { partitionIndex, errorCode, errorMessage } of partitions) {
        const context = `offset of share group ${groupId} in ${topicName}-${partitionIndex}`
        throwIfError(errorCode, context, errorMessage)
      }
    }
  })
}

/** Deletes the share group's offsets for these topics. The group must have no members. */
export function removeShareOffsets(cluster: Cluster, groupId: string, topics: readonly string[]): Promise<void> {
  const limits = { timeoutMs: cluster.requestTimeoutMs, final: 'UNKNOWN_TOPIC_OR_PARTITION' as const }
  return new Coordinator(cluster, groupId).call(limits, async (connection) => {
    const response = await connection.request(deleteShareGroupOffsets, () => ({
      groupId,
      topics: topics.map((topicName) => ({ topicName })),
    }))
    throwIfError(response.errorCode, `offsets of share group ${groupId}`, response.errorMessage)
    for (const { topicName, errorCode, errorMessage } of response.responses) {
      throwIfError(errorCode, `offsets of share group ${groupId} in ${topicName}`, errorMessage)
    }
  })
}
