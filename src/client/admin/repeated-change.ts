// Makes it safe to retry a change, such as a deletion, whose retry fails if the first attempt took effect.

import type { ErrorName } from '../../protocol/error-codes.ts'
import { KafkaError, RequestError } from '../client-error.ts'

/** Errors after which the change may still take effect. */
const UNDECIDED: readonly ErrorName[] = ['REQUEST_TIMED_OUT', 'NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE']

/**
 * Wraps the attempts of one change. After an attempt with an unknown outcome, the error `doneIf` means that the change took effect,
 * and the result is undefined. Before any such attempt, that error is thrown as usual.
 */
export function retrySafeChange<Argument, Result>(
  doneIf: ErrorName,
  attempt: (argument: Argument) => Promise<Result>,
): (argument: Argument) => Promise<Result | undefined> {
  let mayBeDone = false
  return async (argument) => {
    try {
      return await attempt(argument)
    } catch (error) {
      if (error instanceof KafkaError && error.error === doneIf && mayBeDone) return undefined
      mayBeDone ||=
        (error instanceof RequestError && error.mayBeDone) ||
        (error instanceof KafkaError && UNDECIDED.includes(error.error))
      throw error
    }
  }
}
