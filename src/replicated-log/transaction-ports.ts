// The seam between the transaction coordinator (`src/transactions`) and the logs that take part in transactions (`src/partition`,
// `src/groups`), which may not import each other. A partition joins a transaction before its first batch, and receives a marker at
// the end.

import type { ErrorCode } from '../protocol/error-codes.ts'

/** Orders the joins and decisions of one transactional id: first by coordinator epoch, then by offset. */
export interface CoordinatorPosition {
  /** The leader epoch of the `__transaction_state` partition in which the coordinator acted. */
  readonly coordinatorEpoch: number
  /** Of the id's latest record in that partition: the Ongoing record for a join, the Prepare record for a marker. */
  readonly offset: number
}

export function isPositionBelow(a: CoordinatorPosition, b: CoordinatorPosition): boolean {
  if (a.coordinatorEpoch !== b.coordinatorEpoch) return a.coordinatorEpoch < b.coordinatorEpoch
  return a.offset < b.offset
}

export interface TransactionJoin {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly topic: string
  /** The zero UUID will do for an internal topic, which is never deleted. */
  readonly topicId: string
  readonly partition: number
  /** True for transaction version 1, whose clients add partitions themselves. False for version 2, where this call adds it. */
  readonly verifyOnly: boolean
}

export type TransactionJoinResult =
  | { readonly kind: 'joined'; readonly position: CoordinatorPosition }
  /**
   * Final: INVALID_PRODUCER_EPOCH (fenced), INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE (not part of the transaction, or the
   * transaction has too many partitions; INVALID_TXN_STATE for clients that do not know that code).
   * Retriable: COORDINATOR_NOT_AVAILABLE, which stands for every transient failure.
   */
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode }

/** Works from any node. */
export interface TransactionJoinPort {
  /**
   * Resolves once the coordinator has committed or verified the join; never rejects. The calls of one event loop turn share one RPC
   * and one coordinator record per transaction. The coordinator holds a join until the producer's previous transaction is complete.
   */
  join(join: TransactionJoin): Promise<TransactionJoinResult>
}

export interface TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly committed: boolean
  /** 2: `producerEpoch` was raised for this marker, so it must exceed the partition's, or equal it with nothing open. */
  readonly transactionVersion: 1 | 2
  /** Its `coordinatorEpoch` goes into the control record. A marker below the producer's latest join is refused. */
  readonly position: CoordinatorPosition
  /**
   * The partition's leader epoch as the coordinator knew it; in any other epoch the marker is refused. A leader knows only the joins
   * of its own epoch, so it could not recognize a late marker from before.
   */
  readonly leaderEpoch: number
}

/** A transaction that has batches in a partition and no marker yet. */
export interface UnendedTransaction {
  readonly producerId: number
  readonly producerEpoch: number
  readonly firstOffset: number
  /** The offset after its last batch so far. */
  readonly endOffset: number
  /** The partition's leader epoch when the transaction was listed. */
  readonly leaderEpoch: number
}

/** A partition, on its leader. None of the promises rejects. */
export interface TransactionParticipant {
  /**
   * Appends the marker, also where nothing is open, and resolves with NONE once it is committed. Final refusals, which say that the
   * marker is obsolete: TRANSACTION_COORDINATOR_FENCED (older coordinator epoch, or below the join) and INVALID_PRODUCER_EPOCH.
   * The coordinator retries after any other error.
   */
  writeMarker(marker: TransactionMarker): Promise<ErrorCode>
  /** Empty unless this node leads the partition and its producer state is loaded. */
  unendedTransactions(): readonly UnendedTransaction[]
  /**
   * Aborts exactly this transaction, which no coordinator holds, with a marker of the producer's present epoch and coordinator epoch.
   * NONE once that is committed. INVALID_TXN_STATE, and nothing is written, unless the transaction is still exactly as it was listed:
   * a version 1 producer may have begun its next transaction, in the same epoch, since.
   */
  abortOrphan(transaction: UnendedTransaction): Promise<ErrorCode>
}
