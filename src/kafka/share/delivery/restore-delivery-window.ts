// Rebuilds a share partition's in-memory state (`DeliveryWindow`) from what the share coordinator has stored. The
// result has two parts: `waiting` has the records in a retry back-off, and `ranges` has the state of all other offsets.
// Members keep their inherited locks for one more lock duration.

import { assert } from '#foundation/base/assert.ts'
import type { PackedBatches } from '../state/packed-batches.ts'
import {
  DeliveryState,
  type HandedOverLock,
  isDeliveryDone,
  type StateBatch,
  stateBatchOf,
} from '../state/share-state.ts'
import type { ShareSnapshot } from '../state/state-records.ts'
import { type DeliveryRange, DeliveryRanges, SET_ASIDE, UNDELIVERED } from './delivery-ranges.ts'
import {
  configuredWaitMs,
  deliveryLimitsOf,
  NO_RETRY_OPTIONS,
  retryOptionsOf,
  type ShareDeliveryConfig,
} from './delivery-rules.ts'

const { AVAILABLE, ACQUIRED, ARCHIVING } = DeliveryState

export type StoredDeliveryWindow = Pick<
  ShareSnapshot,
  'startOffset' | 'stateBatches' | 'totals' | 'locks' | 'cancelled'
>

/**
 * The current time on both clocks. Deadlines use the monotonic clock. The wall clock is used only to persist a
 * back-off, so that the next leader can continue it.
 */
export interface MonotonicAndWallTime {
  readonly monotonicMs: number
  readonly wallMs: number
}

/** The `retryAtMs` of the waiting records is on the monotonic clock. */
export function restoreDeliveryWindow(
  { startOffset, stateBatches, locks }: StoredDeliveryWindow,
  rules: ShareDeliveryConfig,
  now: MonotonicAndWallTime,
): { readonly ranges: DeliveryRanges; readonly waiting: PackedBatches } {
  assert(startOffset >= 0, 'a share partition is loaded before its start offset is chosen')
  const ranges = new DeliveryRanges(startOffset)
  const { attempts } = deliveryLimitsOf(rules, NO_RETRY_OPTIONS)
  const setAside: { firstOffset: number; lastOffset: number }[] = []
  // A lock loses the merge if the outcome of its delivery is stored.
  const locked = locks.map((lock) => stateBatchOf(lock, ACQUIRED, lock.deliveryCount))
  const waiting = stateBatches.merge(locked, startOffset).map((batch) => {
    const { firstOffset, lastOffset, deliveryState: state, deliveryCount: count, error } = batch
    const isWaiting = state === AVAILABLE && batch.retryAtMs > 0
    if (isWaiting || isDeliveryDone(state)) {
      const last = setAside.at(-1)
      if (last?.lastOffset === firstOffset - 1) last.lastOffset = lastOffset
      else setAside.push({ firstOffset, lastOffset })
    } else if (state === ACQUIRED) {
      ranges.update(batch, () => ({ ...UNDELIVERED, count: count - 1 }))
    } else {
      const isRejected = state === ARCHIVING && count < attempts
      ranges.update(batch, () => ({ ...UNDELIVERED, state, count, error, isRejected }))
    }
    return isWaiting ? dueAfter(batch, batch.retryAtMs - now.wallMs, rules, now.monotonicMs) : undefined
  })
  // `SET_ASIDE` is a placeholder that looks finished, so a waiting record needs no range of its own.
  for (const span of setAside) ranges.update(span, () => SET_ASIDE)
  for (const lock of locks) {
    const { deliveryCount: count, memberId } = lock
    const [dueMs, retry] = [now.monotonicMs + rules.lockMs, retryOptionsOf(lock.attempts, lock.backoff)]
    const inherited = { ...UNDELIVERED, state: ACQUIRED, count, memberId, dueMs, retry, isInherited: true }
    ranges.update(lock, ({ delivery }) =>
      delivery.state === AVAILABLE && delivery.count === count - 1 ? inherited : undefined,
    )
  }
  return { ranges, waiting }
}

/** The locks among the ranges, as the next leader inherits them. */
export function locksToHandOver(ranges: readonly DeliveryRange[], leaderEpoch: number): HandedOverLock[] {
  return ranges.flatMap(({ firstOffset, lastOffset, delivery }) => {
    const { state, memberId, count: deliveryCount, retry } = delivery
    const { attempts, backoff } = retry
    return state === ACQUIRED
      ? [{ firstOffset, lastOffset, leaderEpoch, memberId, deliveryCount, attempts, backoff }]
      : []
  })
}

/**
 * Caps the remaining wait at the whole back-off, because that may have been lowered, or the previous leader's clock was
 * ahead.
 */
export function dueAfter(batch: StateBatch, leftMs: number, rules: ShareDeliveryConfig, nowMs: number): StateBatch {
  // `ownWaitMs` is a back-off that the record or its consumer has chosen in place of the group's.
  const waitMs = Math.min(leftMs, batch.ownWaitMs || configuredWaitMs(rules, batch.deliveryCount))
  return { ...batch, retryAtMs: Math.max(1, Math.ceil(nowMs + waitMs)) }
}
