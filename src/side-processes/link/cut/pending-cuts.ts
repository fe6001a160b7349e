// Queues the cuts whose records a cluster link has not fetched yet, oldest first. A partition's goal is a high
// watermark that was read after the cut closed, so it covers the whole cut. Times are on the monotonic clock.

import type { GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import type { PartitionCopyState } from '../copy/partition-copy.ts'
import type { SourceTopics } from '../copy/source-topics.ts'
import type { TimedCut } from './commit-gate.ts'

const CUTS_MAX = 32

export interface ClosedCut extends TimedCut {
  /** `calledMs` on the wall clock. */
  readonly takenAtMs: number
  readonly closedMs: number
  /** The source's log start offsets before the call, for each partition that the link had then. */
  readonly logStarts: ReadonlyMap<PartitionCopyState, number>
  /**
   * The log ends after the closing, which are added as the leaders respond. Unlike a fetch, they never come from a
   * deposed leader.
   */
  readonly ends: ReadonlyMap<PartitionCopyState, number>
  /** Listed after the closing, so the cut's transactions have no other selected topics. */
  readonly source: SourceTopics
  /** The consumer groups' offsets at the cut. May leave out those that the destination already has. */
  readonly offsets: readonly GroupCommittedOffsets[]
}

export class PendingCut {
  readonly closed: ClosedCut
  /** For each partition, a high watermark that the source reported after the closing. */
  readonly goals = new Map<PartitionCopyState, number>()
  #withoutGoal: PartitionCopyState[]

  constructor(closed: ClosedCut) {
    this.closed = closed
    this.#withoutGoal = [...closed.logStarts.keys()]
  }

  noteGoals(): void {
    this.#withoutGoal = this.#withoutGoal.filter((partition) => {
      const end = this.closed.ends.get(partition)
      const isKnown = end !== undefined && partition.confirmedMs >= this.closed.closedMs && !partition.isStopped
      if (isKnown) this.goals.set(partition, Math.max(end, partition.cursor.highWatermark))
      return !isKnown
    })
  }

  /**
   * Whether the partition can never use this cut, because it has a hole that was fetched after the call. A transaction
   * outside the cut may have caused the hole (law R13.8 in docs/laws.md).
   */
  isVoidFor(partition: PartitionCopyState): boolean {
    return partition.gate.firstHoleSince(this.closed.calledMs) < (this.goals.get(partition) ?? -1)
  }

  /** Whether the partition is fetched up to its goal, and written up to its gate. */
  isReachedBy(partition: PartitionCopyState): boolean {
    const goal = this.goals.get(partition)
    return goal !== undefined && !partition.isStopped && partition.gate.isReadyFor(this.closed, goal)
  }
}

export class PendingCuts {
  #cuts: PendingCut[] = []

  get all(): readonly PendingCut[] {
    return this.#cuts
  }

  /** When the queue is full, every second cut is dropped, so the remaining ones still span the link's whole lag. */
  add(closed: ClosedCut): void {
    if (this.#cuts.length === CUTS_MAX) this.#cuts = this.#cuts.filter((_, i) => i % 2 === 0)
    this.#cuts.push(new PendingCut(closed))
  }

  dropBefore(calledMs: number): void {
    this.#cuts = this.#cuts.filter(({ closed }) => closed.calledMs >= calledMs)
  }

  drop(cut: PendingCut): void {
    this.#cuts = this.#cuts.filter((other) => other !== cut)
  }

  dropUpTo(cut: PendingCut): void {
    this.#cuts = this.#cuts.slice(this.#cuts.indexOf(cut) + 1)
  }
}
