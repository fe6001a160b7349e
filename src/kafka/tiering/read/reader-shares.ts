// Divides the memory of the tiered storage read cache among the active readers. Whatever a reader fetches beyond its
// share would be evicted before it is used. So when there are many readers (the cache is *crowded*), each gets smaller
// requests and less read-ahead.

import type { Clock } from '#foundation/env/env.ts'

export interface ReaderShare {
  /** How far beyond its position a reader may have bytes in memory. */
  readonly bytes: number
  /** No request crosses a multiple of this size. */
  readonly partBytes: number
  /** Requests are widened to multiples of this size, which equals `partBytes` while there are few readers. */
  readonly grainBytes: number
}

/** How long a reader counts after a read. Many first reads are lookups, which no further read follows. */
const ACTIVE_MS = { first: 5_000, sequential: 60_000 }
const SWEEP_MS = 1_000
const READERS_MAX = 10_000
const HALVINGS_MAX = 10

export class ReaderShares {
  readonly #clock: Clock
  readonly #sizes: { readonly memoryBytes: number; readonly partBytes: number }
  readonly #activeUntilMs = new Map<string, number>()
  #sweepAtMs = 0

  constructor(clock: Clock, sizes: { readonly memoryBytes: number; readonly partBytes: number }) {
    this.#clock = clock
    this.#sizes = sizes
  }

  /** The readers share half of the memory. The rest is for requests in flight, and for fetches that are repeated. */
  current(): ReaderShare {
    this.#sweep()
    const { memoryBytes, partBytes } = this.#sizes
    const bytes = Math.floor(memoryBytes / 2 / Math.max(1, this.#activeUntilMs.size))
    const halvings = Math.min(HALVINGS_MAX, Math.max(0, Math.ceil(Math.log2((2 * partBytes) / bytes))))
    return { bytes, partBytes, grainBytes: Math.ceil(partBytes / 2 ** halvings) }
  }

  count(reader: string, read: keyof typeof ACTIVE_MS): void {
    if (this.#activeUntilMs.size >= READERS_MAX) return
    this.#activeUntilMs.set(reader, this.#clock.monotonicMs() + ACTIVE_MS[read])
  }

  leave(reader: string): void {
    this.#activeUntilMs.delete(reader)
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < this.#sweepAtMs) return
    this.#sweepAtMs = nowMs + SWEEP_MS
    for (const [reader, untilMs] of this.#activeUntilMs) if (untilMs < nowMs) this.leave(reader)
  }
}

export const isCrowded = ({ grainBytes, partBytes }: ReaderShare): boolean => grainBytes < partBytes
