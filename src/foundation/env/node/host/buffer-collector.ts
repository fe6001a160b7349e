// V8 collects incrementally, and so too late for the garbage of a few large buffers. Near the memory budget, this collects
// at once, if buffers have grown enough to be worth the pause.

import type { HeapInfo } from 'node:v8'
import { residentBytes } from './memory-usage.ts'

const LARGE_BUFFER_BYTES = 4 * 1024 * 1024
/** A buffer is copied several times on its way to the log and to a thread. */
const COPIES_MAX = 8

export class BufferCollector {
  readonly #budgetBytes: number
  /** The least that other buffers than those of requests have taken since the last collection. */
  #liveBytes = 0
  #gc: NodeJS.GCFunction | undefined

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes
  }

  /** Call before taking a buffer whose size a client has chosen. `heldBytes` are those of requests in progress, which are no garbage. */
  makeRoomFor(bytes: number, heldBytes: number): void {
    if (bytes < LARGE_BUFFER_BYTES || residentBytes() + COPIES_MAX * bytes <= this.#budgetBytes) return
    if (!this.#hasGarbage(heldBytes)) return
    // A minor collection pauses far less, and frees the chunks in which a body has arrived.
    this.#collect('minor')
    if (!this.#hasGarbage(heldBytes)) return
    this.#collect('major')
    this.#liveBytes = heapStatistics().external_memory - heldBytes
  }

  #hasGarbage(heldBytes: number): boolean {
    const { used_heap_size: heapBytes, external_memory: externalBytes } = heapStatistics()
    const bufferBytes = externalBytes - heldBytes
    this.#liveBytes = Math.min(this.#liveBytes, bufferBytes)
    return bufferBytes - this.#liveBytes >= heapBytes / 2
  }

  #collect(type: 'minor' | 'major'): void {
    // The flag belongs to the whole process. If another thread resets it meanwhile, the next call tries again.
    if (this.#gc === undefined) {
      const { setFlagsFromString } = process.getBuiltinModule('node:v8')
      setFlagsFromString('--expose-gc')
      this.#gc = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as typeof globalThis.gc
      setFlagsFromString('--no-expose-gc')
    }
    this.#gc?.({ type })
    // Another thread frees the buffers, which the next collection waits for.
    this.#gc?.({ type: 'minor' })
  }
}

const heapStatistics = (): HeapInfo => process.getBuiltinModule('node:v8').getHeapStatistics()
