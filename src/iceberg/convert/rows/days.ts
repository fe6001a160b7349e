// The partition value of a timestamp: its UTC day, counted from 1970 and rounded down.

import { TIMESTAMP_MAX } from '../../../query/columns/buffer.ts'
import { NO_TIMESTAMP } from '../../../records/batch-header.ts'
import type { LogRecord } from '../../../records/read.ts'

const DAY_MS = 86_400_000
const DAY_MICROSECONDS = 86_400_000_000n

export function dayOfMicroseconds(microseconds: bigint): number {
  return Number(microseconds / DAY_MICROSECONDS) - Number(microseconds % DAY_MICROSECONDS < 0n)
}

/** Returns null if the record has no timestamp that a column can hold. */
export function dayOf({
  timestampMs,
  exactTimestamp,
}: Pick<LogRecord, 'timestampMs' | 'exactTimestamp'>): number | null {
  if (timestampMs === NO_TIMESTAMP) return null
  if (exactTimestamp === undefined) {
    // Near 2^53, the quotient itself would be rounded.
    const remainder = timestampMs % DAY_MS
    return (timestampMs - remainder) / DAY_MS - Number(remainder < 0)
  }
  const microseconds = exactTimestamp * 1000n
  return microseconds > TIMESTAMP_MAX || microseconds < -TIMESTAMP_MAX ? null : dayOfMicroseconds(microseconds)
}
