// The memory for the recent batches of all logs. Held chunks (`log-tail.ts`) must stay here. Clean ones stay until the
// node's limit is reached, and are evicted oldest first. Small held chunks, which stay for seconds, displace clean ones
// from up to three quarters of the cache.
//
// A chunk's memory is reused only if all of the following hold. Otherwise it is left to the garbage collector.
// - An extent record has made it clean, so no journal or segment write references it any more.
// - It was evicted because of the size limit.
// - Every reader has released it.

import type { Offset } from '#foundation/base/brand.ts'
import { MemoryPool, type PoolHost } from './memory-pool.ts'

/** The estimated memory overhead of a chunk: its objects, buffer bookkeeping and array entries. */
const CHUNK_OVERHEAD_BYTES = 384
/** The estimated memory overhead of an append until it is in a segment: its `TailAppend` and its checkpoint entry. */
export const APPEND_OVERHEAD_BYTES = 200
/** The maximum size of a chunk that several appends share. A larger chunk holds a single append. */
export const SHARED_CHUNK_BYTES_MAX = 64 * 1024
/** The sizes of the buffer pools for small and large chunks, chosen to absorb normal fluctuation in memory use. */
const POOLED_BYTES_MAX = { small: 16 * 1024 * 1024, large: 64 * 1024 * 1024 }
const NO_BYTES = new Uint8Array(0)

export interface TailChunkOwner {
  /** Called when the cache has evicted the chunk. */
  evictTo(chunk: TailChunk): void
}

/** Consecutive whole batches of one log, in one buffer. */
export class TailChunk {
  base: Offset
  end: Offset
  /**
   * The chunk's buffer. Cleared when the chunk is removed, so that leftover references to the chunk don't keep the
   * bytes alive.
   */
  memory: Uint8Array
  /** The byte range of `memory` that holds the batches. */
  from = 0
  to = 0
  /**
   * The position at which the last read began. Most reads begin there or shortly after, so they need not scan the chunk
   * from its start.
   */
  readAt = 0
  state: 'held' | 'clean' | 'gone' = 'held'
  /** The bytes that this chunk counts against the cache. */
  costBytes: number
  /**
   * If false, nothing is appended to the chunk and its memory is never reused, because a write may still reference it.
   */
  isPooled: boolean
  /** The number of reads that have not released the chunk. */
  readers = 0
  readonly owner: TailChunkOwner

  constructor(base: Offset, place: { readonly memory: Uint8Array; readonly isPooled: boolean }, owner: TailChunkOwner) {
    this.base = base
    this.end = base
    this.memory = place.memory
    this.costBytes = place.memory.length + CHUNK_OVERHEAD_BYTES
    this.isPooled = place.isPooled
    this.owner = owner
  }
}

export class TailCache {
  readonly #smallPool: MemoryPool
  readonly #largePool: MemoryPool
  readonly #bytesMax: number
  /**
   * The eviction queue, oldest first. Chunks already removed are skipped. Entries before `#cleanFrom` are undefined.
   */
  #clean: (TailChunk | undefined)[] = []
  #cleanFrom = 0
  #cleanBytes = 0
  #heldBytes = 0
  #heldLargeBytes = 0

  constructor(host: PoolHost, bytesMax: number, poolScale = 1) {
    this.#smallPool = new MemoryPool(host, POOLED_BYTES_MAX.small * poolScale)
    this.#largePool = new MemoryPool(host, POOLED_BYTES_MAX.large * poolScale)
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#cleanBytes + this.#heldBytes
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  poolFor(bytes: number): MemoryPool {
    return bytes > SHARED_CHUNK_BYTES_MAX ? this.#largePool : this.#smallPool
  }

  hold(chunk: TailChunk): void {
    this.#heldLargeBytes += largeBytesOf(chunk)
    this.#heldBytes += chunk.costBytes
    this.#evict()
  }

  appended(chunk: TailChunk): void {
    chunk.costBytes += APPEND_OVERHEAD_BYTES
    this.#heldBytes += APPEND_OVERHEAD_BYTES
  }

  clean(chunk: TailChunk): void {
    chunk.state = 'clean'
    this.#endHold(chunk)
    chunk.costBytes = chunk.memory.length + CHUNK_OVERHEAD_BYTES
    this.#cleanBytes += chunk.costBytes
    this.#clean.push(chunk)
    this.#evict()
  }

  /** Removes the chunk and leaves its memory to the garbage collector. */
  drop(chunk: TailChunk): void {
    chunk.isPooled = false
    this.#remove(chunk)
  }

  /**
   * The chunk's memory is not reused until the returned function is called. Further calls of that function do nothing.
   */
  lend(chunk: TailChunk): () => void {
    let memory: Uint8Array | undefined = chunk.memory
    chunk.readers++
    return () => {
      if (memory === undefined) return
      chunk.readers--
      this.#reuse(chunk, memory)
      memory = undefined
    }
  }

  #endHold(chunk: TailChunk): void {
    this.#heldBytes -= chunk.costBytes
    this.#heldLargeBytes -= largeBytesOf(chunk)
  }

  #remove(chunk: TailChunk): void {
    const { memory } = chunk
    if (chunk.state === 'clean') this.#cleanBytes -= chunk.costBytes
    if (chunk.state === 'held') this.#endHold(chunk)
    chunk.state = 'gone'
    chunk.memory = NO_BYTES
    this.#reuse(chunk, memory)
  }

  #reuse({ state, isPooled, readers }: TailChunk, memory: Uint8Array): void {
    if (state === 'gone' && isPooled && readers === 0) this.poolFor(memory.length).recycle(memory)
  }

  #evict(): void {
    const displacedBytes = this.#heldBytes - this.#heldLargeBytes
    const cleanBytesMax = Math.max(this.#bytesMax - displacedBytes, this.#bytesMax / 4)
    while (this.#cleanBytes > cleanBytesMax && this.#cleanFrom < this.#clean.length) {
      const chunk = this.#clean[this.#cleanFrom]!
      this.#clean[this.#cleanFrom++] = undefined
      if (chunk.state !== 'clean') continue
      this.#remove(chunk)
      chunk.owner.evictTo(chunk)
    }
    if (this.#cleanFrom > 1024 && this.#cleanFrom * 2 > this.#clean.length) {
      this.#clean = this.#clean.slice(this.#cleanFrom)
      this.#cleanFrom = 0
    }
  }
}

const largeBytesOf = ({ memory }: TailChunk): number => (memory.length > SHARED_CHUNK_BYTES_MAX ? memory.length : 0)
