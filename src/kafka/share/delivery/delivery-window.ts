// The state machine of a share partition's delivery window (KIP-932). It does no I/O: time is a parameter, and the
// caller persists the changes that `takeUpdate` returns. No new record is delivered while `locksMax` are unfinished,
// but one record batch may exceed that limit by `OVERSHOOT_MAX`. In a topic that is ordered by key, only the records
// that its `KeyOrder` has left in the ranges below `knownEnd` are available. In a queue, new jobs with a
// priority wait in its `PriorityBacklog`.
//
//   AVAILABLE → ACQUIRED → ACKNOWLEDGED                 accepted
//                        → AVAILABLE                    released, lock expired or session closed
//                        → waiting → AVAILABLE          the same with a back-off
//                        → AVAILABLE                    never sent, handed back, or inherited and unclaimed; the delivery is not counted
//                        → ARCHIVED                     rejected, or out of attempts
//                        → ARCHIVING → ARCHIVED         the same with a dead-letter topic, once the dead letter is committed
//                        → COMPLETING → ACKNOWLEDGED    accepted in a queue with results, once the outcome is committed
//                        → [ARCHIVING →] FAILING → ARCHIVED   failed in such a queue
//   AVAILABLE → ARCHIVED                                the offset holds no record to deliver
//   AVAILABLE, waiting, ACQUIRED → ARCHIVED             cancelled
//   AVAILABLE, waiting, ACQUIRED → as if rejected       given up

import { assert } from '#foundation/base/assert.ts'
import type { FailureHistory } from '#foundation/base/features/failure-history.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { cancellationAt, type CancelledJobs, withCancelledJob } from '../state/cancelled-jobs.ts'
import type { PackedBatches } from '../state/packed-batches.ts'
import {
  type DeliveryProgress,
  DeliveryState,
  isDeliveryDone,
  type OffsetSpan,
  RETRY_NOW_MS,
  spanSize,
  type StateBatch,
  stateBatchOf,
} from '../state/share-state.ts'
import { type Acknowledgement, truncateJobError } from './acknowledgements.ts'
import { type Acquisition, isLastAttempt } from './acquisition.ts'
import { backoffsOf, withWait } from './backoffs.ts'
import {
  type RecordDelivery,
  type DeliveryRange,
  type DeliveryRanges,
  SET_ASIDE,
  UNBOUNDED_OFFSET,
  UNDELIVERED,
} from './delivery-ranges.ts'
import {
  combineRetryOptions,
  configuredWaitMs,
  deliveryLimitsOf,
  type RetryOptions,
  type ShareDeliveryConfig,
} from './delivery-rules.ts'
import { JobEndings } from './job-endings.ts'
import type { JobSpan } from './job-spans.ts'
import { KeyOrder } from './key-order.ts'
import { lockProblem } from './lock-check.ts'
import { PendingChanges } from './pending-changes.ts'
import { PriorityBacklog } from './priority-backlog.ts'
import {
  dueAfter,
  type MonotonicAndWallTime,
  restoreDeliveryWindow,
  type StoredDeliveryWindow,
} from './restore-delivery-window.ts'
import { OVERSHOOT_MAX, RETRIES_PER_TURN, RETRY_ERRORS } from './delivery-window-limits.ts'
import { countersFrom, failureHistoryOf, type DeliveryCounters } from './delivery-counters.ts'

const { AVAILABLE, ACQUIRED, ARCHIVING, ARCHIVED } = DeliveryState

const EVERYTHING: OffsetSpan = { firstOffset: 0, lastOffset: UNBOUNDED_OFFSET }
const SKIPPED: RecordDelivery = { ...UNDELIVERED, state: ARCHIVED }

export class DeliveryWindow {
  rules: ShareDeliveryConfig
  /** Waiting records beyond this number count against `locksMax`. */
  waitingMax = 0
  cancelled: CancelledJobs | null | undefined
  /** Empty unless the topic is a queue without an order. */
  readonly priorities: PriorityBacklog
  readonly endings: JobEndings
  readonly #ranges: DeliveryRanges
  /** The records in a back-off, whose `retryAtMs` is on the monotonic clock. */
  #waiting: PackedBatches
  /** Records whose back-off began in this call. `#update` moves them to the more compact `#waiting`. */
  readonly #setAside: StateBatch[] = []
  /** How many new records go before the next retries. */
  #newRecordsOwed = 0
  readonly #totals: DeliveryCounters
  readonly #changes = new PendingChanges()
  #order: KeyOrder | undefined
  #nextDueMs = Infinity

  constructor(stored: StoredDeliveryWindow, rules: ShareDeliveryConfig, now: MonotonicAndWallTime) {
    const { ranges, waiting } = restoreDeliveryWindow(stored, rules, now)
    this.rules = rules
    this.#ranges = ranges
    this.#waiting = waiting
    this.cancelled = stored.cancelled
    this.priorities = new PriorityBacklog(ranges)
    this.#totals = countersFrom(stored.totals, ranges.all.at(-1)!.firstOffset)
    this.endings = new JobEndings({
      ranges,
      totals: this.#totals,
      rules: () => this.rules,
      record: (span, delivery) => this.#record(span, delivery),
    })
    if (rules.isOrdered) this.#order = new KeyOrder(ranges, this.startOffset)
    this.tick(now)
  }

  get startOffset(): number {
    assert(this.#setAside.length === 0, 'the start offset could pass a record that waits for a retry')
    const firstNew = this.#order?.firstBlocked ?? this.priorities.firstOffset
    return Math.min(this.#ranges.startOffset, this.#waiting.firstOffset, firstNew)
  }

  /** Undefined unless the topic is ordered by key. */
  get order(): KeyOrder | undefined {
    return this.#order
  }

  /** Whether `locksMax` allows a new record. */
  get hasRoom(): boolean {
    return this.#load < this.rules.locksMax
  }

  get ranges(): readonly DeliveryRange[] {
    return this.#ranges.all
  }

  get waiting(): PackedBatches {
    return this.#waiting
  }

  /** The records that will be delivered again, now or after a back-off. */
  get retryingCount(): number {
    return (
      this.#waiting.availableCount + this.#ranges.unfinishedCount - this.countIn(ACQUIRED) - this.endings.pendingCount
    )
  }

  /** True if no new record is delivered because too many wait for a retry. */
  get isFullOfRetries(): boolean {
    return !this.hasRoom && this.#ranges.unfinishedCount < this.rules.locksMax
  }

  get failureHistory(): FailureHistory {
    return failureHistoryOf(this.#totals)
  }

  get isChanged(): boolean {
    return !this.#changes.isEmpty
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

  /** Makes some records available whose back-off has ended, if it is their turn. Delivery ends at `endOffset`. */
  admitRetries(nowMs: number, endOffset: number): void {
    if (this.#waiting.retryAtMsMin > nowMs) {
      this.#newRecordsOwed = 0
      return
    }
    const room = Math.min(RETRIES_PER_TURN, this.rules.locksMax - this.#unfinishedCount)
    if (room <= 0 || this.#next(0, isRetry) < endOffset) return
    const hasPrioritized = this.hasRoom && this.priorities.runCount > 0
    if (this.#newRecordsOwed > 0 && (hasPrioritized || this.nextAvailable() < endOffset)) return
    const { due, rest } = this.#waiting.takeDue(nowMs, room)
    this.#newRecordsOwed = this.#waiting.availableCount - rest.availableCount
    this.#waiting = rest
    for (const batch of due) this.#ranges.bringBack(batch, batch.deliveryCount, batch.error)
    if (rest.retryAtMsMin > nowMs) this.#trackDeadline(rest.retryAtMsMin)
  }

  /** Whether a retry waits only for a consumer. */
  hasDueRetries(nowMs: number): boolean {
    return this.#waiting.retryAtMsMin <= nowMs || this.#next(0, isRetry) < Infinity
  }

  /** Lets the ready retries from this offset to the end of its range wait again, so that others can be admitted. */
  postpone(offset: number, untilMs: number): void {
    const range = this.#ranges.find(offset, offset, isRetry)
    this.#update(range === undefined ? [] : [{ ...range, firstOffset: offset }], (part) => {
      const retryAtMs = this.#trackDeadline(Math.ceil(untilMs))
      this.#setAside.push({ ...stateBatchOf(part, AVAILABLE, part.delivery.count), retryAtMs })
      return SET_ASIDE
    })
  }

  /** The first acquirable offset at or after `from`, possibly beyond the log end. Infinity if there is none. */
  nextAvailable(from = 0): number {
    return this.#next(from, this.hasRoom && !this.priorities.isFull ? isReady : isRetry)
  }

  /** Like `nextAvailable`, for records that were never delivered. */
  nextNew(from: number): number {
    return this.hasRoom && !this.priorities.isFull ? this.#next(from, isNew) : Infinity
  }

  /** Whether the next delivery of the offset would be its last attempt. `options` is called only for a redelivery. */
  isLastAttemptAt(offset: number, options: () => RetryOptions): boolean {
    const isLast = ({ count }: RecordDelivery): boolean =>
      count > 0 && isLastAttempt(count, deliveryLimitsOf(this.rules, options()).deliveryLimit)
    return this.#ranges.find(offset, offset, isLast) !== undefined
  }

  /** Skips and counts offsets with nothing to deliver: markers, and aborted, compacted or deleted records. */
  skip(span: OffsetSpan): number {
    if (span.lastOffset < this.startOffset) return 0
    let count = span.firstOffset <= this.#waiting.firstOffset ? this.#skipWaitingBelow(span.lastOffset + 1) : 0
    const blocked = span.firstOffset <= this.startOffset ? (this.#order?.dropBelow(span.lastOffset + 1) ?? []) : []
    for (const offset of blocked) this.#record({ firstOffset: offset, lastOffset: offset }, SKIPPED)
    const prioritized =
      span.firstOffset <= this.priorities.firstOffset ? this.priorities.dropBelow(span.lastOffset + 1) : []
    for (const part of prioritized) this.#record(part, SKIPPED)
    count += prioritized.reduce((sum, part) => sum + spanSize(part), blocked.length)
    this.#ranges.update(span, (part) => {
      if (part.delivery.state !== AVAILABLE) return undefined
      count += part.lastOffset - part.firstOffset + 1
      return this.#record(part, SKIPPED)
    })
    return count
  }

  /**
   * Acquires available records from one record batch, whose records are at `spans`. Calls `admit` once, before taking
   * the first record. New jobs in a span with a priority are set aside instead. Returns whether any record was acquired.
   */
  acquire(acquisition: Acquisition, spans: readonly JobSpan[], nowMs: number, admit: () => boolean): boolean {
    const { lockMs, locksMax } = this.rules
    const ranges = this.#ranges
    const isWanted = this.hasRoom ? isReady : isRetry
    const { memberId } = acquisition
    let isBegun = false
    for (const span of spans) {
      const priority = this.#order === undefined ? span.priority : undefined
      if (priority !== undefined) this.priorities.setAside(span, priority)
      for (let at = span.firstOffset; at <= span.lastOffset;) {
        const range = ranges.find(at, span.lastOffset, priority === undefined ? isWanted : isRetry)
        if (range === undefined) break
        const firstOffset = Math.max(at, range.firstOffset)
        const { count } = range.delivery
        const retry = combineRetryOptions(span.retry, acquisition.retry)
        const limits = deliveryLimitsOf(this.rules, retry)
        const { attempts, deliveryLimit } = limits
        const allowed = acquisition.allowance(range.lastOffset - firstOffset + 1, count, limits)
        const bound = acquisition.isExact ? locksMax : locksMax + OVERSHOOT_MAX
        const room = count > 0 ? Infinity : bound - this.#load
        const size = Math.min(allowed, room, span.lastOffset - firstOffset + 1)
        if (size <= 0 || !(isBegun || admit())) return isBegun
        const taken = { firstOffset, lastOffset: firstOffset + size - 1, deliveryCount: count + 1, attempts }
        const dueMs = this.#trackDeadline(nowMs + lockMs)
        ranges.update(taken, () => ({ ...UNDELIVERED, state: ACQUIRED, count: count + 1, memberId, dueMs, retry }))
        acquisition.add(taken, !isBegun)
        assert(acquisition.count === 1 || !isLastAttempt(count, deliveryLimit), 'a last attempt is not alone')
        if (count > 0) this.#totals.redelivered += size
        else this.#newRecordsOwed -= size
        isBegun = true
        at = taken.lastOffset + 1
      }
    }
    return isBegun
  }

  /** Applies all acknowledgements, or none and returns an error message. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    now: MonotonicAndWallTime,
  ): string | undefined {
    for (const acknowledgement of acknowledgements) {
      const problem = lockProblem(this, this.#ranges, memberId, acknowledgement)
      if (problem !== undefined) return problem
    }
    const refusal = this.rules.hasResults ? this.endings.resultsProblem(acknowledgements) : undefined
    if (refusal !== undefined) return refusal
    this.#update(acknowledgements, (part, acknowledgement) =>
      part.delivery.state === ACQUIRED ? this.#acknowledged(part, acknowledgement, now) : undefined,
    )
    return undefined
  }

  /** Archives an unfinished job without a dead letter. */
  cancel(offset: number): void {
    const span = { firstOffset: offset, lastOffset: offset }
    this.#waiting = this.#waiting.without(offset)
    this.#order?.drop(offset)
    this.priorities.drop(offset)
    this.#ranges.update(span, ({ delivery }) => (isDeliveryDone(delivery.state) ? undefined : SKIPPED))
    this.#record(span, SKIPPED)
    this.#changes.addCancellation(cancellationAt(offset))
    this.cancelled = withCancelledJob(this, offset)
  }

  /** Ends the job's back-off, if it is in one. */
  retryNow(offset: number): void {
    const span = { firstOffset: offset, lastOffset: offset }
    const due = this.#waiting.within(span).map((batch) => ({ ...batch, ...span, retryAtMs: RETRY_NOW_MS }))
    this.#waiting = this.#waiting.merge(due)
    for (const batch of due) this.#changes.add(batch)
  }

  /** Fails a job for good that is locked or waits for a retry. `reasonOf` gets its last error. */
  giveUp(offset: number, reasonOf: (error: string) => string): void {
    const span = { firstOffset: offset, lastOffset: offset }
    for (const { deliveryCount, error } of this.#waiting.within(span))
      this.#ranges.bringBack(span, deliveryCount, error)
    this.#waiting = this.#waiting.without(offset)
    this.#ranges.update(span, (part) => this.endings.giveUp(part, true, reasonOf(part.delivery.error)))
  }

  release(memberId: string, now: MonotonicAndWallTime): void {
    this.#update([EVERYTHING], (part) =>
      part.delivery.memberId === memberId ? this.#interrupted(part, now) : undefined,
    )
  }

  /** Frees the member's inherited locks, unless they were renewed here. */
  dropInherited(memberId: string): void {
    this.#ranges.update(EVERYTHING, (part) =>
      part.delivery.isInherited && part.delivery.memberId === memberId ? this.#uncounted(part) : undefined,
    )
  }

  /**
   * Makes the member's records from `fromOffset` on available as if they had not been acquired. The caller guarantees
   * that no consumer has seen them. Nothing has to be stored, because an acquisition is not stored either.
   */
  undoAcquire(memberId: string, fromOffset: number): void {
    this.#ranges.update({ ...EVERYTHING, firstOffset: fromOffset }, (part) =>
      part.delivery.state === ACQUIRED && part.delivery.memberId === memberId ? this.#uncounted(part) : undefined,
    )
  }

  /** Expires locks. */
  tick(now: MonotonicAndWallTime): void {
    const { retryAtMsMin } = this.#waiting
    this.#nextDueMs = retryAtMsMin > now.monotonicMs ? retryAtMsMin : Infinity
    this.#update([EVERYTHING], (part) => {
      const { state, dueMs } = part.delivery
      if (state !== ACQUIRED) return undefined
      return dueMs <= now.monotonicMs ? this.#interrupted(part, now) : void this.#trackDeadline(dueMs)
    })
  }

  /** A lower back-off also shortens the waits that have begun. */
  changeRules(rules: ShareDeliveryConfig, now: MonotonicAndWallTime): void {
    const nowMs = Math.floor(now.monotonicMs)
    if (rules.backoffMs < this.rules.backoffMs || rules.backoffMaxMs < this.rules.backoffMaxMs) {
      this.#waiting = this.#waiting.map((batch) => dueAfter(batch, batch.retryAtMs - nowMs, rules, nowMs))
    }
    const isOrderChanged = rules.isOrdered !== this.rules.isOrdered
    this.rules = rules
    if (!rules.isQueue) this.priorities.dissolve()
    if (isOrderChanged) this.restartOrder()
    this.tick(now)
  }

  /** Forgets all keys and priorities. In an ordered topic, keys are learnt again once the changes so far are durable. */
  restartOrder(): void {
    this.#order?.dissolve()
    this.priorities.dissolve()
    this.#order = this.rules.isOrdered ? new KeyOrder(this.#ranges, this.startOffset) : undefined
    this.#order?.pause()
  }

  /** What changed since the last call, for the share coordinator to merge. */
  takeUpdate(): DeliveryProgress {
    const { startOffset } = this
    return { startOffset, ...this.#changes.take(startOffset), totals: { ...this.#totals } }
  }

  /** What counts against `locksMax`. An ordered topic has its own limit on records in a back-off. */
  get #load(): number {
    if (this.#order !== undefined) return this.#unfinishedCount
    return this.#ranges.unfinishedCount + Math.max(0, this.#waiting.availableCount - this.waitingMax)
  }

  /** Leaves out the retries whose key is unknown, because they can't finish before the records that need room. */
  get #unfinishedCount(): number {
    const count = this.#ranges.unfinishedCount
    if (this.#order === undefined || count < this.rules.locksMax) return count
    return count - this.#ranges.countAvailable({ ...EVERYTHING, firstOffset: this.#order.knownEnd }, isRetry)
  }

  /** The first offset from `from` on that passes the test, and whose key is known if that matters; or Infinity. */
  #next(from: number, test: (delivery: RecordDelivery) => boolean): number {
    const last = this.#order === undefined ? UNBOUNDED_OFFSET : this.#order.knownEnd - 1
    const range = from > last ? undefined : this.#ranges.find(from, last, test)
    return range === undefined ? Infinity : Math.max(from, range.firstOffset)
  }

  /** Updates the ranges with a `change` that may begin back-offs. The spans must ascend. */
  #update<Span extends OffsetSpan>(
    spans: readonly Span[],
    change: (part: DeliveryRange, span: Span) => RecordDelivery | undefined,
  ): void {
    for (const span of spans) this.#ranges.update(span, (part) => change(part, span))
    if (this.#setAside.length > 0) this.#waiting = this.#waiting.merge(this.#setAside.splice(0))
  }

  #skipWaitingBelow(endOffset: number): number {
    const before = this.#waiting
    if (before.firstOffset >= endOffset) return 0
    for (const { firstOffset, lastOffset } of before) {
      if (firstOffset >= endOffset) break
      this.#record({ firstOffset, lastOffset: Math.min(lastOffset, endOffset - 1) }, SKIPPED)
    }
    this.#waiting = before.merge([], endOffset)
    this.#trackDeadline(this.#waiting.retryAtMsMin)
    return before.availableCount - this.#waiting.availableCount
  }

  #acknowledged(part: DeliveryRange, acknowledgement: Acknowledgement, now: MonotonicAndWallTime): RecordDelivery {
    const { type, error, result, isUnattempted, waitMs } = acknowledgement
    const { delivery } = part
    switch (type) {
      case AcknowledgeType.ACCEPT:
        return this.endings.accept(part, result)
      case AcknowledgeType.RELEASE:
        if (isUnattempted === true && waitMs === undefined) return this.#uncounted(part)
        // A record that waits is stored as a retry, so its first delivery always counts.
        if (isUnattempted === true)
          return this.#retried(withWait(part, waitMs, Math.max(1, delivery.count - 1)), now, error)
        if (delivery.count >= deliveryLimitsOf(this.rules, delivery.retry).attempts)
          return this.endings.giveUp(part, false, error)
        return this.#retried(withWait(part, waitMs), now, error)
      case AcknowledgeType.REJECT:
        return this.endings.giveUp(part, true, error)
      case AcknowledgeType.RENEW:
        return { ...delivery, isInherited: false, dueMs: this.#trackDeadline(now.monotonicMs + this.rules.lockMs) }
      default:
        return this.#record(part, SKIPPED)
    }
  }

  #uncounted(part: DeliveryRange): RecordDelivery {
    const { count } = part.delivery
    if (count > 1) this.#totals.redelivered -= spanSize(part)
    return { ...UNDELIVERED, count: count - 1 }
  }

  /** Handles a lock that ended unacknowledged. The record has not failed, so the configured back-off caps its own. */
  #interrupted(part: DeliveryRange, now: MonotonicAndWallTime): RecordDelivery {
    const { count, retry, isInherited } = part.delivery
    if (isInherited) return this.#uncounted(part)
    if (count >= deliveryLimitsOf(this.rules, retry).deliveryLimit) return this.endings.giveUp(part, false)
    return this.#retried(part, now, '', configuredWaitMs(this.rules, count))
  }

  #retried(part: DeliveryRange, now: MonotonicAndWallTime, cause = '', ownWaitMsMax = Infinity): RecordDelivery {
    const backoffs = backoffsOf(part, this.rules, now.wallMs, ownWaitMsMax)
    if (backoffs.length === 0) return this.#record(part, { ...UNDELIVERED, count: part.delivery.count })
    const hasRoom = this.#waiting.length + this.#setAside.length + backoffs.length <= RETRY_ERRORS.countMax
    const error = cause !== '' && hasRoom ? truncateJobError(cause, RETRY_ERRORS.bytesMax) : ''
    for (const { batch, waitMs } of backoffs) {
      this.#changes.add({ ...batch, error, retryAtMs: Math.ceil(now.wallMs + waitMs) })
      this.#setAside.push({ ...batch, error, retryAtMs: this.#trackDeadline(Math.ceil(now.monotonicMs + waitMs)) })
    }
    return SET_ASIDE
  }

  /** Notes a transition that must become durable. */
  #record(span: OffsetSpan, delivery: RecordDelivery): RecordDelivery {
    const { state, count, error } = delivery
    assert(state !== ACQUIRED, 'a lock is about to be stored')
    const batch = stateBatchOf(span, state, count)
    this.#changes.add(error === '' ? batch : { ...batch, error })
    if (isDeliveryDone(state)) this.#order?.onFinished(span)
    return delivery
  }

  #trackDeadline(dueMs: number): number {
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    return dueMs
  }
}

const isReady = ({ state }: RecordDelivery): boolean => state === AVAILABLE
const isNew = ({ state, count }: RecordDelivery): boolean => state === AVAILABLE && count === 0
const isRetry = ({ state, count }: RecordDelivery): boolean => state === AVAILABLE && count > 0
