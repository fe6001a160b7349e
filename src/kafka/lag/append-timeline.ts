// When the records of one replica were appended. Spans are merged as they age, so their number grows with the logarithm
// of the time covered. The lag monitor uses these times to tell how long a group's oldest unread record has waited.

/** A record is dated to the middle of its span, so the error is half of this width. */
const SPAN_WIDTH = { seconds: 12, fractionOfAge: 0.08 }
/** A span's first second and its width share one number. Both stay below this, which is three years. */
const SECONDS_MAX = 94_000_000
/** How many spans are added between two merges. */
const MERGE_EVERY = 8
const ZEROS = Array.from({ length: 2 * MERGE_EVERY }, () => 0)
export const SPAN_BYTES = 16

const pack = (first: number, last: number): number => first * SECONDS_MAX + (last - first)
const firstOf = (packed: number): number => Math.floor(packed / SECONDS_MAX)
const lastOf = (packed: number): number => firstOf(packed) + (packed % SECONDS_MAX)

export class AppendTimeline {
  /** Pairs of a span's first offset and its packed times, oldest first. Only `#length` numbers are in use. */
  #spans: number[] = []
  #length = 0

  get bytes(): number {
    return (this.#spans.length / 2) * SPAN_BYTES
  }

  /** Notes that the offsets from `offset` on arrive between two whole seconds. */
  add(offset: number, first: number, last: number, spansMax: number): void {
    // Offsets are used again after an operator has accepted the loss of committed records.
    while (this.#length > 0 && this.#spans[this.#length - 2]! >= offset) this.#length -= 2
    if (this.#length === this.#spans.length) this.shrink(last, spansMax)
    this.#spans[this.#length++] = offset
    this.#spans[this.#length++] = pack(first, last)
  }

  /** Merges spans, beyond the usual width if `spansMax` demands it, and leaves room for a few new ones. */
  shrink(now: number, spansMax: number): void {
    const room = Math.min(MERGE_EVERY, this.#length / 2 + 1, Math.ceil(spansMax / 4))
    this.#merge(now, 1)
    for (let factor = 1.25; this.#length / 2 > Math.max(1, spansMax - room); factor *= 1.25) this.#merge(now, factor)
    // `push` would reserve half as much again.
    const length = this.#length + 2 * room
    const missing = length - this.#spans.length
    if (missing > 0) this.#spans = this.#spans.concat(ZEROS.slice(0, missing))
    else if (this.#spans.length > 2 * spansMax) this.#spans = this.#spans.slice(0, length)
  }

  #merge(now: number, factor: number): void {
    const spans = this.#spans
    let kept = Math.min(2, this.#length)
    for (let at = 2; at < this.#length; at += 2) {
      const first = firstOf(spans[kept - 1]!)
      const last = lastOf(spans[at + 1]!)
      if (last - first <= factor * Math.max(SPAN_WIDTH.seconds, (now - last) * SPAN_WIDTH.fractionOfAge)) {
        spans[kept - 1] = pack(first, last)
      } else {
        spans[kept++] = spans[at]!
        spans[kept++] = spans[at + 1]!
      }
    }
    this.#length = kept
  }

  /** The record's age in seconds, or undefined if it precedes the timeline. An inexact age is a lower bound. */
  ageOf(offset: number, now: number): { readonly seconds: number; readonly isExact: boolean } | undefined {
    let at = this.#length - 2
    while (at >= 0 && this.#spans[at]! > offset) at -= 2
    if (at < 0) return undefined
    const oldest = Math.max(0, now - firstOf(this.#spans[at + 1]!))
    if (this.#spans[at] === offset) return { seconds: oldest, isExact: true }
    const newest = Math.max(0, now - lastOf(this.#spans[at + 1]!))
    const isExact = oldest - newest <= Math.max(SPAN_WIDTH.seconds, newest * SPAN_WIDTH.fractionOfAge) + 1
    return { seconds: isExact ? (oldest + newest) / 2 : newest, isExact }
  }
}
