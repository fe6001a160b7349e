// Reads the records of batches, for the client's consumer, for state machines that replay their log, and for dumps.
// Batches copied by a cluster link are not validated, so the reader accepts every batch that Kafka's reader accepts
// (see repair.ts).

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from './batch-header.ts'
import {
  codecOf,
  decompressWithLenientFallback,
  STORED_UNCOMPRESSED_BYTES_MAX,
  UNCOMPRESSED_BYTES_MAX,
} from './codecs.ts'
import { RecordCursor, type RecordHeader } from './record-cursor.ts'
import { appendTimeAt, exactTimestamp, recordTimestamp } from './timestamps.ts'

/** A decoded record. Its key, value and headers are views of the batch or of its decompressed payload. */
export interface LogRecord {
  readonly offset: Offset
  /**
   * Milliseconds since 1970, clamped to the safe integers, or -1 if there is none. In a LogAppendTime batch, it is the
   * broker's append time.
   */
  readonly timestampMs: number
  /** The exact timestamp, present only if `timestampMs` had to be clamped. */
  readonly exactTimestamp?: bigint
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

/** A stored batch is corrupt or has an unsupported format. */
export class BadBatchError extends Error {
  override readonly name = 'BadBatchError'
}

export class TooManyPartsError extends Error {
  override readonly name = 'TooManyPartsError'
}

const NO_HEADERS: readonly RecordHeader[] = []

/**
 * Yields the records of the batch at `at`, checking all bounds but not the CRC. Throws BadBatchError up front for a bad
 * header or compressed payload, and otherwise on reaching a bad record. Throws TooManyPartsError rather than decode
 * more than `partsMax` records and headers.
 */
export function recordsOf(
  bytes: Uint8Array,
  at: number,
  maxBytes = UNCOMPRESSED_BYTES_MAX,
  partsMax = Infinity,
): Generator<LogRecord, void, void> {
  return readRecords(bytes, at, { maxBytes, partsMax, withHeaders: true })
}

/**
 * Like `recordsOf`, but does not decode headers. The broker uses this for its own log scans, because a small compressed
 * batch can contain enough headers to exhaust the heap.
 */
export function recordsWithoutHeaders(
  bytes: Uint8Array,
  at: number,
): Generator<Omit<LogRecord, 'headers'>, void, void> {
  const maxBytes = STORED_UNCOMPRESSED_BYTES_MAX
  return readRecords(bytes, at, { maxBytes, partsMax: Infinity, withHeaders: false })
}

/** Like `recordsOf`, but decodes only the records that `selects` accepts, so that the others cost no memory. */
export function selectedRecordsOf(
  bytes: Uint8Array,
  at: number,
  selects: (offset: number, headerCount: number) => boolean,
): Generator<LogRecord, void, void> {
  return readRecords(bytes, at, { maxBytes: UNCOMPRESSED_BYTES_MAX, partsMax: Infinity, withHeaders: true, selects })
}

interface ReadOptions {
  readonly selects?: (offset: number, headerCount: number) => boolean
  readonly maxBytes: number
  readonly partsMax: number
  readonly withHeaders: boolean
}

function* readRecords(
  bytes: Uint8Array,
  at: number,
  { maxBytes, partsMax, withHeaders, selects }: ReadOptions,
): Generator<LogRecord, void, void> {
  const reader = new RecordReader(bytes, at, maxBytes, partsMax)
  while (reader.next()) if (selects?.(reader.offset, reader.headerCount) !== false) yield reader.record(withHeaders)
}

/** Walks over the records of one batch, and decodes only those that are asked for. It throws what `recordsOf` does. */
export class RecordReader {
  /** The offset of the current record. -1 before the first and after the last. */
  offset = -1
  /** The memory that the reader and its records hold beside the batch. */
  readonly decompressedBytes: number
  readonly #bytes: Uint8Array
  readonly #at: number
  readonly #cursor: RecordCursor
  readonly #baseOffset: number
  readonly #baseTimestampMs: number
  readonly #appendTimeMs: number | undefined
  readonly #declaredCount: number
  readonly #lastOffsetDelta: number
  #count = 0
  #recordAt = -1

  constructor(bytes: Uint8Array, at: number, maxBytes = UNCOMPRESSED_BYTES_MAX, partsMax = Infinity) {
    const cursor = openRecordCursor(bytes, at, maxBytes)
    this.#bytes = bytes
    this.#at = at
    this.#cursor = cursor
    this.#baseOffset = header.baseOffsetAt(bytes, at)
    this.#baseTimestampMs = header.baseTimestampAt(bytes, at)
    this.#appendTimeMs = appendTimeAt(bytes, at)
    this.#declaredCount = header.recordCountAt(bytes, at)
    this.#lastOffsetDelta = header.lastOffsetDeltaAt(bytes, at)
    this.decompressedBytes = cursor.bytes === bytes ? 0 : cursor.bytes.length
    if (!Number.isSafeInteger(this.#baseOffset) || !Number.isSafeInteger(header.nextOffsetAt(bytes, at))) {
      const exact = header.bigInt64At(bytes, at + header.BASE_OFFSET_FIELD_POS)
      throw new BadBatchError(`the batch at offset ${exact} lies beyond offset 2^53, the limit of Chronik`)
    }
    if (hasMoreParts(cursor, partsMax)) {
      throw new TooManyPartsError(
        `the batch at offset ${this.#baseOffset} has more than ${partsMax} records and headers`,
      )
    }
  }

  get headerCount(): number {
    return this.#cursor.headerCount
  }

  /** The current record's key, value and headers, as positions in the payload. Do not move it. */
  get cursor(): RecordCursor {
    return this.#cursor
  }

  get timestampMs(): number {
    return this.#appendTimeMs ?? recordTimestamp(this.#cursor, this.#baseTimestampMs, this.#bytes, this.#at)
  }

  /** The current record's index in the batch. */
  get index(): number {
    return this.#count - 1
  }

  /** The current record's position in the payload. */
  get recordAt(): number {
    return this.#recordAt
  }

  /** Moves to a record that was current before. */
  revisit(record: Pick<RecordReader, 'offset' | 'index' | 'recordAt'>): void {
    if (record.recordAt === this.#recordAt) return
    this.offset = record.offset
    this.#count = record.index + 1
    this.#cursor.at = this.#recordAt = record.recordAt
    this.#cursor.fault = undefined
    this.#cursor.next()
  }

  /** Moves to the next record. Returns false at the end of the batch. */
  next(): boolean {
    const cursor = this.#cursor
    const baseOffset = this.#baseOffset
    this.#recordAt = cursor.at
    if (cursor.next()) {
      const previous = this.#count === 0 ? -1 : this.offset - baseOffset
      const following = this.#declaredCount - ++this.#count
      this.offset = baseOffset + clampOffsetDelta(cursor.offsetDelta, previous, following, this.#lastOffsetDelta)
      return true
    }
    this.offset = -1
    if (cursor.fault !== undefined) {
      throw new BadBatchError(`batch at offset ${baseOffset}, record ${this.#count}: ${cursor.fault}`)
    }
    if (this.#count === this.#declaredCount) return false
    throw new BadBatchError(
      `the batch at offset ${baseOffset} has ${this.#count} records, but declares ${this.#declaredCount}`,
    )
  }

  /** Moves forward, if at all, until the current record has `offset` or a later one. Returns false if there is none. */
  seek(offset: number): boolean {
    while (this.offset < offset) if (!this.next()) return false
    return true
  }

  /** Decodes the current record. */
  record(withHeaders = true): LogRecord {
    const cursor = this.#cursor
    const record = {
      offset: asOffset(this.offset),
      timestampMs: this.timestampMs,
      key: partAt(cursor.bytes, cursor.keyAt, cursor.keyBytes),
      value: partAt(cursor.bytes, cursor.valueAt, cursor.valueBytes),
      headers: withHeaders && cursor.headerCount > 0 ? cursor.headers() : NO_HEADERS,
    }
    const mayBeClamped = Math.abs(record.timestampMs) === Number.MAX_SAFE_INTEGER
    return mayBeClamped ? withExactTimestamp(record, cursor, this.#bytes, this.#at) : record
  }
}

/** Whether more than `partsMax` records and headers follow the cursor, which does not move. */
function hasMoreParts({ bytes, at, remainingBytes }: RecordCursor, partsMax: number): boolean {
  // Each takes at least two bytes.
  if (remainingBytes / 2 <= partsMax) return false
  const cursor = new RecordCursor(bytes, at, at + remainingBytes, 'lenient')
  let parts = 0
  while (parts <= partsMax && cursor.next()) parts += 1 + cursor.headerCount
  return parts > partsMax
}

/**
 * Returns the offset delta of the cursor's record, clamped so that deltas ascend and stay within the batch. Kafka can
 * store batches with invalid deltas, which would make compaction keep the wrong record and consumers skip records.
 * `index` is the record's index in the batch at `at`, and `previous` is the result for the preceding record, or -1.
 */
export function clampRecordOffsetDelta(
  cursor: RecordCursor,
  index: number,
  previous: number,
  bytes: Uint8Array,
  at: number,
): number {
  const following = header.recordCountAt(bytes, at) - 1 - index
  return clampOffsetDelta(cursor.offsetDelta, previous, following, header.lastOffsetDeltaAt(bytes, at))
}

/** `following` is the number of records after this one. */
function clampOffsetDelta(delta: number, previous: number, following: number, lastDelta: number): number {
  return Math.min(Math.max(delta, previous + 1), Math.max(0, lastDelta - Math.max(0, following)))
}

function withExactTimestamp(record: LogRecord, cursor: RecordCursor, bytes: Uint8Array, at: number): LogRecord {
  const exact = header.isLogAppendTimeAt(bytes, at)
    ? header.bigInt64At(bytes, at + header.MAX_TIMESTAMP_FIELD_POS)
    : exactTimestamp(cursor, bytes, at)
  return exact === BigInt(record.timestampMs) ? record : { ...record, exactTimestamp: exact }
}

/** Yields the records of concatenated batches, skipping control batches. Throws BadBatchError like `recordsOf`. */
export function* dataRecordsIn(bytes: Uint8Array): Generator<LogRecord, void, void> {
  for (const at of header.batchPositionsIn(bytes)) {
    if (!header.isControlAt(bytes, at)) yield* recordsOf(bytes, at)
  }
}

/** The records decompress to more than the caller allows. */
export class OversizedBatchError extends BadBatchError {}

/** A cursor over the batch's records, decompressed if need be. Throws BadBatchError. */
export function openRecordCursor(bytes: Uint8Array, at: number, maxBytes: number): RecordCursor {
  const length = header.completeBatchSizeAt(bytes, at)
  if (length === undefined || header.magicAt(bytes, at) !== header.MAGIC_V2) {
    throw new BadBatchError(`there is no complete v2 record batch at byte ${at}`)
  }
  const codec = codecOf(header.codecIdAt(bytes, at))
  if (codec === undefined)
    throw new BadBatchError(`the batch has the unknown compression codec ${header.codecIdAt(bytes, at)}`)
  const from = at + header.BATCH_HEADER_BYTES
  if (codec === 'none') return new RecordCursor(bytes, from, at + length, 'lenient')
  const payload = decompressWithLenientFallback(codec, bytes.subarray(from, at + length), maxBytes)
  if (payload.kind === 'too-large') throw new OversizedBatchError(payload.message)
  if (payload.kind !== 'ok') throw new BadBatchError(payload.message)
  return new RecordCursor(payload.bytes, 0, payload.bytes.length, 'lenient')
}

/** A record's key or value, whose length is -1 if it is null. */
export function partAt(bytes: Uint8Array, at: number, length: number): Uint8Array | null {
  return length < 0 ? null : bytes.subarray(at, at + length)
}
