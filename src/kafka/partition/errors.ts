// The one place that maps log outcomes to Kafka error codes. An unknown outcome always maps to an error that means
// "unknown", never to success or to "not written" (law R9 in docs/laws.md).

import { unreachable } from '#foundation/base/assert.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import type { AppendRejection, CommitOutcome } from '#log/replicated-log/replicated-log.ts'
import { isDenied } from '#log/storage/files.ts'
import { StoreError } from '#log/storage/store.ts'

/** The error for an append that was definitely not written. */
export function rejectionErrorCode(rejection: AppendRejection): ErrorCode {
  switch (rejection) {
    case 'not-leader':
    case 'fenced-epoch':
    case 'closed':
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
    case 'storage-full':
      return ErrorCode.KAFKA_STORAGE_ERROR
    default:
      return unreachable(rejection)
  }
}

export function commitErrorCode(outcome: CommitOutcome): ErrorCode {
  if (outcome.kind === 'committed') return ErrorCode.NONE
  switch (outcome.reason) {
    case 'quorum-lost':
      return ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    case 'leadership-lost':
    case 'closed':
      return ErrorCode.REQUEST_TIMED_OUT
    default:
      return unreachable(outcome.reason)
  }
}

/**
 * The error code for a read barrier, by which a leader confirms that it still leads (Raft's ReadIndex). A failed
 * barrier wrote nothing, so the client may retry, on another node if necessary.
 */
export function readBarrierErrorCode(outcome: CommitOutcome): ErrorCode {
  return outcome.kind === 'committed' ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER
}

/** Whether a local read failed because of the log or its files, and not because of a bug. */
export function isReadFailure(error: unknown): boolean {
  return error instanceof StoreError || isDenied(error)
}

/** The error code for an exception from a log read. Other exceptions are rethrown. */
export function storeErrorCode(error: unknown): ErrorCode {
  // Return a retriable error, because data that is out of reach must never be reported as nonexistent.
  if (error instanceof ObjectStoreError || isDenied(error)) return ErrorCode.KAFKA_STORAGE_ERROR
  // A batch that came from a backup or from another cluster may contain records that cannot be decoded.
  if (error instanceof BadBatchError) return ErrorCode.CORRUPT_MESSAGE
  if (!(error instanceof StoreError)) throw error
  switch (error.code) {
    case 'offset-out-of-range':
      return ErrorCode.OFFSET_OUT_OF_RANGE
    case 'closed':
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
    // Not OFFSET_OUT_OF_RANGE, which would make clients skip records that exist. `not-local` means that they are no
    // longer on this node's disk.
    case 'not-local':
    case 'corrupt':
    case 'storage-full':
      return ErrorCode.KAFKA_STORAGE_ERROR
    case 'exists':
      throw error
    default:
      return unreachable(error.code)
  }
}
