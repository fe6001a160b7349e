// Finds the jobs that a change of a share group's offsets would abandon (decision 0193). A queue's retention waits for
// the jobs that a group has not finished (`finished-jobs.ts`). It stops waiting once the group has skipped them, or is
// gone, and the jobs are then *abandoned*.

import type { SharePartitionStats } from './share-stats.ts'

/**
 * `share.auto.offset.reset` made the group skip the jobs below `skippedBelow`. `uncopiedBelow` is the offset after the
 * last failed job of which no dead letter has a copy.
 */
export type QueuePosition = Pick<SharePartitionStats, 'startOffset' | 'lag' | 'skippedBelow' | 'uncopiedBelow'>

/** One partition of a queue, as seen by the group whose offsets change. */
export interface QueuePartitionView {
  /** Undefined if the partition's leader did not respond. `jobCount` leaves out the known transaction markers. */
  readonly log: { readonly startOffset: number; readonly endOffset: number; readonly jobCount: number } | undefined
  /** Undefined if the group has no state in the partition. */
  readonly own: QueuePosition | undefined
  readonly others: readonly QueuePosition[]
}

/** `unknown` means that the answer depends on a leader that did not respond. */
export type AbandonmentVerdict = 'harmless' | 'abandons' | 'unknown'

export function judgeOffsetReset(view: QueuePartitionView, target: number | 'end'): AbandonmentVerdict {
  const { log, own } = view
  // A new group may start anywhere, as long as another group answers for the earlier jobs.
  if (own === undefined && fullReadersOf(view).length > 0) return 'harmless'
  const offset = target === 'end' ? (log?.endOffset ?? Infinity) : target
  if (offset <= Math.max(own?.startOffset ?? 0, log?.startOffset ?? 0)) return 'harmless'
  const unfinished = unfinishedCountOf(view)
  if (log === undefined || unfinished < 0) return 'unknown'
  // An offset beyond the log end would skip the jobs that arrive next.
  return unfinished > 0 || offset > log.endOffset ? 'abandons' : 'harmless'
}

/** The jobs stay if no group is left, and also if every remaining group still has to run them. */
export function judgeOffsetDeletion(view: QueuePartitionView): AbandonmentVerdict {
  const { log, own, others } = view
  if (others.length === 0) return 'harmless'
  const [unfinished, readers] = [unfinishedCountOf(view), fullReadersOf(view)]
  if (log === undefined || unfinished < 0 || readers.some(({ lag }) => lag < 0)) return 'unknown'
  const hasUncopiedFailure = own !== undefined && own.uncopiedBelow > log.startOffset
  if (hasUncopiedFailure && readers.some(({ lag }) => lag < log.jobCount)) return 'abandons'
  const firstUnfinished = Math.max(own?.startOffset ?? 0, log.startOffset)
  const isOvertaken = readers.some(({ startOffset, lag }) => startOffset > firstUnfinished || lag < unfinished)
  return unfinished > 0 && isOvertaken ? 'abandons' : 'harmless'
}

/** The other groups that have begun to read, and have skipped nothing in the log. Only these let retention go on. */
function fullReadersOf({ log, others }: QueuePartitionView): QueuePosition[] {
  return others.filter(({ startOffset, skippedBelow }) => startOffset >= 0 && skippedBelow <= (log?.startOffset ?? 0))
}

/** Returns -1 if the count is unknown. */
function unfinishedCountOf({ log, own }: QueuePartitionView): number {
  return own !== undefined && own.startOffset >= 0 ? own.lag : (log?.jobCount ?? -1)
}
