// The durable state of a share partition, and how an update changes it. Updates only ever move a record forward, so
// they may be repeated or arrive out of order: the result is the same.

import { ProtocolError } from '#foundation/protocol/errors.ts'
import { mergeCancelled, type WithCancelledJobs } from './cancelled-jobs.ts'

/**
 * The first five values match Kafka's. `ACQUIRED` is never stored. `ARCHIVING` means that the record's dead letter is not
 * committed yet. A job that is `COMPLETING` or `FAILING` has finished, but its outcome is not published yet (decision
 * 0249). Only a queue with results has those two, so they need `FeatureLevel.KEYS_AND_JOBS`.
 */
export const DeliveryState = {
  AVAILABLE: 0,
  ACQUIRED: 1,
  ACKNOWLEDGED: 2,
  ARCHIVING: 3,
  ARCHIVED: 4,
  COMPLETING: 5,
  FAILING: 6,
} as const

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
  /** The length of that back-off if it is the job's or its worker's own, so that no config shortens it. Otherwise 0. */
  readonly ownWaitMs: number
  /** The text of the consumer's acknowledgement: why a record failed, or a completing job's result. */
  readonly error: string
}

/**
 * The `retryAtMs` of a retry whose back-off an operator has ended. It replaces any other of the same delivery, so it needs
 * `FeatureLevel.JOB_ACTIONS`.
 */
export const RETRY_NOW_MS = 1

export function stateBatchOf(
  { firstOffset, lastOffset }: OffsetSpan,
  deliveryState: number,
  deliveryCount: number,
): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount, retryAtMs: 0, ownWaitMs: 0, error: '' }
}

/** A lock that the leader of `leaderEpoch` stored for its successor, with the `RetryOptions` of its records. */
export interface HandedOverLock extends OffsetSpan {
  readonly leaderEpoch: number
  readonly memberId: string
  readonly deliveryCount: number
  readonly attempts: number
  readonly backoff: string
}

/** Counters and offsets that only grow until the share partition is initialized again or reset. */
export interface DeliveryTotals {
  /** Deliveries after a record's first. */
  readonly redelivered: number
  /** Records that were rejected or ran out of attempts, with or without a dead letter. */
  readonly archived: number
  readonly deadLettered: number
  /** `share.auto.offset.reset` made the group skip the records below this offset. */
  readonly skippedBelow: number
  /** The offset after the last failed record of which no dead letter has a copy. */
  readonly uncopiedBelow: number
  /**
   * With `failureDigest`, the failure history. All failed offsets are below this one. It also covers failures from
   * before a reset or a restore.
   */
  readonly failedBelow: number
  /** 0 if there is no history. It does not grow, but changes with `archived`. */
  readonly failureDigest: number
}

export const NO_DELIVERY_TOTALS: DeliveryTotals = {
  redelivered: 0,
  archived: 0,
  deadLettered: 0,
  skippedBelow: 0,
  uncopiedBelow: 0,
  failedBelow: 0,
  failureDigest: 0,
}

export interface DeliveryProgress extends WithCancelledJobs {
  /** All records below this offset are finished. -1 means not chosen yet or, in an update, unchanged. */
  readonly startOffset: number
  /** Ascending and disjoint. Offsets in no batch were never delivered. */
  readonly stateBatches: readonly StateBatch[]
  readonly totals: DeliveryTotals
}

export function isDeliveryDone(deliveryState: number): boolean {
  return deliveryState === DeliveryState.ACKNOWLEDGED || deliveryState === DeliveryState.ARCHIVED
}

export function isPublishing(deliveryState: number): boolean {
  return deliveryState === DeliveryState.COMPLETING || deliveryState === DeliveryState.FAILING
}

export function spanSize({ firstOffset, lastOffset }: OffsetSpan): number {
  return lastOffset - firstOffset + 1
}

/** Throws ProtocolError unless the batches ascend from `from` on, and have states that can be stored. */
export function checkStoredBatches(batches: readonly StateBatch[], from = 0): void {
  let next = from
  for (const { firstOffset, lastOffset, deliveryState: state, deliveryCount } of batches) {
    const isStored =
      state >= DeliveryState.AVAILABLE && state <= DeliveryState.FAILING && state !== DeliveryState.ACQUIRED
    const isInOrder = next <= firstOffset && firstOffset <= lastOffset && lastOffset < Number.MAX_SAFE_INTEGER
    if (!isStored || !isInOrder || deliveryCount < 0 || deliveryCount >= DELIVERY_COUNT_RANKS) {
      throw new ProtocolError(`the state batch at offset ${firstOffset} is invalid`)
    }
    next = lastOffset + 1
  }
}

export function mergeDeliveryProgress(state: DeliveryProgress, update: DeliveryProgress): DeliveryProgress {
  const startOffset = Math.max(state.startOffset, update.startOffset)
  return {
    startOffset,
    stateBatches: mergeStateBatches(state.stateBatches, update.stateBatches, startOffset),
    totals: mergeTotals(state.totals, update.totals),
    ...mergeCancelled(state, update),
  }
}

/** Keeps what is known of skipped, uncopied and failed records only below `endOffset`. */
export function totalsBelow(totals: DeliveryTotals, endOffset: number): DeliveryTotals {
  const { skippedBelow, uncopiedBelow, failedBelow } = totals
  return {
    ...totals,
    skippedBelow: Math.min(skippedBelow, endOffset),
    uncopiedBelow: Math.min(uncopiedBelow, endOffset),
    failedBelow: Math.min(failedBelow, endOffset),
  }
}

export function mergeTotals(a: DeliveryTotals, b: DeliveryTotals): DeliveryTotals {
  // With equal counts, the digests are equal too, unless the history began in between.
  const later = (b.archived - a.archived || b.failureDigest - a.failureDigest) > 0 ? b : a
  return {
    redelivered: Math.max(a.redelivered, b.redelivered),
    archived: Math.max(a.archived, b.archived),
    deadLettered: Math.max(a.deadLettered, b.deadLettered),
    skippedBelow: Math.max(a.skippedBelow, b.skippedBelow),
    uncopiedBelow: Math.max(a.uncopiedBelow, b.uncopiedBelow),
    failedBelow: Math.max(a.failedBelow, b.failedBelow),
    failureDigest: later.failureDigest,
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
    // An unattempted release keeps the delivery count, so of two waits with one count, the later one is the newer.
    const lead = rankAt(a, at) - rankAt(b, at) || a!.retryAtMs - b!.retryAtMs
    const winner = lead >= 0 ? a! : b!
    const isWhole = winner.firstOffset === at && winner.lastOffset === lastOffset
    appendBatch(merged, isWhole ? winner : { ...winner, firstOffset: at, lastOffset })
    at = lastOffset + 1
  }
}

/** Merges unordered, possibly overlapping changes into ascending, disjoint batches. */
export function normalizeStateBatches(changes: readonly StateBatch[], startOffset: number): StateBatch[] {
  if (changes.length <= 1) return mergeStateBatches(changes, [], startOffset)
  const half = changes.length >> 1
  const [left, right] = [changes.slice(0, half), changes.slice(half)]
  return mergeStateBatches(
    normalizeStateBatches(left, startOffset),
    normalizeStateBatches(right, startOffset),
    startOffset,
  )
}

/** Returns the last offset of the run that starts at `at` and lies entirely inside or entirely outside the batch. */
function lastUnchanged(batch: StateBatch | undefined, at: number): number {
  if (batch === undefined) return Infinity
  return batch.firstOffset > at ? batch.firstOffset - 1 : batch.lastOffset
}

const DELIVERY_COUNT_RANKS = 2 ** 15

function rankAt(batch: StateBatch | undefined, at: number): number {
  if (batch === undefined || batch.firstOffset > at) return -1
  if (isDeliveryDone(batch.deliveryState)) return 2 * DELIVERY_COUNT_RANKS + 1
  if (isPublishing(batch.deliveryState)) return 2 * DELIVERY_COUNT_RANKS
  const isArchiving = batch.deliveryState === DeliveryState.ARCHIVING
  return (isArchiving ? DELIVERY_COUNT_RANKS : 0) + batch.deliveryCount + (batch.retryAtMs === RETRY_NOW_MS ? 0.5 : 0)
}

/**
 * Merges adjacent finished batches, however they finished. This bounds the state's size by the number of unfinished
 * records.
 */
function appendBatch(batches: StateBatch[], batch: StateBatch): void {
  const last = batches.at(-1)
  const joins =
    last !== undefined &&
    last.lastOffset + 1 === batch.firstOffset &&
    (isDeliveryDone(last.deliveryState)
      ? isDeliveryDone(batch.deliveryState)
      : last.deliveryState === batch.deliveryState &&
        last.deliveryCount === batch.deliveryCount &&
        last.retryAtMs === batch.retryAtMs &&
        last.ownWaitMs === batch.ownWaitMs &&
        last.error === batch.error)
  if (joins) batches[batches.length - 1] = { ...last, lastOffset: batch.lastOffset }
  else batches.push(batch)
}
