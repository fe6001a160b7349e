// Decides which batches keep their header, and so their producer's sequence, when compaction removes all their records.
// Any replica may rebuild its producer state from this log. It must then find either a producer's true next sequence,
// or an expiry filler, which says that batches of expired producers were removed (law R12 in docs/laws.md).

import type { Offset } from '#foundation/base/brand.ts'
import { BATCHES_PER_PRODUCER } from '../producers/producer-entry.ts'
import { Mark, type OffsetMarks } from './offset-marks.ts'

/** The estimated memory per tracked producer. */
const PRODUCER_BYTES = 256
const TRACKED_PRODUCERS = { min: 16, max: 50_000 }

export interface CompactionProducerState {
  /**
   * The offset from which a rebuild may need the producer's batches, or undefined if its batch at `base` has expired.
   */
  sequencesNeededFrom(producerId: number, base: Offset): Offset | undefined
}

export class ProducerSequences {
  readonly #state: CompactionProducerState | undefined
  readonly #marks: OffsetMarks
  readonly #trackedMax: number
  /** The base offsets of each producer's last scanned batches, ascending. */
  readonly #lastBatches = new Map<number, Offset[]>()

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
      // Clearing the map bounds its memory, and is safe: at worst a few more headers of each producer are kept.
      if (this.#lastBatches.size === this.#trackedMax) this.#lastBatches.clear()
      this.#lastBatches.set(producerId, (last = []))
    }
    let at = last.length
    for (; at > 0 && last[at - 1]! > base; at--) last[at] = last[at - 1]!
    last[at] = base
    if (last.length > BATCHES_PER_PRODUCER) this.#marks.add(Mark.OLD_SEQUENCE, last.shift()!)
  }

  /** Whether a batch without records must stay, or why it may go. Call it in offset order. */
  fateOf(producerId: number, base: Offset): 'needed' | 'unneeded' | 'expired' {
    // The state never holds an id above 2^53, so no rebuild needs its batches.
    if (this.#marks.count(Mark.OLD_SEQUENCE, base) > 0 || !Number.isSafeInteger(producerId)) return 'unneeded'
    const neededFrom = this.#state === undefined ? 0 : this.#state.sequencesNeededFrom(producerId, base)
    if (neededFrom === undefined) return 'expired'
    return base >= neededFrom ? 'needed' : 'unneeded'
  }
}
