// Counts the failures of a share group in a partition since its last success. Such a group has no job left to receive,
// and may advance and have no lag, but gets nothing done.

import type { ShareCounts } from './positions.ts'
import type { ProbedBacklog } from './probe-rpc.ts'
import type { PartitionState } from './tracker-state.ts'

/** Returns whether one of the finished jobs has succeeded. A transaction's marker counts as finished too. */
export function noteFailures(
  state: PartitionState,
  share: ShareCounts,
  hasAdvanced: boolean,
  { start, hasGaps }: ProbedBacklog,
): boolean {
  // The first sample compares the totals, which count from where the group began.
  const isFirst = state.archived === undefined
  const before = isFirst ? Math.max(start, share.skippedBelow) : state.finished
  const finished = isFirst || hasAdvanced ? share.endOffset - share.lag - before : 0
  const failed = Math.max(0, share.archived - (state.archived ?? 0))
  const hasSucceeded = finished > (hasGaps ? 2 * failed + 1 : failed)
  const isEvidence = finished > 0 && !hasSucceeded && (!isFirst || failed <= finished)
  state.failures = isEvidence ? (state.failures ?? 0) + failed : 0
  state.archived = share.archived
  return hasSucceeded
}

/**
 * Counts one failure if more jobs await a retry than at any sample since the last success, which is `retryingMax`. So
 * one burst of failures, or a crashed worker, counts once. Returns the next `retryingMax`.
 */
export function noteRetries(state: PartitionState, { retrying }: ShareCounts, retryingMax = retrying): number {
  if (retrying > retryingMax) state.failures = (state.failures ?? 0) + 1
  return Math.max(retrying, retryingMax)
}
