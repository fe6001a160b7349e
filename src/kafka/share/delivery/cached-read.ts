// One read of a partition's log, from which several consumers are served without copying. Its memory is freed once the
// cache and every response have released it.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import * as header from '#foundation/records/batch-header.ts'
import type { BatchIndex } from '#foundation/records/batch-index.ts'
import { type BatchPosition, excerptOfBatch } from '#foundation/records/excerpt.ts'
import { BadBatchError, recordsWithoutHeaders } from '#foundation/records/read.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import type { ShareReadResult } from '../ports.ts'
import { type OffsetSpan, spanSize } from '../state/share-state.ts'
import type { JobSpan } from './job-spans.ts'

/** A record batch, together with any offset gap that precedes it. */
export interface CachedBatch extends OffsetSpan {
  readonly read: CachedRead
  /** The offsets that hold deliverable records. Empty for transaction markers, aborted batches and empty batches. */
  readonly spans: readonly OffsetSpan[]
  /** The base offset of a transaction marker or an aborted batch. Otherwise Infinity. */
  readonly undeliverableFrom: number
  readonly chunk: Uint8Array
  readonly at: number
  readonly bytes: number
  /** Where the latest excerpt of the batch ended, so that the next one need not search from the start. */
  resume?: BatchPosition
  /** Only in a job queue: `spans`, split by the retry options in the records' headers. Computed on first use. */
  jobSpans?: readonly JobSpan[]
}

const NO_BYTES = new Uint8Array(0)
/** A smaller batch is cheaper to send whole than to cut. */
const EXCERPT_BATCH_BYTES_MIN = 2048

export class CachedRead {
  readonly firstOffset: number
  readonly nextOffset: number
  readonly bytes: number
  /** The batches that `ShareReadCache.indexOf` has indexed, and the memory of that. */
  readonly indexes = new Map<CachedBatch, BatchIndex | undefined>()
  indexBytes = 0
  /** Contiguous, from `firstOffset` to `nextOffset`. */
  readonly #batches: CachedBatch[] = []
  readonly #release: (() => void) | undefined
  #holders = 1

  /** `records` must end above `from`. */
  constructor(from: number, records: LogReadResult, aborted: ShareReadResult['aborted']) {
    this.bytes = records.bytes
    this.#release = records.release
    const isAborted = abortedBatchFilter(aborted)
    let next = from
    for (const chunk of records.chunks) {
      for (const at of header.batchPositionsIn(chunk)) {
        const baseOffset = header.baseOffsetAt(chunk, at)
        const lastOffset = header.lastOffsetAt(chunk, at)
        const isSkipped = isAborted(chunk, at) || header.isControlAt(chunk, at)
        const spans = isSkipped ? [] : recordSpans(chunk, at)
        const firstOffset = Math.min(baseOffset, next)
        const bytes = header.batchBytesAt(chunk, at)
        const undeliverableFrom = isSkipped ? baseOffset : Infinity
        this.#batches.push({ read: this, firstOffset, lastOffset, spans, undeliverableFrom, chunk, at, bytes })
        next = lastOffset + 1
      }
    }
    if (next < records.next) {
      const gap = { firstOffset: next, lastOffset: records.next - 1 }
      this.#batches.push({
        ...gap,
        read: this,
        spans: [],
        undeliverableFrom: Infinity,
        chunk: NO_BYTES,
        at: 0,
        bytes: 0,
      })
    }
    this.firstOffset = this.#batches[0]!.firstOffset
    this.nextOffset = this.#batches.at(-1)!.lastOffset + 1
  }

  covers(offset: number): boolean {
    return offset >= this.firstOffset && offset < this.nextOffset
  }

  batchAt(offset: number): CachedBatch {
    return this.#batches[this.#indexOf(offset)]!
  }

  bytesFrom(offset: number): number {
    return this.#batches.slice(this.#indexOf(offset)).reduce((sum, { bytes }) => sum + bytes, 0)
  }

  retain(): void {
    this.#holders++
  }

  release(): void {
    assert(this.#holders > 0, 'a read was released too often')
    if (--this.#holders === 0) this.#release?.()
  }

  #indexOf(offset: number): number {
    return binarySearchBoundary(this.#batches.length - 1, (i) => this.#batches[i]!.lastOffset < offset)
  }
}

export function skipOffsetsWithoutRecords(window: { skip(span: OffsetSpan): unknown }, batch: CachedBatch): void {
  let next = batch.firstOffset
  for (const { firstOffset, lastOffset } of batch.spans) {
    if (firstOffset > next) window.skip({ firstOffset: next, lastOffset: firstOffset - 1 })
    next = lastOffset + 1
  }
  if (next <= batch.lastOffset) window.skip({ firstOffset: next, lastOffset: batch.lastOffset })
}

/** Returns the offset spans that hold records. Decodes the batch only if compaction has removed some of them. */
function recordSpans(chunk: Uint8Array, at: number): OffsetSpan[] {
  const firstOffset = header.baseOffsetAt(chunk, at)
  const lastOffset = header.lastOffsetAt(chunk, at)
  const count = header.recordCountAt(chunk, at)
  if (count === 0) return []
  if (count === lastOffset - firstOffset + 1) return [{ firstOffset, lastOffset }]
  const spans: { firstOffset: number; lastOffset: number }[] = []
  try {
    for (const { offset } of recordsWithoutHeaders(chunk, at)) {
      const last = spans.at(-1)
      if (last?.lastOffset === offset - 1) last.lastOffset = offset
      else spans.push({ firstOffset: offset, lastOffset: offset })
    }
    return spans
  } catch (error) {
    if (!(error instanceof BadBatchError)) throw error
    // The batch can't be decoded, so assume that every offset holds a record. It is delivered as is until it runs out
    // of attempts.
    return [{ firstOffset, lastOffset }]
  }
}

/**
 * Returns a test for aborted batches, as a `read_committed` consumer applies it. It must be called for every batch, in
 * order.
 */
function abortedBatchFilter(aborted: ShareReadResult['aborted']): (chunk: Uint8Array, at: number) => boolean {
  const ahead = aborted.toSorted((a, b) => b.firstOffset - a.firstOffset)
  const producers = new Set<number>()
  return (chunk, at) => {
    if (!header.isTransactionalAt(chunk, at)) return false
    while ((ahead.at(-1)?.firstOffset ?? Infinity) <= header.lastOffsetAt(chunk, at)) {
      producers.add(ahead.pop()!.producerId)
    }
    const producerId = header.producerIdAt(chunk, at)
    // A producer's next marker ends its transaction.
    return header.isControlAt(chunk, at) ? producers.delete(producerId) : producers.has(producerId)
  }
}

function excerptFor(batch: CachedBatch, acquired: readonly OffsetSpan[]): Uint8Array | undefined {
  const first = acquired[acquired.findLastIndex(({ lastOffset }) => lastOffset < batch.firstOffset) + 1]!
  const wanted = {
    firstOffset: Math.max(first.firstOffset, batch.firstOffset),
    lastOffset: acquired.at(-1)!.lastOffset,
  }
  if (2 * spanSize(wanted) > spanSize(batch)) return undefined
  const excerpt = excerptOfBatch(batch.chunk, batch.at, wanted, batch.resume)
  if (excerpt !== undefined) batch.resume = excerpt.next
  return excerpt?.bytes
}

/** The batches that one partition contributes to a response, as views of the reads that hold them. */
export class DeliveredBatches {
  readonly #parts: { readonly chunk: Uint8Array; readonly from: number; to: number }[] = []
  readonly #reads: CachedRead[] = []
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  get chunks(): Uint8Array[] {
    return this.#parts.map(({ chunk, from, to }) => chunk.subarray(from, to))
  }

  /**
   * Adds a batch that holds some of the `acquired` offsets, which must be ascending. If they cover at most half of it,
   * only that part is added. Otherwise a consumer that takes one record at a time would receive and decode the whole
   * batch for each.
   */
  add(batch: CachedBatch, acquired: readonly OffsetSpan[]): void {
    this.addPart(batch, batch.bytes < EXCERPT_BATCH_BYTES_MIN ? undefined : excerptFor(batch, acquired))
  }

  /** Adds the excerpt of a batch or, without one, the whole batch. */
  addPart({ read, chunk, at, bytes }: CachedBatch, excerpt: Uint8Array | undefined): void {
    if (excerpt !== undefined) {
      this.#parts.push({ chunk: excerpt, from: 0, to: excerpt.length })
      this.#bytes += excerpt.length
      return
    }
    if (this.#reads.at(-1) !== read) {
      read.retain()
      this.#reads.push(read)
    }
    const last = this.#parts.at(-1)
    if (last?.chunk === chunk && last.to === at) last.to += bytes
    else this.#parts.push({ chunk, from: at, to: at + bytes })
    this.#bytes += bytes
  }

  /** Releases the underlying reads. Call it only when nothing uses the chunks any more. */
  release(): void {
    for (const read of this.#reads.splice(0)) read.release()
  }
}
