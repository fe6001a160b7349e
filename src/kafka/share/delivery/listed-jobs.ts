// Reports on single jobs of a share partition: lists the started ones for operators, and tells the progress
// of one job. `ranges` has each offset's delivery state, and `waiting` has the records in a retry back-off.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { StartedJob, StartedState } from '#foundation/base/features/job-actions.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { mayBeCancelled } from '../state/cancelled-jobs.ts'
import { DeliveryState, isDeliveryDone, isPublishing, type OffsetSpan, RETRY_NOW_MS } from '../state/share-state.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import type { MonotonicAndWallTime } from './restore-delivery-window.ts'

type Window = Pick<DeliveryWindow, 'ranges' | 'waiting' | 'order'>

const STARTED_STATES: Readonly<Record<number, StartedState>> = {
  [DeliveryState.ACQUIRED]: 'active',
  [DeliveryState.AVAILABLE]: 'retrying',
  [DeliveryState.ARCHIVING]: 'failing',
}

/** Retrying records that are ready come before the waiting ones, and each kind in the order of offsets. */
function* startedJobs(window: Window, state: StartedState, now: MonotonicAndWallTime): Generator<StartedJob> {
  function* each(span: OffsetSpan, dueMs: number, job: Pick<StartedJob, 'deliveryCount' | 'memberId' | 'error'>) {
    const dueAtMs = Math.round(now.wallMs + (dueMs > RETRY_NOW_MS ? dueMs - now.monotonicMs : 0))
    for (let offset = span.firstOffset; offset <= span.lastOffset; offset++)
      yield { ...job, offset, state, dueAtMs, behind: window.order?.countBehind(offset) ?? 0 }
  }
  for (const range of window.ranges) {
    const { count: deliveryCount, memberId, error, dueMs } = range.delivery
    if (STARTED_STATES[range.delivery.state] === state && deliveryCount > 0)
      yield* each(range, dueMs, { deliveryCount, memberId, error })
  }
  for (const batch of state === 'retrying' ? window.waiting : [])
    yield* each(batch, batch.retryAtMs, { deliveryCount: batch.deliveryCount, memberId: '', error: batch.error })
}

export function firstStartedJobs(
  window: Window,
  state: StartedState,
  limit: number,
  now: MonotonicAndWallTime,
): StartedJob[] {
  return startedJobs(window, state, now).take(Math.max(0, limit)).toArray()
}

/** The jobs that have failed at least once and that later ones with their key wait for, those with the most first. */
export function blockingJobs(window: Window, now: MonotonicAndWallTime): StartedJob[] {
  if (!window.order?.blockedCount) return []
  const isBlocking = (job: StartedJob): boolean => job.behind > 0 && (job.state !== 'active' || job.deliveryCount > 1)
  return Object.values(STARTED_STATES)
    .flatMap((state) => startedJobs(window, state, now).filter(isBlocking).toArray())
    .sort((a, b) => b.behind - a.behind || a.offset - b.offset)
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
