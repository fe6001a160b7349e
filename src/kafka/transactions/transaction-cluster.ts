// What the transaction coordinator needs of the rest of the node: the cluster's metadata, the local partitions, and
// producer ids.

import type { NodeId } from '#foundation/base/brand.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Leader } from '#log/replicated-log/replicated-log.ts'
import type { TransactionParticipant } from '#log/replicated-log/transaction-ports.ts'

export interface LocalTransactionalPartition {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /**
   * True while a restore or a cluster link is copying into the topic. The markers of its open transactions may not have
   * been copied yet.
   */
  readonly isReadOnly: boolean
  readonly isLeader: boolean
  readonly transactions: TransactionParticipant
}

export interface TransactionCluster {
  readonly nodeId: NodeId
  /** The name of the topic in which groups keep their offsets. */
  readonly offsetsTopic: string
  nodes(): readonly NodeId[]
  clusterId(): string
  /** The id of `__transaction_state`; undefined if the topic does not exist yet. */
  stateTopicId(): string | undefined
  /** Resolves with true once this node's metadata has everything that was committed before the call. */
  caughtUp(): Promise<boolean>
  /** The partition count of `__transaction_state`; undefined if the topic does not exist yet. */
  statePartitionCount(): number | undefined
  statePartitionOf(transactionalId: string, partitionCount: number): number
  coordinatorOf(statePartition: number): NodeId | undefined
  createStateTopic(): Promise<ErrorCode>
  hasTopic(topicId: string): boolean
  /** Returns undefined if this node's metadata has no such partition. */
  locate(
    topic: string,
    partition: number,
  ): { readonly topicId: string; readonly leader: Leader | undefined } | undefined
  participant(topicId: string, partition: number): LocalTransactionalPartition | undefined
  /** The partitions that this node leads. Those without an open transaction may be left out. */
  ledParticipants(): Promise<Iterable<LocalTransactionalPartition>>
  /** Resolves to undefined if the controller is unreachable. */
  nextProducerId(): Promise<number | undefined>
}
