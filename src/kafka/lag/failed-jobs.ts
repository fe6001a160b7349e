// Counts the jobs that a share group has archived in a partition since its last success. Such a group advances, and
// has no lag, but gets nothing done.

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
