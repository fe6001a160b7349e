// Extracts the acquired records from a ShareFetch response, whose batches may also contain records that were not
// acquired.

import type { LogRecord } from '#foundation/records/read.ts'
import { decodeRecordsFromOffset } from '../consumer/fetched-batch.ts'

export interface AcquiredSpan {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
  /** Chronik's extension: the delivery count at which a release is final. Absent or 0 if the broker does not say. */
  readonly attempts?: number
}

export interface AcquiredRecordsAndGaps {
  readonly records: readonly (LogRecord & { readonly deliveryCount: number; readonly attempts: number })[]
  /** Acquired offsets without a record, such as markers and compacted records. They must be acknowledged too. */
  readonly gaps: readonly { readonly firstOffset: number; readonly lastOffset: number }[]
}

/**
 * Returns the records within the `acquired` ranges, and the acquired offsets that have no record. Throws BadBatchError.
 */
export function extractAcquiredRecords(bytes: Uint8Array, acquired: readonly AcquiredSpan[]): AcquiredRecordsAndGaps {
  const all = decodeRecordsFromOffset(bytes, 0).records
  const records: (LogRecord & { deliveryCount: number; attempts: number })[] = []
  const gaps: { firstOffset: number; lastOffset: number }[] = []
  let i = 0
  for (const span of acquired.toSorted((a, b) => a.firstOffset - b.firstOffset)) {
    let next = span.firstOffset
    for (; i < all.length && all[i]!.offset <= span.lastOffset; i++) {
      const record = all[i]!
      if (record.offset < next) continue
      if (record.offset > next) gaps.push({ firstOffset: next, lastOffset: record.offset - 1 })
      // Extend the decoded record, because a copy by spreading takes several times as long.
      records.push(Object.assign(record, { deliveryCount: span.deliveryCount, attempts: span.attempts ?? 0 }))
      next = record.offset + 1
    }
    if (next <= span.lastOffset) gaps.push({ firstOffset: next, lastOffset: span.lastOffset })
  }
  return { records, gaps }
}
