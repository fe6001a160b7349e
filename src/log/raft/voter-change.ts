// A leader's part in a change of voters from C to C′ (law R7 in docs/laws.md, decision 0041). The configuration belongs
// to the epoch, so every step is an election that the leader calls itself, after it has paused appends and committed
// its whole log:
//
//   C ──drain, campaign──▶ (C, C′) ──commit, drain, campaign──▶ C′
//                           │   └── a leader outside C′ transfers leadership to a member of C′ first
//                           └── not committed in time: the leader that introduced it withdraws it
//
// Any leader that finds itself in a joint epoch finishes the change, even one that another leader began.

import type { NodeId } from '#foundation/base/brand.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet, voterSetProblem } from '#foundation/base/voter-set.ts'
import type { BatchOffsetRange } from './messages.ts'
import type { ProgressTracker } from './progress-tracker.ts'
import type { Replica } from './replica.ts'
import type { RaftTiming } from './timing.ts'

export interface VoterChangeOptions<B extends BatchOffsetRange> {
  readonly replica: Replica<B>
  readonly tracker: ProgressTracker<B>
  readonly timing: RaftTiming
  /** Whether a voter, this one included, is eligible to lead as far as this node knows. */
  readonly mayLead: (voter: NodeId) => boolean
}

/** What the leader must do next. */
export type VoterChangeStep =
  | { readonly kind: 'campaign'; readonly voters: VoterSet }
  | { readonly kind: 'transfer'; readonly to: NodeId }

export class VoterChange<B extends BatchOffsetRange> {
  readonly #replica: Replica<B>
  readonly #tracker: ProgressTracker<B>
  readonly #timing: RaftTiming
  readonly #mayLead: (voter: NodeId) => boolean
  /**
   * Set while appends are paused so that the whole log can commit. The leader then campaigns to begin an epoch with
   * `voters`.
   */
  #drain: { readonly voters: VoterSet; readonly untilMs: number } | undefined
  #deadlineMs = Infinity
  /** After a failed attempt, the leader does not pause appends again before this time. */
  #backoffUntilMs = 0
  /** Counts the leadership transfers that were tried, so that each one picks another successor. */
  #transfers = 0

  constructor({ replica, tracker, timing, mayLead }: VoterChangeOptions<B>) {
    this.#replica = replica
    this.#tracker = tracker
    this.#timing = timing
    this.#mayLead = mayLead
  }

  /** When `tick` is due. */
  get deadlineMs(): number {
    return this.#deadlineMs
  }

  get isDraining(): boolean {
    return this.#drain !== undefined
  }

  /** True if the previous change and this leader's epoch start are committed, and every new member is ready. */
  canBegin(to: readonly Voter[]): boolean {
    const { voters } = this.#tracker
    if (voters.isJoint || this.isDraining || !this.#tracker.isEstablished) return false
    if (voterSetProblem(voters.current, to) !== undefined) return false
    return !voters.equals(new VoterSet(to)) && this.#areNewMembersReady(to)
  }

  begin(to: readonly Voter[], nowMs: number): void {
    if (nowMs < this.#backoffUntilMs || !this.canBegin(to)) return
    this.#startDrain(new VoterSet(this.#tracker.voters.current, to), nowMs)
  }

  /**
   * Whether the leader may leave joint consensus. The joint configuration must be committed, and a majority of the new
   * voters must have the log start offset, so that deleted records cannot reappear.
   */
  mayFinish(): boolean {
    return this.#replica.isJointCommitted() && this.#tracker.nextSetHasLogStart()
  }

  /**
   * Whether this replica is one of the new voters. Only such a replica may begin the epoch that ends joint consensus.
   */
  isInNextSet(): boolean {
    return this.#tracker.voters.final.has(this.#replica.self)
  }

  /**
   * Call this when replication has progressed. It only schedules a tick instead of campaigning at once, so that the
   * driver can respond to the committed appends while this replica is still leader.
   */
  progressed(nowMs: number): void {
    const drain = this.#drain
    if (drain !== undefined) {
      if (!this.#areNewMembersReady(drain.voters.members)) this.cancel(nowMs)
      else if (this.#isDrained(drain.voters)) this.#deadlineMs = Math.min(this.#deadlineMs, nowMs)
    } else if (this.#tracker.voters.isJoint && this.#tracker.isEstablished && this.mayFinish()) {
      this.#deadlineMs = Math.min(this.#deadlineMs, Math.max(nowMs, this.#backoffUntilMs))
    }
  }

  tick(nowMs: number, isTransferring: boolean): VoterChangeStep | undefined {
    if (nowMs < this.#deadlineMs) return undefined
    if (this.#drain === undefined) {
      if (isTransferring || !this.mayFinish()) return this.#retryLater(nowMs)
      if (!this.isInNextSet()) return this.#handOver(nowMs)
      this.#startDrain(this.#tracker.voters.final, nowMs)
    }
    const drain = this.#drain
    if (drain === undefined) return undefined
    const isEligible = this.#mayLead(this.#replica.self)
    if (isEligible && this.#isDrained(drain.voters)) return { kind: 'campaign', voters: drain.voters }
    if (!isEligible || nowMs >= drain.untilMs) this.cancel(nowMs)
    else this.#deadlineMs = drain.untilMs
    return undefined
  }

  /**
   * Cancels the attempt and resumes appends. In a joint epoch, the leader retries by itself. Otherwise the driver must
   * request the change again.
   */
  cancel(nowMs: number): void {
    if (this.#drain === undefined) return
    this.#drain = undefined
    this.#backoffUntilMs = nowMs + this.#timing.transferMs
    this.#deadlineMs = this.#tracker.voters.isJoint ? this.#backoffUntilMs : Infinity
    this.#replica.out.roleChanged()
  }

  #startDrain(voters: VoterSet, nowMs: number): void {
    this.#drain = { voters, untilMs: nowMs + this.#timing.transferMs }
    this.#deadlineMs = this.#drain.untilMs
    this.progressed(nowMs)
  }

  #isDrained(voters: VoterSet): boolean {
    const { commit, log, self } = this.#replica
    if (comparePositions(commit, log.end) < 0) return false
    if (!voters.isJoint) return this.mayFinish()
    // Wait until a majority of both voter sets has the whole log, so that committing the joint configuration pauses
    // appends only briefly.
    return voters.hasQuorum((node) => {
      const match = this.#tracker.follower(node)?.match
      return node === self || (match !== undefined && comparePositions(match, log.end) >= 0)
    })
  }

  #areNewMembersReady(members: readonly Voter[]): boolean {
    return members.every(({ nodeId }) => this.#tracker.voters.has(nodeId) || this.#isReady(nodeId))
  }

  /** Whether the node is reachable, is undamaged, and has durably stored the start of this epoch. */
  #isReady(node: NodeId): boolean {
    const progress = this.#tracker.follower(node)
    if (progress === undefined || !progress.answered || progress.suspect) return false
    return progress.match.epoch === this.#tracker.epoch
  }

  #handOver(nowMs: number): VoterChangeStep | undefined {
    const successors = this.#tracker.voters.final.nodes.filter((node) => this.#isReady(node) && this.#mayLead(node))
    if (successors.length === 0) return this.#retryLater(nowMs)
    // A failed transfer pauses appends for `transferMs`. Wait twice that long, so that appends run for at least half of
    // the time.
    this.#backoffUntilMs = nowMs + 2 * this.#timing.transferMs
    this.#deadlineMs = this.#backoffUntilMs
    return { kind: 'transfer', to: successors[this.#transfers++ % successors.length]! }
  }

  #retryLater(nowMs: number): undefined {
    this.#backoffUntilMs = nowMs + this.#timing.retryMs
    this.#deadlineMs = this.#backoffUntilMs
    return undefined
  }
}
