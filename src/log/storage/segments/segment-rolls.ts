// Closes a log's active segment once it is `segment.ms` old, whether or not more records arrive. Retention, compaction
// and tiered storage all need closed segments, and a slow log would otherwise keep its records in the journal for
// hours.
//
// The age is measured by this node's clock. With record timestamps, a backfill of old records would get a segment per
// second, and a record from the future would keep its segment open. A roll is not journaled, so after a restart the
// last segment is open again, and its age is taken from its first timestamp.
//
// A roll first writes the log's tail back to the segment.

import type { Offset } from '#foundation/base/brand.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { TimerHeap } from '#foundation/env/timer-heap.ts'
import type { Log } from '../log/log.ts'
import type { JournaledLogState } from '../journal/log-state.ts'
import { firstBatchMaxTimestamp } from '../cache/tail-append.ts'

interface ActiveSegment {
  readonly base: Offset
  /** When the segment got its first record, on the monotonic clock. */
  openedMs: number
  timer: Timer | undefined
}

export interface SegmentRollSchedulerDeps {
  readonly clock: Clock
  readonly timers: Timers
  readonly delayMsMin: number
  /** Queues a writeback of the log's tail. */
  readonly writeBack: (log: Log) => void
}

export class SegmentRollScheduler {
  readonly #deps: SegmentRollSchedulerDeps
  /** Has entries only for logs whose active segment holds records. */
  readonly #active = new Map<Log, ActiveSegment>()
  readonly #timers: TimerHeap<Log>
  #closed = false

  constructor(deps: SegmentRollSchedulerDeps) {
    this.#deps = deps
    this.#timers = new TimerHeap(deps, (log) => this.#onTimer(log))
  }

  /** Starts tracking a recovered log. */
  adopt(log: Log): void {
    const { segments, tail } = log.state
    const firstMs = segments.at(-1)?.firstTimestampMs ?? (tail[0] ? firstBatchMaxTimestamp(tail[0]) : -1)
    this.#track(log, firstMs < 0 ? 0 : Math.max(0, this.#deps.clock.nowMs() - firstMs))
  }

  /** Call this after the log's journaled state has changed. */
  changed(log: Log): void {
    if (activeBase(log.state) !== this.#active.get(log)?.base) this.#track(log, 0)
  }

  /** Call this after `segment.ms` has changed. */
  reschedule(log: Log): void {
    const active = this.#active.get(log)
    if (active !== undefined) this.#schedule(log, active)
  }

  /** See `StoredLog.roll`. */
  rollNow(log: Log): void {
    const active = this.#active.get(log)
    if (active === undefined) return
    active.openedMs = -Infinity
    this.#schedule(log, active)
    this.#roll(log)
  }

  forget(log: Log): void {
    this.#active.get(log)?.timer?.cancel()
    this.#active.delete(log)
    log.files.cancelRoll()
  }

  close(): void {
    this.#closed = true
    for (const log of this.#active.keys()) this.forget(log)
  }

  #track(log: Log, ageMs: number): void {
    this.forget(log)
    const base = activeBase(log.state)
    if (base === undefined || log.lifecycle.isDropped || this.#closed) return
    const active = { base, openedMs: this.#deps.clock.monotonicMs() - ageMs, timer: undefined }
    this.#active.set(log, active)
    this.#schedule(log, active)
  }

  #remainingMs(log: Log, active: ActiveSegment): number {
    return active.openedMs + log.config.segmentMs - this.#deps.clock.monotonicMs()
  }

  #schedule(log: Log, active: ActiveSegment): void {
    active.timer?.cancel()
    const delayMs = Math.max(this.#remainingMs(log, active), this.#deps.delayMsMin)
    active.timer = this.#timers.after(delayMs, log)
  }

  #onTimer(log: Log): void {
    const active = this.#active.get(log)!
    // Re-arm the timer until the roll has happened, because the writeback that it needs can fail on a full disk.
    this.#schedule(log, active)
    if (this.#remainingMs(log, active) <= 0) this.#roll(log)
  }

  #roll(log: Log): void {
    const { state } = log
    if (state.tail.length > 0 || log.files.isBusy || log.files.written !== undefined) {
      // The committer closes the segment when it journals the extents of the write.
      log.files.requestRoll()
      this.#deps.writeBack(log)
      return
    }
    state.roll()
    this.changed(log)
  }
}

/** The base offset of the active segment, which may be in the journal only; undefined while it holds no record. */
function activeBase({ segments, tail }: JournaledLogState): Offset | undefined {
  const last = segments.at(-1)
  return last === undefined || last.rolled === true ? tail[0]?.base : last.baseOffset
}
