// Computes the back-offs of released records.

import { DeliveryState, spanSize, type StateBatch, stateBatchOf } from '../state/share-state.ts'
import type { DeliveryRange } from './delivery-ranges.ts'
import { configuredWaitMs, ownWaitMsOf, type ShareDeliveryConfig } from './delivery-rules.ts'

/** The records as if the wait that their release names were their own back-off. */
export function withWait(part: DeliveryRange, waitMs: number | undefined, count = part.delivery.count): DeliveryRange {
  if (waitMs === undefined) return part
  const retry = { ...part.delivery.retry, parsedBackoff: { type: 'fixed', delayMs: waitMs, jitter: 0 } as const }
  return { ...part, delivery: { ...part.delivery, count, retry } }
}

/** Empty if the records are available at once. With a jitter, each has its own. `wallMs` seeds that jitter. */
export function backoffsOf(
  part: DeliveryRange,
  rules: ShareDeliveryConfig,
  wallMs: number,
  ownWaitMsMax: number,
): { readonly batch: StateBatch; readonly waitMs: number }[] {
  const { count, retry } = part.delivery
  const own = retry.parsedBackoff
  const waitMsAt = (offset: number): number =>
    own === undefined
      ? configuredWaitMs(rules, count)
      : Math.min(ownWaitMsOf(rules, own, count, offset + wallMs), ownWaitMsMax)
  if (waitMsAt(part.firstOffset) === 0) return []
  const step = own !== undefined && own.jitter > 0 ? 1 : spanSize(part)
  return Array.from({ length: spanSize(part) / step }, (_, i) => {
    const firstOffset = part.firstOffset + i * step
    const [waitMs, span] = [waitMsAt(firstOffset), { firstOffset, lastOffset: firstOffset + step - 1 }]
    const batch = { ...stateBatchOf(span, DeliveryState.AVAILABLE, count), ownWaitMs: own === undefined ? 0 : waitMs }
    return { batch, waitMs }
  })
}
