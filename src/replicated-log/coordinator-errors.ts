// What clients are told of what became of a coordinator's records.

import { unreachable } from '../base/assert.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { AppendRejection, CommitOutcome } from './replicated-log.ts'

/** As Kafka translates them (CoordinatorOperationExceptionHelper): clients look for the coordinator again. */
export function coordinatorRejectionCode(rejection: AppendRejection): ErrorCode {
  switch (rejection) {
    case 'not-leader':
    case 'fenced-epoch':
    case 'closed':
    case 'storage-full':
      return ErrorCode.NOT_COORDINATOR
    default:
      return unreachable(rejection)
  }
}

export function unknownErrorCode(reason: Extract<CommitOutcome, { kind: 'unknown' }>['reason']): ErrorCode {
  return reason === 'quorum-lost' ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NOT_COORDINATOR
}

/** Undefined: the time ran out. An unknown outcome is never a success. */
export function outcomeErrorCode(outcome: CommitOutcome | undefined): ErrorCode {
  if (outcome === undefined) return ErrorCode.COORDINATOR_NOT_AVAILABLE
  return outcome.kind === 'committed' ? ErrorCode.NONE : unknownErrorCode(outcome.reason)
}
