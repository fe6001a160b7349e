// Raft for one group, as a pure state machine: events in, effects out. No I/O, no clock, no promises. The log is positions
// (epoch, offset); what lies in the batches is the driver's (thesis: Ongaro, "Consensus: Bridging Theory and Practice").
//
// One owner for each state: `replica.ts` (term, vote, log, commit, what is durable), `roles.ts` (who leads), `elections.ts`
// (votes), `election-timer.ts` (when to try), `follower.ts`, `leader.ts` with `progress-tracker.ts` (counting) and `progress.ts` (one
// follower), `voter-change.ts` (joint consensus), `sending.ts` (what goes next), `outbox.ts` (what a step asks for).

import { assert, unreachable } from '../base/assert.ts'
import type { LeaderEpoch, NodeId, Offset } from '../base/brand.ts'
import type { Position } from '../base/position.ts'
import type { Voter } from '../base/voter.ts'
import type { VoterSet } from '../base/voter-set.ts'
import type { Effects, InstallPlan, LocalBytes, LogOp, RaftEvent, SendPlan } from './events.ts'
import type { ProgressTracker } from './progress-tracker.ts'
import type { BatchRef } from './messages.ts'
import type { Progress } from './progress.ts'
import { Replica, type ReplicaOptions } from './replica.ts'
import { type RaftRole, Roles } from './roles.ts'
import { planFor, startOf } from './sending.ts'
import type { RaftTiming } from './timing.ts'

export type { RaftTiming } from './timing.ts'
export type { RaftRole } from './roles.ts'

export interface RaftOptions extends ReplicaOptions {
  readonly timing: RaftTiming
  /** Uniform in [0, 1): spreads retries. */
  readonly random: () => number
  /** Whether another voter is fit to lead, as far as is known here: a new group waits for no other. */
  readonly mayLead: (voter: NodeId) => boolean
  readonly nowMs: number
}

export class Raft<B extends BatchRef = BatchRef> {
  readonly self: NodeId
  readonly #replica: Replica<B>
  readonly #roles: Roles<B>
  /** The configuration that the driver last heard of. */
  #reportedVoters: VoterSet

  constructor(options: RaftOptions) {
    const { timing, random, mayLead, nowMs } = options
    this.self = options.self
    this.#replica = new Replica(options)
    this.#roles = new Roles({ replica: this.#replica, timing, random, mayLead, nowMs })
    this.#reportedVoters = this.voters
  }

  get role(): RaftRole {
    return this.#roles.role
  }

  get term(): LeaderEpoch {
    return this.#replica.term
  }

  get suspect(): boolean {
    return this.#replica.suspect
  }

  /** The configuration that the log ends with, committed or not (law R7). */
  get voters(): VoterSet {
    return this.#replica.voters
  }

  /** This replica is a member of `voters`. */
  get isVoter(): boolean {
    return this.#replica.isVoter()
  }

  /** The epoch of the commit and its configuration; undefined while no epoch start is known to be committed. */
  get committedVoters(): { readonly epoch: LeaderEpoch; readonly voters: VoterSet } | undefined {
    const { commit, log } = this.#replica
    const { epoch } = commit
    return epoch >= 0 && log.hasEpoch(epoch) ? { epoch, voters: log.votersIn(epoch) } : undefined
  }

  /** See `HardState.floor`. */
  get floor(): Position | undefined {
    return this.#replica.hardState.floor
  }

  /** Appends are paused for a change of voters, after which this replica expects to lead. */
  get changingVoters(): boolean {
    return this.#roles.changingVoters
  }

  /** This replica leads, no change or transfer is under way, and every new member is a learner that holds this epoch's start. */
  canChangeVoters(to: readonly Voter[]): boolean {
    return this.#roles.asLeader?.canChangeVoters(to) ?? false
  }

  /** Known and, by what this node sees, alive. */
  get leader(): NodeId | undefined {
    return this.#roles.leader
  }

  get commit(): Position {
    return this.#replica.commit
  }

  get end(): Position {
    return this.#replica.log.end
  }

  /** Where readers may begin. Whether the bytes from there on lie on this replica is not consensus' affair (see `LocalBytes`). */
  get logStart(): Offset {
    return this.#replica.log.logStart
  }

  /** The own epoch start is committed (law R9). */
  get established(): boolean {
    return this.#roles.established
  }

  /** A leader takes no appends while it transfers leadership or changes the voters. */
  get acceptsAppends(): boolean {
    const { asLeader } = this.#roles
    return asLeader !== undefined && !asLeader.transferring && !asLeader.changingVoters
  }

  /** When `tick` is due; Infinity: it has nothing to do. */
  get deadlineMs(): number {
    return this.#roles.deadlineMs
  }

  /** As leader: the other voters, and the learners. */
  get followers(): ReadonlyMap<NodeId, Progress> {
    return this.#tracker?.followers ?? NO_FOLLOWERS
  }

  /** Leader only. Law R10: the logs of a majority of each set start here or later, durably. `own`: this node's durable log start. */
  logStartOnMajority(own: Offset): Offset {
    const tracker = this.#tracker
    assert(tracker !== undefined, 'only a leader counts log starts')
    return tracker.logStartOnMajority(own)
  }

  /** As leader: `nextFor` has nothing for any follower, except perhaps the commit. */
  get hasSentAllButCommit(): boolean {
    return this.#tracker?.hasSentAllButCommit === true
  }

  /** `local`: as it is now, and once more when bytes were read that a plan asked for (law R10). */
  nextFor(node: NodeId, local: LocalBytes): SendPlan | undefined {
    const tracker = this.#tracker
    const follower = tracker?.follower(node)
    if (tracker === undefined || follower === undefined) return undefined
    const { log, commit } = this.#replica
    const { round } = tracker
    const limit = tracker.sendLimit(node, follower)
    return planFor(follower, { log, commit, limit, round, local })
  }

  /** For a follower that has the log, and lacks what its state machine must know of what lies below this leader's bytes. */
  startPlan(local: LocalBytes): InstallPlan {
    const { log, commit } = this.#replica
    // The receiver may be a learner, which gets no uncommitted epoch start.
    const first = log.epochs.entries[0]?.epoch ?? commit.epoch
    return startOf({ log, local }, first > commit.epoch ? first : commit.epoch)
  }

  /** The driver sent what `nextFor` planned just now, up to this position; nothing may have happened in between. */
  sent(node: NodeId, upTo: Position): void {
    const tracker = this.#tracker
    const follower = tracker?.follower(node)
    assert(follower !== undefined && tracker !== undefined, 'sent to a node that is no follower')
    const { log, commit } = this.#replica
    follower.sent(upTo, { commit, logStart: log.logStart, round: tracker.round })
  }

  /** What every append of this leader carries. */
  get appendFields(): { term: LeaderEpoch; commit: Position; logStart: Offset; round: number } {
    const tracker = this.#tracker
    assert(tracker !== undefined, 'only a leader appends')
    const { term, commit, log } = this.#replica
    return { term, commit, logStart: log.logStart, round: tracker.round }
  }

  /** What comes back is the caller's to read, not to change or to keep. */
  step(event: RaftEvent<B>): Effects<B> {
    switch (event.kind) {
      case 'tick':
        this.#roles.tick(event.nowMs)
        break
      case 'message':
        this.#roles.receive(event.from, event.message, event.nowMs)
        break
      case 'durable':
        this.#replica.reached(event)
        this.#roles.durable(event.nowMs)
        break
      case 'appended':
        assert(this.role === 'leader', 'only a leader appends')
        this.#replica.log.appended(event.end)
        this.#replica.out.replicate()
        break
      case 'leader-claim':
        this.#roles.claimed(event.leader, event.epoch, event.nowMs)
        break
      case 'leader-unsupported':
        this.#roles.loseLeader(event.nowMs)
        break
      case 'peer-up':
        this.#roles.peerUp(event.peer, event.nowMs)
        break
      case 'peer-down':
        this.#roles.peerDown(event.peer, event.nowMs)
        break
      case 'fitness':
        this.#roles.setFit(event.fit)
        break
      case 'transfer':
        this.#roles.asLeader?.transfer(event)
        break
      case 'distrust':
        this.#roles.distrust()
        break
      case 'accept-loss':
        this.#roles.acceptLoss(event)
        break
      case 'learners':
        this.#roles.setLearners(event.nodes)
        break
      case 'change-voters':
        this.#roles.asLeader?.changeVoters(event.to, event.nowMs)
        break
      case 'advance-log-start':
        this.#advanceLogStart(event.offset)
        break
      default:
        unreachable(event)
    }
    const ops = this.#replica.log.takeOps()
    if (ops.some(mayChangeVoters)) this.#reportVoters()
    return this.#replica.out.take(ops, this.role === 'leader')
  }

  #reportVoters(): void {
    if (this.#reportedVoters.equals(this.voters)) return
    this.#reportedVoters = this.voters
    this.#replica.out.votersChanged()
  }

  get #tracker(): ProgressTracker<B> | undefined {
    return this.#roles.asLeader?.tracker
  }

  #advanceLogStart(offset: Offset): void {
    assert(this.role === 'leader', 'only a leader moves the log start')
    assert(offset <= this.commit.offset, () => `log start ${offset} above the commit`)
    this.#replica.advanceLogStart(offset)
    this.#replica.out.replicate()
  }
}

const mayChangeVoters = ({ kind }: LogOp<BatchRef>): boolean => kind !== 'append'

const NO_FOLLOWERS: ReadonlyMap<NodeId, Progress> = new Map()
