// Record timestamps may be any int64, and consumers get them back exactly. Internally (time index, retention,
// ListOffsets, a batch header's maximum), a timestamp beyond ±2^53 is clamped to the nearest safe integer.

import {
  BASE_TIMESTAMP_FIELD_POS,
  bigInt64At,
  int64At,
  isLogAppendTimeAt,
  MAX_TIMESTAMP_FIELD_POS,
} from './batch-header.ts'
import type { RecordCursor } from './record-cursor.ts'

/** Two integers whose magnitudes are below this value can be added without losing precision. */
const EXACT_BELOW = 2 ** 52

/** Whether a base timestamp or delta is small enough to be added exactly as a JavaScript number. */
export const canAddTimestampExactly = (ms: number): boolean => ms < EXACT_BELOW && ms > -EXACT_BELOW

const nearestSafe = (ms: number): number => Math.max(Number.MIN_SAFE_INTEGER, Math.min(ms, Number.MAX_SAFE_INTEGER))

/** The timestamp of every record of a LogAppendTime batch; undefined for a CreateTime batch. */
export function appendTimeAt(bytes: Uint8Array, at: number): number | undefined {
  if (!isLogAppendTimeAt(bytes, at)) return undefined
  return nearestSafe(int64At(bytes, at + MAX_TIMESTAMP_FIELD_POS))
}

/**
 * Returns the timestamp of the cursor's record, clamped to the safe integers. `baseMs` is the `baseTimestampAt` of the
 * batch at `at`.
 */
export function recordTimestamp(cursor: RecordCursor, baseMs: number, bytes: Uint8Array, at: number): number {
  const delta = cursor.timestampDelta
  if (canAddTimestampExactly(baseMs) && canAddTimestampExactly(delta)) return baseMs + delta
  return nearestSafe(Number(exactTimestamp(cursor, bytes, at)))
}

/**
 * Returns the record's exact timestamp. The sum wraps around as in Java, because the delta between extreme values does
 * not fit in 64 bits.
 */
export function exactTimestamp(cursor: RecordCursor, bytes: Uint8Array, at: number): bigint {
  const base = bigInt64At(bytes, at + BASE_TIMESTAMP_FIELD_POS)
  return BigInt.asIntN(64, base + cursor.exactTimestampDelta)
}
