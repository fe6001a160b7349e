// Decides which batches of idempotent producers keep their header when compaction removes all their records. Any replica may rebuild
// its producer state from this log, and must then find either a producer's true next sequence, or no trace of it (law R12).

import type { Offset } from '../../base/brand.ts'
import { BATCHES_PER_PRODUCER } from '../producers/producer-entry.ts'
import { Mark, type OffsetMarks } from './offset-marks.ts'

/** The estimated memory per tracked producer. */
const PRODUCER_BYTES = 256
const TRACKED_PRODUCERS = { min: 16, max: 50_000 }
const SURVIVOR_SLOTS_PER_TRACKED = 32

export interface CompactionProducerState {
  /** See `ProducerState.sequencesNeededFrom`. */
  sequencesNeededFrom(producerId: number): Offset | undefined
  /** See `ProducerTracker.ensureSnapshotCovers`. */
  ensureSnapshotCovers(offset: Offset): Promise<boolean>
}

export class ProducerSequences {
  readonly #state: CompactionProducerState | undefined
  readonly #marks: OffsetMarks
  readonly #trackedMax: number
  /** The base offsets of each producer's last scanned batches, ascending. */
  readonly #lastBatches = new Map<number, Offset[]>()
  /** 1 for each producer with a retained batch, by its id modulo the length. A collision only retains some more headers. */
  #survivors: Uint8Array | undefined
  #snapshot: 'unneeded' | 'needed' | 'saved' = 'unneeded'

  /** Without `state`, no producer counts as expired. */
  constructor(state: CompactionProducerState | undefined, marks: OffsetMarks, bytesMax: number) {
    const { min, max } = TRACKED_PRODUCERS
    this.#state = state
    this.#marks = marks
    this.#trackedMax = Math.max(min, Math.min(max, Math.floor(bytesMax / PRODUCER_BYTES)))
  }

  /** Call once for each batch during the scan, in any order. */
  noteScanned(producerId: number, base: Offset): void {
    let last = this.#lastBatches.get(producerId)
    if (last === undefined) {
      // Starting over only leaves a few more batches of each producer unmarked.
      if (this.#lastBatches.size === this.#trackedMax) this.#lastBatches.clear()
      this.#lastBatches.set(producerId, (last = []))
    }
    let at = last.length
    for (; at > 0 && last[at - 1]! > base; at--) last[at] = last[at - 1]!
    last[at] = base
    if (last.length > BATCHES_PER_PRODUCER) this.#marks.add(Mark.OLD_SEQUENCE, last.shift()!)
  }

  /** Call for each batch that the rewrite retains, with or without records. */
  noteRetained(producerId: number): void {
    this.#survivors ??= new Uint8Array(this.#trackedMax * SURVIVOR_SLOTS_PER_TRACKED + 1)
    this.#survivors[producerId % this.#survivors.length] = 1
  }

  /** Whether a batch without records must stay. Call it in offset order. */
  isNeeded(producerId: number, base: Offset): boolean {
    if (this.#marks.count(Mark.OLD_SEQUENCE, base) > 0) return false
    const neededFrom = this.#state === undefined ? 0 : this.#state.sequencesNeededFrom(producerId)
    if (neededFrom !== undefined) return base >= neededFrom
    // A rebuild would take an earlier batch of this expired producer for its last, and refuse its next one as out of order.
    if (this.#survivors?.[producerId % this.#survivors.length] === 1) return true
    if (this.#snapshot === 'unneeded') this.#snapshot = 'needed'
    return false
  }

  /**
   * Call before segments below `end` are replaced, and replace them only if it returns true. An older snapshot may hold an earlier
   * sequence of an expired producer, which a replay would no longer correct.
   */
  async prepareReplacement(end: Offset): Promise<boolean> {
    if (this.#snapshot === 'needed' && (await this.#state!.ensureSnapshotCovers(end))) this.#snapshot = 'saved'
    return this.#snapshot !== 'needed'
  }
}
