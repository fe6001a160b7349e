// Decides what a cluster link does with a share partition that the destination cluster already has. If the group has
// worked in both clusters, it may have finished different records in each, below or above its start offset. The link
// then writes the union of both, so that no finished record is delivered again (decision 0187).
//
// Two offsets hold retention back: the group has skipped the records below `skippedBelow`, and `uncopiedBelow` follows
// the last failed record of which no dead letter has a copy.

import { assert } from '#foundation/base/assert.ts'
import type { CopiedShareState } from '#foundation/protocol/share-state-port.ts'
import { exportShareState, importShareState } from '#kafka/share/state/copied-state.ts'
import { isDeliveryDone, NO_DELIVERY_TOTALS } from '#kafka/share/state/share-state.ts'

export interface ShareProgress {
  /** The start offset. */
  readonly offset: number
  readonly shareState: CopiedShareState
}

export interface DestinationProgress extends ShareProgress {
  /**
   * Whether a partition leader has loaded the state since a link wrote it. A worker can't have finished a record
   * otherwise.
   */
  readonly wasLoaded: boolean
}

export type ProgressComparison =
  /** The destination has no progress of its own, so the source's state may replace it. */
  | { readonly kind: 'copy' }
  /** The destination has all of the source's progress, and more. */
  | { readonly kind: 'ahead' }
  /** Each has progress that the other lacks. `union` is undefined if it exceeds what a share partition can hold. */
  | { readonly kind: 'both'; readonly union: ShareProgress | undefined; readonly isDestinationFurther: boolean }

type DecodedProgress = NonNullable<ReturnType<typeof importShareState>> & { readonly offset: number }

/** `lastCopied` is the source's progress at this process's last write, if there was one. */
export function compareShareProgress(progress: {
  readonly source: ShareProgress
  readonly destination: DestinationProgress
  readonly lastCopied: ShareProgress | undefined
}): ProgressComparison {
  const [source, destination] = [decode(progress.source), decode(progress.destination)]
  // The destination refuses a malformed copy, which the link reports.
  if (source === undefined) return { kind: 'copy' }
  if (destination === undefined) return { kind: 'both', union: undefined, isDestinationFurther: true }
  // A union has no failure history. So this state is a plain copy, and differs only if the source's group was reset.
  if (!progress.destination.wasLoaded && destination.totals.failureDigest !== 0) return { kind: 'copy' }
  const lastCopied = progress.lastCopied && decode(progress.lastCopied)
  if (lastCopied !== undefined && includes(lastCopied, destination)) return { kind: 'copy' }
  if (includes(source, destination)) return { kind: 'copy' }
  if (includes(destination, source)) return { kind: 'ahead' }

  const { offset, ...state } = unionOf(source, destination)
  const union = { offset, shareState: exportShareState(state) }
  const lead = destination.offset - source.offset || finishedCount(destination) - finishedCount(source)
  return { kind: 'both', union: decode(union) && union, isDestinationFurther: lead > 0 }
}

function decode({ offset, shareState }: ShareProgress): DecodedProgress | undefined {
  const state = importShareState(shareState, offset)
  return state && { ...state, offset }
}

const finishedCount = ({ offset, stateBatches }: DecodedProgress): number => offset + stateBatches.doneCount

/** Whether `whole` has finished every record that `part` has. */
const includes = (whole: DecodedProgress, part: DecodedProgress): boolean =>
  finishedCount(unionOf(whole, part)) === finishedCount(whole)

/**
 * Merges the progress of both clusters. An unfinished record keeps the higher of its delivery counts. The union has no
 * failure history: two hash chains can't be joined, and keeping only one would report the other cluster's failed jobs
 * as completed.
 */
function unionOf(left: DecodedProgress, right: DecodedProgress): DecodedProgress {
  let offset = Math.max(left.offset, right.offset)
  const merged = left.stateBatches.merge([...right.stateBatches], offset)
  for (const { firstOffset, lastOffset, deliveryState } of merged) {
    if (firstOffset > offset || !isDeliveryDone(deliveryState)) break
    offset = lastOffset + 1
  }
  const totals = {
    ...NO_DELIVERY_TOTALS,
    skippedBelow: Math.max(left.totals.skippedBelow, right.totals.skippedBelow),
    uncopiedBelow: Math.max(left.totals.uncopiedBelow, right.totals.uncopiedBelow),
  }
  const union = { offset, stateBatches: merged.merge([], offset), totals }
  assert(finishedCount(union) >= Math.max(finishedCount(left), finishedCount(right)), 'a union lacks finished records')
  return union
}
