// Checks that a member holds the locks of the records that it acknowledges.

import { JOB_CANCELLED_MESSAGE } from '#foundation/base/features/queue-terms.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { isCancelled, mayBeCancelled } from '../state/cancelled-jobs.ts'
import { isDeliveryDone } from '../state/share-state.ts'
import type { Acknowledgement } from './acknowledgements.ts'
import type { DeliveryRanges } from './delivery-ranges.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import { progressAt } from './listed-jobs.ts'

/**
 * Returns why the acknowledgement is refused, if it is. As in Kafka, offsets below the start offset are ignored, unless
 * it has `needsLock` or the topic is ordered by key. Without `needsLock`, so are cancelled jobs, because a Kafka client
 * would lose its other acknowledgements with theirs.
 */
export function lockProblem(
  window: DeliveryWindow,
  ranges: DeliveryRanges,
  memberId: string,
  { firstOffset, lastOffset, type, needsLock = false }: Acknowledgement,
): string | undefined {
  const isGap = type === AcknowledgeType.GAP
  if (type === AcknowledgeType.RENEW && !window.rules.mayRenew)
    return 'The group does not allow renewing locks (share.renew.acknowledge.enable).'
  let from = needsLock || window.rules.isOrdered ? firstOffset : Math.max(firstOffset, window.startOffset)
  // A member holds few records, which bounds the work for an acknowledgement of a huge span.
  for (let ignored = 0; from <= lastOffset; ignored++) {
    const foreign = ranges.find(
      from,
      lastOffset,
      (of) => of.memberId !== memberId && !(isGap && isDeliveryDone(of.state)),
    )
    const isBelowRanges = from < ranges.startOffset && !isGap
    if (foreign === undefined && !isBelowRanges) return undefined
    const offset = isBelowRanges ? from : Math.max(from, foreign!.firstOffset)
    const mayIgnore = !needsLock && ignored < window.rules.locksMax && mayBeCancelled(window, offset)
    if (!mayIgnore || progressAt(window, offset) !== 'gone') {
      if (isCancelled(window, offset)) return JOB_CANCELLED_MESSAGE
      return `The member holds no lock on offset ${offset}. The lock may have expired, or the partition's leader may have changed.`
    }
    from = offset + 1
  }
  return undefined
}
