// The interfaces between the transaction coordinator (`src/kafka/transactions`) and the logs that take part in
// transactions (`src/kafka/partition`, `src/kafka/groups`), which may not import each other. A partition is added to a
// transaction (a "join", like Kafka's AddPartitionsToTxn) before its first batch, and receives a marker at the end.

import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommitStamp } from '#foundation/records/markers.ts'

/**
 * A position in the transaction coordinator's log, compared by coordinator epoch and then by offset. Orders the
 * partition additions and markers of one transactional id.
 */
export interface TxnCoordinatorLogPosition {
  /** The leader epoch of the `__transaction_state` partition in which the coordinator acted. */
  readonly coordinatorEpoch: number
  /**
   * The offset of the transactional id's latest record: the Ongoing record when a partition is added, or the Prepare
   * record for a marker.
   */
  readonly offset: number
}

export function isTxnLogPositionBefore(a: TxnCoordinatorLogPosition, b: TxnCoordinatorLogPosition): boolean {
  if (a.coordinatorEpoch !== b.coordinatorEpoch) return a.coordinatorEpoch < b.coordinatorEpoch
  return a.offset < b.offset
}

export interface AddPartitionToTxn {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly topic: string
  /** May be the zero UUID for an internal topic, which is never deleted. */
  readonly topicId: string
  readonly partition: number
  /**
   * True for transaction version 1, whose clients add partitions themselves. False for version 2, where this call adds
   * it.
   */
  readonly verifyOnly: boolean
}

export type AddPartitionToTxnResult =
  | { readonly kind: 'joined'; readonly position: TxnCoordinatorLogPosition }
  /**
   * Final: INVALID_PRODUCER_EPOCH (fenced), INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE (not part of the
   * transaction, or the transaction has too many partitions; INVALID_TXN_STATE for clients that do not know that code).
   * Retriable: COORDINATOR_NOT_AVAILABLE, which stands for every transient failure.
   */
  | { readonly kind: 'refused'; readonly errorCode: ErrorCode }

/** Adds a partition to a transaction at its coordinator, or verifies that it was added. Usable from any node. */
export interface AddPartitionToTxnPort {
  /**
   * Adds the partition to the transaction, or verifies that it was added, and resolves with the coordinator's result.
   * Never rejects. Calls in one event loop turn share one RPC and one coordinator record per transaction. The
   * coordinator delays its response until the producer's previous transaction is complete.
   */
  join(join: AddPartitionToTxn): Promise<AddPartitionToTxnResult>
}

export interface TransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly committed: boolean
  /**
   * With version 2, the coordinator bumps `producerEpoch` for each marker. The epoch must then exceed the one that the
   * partition knows, or equal it if no transaction is open.
   */
  readonly transactionVersion: 1 | 2
  /**
   * The coordinator's log position; its `coordinatorEpoch` goes into the control record. The marker is refused if the
   * partition was added to a transaction of this producer at a later position.
   */
  readonly position: TxnCoordinatorLogPosition
  /**
   * The partition's leader epoch as the coordinator knew it. The marker is rejected in any other epoch, because a new
   * leader does not know when the partition was added to the transaction, and so could not recognize a stale marker.
   */
  readonly leaderEpoch: number
  /**
   * Where the coordinator's log holds the decision to commit, which lets a reader find a point across partitions that
   * splits no transaction. It goes into the control record.
   */
  readonly stamp?: CommitStamp | null
}

/** A transaction that has batches in a partition and no marker yet. */
export interface OngoingTransaction {
  readonly producerId: number
  readonly producerEpoch: number
  readonly firstOffset: number
  /** The offset after its last batch so far. */
  readonly endOffset: number
  /** The partition's leader epoch when the transaction was listed. */
  readonly leaderEpoch: number
}

/** The operations that the transaction coordinator performs on a partition's leader. None of the promises rejects. */
export interface TransactionParticipant {
  /**
   * Appends the marker, even if no transaction is open, and resolves with NONE once it is committed. Two errors are
   * final and mean that the marker is obsolete: TRANSACTION_COORDINATOR_FENCED (an older coordinator epoch, or the
   * partition has since been added to a later transaction) and INVALID_PRODUCER_EPOCH. The coordinator retries after
   * any other error.
   */
  writeMarker(marker: TransactionMarker): Promise<ErrorCode>
  /** Empty unless this node leads the partition and its producer state is loaded. */
  unendedTransactions(): readonly OngoingTransaction[]
  /**
   * Aborts a hanging transaction that no coordinator knows, with a marker of the producer's current epoch and
   * coordinator epoch. Resolves with NONE once that is committed. Writes nothing and returns INVALID_TXN_STATE if the
   * transaction has changed since it was listed, because a version 1 producer may have begun its next transaction in
   * the same epoch.
   */
  abortOrphan(transaction: OngoingTransaction): Promise<ErrorCode>
}
