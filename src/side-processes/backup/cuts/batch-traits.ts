// Classifies a run of backed-up record batches by their headers. A backup and a restore use the result to judge whether
// missing records affect a cut.

import { baseOffsetAt, batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { isFillerAt } from '#foundation/records/filler.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import { isTransactionalOrControlAt } from '#foundation/records/markers.ts'

export interface BatchTraits {
  /** True if a batch belongs to a transaction, as data or as its marker. */
  readonly isTransactional: boolean
  /** True if there are batches, and none has records that were written outside a transaction. */
  readonly hasOnlyTransactions: boolean
  /** True if compaction may have removed records before the batches were read. */
  readonly isCompacted: boolean
}

/**
 * The batches were fetched for the offsets `from` up to `to`. A fetch may leave out fillers, so compaction may show
 * only as a gap.
 */
export function traitsOfBatches(
  batches: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
): BatchTraits {
  let [isTransactional, hasPlain, isCompacted] = [false, false, false]
  let next = from
  for (const at of batchPositionsIn(batches)) {
    if (isTransactionalOrControlAt(batches, at)) isTransactional = true
    else hasPlain ||= !isFillerAt(batches, at)
    isCompacted ||= baseOffsetAt(batches, at) > next || isCompactedAt(batches, at)
    next = nextOffsetAt(batches, at)
  }
  isCompacted ||= next < to
  return { isTransactional, hasOnlyTransactions: batches.length > 0 && !hasPlain, isCompacted }
}
