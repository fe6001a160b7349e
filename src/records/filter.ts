// Removes records from a batch, for log compaction. Retained records keep their bytes, because the batch's base offset and base
// timestamp stay the same, as do its last offset, producer and sequence. (Kafka's `MemoryRecords.filterTo` instead moves the base
// timestamp to the first retained record.) Records are re-encoded only when the batch gets a delete horizon (KIP-534), which replaces
// the base timestamp.

import { asOffset, type Offset } from '../base/brand.ts'
import * as header from './batch-header.ts'
import { assembleBatchWithCrc } from './build.ts'
import { codecOf, compress, STORED_UNCOMPRESSED_BYTES_MAX } from './codecs.ts'
import { BadBatchError, clampRecordOffsetDelta, openRecordCursor } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { appendTimeAt, exactTimestamp, recordTimestamp } from './timestamps.ts'
import { endOfVarint, putVarint, varintBytes, encodeBigIntVarlong } from './varint.ts'

export interface CompactionCandidateRecord {
  readonly offset: Offset
  /** Milliseconds since 1970. In a LogAppendTime batch, it is the broker's append time. */
  readonly timestampMs: number
  readonly key: Uint8Array | null
  /** False for a tombstone. */
  readonly hasValue: boolean
}

export interface FilterBatchResult {
  /** The filtered batch. Undefined if no record is kept, and a view of the input if nothing changes. */
  readonly batch: Uint8Array | undefined
  readonly records: number
  readonly kept: number
  /** The number of tombstones among the kept records. */
  readonly tombstones: number
}

/**
 * Returns the time after which the batch's tombstones may be removed, or undefined if it is not set. The first replica to compact the
 * batch sets this time from its own clock.
 */
export function deleteHorizonAt(bytes: Uint8Array, at: number): number | undefined {
  const isSaid = (header.attributesAt(bytes, at) & header.DELETE_HORIZON_BIT) !== 0
  return isSaid ? header.baseTimestampAt(bytes, at) : undefined
}

/** Whether the batch has lost records or has a delete horizon. Compaction changes a batch in no other way. */
export function isCompactedAt(bytes: Uint8Array, at: number): boolean {
  const hasLostRecords = header.recordCountAt(bytes, at) <= header.lastOffsetDeltaAt(bytes, at)
  return hasLostRecords || deleteHorizonAt(bytes, at) !== undefined
}

/**
 * Filters the batch at `at`. If a tombstone is kept and the batch has no delete horizon yet, it gets `deleteHorizonMs`. Throws
 * BadBatchError.
 */
export function filterBatch(
  bytes: Uint8Array,
  at: number,
  keep: (record: CompactionCandidateRecord) => boolean,
  deleteHorizonMs?: number,
): FilterBatchResult {
  const whole = bytes.subarray(at, at + header.batchBytesAt(bytes, at))
  const cursor = openRecordCursor(bytes, at, STORED_UNCOMPRESSED_BYTES_MAX)
  const baseOffset = header.baseOffsetAt(bytes, at)
  const baseTimestampMs = header.baseTimestampAt(bytes, at)
  const appendTimeMs = appendTimeAt(bytes, at)
  const kept: Uint8Array[] = []
  let records = 0
  let tombstones = 0
  let maxTimestampMs: number = header.NO_TIMESTAMP
  for (let from = cursor.at, delta = -1; cursor.next(); from = cursor.at, records++) {
    const timestampMs = appendTimeMs ?? recordTimestamp(cursor, baseTimestampMs, bytes, at)
    const key = cursor.keyBytes < 0 ? null : cursor.bytes.subarray(cursor.keyAt, cursor.keyAt + cursor.keyBytes)
    delta = clampRecordOffsetDelta(cursor, records, delta, bytes, at)
    const offset = asOffset(baseOffset + delta)
    const hasValue = cursor.valueBytes >= 0
    if (!keep({ offset, timestampMs, key, hasValue })) continue
    const record = cursor.bytes.subarray(from, cursor.at)
    // Rewrite an invalid offset delta. The correction depends on the record's index in the batch, which changes when other records
    // are removed.
    kept.push(delta === cursor.offsetDelta ? record : withOffsetDelta(record, delta))
    if (!hasValue) tombstones += 1
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs)
  }
  if (cursor.fault !== undefined || records !== header.recordCountAt(bytes, at)) {
    throw new BadBatchError(
      `batch at offset ${baseOffset}: ${cursor.fault ?? `it has ${records} records, but declares another count`}`,
    )
  }
  const horizonMs = tombstones > 0 && deleteHorizonAt(bytes, at) === undefined ? deleteHorizonMs : undefined
  if (kept.length === records && horizonMs === undefined)
    return { batch: records === 0 ? undefined : whole, records, kept: records, tombstones }
  if (kept.length === 0) return { batch: undefined, records, kept: 0, tombstones }
  const head = headOf(bytes, at)
  header.putInt32(head, header.RECORD_COUNT_FIELD_POS, kept.length)
  if (appendTimeMs === undefined) header.putInt64(head, header.MAX_TIMESTAMP_FIELD_POS, maxTimestampMs)
  const stored = horizonMs === undefined ? kept : rebased(head, kept, horizonMs)
  const codec = codecOf(header.codecIdAt(bytes, at)) ?? 'none'
  const batch = assembleBatchWithCrc(head, compress(codec, Buffer.concat(stored)))
  return { batch, records, kept: kept.length, tombstones }
}

/** Returns a copy of the transaction marker at `at` with a delete horizon. */
export function markerWithDeleteHorizon(bytes: Uint8Array, at: number, horizonMs: number): Uint8Array {
  const head = headOf(bytes, at)
  const record = bytes.subarray(at + head.length, at + header.batchBytesAt(bytes, at))
  return assembleBatchWithCrc(head, Buffer.concat(rebased(head, [record], horizonMs)))
}

/** Copies the batch header. This avoids `slice`, which returns a view instead of a copy for a Buffer. */
function headOf(bytes: Uint8Array, at: number): Uint8Array {
  return new Uint8Array(bytes.subarray(at, at + header.BATCH_HEADER_BYTES))
}

/** Replaces the base timestamp in `head` with the delete horizon, and returns the records with their timestamp deltas adjusted to match. */
function rebased(head: Uint8Array, records: readonly Uint8Array[], horizonMs: number): Uint8Array[] {
  const moved = records.map((record) => {
    const cursor = new RecordCursor(record, 0, record.length, 'lenient')
    cursor.next()
    const delta = exactTimestamp(cursor, head, 0) - BigInt(horizonMs)
    return withTimestampDelta(record, BigInt.asIntN(64, delta))
  })
  header.putInt64(head, header.BASE_TIMESTAMP_FIELD_POS, horizonMs)
  const attributes = header.attributesAt(head, 0) | header.DELETE_HORIZON_BIT
  header.putInt16(head, header.ATTRIBUTES_FIELD_POS, attributes)
  return moved
}

/** The position of a record's timestamp delta. The layout is length, attributes, timestamp delta, offset delta, and the rest. */
const timestampDeltaAt = (record: Uint8Array): number => endOfVarint(record, 0) + 1

function withTimestampDelta(record: Uint8Array, delta: bigint): Uint8Array {
  return withVarint(record, timestampDeltaAt(record), delta)
}

function withOffsetDelta(record: Uint8Array, delta: number): Uint8Array {
  return withVarint(record, endOfVarint(record, timestampDeltaAt(record)), BigInt(delta))
}

/** A copy of the record with another value for the varint or varlong at `at`. */
function withVarint(record: Uint8Array, at: number, value: bigint): Uint8Array {
  const before = record.subarray(endOfVarint(record, 0), at)
  const varint = encodeBigIntVarlong(value)
  const rest = record.subarray(endOfVarint(record, at))
  const length = before.length + varint.length + rest.length
  const bytes = new Uint8Array(varintBytes(length) + length)
  const to = putVarint(bytes, 0, length)
  bytes.set(before, to)
  bytes.set(varint, to + before.length)
  bytes.set(rest, to + before.length + varint.length)
  return bytes
}

/** Returns the batch at `at` without its records. Its offsets, epoch, producer and sequence are kept. */
export function emptiedBatch(bytes: Uint8Array, at: number): Uint8Array {
  const head = headOf(bytes, at)
  header.putInt16(head, header.ATTRIBUTES_FIELD_POS, header.attributesAt(head, 0) & ~header.CODEC_MASK)
  header.putInt32(head, header.RECORD_COUNT_FIELD_POS, 0)
  return assembleBatchWithCrc(head, new Uint8Array(0))
}
