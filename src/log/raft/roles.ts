// The roles of a replica and what leads from one to the other.
//
//   follower ──deadline──▶ pre-candidate ──majority would vote──▶ candidate ──majority voted──▶ leader
//      ▲                        │  ▲                                 │                            │
//      │                        │  └───────────deadline──────────────┘                            │
//      └── higher term, a leader's message, or (leader) no quorum ◀──────────────────────────────┘
//
// To change the voters, a leader becomes a candidate of the next term directly (`voter-change.ts`). A leader never
// becomes leader of the same epoch again, not even after a restart (law R2 in docs/laws.md). A replica does not
// campaign while it is suspect, or while its log ends below its floor.

import { assert, unreachable } from '#foundation/base/assert.ts'
import type { LeaderEpoch, NodeId } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { Elections } from './elections.ts'
import type { RaftEvent } from './events.ts'
import { Follower } from './follower.ts'
import { RaftLeader } from './leader.ts'
import type {
  AppendRequest,
  BatchOffsetRange,
  InstallRequest,
  Message,
  PreVoteReply,
  VoteGrant,
  VoteRequest,
} from './messages.ts'
import type { Replica } from './replica.ts'
import type { RaftTiming } from './timing.ts'
import { type ElectingGroup, ElectionTimer } from './election-timer.ts'

export type RaftRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader'

export interface RaftRoleTransitionsOptions<B extends BatchOffsetRange> {
  readonly replica: Replica<B>
  readonly timing: RaftTiming
  /** Returns uniform numbers in [0, 1), to add jitter to election retries. */
  readonly random: () => number
  readonly mayLead: (voter: NodeId) => boolean
  readonly nowMs: number
}

export class RaftRoleTransitions<B extends BatchOffsetRange> implements ElectingGroup {
  readonly #timing: RaftTiming
  readonly #replica: Replica<B>
  readonly #elections: Elections<B>
  readonly #follower: Follower<B>
  readonly #timer: ElectionTimer
  readonly #mayLead: (voter: NodeId) => boolean
  readonly #up = new Set<NodeId>()
  #role: RaftRole = 'follower'
  #leader: NodeId | undefined
  /** The leader's state. Set exactly while the role is `leader`. */
  #asLeader: RaftLeader<B> | undefined
  /** False while the node is ineligible to lead, e.g. with a stalled disk (law R8). */
  #fit = true
  #learners: readonly NodeId[] = []
  /**
   * Set when a leader campaigns for the next term to change the voters: that term, and the configuration to begin it
   * with.
   */
  #planned: { readonly term: LeaderEpoch; readonly voters: VoterSet } | undefined

  constructor({ replica, timing, random, mayLead, nowMs }: RaftRoleTransitionsOptions<B>) {
    this.#mayLead = mayLead
    this.#timing = timing
    this.#replica = replica
    this.#elections = new Elections(replica, random)
    this.#follower = new Follower(replica)
    this.#timer = new ElectionTimer({ self: replica.self, group: this, timing, random })
    this.#timer.wait(nowMs)
  }

  get voterIds(): readonly NodeId[] {
    return this.#replica.voters.nodes
  }

  get isNew(): boolean {
    return this.#replica.log.end.epoch === NO_EPOCH
  }

  isExpected(voter: NodeId): boolean {
    return this.#up.has(voter) && this.#mayLead(voter)
  }

  get role(): RaftRole {
    return this.#role
  }

  /** The current leader, if it is known and this node considers it alive. */
  get leader(): NodeId | undefined {
    return this.#leader
  }

  get asLeader(): RaftLeader<B> | undefined {
    return this.#asLeader
  }

  /** When the next `tick` is due, or Infinity if none is needed. */
  get deadlineMs(): number {
    return this.#asLeader?.deadlineMs ?? this.#timer.deadlineMs
  }

  /** True once this leader has committed the start of its own epoch (law R9). */
  get established(): boolean {
    return this.#role === 'leader' && this.#replica.commit.epoch === this.#term
  }

  /** True while appends are paused for a change of voters. This replica expects to be leader again afterwards. */
  get changingVoters(): boolean {
    if (this.#role === 'candidate') return this.#planned?.term === this.#term
    return this.#asLeader?.changingVoters ?? false
  }

  get #term(): LeaderEpoch {
    return this.#replica.term
  }

  get #suspect(): boolean {
    return this.#replica.suspect
  }

  setDiskHealthy(fit: boolean): void {
    this.#fit = fit
  }

  setLearners(learners: readonly NodeId[]): void {
    this.#learners = learners
    this.#asLeader?.tracker.setLearners(learners)
    this.#replica.out.replicate()
  }

  tick(nowMs: number): void {
    if (nowMs < this.deadlineMs) return
    if (this.#asLeader !== undefined) {
      const exit = this.#asLeader.tick(nowMs)
      if (exit?.kind === 'campaign') this.#campaignFor(exit.voters, nowMs)
      else if (exit !== undefined) this.#becomeFollower(this.#term, undefined, nowMs)
    } else if (this.#elections.hasPendingVote || (this.#role === 'candidate' && !this.#elections.requested)) {
      // This replica's vote is still being fsynced. Postpone the election, because a new one would have to wait for the
      // same slow disk.
      this.#timer.retry(nowMs)
    } else {
      this.#preVote(nowMs)
    }
  }

  /**
   * Called when this replica's writes have become durable. Sends the votes and acknowledgements that waited for them.
   */
  durable(nowMs: number): void {
    const hasSaid = this.#elections.sendPendingVote()
    const hasAsked = this.#role === 'candidate' && this.#elections.requestVotes()
    if ((hasSaid || hasAsked) && this.#leader === undefined) {
      this.#timer.voted(nowMs)
    }
    if (this.#role === 'candidate') {
      if (this.#elections.won) this.#lead(nowMs)
    } else if (this.#asLeader !== undefined) {
      this.#advance(nowMs)
    } else {
      this.#follower.acknowledge()
    }
  }

  /**
   * Advances the leader's commit position. Reports a role change when the leader first commits an entry of its own
   * epoch.
   */
  #advance(nowMs: number): void {
    const wasEstablished = this.established
    this.#asLeader?.advance(nowMs)
    if (this.established !== wasEstablished) this.#replica.out.roleChanged()
  }

  // Elections

  get #mayCampaign(): boolean {
    const replica = this.#replica
    return this.#fit && !this.#suspect && replica.isVoter() && !replica.isBelowFloor(replica.log.end)
  }

  #preVote(nowMs: number): void {
    if (this.#fit) this.#timer.backOff(nowMs)
    // An ineligible replica retries without backoff, so that it campaigns soon after it becomes eligible again.
    else this.#timer.retry(nowMs)
    // The election timer fired, so forget the current leader, which never confirmed its epoch by heartbeat. This lets
    // this replica grant pre-votes to others even if it cannot campaign itself.
    this.#setLeader(undefined)
    if (!this.#mayCampaign) return
    this.#setRole('pre-candidate')
    this.#elections.beginPreVote()
    if (this.#elections.won) this.#campaign(nowMs)
    // No retry can succeed until another voter comes up, and `peerUp` then schedules one.
    else if (!this.#replica.voters.hasQuorum((voter) => voter === this.#replica.self || this.#up.has(voter))) {
      this.#timer.suspend()
    }
  }

  #onPreVoteReply(from: NodeId, message: PreVoteReply, nowMs: number): void {
    if (message.term > this.#term) {
      this.#becomeFollower(message.term, undefined, nowMs)
      return
    }
    if (this.#role !== 'pre-candidate' || message.forTerm !== this.#term + 1) return
    if (!message.granted) return
    this.#elections.countPreVote(from)
    if (this.#elections.won && this.#mayCampaign) this.#campaign(nowMs)
  }

  /** Becomes a candidate. The vote requests are sent once its own vote is durable (law R2). */
  #campaign(nowMs: number): void {
    this.#elections.startElection()
    this.#follower.newTerm()
    this.#setRole('candidate')
    this.#setLeader(undefined)
    this.#replica.out.roleChanged()
    this.#timer.retry(nowMs)
  }

  /**
   * Makes the leader campaign for the next term, because the voters can change only at the start of an epoch (law R7).
   */
  #campaignFor(voters: VoterSet, nowMs: number): void {
    const { self, out } = this.#replica
    this.#campaign(nowMs)
    this.#planned = { term: this.#term, voters }
    // Announce the new term immediately, because the vote requests are delayed by an fsync. Otherwise a follower could
    // notice that the leadership has ended and start a competing election.
    for (const voter of this.#replica.voters.nodes) {
      if (voter !== self) out.send(voter, { kind: 'higher-term', term: this.#term })
    }
  }

  /**
   * Returns the voters for a newly elected leader's epoch: the planned voters if it campaigned to change them, and
   * otherwise the latest configuration in its log, even a joint one.
   */
  votersOfNewEpoch(): VoterSet {
    return this.#planned?.term === this.#term ? this.#planned.voters : this.#replica.voters
  }

  #onVoteRequest(from: NodeId, message: VoteRequest, nowMs: number): void {
    if (message.term > this.#term) this.#becomeFollower(message.term, undefined, nowMs)
    const hasLeader = this.#role === 'leader' || this.#follower.leader !== undefined
    if (!this.#elections.answerVote(from, message, hasLeader)) return
    this.#setRole('follower')
    this.#timer.backOff(nowMs)
  }

  #onVoteGrant(from: NodeId, message: VoteGrant, nowMs: number): void {
    if (this.#role !== 'candidate') return
    this.#elections.countVote(from, message)
    if (this.#elections.won) this.#lead(nowMs)
  }

  #lead(nowMs: number): void {
    assert(this.#role === 'candidate', () => `a ${this.#role} won an election`)
    const { log } = this.#replica
    this.#setRole('leader')
    this.#setLeader(this.#replica.self)
    // Adopt the highest log start offset from the votes. All records below a log start offset are committed, so advance
    // the commit too.
    const { logStart } = this.#elections
    this.#replica.setCommit(log.before(logStart))
    this.#replica.advanceLogStart(logStart)
    const voters = this.votersOfNewEpoch()
    this.#asLeader = new RaftLeader({
      replica: this.#replica,
      voters,
      learners: this.#learners,
      mayLead: (voter) => (voter === this.#replica.self ? this.#mayCampaign : this.#mayLead(voter)),
      up: this.#up,
      timing: this.#timing,
      nowMs,
    })
    log.startEpoch(this.#term, voters.equals(log.voters) ? undefined : voters)
    this.#timer.stop()
    this.#replica.out.replicate()
  }

  // Terms and roles

  /**
   * Becomes a follower. The election timer stops only if the leader's node is up and its heartbeat lists this epoch
   * (`claimed`, law R8). Otherwise the timer keeps running, because the sender of a Raft message may have stepped down
   * since.
   */
  #becomeFollower(term: LeaderEpoch, leader: NodeId | undefined, nowMs: number, claimed = false): void {
    if (term > this.#term) {
      const { hardState, out } = this.#replica
      this.#replica.saveHardState({ ...hardState, term, votedFor: undefined })
      this.#follower.newTerm()
      this.#elections.newTerm()
      out.roleChanged()
    }
    this.#setRole('follower')
    if (leader !== undefined) this.#follower.ledBy(leader)
    const up = leader !== undefined && this.#up.has(leader)
    this.#setLeader(up ? leader : undefined)
    if (up && claimed) this.#timer.stop()
    else if (up) this.#timer.expectClaim(nowMs)
    else this.#timer.retry(nowMs)
  }

  /**
   * Discards the log and sets the `suspect` flag, which bars the replica from voting because it may have acknowledged
   * the discarded entries (law R5).
   */
  distrust(): void {
    assert(this.#asLeader === undefined, 'a leader does not forget its log')
    const { hardState } = this.#replica
    this.#setRole('follower')
    this.#replica.saveHardState({ ...hardState, suspect: true })
    this.#follower.discardLog()
  }

  /**
   * Lets a damaged replica vote again after an operator has accepted data loss (law R5). The new `term` is above any
   * term in which the replica may have voted or acknowledged. The change takes effect once it is durable.
   */
  acceptLoss({ term, voters, floor, nowMs }: Extract<RaftEvent<B>, { kind: 'accept-loss' }>): void {
    const hasLoss = this.#suspect || voters !== undefined || floor !== undefined
    assert(hasLoss && this.#leader === undefined, 'loss accepted where there is none')
    this.#becomeFollower(term, undefined, nowMs)
    const { hardState } = this.#replica
    assert(
      hardState.term === term && hardState.votedFor === undefined,
      () => `loss accepted in term ${term}, in which it may have voted`,
    )
    // The old floor is not kept, because it may refer to lost entries.
    const votedFor = voters === undefined ? undefined : this.#replica.self
    this.#replica.saveHardState({ term, votedFor, suspect: false, ...(floor && { floor }) })
    if (voters !== undefined) this.#replica.log.startEpoch(term, voters)
  }

  #setRole(role: RaftRole): void {
    if (role === this.#role) return
    this.#asLeader = undefined
    this.#role = role
    this.#replica.out.roleChanged()
  }

  #setLeader(leader: NodeId | undefined): void {
    if (leader === this.#leader) return
    this.#leader = leader
    this.#replica.out.roleChanged()
  }

  // Liveness (law R8)

  /** Called when a node's heartbeat claims this group in `epoch`. */
  claimed(leader: NodeId, epoch: LeaderEpoch, nowMs: number): void {
    if (leader === this.#replica.self) return
    if (epoch < this.#term) {
      this.#replica.out.send(leader, { kind: 'higher-term', term: this.#term })
      return
    }
    if (this.#hasOtherLeader(epoch, leader)) return this.#replica.out.conflict(leader)
    this.#becomeFollower(epoch, leader, nowMs, true)
  }

  /** Only a forgotten vote can give an epoch two leaders. Their records then differ under equal positions (law R16). */
  #hasOtherLeader(epoch: LeaderEpoch, leader: NodeId): boolean {
    return epoch === this.#term && (this.#role === 'leader' || (this.#follower.leader ?? leader) !== leader)
  }

  loseLeader(nowMs: number): void {
    if (this.#role === 'leader' || this.#leader === undefined) return
    this.#timer.leaderLost(this.#leader, nowMs)
    this.#setLeader(undefined)
  }

  /**
   * Handles a peer becoming reachable. A candidate sends it a vote request, and any other leaderless replica schedules
   * an election.
   */
  peerUp(peer: NodeId, nowMs: number): void {
    this.#up.add(peer)
    if (this.#asLeader !== undefined) return this.#asLeader.peerUp(peer)
    if (!this.#replica.voters.has(peer)) return
    if (this.#role === 'candidate') this.#elections.sendVoteRequest(peer)
    else if (this.#leader === undefined) this.#timer.wait(nowMs)
  }

  peerDown(peer: NodeId, nowMs: number): void {
    this.#up.delete(peer)
    this.#asLeader?.peerDown(peer, nowMs)
    if (this.#leader === peer) this.loseLeader(nowMs)
    else if (this.#leader === undefined && this.#replica.voters.has(peer)) this.#timer.peerDown(nowMs)
  }

  // Messages

  /**
   * Handles a message from any node, because the sender may belong to a configuration that this replica does not know
   * yet (law R7).
   */
  receive(from: NodeId, message: Message<B>, nowMs: number): void {
    switch (message.kind) {
      case 'pre-vote':
        // If the current leader requests a pre-vote for a later term, it must have stepped down, so stop treating it as
        // leader.
        if (from === this.#leader && message.term > this.#term) this.loseLeader(nowMs)
        this.#elections.answerPreVote(from, message, this.#leader !== undefined)
        return
      case 'pre-vote-reply':
        this.#onPreVoteReply(from, message, nowMs)
        return
      case 'vote':
        this.#onVoteRequest(from, message, nowMs)
        return
      case 'append':
      case 'install':
        this.#onLeaderMessage(from, message, nowMs)
        return
      default:
        break
    }
    if (message.term > this.#term) this.#becomeFollower(message.term, undefined, nowMs)
    else if (message.term === this.#term) this.#onTermMessage(from, message, nowMs)
  }

  #onTermMessage(
    from: NodeId,
    message: Exclude<Message<B>, { kind: 'pre-vote' | 'pre-vote-reply' | 'vote' | 'append' | 'install' }>,
    nowMs: number,
  ): void {
    switch (message.kind) {
      case 'vote-grant':
        this.#onVoteGrant(from, message, nowMs)
        return
      case 'ack': {
        const wasEstablished = this.established
        this.#asLeader?.acknowledged(from, message, nowMs)
        if (this.established !== wasEstablished) this.#replica.out.roleChanged()
        return
      }
      case 'mismatch':
        this.#asLeader?.mismatched(from, message, nowMs)
        return
      case 'deferred':
        this.#asLeader?.deferred(from, nowMs)
        return
      case 'clear':
        this.#follower.clear(from, message)
        return
      case 'timeout-now':
        if (this.#follower.leader === from && this.#mayCampaign) this.#campaign(nowMs)
        return
      case 'vote-refusal':
      case 'higher-term':
        return
      default:
        unreachable(message)
    }
  }

  #onLeaderMessage(from: NodeId, message: AppendRequest<B> | InstallRequest, nowMs: number): void {
    if (message.term < this.#term) {
      this.#replica.out.send(from, { kind: 'higher-term', term: this.#term })
      return
    }
    if (this.#hasOtherLeader(message.term, from)) return this.#replica.out.conflict(from)
    if (message.term > this.#term || this.#leader !== from) {
      this.#becomeFollower(message.term, from, nowMs)
    }
    if (message.kind === 'install') this.#follower.install(from, message)
    else this.#follower.append(from, message)
  }
}
