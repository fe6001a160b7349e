// Takes records out of a finished batch, as a log's compaction does. What stays keeps its bytes: a record's offset and
// timestamp are relative to the batch's, which stay too, as do last offset, producer and sequence (Kafka's
// `MemoryRecords.filterTo`, but for the base timestamp, which Kafka moves to the first record that stays). Only where a batch is told
// when its tombstones go (KIP-534) does that take the place of the base timestamp, and the records are written anew.

import { asOffset, type Offset } from '../base/brand.ts'
import * as header from './batch-header.ts'
import { sealBatch } from './build.ts'
import { codecOf, compress, TAKEN_UNCOMPRESSED_BYTES_MAX } from './codecs.ts'
import { BadBatchError, offsetDeltaOf, payloadCursor } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { appendTimeAt, exactTimestamp, recordTimestamp } from './timestamps.ts'
import { endOfVarint, putVarint, varintBytes, wideVarlong } from './varint.ts'

export interface FilterRecord {
  readonly offset: Offset
  /** Milliseconds since 1970; in a LogAppendTime batch, the broker's. */
  readonly timestampMs: number
  readonly key: Uint8Array | null
  /** Without a value: a tombstone. */
  readonly hasValue: boolean
}

export interface Filtered {
  /** Undefined when no record stays; a view of the given bytes when all do. */
  readonly batch: Uint8Array | undefined
  readonly records: number
  readonly kept: number
  /** Of those that stay. */
  readonly tombstones: number
}

/** When the tombstones of the batch may go, by the clock of who met them first; undefined: it does not say so yet. */
export function deleteHorizonAt(bytes: Uint8Array, at: number): number | undefined {
  const isSaid = (header.attributesAt(bytes, at) & header.DELETE_HORIZON_BIT) !== 0
  return isSaid ? header.baseTimestampAt(bytes, at) : undefined
}

/**
 * Of the batch at `at`. `deleteHorizonMs`: what it is to say from now on, where a tombstone stays and it says nothing yet. Throws
 * BadBatchError.
 */
export function filterBatch(
  bytes: Uint8Array,
  at: number,
  keep: (record: FilterRecord) => boolean,
  deleteHorizonMs?: number,
): Filtered {
  const whole = bytes.subarray(at, at + header.batchBytesAt(bytes, at))
  const cursor = payloadCursor(bytes, at, TAKEN_UNCOMPRESSED_BYTES_MAX)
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
    delta = offsetDeltaOf(cursor, records, delta, bytes, at)
    const offset = asOffset(baseOffset + delta)
    const hasValue = cursor.valueBytes >= 0
    if (!keep({ offset, timestampMs, key, hasValue })) continue
    const record = cursor.bytes.subarray(from, cursor.at)
    // Once the batch has lost records, only its deltas tell their offsets.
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
  header.putInt32(head, header.RECORD_COUNT_AT, kept.length)
  if (appendTimeMs === undefined) header.putInt64(head, header.MAX_TIMESTAMP_AT, maxTimestampMs)
  const stored = horizonMs === undefined ? kept : rebased(head, kept, horizonMs)
  const codec = codecOf(header.codecIdAt(bytes, at)) ?? 'none'
  const batch = sealBatch(head, compress(codec, Buffer.concat(stored)))
  return { batch, records, kept: kept.length, tombstones }
}

/** The transaction marker at `at`, saying when it may go. */
export function markerWithHorizon(bytes: Uint8Array, at: number, horizonMs: number): Uint8Array {
  const head = headOf(bytes, at)
  const record = bytes.subarray(at + head.length, at + header.batchBytesAt(bytes, at))
  return sealBatch(head, Buffer.concat(rebased(head, [record], horizonMs)))
}

/** A copy, which `slice` would not make of a Buffer. */
function headOf(bytes: Uint8Array, at: number): Uint8Array {
  return new Uint8Array(bytes.subarray(at, at + header.BATCH_HEADER_BYTES))
}

/** Puts the delete horizon in the place of the header's base timestamp, and returns the records with deltas that are relative to it. */
function rebased(head: Uint8Array, records: readonly Uint8Array[], horizonMs: number): Uint8Array[] {
  const moved = records.map((record) => {
    const cursor = new RecordCursor(record, 0, record.length, 'lenient')
    cursor.next()
    const delta = exactTimestamp(cursor, head, 0) - BigInt(horizonMs)
    return withTimestampDelta(record, BigInt.asIntN(64, delta))
  })
  header.putInt64(head, header.BASE_TIMESTAMP_AT, horizonMs)
  const attributes = header.attributesAt(head, 0) | header.DELETE_HORIZON_BIT
  header.putInt16(head, header.ATTRIBUTES_AT, attributes)
  return moved
}

/** A record: its length, attributes, timestamp delta, offset delta, and the rest. */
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
  const varint = wideVarlong(value)
  const rest = record.subarray(endOfVarint(record, at))
  const length = before.length + varint.length + rest.length
  const bytes = new Uint8Array(varintBytes(length) + length)
  const to = putVarint(bytes, 0, length)
  bytes.set(before, to)
  bytes.set(varint, to + before.length)
  bytes.set(rest, to + before.length + varint.length)
  return bytes
}

/** The batch at `at` without its records: its offsets, epoch, producer and sequence stay. */
export function emptiedBatch(bytes: Uint8Array, at: number): Uint8Array {
  const head = headOf(bytes, at)
  header.putInt16(head, header.ATTRIBUTES_AT, header.attributesAt(head, 0) & ~header.CODEC_MASK)
  header.putInt32(head, header.RECORD_COUNT_AT, 0)
  return sealBatch(head, new Uint8Array(0))
}
