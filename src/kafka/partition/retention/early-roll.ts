// Rolls the active segment of a coordinator's log, such as `__consumer_offsets`, as soon as it is as large as all
// earlier segments together. Compaction never touches the active segment, so this keeps the log, and its replay at
// startup, in proportion to the live state (decision 0128).

import type { Offset } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'

/** A smaller active segment is replayed in about the time that compacting it would take. */
const ACTIVE_BYTES_MIN = 64 * 1024
/**
 * How long compaction spares a rolled segment, depending on whether a client has read the log recently. Backups and
 * cluster links must read these records before they are compacted, or they lose a cut (law R13 in docs/laws.md).
 */
const HOLD_MS = { withoutReader: 30_000, withReader: 600_000 }

export class EarlyRoll {
  readonly #log: Pick<ReplicatedLog, 'segments' | 'roll'>
  readonly #clock: Clock
  #hold: { readonly from: Offset; readonly sinceMs: number } | undefined
  #readMs = -Infinity

  constructor(log: Pick<ReplicatedLog, 'segments' | 'roll'>, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /** The offset at which compaction must stop for now, if any. */
  get heldFrom(): Offset | undefined {
    const nowMs = this.#clock.monotonicMs()
    const holdMs = nowMs - this.#readMs < HOLD_MS.withReader ? HOLD_MS.withReader : HOLD_MS.withoutReader
    if (this.#hold !== undefined && nowMs - this.#hold.sinceMs >= holdMs) this.#hold = undefined
    return this.#hold?.from
  }

  /** Call when a client fetches from the log or lists its offsets. */
  noteRead(): void {
    this.#readMs = this.#clock.monotonicMs()
  }

  /** Call periodically. `mayBeCopied` is true if a backup or link may be reading the log. */
  rollIfDue(mayBeCopied: boolean): void {
    if (this.heldFrom !== undefined) return
    const segments = this.#log.segments()
    const active = segments.at(-1)
    const sealedBytes = segments.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0)
    if (active === undefined || active.bytes < Math.max(ACTIVE_BYTES_MIN, sealedBytes)) return
    if (mayBeCopied) this.#hold = { from: active.baseOffset, sinceMs: this.#clock.monotonicMs() }
    this.#log.roll()
  }
}
