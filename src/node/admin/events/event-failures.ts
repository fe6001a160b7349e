// The error response for a POST of which some events were not stored. Senders look only at the status, so it is never
// a 2xx. It is 504 exactly if an outcome is unknown, and another 5xx whenever a retry could store more.

import type { ProduceOutcome } from '#clients/client/producer/submission.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { ApiError, statusOfError } from '../errors.ts'
import type { PostedEvent } from './posted-events.ts'

/** Further failures have only their code, so that the response stays small. */
const MESSAGES_MAX = 100

/** `results` are the producer's, one for each event. At least one is an error. */
export function failureOfEvents(
  events: readonly Pick<PostedEvent, 'line'>[],
  results: readonly ProduceOutcome[],
): ApiError {
  // The records of a batch share one error.
  const errors = new Map<ProduceError, ApiError>()
  const failures = results.flatMap((result, i) =>
    result instanceof ProduceError
      ? [{ line: events[i]!.line, error: errors.getOrInsertComputed(result, apiErrorOf), status: result.outcome }]
      : [],
  )
  const { line, error } =
    failures.find(({ status }) => status === 'unknown') ??
    failures.find((failure) => failure.error.status >= 500) ??
    failures[0]!
  if (line === undefined) return error
  const stored = events.length - failures.length
  const unknown = failures.filter(({ status }) => status === 'unknown').length
  const listed = failures.map(({ line, status, error: { code, message } }, i) => ({
    line,
    status,
    code,
    ...(i < MESSAGES_MAX && { message }),
  }))
  const counts = `${stored} of ${events.length} events were stored${unknown === 0 ? '' : `, and ${unknown} more may have been`}`
  return new ApiError(error.code, `line ${line}: ${error.message}; ${counts}`, {
    status: error.status,
    more: { stored, refused: failures.length - unknown, unknown, failures: listed },
  })
}

/** The outcome decides the status. The producer names a timeout also if every attempt was refused, or none was made. */
function apiErrorOf({ outcome, error, message }: ProduceError): ApiError {
  if (outcome === 'unknown') return new ApiError('TIMED_OUT', `the outcome is unknown: ${message}`)
  if (error === undefined || statusOfError(error) === 504) return new ApiError('UNREACHABLE', message)
  return new ApiError(error, message, { status: statusOfError(error, isRetriable(ErrorCode[error])) })
}
