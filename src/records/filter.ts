// Takes records out of a finished batch, as a log's compaction does. What stays keeps its bytes: a record's offset and
// timestamp are relative to the batch's, which stay too, as do last offset, producer and sequence (Kafka's
// `MemoryRecords.filterTo`, but for the base timestamp, which Kafka moves to the first record that stays). Only where a batch is told
// when its tombstones go (KIP-534) does that take the place of the base timestamp, and the records are written anew.

import { asOffset, type Offset } from '../base/brand.ts'
import * as header from './batch-header.ts'
import { sealBatch } from './build.ts'
import { codecOf, compress, TAKEN_UNCOMPRESSED_BYTES_MAX } from './codecs.ts'
import { BadBatchError, payloadCursor } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { exactTimestamp, recordTimestamp } from './timestamps.ts'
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
  const appendTime = header.isLogAppendTimeAt(bytes, at)
  const appendTimeMs = header.maxTimestampAt(bytes, at)
  const kept: Uint8Array[] = []
  let records = 0
  let tombstones = 0
  let maxTimestampMs: number = header.NO_TIMESTAMP
  for (let from = cursor.at; cursor.next(); from = cursor.at, records++) {
    const timestampMs = appendTime
      ? appendTimeMs
      : recordTimestamp(cursor, baseTimestampMs, bytes, at)
    const key =
      cursor.keyBytes < 0
        ? null
        : cursor.bytes.subarray(cursor.keyAt, cursor.keyAt + cursor.keyBytes)
    const offset = asOffset(baseOffset + cursor.offsetDelta)
    const hasValue = cursor.valueBytes >= 0
    if (!keep({ offset, timestampMs, key, hasValue })) continue
    kept.push(cursor.bytes.subarray(from, cursor.at))
    if (!hasValue) tombstones += 1
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs)
  }
  if (cursor.fault !== undefined || records !== header.recordCountAt(bytes, at)) {
    throw new BadBatchError(
      `batch at offset ${baseOffset}: ${cursor.fault ?? `it has ${records} records, but declares another count`}`,
    )
  }
  const horizonMs =
    tombstones > 0 && deleteHorizonAt(bytes, at) === undefined ? deleteHorizonMs : undefined
  if (kept.length === records && horizonMs === undefined)
    return { batch: records === 0 ? undefined : whole, records, kept: records, tombstones }
  if (kept.length === 0) return { batch: undefined, records, kept: 0, tombstones }
  const head = headOf(bytes, at)
  header.putInt32(head, header.RECORD_COUNT_AT, kept.length)
  header.putInt64(head, header.MAX_TIMESTAMP_AT, maxTimestampMs)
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
function rebased(
  head: Uint8Array,
  records: readonly Uint8Array[],
  horizonMs: number,
): Uint8Array[] {
  const moved = records.map((record) => {
    const cursor = new RecordCursor(record, 0, record.length)
    cursor.next()
    const delta = exactTimestamp(cursor, head, 0) - BigInt(horizonMs)
    return withTimestampDelta(record, wideVarlong(BigInt.asIntN(64, delta)))
  })
  header.putInt64(head, header.BASE_TIMESTAMP_AT, horizonMs)
  const attributes = header.attributesAt(head, 0) | header.DELETE_HORIZON_BIT
  header.putInt16(head, header.ATTRIBUTES_AT, attributes)
  return moved
}

/** A record: its length, attributes, timestamp delta, and the rest. */
function withTimestampDelta(record: Uint8Array, timestampDelta: Uint8Array): Uint8Array {
  const attributesAt = endOfVarint(record, 0)
  const rest = record.subarray(endOfVarint(record, attributesAt + 1))
  const length = 1 + timestampDelta.length + rest.length
  const bytes = new Uint8Array(varintBytes(length) + length)
  let at = putVarint(bytes, 0, length)
  bytes[at++] = record[attributesAt]!
  bytes.set(timestampDelta, at)
  bytes.set(rest, at + timestampDelta.length)
  return bytes
}

/** The batch at `at` without its records: its offsets, epoch, producer and sequence stay. */
export function emptiedBatch(bytes: Uint8Array, at: number): Uint8Array {
  const head = headOf(bytes, at)
  header.putInt16(head, header.ATTRIBUTES_AT, header.attributesAt(head, 0) & ~header.CODEC_MASK)
  header.putInt32(head, header.RECORD_COUNT_AT, 0)
  return sealBatch(head, new Uint8Array(0))
}
