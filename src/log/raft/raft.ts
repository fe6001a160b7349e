// Raft for one group, as a pure state machine: events in, effects out, with no I/O, clock or promises. It tracks the
// log as positions (epoch, offset) and leaves the batch contents to the driver (`replication/`). "Thesis" refers to
// Ongaro, "Consensus: Bridging Theory and Practice".
//
// Each piece of state has one owner: `replica.ts` (term, vote, log, commit, durability), `roles.ts` (role transitions),
// `elections.ts` (votes), `election-timer.ts` (timeouts), `follower.ts`, `leader.ts` with `progress-tracker.ts`
// (quorums) and `progress.ts` (one follower), `voter-change.ts` (joint consensus), `sending.ts` (what to send next),
// `outbox.ts` (a step's effects).
//
// Groups have no heartbeats of their own: a leader's node claims the group in its node heartbeat, and the event
// `leader-unsupported` ends that claim.

import { assert, unreachable } from '#foundation/base/assert.ts'
import type { LeaderEpoch, NodeId, Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type {
  RaftEffects,
  NextInstallSnapshot,
  LocalLogBounds,
  LogOp,
  RaftEvent,
  NextReplicationMessage,
} from './events.ts'
import type { ProgressTracker } from './progress-tracker.ts'
import type { BatchOffsetRange } from './messages.ts'
import type { Progress } from './progress.ts'
import { Replica, type ReplicaOptions } from './replica.ts'
import { type RaftRole, RaftRoleTransitions } from './roles.ts'
import { planNextSend, planSnapshotAtLocalLogStart } from './sending.ts'
import type { RaftTiming } from './timing.ts'

export type { RaftTiming } from './timing.ts'
export type { RaftRole } from './roles.ts'

export interface RaftOptions extends ReplicaOptions {
  readonly timing: RaftTiming
  /** Returns uniform numbers in [0, 1), to add jitter to election retries. */
  readonly random: () => number
  /**
   * Whether another voter is known to be eligible to lead. In a new group, this replica delays its election only for
   * eligible voters.
   */
  readonly mayLead: (voter: NodeId) => boolean
  readonly nowMs: number
}

export class Raft<B extends BatchOffsetRange = BatchOffsetRange> {
  readonly self: NodeId
  readonly #replica: Replica<B>
  readonly #roles: RaftRoleTransitions<B>
  /** The configuration last reported to the driver. */
  #reportedVoters: VoterSet

  constructor(options: RaftOptions) {
    const { timing, random, mayLead, nowMs } = options
    this.self = options.self
    this.#replica = new Replica(options)
    this.#roles = new RaftRoleTransitions({ replica: this.#replica, timing, random, mayLead, nowMs })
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

  /** The configuration that the log ends with, committed or not (law R7 in docs/laws.md). */
  get voters(): VoterSet {
    return this.#replica.voters
  }

  get isVoter(): boolean {
    return this.#replica.isVoter()
  }

  /**
   * The epoch and voter configuration at the commit position, or undefined if no epoch start is known to be committed.
   */
  get committedVoters(): { readonly epoch: LeaderEpoch; readonly voters: VoterSet } | undefined {
    const { commit, log } = this.#replica
    const { epoch } = commit
    return epoch >= 0 && log.hasEpoch(epoch) ? { epoch, voters: log.votersIn(epoch) } : undefined
  }

  /** The minimum log end that a candidate needs to get this replica's vote (see `HardState.floor`). */
  get floor(): Position | undefined {
    return this.#replica.hardState.floor
  }

  /** True while appends are paused for a change of voters. This replica expects to be leader again afterwards. */
  get changingVoters(): boolean {
    return this.#roles.changingVoters
  }

  /**
   * True if this replica leads, no change or transfer is in progress, and every new member is a learner that holds this
   * epoch's start.
   */
  canChangeVoters(to: readonly Voter[]): boolean {
    return this.#roles.asLeader?.canChangeVoters(to) ?? false
  }

  /** The current leader, if it is known and this node considers it alive. */
  get leader(): NodeId | undefined {
    return this.#roles.leader
  }

  get commit(): Position {
    return this.#replica.commit
  }

  /** The position below which no leader may truncate this log. See `Replica.keptPosition`. */
  get keptPosition(): Position {
    return this.#replica.keptPosition
  }

  get end(): Position {
    return this.#replica.log.end
  }

  /** The log start offset. This replica's data on disk may start later (see `LocalLogBounds`). */
  get logStart(): Offset {
    return this.#replica.log.logStart
  }

  /** True once this leader has committed the start of its own epoch (law R9). */
  get established(): boolean {
    return this.#roles.established
  }

  /** A leader takes no appends while it transfers leadership or changes the voters. */
  get acceptsAppends(): boolean {
    const { asLeader } = this.#roles
    return asLeader !== undefined && !asLeader.transferring && !asLeader.changingVoters
  }

  /** When the next `tick` is due, or Infinity if none is needed. */
  get deadlineMs(): number {
    return this.#roles.deadlineMs
  }

  /** The progress of the other voters and the learners. Empty unless this replica leads. */
  get followers(): ReadonlyMap<NodeId, Progress> {
    return this.#tracker?.followers ?? NO_FOLLOWERS
  }

  /**
   * Returns the log start offset that a majority of each voter set has made durable (law R10). `own` is this replica's
   * durable log start offset. Only a leader may call this.
   */
  logStartOnMajority(own: Offset): Offset {
    const tracker = this.#tracker
    assert(tracker !== undefined, 'only a leader counts log starts')
    return tracker.logStartOnMajority(own)
  }

  /** True if this replica leads and has nothing left to send to any follower, except perhaps the commit position. */
  get hasSentAllButCommit(): boolean {
    return this.#tracker?.hasSentAllButCommit === true
  }

  /**
   * Plans the next message to a follower. `local` must be current, so call this again after reading the planned batches
   * (law R10).
   */
  nextFor(node: NodeId, local: LocalLogBounds): NextReplicationMessage | undefined {
    const tracker = this.#tracker
    const follower = tracker?.follower(node)
    if (tracker === undefined || follower === undefined) return undefined
    const { log, commit } = this.#replica
    const { round } = tracker
    const limit = tracker.sendLimit(node, follower)
    return planNextSend(follower, { log, commit, limit, round, local })
  }

  /**
   * Plans an install for a follower whose log is fine, but which needs a state machine snapshot for records that the
   * leader no longer has on disk.
   */
  startPlan(local: LocalLogBounds): NextInstallSnapshot {
    const { log, commit } = this.#replica
    // Limit the install to committed epochs, because the receiver may be a learner. The log's first epoch is always
    // included.
    const first = log.epochs.entries[0]?.epoch ?? commit.epoch
    return planSnapshotAtLocalLogStart({ log, local }, first > commit.epoch ? first : commit.epoch)
  }

  /**
   * Records that the driver sent the plan from `nextFor`, up to `upTo`. No event may be processed between the two
   * calls.
   */
  sent(node: NodeId, upTo: Position): void {
    const tracker = this.#tracker
    const follower = tracker?.follower(node)
    assert(follower !== undefined && tracker !== undefined, 'sent to a node that is no follower')
    const { log, commit } = this.#replica
    follower.sent(upTo, { commit, logStart: log.logStart, round: tracker.round })
  }

  get appendFields(): { term: LeaderEpoch; commit: Position; logStart: Offset; round: number } {
    const tracker = this.#tracker
    assert(tracker !== undefined, 'only a leader appends')
    const { term, commit, log } = this.#replica
    return { term, commit, logStart: log.logStart, round: tracker.round }
  }

  /** Processes one event. The caller must not modify or retain the returned effects. */
  step(event: RaftEvent<B>): RaftEffects<B> {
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
        this.#roles.setDiskHealthy(event.fit)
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

const mayChangeVoters = ({ kind }: LogOp<BatchOffsetRange>): boolean => kind !== 'append'

const NO_FOLLOWERS: ReadonlyMap<NodeId, Progress> = new Map()
