// Counts bytes and records over a sliding window, without a timer. Time is divided into slots of equal length, and the
// counter keeps a sum for each recent slot. Old slots are cleared by the next addition, so an idle counter costs no
// time.

/** Rates are averages over this time. */
export const RATE_WINDOW_SECONDS = 10
const SLOT_MS = 2_000
const WINDOW_SLOTS = (RATE_WINDOW_SECONDS * 1000) / SLOT_MS
/** The rate window begins and ends within a slot, so it touches one more slot than it is long. */
const KEPT_SLOTS = WINDOW_SLOTS + 1

export const rateSlotAt = (monotonicMs: number): number => Math.floor(monotonicMs / SLOT_MS)

/** The position of a slot's bytes in the ring. Its records follow. */
const positionOf = (slot: number): number => 2 * (slot % KEPT_SLOTS)

export interface TrafficAmount {
  bytes: number
  records: number
}

export class RateCounter {
  /** The newest slot. Its sums are fields, so that the usual addition touches no other object. */
  #slot = 0
  #bytes = 0
  #records = 0
  /** The sums of the earlier slots. */
  readonly #ring = Array.from({ length: 2 * KEPT_SLOTS }, () => 0)

  add(slot: number, bytes: number, records: number): void {
    if (slot > this.#slot) this.#advanceTo(slot)
    this.#bytes += bytes
    this.#records += records
  }

  /** What was added in the rate window that ends at `nowMs`. The oldest slot counts in proportion to its overlap. */
  inWindow(nowMs: number): TrafficAmount {
    const windowStart = nowMs / SLOT_MS - WINDOW_SLOTS
    const sum = { bytes: 0, records: 0 }
    for (let slot = Math.max(0, Math.floor(windowStart), this.#slot - WINDOW_SLOTS); slot <= this.#slot; slot++) {
      const overlap = Math.min(1, slot + 1 - windowStart)
      sum.bytes += overlap * (slot === this.#slot ? this.#bytes : this.#ring[positionOf(slot)]!)
      sum.records += overlap * (slot === this.#slot ? this.#records : this.#ring[positionOf(slot) + 1]!)
    }
    return sum
  }

  #advanceTo(newest: number): void {
    for (let slot = Math.max(this.#slot, newest - WINDOW_SLOTS); slot < newest; slot++) {
      this.#ring[positionOf(slot)] = slot === this.#slot ? this.#bytes : 0
      this.#ring[positionOf(slot) + 1] = slot === this.#slot ? this.#records : 0
    }
    this.#slot = newest
    this.#bytes = this.#records = 0
  }
}
