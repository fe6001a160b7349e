// Which finished jobs of a share partition were cancelled (decision 0245). The state batches say only that a job has
// finished, and a finished job without a dead letter would count as completed.

import { CANCELLED_JOBS_KEPT } from '#foundation/base/features/queue-terms.ts'
import { array, field, int64, nullable, struct } from '#foundation/protocol/schema.ts'

export interface CancelledJobs {
  /** Ascending: the highest cancelled offsets. */
  readonly offsets: readonly number[]
  /** Any finished job below this offset may have been cancelled too. */
  readonly forgottenBelow: number
  /** Only in a leader's memory: its last cancellations. Running jobs have low offsets, and their workers must be told. */
  readonly recent?: readonly number[]
}

/** A state, or an update of it. Null and undefined mean that it has no cancelled job. */
export interface WithCancelledJobs {
  readonly cancelled?: CancelledJobs | null | undefined
}

export const cancelledJobsSchema = nullable(struct([field('offsets', array(int64)), field('forgottenBelow', int64)]))

/** Returns the field to spread into the merged state. */
export function mergeCancelled(
  { cancelled: a }: WithCancelledJobs,
  { cancelled: b }: WithCancelledJobs,
): { readonly cancelled?: CancelledJobs } {
  if (!b) return a ? { cancelled: a } : {}
  const offsets = [...new Set([...(a?.offsets ?? []), ...b.offsets])].sort((x, y) => x - y)
  const forgotten = offsets.splice(0, Math.max(0, offsets.length - CANCELLED_JOBS_KEPT))
  const forgottenBelow = Math.max(a?.forgottenBelow ?? 0, b.forgottenBelow, (forgotten.at(-1) ?? -1) + 1)
  return { cancelled: { offsets, forgottenBelow } }
}

/** For the leader's own state, once it has cancelled the job. */
export function withCancelledJob(state: WithCancelledJobs, offset: number): CancelledJobs {
  const { cancelled } = mergeCancelled(state, cancellationAt(offset))
  return { ...cancelled!, recent: [...(state.cancelled?.recent ?? []).slice(1 - CANCELLED_JOBS_KEPT), offset] }
}

export const cancellationAt = (offset: number): WithCancelledJobs => ({
  cancelled: { offsets: [offset], forgottenBelow: 0 },
})

/** For a state whose jobs from `endOffset` on are delivered again, or are lost. Returns the field to spread into it. */
export function cancelledBelow({ cancelled }: WithCancelledJobs, endOffset: number): { cancelled?: CancelledJobs } {
  if (!cancelled) return {}
  const offsets = cancelled.offsets.filter((offset) => offset < endOffset)
  return { cancelled: { offsets, forgottenBelow: Math.max(0, Math.min(cancelled.forgottenBelow, endOffset)) } }
}

export const isCancelled = ({ cancelled }: WithCancelledJobs, offset: number): boolean =>
  cancelled?.offsets.includes(offset) === true || cancelled?.recent?.includes(offset) === true

/** The job must have finished. */
export const mayBeCancelled = (state: WithCancelledJobs, offset: number): boolean =>
  offset < (state.cancelled?.forgottenBelow ?? 0) || isCancelled(state, offset)
