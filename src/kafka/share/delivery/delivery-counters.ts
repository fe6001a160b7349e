// The counters of a share partition's delivery window (`delivery-window.ts`), and the failure history that they carry.

import { type FailureHistory, historyAfter, historyFrom } from '#foundation/base/features/failure-history.ts'
import { type DeliveryTotals, type OffsetSpan, spanSize } from '../state/share-state.ts'

export type DeliveryCounters = { -readonly [Name in keyof DeliveryTotals]: number }

export function failureHistoryOf({ failureDigest, failedBelow }: DeliveryTotals): FailureHistory | undefined {
  return failureDigest === 0 ? undefined : { digest: failureDigest, below: failedBelow }
}

/** Starts the hash chain of failed offsets above all delivered ones, which may have failed before a reset. */
export function beginFailureHistory(totals: DeliveryCounters, deliveredBelow: number): void {
  if (totals.failureDigest === 0) setFailureHistory(totals, historyFrom(Math.max(totals.failedBelow, deliveredBelow)))
}

export function countArchived(totals: DeliveryCounters, span: OffsetSpan): void {
  if (totals.failureDigest !== 0) {
    for (let offset = span.firstOffset; offset <= span.lastOffset; offset++)
      setFailureHistory(totals, historyAfter(failureHistoryOf(totals)!, offset))
  } else if (totals.failedBelow > 0) {
    // An older format (feature level 25) stored this bound on the failed offsets without a hash. It must stay true.
    totals.failedBelow = Math.max(totals.failedBelow, span.lastOffset + 1)
  }
  totals.archived += spanSize(span)
}

function setFailureHistory(totals: DeliveryCounters, { digest, below }: FailureHistory): void {
  totals.failureDigest = digest
  totals.failedBelow = below
}
