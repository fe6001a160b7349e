// Limits the memory that this node's share partitions use for cached and in-progress log reads.

import { assert } from '#foundation/base/assert.ts'
import { BatchIndex } from '#foundation/records/batch-index.ts'
import type { CachedBatch, CachedRead } from './cached-read.ts'

const READ_BYTES_MIN = 64 * 1024
const READ_BYTES_MAX = 1024 * 1024
const INDEX_OVERHEAD_BYTES = 512
const EXCERPT_BYTES_MIN = 8 * 1024
const EXCERPT_BYTES_MAX = 128 * 1024

export class ShareReadCache {
  readonly #bytesMax: number
  /** Cached reads, oldest first, each with the callback that notifies its reader of eviction. */
  readonly #reads = new Map<CachedRead, () => void>()
  /** Like `#reads`, for the excerpts of `UpcomingRecords`. Up to half of the cache, they outlast the reads. */
  readonly #excerpts = new Map<CachedRead, () => void>()
  #excerptBytes = 0
  #bytes = 0
  #readingBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * The size for the next read, which shrinks as more partitions have a backlog. Undefined if too many bytes are
   * already being read.
   */
  get readBytes(): number | undefined {
    if (this.#readingBytes >= this.#bytesMax) return undefined
    const share = Math.floor(this.#bytesMax / (2 * this.#reads.size + 2))
    return Math.max(READ_BYTES_MIN, Math.min(share, READ_BYTES_MAX))
  }

  /** The size for the next excerpt, which shrinks as more are cached. */
  get excerptBytes(): number {
    const share = Math.floor(this.#bytesMax / (8 * this.#excerpts.size + 8))
    return Math.max(EXCERPT_BYTES_MIN, Math.min(share, EXCERPT_BYTES_MAX))
  }

  async whileReading<T>(bytes: number, read: Promise<T>): Promise<T> {
    this.#readingBytes += bytes
    try {
      return await read
    } finally {
      this.#readingBytes -= bytes
    }
  }

  /** Takes over the caller's reference to the read, and evicts older reads to make space. */
  add(read: CachedRead, onRemoved: () => void): void {
    this.#makeSpace(read.bytes, read)
    this.#reads.set(read, onRemoved)
    this.#bytes += read.bytes
  }

  addExcerpt(excerpt: CachedRead, onRemoved: () => void): void {
    for (const oldest of this.#excerpts.keys()) {
      if (this.#excerptBytes + excerpt.bytes <= this.#bytesMax / 2) break
      this.remove(oldest)
    }
    this.#makeSpace(excerpt.bytes, excerpt)
    this.#excerpts.set(excerpt, onRemoved)
    this.#excerptBytes += excerpt.bytes
    this.#bytes += excerpt.bytes
  }

  /** The index of a batch in a cached read, which is kept with that read. Undefined if the batch can't be decoded. */
  indexOf(batch: CachedBatch): BatchIndex | undefined {
    const { read } = batch
    assert(this.#reads.has(read) || this.#excerpts.has(read), 'a batch is indexed after its read was evicted')
    if (read.indexes.has(batch)) return read.indexes.get(batch)
    const index = BatchIndex.of(batch.chunk, batch.at)
    const bytes = INDEX_OVERHEAD_BYTES + (index?.bytes ?? 0)
    // A read that compresses well must not evict all others.
    if (read.indexBytes + bytes > this.#bytesMax / 4) {
      this.#bytes -= read.indexBytes
      read.indexBytes = 0
      read.indexes.clear()
    }
    this.#makeSpace(bytes, read)
    read.indexes.set(batch, index)
    read.indexBytes += bytes
    this.#bytes += bytes
    return index
  }

  remove(read: CachedRead): void {
    const onRemoved = this.#reads.get(read) ?? this.#excerpts.get(read)
    if (onRemoved === undefined) return
    this.#reads.delete(read)
    if (this.#excerpts.delete(read)) this.#excerptBytes -= read.bytes
    this.#bytes -= read.bytes + read.indexBytes
    assert(this.#reads.size + this.#excerpts.size > 0 || this.#bytes === 0, 'an empty read cache counts bytes')
    onRemoved()
    read.release()
  }

  #makeSpace(bytes: number, kept: CachedRead): void {
    for (const cached of [this.#reads, this.#excerpts]) {
      for (const oldest of cached.keys()) {
        if (this.#bytes + bytes <= this.#bytesMax) return
        if (oldest !== kept) this.remove(oldest)
      }
    }
  }
}
