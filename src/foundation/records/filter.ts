// Removes records from a batch, for log compaction. Retained records keep their bytes, because the batch's base offset
// and base timestamp stay the same, as do its last offset, producer and sequence. (Kafka's `MemoryRecords.filterTo`
// instead moves the base timestamp to the first retained record.) Records are re-encoded only when the batch gets a
// delete horizon (KIP-534), which replaces the base timestamp.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from './batch-header.ts'
import { assembleBatchWithCrc } from './build.ts'
import { codecOf, compress, STORED_UNCOMPRESSED_BYTES_MAX } from './codecs.ts'
import { BadBatchError, clampRecordOffsetDelta, openRecordCursor } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { appendTimeAt, exactTimestamp, recordTimestamp } from './timestamps.ts'
import { endOfVarint, putVarint, varintBytes, encodeBigIntVarlong } from './varint.ts'

export interface CompactionCandidateRecord {
  readonly offset: Offset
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
 * Returns the time after which the batch's tombstones may be removed, or undefined if it is not set. The first replica
 * to compact the batch sets this time from its own clock.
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
 * Filters the batch at `at`. If a tombstone is kept and the batch has no delete horizon yet, it gets `deleteHorizonMs`.
 * Throws BadBatchError.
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
  const output = new KeptRecords(cursor.bytes)
  let kept = 0
  let records = 0
  let tombstones = 0
  let maxTimestampMs: number = header.NO_TIMESTAMP
  for (let from = cursor.at, delta = -1; cursor.next(); from = cursor.at, records++) {
    const timestampMs = appendTimeMs ?? recordTimestamp(cursor, baseTimestampMs, bytes, at)
    delta = clampRecordOffsetDelta(cursor, records, delta, bytes, at)
    const offset = asOffset(baseOffset + delta)
    const hasValue = cursor.valueBytes >= 0
    if (!keep({ offset, hasValue })) continue
    kept += 1
    // Rewrite an invalid offset delta. The correction depends on the record's index in the batch, which changes when
    // other records are removed.
    if (delta === cursor.offsetDelta) output.addRange(from, cursor.at)
    else output.add(withOffsetDelta(cursor.bytes.subarray(from, cursor.at), delta))
    if (!hasValue) tombstones += 1
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs)
  }
  checkAllRecordsRead(cursor, records, bytes, at)
  const horizonMs = tombstones > 0 && deleteHorizonAt(bytes, at) === undefined ? deleteHorizonMs : undefined
  if (kept === records && horizonMs === undefined)
    return { batch: records === 0 ? undefined : whole, records, kept: records, tombstones }
  if (kept === 0) return { batch: undefined, records, kept: 0, tombstones }
  const head = headOf(bytes, at)
  header.putInt32(head, header.RECORD_COUNT_FIELD_POS, kept)
  if (appendTimeMs === undefined) header.putInt64(head, header.MAX_TIMESTAMP_FIELD_POS, maxTimestampMs)
  const stored = horizonMs === undefined ? output.join() : rebased(head, output.join(), horizonMs)
  const codec = codecOf(header.codecIdAt(bytes, at)) ?? 'none'
  const batch = assembleBatchWithCrc(head, compress(codec, stored))
  return { batch, records, kept, tombstones }
}

/** Collects records, with one view for each run of adjacent ones, because a view costs more than parsing a record. */
class KeptRecords {
  readonly #buffer: ArrayBufferLike
  readonly #byteOffset: number
  readonly #pieces: Uint8Array[] = []
  #from = 0
  #to = 0

  constructor(source: Uint8Array) {
    this.#buffer = source.buffer
    this.#byteOffset = source.byteOffset
  }

  addRange(from: number, to: number): void {
    if (from !== this.#to) this.#startRun(from)
    this.#to = to
  }

  add(record: Uint8Array): void {
    this.#startRun(0)
    this.#pieces.push(record)
  }

  join(): Uint8Array {
    this.#startRun(0)
    return Buffer.concat(this.#pieces)
  }

  #startRun(at: number): void {
    const length = this.#to - this.#from
    if (length > 0) this.#pieces.push(new Uint8Array(this.#buffer, this.#byteOffset + this.#from, length))
    this.#from = this.#to = at
  }
}

/**
 * Throws BadBatchError unless the cursor has ended without a fault, after as many records as the batch at `at`
 * declares.
 */
export function checkAllRecordsRead(cursor: RecordCursor, records: number, bytes: Uint8Array, at: number): void {
  if (cursor.fault === undefined && records === header.recordCountAt(bytes, at)) return
  const fault = cursor.fault ?? `it has ${records} records, but declares another count`
  throw new BadBatchError(`batch at offset ${header.baseOffsetAt(bytes, at)}: ${fault}`)
}

export function markerWithDeleteHorizon(bytes: Uint8Array, at: number, horizonMs: number): Uint8Array {
  const head = headOf(bytes, at)
  const record = bytes.subarray(at + head.length, at + header.batchBytesAt(bytes, at))
  return assembleBatchWithCrc(head, rebased(head, record, horizonMs))
}

/**
 * Returns the batch without its delete horizon, so that the next compaction sets a new one. The input is not modified.
 */
export function withoutDeleteHorizon(batch: Uint8Array): Uint8Array {
  if (deleteHorizonAt(batch, 0) === undefined) return batch
  const head = headOf(batch, 0)
  let stored = batch.subarray(head.length)
  try {
    const cursor = openRecordCursor(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)
    const from = cursor.at
    let firstMs: number | undefined
    let records = 0
    for (; cursor.next(); records++) firstMs ??= recordTimestamp(cursor, header.baseTimestampAt(batch, 0), batch, 0)
    checkAllRecordsRead(cursor, records, batch, 0)
    const moved = rebased(head, cursor.bytes.subarray(from), firstMs ?? header.NO_TIMESTAMP)
    stored = compress(codecOf(header.codecIdAt(batch, 0)) ?? 'none', moved)
  } catch (error) {
    // If the records can't be decoded, only the flag is cleared. The horizon stays as an ordinary base timestamp, which
    // changes no record's timestamp either.
    if (!(error instanceof BadBatchError)) throw error
  }
  header.putInt16(head, header.ATTRIBUTES_FIELD_POS, header.attributesAt(head, 0) & ~header.DELETE_HORIZON_BIT)
  return assembleBatchWithCrc(head, stored)
}

/** Copies the batch header. This avoids `slice`, which returns a view instead of a copy for a Buffer. */
function headOf(bytes: Uint8Array, at: number): Uint8Array {
  return new Uint8Array(bytes.subarray(at, at + header.BATCH_HEADER_BYTES))
}

/**
 * Replaces the base timestamp in `head` with the delete horizon, and returns the records with their timestamp deltas
 * adjusted to match.
 */
function rebased(head: Uint8Array, records: Uint8Array, horizonMs: number): Uint8Array {
  const moved: Uint8Array[] = []
  const cursor = new RecordCursor(records, 0, records.length, 'lenient')
  for (let from = 0; cursor.next(); from = cursor.at) {
    const delta = exactTimestamp(cursor, head, 0) - BigInt(horizonMs)
    moved.push(withTimestampDelta(records.subarray(from, cursor.at), BigInt.asIntN(64, delta)))
  }
  header.putInt64(head, header.BASE_TIMESTAMP_FIELD_POS, horizonMs)
  const attributes = header.attributesAt(head, 0) | header.DELETE_HORIZON_BIT
  header.putInt16(head, header.ATTRIBUTES_FIELD_POS, attributes)
  return Buffer.concat(moved)
}

/**
 * The position of a record's timestamp delta. The layout is length, attributes, timestamp delta, offset delta, and the
 * rest.
 */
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
