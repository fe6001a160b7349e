// Tells whether a compacted log must still have every tombstone for the records that a backup has copied (decision
// 0124). A missed tombstone would bring a deleted key back in a restore.
//
// Tombstones stay for `delete.retention.ms`. So none can have been missed if, well within that time, the backup was up
// to date or began at the log start offset. The *tombstone window* is open while that holds.

import type { Clock } from '#foundation/env/env.ts'

/** Half of `delete.retention.ms` is a margin for clock steps and deposed leaders. */
const TRUSTED_SHARE = 0.5
/** If the wall clock gains more than this on the monotonic clock, the host may have been suspended. */
const CLOCK_GAIN_MS_MAX = 1000

export interface TombstoneRetention {
  /** Undefined if it is a broker default that the backup does not know. */
  readonly deleteRetentionMs: number | undefined
  /** Tombstones from before this monotonic time may be removed sooner than `delete.retention.ms` after their append. */
  readonly unprotectedBeforeMs?: number | undefined
}

/** Times are monotonic. `upToMs` is the time up to which the copy is complete. */
export class TombstoneWindow {
  readonly #clock: Clock
  /** When this connection began to read from the log start offset. */
  #startedMs = -Infinity
  /**
   * Values of `upToMs` up to this one prove nothing. They come from another process's clock, precede a suspend, or
   * describe replaced records.
   */
  #inheritedMs: number
  #retentionMsMin = Infinity
  /** The least lead of the wall clock over the monotonic clock since the last suspend. */
  #clockLeadMs: number

  constructor(clock: Clock, upToMs: number) {
    this.#clock = clock
    this.#inheritedMs = upToMs
    this.#clockLeadMs = clock.nowMs() - clock.monotonicMs()
  }

  isOpen({ deleteRetentionMs, unprotectedBeforeMs = -Infinity }: TombstoneRetention, upToMs: number): boolean {
    if (deleteRetentionMs === undefined) return false
    // A tombstone keeps the delete horizon that it got before the config was raised.
    this.#retentionMsMin = Math.min(this.#retentionMsMin, deleteRetentionMs)
    if (upToMs < unprotectedBeforeMs) return false
    const sinceMs = Math.max(this.#startedMs, upToMs > this.#inheritedMs ? upToMs : -Infinity)
    return this.#clock.monotonicMs() - sinceMs < this.#retentionMsMin * TRUSTED_SHARE
  }

  onLogStart(): void {
    this.#startedMs = this.#clock.monotonicMs()
    this.#retentionMsMin = Infinity
  }

  /** Another replica may have removed tombstones long ago. */
  onReconnected(): void {
    this.#startedMs = -Infinity
  }

  onCopyReplaced(upToMs: number): void {
    this.#inheritedMs = Math.max(this.#inheritedMs, upToMs)
  }

  /**
   * The monotonic clock stops while the host is suspended, so earlier times prove nothing, including that of a fetch in
   * flight.
   */
  noticeSuspend(upToMs: number): void {
    const monotonicMs = this.#clock.monotonicMs()
    const leadMs = this.#clock.nowMs() - monotonicMs
    this.#clockLeadMs = Math.min(this.#clockLeadMs, leadMs)
    if (leadMs - this.#clockLeadMs <= CLOCK_GAIN_MS_MAX) return
    this.#clockLeadMs = leadMs
    this.#inheritedMs = Math.max(upToMs, monotonicMs)
    this.#startedMs = -Infinity
  }
}
