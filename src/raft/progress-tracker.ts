// One leader in one epoch: what each follower holds, what is committed, and which suspects have healed. Only acknowledgements of the
// leader's own epoch commit (law R2; thesis 3.6.2), and the leader counts itself by the same test as everyone else. Learners have
// progress too, but count in no quorum.

import { assert } from '../base/assert.ts'
import { type LeaderEpoch, type NodeId, type Offset } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { VoterSet } from '../base/voter-set.ts'
import { NOTHING } from './durability.ts'
import type { AppendAck, AppendMismatch, BatchRef } from './messages.ts'
import { Progress, type Suspicion } from './progress.ts'
import type { Replica } from './replica.ts'

export class ProgressTracker<B extends BatchRef> {
  readonly epoch: LeaderEpoch
  /** The configuration of this epoch. */
  readonly voters: VoterSet
  readonly #replica: Replica<B>
  readonly #up: ReadonlySet<NodeId>
  readonly #followers = new Map<NodeId, Progress>()
  /** Grows each time a suspect replica appears; confirmations count from the round that it caused. */
  #round = 0

  /** Created before the epoch start is appended, because followers most likely agree with the log up to there. */
  constructor(replica: Replica<B>, voters: VoterSet, up: ReadonlySet<NodeId>) {
    this.epoch = replica.term
    this.voters = voters
    this.#replica = replica
    this.#up = up
    for (const voter of voters.nodes) this.#track(voter)
  }

  follower(node: NodeId): Progress | undefined {
    return this.#followers.get(node)
  }

  /** The other voters, and the learners. */
  get followers(): ReadonlyMap<NodeId, Progress> {
    return this.#followers
  }

  get round(): number {
    return this.#round
  }

  /** This epoch's start is committed. */
  get isEstablished(): boolean {
    return this.#replica.commit.epoch === this.epoch
  }

  setLearners(learners: readonly NodeId[]): void {
    for (const [node, { isVoter }] of this.#followers) {
      if (!isVoter && !learners.includes(node)) this.#followers.delete(node)
    }
    for (const node of learners) this.#track(node)
  }

  #track(node: NodeId): void {
    const { self, log } = this.#replica
    if (node === self || this.#followers.has(node)) return
    const isVoter = this.voters.has(node)
    this.#followers.set(node, new Progress({ up: this.#up.has(node), next: log.end, isVoter }))
  }

  /** The position that a majority of each set holds durably, if it is of this epoch: the commit. */
  committed(): Position | undefined {
    return this.#ownEpoch(this.voters.reachedByQuorum(this.#matchOf, comparePositions))
  }

  /** Law R10: a majority of each set has durably moved its log start to here. */
  logStartOnMajority(own: Offset): Offset {
    return this.#logStartOn(this.voters, own)
  }

  /** Law R10: a majority of the incoming set durably has this leader's log start, so its next leader learns it from the votes. */
  nextSetHasLogStart(): boolean {
    const { durability, log } = this.#replica
    return this.#logStartOn(this.voters.final, durability.logStart) >= log.logStart
  }

  #logStartOn(voters: VoterSet, own: Offset): Offset {
    return voters.reachedByQuorum((node) => this.#followers.get(node)?.logStart ?? own, ascending)
  }

  /** Check-quorum: enough voters follow this leader and can be reached. Suspects do not count. */
  get hasQuorum(): boolean {
    return this.voters.hasQuorum(this.#follows)
  }

  /** Enough voters that may be counted can be reached, whether they have answered or not. */
  get reachesQuorum(): boolean {
    return this.voters.hasQuorum((node) => this.#isReachable(node))
  }

  get hasSentAllButCommit(): boolean {
    const { end, logStart } = this.#replica.log
    for (const { state, next, logStartSent, roundSent } of this.#followers.values()) {
      if (state === 'down') continue
      if (state !== 'stream' || comparePositions(next, end) < 0) return false
      if (logStartSent < logStart || roundSent < this.#round) return false
    }
    return true
  }

  /** How far the log may be sent to the follower. Law R7: a replica outside the configuration gets committed entries only. */
  sendLimit(node: NodeId, follower: Progress): Position {
    const { commit, log } = this.#replica
    if (!follower.isVoter) return commit
    return this.voters.isJoint && this.isHeldBack(node) ? commit : log.end
  }

  /**
   * A voter of the outgoing set that has the joint start can no longer elect a leader without the incoming set. So it gets the start
   * only once a majority of the incoming set has it. A voter of both sets gets it once those voters would complete that majority.
   */
  isHeldBack(node: NodeId): boolean {
    const [outgoing, incoming] = this.voters.sets
    if (!outgoing!.includes(node) || this.#replica.isJointCommitted()) return false
    const isInBoth = incoming!.includes(node)
    return !this.voters.final.hasQuorum(
      (other) =>
        other === this.#replica.self ||
        this.#matchOf(other).epoch === this.epoch ||
        (isInBoth && outgoing!.includes(other) && this.#isReachable(other)),
    )
  }

  peerUp(node: NodeId): void {
    const follower = this.#followers.get(node)
    if (follower === undefined) return
    follower.up()
    // It may have been damaged again: what was confirmed for its last return says nothing about this one.
    if (follower.suspicion !== undefined) follower.meetSuspect(++this.#round)
  }

  acknowledged(node: NodeId, message: AppendAck): void {
    const follower = this.#followers.get(node)
    if (follower === undefined) return
    assert(comparePositions(message.durable, this.#replica.log.end) <= 0, () => `${node} acknowledges above the end`)
    if (!follower.begun(message.begunBelow)) return
    follower.accepted(message.accepted)
    if (message.round > follower.round) follower.round = message.round
    if (message.suspect) {
      this.#meet(follower, message)
      return
    }
    if (follower.suspicion !== undefined) {
      // An acknowledgement from before the damage is void.
      if (message.round < follower.suspicion.round) return
      follower.suspicion = undefined
    }
    follower.durable(message)
  }

  #meet(follower: Progress, { durable, logStart }: AppendAck): void {
    const suspicion = follower.suspicion ?? follower.meetSuspect(++this.#round)
    if (comparePositions(durable, suspicion.match) > 0) {
      suspicion.match = durable
      // It may have held too little when it was last told, so it is told again.
      suspicion.cleared = false
    }
    if (logStart > suspicion.logStart) suspicion.logStart = logStart
  }

  /** Returns false if the response is out of date. */
  mismatched(node: NodeId, message: AppendMismatch): boolean {
    const follower = this.#followers.get(node)
    if (follower === undefined) return false
    const isEmpty = message.end.offset <= message.logStart
    if (isEmpty) {
      // Whatever it held is lost, as if it had come back once more.
      follower.emptied()
      if (follower.suspicion !== undefined) follower.meetSuspect(++this.#round)
    }
    // One that forgot its log forgot what it was asked, too: nothing else would come from it. One that is down is asked when it is up.
    if (follower.state === 'down' || (!isEmpty && !follower.awaits(message.prev))) return false
    // What it lacks may take long to send, and another leader would have to start over.
    follower.follows = true
    const common = this.#replica.log.commonWith(message)
    if (common === undefined) follower.mustInstall()
    else follower.probe(common)
    return true
  }

  /**
   * Law R5: the suspect replicas that have healed, each told once for what it says it holds. Every other voter has answered in this
   * epoch since the replica came back, so no candidate of a later epoch holds a vote that the replica forgot. A majority of each set
   * holds the commit without the replica, and the replica holds it too.
   */
  clearances(): readonly Clearance[] {
    // No suspect has appeared in this epoch.
    if (this.#round === 0) return NO_CLEARANCES
    let found: Clearance[] | undefined
    for (const [node, { suspicion, isVoter }] of this.#followers) {
      if (suspicion === undefined || suspicion.cleared) continue
      const at = suspicion.confirmed ?? this.#confirmedWithout(node, suspicion)
      if (at === undefined) continue
      // A learner is always behind the commit while producers write. No commit of this epoch counts on it, so the first one will do.
      if (!isVoter) suspicion.confirmed = at
      if (comparePositions(suspicion.match, at) < 0) continue
      if (suspicion.logStart < this.#replica.log.logStart) continue
      suspicion.cleared = true
      found ??= []
      found.push({ node, at, round: suspicion.round })
    }
    return found ?? NO_CLEARANCES
  }

  /** Law R5: every voter of both sets, other than the suspect, has answered that round. */
  hasSeenAllVoters(suspect: NodeId, round: number): boolean {
    for (const [node, follower] of this.#followers) {
      if (follower.isVoter && node !== suspect && follower.round < round) return false
    }
    return true
  }

  #confirmedWithout(suspect: NodeId, { round }: Suspicion): Position | undefined {
    if (!this.hasSeenAllVoters(suspect, round)) return undefined
    const matchOf = (node: NodeId): Position => (node === suspect ? NOTHING : this.#matchOf(node))
    const at = this.#ownEpoch(this.voters.reachedByQuorum(matchOf, comparePositions))
    return at !== undefined && comparePositions(at, this.#replica.commit) >= 0 ? at : undefined
  }

  // The only voter without progress is the leader itself. The first two are fields, so that an acknowledgement allocates no closure.

  readonly #matchOf = (voter: NodeId): Position => this.#followers.get(voter)?.match ?? this.#ownMatch

  readonly #follows = (voter: NodeId): boolean => {
    const follower = this.#followers.get(voter)
    return follower === undefined || (follower.follows && !follower.suspect)
  }

  #isReachable(voter: NodeId): boolean {
    const follower = this.#followers.get(voter)
    return follower === undefined || (follower.state !== 'down' && !follower.suspect)
  }

  get #ownMatch(): Position {
    const { durability, log } = this.#replica
    return durability.acknowledgeable(this.epoch, log.end) ?? NOTHING
  }

  #ownEpoch(position: Position): Position | undefined {
    return position.epoch === this.epoch ? position : undefined
  }
}

/** The replica has healed if it holds `at`. */
export interface Clearance {
  readonly node: NodeId
  readonly at: Position
  readonly round: number
}

const NO_CLEARANCES: readonly Clearance[] = []

const ascending = (a: Offset, b: Offset): number => a - b
