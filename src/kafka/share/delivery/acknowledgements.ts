// Validates one request's acknowledgements for one partition, and splits them into offset spans of a single type.

import { resultProblem } from '#foundation/base/features/job-events.ts'
import { JOB_BACKOFF_MS_MAX, JOB_ERROR_BYTES_MAX } from '#foundation/base/features/queue-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { SHARE_SUCCESS, type ShareErrorStatus } from '../ports.ts'
import { type OffsetSpan, spanSize } from '../state/share-state.ts'

interface AcknowledgedSpan extends OffsetSpan {
  /** Why released or rejected records failed. */
  readonly error?: string | undefined
  /** The result of an accepted job. See `resultProblem`. */
  readonly result?: string | undefined
  /** True if released records were not tried, so that their delivery does not count. */
  readonly isUnattempted?: boolean | undefined
  /** If 0 or more, released records wait this long instead of their back-off. */
  readonly waitMs?: number | undefined
}

export interface AcknowledgementBatch extends AcknowledgedSpan {
  /** One for the whole batch, or one for each offset. */
  readonly acknowledgeTypes: readonly number[]
}

export interface Acknowledgement extends AcknowledgedSpan {
  readonly type: number
  /**
   * If true, the acknowledgement is refused instead of ignored below the start offset, where another consumer may have
   * finished the records (decision 0177).
   */
  readonly needsLock?: boolean
}

/** Returns the parsed acknowledgements, or an error message. `mayRenew` is the request's `isRenewAck` flag. */
export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  { mayRenew, needsLock }: { readonly mayRenew: boolean; readonly needsLock: boolean },
): Acknowledgement[] | string {
  const parsed: Acknowledgement[] = []
  let next = 0
  for (const batch of batches) {
    const { firstOffset, lastOffset, acknowledgeTypes: types, error, result, isUnattempted, waitMs = -1 } = batch
    if (firstOffset < next || lastOffset < firstOffset) {
      return 'Acknowledgement batches must have ascending offsets and must not overlap.'
    }
    if (types.length !== 1 && types.length !== spanSize(batch)) {
      return 'An acknowledgement batch must have one acknowledge type, or one for each offset.'
    }
    if (waitMs > JOB_BACKOFF_MS_MAX) return `A release must wait at most ${JOB_BACKOFF_MS_MAX} ms.`
    if (result) {
      const isOfOneJob = firstOffset === lastOffset && types[0] === AcknowledgeType.ACCEPT
      const problem = isOfOneJob ? resultProblem(result) : 'A result must accept exactly one offset.'
      if (problem !== undefined) return problem
    }
    next = lastOffset + 1
    for (let from = 0, to = 1; from < types.length; from = to++) {
      const type = types[from]!
      if (type < AcknowledgeType.GAP || type > AcknowledgeType.RENEW) {
        return `The acknowledge type ${type} is unknown.`
      }
      if (type === AcknowledgeType.RENEW && !mayRenew) {
        return 'A request that renews locks must have version 2 and set IsRenewAck.'
      }
      while (types[to] === type) to++
      const last = to === types.length ? lastOffset : firstOffset + to - 1
      const span = { firstOffset: firstOffset + from, lastOffset: last }
      parsed.push({ ...span, type, error, result, isUnattempted, needsLock, ...(waitMs >= 0 && { waitMs }) })
    }
  }
  return parsed
}

/** Cuts the text between two characters. The result does not keep the original in memory. */
export function truncateJobError(error: string, bytesMax = JOB_ERROR_BYTES_MAX): string {
  const bytes = Buffer.allocUnsafe(bytesMax)
  return bytes.toString('utf8', 0, bytes.write(error))
}

export const NO_LOCKS_HELD: ShareErrorStatus = {
  errorCode: ErrorCode.INVALID_RECORD_STATE,
  errorMessage: "The member holds no locks in this partition. The partition's leader may have changed.",
}

/** Maps the result of the state write that carried a consumer's acknowledgements to the status in its response. */
export function acknowledgementOutcome(errorCode: ErrorCode): ShareErrorStatus {
  if (errorCode === ErrorCode.NONE) return SHARE_SUCCESS
  if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) {
    const errorMessage = 'The share coordinator did not confirm the acknowledgement in time. It may still take effect.'
    return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage }
  }
  const errorMessage = "The partition has a new leader, or the group's offsets were reset or deleted."
  return { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage }
}

/** Kafka's message in a dead letter. */
export const defaultJobError = (isRejected: boolean): string =>
  isRejected ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.'
