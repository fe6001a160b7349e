// Read-ahead for sequential readers: their next range is read and verified while they process the previous one.

import type { Timer, Timers } from '../../env/env.ts'
import type { SegmentReadResult, SequentialReadPosition } from '../segments/read-batches.ts'
import type { ReadRequest } from '../store.ts'

/** The limit on the total size of read-ahead data. No read is started that would exceed it. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024
/**
 * Read-ahead data that no reader takes is dropped after this time. It is never evicted earlier, because with many readers that would
 * cause everything to be read twice.
 */
const READ_AHEAD_EXPIRY_MS = 2_000

export interface ReadAheadTask {
  readonly request: ReadRequest
  /** The expected maximum size of the result. */
  readonly bytes: number
  readonly read: () => Promise<SegmentReadResult>
  /** Whether the log has changed in a way that invalidates the result. */
  readonly isStale: () => boolean
}

interface StartedReadAhead extends ReadAheadTask {
  /** Resolves to undefined if the read failed. */
  readonly result: Promise<SegmentReadResult | undefined>
  readonly expiry: Timer
}

export class ReadAheadCache {
  readonly #timers: Pick<Timers, 'after'>
  readonly #bytesMin: number
  /** Started reads, keyed by their start position. */
  readonly #waiting = new Map<SequentialReadPosition, StartedReadAhead>()
  #bytes = 0
  #closed = false

  /** Requests for fewer than `bytesMin` bytes get no read-ahead. */
  constructor(timers: Pick<Timers, 'after'>, bytesMin: number) {
    this.#timers = timers
    this.#bytesMin = bytesMin
  }

  /** Starts a read-ahead, unless it would exceed the memory limit. */
  begin(at: SequentialReadPosition, next: ReadAheadTask): void {
    if (this.#closed || next.request.maxBytes < this.#bytesMin) return
    if (this.#bytes + next.bytes > WAITING_BYTES_MAX) return
    // Ignore errors. The reader repeats the read itself, and gets the error then.
    const result = next.read().catch(() => undefined)
    const expiry = this.#timers.after(READ_AHEAD_EXPIRY_MS, () => this.#remove(at))
    this.#waiting.set(at, { ...next, result, expiry })
    this.#bytes += next.bytes
  }

  /** Removes and returns the read-ahead result at `at`. Resolves to undefined if there is none that satisfies `request`. */
  async take(at: SequentialReadPosition, request: ReadRequest): Promise<SegmentReadResult | undefined> {
    const next = this.#remove(at)
    if (next?.request.maxBytes !== request.maxBytes) return undefined
    const result = await next.result
    if (result === undefined || next.isStale()) return undefined
    return result.read.next <= request.below ? result : undefined
  }

  /** Stops all read-ahead, so that no background read reopens a file after the store has closed it. */
  close(): void {
    this.#closed = true
    for (const at of this.#waiting.keys()) this.#remove(at)
  }

  #remove(at: SequentialReadPosition): StartedReadAhead | undefined {
    const next = this.#waiting.get(at)
    if (next === undefined) return undefined
    this.#waiting.delete(at)
    this.#bytes -= next.bytes
    next.expiry.cancel()
    return next
  }
}
