// The delivery state of every offset from a share partition's start offset on, as ranges of offsets in the same state.
// One range may cover millions of offsets. The last range is open-ended and holds what was never delivered.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { DeliveryState, isDeliveryDone, isPublishing, type OffsetSpan, spanSize } from '../state/share-state.ts'
import { NO_RETRY_OPTIONS, type RetryOptions } from './delivery-rules.ts'

export interface RecordDelivery {
  readonly state: number
  /** How often the records were acquired. */
  readonly count: number
  /** The member that holds the lock; empty unless the records are acquired. */
  readonly memberId: string
  /** When the lock expires, on the monotonic clock; 0 unless the records are acquired. */
  readonly dueMs: number
  /** True if the records are archiving because a consumer rejected them, and not because they ran out of attempts. */
  readonly isRejected: boolean
  /** What the consumer of failed records gave as the cause, or the result of a completing job. */
  readonly error: string
  /** The options with which the records were acquired. */
  readonly retry: RetryOptions
  /** True if an earlier leader granted the lock, and its holder has not renewed it here. */
  readonly isInherited: boolean
}

export interface DeliveryRange extends OffsetSpan {
  readonly delivery: RecordDelivery
}

export const UNDELIVERED: RecordDelivery = {
  state: DeliveryState.AVAILABLE,
  count: 0,
  memberId: '',
  dueMs: 0,
  isRejected: false,
  error: '',
  retry: NO_RETRY_OPTIONS,
  isInherited: false,
}

/**
 * The placeholder for records in a retry back-off or behind their key's head, which are kept in packed lists. They look
 * finished here, so that they need no range of their own until `bringBack`.
 */
export const SET_ASIDE: RecordDelivery = { ...UNDELIVERED, state: DeliveryState.ARCHIVED }

/** A sentinel that is greater than any log offset. */
export const UNBOUNDED_OFFSET = Number.MAX_SAFE_INTEGER

export class DeliveryRanges {
  /** Invariant: the list is contiguous and never empty, and adjacent ranges differ in state. */
  readonly #ranges: DeliveryRange[]
  #unfinishedCount = 0

  constructor(startOffset: number) {
    this.#ranges = [{ firstOffset: startOffset, lastOffset: UNBOUNDED_OFFSET, delivery: UNDELIVERED }]
  }

  get startOffset(): number {
    return this.#ranges[0]!.firstOffset
  }

  /** Records that were delivered and are not done: acquired, released, archiving or publishing. */
  get unfinishedCount(): number {
    return this.#unfinishedCount
  }

  get all(): readonly DeliveryRange[] {
    return this.#ranges
  }

  /** The first range that ends at or above `from`, begins at or below `to`, and passes the test. */
  find(from: number, to: number, test: (delivery: RecordDelivery) => boolean): DeliveryRange | undefined {
    for (let i = this.#indexOf(from); i < this.#ranges.length; i++) {
      const range = this.#ranges[i]!
      if (range.firstOffset > to) break
      if (test(range.delivery)) return range
    }
    return undefined
  }

  /**
   * Sets each part of the span to the state that `change` returns, if any, then advances the start offset past finished
   * records.
   */
  update(span: OffsetSpan, change: (part: DeliveryRange) => RecordDelivery | undefined): void {
    const ranges = this.#ranges
    for (let at = span.firstOffset; at <= span.lastOffset;) {
      const i = this.#indexOf(at)
      const range = ranges[i]!
      if (range.firstOffset > span.lastOffset) break
      const firstOffset = Math.max(at, range.firstOffset)
      const lastOffset = Math.min(span.lastOffset, range.lastOffset)
      const delivery = change({ firstOffset, lastOffset, delivery: range.delivery })
      if (delivery !== undefined) {
        assertTransition(range.delivery, delivery)
        this.#replace(i, { firstOffset, lastOffset, delivery })
      }
      at = lastOffset + 1
    }
    if (isDeliveryDone(ranges[0]!.delivery.state)) ranges.shift()
    assert(!isDeliveryDone(ranges[0]!.delivery.state), 'the start offset is at a finished record')
    assert(this.#unfinishedCount >= 0, 'the count of unfinished records is negative')
    assert(ranges.length > 1 || this.#unfinishedCount === 0, 'unfinished records have no range')
  }

  /** Sets the span's records aside. Its ends must be available, and its other offsets may also look finished. */
  setAside(span: OffsetSpan): void {
    const ranges = this.#ranges
    const [i, j] = [this.#indexOf(span.firstOffset), this.#indexOf(span.lastOffset)]
    if (j - i > 1) {
      const inner = { firstOffset: ranges[i + 1]!.firstOffset, lastOffset: ranges[j - 1]!.lastOffset }
      for (const range of ranges.splice(i + 1, j - i - 1, { ...inner, delivery: SET_ASIDE })) {
        assert(isAvailableOrDone(range), 'a record that is in use is set aside')
        this.#unfinishedCount -= spanSize(range) * weightOf(range.delivery)
      }
    }
    this.update(span, (part) => {
      assert(isAvailableOrDone(part), 'a record that is in use is set aside')
      return isDeliveryDone(part.delivery.state) ? undefined : SET_ASIDE
    })
  }

  countAvailable({ firstOffset, lastOffset }: OffsetSpan, test: (delivery: RecordDelivery) => boolean): number {
    let count = 0
    for (let i = this.#indexOf(firstOffset); (this.#ranges[i]?.firstOffset ?? Infinity) <= lastOffset; i++) {
      const range = this.#ranges[i]!
      if (range.delivery.state !== DeliveryState.AVAILABLE || !test(range.delivery)) continue
      count += Math.min(lastOffset, range.lastOffset) - Math.max(firstOffset, range.firstOffset) + 1
    }
    return count
  }

  /** Makes records available that were set aside after `count` deliveries. */
  bringBack({ firstOffset, lastOffset }: OffsetSpan, count: number, error = ''): void {
    const { startOffset } = this
    if (firstOffset < startOffset)
      this.#ranges.unshift({ firstOffset, lastOffset: startOffset - 1, delivery: SET_ASIDE })
    const i = this.#indexOf(firstOffset)
    const range = this.#ranges[i]!
    assert(isDeliveryDone(range.delivery.state) && lastOffset <= range.lastOffset, 'a waiting record was not set aside')
    this.#replace(i, { firstOffset, lastOffset, delivery: { ...UNDELIVERED, count, error } })
  }

  #replace(i: number, part: DeliveryRange): void {
    assert(part.lastOffset < UNBOUNDED_OFFSET, 'the open end is never delivered')
    const ranges = this.#ranges
    const old = ranges[i]!
    this.#unfinishedCount += spanSize(part) * (weightOf(part.delivery) - weightOf(old.delivery))
    const pieces: DeliveryRange[] = i > 0 ? [ranges[i - 1]!] : []
    if (old.firstOffset < part.firstOffset) pieces.push({ ...old, lastOffset: part.firstOffset - 1 })
    pushJoined(pieces, part)
    if (old.lastOffset > part.lastOffset) pushJoined(pieces, { ...old, firstOffset: part.lastOffset + 1 })
    if (i + 1 < ranges.length) pushJoined(pieces, ranges[i + 1]!)
    const from = Math.max(0, i - 1)
    ranges.splice(from, Math.min(ranges.length, i + 2) - from, ...pieces)
  }

  #indexOf(offset: number): number {
    return binarySearchBoundary(this.#ranges.length - 1, (i) => this.#ranges[i]!.lastOffset < offset)
  }
}

/**
 * Asserts that the state change is one of those listed in `delivery-window.ts`. A never-delivered offset may change to
 * any state, because loading stored state does that.
 */
function assertTransition(from: RecordDelivery, to: RecordDelivery): void {
  const { AVAILABLE, ACQUIRED, ARCHIVING, ARCHIVED, FAILING } = DeliveryState
  assert(!isDeliveryDone(from.state), 'a finished record changes its state')
  assert((to.state === ACQUIRED) === (to.memberId !== ''), 'exactly the acquired records have a holder')
  if (to.state === ACQUIRED) assert(to.dueMs > 0, 'a lock never expires')
  if (from.state === ACQUIRED) {
    assert(to.state !== ACQUIRED || to.memberId === from.memberId, 'a lock changes its holder')
    const isUndone = to.state === AVAILABLE && to.count === from.count - 1
    assert(isDeliveryDone(to.state) || isUndone || to.count === from.count, 'a held record changes its delivery count')
  } else if (from.state === ARCHIVING) {
    assert(to.state === ARCHIVED || to.state === FAILING, 'a record that is owed a dead letter is not archived next')
  } else if (isPublishing(from.state)) {
    assert(isDeliveryDone(to.state), 'a job that has its outcome is not finished next (law R9.27)')
  } else if (to.state === ACQUIRED) {
    assert(to.count === from.count + 1, 'a delivery is not counted once')
  } else if (from.count > 0) {
    const staysAvailable = to.state === AVAILABLE && to.count === from.count
    const ends = to.state === ARCHIVED || to.state === ARCHIVING || to.state === FAILING
    assert(staysAvailable || ends, 'a released record changes without a delivery')
  }
}

function isAvailableOrDone({ delivery: { state } }: DeliveryRange): boolean {
  return state === DeliveryState.AVAILABLE || isDeliveryDone(state)
}

function weightOf({ state, count }: RecordDelivery): number {
  return isDeliveryDone(state) || count === 0 ? 0 : 1
}

function pushJoined(pieces: DeliveryRange[], range: DeliveryRange): void {
  const last = pieces.at(-1)
  if (last === undefined || !isAlike(last.delivery, range.delivery)) pieces.push(range)
  else pieces[pieces.length - 1] = { ...last, lastOffset: range.lastOffset }
}

/**
 * Whether two ranges can be merged. Two finished ranges always can, because acknowledged and archived records are
 * treated alike.
 */
function isAlike(a: RecordDelivery, b: RecordDelivery): boolean {
  if (isDeliveryDone(a.state)) return isDeliveryDone(b.state)
  return (
    a.state === b.state &&
    a.count === b.count &&
    a.memberId === b.memberId &&
    a.dueMs === b.dueMs &&
    a.isRejected === b.isRejected &&
    a.error === b.error &&
    a.retry === b.retry &&
    a.isInherited === b.isInherited
  )
}
