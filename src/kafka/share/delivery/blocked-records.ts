// The records that wait behind an earlier one with their key (`key-order.ts`). They are kept in flat arrays in offset
// order, and each links to the next one with its key, so that a record takes a few numbers and no object.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'

/** A record's *status* is its delivery count while it is set aside, and otherwise one of these. */
export const BlockedStatus = {
  /** It was delivered before its key had an order, and still has a lock, a back-off or a pending dead letter. */
  STRAY: -1,
  /** It has finished out of turn, as a stray or by its deletion. */
  FINISHED: -2,
  ABSENT: -3,
} as const
const { STRAY, FINISHED, ABSENT } = BlockedStatus

export const NO_OFFSET = -1
/** Three numbers, in arrays that are at least half full. */
export const BLOCKED_RECORD_BYTES = 48

export class BlockedRecords {
  #offsets: number[] = []
  #statuses: number[] = []
  #nextOffsets: number[] = []
  /** Invariant: no entry before this index is unfinished. */
  #first = 0
  #size = 0
  #strayCount = 0

  /** Includes the finished ones that have not been taken. */
  get size(): number {
    return this.#size
  }

  get strayCount(): number {
    return this.#strayCount
  }

  /** The lowest unfinished offset; Infinity if there is none. */
  get firstOffset(): number {
    while (this.#first < this.#offsets.length && this.#statuses[this.#first]! <= FINISHED) this.#first++
    return this.#offsets[this.#first] ?? Infinity
  }

  /** `previous` is the key's last blocked offset, or `NO_OFFSET`. */
  add(offset: number, status: number, previous: number): void {
    assert(offset > (this.#offsets.at(-1) ?? NO_OFFSET), 'records are blocked out of order')
    if (previous !== NO_OFFSET) this.#nextOffsets[this.#indexOf(previous)] = offset
    this.#offsets.push(offset)
    this.#statuses.push(status)
    this.#nextOffsets.push(NO_OFFSET)
    this.#size++
    if (status === STRAY) this.#strayCount++
  }

  statusOf(offset: number): number {
    const i = this.#indexOf(offset)
    return this.#offsets[i] === offset ? this.#statuses[i]! : ABSENT
  }

  /** The key's next blocked offset after this one, or `NO_OFFSET`. */
  nextAfter(offset: number): number {
    return this.#nextOffsets[this.#indexOf(offset)]!
  }

  setStatus(offset: number, status: number): void {
    this.#setStatusAt(this.#indexOf(offset), status)
  }

  /** Removes a key's first blocked record, and returns the offset of its next one, or `NO_OFFSET`. */
  take(offset: number): number {
    const i = this.#indexOf(offset)
    const next = this.#nextOffsets[i]!
    this.#setStatusAt(i, ABSENT)
    if (2 * --this.#size < this.#offsets.length) this.#compact()
    return next
  }

  /** The records below `endOffset` that are set aside, in offset order. Their status may be set meanwhile. */
  *setAsideBelow(endOffset: number): Generator<{ readonly offset: number; readonly deliveryCount: number }> {
    for (let i = this.#first; i < this.#offsets.length && this.#offsets[i]! < endOffset; i++) {
      if (this.#statuses[i]! >= 0) yield { offset: this.#offsets[i]!, deliveryCount: this.#statuses[i]! }
    }
  }

  #setStatusAt(i: number, status: number): void {
    assert(this.#statuses[i]! !== ABSENT, 'a record that is not blocked changes its status')
    if (this.#statuses[i] === STRAY) this.#strayCount--
    this.#statuses[i] = status
  }

  #compact(): void {
    const statuses = this.#statuses
    const isKept = (_: number, i: number): boolean => statuses[i] !== ABSENT
    this.#offsets = this.#offsets.filter(isKept)
    this.#nextOffsets = this.#nextOffsets.filter(isKept)
    this.#statuses = statuses.filter(isKept)
    this.#first = 0
  }

  #indexOf(offset: number): number {
    const offsets = this.#offsets
    return binarySearchBoundary(offsets.length, (i) => offsets[i]! < offset)
  }
}
