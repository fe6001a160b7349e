// Limits the memory that this node's share partitions use for cached and in-progress log reads.

import { assert } from '#foundation/base/assert.ts'
import { BatchIndex } from '#foundation/records/batch-index.ts'
import type { CachedBatch, CachedRead } from './cached-read.ts'

const READ_BYTES_MIN = 64 * 1024
const READ_BYTES_MAX = 1024 * 1024
const INDEX_OVERHEAD_BYTES = 512

export class ShareReadCache {
  readonly #bytesMax: number
  /** Cached reads, oldest first, each with the callback that notifies its reader of eviction. */
  readonly #reads = new Map<CachedRead, () => void>()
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

  /** The index of a batch in a cached read, which is kept with that read. Undefined if the batch can't be decoded. */
  indexOf(batch: CachedBatch): BatchIndex | undefined {
    const { read } = batch
    assert(this.#reads.has(read), 'a batch is indexed after its read was evicted')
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
    const onRemoved = this.#reads.get(read)
    if (onRemoved === undefined) return
    this.#reads.delete(read)
    this.#bytes -= read.bytes + read.indexBytes
    assert(this.#reads.size > 0 || this.#bytes === 0, 'an empty read cache counts bytes')
    onRemoved()
    read.release()
  }

  #makeSpace(bytes: number, kept: CachedRead): void {
    for (const oldest of this.#reads.keys()) {
      if (this.#bytes + bytes <= this.#bytesMax) break
      if (oldest !== kept) this.remove(oldest)
    }
  }
}
