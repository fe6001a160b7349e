// Counts a share group's recent deliveries for a rate limit, in a sliding window of bounded size. Deliveries that are
// close in time share an entry with the latest of their times, so rounding can only make the limit stricter.

import type { RateWindow } from './limit-formats.ts'

/** The duration is divided into this many steps, and the deliveries of one step share an entry. */
const ENTRIES_PER_DURATION = 64
/**
 * Delivered records (jobs) take varying times to reach their handlers. A delivery counts a little longer, so that the
 * limit also holds for their starts.
 */
const MARGIN = { fractionOfDuration: 0.1, msMax: 1000 }

/** How long a delivery counts. */
export const countedMsOf = (durationMs: number): number =>
  durationMs + Math.min(Math.ceil(durationMs * MARGIN.fractionOfDuration), MARGIN.msMax)

export const deliveryCountOf = (window: RateWindow | undefined): number =>
  window?.deliveries.reduce((sum, { count }) => sum + count, 0) ?? 0

/**
 * Returns the rate window at `nowMs`, with `added` more deliveries. Times in the future, from a clock that has gone
 * back, become `nowMs`. That includes `neededAtMs`, the last time that a consumer needed this limit.
 */
export function advanceRateWindow(window: RateWindow, nowMs: number, added = 0): RateWindow {
  const stepMs = Math.ceil(window.durationMs / ENTRIES_PER_DURATION)
  const expiredMs = nowMs - countedMsOf(window.durationMs)
  const deliveries: { atMs: number; count: number }[] = []
  for (const delivery of [...window.deliveries, { atMs: nowMs, count: added }]) {
    const atMs = Math.min(delivery.atMs, nowMs)
    if (atMs <= expiredMs || delivery.count === 0) continue
    const last = deliveries.at(-1)
    if (last === undefined || Math.floor(last.atMs / stepMs) !== Math.floor(atMs / stepMs))
      deliveries.push({ atMs, count: delivery.count })
    // The count is stored as an int32. Capping it is safe, because no limit is higher.
    else Object.assign(last, { atMs, count: Math.min(last.count + delivery.count, 2 ** 31 - 1) })
  }
  return { ...window, neededAtMs: Math.min(window.neededAtMs, nowMs), deliveries }
}

/** When the oldest delivery stops counting. */
export const nextExpiryMsOf = ({ deliveries, durationMs }: RateWindow): number =>
  (deliveries[0]?.atMs ?? Infinity) + countedMsOf(durationMs)
