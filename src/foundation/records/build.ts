// Builds v2 record batches, for the client's producer and for the broker's own records (committed offsets, metadata,
// transaction markers, voter changes). A new batch has base offset 0 and leader epoch -1, as a producer sends it; the
// log stamps both. The layout is Kafka's `DefaultRecordBatch` and `DefaultRecord`.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import * as header from './batch-header.ts'
import { codecId, compress, type Codec } from './codecs.ts'
import type { RecordHeader } from './record-cursor.ts'
import { putVarint, putVarlong, varintBytes, varlongBytes } from './varint.ts'

export interface RecordToAppend {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  /** Milliseconds since 1970. */
  readonly timestampMs: number
  readonly headers?: readonly RecordHeader[] | undefined
}

export interface BatchOptions {
  readonly codec?: Codec
  /** As in Kafka's `compression.gzip.level` and `compression.zstd.level`. */
  readonly level?: number
  readonly producer?: ProducerHeaderFields
  readonly transactional?: boolean
  readonly control?: boolean
}

/** The batch header fields that identify an idempotent producer and its sequence. */
export interface ProducerHeaderFields {
  readonly producerId: number
  readonly producerEpoch: number
  /** The sequence of the batch's first record. */
  readonly baseSequence: number
}

const FIRST_CAPACITY_BYTES = 1024
/** A buffer that is at least this full becomes the batch, unused end included. */
const KEPT_FILL_MIN = 0.9
const NO_HEADERS: readonly RecordHeader[] = []

export class BatchBuilder {
  #bytes: Uint8Array
  #end = header.BATCH_HEADER_BYTES
  #count = 0
  #baseTimestampMs = 0
  #maxTimestampMs = header.NO_TIMESTAMP

  /** `expectedBytes` saves growing the buffer. */
  constructor(expectedBytes = 0) {
    this.#bytes = allocate(Math.max(FIRST_CAPACITY_BYTES, expectedBytes))
  }

  get count(): number {
    return this.#count
  }

  /** The current uncompressed size of the batch, including the header. */
  get bytes(): number {
    return this.#end
  }

  /** Returns how much `bytes` would grow if this record were appended next. */
  sizeOf(record: RecordToAppend): number {
    const body = this.#bodyBytes(record)
    return varintBytes(body) + body
  }

  /** Returns false, and appends nothing, if the batch has a record and would grow beyond `bytesMax`. */
  append(record: RecordToAppend, bytesMax = Infinity): boolean {
    assert(Number.isSafeInteger(record.timestampMs), () => `timestamp ${record.timestampMs}`)
    if (this.#count === 0) this.#baseTimestampMs = record.timestampMs
    const body = this.#bodyBytes(record)
    const end = this.#end + varintBytes(body) + body
    if (end > bytesMax && this.#count > 0) return false
    if (end > this.#bytes.length) this.#grow(Math.max(end, Math.min(bytesMax, 2 * this.#bytes.length)))
    const bytes = this.#bytes
    let at = putVarint(bytes, this.#end, body)
    bytes[at++] = 0
    at = putVarlong(bytes, at, record.timestampMs - this.#baseTimestampMs)
    at = putVarint(bytes, at, this.#count)
    at = putNullable(bytes, at, record.key)
    at = putNullable(bytes, at, record.value)
    const headers = record.headers ?? NO_HEADERS
    at = putVarint(bytes, at, headers.length)
    for (const { key, value } of headers) {
      at = putNullable(bytes, at, key)
      at = putNullable(bytes, at, value)
    }
    this.#end = at
    this.#count++
    this.#maxTimestampMs = Math.max(this.#maxTimestampMs, record.timestampMs)
    return true
  }

  /** Returns the finished batch. At least one record must have been appended, and the builder must not be reused. */
  build(options: BatchOptions = {}): Uint8Array {
    assert(this.#count > 0, 'a batch without records')
    const codec = options.codec ?? 'none'
    const head = this.#bytes.subarray(0, header.BATCH_HEADER_BYTES)
    const producer = options.producer
    header.putInt64(head, header.BASE_OFFSET_FIELD_POS, 0)
    header.putInt32(head, header.LEADER_EPOCH_FIELD_POS, -1)
    head[header.MAGIC_FIELD_POS] = header.MAGIC_V2
    header.putInt16(head, header.ATTRIBUTES_FIELD_POS, attributesOf(codec, options))
    header.putInt32(head, header.LAST_OFFSET_DELTA_FIELD_POS, this.#count - 1)
    header.putInt64(head, header.BASE_TIMESTAMP_FIELD_POS, this.#baseTimestampMs)
    header.putInt64(head, header.MAX_TIMESTAMP_FIELD_POS, this.#maxTimestampMs)
    header.putInt64(head, header.PRODUCER_ID_FIELD_POS, producer?.producerId ?? header.NO_PRODUCER_ID)
    header.putInt16(head, header.PRODUCER_EPOCH_FIELD_POS, producer?.producerEpoch ?? header.NO_PRODUCER_EPOCH)
    header.putInt32(head, header.BASE_SEQUENCE_FIELD_POS, producer?.baseSequence ?? header.NO_SEQUENCE)
    header.putInt32(head, header.RECORD_COUNT_FIELD_POS, this.#count)
    const isWorthCopying = this.#end < this.#bytes.length * KEPT_FILL_MIN
    if (codec === 'none' && !isWorthCopying) return withLengthAndCrc(this.#bytes.subarray(0, this.#end))
    const payload = this.#bytes.subarray(header.BATCH_HEADER_BYTES, this.#end)
    return assembleBatchWithCrc(head, compress(codec, payload, options.level))
  }

  #bodyBytes(record: RecordToAppend): number {
    const delta = this.#count === 0 ? 0 : record.timestampMs - this.#baseTimestampMs
    const headers = record.headers ?? NO_HEADERS
    let total = 1 + varlongBytes(delta) + varintBytes(this.#count) + varintBytes(headers.length)
    total += nullableBytes(record.key) + nullableBytes(record.value)
    for (const { key, value } of headers) total += nullableBytes(key) + nullableBytes(value)
    return total
  }

  #grow(capacity: number): void {
    const grown = allocate(capacity)
    grown.set(this.#bytes.subarray(0, this.#end))
    this.#bytes = grown
  }
}

/** Builds one batch from `records`, which must not be empty. */
export function buildBatch(records: readonly RecordToAppend[], options: BatchOptions = {}): Uint8Array {
  const builder = new BatchBuilder()
  for (const record of records) builder.append(record)
  return builder.build(options)
}

export function assembleBatchWithCrc(head: Uint8Array, payload: Uint8Array): Uint8Array {
  const batch = new Uint8Array(header.BATCH_HEADER_BYTES + payload.length)
  batch.set(head)
  batch.set(payload, header.BATCH_HEADER_BYTES)
  return withLengthAndCrc(batch)
}

/** The bytes are not zeroed, because a batch shows only those that were written. */
const allocate = (bytes: number): Uint8Array => new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer)

function withLengthAndCrc(batch: Uint8Array): Uint8Array {
  header.putInt32(batch, header.BATCH_LENGTH_FIELD_POS, batch.length - header.BATCH_LENGTH_OVERHEAD)
  header.putInt32(batch, header.CRC_FIELD_POS, crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS)))
  return batch
}

function attributesOf(codec: Codec, options: BatchOptions): number {
  let attributes = codecId(codec)
  if (options.transactional === true) attributes |= header.TRANSACTIONAL_BIT
  if (options.control === true) attributes |= header.CONTROL_BIT
  return attributes
}

function nullableBytes(value: Uint8Array | null): number {
  return value === null ? 1 : varintBytes(value.length) + value.length
}

function putNullable(bytes: Uint8Array, at: number, value: Uint8Array | null): number {
  if (value === null) return putVarint(bytes, at, -1)
  const start = putVarint(bytes, at, value.length)
  bytes.set(value, start)
  return start + value.length
}
