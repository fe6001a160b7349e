// Holds back those batches of one linked partition that a failover could not undo (decision 0109).
//
// A cluster link copies partitions independently. A copied commit marker is final, although the transaction's records
// in other partitions may never arrive. So a closed gate stops at the first commit marker, until a cut includes it. The
// link stages that cut first.
//
// The gate also stops at a hole, because compaction may have removed its records in favor of a transaction that a
// failover will abort. Any cut requested after the hole was fetched includes that transaction.

import { assert } from '#foundation/base/assert.ts'
import { isControlAt, producerEpochAt, producerIdAt } from '#foundation/records/batch-header.ts'
import { type Cut, isCommitBeyondCutAt } from '#foundation/records/cut.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import { isTransactionalOrControlAt, markerAt, stampAt } from '#foundation/records/markers.ts'
import type { QueuedBatch, WriteQueue } from '../copy/write-queue.ts'

/** A cut, and when the link asked for it, on the monotonic clock. */
export interface TimedCut {
  readonly cut: Cut
  readonly calledMs: number
}

/** A transaction in the cut whose commit marker lies at or after `GateRelease.to`. A failover commits it itself. */
export interface PendingCommit {
  readonly producerId: number
  /** The epoch in the source's marker. */
  readonly producerEpoch: number
}

/** What a cut lets through. */
export interface GateRelease {
  /** The destination's committed log end. */
  readonly from: number
  /** Exclusive. The log up to here has all records of the cut's transactions, and no commit marker of any other. */
  readonly to: number
  readonly commits: readonly PendingCommit[]
}

const isCommit = ({ bytes, at }: QueuedBatch): boolean => markerAt(bytes, at)?.committed === true

/** Times are on the monotonic clock. */
export class CommitGate {
  /**
   * The source's log start offset before the last released cut. While the gate is closed, the destination's stays at or
   * below it.
   */
  logStart = 0
  /** True once a transactional batch has been fetched. */
  hasTransactions = false
  /** The approximate size of the batches that wait at the gate. */
  heldBytes = 0
  readonly #queue: WriteQueue
  /** Undefined while the gate is open. */
  #closedSinceMs: number | undefined
  /** The first hole of each fetch response that has not been released, ascending. */
  #holes: { readonly offset: number; readonly fetchedMs: number }[] = []
  /** Where each fetch response ends that arrived while the gate held batches back, ascending. */
  #responses: { readonly end: number; readonly fetchedMs: number }[] = []

  /** A new gate is open, so it holds nothing back. */
  constructor(queue: WriteQueue) {
    this.#queue = queue
  }

  get isOpen(): boolean {
    return this.#closedSinceMs === undefined
  }

  /**
   * When the gate closed, or Infinity while it is open. A cut requested earlier may lack commits that have already
   * passed.
   */
  get closedSinceMs(): number {
    return this.#closedSinceMs ?? Infinity
  }

  get isHolding(): boolean {
    return this.#queue.limit !== Infinity
  }

  open(): void {
    this.#closedSinceMs = undefined
    this.#holes = []
    this.#responses = []
    this.#queue.limit = Infinity
    this.heldBytes = 0
  }

  /** Applies to the batches that are fetched from now on. */
  close(nowMs: number): void {
    this.#closedSinceMs ??= nowMs
  }

  /** To be called after batches from offset `from` on were queued, before they can be written. */
  fetched(from: number, bytes: number, nowMs: number): void {
    const queue = this.#queue
    if (from === queue.next || (this.isOpen && this.hasTransactions)) return
    let [expected, hole, commit] = [from, Infinity, Infinity]
    for (const batch of queue.batchesFrom(from)) {
      this.hasTransactions ||= isTransactionalOrControlAt(batch.bytes, batch.at)
      if (batch.offset > expected || isCompactedAt(batch.bytes, batch.at)) hole = Math.min(hole, expected)
      if (commit === Infinity && isCommit(batch)) commit = batch.offset
      expected = batch.next
    }
    if (this.isOpen) return
    if (expected < queue.next) hole = Math.min(hole, expected)
    if (hole !== Infinity) this.#holes.push({ offset: hole, fetchedMs: nowMs })
    queue.limit = Math.min(queue.limit, hole, commit)
    if (!this.isHolding) return
    this.heldBytes += bytes
    this.#responses.push({ end: queue.next, fetchedMs: nowMs })
  }

  /**
   * Whether the cut can be planned: the partition is fetched up to `goal`, and written up to the gate. `goal` is the
   * source's high watermark after all of the cut's markers were written.
   */
  isReadyFor({ calledMs }: TimedCut, goal: number): boolean {
    const queue = this.#queue
    if (this.closedSinceMs > calledMs || this.firstHoleSince(calledMs) < goal) return false
    return queue.next >= goal && queue.end >= Math.min(queue.limit, goal) && queue.hasStoredEpochsBelow(goal)
  }

  /**
   * Computes what the cut lets through. Returns undefined if the cut is unusable, because one of its transactions has
   * records after the commit marker of a transaction outside it.
   */
  plan(timed: TimedCut, goal: number): GateRelease | undefined {
    assert(this.isReadyFor(timed, goal), 'a cut is planned before the partition has reached it (law R13.5)')
    const from = this.#queue.end
    const to = Math.max(from, this.endOf(timed, goal))
    const commits: PendingCommit[] = []
    /** For each producer seen so far from `to` on: whether it had data batches, and not only markers. */
    const hasRecords = new Map<number, boolean>()
    for (const batch of this.#queue.batchesFrom(to)) {
      const { bytes, at } = batch
      if (!isTransactionalOrControlAt(bytes, at)) continue
      const producerId = producerIdAt(bytes, at)
      const earlier = hasRecords.get(producerId)
      hasRecords.set(producerId, earlier === true || !isControlAt(bytes, at))
      if (!isCommit(batch) || isCommitBeyondCutAt(bytes, at, timed.cut)) continue
      // A cut says nothing about the transactions that the source has copied from elsewhere. The stamp tells them apart
      // by its cluster id.
      if (earlier === true && stampAt(bytes, at)?.clusterId === timed.cut.clusterId) return undefined
      if (earlier === undefined) commits.push({ producerId, producerEpoch: producerEpochAt(bytes, at) })
    }
    return { from, to, commits }
  }

  /** The first offset that the cut does not let through, at most `goal`. */
  endOf({ cut, calledMs }: TimedCut, goal: number): number {
    const end = Math.min(goal, this.firstHoleSince(calledMs))
    // A commit that was fetched before the cut was requested is in the cut. That holds even if the position in its
    // marker says otherwise, as it may after a rollback of the source.
    const visibleEnd = this.#responses.findLast(({ fetchedMs }) => fetchedMs < calledMs)?.end ?? 0
    for (const { bytes, at, offset } of this.#queue.batchesFrom(Math.max(this.#queue.limit, visibleEnd))) {
      if (offset >= end) break
      if (isCommitBeyondCutAt(bytes, at, cut)) return offset
    }
    return end
  }

  /** Lets the batches below `to` through, and moves the gate to the next commit marker or hole. */
  release(to: number, logStart: number): void {
    const queue = this.#queue
    this.logStart = Math.max(this.logStart, logStart)
    if (to <= queue.limit) return
    // Only the first hole of a response is listed, but all of them were fetched before the cut, and so before any later
    // one.
    this.#holes = this.#holes.filter(({ offset }) => offset >= to)
    this.#responses = this.#responses.filter(({ end }) => end > to)
    queue.limit = Math.min(this.#holes[0]?.offset ?? Infinity, this.#firstCommitFrom(to))
    this.heldBytes = queue.bytesFrom(queue.limit)
  }

  #firstCommitFrom(offset: number): number {
    for (const batch of this.#queue.batchesFrom(offset)) if (isCommit(batch)) return batch.offset
    return Infinity
  }

  /**
   * The first hole fetched at or after this time, or Infinity. A cut requested at that time must end before it
   * (law R13.8 in docs/laws.md).
   */
  firstHoleSince(sinceMs: number): number {
    return this.#holes.find(({ fetchedMs }) => fetchedMs >= sinceMs)?.offset ?? Infinity
  }
}
