// Defines cuts (law R13 in docs/laws.md). A backup or a cluster link copies partitions independently, so its copy may
// hold only part of a committed transaction. A cut divides a cluster's committed transactions into those that a restore
// or a failover keeps, and those that it aborts.
//
// A transaction is *in* the cut if its PrepareCommit record lies below the cut's position in that partition of
// `__transaction_state`, and otherwise *beyond* it. A commit marker's stamp is the position of that record, so every
// partition reaches the same decision from its own marker.

import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { baseOffsetAt, batchPositionsIn, maxTimestampAt, producerIdAt } from './batch-header.ts'
import { type CommitStamp, stampAt, turnIntoAbortMarker } from './markers.ts'

/**
 * Positions are compared by leader epoch first. After an operator accepts a data loss, offsets are reused, but only in
 * a higher epoch.
 */
export interface CutPosition {
  readonly epoch: number
  readonly offset: number
}

export interface Cut {
  readonly clusterId: string
  /** Null if `__transaction_state` did not exist yet. The cut then holds none of the cluster's transactions. */
  readonly stateTopicId: string | null
  /** The exclusive end of the cut in each partition of `__transaction_state`. */
  readonly positions: readonly CutPosition[]
}

/** A commit marker that `abortCommitsBeyondCut` has turned into an abort marker. */
export interface AbortedCommit {
  readonly offset: number
  readonly producerId: number
  readonly timestampMs: number
  readonly stamp: CommitStamp
}

type WireCut = Cut & { readonly stateTopicId: string }

export const cutToWire = (cut: Cut): WireCut => ({ ...cut, stateTopicId: cut.stateTopicId ?? ZERO_UUID })

export function cutFromWire({ clusterId, stateTopicId, positions }: WireCut): Cut {
  return { clusterId, stateTopicId: stateTopicId === ZERO_UUID ? null : stateTopicId, positions }
}

const isBelow = (a: CutPosition, b: CutPosition): boolean => (a.epoch - b.epoch || a.offset - b.offset) < 0

/**
 * A transaction stamped by another cluster is in every cut, because the link or restore that copied it has already
 * decided its outcome.
 */
export function isInCut(stamp: CommitStamp, cut: Cut): boolean {
  if (stamp.clusterId !== cut.clusterId) return true
  if (cut.stateTopicId === null) return false
  if (stamp.stateTopicId !== cut.stateTopicId) return true
  const end = cut.positions[stamp.partition]
  return end !== undefined && isBelow(stamp, end)
}

/** Whether the complete batch at `at` is the commit marker of a transaction that is not in the cut. */
export function isCommitBeyondCutAt(bytes: Uint8Array, at: number, cut: Cut): boolean {
  const stamp = stampAt(bytes, at)
  return stamp !== undefined && !isInCut(stamp, cut)
}

/**
 * Turns the commit markers beyond the cut into abort markers, in place, and returns them. Their CRCs are recomputed, so
 * the caller must verify them first.
 */
export function abortCommitsBeyondCut(batches: Uint8Array, cut: Cut): AbortedCommit[] {
  const aborted: AbortedCommit[] = []
  for (const at of batchPositionsIn(batches)) {
    const stamp = stampAt(batches, at)
    if (stamp === undefined || isInCut(stamp, cut)) continue
    turnIntoAbortMarker(batches, at)
    const [offset, producerId] = [baseOffsetAt(batches, at), producerIdAt(batches, at)]
    aborted.push({ offset, producerId, timestampMs: maxTimestampAt(batches, at), stamp })
  }
  return aborted
}

/**
 * Whether `later` holds every transaction of `earlier`. It does unless the cluster has lost metadata or was rolled
 * back.
 */
export function cutFollows(later: Cut, earlier: Cut): boolean {
  if (later.clusterId !== earlier.clusterId) return false
  if (earlier.stateTopicId === null) return true
  if (later.stateTopicId !== earlier.stateTopicId) return false
  return earlier.positions.every((position, partition) => {
    const end = later.positions[partition]
    return end !== undefined && !isBelow(end, position)
  })
}
