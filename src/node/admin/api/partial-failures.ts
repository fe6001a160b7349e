// The operations whose result can say that part of the work has failed. Callers such as `curl --fail` look only at the
// status, so such a result is sent with an error status, and with an `error` beside its own fields.

import { ErrorCode, isRetriable } from '#foundation/protocol/error-codes.ts'
import { ApiError, type ApiErrorCode, statusOfError } from '../errors.ts'
import type { OperationInput, OperationResponse } from './operation.ts'
import type { OperationName, Operations } from './operations.ts'

/** Returns undefined if all of the work is done. */
type FailureOf<Name extends OperationName> = (
  result: OperationResponse<Operations[Name]>,
  input: OperationInput<Operations[Name]>,
) => ApiError | undefined

const REPEAT = { status: 503, headers: { 'retry-after': '1' } }

export const partialFailures: { readonly [Name in OperationName]?: FailureOf<Name> } = {
  // As with posted events, the status is 504 exactly if an outcome is unknown, and 503 if a retry could store more.
  produceBatch: ({ stored, unknown, results }) => {
    if (stored === results.length) return undefined
    const statuses = results.map(statusOfRecord)
    const status = [504, 503].find((wanted) => statuses.includes(wanted)) ?? statuses.find((found) => found >= 400)!
    const index = statuses.indexOf(status)
    const { code, message } = results[index]!
    const counts = `${stored} of ${results.length} records were stored`
    const doubt = unknown === 0 ? '' : `, and ${unknown} more may have been`
    return new ApiError(code as ApiErrorCode, `record ${index}: ${message}; ${counts}${doubt}`, { status })
  },

  redrive: ({ isComplete, failed, original, copy }, { body }) => {
    if (!body.execute || (isComplete && failed === 0)) return undefined
    const sent = `${original + copy} records were sent`
    return isComplete
      ? new ApiError('INCOMPLETE', `${failed} dead letters could not be redriven, and "letters" says why; ${sent}`)
      : new ApiError('INCOMPLETE', `${sent} until the time limit or a quota was reached; repeat the request`, REPEAT)
  },

  acceptLoss: ({ refused: [first, ...others] }) => {
    if (first === undefined) return undefined
    const more = others.length === 0 ? '' : ` and ${others.length} more partitions`
    return new ApiError('INCOMPLETE', `no loss was accepted in ${first.topic}-${first.partition}${more}: ${first.why}`)
  },

  scrub: ({ nodes }) => {
    const missing = nodes.flatMap(({ nodeId, problem }) => (problem === null ? [] : `node ${nodeId} (${problem})`))
    return missing.length === 0 ? undefined : new ApiError('INCOMPLETE', `no scrub started on ${missing.join(', ')}`)
  },
}

function statusOfRecord({ status, code }: OperationResponse<Operations['produceBatch']>['results'][number]): number {
  if (status !== 'refused') return status === 'stored' ? 200 : 504
  const kafkaCode: ErrorCode | undefined = ErrorCode[code as keyof typeof ErrorCode]
  const ofCode = statusOfError(code as ApiErrorCode, kafkaCode !== undefined && isRetriable(kafkaCode))
  return ofCode >= 500 ? 503 : ofCode
}
