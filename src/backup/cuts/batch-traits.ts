// What a cut needs to know about a run of record batches, read from their headers.

import { batchPositionsIn } from '../../records/batch-header.ts'
import { isFillerAt } from '../../records/filler.ts'
import { isCompactedAt } from '../../records/filter.ts'
import { isTransactionalOrControlAt } from '../../records/markers.ts'

export interface BatchTraits {
  /** True if a batch belongs to a transaction, as data or as its marker. */
  readonly isTransactional: boolean
  /** True if there are batches, and none has records that were written outside a transaction. */
  readonly hasOnlyTransactions: boolean
  /** True if compaction may have removed records before the batches were read. */
  readonly isCompacted: boolean
}

export function traitsOfBatches(batches: Uint8Array): BatchTraits {
  let [isTransactional, hasPlain, isCompacted] = [false, false, false]
  for (const at of batchPositionsIn(batches)) {
    if (isTransactionalOrControlAt(batches, at)) isTransactional = true
    else hasPlain ||= !isFillerAt(batches, at)
    isCompacted ||= isCompactedAt(batches, at)
  }
  return { isTransactional, hasOnlyTransactions: batches.length > 0 && !hasPlain, isCompacted }
}
