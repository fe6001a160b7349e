// Decides which readings enter a backup (decision 0106). A reading must wait for the records acknowledged before it, or
// a restored consumer could skip input whose output is missing.
//
// The safe offsets wait for every partition. The latest offsets do not wait for stale partitions, and are stored only
// while they differ from the safe ones. `parts` holds what the backup uploads next besides records.

import type { BackupProblem } from './backup-problems.ts'
import type { PendingClusterState } from './cluster-state.ts'
import { type Coverage, type OffsetsAge, UNKNOWN_OFFSETS_AGE } from './coverage.ts'
import type { OffsetsReading } from './offsets-poller.ts'
import { PendingGroupOffsets } from './pending-group-offsets.ts'

type NumberedReading = OffsetsReading & { readonly number: number }

export class OffsetsGate {
  readonly #parts: Pick<PendingClusterState, 'takeOffsets' | 'takeLatestOffsets'>
  readonly #stored: Coverage | null
  readonly #heldForAll = new PendingGroupOffsets<NumberedReading>()
  readonly #heldForCurrent = new PendingGroupOffsets<NumberedReading>()
  #readings = 0
  #safe: NumberedReading | undefined
  #latest: NumberedReading | undefined
  #hasOwnSafe = false

  /** `stored` has the ages of the offsets that earlier runs left in this backup copy. */
  constructor(parts: Pick<PendingClusterState, 'takeOffsets' | 'takeLatestOffsets'>, stored: Coverage | null) {
    this.#parts = parts
    this.#stored = stored
  }

  /** True once this run has added safe offsets that it read from all coordinators. */
  get hasOwnSafe(): boolean {
    return this.#hasOwnSafe
  }

  get hasOwnLatest(): boolean {
    return this.#latest !== undefined
  }

  /**
   * The groups skipped by the offsets last added to the backup. A later reading that has them may still be held back.
   */
  get skipped(): readonly BackupProblem[] {
    return this.#latest?.skipped ?? []
  }

  get ages(): { readonly safeOffsetsMs: number; readonly latestOffsets: OffsetsAge } {
    return {
      safeOffsetsMs: this.#safe?.age.readMs ?? this.#stored?.safeOffsetsMs ?? -1,
      latestOffsets: this.#latest?.age ?? this.#stored?.latestOffsets ?? UNKNOWN_OFFSETS_AGE,
    }
  }

  /** `readMs` is when the last response arrived, on the monotonic clock. */
  hold(reading: OffsetsReading, readMs: number): void {
    const numbered = { ...reading, number: ++this.#readings }
    this.#heldForAll.hold(numbered, readMs)
    this.#heldForCurrent.hold(numbered, readMs)
  }

  /**
   * Every record acknowledged before these monotonic times has been fetched: from all partitions, and from those that
   * are not stale.
   */
  release({ allMs, currentMs }: { readonly allMs: number; readonly currentMs: number }): void {
    const [safe, latest] = [this.#heldForAll.release(allMs), this.#heldForCurrent.release(currentMs)]
    if (safe === undefined && latest === undefined) return
    if (safe !== undefined) {
      this.#parts.takeOffsets(safe)
      this.#safe = safe
      this.#hasOwnSafe ||= safe.age.listedMs === safe.age.readMs
    }
    for (const reading of [safe, latest]) {
      if (reading !== undefined && reading.number > (this.#latest?.number ?? 0)) this.#latest = reading
    }
    const { bytes } = this.#latest!
    this.#parts.takeLatestOffsets(
      this.#safe !== undefined && Buffer.compare(this.#safe.bytes, bytes) === 0 ? null : bytes,
    )
  }
}
