// The state machine of a share partition (KIP-932). It does no I/O: time is a parameter, and the caller persists the changes that
// `takeUpdate` returns.
//
//   AVAILABLE → ACQUIRED → ACKNOWLEDGED                 accepted
//                        → AVAILABLE                    released, lock expired or session closed; perhaps after a back-off
//                        → AVAILABLE                    never sent to the consumer; the delivery is not counted
//                        → ARCHIVED                     rejected, or out of attempts
//                        → ARCHIVING → ARCHIVED         the same with a dead-letter topic, once the dead letter is committed
//   AVAILABLE → ARCHIVED                                the offset holds no record to deliver

import { assert } from '../../base/assert.ts'
import { backoffMs } from '../../env/retry.ts'
import { AcknowledgeType } from '../../protocol/messages/share-acknowledge.ts'
import {
  type DeliveryProgress,
  DeliveryState,
  isDeliveryDone,
  mergeStateBatches,
  type OffsetSpan,
  spanSize,
  type StateBatch,
} from '../state/share-state.ts'
import type { Acknowledgement } from './acknowledgements.ts'
import { type Acquisition, isLastAttempt } from './acquisition.ts'
import {
  type RecordDelivery,
  type DeliveryRange,
  DeliveryRanges,
  UNBOUNDED_OFFSET,
  UNDELIVERED,
} from './delivery-ranges.ts'

const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING, ARCHIVED } = DeliveryState

/** Delivery settings, derived from the group's configs. */
export interface ShareDeliveryConfig {
  readonly lockMs: number
  readonly deliveryLimit: number
  /** No new record is delivered while this many are unfinished. */
  readonly locksMax: number
  readonly mayRenew: boolean
  readonly hasDeadLetterTopic: boolean
  /** The initial redelivery back-off; 0 disables it. */
  readonly backoffMs: number
  readonly backoffMaxMs: number
}

/**
 * The current time on both clocks. Deadlines use the monotonic clock. The wall clock is used only to persist a back-off, so that the
 * next leader can continue it.
 */
export interface MonotonicAndWallTime {
  readonly monotonicMs: number
  readonly wallMs: number
}

/** How far one record batch may exceed `locksMax`. A larger batch is acquired in parts. */
const OVERSHOOT_MAX = 10_000
const EVERYTHING: OffsetSpan = { firstOffset: 0, lastOffset: UNBOUNDED_OFFSET }
const SKIPPED: RecordDelivery = { ...UNDELIVERED, state: ARCHIVED }

export class DeliveryWindow {
  rules: ShareDeliveryConfig
  readonly #ranges: DeliveryRanges
  readonly #totals: { redelivered: number; archived: number; deadLettered: number }
  /** Changes that `takeUpdate` has not returned yet. */
  #changes: StateBatch[] = []
  #isChanged = false
  #nextDueMs = Infinity

  constructor(stored: DeliveryProgress, rules: ShareDeliveryConfig, now: MonotonicAndWallTime) {
    this.rules = rules
    assert(stored.startOffset >= 0, 'a share partition is loaded before its start offset is chosen')
    this.#ranges = new DeliveryRanges(stored.startOffset)
    this.#totals = { ...stored.totals }
    for (const batch of stored.stateBatches) {
      const { deliveryState: state, deliveryCount: count } = batch
      // Cap the remaining wait at the configured back-off, because the previous leader's clock may have been ahead.
      const waitMs = Math.min(batch.retryAtMs - now.wallMs, this.#backoffMs(count))
      const dueMs = state === AVAILABLE && waitMs > 0 ? this.#trackDeadline(now.monotonicMs + waitMs) : 0
      const isRejected = state === ARCHIVING && count < rules.deliveryLimit
      this.#ranges.update(batch, () => ({ state, count, memberId: '', dueMs, isRejected }))
    }
  }

  get startOffset(): number {
    return this.#ranges.startOffset
  }

  /** Whether `takeUpdate` has something new. */
  get isChanged(): boolean {
    return this.#isChanged
  }

  /** `tick` has nothing to do before this monotonic time. */
  get nextDueMs(): number {
    return this.#nextDueMs
  }

  countIn(state: typeof ACQUIRED | typeof ARCHIVING): number {
    return this.#ranges.all.reduce((sum, range) => sum + (range.delivery.state === state ? spanSize(range) : 0), 0)
  }

  hasLocksOf(memberId: string): boolean {
    return this.#ranges.all.some(({ delivery }) => delivery.memberId === memberId)
  }

  isHeldBy(memberId: string, offset: number): boolean {
    return this.#ranges.find(offset, offset, (of) => of.state === ACQUIRED && of.memberId === memberId) !== undefined
  }

  /** The first acquirable offset at or after `from`, possibly beyond the log end. Infinity if there is none. */
  nextAvailable(from = 0): number {
    const hasRoom = this.#ranges.unfinishedCount < this.rules.locksMax
    const range = this.#ranges.find(from, UNBOUNDED_OFFSET, (of) => isReady(of) && (hasRoom || of.count > 0))
    return range === undefined ? Infinity : Math.max(from, range.firstOffset)
  }

  /** Whether the next delivery of the offset would be its last attempt. */
  isLastAttemptAt(offset: number): boolean {
    const isLast = ({ count }: RecordDelivery): boolean => isLastAttempt(count, this.rules.deliveryLimit)
    return this.#ranges.find(offset, offset, isLast) !== undefined
  }

  /** Skips offsets with nothing to deliver: markers, aborted or compacted records, and those below the log start. Returns how many. */
  skip(span: OffsetSpan): number {
    if (span.lastOffset < this.startOffset) return 0
    let count = 0
    this.#ranges.update(span, (part) => {
      if (part.delivery.state !== AVAILABLE) return undefined
      count += part.lastOffset - part.firstOffset + 1
      return this.#record(part, SKIPPED)
    })
    return count
  }

  /**
   * Acquires available records from one record batch, whose records are at `spans`. Calls `admit` once, before taking the first
   * record. Returns whether any record was acquired.
   */
  acquire(acquisition: Acquisition, spans: readonly OffsetSpan[], nowMs: number, admit: () => boolean): boolean {
    const { lockMs, locksMax, deliveryLimit } = this.rules
    const ranges = this.#ranges
    const hadRoom = ranges.unfinishedCount < locksMax
    const isWanted = (of: RecordDelivery): boolean => isReady(of) && (hadRoom || of.count > 0)
    const { memberId } = acquisition
    let isBegun = false
    for (const span of spans) {
      for (let at = span.firstOffset; at <= span.lastOffset;) {
        const range = ranges.find(at, span.lastOffset, isWanted)
        if (range === undefined) break
        const firstOffset = Math.max(at, range.firstOffset)
        const { count } = range.delivery
        const allowed = acquisition.allowance(range.lastOffset - firstOffset + 1, count, deliveryLimit)
        const bound = acquisition.isExact ? locksMax : locksMax + OVERSHOOT_MAX
        const room = count > 0 ? Infinity : bound - ranges.unfinishedCount
        const size = Math.min(allowed, room, span.lastOffset - firstOffset + 1)
        if (size <= 0 || !(isBegun || admit())) return isBegun
        const taken = { firstOffset, lastOffset: firstOffset + size - 1, deliveryCount: count + 1 }
        const dueMs = this.#trackDeadline(nowMs + lockMs)
        ranges.update(taken, () => ({ state: ACQUIRED, count: count + 1, memberId, dueMs, isRejected: false }))
        acquisition.add(taken, !isBegun)
        assert(acquisition.count === 1 || !isLastAttempt(count, deliveryLimit), 'a last attempt is not alone')
        if (count > 0) this.#totals.redelivered += size
        isBegun = true
        at = taken.lastOffset + 1
      }
    }
    return isBegun
  }

  /** Applies all acknowledgements, or none and returns an error message. As in Kafka, offsets below the start offset are ignored. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    now: MonotonicAndWallTime,
  ): string | undefined {
    for (const { firstOffset, lastOffset, type } of acknowledgements) {
      if (type === AcknowledgeType.RENEW && !this.rules.mayRenew) {
        return 'The group does not allow renewing locks (share.renew.acknowledge.enable).'
      }
      const foreign = this.#ranges.find(
        firstOffset,
        lastOffset,
        (of) => of.memberId !== memberId && !(type === AcknowledgeType.GAP && isDeliveryDone(of.state)),
      )
      if (foreign === undefined) continue
      const offset = Math.max(firstOffset, foreign.firstOffset)
      return `The member holds no lock on offset ${offset}. The lock may have expired, or the partition's leader may have changed.`
    }
    for (const acknowledgement of acknowledgements) {
      this.#ranges.update(acknowledgement, (part) =>
        part.delivery.state === ACQUIRED ? this.#acknowledged(part, acknowledgement.type, now) : undefined,
      )
    }
    return undefined
  }

  /** Releases every record that the member holds. */
  release(memberId: string, now: MonotonicAndWallTime): void {
    this.#ranges.update(EVERYTHING, (part) =>
      part.delivery.memberId === memberId ? this.#failed(part, now) : undefined,
    )
  }

  /**
   * Makes the member's records from `fromOffset` on available as if they had not been acquired. The caller guarantees that no consumer
   * has seen them. Nothing has to be stored, because an acquisition is not stored either.
   */
  undoAcquire(memberId: string, fromOffset: number): void {
    this.#ranges.update({ ...EVERYTHING, firstOffset: fromOffset }, (part) => {
      const { state, count, memberId: holder } = part.delivery
      if (state !== ACQUIRED || holder !== memberId) return undefined
      if (count > 1) this.#totals.redelivered -= spanSize(part)
      return { ...UNDELIVERED, count: count - 1 }
    })
  }

  /** Expires locks and ends back-offs. Also shortens running back-offs if the configured back-off was lowered. */
  tick(now: MonotonicAndWallTime): void {
    this.#nextDueMs = Infinity
    this.#ranges.update(EVERYTHING, (part) => {
      const { delivery } = part
      if (delivery.dueMs === 0) return undefined
      if (delivery.state === ACQUIRED && delivery.dueMs <= now.monotonicMs) return this.#failed(part, now)
      const latestMs = delivery.state === ACQUIRED ? Infinity : now.monotonicMs + this.#backoffMs(delivery.count)
      const dueMs = Math.min(delivery.dueMs, latestMs)
      if (dueMs <= now.monotonicMs) return { ...delivery, dueMs: 0 }
      return this.#trackDeadline(dueMs) === delivery.dueMs ? undefined : { ...delivery, dueMs }
    })
  }

  /** The records that wait for their dead letter. */
  archiving(): DeliveryRange[] {
    return this.#ranges.all.filter(({ delivery }) => delivery.state === ARCHIVING)
  }

  /** Moves archiving records to ARCHIVED. `hasDeadLetter` is false only if the group wants no dead letter for them. */
  archive(span: OffsetSpan, hasDeadLetter: boolean): void {
    this.#ranges.update(span, (part) => {
      if (part.delivery.state !== ARCHIVING) return undefined
      if (hasDeadLetter) this.#totals.deadLettered += spanSize(part)
      return this.#archived(part)
    })
  }

  /** What changed since the last call, for the share coordinator to merge. */
  takeUpdate(): DeliveryProgress {
    const { startOffset } = this
    const stateBatches = normalized(this.#changes, startOffset)
    this.#changes = []
    this.#isChanged = false
    return { startOffset, stateBatches, totals: { ...this.#totals } }
  }

  #acknowledged(part: DeliveryRange, type: number, now: MonotonicAndWallTime): RecordDelivery {
    const { delivery } = part
    switch (type) {
      case AcknowledgeType.ACCEPT:
        return this.#record(part, { ...UNDELIVERED, state: ACKNOWLEDGED, count: delivery.count })
      case AcknowledgeType.RELEASE:
        return this.#failed(part, now)
      case AcknowledgeType.REJECT:
        return this.#giveUp(part, true)
      case AcknowledgeType.RENEW:
        return { ...delivery, dueMs: this.#trackDeadline(now.monotonicMs + this.rules.lockMs) }
      default:
        return this.#record(part, SKIPPED)
    }
  }

  /** Handles a delivery that was neither accepted nor rejected: the record is retried, or given up at the delivery limit. */
  #failed(part: DeliveryRange, now: MonotonicAndWallTime): RecordDelivery {
    const { count } = part.delivery
    if (count >= this.rules.deliveryLimit) return this.#giveUp(part, false)
    const waitMs = this.#backoffMs(count)
    if (waitMs === 0) return this.#record(part, { ...UNDELIVERED, count })
    const dueMs = this.#trackDeadline(now.monotonicMs + waitMs)
    return this.#record(part, { ...UNDELIVERED, count, dueMs }, now.wallMs + waitMs)
  }

  #giveUp(part: DeliveryRange, isRejected: boolean): RecordDelivery {
    if (!this.rules.hasDeadLetterTopic) return this.#archived(part)
    return this.#record(part, { ...UNDELIVERED, state: ARCHIVING, count: part.delivery.count, isRejected })
  }

  #archived(part: DeliveryRange): RecordDelivery {
    this.#totals.archived += spanSize(part)
    return this.#record(part, { ...SKIPPED, count: part.delivery.count })
  }

  /** Notes a transition that must become durable. */
  #record({ firstOffset, lastOffset }: OffsetSpan, delivery: RecordDelivery, retryAtMs = 0): RecordDelivery {
    const { state: deliveryState, count: deliveryCount } = delivery
    assert(deliveryState !== ACQUIRED, 'a lock is about to be stored')
    const length = this.#changes.push({ firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs })
    // Merge the pending changes when there are too many, so that they don't grow without bound while the share coordinator is unavailable.
    if (length > 4 * (this.#ranges.all.length + OVERSHOOT_MAX)) {
      this.#changes = normalized(this.#changes, this.startOffset)
    }
    this.#isChanged = true
    return delivery
  }

  #backoffMs(deliveryCount: number): number {
    return backoffMs({ firstMs: this.rules.backoffMs, maxMs: this.rules.backoffMaxMs }, deliveryCount)
  }

  #trackDeadline(dueMs: number): number {
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    return dueMs
  }
}

function isReady({ state, dueMs }: RecordDelivery): boolean {
  return state === AVAILABLE && dueMs === 0
}

/** Merges unordered, possibly overlapping changes into ascending, disjoint batches. */
function normalized(changes: readonly StateBatch[], startOffset: number): StateBatch[] {
  if (changes.length <= 1) return mergeStateBatches(changes, [], startOffset)
  const half = changes.length >> 1
  const [left, right] = [changes.slice(0, half), changes.slice(half)]
  return mergeStateBatches(normalized(left, startOffset), normalized(right, startOffset), startOffset)
}
