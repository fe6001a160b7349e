// Validates one request's acknowledgements for one partition, and splits them into offset spans of a single type.

import { AcknowledgeType } from '../../protocol/messages/share-acknowledge.ts'
import { type OffsetSpan, spanSize } from '../state/share-state.ts'

export interface AcknowledgementBatch extends OffsetSpan {
  /** One for the whole batch, or one for each offset. */
  readonly acknowledgeTypes: readonly number[]
}

export interface Acknowledgement extends OffsetSpan {
  readonly type: number
}

/** Returns the parsed acknowledgements, or an error message. `mayRenew` is the request's `isRenewAck` flag. */
export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  mayRenew: boolean,
): Acknowledgement[] | string {
  const parsed: Acknowledgement[] = []
  let next = 0
  for (const batch of batches) {
    const { firstOffset, lastOffset, acknowledgeTypes: types } = batch
    if (firstOffset < next || lastOffset < firstOffset) {
      return 'Acknowledgement batches must have ascending offsets and must not overlap.'
    }
    if (types.length !== 1 && types.length !== spanSize(batch)) {
      return 'An acknowledgement batch must have one acknowledge type, or one for each offset.'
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
      parsed.push({ firstOffset: firstOffset + from, lastOffset: last, type })
    }
  }
  return parsed
}
