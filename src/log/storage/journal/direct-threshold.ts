// Decides whether large appends bypass the journal, by the measured disk (decision 0229).
//
// A direct write waits for two fsyncs in a row, and an append in the journal is written twice. So the journal is the
// faster way while the disk can write all waiting bytes in the time of one fsync. It then takes appends of any size.
// Otherwise it takes no large ones at all, because a mixture of both ways is slower than either.

import { FAST_SYNC_MS } from '../segments/bulk-writes.ts'

/** A frame of this size measures the bandwidth, and a smaller one the fsync time. */
const LARGE_FRAME_BYTES = 256 * 1024
const ASSUMED_MS_PER_BYTE = 1 / (1024 * 1024)
const LARGE_FRAME_WEIGHT = 1 / 8
/** Each small frame lets the measured bandwidth fade, because a low one prevents the frames that could correct it. */
const SMALL_FRAME_WEIGHT = 1 / 1024
const PEAK_DECAY = 1 / 64
/** Limits the waiting bytes that the journal may take, as a multiple of `directBytesMin`. */
const FACTOR_MAX = 16

export class DirectThreshold {
  readonly #bytesMin: number
  #fastestSyncMs: number | undefined
  #msPerByte = ASSUMED_MS_PER_BYTE
  /** The most bytes that have lately waited for the disk at once. */
  #peakBytes = 0

  constructor(directBytesMin: number) {
    this.#bytesMin = directBytesMin
  }

  /** Called with the size of each frame, the time that its durable write took, and the bytes that wait behind it. */
  onFrame(bytes: number, ms: number, queuedBytes: number): void {
    this.#peakBytes = Math.max(bytes + queuedBytes, this.#peakBytes * (1 - PEAK_DECAY))
    if (bytes < LARGE_FRAME_BYTES) {
      this.#fastestSyncMs = Math.min(this.#fastestSyncMs ?? ms, ms)
      this.#msPerByte += (ASSUMED_MS_PER_BYTE - this.#msPerByte) * SMALL_FRAME_WEIGHT
    } else if (this.#fastestSyncMs !== undefined) {
      this.#fastestSyncMs = Math.min(this.#fastestSyncMs, ms)
      this.#msPerByte += ((ms - this.#fastestSyncMs) / bytes - this.#msPerByte) * LARGE_FRAME_WEIGHT
    }
  }

  /** Whether the journal is the slower way for large appends, while all logs together have `queuedBytes` waiting. */
  isExceeded(queuedBytes: number): boolean {
    const syncMs = this.#fastestSyncMs ?? 0
    // A second fast fsync costs less than the CPU time of a second write.
    if (syncMs <= FAST_SYNC_MS) return true
    const factor = Math.min(syncMs / this.#msPerByte / LARGE_FRAME_BYTES, FACTOR_MAX)
    return Math.max(queuedBytes, this.#peakBytes) >= factor * this.#bytesMin
  }
}
