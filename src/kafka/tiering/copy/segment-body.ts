// The request body that uploads a range of a log to tiered storage. It is exactly the bytes of the record batches, read
// from the log in pieces of about 2 MiB while they are sent. The first pass also builds the indexes, and finds the
// timestamps for the manifest.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { ByteRange, ObjectBody } from '#foundation/objects/object-store.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { baseOffsetAt, batchPositionsIn, type BatchSummary, summarizeBatch } from '#foundation/records/batch-header.ts'
import { SegmentIndex } from '#log/storage/indexes/segment-index.ts'
import { INDEX_INTERVAL_BYTES } from '../segment-extras.ts'

const READ_BYTES = 2 * 1024 * 1024

/** Thrown when the log no longer matches the range being uploaded, because its segments have changed. */
export class LogChanged extends Error {
  override readonly name = 'LogChanged'
}

/** Complete batches read from the log, and their byte position in the object. */
interface SentPiece {
  readonly position: number
  readonly bytes: number
  readonly chunks: readonly Uint8Array[]
  readonly next: Offset
}

export interface SegmentUploadRange {
  /** The base offset of the first batch. */
  readonly from: Offset
  /**
   * The offset to start reading the log at. It differs from `from` if the log start offset lies inside the first batch.
   */
  readonly readFrom: Offset
  /** Exclusive, and always on a batch boundary. */
  readonly to: Offset
  /** The total size of the range's batches. */
  readonly bytes: number
}

export class SegmentUploadBody implements ObjectBody {
  readonly bytes: number
  readonly index: SegmentIndex
  firstTimestampMs = -1
  maxTimestampMs = -1
  readonly #log: Pick<ReplicatedLog, 'id' | 'read'>
  readonly #range: SegmentUploadRange
  readonly #pace: (bytes: number) => Promise<void>
  /** The positions at which reads started, ascending. A retried upload part resumes from one of them. */
  readonly #reads: { readonly position: number; readonly from: Offset }[]
  #piece: SentPiece

  /** `pace` is awaited with the number of bytes after each read, and throws to cancel the upload. */
  constructor(
    log: Pick<ReplicatedLog, 'id' | 'read'>,
    range: SegmentUploadRange,
    pace: (bytes: number) => Promise<void>,
  ) {
    this.#log = log
    this.#range = range
    this.#pace = pace
    this.bytes = range.bytes
    this.index = new SegmentIndex(range.from, INDEX_INTERVAL_BYTES)
    this.#reads = [{ position: 0, from: range.readFrom }]
    this.#piece = { position: 0, bytes: 0, chunks: [], next: range.readFrom }
  }

  async read({ from, to }: ByteRange): Promise<readonly Uint8Array[]> {
    const parts: Uint8Array[] = []
    let at = from
    while (at < to) {
      const { position, bytes, chunks } = this.#piece
      if (at < position || at >= position + bytes) {
        await this.#readPiece(at)
        continue
      }
      let chunkAt = position
      for (const chunk of chunks) {
        const part = chunk.subarray(Math.max(0, at - chunkAt), Math.max(0, to - chunkAt))
        if (part.length > 0) parts.push(part)
        at += part.length
        chunkAt += chunk.length
      }
    }
    return parts
  }

  /**
   * Reads the next chunk of the log. After a seek, resumes instead from the last recorded read position at or before
   * `at`.
   */
  async #readPiece(at: number): Promise<void> {
    const goesOn = { position: this.#piece.position + this.#piece.bytes, from: this.#piece.next }
    const known = this.#reads.findLast(({ position }) => position <= at)!
    const begin = goesOn.position <= at && goesOn.position >= known.position ? goesOn : known
    const { to } = this.#range
    const read = await this.#log.read({ from: begin.from, below: to, maxBytes: READ_BYTES })
    // Charge the rate limiter only for the first read of these bytes, not for a second read after a checksum pass or
    // for a retry.
    await this.#pace(begin.position >= this.index.coveredTo ? read.bytes : 0)
    const end = begin.position + read.bytes
    if (read.bytes === 0 || end > this.bytes || (read.next === to) !== (end === this.bytes)) {
      const found = `${end} bytes up to ${read.next}`
      throw new LogChanged(`${this.#log.id}: ${found}, not ${this.bytes} up to ${to}`)
    }
    this.#piece = { ...begin, bytes: read.bytes, chunks: read.chunks, next: read.next }
    if (begin.position > this.#reads.at(-1)!.position) this.#reads.push(begin)
    this.#take(read.chunks, begin)
  }

  #take(chunks: readonly Uint8Array[], begin: { readonly position: number; readonly from: Offset }): void {
    let position = begin.position
    let expected = position === 0 ? this.#range.from : begin.from
    for (const chunk of chunks) {
      for (const at of batchPositionsIn(chunk)) {
        const batch = summarizeBatch(chunk, at)
        if (batch.baseOffset !== expected) {
          throw new LogChanged(`${this.#log.id}: a batch at ${batch.baseOffset}, not ${expected}`)
        }
        if (position === this.index.coveredTo) this.#see(batch, position)
        position += batch.bytes
        expected = asOffset(batch.lastOffset + 1)
      }
    }
  }

  #see(batch: BatchSummary, position: number): void {
    if (position === 0) this.firstTimestampMs = batch.maxTimestampMs
    this.maxTimestampMs = Math.max(this.maxTimestampMs, batch.maxTimestampMs)
    this.index.add(batch, position)
  }
}

/** Reads a range once to find its size and first offset. If it starts inside a batch, the whole batch is included. */
export async function measureUploadRange(
  log: Pick<ReplicatedLog, 'read'>,
  range: Pick<SegmentUploadRange, 'readFrom' | 'to'>,
  pace: (bytes: number) => Promise<void>,
): Promise<SegmentUploadRange> {
  let first: Offset | undefined
  let bytes = 0
  for (let at = range.readFrom; at < range.to;) {
    const read = await log.read({ from: at, below: range.to, maxBytes: READ_BYTES })
    await pace(read.bytes)
    const [chunk] = read.chunks
    if (chunk === undefined) throw new LogChanged(`nothing to read at ${at}`)
    first ??= baseOffsetAt(chunk, 0)
    bytes += read.bytes
    at = read.next
    read.release?.()
  }
  return { from: first ?? range.readFrom, ...range, bytes }
}
