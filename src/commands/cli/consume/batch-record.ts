// A record whose key and value stay in their batch. A view of some bytes costs more than printing them, so `consume`
// makes one only when a condition or a decoder asks for it.

import type { Offset } from '#foundation/base/brand.ts'
import { partAt, RecordReader } from '#foundation/records/read.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import type { RecordPart } from '#foundation/schemas/records/decoder.ts'
import type { ConsumedBatch, ConsumedRecord } from '#clients/client/consumer/fetched-batch.ts'

export interface PartRange {
  readonly bytes: Uint8Array
  readonly from: number
  readonly to: number
}

const NO_HEADERS: readonly RecordHeader[] = []

/** A spread copies neither the key nor the value. */
class BatchRecord implements ConsumedRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: Offset
  readonly timestampMs: number
  readonly headers: readonly RecordHeader[]
  readonly #payload: Uint8Array
  readonly #keyAt: number
  readonly #keyBytes: number
  readonly #valueAt: number
  readonly #valueBytes: number

  constructor({ topic, partition }: ConsumedBatch, { offset, timestampMs, cursor }: RecordReader) {
    this.topic = topic
    this.partition = partition
    this.offset = offset as Offset
    this.timestampMs = timestampMs
    this.headers = cursor.headerCount === 0 ? NO_HEADERS : cursor.headers()
    this.#payload = cursor.bytes
    this.#keyAt = cursor.keyAt
    this.#keyBytes = cursor.keyBytes
    this.#valueAt = cursor.valueAt
    this.#valueBytes = cursor.valueBytes
  }

  get key(): Uint8Array | null {
    return partAt(this.#payload, this.#keyAt, this.#keyBytes)
  }

  get value(): Uint8Array | null {
    return partAt(this.#payload, this.#valueAt, this.#valueBytes)
  }

  rangeOf(part: RecordPart): PartRange | null {
    const from = part === 'key' ? this.#keyAt : this.#valueAt
    const length = part === 'key' ? this.#keyBytes : this.#valueBytes
    return length < 0 ? null : { bytes: this.#payload, from, to: from + length }
  }
}

/** Where a record's key or value is, or null if it has none. */
export function rangeOfPart(record: ConsumedRecord, part: RecordPart): PartRange | null {
  if (record instanceof BatchRecord) return record.rangeOf(part)
  const bytes = record[part]
  return bytes && { bytes, from: 0, to: bytes.length }
}

/** Calls `visit` for the batch's records until it returns false. Throws BadBatchError. */
export function visitBatchRecords(batch: ConsumedBatch, visit: (record: ConsumedRecord) => boolean): void {
  const reader = new RecordReader(batch.bytes, 0)
  for (let hasRecord = reader.seek(batch.fromOffset); hasRecord; hasRecord = reader.next()) {
    const record = new BatchRecord(batch, reader)
    // Only the reader's own record has a timestamp beyond the safe integers exactly.
    const isClamped = Math.abs(record.timestampMs) === Number.MAX_SAFE_INTEGER
    if (!visit(isClamped ? { ...reader.record(), topic: batch.topic, partition: batch.partition } : record)) return
  }
}
