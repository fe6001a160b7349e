// Makes a change safe to repeat whose repetition is refused when the first attempt has taken effect, as a deletion's is.

import type { ErrorName } from '../../protocol/error-codes.ts'
import { KafkaError, RequestError } from '../client-error.ts'

/** Errors after which the change may still take effect. */
const UNDECIDED: readonly ErrorName[] = ['REQUEST_TIMED_OUT', 'NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE']

/**
 * Wraps the attempts of one change. Once an attempt has ended with an unknown outcome, the error `doneIf` means that it took effect,
 * and the result is undefined. Before that, the error is the caller's.
 */
export function repeatedChange<Argument, Result>(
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
