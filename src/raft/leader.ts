// What a leader does besides counting: steps down without a quorum (thesis 6.2), transfers leadership (thesis 3.10), retries
// followers that deferred, tells suspect replicas that they have healed (law R5), and drives changes of voters (law R7).

import { asOffset, type NodeId } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { Voter } from '../base/voter.ts'
import type { VoterSet } from '../base/voter-set.ts'
import type { RaftEvent } from './events.ts'
import { ProgressTracker } from './progress-tracker.ts'
import type { AppendAck, AppendMismatch, BatchRef } from './messages.ts'
import type { Replica } from './replica.ts'
import type { RaftTiming } from './timing.ts'
import { VoterChange } from './voter-change.ts'

/** How much longer a leader waits for followers that can be reached: their disks may be slow, and another leader's would be too. */
const REACHABLE_PATIENCE = 10

interface Transfer {
  readonly to: NodeId
  readonly urgent: boolean
  readonly untilMs: number
  told: boolean
}

export interface LeaderOptions<B extends BatchRef> {
  readonly replica: Replica<B>
  /** The configuration of the epoch that begins. */
  readonly voters: VoterSet
  readonly learners: readonly NodeId[]
  readonly up: ReadonlySet<NodeId>
  readonly timing: RaftTiming
  /** Whether a voter, this one included, is eligible to lead. */
  readonly mayLead: (voter: NodeId) => boolean
  readonly nowMs: number
}

/** How a leadership ends by the leader's own decision. */
export type LeaderExit =
  | { readonly kind: 'step-down' }
  /** Campaign at once, and on winning begin the next epoch with these voters. */
  | { readonly kind: 'campaign'; readonly voters: VoterSet }

export class RaftLeader<B extends BatchRef> {
  readonly tracker: ProgressTracker<B>
  readonly #change: VoterChange<B>
  /** Set until the commit of a joint start that this leader introduced: the log end before it, and when it is withdrawn. */
  #introduced: { readonly after: Position; readonly untilMs: number } | undefined
  readonly #replica: Replica<B>
  readonly #timing: RaftTiming
  #transfer: Transfer | undefined
  /** Without a quorum: steps down then … */
  #quorumUntilMs = Infinity
  /** … or, while a majority can be reached and has only not answered yet, then. */
  #answersUntilMs = Infinity
  #deferredUntilMs = Infinity
  /** The greatest log start that any replica has acknowledged (law R10): an earlier leader decided it. */
  #logStartHeard = asOffset(0)

  /** Created before the epoch start is appended. */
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

  /** Appends are paused for a change of voters. */
  get changingVoters(): boolean {
    return this.#change.isDraining || this.#introduced !== undefined
  }

  tick(nowMs: number): LeaderExit | undefined {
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
   * A joint start that this leader introduced and never committed is removed from its log, or it could not be elected without the new
   * set. Only this leader could have counted its own copy, and it has not: the result is that of a crash before the start was synced.
   */
  #stepDown(): LeaderExit {
    if (this.#introduced !== undefined) this.#replica.cut(this.#introduced.after)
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
      // A log can't be reset below its own start; what lies below a log start is committed, whether this replica knew it or not.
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

  /** Something was acknowledged, or became durable here. */
  advance(nowMs: number): void {
    const { out, term } = this.#replica
    const committed = this.tracker.committed()
    if (committed !== undefined) {
      this.#introduced = undefined
      this.#replica.setCommit(committed)
    }
    this.#replica.advanceLogStart(this.#logStartHeard)
    for (const { node, at, round } of this.tracker.clearances()) {
      out.send(node, { kind: 'clear', term, at, round })
    }
    this.#continueTransfer()
    this.#change.progressed(nowMs)
  }

  /** To a voter that can be reached and is not suspect; otherwise nothing happens. It takes precedence over a change of voters. */
  transfer({ to, urgent = false, nowMs }: Extract<RaftEvent<B>, { kind: 'transfer' }>): void {
    const follower = this.tracker.follower(to)
    if (follower?.isVoter !== true || follower.state === 'down' || follower.suspect) return
    this.#change.cancel(nowMs)
    this.#transfer = { to, urgent, untilMs: nowMs + this.#timing.transferMs, told: false }
    this.#continueTransfer()
  }

  #continueTransfer(): void {
    const transfer = this.#transfer
    if (transfer === undefined || transfer.told) return
    const { log, out, term, commit } = this.#replica
    const match = this.tracker.follower(transfer.to)?.match
    if (match === undefined || comparePositions(match, log.end) < 0) return
    // What is committed here is answered here; what is not would be answered as unknown.
    if (!transfer.urgent && comparePositions(commit, log.end) < 0) return
    transfer.told = true
    out.send(transfer.to, { kind: 'timeout-now', term })
  }

  #checkQuorum(nowMs: number): void {
    if (this.tracker.hasQuorum) this.#quorumUntilMs = Infinity
    else if (this.#quorumUntilMs === Infinity) {
      this.#quorumUntilMs = nowMs + this.#timing.quorumMs
      this.#answersUntilMs = nowMs + REACHABLE_PATIENCE * this.#timing.quorumMs
    }
  }
}
