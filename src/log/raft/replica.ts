// The role-independent state of a replica: term, vote, log, commit position, and how much of them is durable. All parts
// of the Raft state machine share it; every other part owns its own state.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type LeaderEpoch, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { DurableStateTracker, type HardState } from './durability.ts'
import type { LogResetPoint } from './events.ts'
import { LogView, type LogBoundsAndEpochs } from './log-view.ts'
import type { BatchOffsetRange } from './messages.ts'
import { Outbox } from './outbox.ts'

export interface ReplicaOptions {
  readonly self: NodeId
  /** The id by which Raft groups identify this node's data directory (law R6 in docs/laws.md). */
  readonly directoryId: string
  /** The group's initial voters, which apply until an epoch start names others. The first one leads if it can. */
  readonly voters: VoterSet
  /** The recovered hard state, which must be durable. */
  readonly hardState: HardState
  /** The recovered log, which must be fully durable. */
  readonly log: LogBoundsAndEpochs
  /**
   * A commit position that an earlier process of this replica has stored (law R16.9). It may lie beyond the log end.
   */
  readonly storedCommit?: Position | undefined
}

export class Replica<B extends BatchOffsetRange> {
  readonly self: NodeId
  readonly log: LogView<B>
  readonly durability: DurableStateTracker
  readonly out = new Outbox<B>()
  readonly #directoryId: string
  #hardState: HardState
  #commit: Position
  /** The part of the recovered log that an earlier process knew as committed. */
  #storedCommit: Position | undefined

  constructor({ self, directoryId, voters, hardState, log, storedCommit }: ReplicaOptions) {
    assert(hardState.term >= log.end.epoch, () => `the log ends in ${log.end.epoch}, above the term ${hardState.term}`)
    this.self = self
    this.#directoryId = directoryId
    this.log = new LogView(log, voters)
    this.durability = new DurableStateTracker({ log: log.end, logStart: log.logStart, hardState })
    this.#hardState = hardState
    // Only committed records are ever deleted from disk, so the commit position starts at the local log start offset.
    this.#commit = this.log.before(asOffset(log.localStart))
    // A crash may have cost the log its last entries. Those that remain of the same epoch precede the position, so they
    // are committed.
    const held = storedCommit?.epoch === log.end.epoch && storedCommit.offset > log.end.offset ? log.end : storedCommit
    this.#storedCommit = held !== undefined && this.log.holds(held) ? held : undefined
  }

  get hardState(): HardState {
    return this.#hardState
  }

  get term(): LeaderEpoch {
    return this.#hardState.term
  }

  get suspect(): boolean {
    return this.#hardState.suspect
  }

  get commit(): Position {
    return this.#commit
  }

  /**
   * The position below which no leader may make this replica drop entries (law R16.6). A stored commit position serves
   * only this purpose, and lapses once an operator has accepted a loss, which may have been of those very entries.
   */
  get keptPosition(): Position {
    const stored = this.#storedCommit
    if (stored === undefined || epochEraOf(this.term) > epochEraOf(stored.epoch)) return this.#commit
    return comparePositions(stored, this.#commit) > 0 ? stored : this.#commit
  }

  get voters(): VoterSet {
    return this.log.voters
  }

  /** Whether this node, with this data directory, is a voter in the latest configuration in its own log (law R7). */
  isVoter(): boolean {
    return this.voters.includes({ nodeId: this.self, directoryId: this.#directoryId })
  }

  /** Whether the current configuration is a joint one and the first entry that introduced it is committed. */
  isJointCommitted(): boolean {
    const { voters, epochs } = this.log
    if (!voters.isJoint) return false
    const before = epochs.entries.findLastIndex((entry) => entry.voters?.equals(voters) !== true)
    const { epoch, start } = epochs.entries[before + 1]!
    return comparePositions(this.#commit, { epoch, offset: start }) >= 0
  }

  isBelowFloor(logEnd: Position): boolean {
    const { floor } = this.#hardState
    return floor !== undefined && comparePositions(logEnd, floor) < 0
  }

  /**
   * Raises `HardState.floor` to `to`, which must be committed. The hard state is saved before the step's log
   * operations, so the floor is durable before any log reset.
   */
  raiseFloor(to: Position): void {
    const { floor } = this.#hardState
    if (floor !== undefined && comparePositions(to, floor) <= 0) return
    this.saveHardState({ ...this.#hardState, floor: to })
  }

  saveHardState(state: HardState): void {
    const { term, votedFor } = this.#hardState
    assert(state.term >= term, () => `term ${state.term} after ${term}`)
    assert(
      state.term > term || votedFor === undefined || state.votedFor === votedFor || this.suspect,
      () => `a second vote in term ${term}`,
    )
    this.#hardState = state
    this.out.hardState(state)
  }

  /** Advances the commit position. It never moves back, except in `resetLog`. */
  setCommit(to: Position): void {
    if (comparePositions(to, this.#commit) <= 0) return
    assert(comparePositions(to, this.log.end) <= 0, () => `commit ${to.epoch}, ${to.offset} above the end`)
    this.#commit = to
    this.out.committed(to)
    this.out.replicate()
  }

  /** Advances the log start offset, but never above the commit (law R10). */
  advanceLogStart(to: Offset): void {
    const offset = Math.min(to, this.#commit.offset) as Offset
    if (offset > this.log.logStart) this.log.advanceLogStart(offset)
  }

  /** Records what storage reports as durable. A log position that has since been truncated is ignored. */
  reached(durable: { log: Position; logStart: Offset; hardState: HardState }): void {
    this.durability.reached(durable)
    if (this.log.holds(durable.log)) this.durability.logReached(durable.log)
  }

  /**
   * Replaces the log with an empty one (law R10). Discarded committed entries exist on other replicas and will be
   * replicated again.
   */
  resetLog(point: LogResetPoint): void {
    this.log.install(point)
    this.durability.replaced()
    this.#storedCommit = undefined
    const first = this.log.before(point.begin)
    if (comparePositions(this.#commit, first) > 0) this.#commit = first
  }

  truncate(to: Position): void {
    assert(
      comparePositions(to, this.#commit) >= 0,
      () =>
        `truncation to (${to.epoch}, ${to.offset}), below the commit (${this.#commit.epoch}, ${this.#commit.offset})`,
    )
    this.log.truncate(to)
    this.durability.truncate(to)
  }
}
