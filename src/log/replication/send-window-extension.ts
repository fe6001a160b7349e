// Extends a send window of unacknowledged bytes by the path's bandwidth-delay product, measured as the bytes that the
// peer has acknowledged within the last round trip. That much is on the wire and in no queue. So a window grows by its
// own size in each round trip until the link or the receiver's disk is busy, and queues no more in front of them than
// it would for a near peer.

import type { Clock } from '#foundation/env/env.ts'

/** Acknowledgements are summed in this many intervals per round trip, which bounds the memory. */
const INTERVALS = 32

export interface SendWindowExtensionOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** 0 for a near peer, whose send windows are not extended. */
  readonly distanceMs: () => number
  readonly bytesMax: () => number
}

export class SendWindowExtension {
  /** If several send windows share the extension, they count here what they have in flight beyond their own sizes. */
  usedBytes = 0
  readonly #options: SendWindowExtensionOptions
  readonly #intervals: { readonly sinceMs: number; bytes: number }[] = []

  constructor(options: SendWindowExtensionOptions) {
    this.#options = options
  }

  acknowledged(bytes: number): void {
    const distanceMs = this.#options.distanceMs()
    if (distanceMs === 0) return
    const nowMs = this.#options.clock.monotonicMs()
    const last = this.#intervals.at(-1)
    if (last !== undefined && nowMs - last.sinceMs < distanceMs / INTERVALS) last.bytes += bytes
    else if (this.#intervals.push({ sinceMs: nowMs, bytes }) > INTERVALS) this.#intervals.shift()
  }

  get bytes(): number {
    const distanceMs = this.#options.distanceMs()
    if (distanceMs === 0) return 0
    const fromMs = this.#options.clock.monotonicMs() - distanceMs
    const bytes = this.#intervals.reduce((sum, interval) => (interval.sinceMs > fromMs ? sum + interval.bytes : sum), 0)
    return Math.min(bytes, this.#options.bytesMax())
  }
}
