// The leader's duties apart from progress tracking: it steps down without a quorum (Raft thesis 6.2), transfers
// leadership (thesis 3.10), retries followers that deferred an append, clears suspect followers that have recovered
// (law R5 in docs/laws.md), and drives changes of voters (law R7).

import { asOffset, type NodeId } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { RaftEvent } from './events.ts'
import { ProgressTracker } from './progress-tracker.ts'
import type { AppendAck, AppendMismatch, BatchOffsetRange } from './messages.ts'
import type { Replica } from './replica.ts'
import type { RaftTiming } from './timing.ts'
import { VoterChange } from './voter-change.ts'

/**
 * The check-quorum timeout is multiplied by this factor while a majority is reachable but silent. The likely cause is
 * slow follower disks, and electing a new leader would not help with that.
 */
const REACHABLE_TIMEOUT_FACTOR = 10

interface Transfer {
  readonly to: NodeId
  readonly urgent: boolean
  readonly untilMs: number
  isTimeoutNowSent: boolean
}

export interface LeaderOptions<B extends BatchOffsetRange> {
  readonly replica: Replica<B>
  /** The configuration of the epoch that begins. */
  readonly voters: VoterSet
  readonly learners: readonly NodeId[]
  readonly up: ReadonlySet<NodeId>
  readonly timing: RaftTiming
  readonly mayLead: (voter: NodeId) => boolean
  readonly nowMs: number
}

/** The ways in which a leader ends its own leadership. */
export type StepDownOrCampaignAction =
  | { readonly kind: 'step-down' }
  /** Campaign at once, and on winning begin the next epoch with these voters. */
  | { readonly kind: 'campaign'; readonly voters: VoterSet }

export class RaftLeader<B extends BatchOffsetRange> {
  readonly tracker: ProgressTracker<B>
  readonly #change: VoterChange<B>
  /**
   * Set while this leader's new joint configuration is uncommitted. Holds the log end before that entry, and the
   * deadline after which the entry is rolled back.
   */
  #introduced: { readonly after: Position; readonly untilMs: number } | undefined
  readonly #replica: Replica<B>
  readonly #timing: RaftTiming
  #transfer: Transfer | undefined
  /** The check-quorum deadline, at which a leader without a quorum steps down. Infinity while it has a quorum. */
  #quorumUntilMs = Infinity
  /** The extended deadline, which applies while a majority is reachable but has not yet responded. */
  #answersUntilMs = Infinity
  #deferredUntilMs = Infinity
  /**
   * The highest log start offset reported by any follower. It may come from an earlier leader, and this leader adopts
   * it (law R10).
   */
  #logStartHeard = asOffset(0)

  /** Construct the leader before appending its epoch start, because the constructor reads the previous log end. */
  constructor({ replica, voters, learners, up, timing, mayLead, nowMs }: LeaderOptions<B>) {
    this.#replica = replica
    this.#timing = timing
    this.tracker = new ProgressTracker(replica, voters, up)
    this.tracker.setLearners(learners)
    this.#change = new VoterChange({ replica, tracker: this.tracker, timing, mayLead })
    if (voters.isJoint && !replica.voters.isJoint) {
      const untilMs = nowMs + timing.quorumMs + timing.transferMs
      this.#introduced = { after: replica.log.end, untilMs }
    }
    this.#checkQuorum(nowMs)
  }

  get deadlineMs(): number {
    const changeMs = this.#introduced?.untilMs ?? this.#change.deadlineMs
    const transferMs = this.#transfer?.untilMs ?? Infinity
    return Math.min(this.#quorumUntilMs, this.#deferredUntilMs, transferMs, changeMs)
  }

  get transferring(): boolean {
    return this.#transfer !== undefined
  }

  /** True while appends are paused for a change of voters. */
  get changingVoters(): boolean {
    return this.#change.isDraining || this.#introduced !== undefined
  }

  tick(nowMs: number): StepDownOrCampaignAction | undefined {
    if (nowMs >= (this.#introduced?.untilMs ?? Infinity)) return this.#stepDown()
    if (nowMs >= this.#quorumUntilMs) {
      if (!this.tracker.reachesQuorum || nowMs >= this.#answersUntilMs) return this.#stepDown()
      this.#quorumUntilMs = nowMs + this.#timing.quorumMs
    }
    if (this.#transfer !== undefined && nowMs >= this.#transfer.untilMs) this.#transfer = undefined
    if (nowMs >= this.#deferredUntilMs) {
      this.#deferredUntilMs = Infinity
      for (const follower of this.tracker.followers.values()) follower.resume()
      this.#replica.out.replicate()
    }
    const step = this.#change.tick(nowMs, this.transferring)
    if (step?.kind !== 'transfer') return step
    this.transfer({ ...step, nowMs })
    return undefined
  }

  /**
   * Steps down. If this leader appended a joint configuration that is still uncommitted, the entry is truncated, so
   * that this replica can be re-elected without the new voters. This is safe because no commit has counted the entry,
   * so the result is the same as a crash before the entry was synced.
   */
  #stepDown(): StepDownOrCampaignAction {
    if (this.#introduced !== undefined) this.#replica.truncate(this.#introduced.after)
    return { kind: 'step-down' }
  }

  canChangeVoters(to: readonly Voter[]): boolean {
    return !this.transferring && this.#change.canBegin(to)
  }

  changeVoters(to: readonly Voter[], nowMs: number): void {
    if (!this.transferring) this.#change.begin(to, nowMs)
  }

  peerUp(peer: NodeId): void {
    this.tracker.peerUp(peer)
    this.#replica.out.replicate()
  }

  peerDown(peer: NodeId, nowMs: number): void {
    this.tracker.follower(peer)?.down()
    if (this.#transfer?.to === peer) this.#transfer = undefined
    this.#checkQuorum(nowMs)
    this.#change.progressed(nowMs)
  }

  acknowledged(from: NodeId, message: AppendAck, nowMs: number): void {
    this.tracker.acknowledged(from, message)
    if (message.logStart > this.#logStartHeard) this.#logStartHeard = message.logStart
    this.#checkQuorum(nowMs)
    this.advance(nowMs)
    this.#replica.out.replicate()
  }

  mismatched(from: NodeId, message: AppendMismatch, nowMs: number): void {
    const { log } = this.#replica
    if (message.logStart <= log.end.offset) {
      // Adopt the follower's log start offset if it is higher, because a follower cannot be reset to a lower one. All
      // records below a log start offset are committed, so the commit advances too.
      this.#replica.setCommit(log.before(message.logStart))
      this.#replica.advanceLogStart(message.logStart)
    }
    if (!this.tracker.mismatched(from, message)) return
    this.#checkQuorum(nowMs)
    this.#replica.out.replicate()
  }

  deferred(from: NodeId, nowMs: number): void {
    this.tracker.follower(from)?.defer()
    this.#deferredUntilMs = Math.min(this.#deferredUntilMs, nowMs + this.#timing.deferMs)
  }

  /** Advances the commit and everything that waits for it. Called after an acknowledgement or a local sync. */
  advance(nowMs: number): void {
    const { out, term } = this.#replica
    const committed = this.tracker.committed()
    if (committed !== undefined) {
      this.#introduced = undefined
      this.#replica.setCommit(committed)
    }
    this.#replica.advanceLogStart(this.#logStartHeard)
    for (const { node, at, round } of this.tracker.healedSuspects()) {
      out.send(node, { kind: 'clear', term, at, round })
    }
    this.#continueTransfer()
    this.#change.progressed(nowMs)
  }

  /**
   * Starts a leadership transfer and cancels any change of voters. Does nothing unless the target is a reachable,
   * undamaged voter. An `urgent` transfer does not wait for pending appends to commit, and a `forced` one does not wait
   * for the target to catch up.
   */
  transfer({ to, urgent = false, forced = false, nowMs }: Extract<RaftEvent<B>, { kind: 'transfer' }>): void {
    const follower = this.tracker.follower(to)
    if (follower?.isVoter !== true || follower.state === 'down' || follower.suspect) return
    this.#change.cancel(nowMs)
    this.#transfer = { to, urgent, untilMs: nowMs + this.#timing.transferMs, isTimeoutNowSent: forced }
    if (forced) this.#replica.out.send(to, { kind: 'timeout-now', term: this.#replica.term })
    else this.#continueTransfer()
  }

  #continueTransfer(): void {
    const transfer = this.#transfer
    if (transfer === undefined || transfer.isTimeoutNowSent) return
    const { log, out, term, commit } = this.#replica
    const match = this.tracker.follower(transfer.to)?.match
    if (match === undefined || comparePositions(match, log.end) < 0) return
    // Wait for pending appends to commit, because otherwise their clients would get an indeterminate result.
    if (!transfer.urgent && comparePositions(commit, log.end) < 0) return
    transfer.isTimeoutNowSent = true
    out.send(transfer.to, { kind: 'timeout-now', term })
  }

  #checkQuorum(nowMs: number): void {
    if (this.tracker.hasQuorum) this.#quorumUntilMs = Infinity
    else if (this.#quorumUntilMs === Infinity) {
      this.#quorumUntilMs = nowMs + this.#timing.quorumMs
      this.#answersUntilMs = nowMs + REACHABLE_TIMEOUT_FACTOR * this.#timing.quorumMs
    }
  }
}
