// What the transaction coordinator needs of the rest of the node: the cluster's metadata, the local partitions, and producer ids.

import type { NodeId } from '../base/brand.ts'
import type { ErrorCode } from '../protocol/error-codes.ts'
import type { Leader } from '../replicated-log/replicated-log.ts'
import type { TransactionParticipant } from '../replicated-log/transaction-ports.ts'

export interface LocalParticipant {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /** While a restore or a cluster link fills the topic, the markers of its open transactions may be yet to come. */
  readonly isReadOnly: boolean
  readonly isLeader: boolean
  readonly transactions: TransactionParticipant
}

export interface TransactionCluster {
  readonly nodeId: NodeId
  /** The name of the topic in which groups keep their offsets. */
  readonly offsetsTopic: string
  nodes(): readonly NodeId[]
  /** Whether the active feature level has transactions. */
  isEnabled(): boolean
  /** True once this node's metadata holds everything that was committed before the call. */
  caughtUp(): Promise<boolean>
  /** Of `__transaction_state`; undefined while it does not exist. */
  shardCount(): number | undefined
  shardOf(transactionalId: string, shardCount: number): number
  coordinatorOf(shard: number): NodeId | undefined
  createStateTopic(): Promise<ErrorCode>
  hasTopic(topicId: string): boolean
  /** Undefined: this node's metadata has no such partition. */
  locate(
    topic: string,
    partition: number,
  ): { readonly topicId: string; readonly leader: Leader | undefined } | undefined
  participant(topicId: string, partition: number): LocalParticipant | undefined
  /** The partitions that this node leads. */
  ledParticipants(): Iterable<LocalParticipant>
  /** Undefined: the controller can't be reached. */
  nextProducerId(): Promise<number | undefined>
}
