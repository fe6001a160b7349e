// Appends transactional batches to a partition, which must first be added to the transaction (a "join"). Produce and
// the group coordinator both take a guard, call the transaction coordinator (`AddPartitionToTxnPort`), and pass the
// guard and the coordinator's position to the append.

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AppendResult } from './replicated-log.ts'
import type { TxnCoordinatorLogPosition } from './transaction-ports.ts'

export interface ProducerAtEpoch {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * Captures the partition's state before the transaction coordinator is asked to add the partition, like Kafka's
 * VerificationGuard. A leader change or the transaction's marker invalidates the guard. It need not be released.
 */
export interface TxnVerificationGuard extends ProducerAtEpoch {
  readonly leaderEpoch: LeaderEpoch
  readonly logEndOffset: Offset
}

export interface TxnVerification {
  readonly guard: TxnVerificationGuard
  readonly position: TxnCoordinatorLogPosition
}

/**
 * A rejected transactional append; nothing was written. Final: INVALID_PRODUCER_EPOCH. Retriable: NOT_ENOUGH_REPLICAS
 * (the partition is not verified as part of the transaction) and NOT_LEADER_OR_FOLLOWER (also while producer state is
 * loading).
 */
export interface TxnAppendRejection {
  readonly kind: 'refused'
  readonly error: ErrorCode
  readonly message: string
}

export interface TransactionalAppender {
  /**
   * Returns the guard to take before asking the coordinator to add this partition to the transaction. Returns undefined
   * if asking is unnecessary or would not help, so that the caller can append at once.
   */
  beginJoin(producer: ProducerAtEpoch): TxnVerificationGuard | undefined
  /**
   * Like `ReplicatedLog.append`, for a transactional batch written by a coordinator. Such a batch has base sequence -1.
   */
  appendForCoordinator(
    batch: Uint8Array,
    options: { readonly expectedEpoch?: LeaderEpoch; readonly join: TxnVerification | undefined },
  ): AppendResult | TxnAppendRejection
}
