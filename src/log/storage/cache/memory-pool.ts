// A pool of reusable record buffers. With a new buffer for each read or append, V8 would run a full garbage collection
// every few dozen megabytes, which costs more than the reads and appends themselves.
//
// A buffer has one owner at a time. Only the owner may release it, and only once no disk or socket operation references
// it. An owner that is unsure, as after an error or a closed connection, leaves the buffer to the garbage collector.

import type { Host } from '#foundation/env/env.ts'

/** Says whether the pool overwrites released memory, so that tests notice any later use. */
export type PoolHost = Pick<Host, 'poisonsReleasedMemory'>

export interface PooledBuffer {
  /** Exactly the requested number of bytes. They are not zeroed. */
  readonly bytes: Uint8Array
  /**
   * Returns the buffer to the pool, after which it must not be used. If this is never called, the buffer is garbage
   * collected.
   */
  readonly release: () => void
}

export const DEFAULT_KEPT_BYTES_MAX = 16 * 1024 * 1024
/**
 * As a batch's length field, four of these exceed every buffer, so no parser accepts poisoned memory. A negative length
 * would make the loops over trusted batches endless.
 */
const POISON = 0x5b
const BUFFER_BYTES_MIN = 256
const LARGE_BYTES_MIN = 64 * 1024
/**
 * How many times larger than requested a reused buffer may be. The factor is lower for small buffers, because thousands
 * of logs may each hold one.
 */
const OVERSIZE_MAX = { small: 2, large: 4 }

export class MemoryPool {
  /**
   * Free buffers by size, least recently returned size first. Each list is a stack, because the newest buffer is
   * warmest in the CPU cache.
   */
  readonly #free = new Map<number, Uint8Array[]>()
  #freeBytes = 0
  readonly #keptBytesMax: number
  readonly #poisons: boolean

  constructor(host: PoolHost, keptBytesMax = DEFAULT_KEPT_BYTES_MAX) {
    this.#poisons = host.poisonsReleasedMemory
    this.#keptBytesMax = keptBytesMax
  }

  lend(length: number): PooledBuffer {
    const memory = this.take(length)
    let isLent = true
    const release = (): void => {
      if (isLent) this.recycle(memory)
      isLent = false
    }
    return { bytes: memory.subarray(0, length), release }
  }

  /**
   * Returns a buffer of at least `length` bytes. A new buffer may be 25% longer. A reused buffer is not zeroed and may
   * be several times longer, which keeps the reuse rate high when requested sizes vary.
   */
  take(length: number): Uint8Array {
    const least = sizeFor(length)
    const most = least * (least < LARGE_BYTES_MIN ? OVERSIZE_MAX.small : OVERSIZE_MAX.large)
    for (let size = least; size <= most; size = sizeFor(size + 1)) {
      const found = this.#free.get(size)?.pop()
      if (found === undefined) continue
      this.#freeBytes -= size
      return found
    }
    return new Uint8Array(least)
  }

  /** Returns a buffer from `take` to the pool. It must not be used afterwards. */
  recycle(memory: Uint8Array): void {
    if (this.#poisons) memory.fill(POISON)
    const ofSize = this.#free.get(memory.length) ?? []
    ofSize.push(memory)
    this.#free.delete(memory.length)
    this.#free.set(memory.length, ofSize)
    this.#freeBytes += memory.length
    for (const [size, buffers] of this.#free) {
      while (this.#freeBytes > this.#keptBytesMax && buffers.pop()) this.#freeBytes -= size
      if (this.#freeBytes <= this.#keptBytesMax) return
    }
  }
}

/** Rounds up to a size class. There are four classes per power of two. */
function sizeFor(length: number): number {
  if (length <= BUFFER_BYTES_MIN) return BUFFER_BYTES_MIN
  const step = 2 ** (29 - Math.clz32(length))
  return Math.ceil(length / step) * step
}
