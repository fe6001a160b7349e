// Tracks replication for one leader in one epoch: each follower's progress, the commit position, and which suspects have healed. Only
// acknowledgements in the leader's own epoch advance the commit (law R2; thesis 3.6.2), and the leader counts itself under the same
// rule. Learners are tracked too, but count in no quorum.

import { assert } from '../base/assert.ts'
import { type LeaderEpoch, type NodeId, type Offset } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { VoterSet } from '../base/voter-set.ts'
import { EMPTY_LOG_POSITION } from './durability.ts'
import type { AppendAck, AppendMismatch, BatchRef } from './messages.ts'
import { Progress, type SuspectProgress } from './progress.ts'
import type { Replica } from './replica.ts'

export class ProgressTracker<B extends BatchRef> {
  readonly epoch: LeaderEpoch
  /** The configuration of this epoch. */
  readonly voters: VoterSet
  readonly #replica: Replica<B>
  readonly #up: ReadonlySet<NodeId>
  readonly #followers = new Map<NodeId, Progress>()
  /** Incremented each time a suspect appears. Only responses to that round or a later one help to heal that suspect. */
  #round = 0

  /** Must be called before the epoch start is appended, because followers most likely match the log up to that point. */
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

  /** Returns the highest log start offset that a majority of each set has made durable (law R10). */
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

  /** Whether a quorum of non-suspect voters is reachable, even if they have not responded yet. */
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
    // The suspect may have been damaged again, so the confirmations for its previous return no longer count.
    if (follower.suspicion !== undefined) follower.markSuspect(++this.#round)
  }

  acknowledged(node: NodeId, message: AppendAck): void {
    const follower = this.#followers.get(node)
    if (follower === undefined) return
    assert(comparePositions(message.durable, this.#replica.log.end) <= 0, () => `${node} acknowledges above the end`)
    if (!follower.recordReset(message.begunBelow)) return
    follower.accepted(message.accepted)
    if (message.round > follower.round) follower.round = message.round
    if (message.suspect) {
      this.#recordSuspectAck(follower, message)
      return
    }
    if (follower.suspicion !== undefined) {
      // An acknowledgement from before the damage is void.
      if (message.round < follower.suspicion.round) return
      follower.suspicion = undefined
    }
    follower.durable(message)
  }

  #recordSuspectAck(follower: Progress, { durable, logStart }: AppendAck): void {
    const suspicion = follower.suspicion ?? follower.markSuspect(++this.#round)
    if (comparePositions(durable, suspicion.match) > 0) {
      suspicion.match = durable
      // The suspect may have been too far behind to accept the last clear request, so send another.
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
      // The follower has lost its log, so treat this as a new return.
      follower.emptied()
      if (follower.suspicion !== undefined) follower.markSuspect(++this.#round)
    }
    // Always handle an empty log, because that follower has forgotten the pending request and would send nothing else. A follower
    // that is down is probed when it is up again.
    if (follower.state === 'down' || (!isEmpty && !follower.awaits(message.prev))) return false
    // Count the follower for check-quorum now, because catching up may take long and a new leader would have to start over.
    follower.follows = true
    const common = this.#replica.log.commonWith(message)
    if (common === undefined) follower.mustInstall()
    else follower.probe(common)
    return true
  }

  /**
   * Returns the suspects that have healed (law R5), each once per reported position. A suspect has healed when:
   * - every other voter has responded in this epoch since it returned, so no candidate of a later epoch holds a vote that it forgot;
   * - a majority of each set holds the commit without it; and
   * - it holds that commit too.
   */
  healedSuspects(): readonly HealedSuspect[] {
    // No suspect has appeared in this epoch.
    if (this.#round === 0) return NO_HEALED_SUSPECTS
    let found: HealedSuspect[] | undefined
    for (const [node, { suspicion, isVoter }] of this.#followers) {
      if (suspicion === undefined || suspicion.cleared) continue
      const at = suspicion.confirmed ?? this.#confirmedWithout(node, suspicion)
      if (at === undefined) continue
      // A learner always trails the commit under load. No commit in this epoch depends on it, so the first confirmed one suffices.
      if (!isVoter) suspicion.confirmed = at
      if (comparePositions(suspicion.match, at) < 0) continue
      if (suspicion.logStart < this.#replica.log.logStart) continue
      suspicion.cleared = true
      found ??= []
      found.push({ node, at, round: suspicion.round })
    }
    return found ?? NO_HEALED_SUSPECTS
  }

  /** Whether every voter of both sets, other than the suspect, has responded to `round` (law R5). */
  hasSeenAllVoters(suspect: NodeId, round: number): boolean {
    for (const [node, follower] of this.#followers) {
      if (follower.isVoter && node !== suspect && follower.round < round) return false
    }
    return true
  }

  #confirmedWithout(suspect: NodeId, { round }: SuspectProgress): Position | undefined {
    if (!this.hasSeenAllVoters(suspect, round)) return undefined
    const matchOf = (node: NodeId): Position => (node === suspect ? EMPTY_LOG_POSITION : this.#matchOf(node))
    const at = this.#ownEpoch(this.voters.reachedByQuorum(matchOf, comparePositions))
    return at !== undefined && comparePositions(at, this.#replica.commit) >= 0 ? at : undefined
  }

  // The only voter without a `Progress` is the leader itself. `#matchOf` and `#follows` are fields so that an acknowledgement
  // allocates no closure.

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
    return durability.acknowledgeable(this.epoch, log.end) ?? EMPTY_LOG_POSITION
  }

  #ownEpoch(position: Position): Position | undefined {
    return position.epoch === this.epoch ? position : undefined
  }
}

/** A suspect that is healed provided that it holds `at`. */
export interface HealedSuspect {
  readonly node: NodeId
  readonly at: Position
  readonly round: number
}

const NO_HEALED_SUSPECTS: readonly HealedSuspect[] = []

const ascending = (a: Offset, b: Offset): number => a - b
