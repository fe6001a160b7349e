// The counters of a share partition's delivery window (`delivery-window.ts`), and the failure history that they carry.

import { type FailureHistory, historyAfter, historyFrom } from '#foundation/base/features/failure-history.ts'
import { type DeliveryTotals, type OffsetSpan, spanSize } from '../state/share-state.ts'

export type DeliveryCounters = { -readonly [Name in keyof DeliveryTotals]: number }

/** The counters of a window that is loaded from `stored`. Its failure history begins now, unless it has one. */
export function countersFrom(stored: DeliveryTotals, deliveredBelow: number): DeliveryCounters {
  const totals = { ...stored }
  // The hash chain starts above all delivered offsets, which may have failed before a reset. Feature level 25 stored a
  // bound on the failed offsets without a hash, which must stay true.
  if (totals.failureDigest === 0) setFailureHistory(totals, historyFrom(Math.max(totals.failedBelow, deliveredBelow)))
  return totals
}

export function failureHistoryOf({ failureDigest, failedBelow }: DeliveryTotals): FailureHistory {
  return { digest: failureDigest, below: failedBelow }
}

export function countArchived(totals: DeliveryCounters, span: OffsetSpan): void {
  for (let offset = span.firstOffset; offset <= span.lastOffset; offset++)
    setFailureHistory(totals, historyAfter(failureHistoryOf(totals), offset))
  totals.archived += spanSize(span)
}

function setFailureHistory(totals: DeliveryCounters, { digest, below }: FailureHistory): void {
  totals.failureDigest = digest
  totals.failedBelow = below
}
