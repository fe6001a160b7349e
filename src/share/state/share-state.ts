// The durable state of a share partition, and how an update changes it. Updates only ever move a record forward, so they may be
// repeated or arrive out of order: the result is the same.

/** The values match Kafka's. `ACQUIRED` is never stored. `ARCHIVING` means that the record's dead letter is not committed yet. */
export const DeliveryState = { AVAILABLE: 0, ACQUIRED: 1, ACKNOWLEDGED: 2, ARCHIVING: 3, ARCHIVED: 4 } as const

/** Both ends are inclusive, as in the share protocol. */
export interface OffsetSpan {
  readonly firstOffset: number
  readonly lastOffset: number
}

export interface StateBatch extends OffsetSpan {
  readonly deliveryState: number
  readonly deliveryCount: number
  /** When an available record's back-off ends, on the wall clock; 0 if it has none. */
  readonly retryAtMs: number
}

/** Records counted since the share partition was initialized or reset. */
export interface DeliveryTotals {
  /** Deliveries after a record's first. */
  readonly redelivered: number
  /** Records that were rejected or ran out of attempts, with or without a dead letter. */
  readonly archived: number
  readonly deadLettered: number
}

export const NO_DELIVERY_TOTALS: DeliveryTotals = { redelivered: 0, archived: 0, deadLettered: 0 }

export interface DeliveryProgress {
  /** All records below this offset are finished. -1 means not chosen yet or, in an update, unchanged. */
  readonly startOffset: number
  /** Ascending and disjoint. Offsets in no batch were never delivered. */
  readonly stateBatches: readonly StateBatch[]
  readonly totals: DeliveryTotals
}

export function isDeliveryDone(deliveryState: number): boolean {
  return deliveryState === DeliveryState.ACKNOWLEDGED || deliveryState === DeliveryState.ARCHIVED
}

export function spanSize({ firstOffset, lastOffset }: OffsetSpan): number {
  return lastOffset - firstOffset + 1
}

/** The number of offsets in the batches whose state passes the test. */
export function countOffsetsInState(batches: readonly StateBatch[], test: (deliveryState: number) => boolean): number {
  return batches.reduce((sum, batch) => sum + (test(batch.deliveryState) ? spanSize(batch) : 0), 0)
}

export function mergeDeliveryProgress(state: DeliveryProgress, update: DeliveryProgress): DeliveryProgress {
  const startOffset = Math.max(state.startOffset, update.startOffset)
  return {
    startOffset,
    stateBatches: mergeStateBatches(state.stateBatches, update.stateBatches, startOffset),
    totals: {
      redelivered: Math.max(state.totals.redelivered, update.totals.redelivered),
      archived: Math.max(state.totals.archived, update.totals.archived),
      deadLettered: Math.max(state.totals.deadLettered, update.totals.deadLettered),
    },
  }
}

/** Merges two batch lists from `startOffset` on, keeping the more advanced state for each offset. */
export function mergeStateBatches(
  left: readonly StateBatch[],
  right: readonly StateBatch[],
  startOffset: number,
): StateBatch[] {
  const merged: StateBatch[] = []
  let [i, j] = [0, 0]
  for (let at = startOffset; ;) {
    while (i < left.length && left[i]!.lastOffset < at) i++
    while (j < right.length && right[j]!.lastOffset < at) j++
    const [a, b] = [left[i], right[j]]
    if (a === undefined && b === undefined) return merged
    at = Math.max(at, Math.min(a?.firstOffset ?? Infinity, b?.firstOffset ?? Infinity))
    const lastOffset = Math.min(lastUnchanged(a, at), lastUnchanged(b, at))
    const winner = rankAt(a, at) >= rankAt(b, at) ? a! : b!
    appendBatch(merged, { ...winner, firstOffset: at, lastOffset })
    at = lastOffset + 1
  }
}

/** Returns the last offset of the run that starts at `at` and lies entirely inside or entirely outside the batch. */
function lastUnchanged(batch: StateBatch | undefined, at: number): number {
  if (batch === undefined) return Infinity
  return batch.firstOffset > at ? batch.firstOffset - 1 : batch.lastOffset
}

const DELIVERY_COUNT_RANKS = 2 ** 15

function rankAt(batch: StateBatch | undefined, at: number): number {
  if (batch === undefined || batch.firstOffset > at) return -1
  if (isDeliveryDone(batch.deliveryState)) return 2 * DELIVERY_COUNT_RANKS
  const isArchiving = batch.deliveryState === DeliveryState.ARCHIVING
  return (isArchiving ? DELIVERY_COUNT_RANKS : 0) + batch.deliveryCount
}

/** Merges adjacent finished batches, however they finished. This bounds the state's size by the number of unfinished records. */
function appendBatch(batches: StateBatch[], batch: StateBatch): void {
  const last = batches.at(-1)
  const joins =
    last !== undefined &&
    last.lastOffset + 1 === batch.firstOffset &&
    (isDeliveryDone(last.deliveryState)
      ? isDeliveryDone(batch.deliveryState)
      : last.deliveryState === batch.deliveryState &&
        last.deliveryCount === batch.deliveryCount &&
        last.retryAtMs === batch.retryAtMs)
  if (joins) batches[batches.length - 1] = { ...last, lastOffset: batch.lastOffset }
  else batches.push(batch)
}
