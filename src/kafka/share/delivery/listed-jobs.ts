// Reports on single jobs of a share partition: lists the locked or retrying ones for operators, and tells the progress
// of one job. `ranges` has each offset's delivery state, and `waiting` has the records in a retry back-off.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { mayBeCancelled } from '../state/cancelled-jobs.ts'
import { DeliveryState, isDeliveryDone, isPublishing, type OffsetSpan } from '../state/share-state.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import type { MonotonicAndWallTime } from './restore-delivery-window.ts'

export interface ListedJob {
  readonly offset: number
  readonly deliveryCount: number
  /** Empty unless the record is locked. */
  readonly memberId: string
  /** When its lock or its back-off ends, on the wall clock. */
  readonly dueAtMs: number
}

/** Retrying records that are ready come before the waiting ones, and each kind in the order of offsets. */
export function listJobs(
  { ranges, waiting }: Pick<DeliveryWindow, 'ranges' | 'waiting'>,
  { isActive, limit }: { readonly isActive: boolean; readonly limit: number },
  now: MonotonicAndWallTime,
): ListedJob[] {
  const jobs: ListedJob[] = []
  function add({ firstOffset, lastOffset }: OffsetSpan, deliveryCount: number, memberId: string, dueMs: number) {
    const dueAtMs = Math.round(now.wallMs + dueMs - now.monotonicMs)
    for (let offset = firstOffset; offset <= lastOffset && jobs.length < limit; offset++) {
      jobs.push({ offset, deliveryCount, memberId, dueAtMs })
    }
  }
  const wanted = isActive ? DeliveryState.ACQUIRED : DeliveryState.AVAILABLE
  for (const range of ranges) {
    const { state, count, memberId, dueMs } = range.delivery
    if (state === wanted && count > 0) add(range, count, memberId, dueMs || now.monotonicMs)
  }
  for (const batch of isActive ? [] : waiting) {
    if (jobs.length >= limit) break
    add(batch, batch.deliveryCount, '', batch.retryAtMs)
  }
  return jobs
}

export function progressAt(
  window: Pick<DeliveryWindow, 'ranges' | 'waiting' | 'order' | 'priorities' | 'cancelled'>,
  offset: number,
): JobProgress {
  const { ranges, waiting, order, priorities } = window
  if (order?.blockedAt(offset) !== undefined || priorities.has(offset)) return 'waiting'
  const range = ranges[binarySearchBoundary(ranges.length - 1, (i) => ranges[i]!.lastOffset < offset)]!
  const { state, count } = range.delivery
  // A record in a back-off looks finished in the ranges.
  if (offset < range.firstOffset || isDeliveryDone(state)) {
    if (waiting.has(offset)) return 'delayed'
    return mayBeCancelled(window, offset) ? 'gone' : 'finished'
  }
  if (state === DeliveryState.AVAILABLE) return count === 0 ? 'waiting' : 'delayed'
  if (isPublishing(state)) return 'publishing'
  return state === DeliveryState.ACQUIRED ? 'active' : 'failed'
}

/** False for a record that waits for its first delivery, or was handed back before it counted. */
export function hasDelivered(window: DeliveryWindow, offset: number): boolean {
  const blockedCount = window.order?.blockedAt(offset)
  return blockedCount === undefined ? progressAt(window, offset) !== 'waiting' : blockedCount > 0
}
