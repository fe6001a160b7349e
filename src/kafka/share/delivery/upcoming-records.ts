// Keeps copies of the next records of an ordered topic's keys, apart from their large batches. If a backlog was written
// key by key, each head is in another batch, and the read cache can't hold them all. Without the copies, every job
// would cost a read and a decompression.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { asOffset } from '#foundation/base/brand.ts'
import type { BatchIndex } from '#foundation/records/batch-index.ts'
import { spanSize } from '../state/share-state.ts'
import { type CachedBatch, CachedRead } from './cached-read.ts'
import type { KeyOrder } from './key-order.ts'
import type { ShareReadCache } from './read-cache.ts'

/** A smaller batch is cheap enough to read again. */
const BATCH_BYTES_MIN = 32 * 1024
/** An excerpt has at most this part of its batch. */
const BATCH_FRACTION_MAX = 1 / 4

export class UpcomingRecords {
  readonly #order: KeyOrder
  readonly #cache: ShareReadCache
  /** Ascending. Each is an excerpt of one batch, and covers all its offsets. */
  readonly #excerpts: CachedRead[] = []

  constructor(order: KeyOrder, cache: ShareReadCache) {
    this.#order = order
    this.#cache = cache
  }

  /** An excerpt with this record. The offsets between its spans may hold records too. */
  excerptWith(offset: number): CachedBatch | undefined {
    const read = this.#excerpts[this.#indexOf(offset)]
    const excerpt = read?.covers(offset) === true ? read.batchAt(offset) : undefined
    if (excerpt === undefined) return undefined
    const { spans } = excerpt
    const span = spans[binarySearchBoundary(spans.length, (i) => spans[i]!.lastOffset < offset)]
    return span !== undefined && span.firstOffset <= offset ? excerpt : undefined
  }

  /** Replaces the batch's excerpt. It may evict any read, so the caller must have finished with the batch. */
  keep(batch: CachedBatch, index: BatchIndex): void {
    const batchBytes = index.batch.length
    if (batchBytes < BATCH_BYTES_MIN) return
    const bytes = Math.min(this.#cache.excerptBytes, batchBytes * BATCH_FRACTION_MAX)
    const recordCount = batch.spans.reduce((sum, span) => sum + spanSize(span), 0)
    const offsets = this.#order.upcomingIn(batch, Math.floor((recordCount * bytes) / batchBytes))
    const excerpt = offsets.length === 0 ? undefined : index.excerpt(offsets, 2 * bytes)
    if (excerpt === undefined) return
    const earlier = this.#excerpts[this.#indexOf(offsets[0]!)]
    if (earlier?.covers(offsets[0]!) === true) this.#cache.remove(earlier)
    const records = { chunks: [excerpt], bytes: excerpt.length, next: asOffset(batch.lastOffset + 1) }
    const read = new CachedRead(offsets[0]!, records, [])
    this.#cache.addExcerpt(read, () => this.#excerpts.splice(this.#excerpts.indexOf(read), 1))
    this.#excerpts.splice(this.#indexOf(read.firstOffset), 0, read)
  }

  discardBelow(offset: number): void {
    while (this.#excerpts.length > 0 && this.#excerpts[0]!.nextOffset <= offset) this.#cache.remove(this.#excerpts[0]!)
  }

  #indexOf(offset: number): number {
    return binarySearchBoundary(this.#excerpts.length, (i) => this.#excerpts[i]!.nextOffset <= offset)
  }
}
