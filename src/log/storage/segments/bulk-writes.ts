// Limits concurrent large segment writes. Small appends are acknowledged after a write to the journal, and that write
// queues behind them at the disk. The limit costs more fsyncs, so it applies only while the journal takes small
// appends.

import { Queue } from '#foundation/base/collections/queue.ts'
import type { DiskFile } from '#foundation/env/disk.ts'
import type { Clock } from '#foundation/env/env.ts'

/** Writes of at least `bytesMin` are split into parts of at most half of `bytesAtOnce`. */
export const BULK_WRITES = { bytesAtOnce: 1024 * 1024, bytesMin: 256 * 1024 }
const SMALL_APPEND_BYTES_MAX = 16 * 1024
/** A disk is slow if even its fastest fsync takes longer. */
export const FAST_SYNC_MS = 0.5
const BOUNDED_MS = 2_000

export class BulkWrites {
  readonly #clock: Clock
  readonly #waiting = new Queue<{ readonly bytes: number; readonly start: () => void }>()
  #writingBytes = 0
  #writingParts = 0
  #boundedUntilMs = -Infinity
  #fastestSyncMs = Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Called with the appends of each journal frame, and the time that its write took. */
  onJournaled(appends: readonly { readonly data: Uint8Array }[], syncMs: number): void {
    if (!appends.some(({ data }) => data.length <= SMALL_APPEND_BYTES_MAX)) return
    this.#boundedUntilMs = this.#clock.monotonicMs() + BOUNDED_MS
    this.#fastestSyncMs = Math.min(this.#fastestSyncMs, syncMs)
  }

  /** As `file.writeDurably`. */
  async write(file: Pick<DiskFile, 'writeDurably'>, chunks: readonly Uint8Array[], position: number): Promise<void> {
    const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    const isBounded = bytes >= BULK_WRITES.bytesMin && this.#clock.monotonicMs() < this.#boundedUntilMs
    if (!isBounded) return file.writeDurably(chunks, position)
    const partBytes = Math.ceil(bytes / Math.ceil((2 * bytes) / this.#bytesAtOnce))
    for (let from = 0; from < bytes; from += partBytes) {
      await new Promise<void>((start) => {
        this.#waiting.push({ bytes: partBytes, start })
        this.#startWaiting()
      })
      try {
        await file.writeDurably(rangeOf(chunks, from, from + partBytes), position + from)
      } finally {
        this.#writingBytes -= partBytes
        this.#writingParts--
        this.#startWaiting()
      }
    }
  }

  /** On a slow disk the writes grow in proportion, or the latency of fsync would cap its throughput. */
  get #bytesAtOnce(): number {
    return BULK_WRITES.bytesAtOnce * Math.max(1, this.#fastestSyncMs / FAST_SYNC_MS)
  }

  #startWaiting(): void {
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      // Two parts may always proceed, even if the limit has fallen since they were sized. One may be a hung write.
      if (this.#writingParts >= 2 && this.#writingBytes + next.bytes > this.#bytesAtOnce) return
      this.#waiting.shift()
      this.#writingBytes += next.bytes
      this.#writingParts++
      next.start()
    }
  }
}

function rangeOf(chunks: readonly Uint8Array[], from: number, to: number): Uint8Array[] {
  const range: Uint8Array[] = []
  let at = 0
  for (const chunk of chunks) {
    if (at < to && at + chunk.length > from) range.push(chunk.subarray(Math.max(0, from - at), to - at))
    at += chunk.length
  }
  return range
}
