// A reference to one record of a fetched batch. Pages and tails select and order references, and write each record's
// JSON straight from the batch. Only filters and decoders need the record as an object.

import { BATCH_RECORDS_AND_HEADERS_MAX, codecIdAt } from '#foundation/records/batch-header.ts'
import { type Codec, codecOf } from '#foundation/records/codecs.ts'
import { type LogRecord, RecordReader } from '#foundation/records/read.ts'
import type { RecordCursor } from '#foundation/records/record-cursor.ts'

/** A batch that is decompressed. The references to its records share its reader, and move it whenever they use it. */
export interface OpenedBatch {
  readonly partition: number
  readonly compression: Codec
  readonly bytes: Uint8Array
  readonly reader: RecordReader
}

export class RecordRef {
  readonly batch: OpenedBatch
  readonly offset: number
  readonly timestampMs: number
  readonly index: number
  readonly recordAt: number
  readonly headerCount: number
  /** The bytes of the key, the value and the headers. */
  readonly contentBytes: number

  /** The batch's first record from `offset` on, if it has one. Throws BadBatchError and TooManyPartsError. */
  static firstIn(bytes: Uint8Array, partition: number, offset: number): RecordRef | undefined {
    const reader = new RecordReader(bytes, 0, undefined, BATCH_RECORDS_AND_HEADERS_MAX)
    if (!reader.seek(offset)) return undefined
    return new RecordRef({ partition, compression: codecOf(codecIdAt(bytes, 0)) ?? 'none', bytes, reader })
  }

  private constructor(batch: OpenedBatch) {
    const { reader } = batch
    const { cursor } = reader
    this.batch = batch
    this.offset = reader.offset
    this.timestampMs = reader.timestampMs
    this.index = reader.index
    this.recordAt = reader.recordAt
    this.headerCount = cursor.headerCount
    const headerBytes = cursor.headerCount === 0 ? 0 : headerBytesAt(cursor)
    this.contentBytes = Math.max(0, cursor.keyBytes) + Math.max(0, cursor.valueBytes) + headerBytes
  }

  get partition(): number {
    return this.batch.partition
  }

  /** The next record of the same batch. Throws BadBatchError. */
  next(): RecordRef | undefined {
    return this.reader().next() ? new RecordRef(this.batch) : undefined
  }

  decode(): LogRecord {
    return this.reader().record()
  }

  /** A reader that stands at this record until another reference into the batch is used. */
  reader(): RecordReader {
    const { reader } = this.batch
    reader.revisit(this)
    return reader
  }
}

function headerBytesAt(cursor: RecordCursor): number {
  let bytes = 0
  cursor.visitHeaders((_, length) => (bytes += Math.max(0, length)))
  return bytes
}
