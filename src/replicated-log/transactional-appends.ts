// Appends transactional batches to a partition, which must join the transaction first. Produce and the group coordinator both take a
// guard, call the transaction coordinator (`TransactionJoinPort`), and pass the guard and the position to the append.

import type { LeaderEpoch, Offset } from '../base/brand.ts'
import type { ErrorCode } from '../protocol/error-codes.ts'
import type { AppendResult } from './replicated-log.ts'
import type { CoordinatorPosition } from './transaction-ports.ts'

export interface ProducerAtEpoch {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * The partition's state before the coordinator is called. A leader change or the transaction's marker invalidates it. It needs no
 * release.
 */
export interface JoinGuard extends ProducerAtEpoch {
  readonly leaderEpoch: LeaderEpoch
  readonly logEndOffset: Offset
}

export interface VerifiedJoin {
  readonly guard: JoinGuard
  readonly position: CoordinatorPosition
}

/**
 * A rejected transactional append; nothing was written. Final: INVALID_PRODUCER_EPOCH. Retriable: NOT_ENOUGH_REPLICAS (the join is
 * missing or no longer valid, or the data directory is below the feature level) and NOT_LEADER_OR_FOLLOWER (also while producer state
 * is loading).
 */
export interface TransactionalRefusal {
  readonly kind: 'refused'
  readonly error: ErrorCode
  readonly message: string
}

export interface TransactionalAppender {
  /** Call this before the coordinator. Returns undefined if no join is needed or none would help, so that the append can decide at once. */
  beginJoin(producer: ProducerAtEpoch): JoinGuard | undefined
  /** As `ReplicatedLog.append`, for one transactional batch of a coordinator, which has no sequence (base sequence -1). */
  appendForCoordinator(
    batch: Uint8Array,
    options: { readonly expectedEpoch?: LeaderEpoch; readonly join: VerifiedJoin | undefined },
  ): AppendResult | TransactionalRefusal
}
