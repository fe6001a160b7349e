// Exports and imports the per-record state of a share partition, which a backup or a cluster link copies together with
// the start offset. One retry can hold the start offset back for days, so a restore of the offset alone would deliver
// all records of those days again.
//
// The copy includes the failure history, which proves that no dead letter is missing, and thus that a finished record
// without a dead letter has succeeded.
//
// Two offsets hold retention back: the group has skipped the records below `skippedBelow`, and `uncopiedBelow` follows
// the last failed record of which no dead letter has a copy.

import { JOB_ATTEMPTS_MAX } from '#foundation/base/features/queue-terms.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeVersioned, defineVersionedRecord, encodeVersioned } from '#foundation/protocol/message.ts'
import { bytes, field, int64 } from '#foundation/protocol/schema.ts'
import { type CopiedShareState, NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { cancelledBelow, cancelledJobsSchema, mergeCancelled } from './cancelled-jobs.ts'
import { PackedBatches } from './packed-batches.ts'
import { DeliveryState, NO_DELIVERY_TOTALS, totalsBelow } from './share-state.ts'
import type { ShareStateReport } from './state-commands.ts'
import type { ShareSnapshot } from './state-records.ts'

type CopiedPart = Pick<ShareSnapshot, 'stateBatches' | 'totals' | 'cancelled'>

/** Above the size of any valid state, and below the maximum size of a coordinator's record. */
const COPIED_BYTES_MAX = 8 * 1024 * 1024
/** More than the gaps that locks, priorities, blocked keys and removed jobs can leave in a share partition. */
const RANGES_MAX = 500_000

const format = defineVersionedRecord({
  name: 'CopiedShareState',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field('skippedBelow', int64),
    field('uncopiedBelow', int64),
    field('packedBatches', bytes),
    field('failedBelow', int64, { tag: 0 }),
    field('failureDigest', int64, { tag: 1 }),
    field('cancelled', cancelledJobsSchema, { tag: 2, default: null }),
  ],
})

export function exportShareState({ stateBatches, totals, cancelled = null }: CopiedPart): CopiedShareState {
  const { skippedBelow, uncopiedBelow, failureDigest } = totals
  const endOffset = Math.max(stateBatches.endOffset, skippedBelow, uncopiedBelow)
  if (endOffset === 0 && failureDigest === 0 && cancelled === null) return NO_COPIED_STATE
  const history = failureDigest !== 0 && { failureDigest, failedBelow: totals.failedBelow }
  const packedBatches = withoutPendingWrites(stateBatches).toBytes()
  return {
    endOffset,
    data: encodeVersioned(format, 0, { skippedBelow, uncopiedBelow, packedBatches, cancelled, ...history }),
  }
}

/**
 * Keeps only the state below `endOffset`, because later offsets will hold other records here. Returns undefined if it
 * is malformed.
 */
export function importShareState({ data, endOffset }: CopiedShareState, startOffset: number): CopiedPart | undefined {
  if (data.length === 0) return { stateBatches: PackedBatches.EMPTY, totals: NO_DELIVERY_TOTALS }
  if (data.length > COPIED_BYTES_MAX || startOffset < 0 || endOffset < 0) return undefined
  try {
    const { packedBatches, cancelled, ...marks } = decodeVersioned(format, data).value
    const stateBatches = PackedBatches.fromBytes(packedBatches).below(endOffset).merge([], startOffset)
    if (!isPlausible(stateBatches) || marks.failedBelow < 0 || marks.failureDigest < 0) return undefined
    const failedBelow = Math.min(marks.failedBelow, Math.max(startOffset, endOffset))
    const totals = { ...totalsBelow({ ...NO_DELIVERY_TOTALS, ...marks }, endOffset), failedBelow }
    return {
      stateBatches,
      totals,
      ...cancelledBelow(mergeCancelled({}, { cancelled }), Math.max(startOffset, endOffset)),
    }
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/**
 * Whether the group has finished more records in this cluster than in the copy, at the same start offset. A local state
 * that no leader has loaded is only an earlier copy, so it is never ahead. Nor is any state ahead of a copy without
 * progress, because a link writes such a copy only after an offset reset in its source.
 */
export function isAheadOfCopy(local: ShareStateReport, startOffset: number, copy: CopiedShareState): boolean {
  if (local.startOffset !== startOffset || local.leaderEpoch < 0 || copy.endOffset === 0) return false
  const copied = importShareState(copy, startOffset)
  return copied !== undefined && local.deliveryCompleteCount + local.archivingCount > copied.stateBatches.doneCount
}

/** Whether a leader could have written the batches, so that the next one can hold them and count further deliveries. */
function isPlausible(batches: PackedBatches): boolean {
  let [next, ranges] = [0, 0]
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs } of batches) {
    if (deliveryCount > 2 * JOB_ATTEMPTS_MAX) return false
    if (firstOffset > next || (deliveryState === DeliveryState.AVAILABLE && retryAtMs === 0)) ranges++
    next = lastOffset + 1
  }
  return ranges <= RANGES_MAX && batches.archivingCount + batches.publishingCount === 0
}

/**
 * A link's destination must write no dead letters or outcomes of its own. So a record that awaits its dead letter, or
 * the publication of its result, is available for its last delivery again. A failing job has its dead letter, and ends.
 */
function withoutPendingWrites(batches: PackedBatches): PackedBatches {
  if (batches.archivingCount + batches.publishingCount === 0) return batches
  return batches.map((batch) => {
    const { deliveryState: state } = batch
    if (state === DeliveryState.FAILING) return { ...batch, deliveryState: DeliveryState.ARCHIVED, error: '' }
    if (state !== DeliveryState.ARCHIVING && state !== DeliveryState.COMPLETING) return batch
    const deliveryCount = batch.deliveryCount - 1
    return deliveryCount > 0
      ? { ...batch, deliveryState: DeliveryState.AVAILABLE, deliveryCount, error: '' }
      : undefined
  })
}
