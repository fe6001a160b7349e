// The keys and records of deduplication windows (decision 0136).
//
// A window starts as headers of the schedule that opens it, so both are committed or neither. The leader soon gives the
// window a record of its own, and a tombstone when it ends. In memory, windows are indexed by a digest of their key.

// oxlint-disable-next-line no-restricted-imports -- a hash is a pure function
import { hash } from 'node:crypto'
import { assert } from '#foundation/base/assert.ts'
import { DEDUPLICATION_UNTIL_HEADER, PLACEHOLDER_KEY } from '#foundation/base/features/schedule-terms.ts'
import { scheduleHeader } from './schedule-headers.ts'
import type { ScheduleRecord } from './schedule-record.ts'

/**
 * A key of this length fits into its digest, so an expired deduplication window's tombstone can be built without
 * reading the log.
 */
export const DEDUPLICATION_KEY_BYTES = 15
/**
 * The first byte of a deduplication window's key. No UTF-8 text has it, so no textual schedule id collides with a
 * window.
 */
const WINDOW_KEY_MARK = 0xff

export function deduplicationKeyOf(deduplicationId: Uint8Array): Uint8Array {
  const key = Buffer.from(hash('sha256', deduplicationId, 'binary').slice(0, DEDUPLICATION_KEY_BYTES), 'binary')
  key[0] = WINDOW_KEY_MARK
  return key
}

export const isDeduplicationKey = (key: Uint8Array | null): boolean =>
  key?.length === DEDUPLICATION_KEY_BYTES && key[0] === WINDOW_KEY_MARK

export function deduplicationKeyOfDigest(digest: Int32Array): Uint8Array {
  assert(digest[3]! >>> 24 === DEDUPLICATION_KEY_BYTES, "a window's digest holds its key")
  return Uint8Array.from({ length: DEDUPLICATION_KEY_BYTES }, (_, i) => digest[i >> 2]! >>> (8 * (i & 3)))
}

/** It has no due time, so no version of Chronik takes it for a schedule. */
export function deduplicationRecordOf(key: Uint8Array, untilMs: number): ScheduleRecord {
  return { key, value: new Uint8Array(0), headers: [scheduleHeader(DEDUPLICATION_UNTIL_HEADER, untilMs)] }
}

export const deduplicationTombstoneOf = (key: Uint8Array): ScheduleRecord => ({ key, value: null, headers: [] })

/**
 * Stored instead of a duplicate, so that its batch keeps its offsets and sequences. Its key belongs to no deduplication
 * window.
 */
export const DROPPED_DUPLICATE = deduplicationTombstoneOf(PLACEHOLDER_KEY)
