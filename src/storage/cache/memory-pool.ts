// Memory for records that is used again once nobody reads it any more. With a new buffer for each read or append, V8 would collect the
// garbage of its whole heap after every few dozen megabytes, which costs more than the reads and appends do.

export interface Lent {
  /** As many bytes as were asked for; they hold whatever was there before. */
  readonly bytes: Uint8Array
  /** Gives the memory back. Nobody may look at it afterwards. Who never calls it leaves it to the garbage collector. */
  readonly release: () => void
}

const KEPT_BYTES_USUALLY = 16 * 1024 * 1024
const BUFFER_BYTES_MIN = 256
const LARGE_BYTES_MIN = 64 * 1024
/** Thousands of logs may each hold a small buffer, so those may waste less. */
const OVERSIZE_MAX = { small: 2, large: 4 }

export class MemoryPool {
  /** The size that was given back longest ago comes first. Of each size the newest comes last: the processor's caches know it best. */
  readonly #free = new Map<number, Uint8Array[]>()
  #freeBytes = 0
  readonly #keptBytesMax: number

  constructor(keptBytesMax = KEPT_BYTES_USUALLY) {
    this.#keptBytesMax = keptBytesMax
  }

  lend(length: number): Lent {
    const memory = this.take(length)
    let isLent = true
    const release = (): void => {
      if (isLent) this.giveBack(memory)
      isLent = false
    }
    return { bytes: memory.subarray(0, length), release }
  }

  /**
   * A new buffer may be a quarter longer than was asked for. A used one holds whatever was there before, and may be
   * several times as long: where sizes vary, the pool would else drop buffers of one size while it makes new ones of another.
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

  /** `memory` is what `take` gave. Nobody may look at it afterwards. */
  giveBack(memory: Uint8Array): void {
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

/** There are four sizes from each power of two to the next. */
function sizeFor(length: number): number {
  if (length <= BUFFER_BYTES_MIN) return BUFFER_BYTES_MIN
  const step = 2 ** (29 - Math.clz32(length))
  return Math.ceil(length / step) * step
}
