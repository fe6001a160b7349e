// The memory that the recent batches of all logs take. What is in the journal only must be here (it is held); what is in a segment
// file too (it is clean) stays until the node's bound is reached, the oldest going first. Small held chunks, which stay for seconds,
// displace clean ones from up to three quarters of the cache.
//
// The memory of a chunk is used again only where all of this holds; in every other case it is left to the garbage collector:
// - an extent record has made it clean, so no write of the journal or of a segment has its bytes any more;
// - it went for the bound's sake;
// - everybody who has read from it has given it back.

import type { Offset } from '../../base/brand.ts'
import { MemoryPool } from './memory-pool.ts'

/** What a chunk costs beside its memory: objects, the buffer's own parts, and slots. */
const CHUNK_OVERHEAD_BYTES = 384
/** What an append costs beside its bytes until they are in a segment: its piece, and its entry in a checkpoint. */
export const APPEND_OVERHEAD_BYTES = 200
/** A chunk is made for several appends only up to this size. A larger one holds one large append. */
export const SHARED_BYTES_MAX = 64 * 1024
/** Held small chunks vary by a quarter of the tails' limit, and the large appends in flight by tens of megabytes. */
const POOLED_BYTES_MAX = { small: 16 * 1024 * 1024, large: 64 * 1024 * 1024 }
const NO_BYTES = new Uint8Array(0)

/** Whole batches of one log that follow one another, in one buffer. */
export class TailChunk {
  base: Offset
  end: Offset
  /** It is empty once the chunk is gone: a list may still have the chunk, and must not hold on to the bytes. */
  memory: Uint8Array
  /** The batches lie between these places of the memory. */
  from = 0
  to = 0
  /** The last read began here. Most reads begin there or a little behind, and need not walk through what lies before. */
  readAt = 0
  state: 'held' | 'clean' | 'gone' = 'held'
  /** This much is counted for it. */
  costBytes: number
  /** False: nothing is added to it, and its memory is never used again, since a write may still have its bytes. */
  isPooled: boolean
  /** So many reads have not given it back. */
  readers = 0
  readonly onEvicted: (chunk: TailChunk) => void

  constructor(
    base: Offset,
    place: { readonly memory: Uint8Array; readonly isPooled: boolean },
    onEvicted: (chunk: TailChunk) => void,
  ) {
    this.base = base
    this.end = base
    this.memory = place.memory
    this.costBytes = place.memory.length + CHUNK_OVERHEAD_BYTES
    this.isPooled = place.isPooled
    this.onEvicted = onEvicted
  }
}

export class TailCache {
  readonly #smallPool = new MemoryPool(POOLED_BYTES_MAX.small)
  readonly #largePool = new MemoryPool(POOLED_BYTES_MAX.large)
  readonly #bytesMax: number
  /** In the order in which they became evictable; those gone meanwhile are skipped. Slots before `#cleanFrom` are empty. */
  #clean: (TailChunk | undefined)[] = []
  #cleanFrom = 0
  #cleanBytes = 0
  #heldBytes = 0
  /** The part of `#heldBytes` that is the memory of large chunks. */
  #heldLargeBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#cleanBytes + this.#heldBytes
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  poolFor(bytes: number): MemoryPool {
    return bytes > SHARED_BYTES_MAX ? this.#largePool : this.#smallPool
  }

  hold(chunk: TailChunk): void {
    this.#heldLargeBytes += largeBytesOf(chunk)
    this.#heldBytes += chunk.costBytes
    this.#evict()
  }

  /** A held chunk has got the bytes of one more append. */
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

  /** Its memory is left to the garbage collector. */
  drop(chunk: TailChunk): void {
    chunk.isPooled = false
    this.#remove(chunk)
  }

  /** The chunk's memory is not reused until the returned function is called. Further calls of that function do nothing. */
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
    if (state === 'gone' && isPooled && readers === 0) this.poolFor(memory.length).giveBack(memory)
  }

  #evict(): void {
    const displacedBytes = this.#heldBytes - this.#heldLargeBytes
    const cleanBytesMax = Math.max(this.#bytesMax - displacedBytes, this.#bytesMax / 4)
    while (this.#cleanBytes > cleanBytesMax && this.#cleanFrom < this.#clean.length) {
      const chunk = this.#clean[this.#cleanFrom]!
      this.#clean[this.#cleanFrom++] = undefined
      if (chunk.state !== 'clean') continue
      this.#remove(chunk)
      chunk.onEvicted(chunk)
    }
    if (this.#cleanFrom > 1024 && this.#cleanFrom * 2 > this.#clean.length) {
      this.#clean = this.#clean.slice(this.#cleanFrom)
      this.#cleanFrom = 0
    }
  }
}

const largeBytesOf = ({ memory }: TailChunk): number => (memory.length > SHARED_BYTES_MAX ? memory.length : 0)
