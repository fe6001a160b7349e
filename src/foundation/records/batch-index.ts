// Random access to the records of one batch, which is decompressed once. A share partition that orders by key needs
// each record's key, and delivers a few scattered records of a batch at a time.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import * as header from './batch-header.ts'
import { UNCOMPRESSED_BYTES_MAX } from './codecs.ts'
import { digestKey, KEY_DIGEST_WORDS } from './key-digest.ts'
import { BadBatchError, openRecordCursor } from './read.ts'
import { RecordCursor } from './record-cursor.ts'
import { sealExcerpt } from './excerpt.ts'

const RECORD_BYTES_MIN = 7
const digest = new Int32Array(KEY_DIGEST_WORDS)
const digestUnits = new Uint16Array(digest.buffer)

export class BatchIndex {
  /** The batch without compression. Only its records, and its header apart from the CRC, are valid. */
  readonly batch: Uint8Array
  /** The memory that the index takes beside the stored batch. */
  readonly bytes: number
  readonly #baseOffset: number
  /** These have an entry for each record. `#starts` also has the end of the last one. */
  readonly #deltas: Int32Array
  readonly #starts: Int32Array

  private constructor(batch: Uint8Array, copiedBytes: number, deltas: Int32Array, starts: Int32Array) {
    this.batch = batch
    this.bytes = copiedBytes + deltas.byteLength + starts.byteLength
    this.#baseOffset = header.baseOffsetAt(batch, 0)
    this.#deltas = deltas
    this.#starts = starts
  }

  /** Undefined if the batch is malformed, has offsets that don't ascend, or decompresses to more than 64 MiB. */
  static of(bytes: Uint8Array, at: number): BatchIndex | undefined {
    const batch = uncompressedBatch(bytes, at)
    const count = header.recordCountAt(bytes, at)
    if (batch === undefined || count < 0 || count * RECORD_BYTES_MIN > batch.length) return undefined
    const [deltas, starts] = [new Int32Array(count), new Int32Array(count + 1)]
    const cursor = new RecordCursor(batch, header.BATCH_HEADER_BYTES, batch.length, 'lenient')
    for (let i = 0, previous = -1; i < count; i++) {
      starts[i] = cursor.at
      if (!cursor.next() || cursor.offsetDelta <= previous) return undefined
      previous = deltas[i] = cursor.offsetDelta
    }
    starts[count] = cursor.at
    if (cursor.at !== batch.length || (deltas.at(-1) ?? 0) > header.lastOffsetDeltaAt(bytes, at)) return undefined
    return new BatchIndex(batch, header.codecIdAt(bytes, at) === 0 ? 0 : batch.length, deltas, starts)
  }

  /** A digest of the key at this offset, which must hold a record. Null if the record has no key. */
  keyAt(offset: number): string | null {
    const i = this.#indexOf(offset)
    const cursor = new RecordCursor(this.batch, this.#starts[i]!, this.#starts[i + 1]!, 'lenient')
    cursor.next()
    if (cursor.keyBytes < 0) return null
    digestKey(this.batch, digest, cursor.keyAt, cursor.keyBytes)
    return String.fromCharCode.apply(null, digestUnits as unknown as number[])
  }

  /**
   * An uncompressed batch of the records at these ascending offsets, in the form of `excerpt.ts`. Undefined unless it
   * is smaller than `bytesBound`.
   */
  excerpt(offsets: readonly number[], bytesBound: number): Uint8Array | undefined {
    const records = offsets.map((offset) => {
      const i = this.#indexOf(offset)
      return this.batch.subarray(this.#starts[i], this.#starts[i + 1])
    })
    const bytes = records.reduce((sum, { length }) => sum + length, header.BATCH_HEADER_BYTES)
    if (bytes >= bytesBound) return undefined
    const excerpt = Buffer.concat([this.batch.subarray(0, header.BATCH_HEADER_BYTES), ...records], bytes)
    return sealExcerpt(excerpt, records.length)
  }

  #indexOf(offset: number): number {
    const [deltas, delta] = [this.#deltas, offset - this.#baseOffset]
    return deltas[delta] === delta ? delta : binarySearchBoundary(deltas.length, (i) => deltas[i]! < delta)
  }
}

function uncompressedBatch(bytes: Uint8Array, at: number): Uint8Array | undefined {
  let payload: Uint8Array
  try {
    payload = openRecordCursor(bytes, at, UNCOMPRESSED_BYTES_MAX).bytes
  } catch (error) {
    if (error instanceof BadBatchError) return undefined
    throw error
  }
  if (header.codecIdAt(bytes, at) === 0) return bytes.subarray(at, at + header.batchBytesAt(bytes, at))
  const batch = Buffer.concat([bytes.subarray(at, at + header.BATCH_HEADER_BYTES), payload])
  batch[header.ATTRIBUTES_FIELD_POS + 1]! &= ~header.CODEC_MASK
  header.putInt32(batch, header.BATCH_LENGTH_FIELD_POS, batch.length - header.BATCH_LENGTH_OVERHEAD)
  return batch
}
