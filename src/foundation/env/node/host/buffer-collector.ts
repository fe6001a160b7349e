// V8 collects incrementally, and so too late for the garbage of a few large buffers. Near the memory budget, this collects
// at once, if buffers have grown enough to be worth the pause.

import { residentBytes } from './memory-usage.ts'

const LARGE_BUFFER_BYTES = 4 * 1024 * 1024
/** A buffer is copied several times on its way to the log and to a thread. */
const COPIES_MAX = 8

export class BufferCollector {
  readonly #budgetBytes: number
  /** The least that buffers have taken since the last collection. */
  #liveBytes = 0
  #collect: NodeJS.GCFunction | undefined

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes
  }

  /** Call before taking a buffer whose size a client has chosen. */
  makeRoomFor(bytes: number): void {
    if (bytes < LARGE_BUFFER_BYTES || residentBytes() + COPIES_MAX * bytes <= this.#budgetBytes) return
    const v8 = process.getBuiltinModule('node:v8')
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = v8.getHeapStatistics()
    this.#liveBytes = Math.min(this.#liveBytes, bufferBytes)
    if (bufferBytes - this.#liveBytes < heapBytes / 2) return
    // The flag belongs to the whole process. If another thread resets it meanwhile, the next call tries again.
    if (this.#collect === undefined) {
      v8.setFlagsFromString('--expose-gc')
      this.#collect = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as typeof globalThis.gc
      v8.setFlagsFromString('--no-expose-gc')
    }
    this.#collect?.()
    // Another thread frees the buffers, which the next collection waits for.
    this.#collect?.({ type: 'minor' })
    this.#liveBytes = v8.getHeapStatistics().external_memory
  }
}
