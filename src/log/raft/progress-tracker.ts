// Tracks replication for one leader in one epoch: each follower's progress, the commit position, and the recovery of
// suspect followers. Only entries of the leader's own epoch are committed by counting replicas (law R2 in docs/laws.md;
// thesis 3.6.2), and the leader counts its own log only once it is durable. Learners are tracked too, but count in no
// quorum.

import { assert } from '#foundation/base/assert.ts'
import { type LeaderEpoch, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { EMPTY_LOG_POSITION } from './durability.ts'
import type { AppendAck, AppendMismatch, BatchOffsetRange } from './messages.ts'
import { Progress, type FollowerRecoveryProgress } from './progress.ts'
import type { Replica } from './replica.ts'

export class ProgressTracker<B extends BatchOffsetRange> {
  readonly epoch: LeaderEpoch
  readonly voters: VoterSet
  readonly #replica: Replica<B>
  readonly #up: ReadonlySet<NodeId>
  readonly #followers = new Map<NodeId, Progress>()
  /**
   * Incremented whenever a damaged follower rejoins. Followers echo the round, which proves that a response was sent
   * after the rejoin.
   */
  #round = 0

  /**
   * Construct the tracker before appending the epoch start, so that followers are first probed at the previous log end.
   */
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

  /** True once the leader has committed the start of its own epoch. */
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

  /**
   * Returns the position that a majority of each voter set holds durably, or undefined if that position is not yet in
   * this epoch.
   */
  committed(): Position | undefined {
    return this.#ownEpoch(this.voters.reachedByQuorum(this.#matchOf, comparePositions))
  }

  /** Returns the highest log start offset that a majority of each set has made durable (law R10). */
  logStartOnMajority(own: Offset): Offset {
    return this.#logStartOn(this.voters, own)
  }

  /**
   * Whether a majority of the new voters has durably stored this leader's log start offset, so that any future leader
   * learns it from the votes (law R10).
   */
  nextSetHasLogStart(): boolean {
    const { durability, log } = this.#replica
    return this.#logStartOn(this.voters.final, durability.logStart) >= log.logStart
  }

  #logStartOn(voters: VoterSet, own: Offset): Offset {
    return voters.reachedByQuorum((node) => this.#followers.get(node)?.logStart ?? own, ascending)
  }

  /**
   * Whether a quorum of voters is reachable and has responded to this leader (check-quorum). Damaged voters do not
   * count.
   */
  get hasQuorum(): boolean {
    return this.voters.hasQuorum(this.#follows)
  }

  /** Whether a quorum of undamaged voters is reachable, even if they have not responded yet. */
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

  /**
   * Returns the highest position that may be sent to the follower. Learners receive only committed entries (law R7).
   */
  sendLimit(node: NodeId, follower: Progress): Position {
    const { commit, log } = this.#replica
    if (!follower.isVoter) return commit
    return this.voters.isJoint && this.isHeldBack(node) ? commit : log.end
  }

  /**
   * Whether the uncommitted joint configuration must be withheld from an old voter for now. Once old voters have that
   * entry, they cannot elect a leader without the new voters, so it goes to a majority of the new voters first. A voter
   * in both sets receives the entry as soon as such voters would complete that majority.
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
    // A damaged follower may have lost data again while it was down, so restart its recovery in a new round.
    if (follower.suspicion !== undefined) follower.markSuspect(++this.#round)
  }

  acknowledged(node: NodeId, message: AppendAck): void {
    const follower = this.#followers.get(node)
    if (follower === undefined) return
    assert(comparePositions(message.durable, this.#replica.log.end) <= 0, () => `${node} acknowledges above the end`)
    // `begunBelow` identifies the last reset of the follower's log by InstallSnapshot. Ignore older acknowledgements.
    if (!follower.recordReset(message.begunBelow)) return
    follower.accepted(message.accepted)
    if (message.round > follower.round) follower.round = message.round
    if (message.suspect) {
      this.#recordSuspectAck(follower, message)
      return
    }
    if (follower.suspicion !== undefined) {
      // Ignore an acknowledgement that the follower sent before it lost its data.
      if (message.round < follower.suspicion.round) return
      follower.suspicion = undefined
      follower.recoveries++
    }
    follower.durable(message)
  }

  #recordSuspectAck(follower: Progress, { durable, logStart }: AppendAck): void {
    const suspicion = follower.suspicion ?? follower.markSuspect(++this.#round)
    if (comparePositions(durable, suspicion.match) > 0) {
      suspicion.match = durable
      // The follower may have ignored the last `RestoreVotingRequest` because it was too far behind, so allow another
      // to be sent.
      suspicion.cleared = false
    }
    if (logStart > suspicion.logStart) suspicion.logStart = logStart
  }

  /** Handles a follower's rejection of an append. Returns false if the rejection is outdated and was ignored. */
  mismatched(node: NodeId, message: AppendMismatch): boolean {
    const follower = this.#followers.get(node)
    if (follower === undefined) return false
    const isEmpty = message.end.offset <= message.logStart
    if (isEmpty) {
      // The follower has lost its log, so forget its last reset and restart any recovery in a new round.
      follower.emptied()
      if (follower.suspicion !== undefined) follower.markSuspect(++this.#round)
    }
    // A log that was restored from a disk snapshot may predate its last reset, and would keep deleted keys (law R16).
    if (follower.mayHaveRolledBack(message)) follower.emptied()
    // Ignore outdated rejections, unless the follower's log is empty: such a follower has forgotten the pending request
    // and will send nothing else. A follower that is down is probed when it comes back.
    if (follower.state === 'down' || (!isEmpty && !follower.awaits(message.prev))) return false
    // A rejection already counts as a response for check-quorum. Otherwise the leader could step down during a long
    // catch-up, which would restart it.
    follower.follows = true
    const common = this.#replica.log.commonWith(message)
    if (common === undefined) follower.mustInstall()
    else follower.probe(common)
    return true
  }

  /**
   * Returns the damaged followers that may be trusted again (law R5), each once per reported position. A follower
   * qualifies when:
   * - every other voter has responded in this epoch since it rejoined, so no later candidate holds a vote that it has
   *   forgotten;
   * - a majority of each voter set, not counting this follower, holds the commit position; and
   * - the follower holds that position too.
   */
  healedSuspects(): readonly RecoveredFollower[] {
    // Round 0 means that no follower has reported damage in this epoch.
    if (this.#round === 0) return NO_HEALED_SUSPECTS
    let found: RecoveredFollower[] | undefined
    for (const [node, { suspicion, isVoter }] of this.#followers) {
      if (suspicion === undefined || suspicion.cleared) continue
      const at = suspicion.confirmed ?? this.#confirmedWithout(node, suspicion)
      if (at === undefined) continue
      // Fix a learner's target at the first confirmed commit, because under load a learner never catches up with the
      // latest one. This is safe because learners count in no quorum.
      if (!isVoter) suspicion.confirmed = at
      if (comparePositions(suspicion.match, at) < 0) continue
      if (suspicion.logStart < this.#replica.log.logStart) continue
      suspicion.cleared = true
      found ??= []
      found.push({ node, at, round: suspicion.round })
    }
    return found ?? NO_HEALED_SUSPECTS
  }

  /** Whether every voter of both sets, except the damaged node `suspect`, has responded to `round` (law R5). */
  hasSeenAllVoters(suspect: NodeId, round: number): boolean {
    for (const [node, follower] of this.#followers) {
      if (follower.isVoter && node !== suspect && follower.round < round) return false
    }
    return true
  }

  #confirmedWithout(suspect: NodeId, { round }: FollowerRecoveryProgress): Position | undefined {
    if (!this.hasSeenAllVoters(suspect, round)) return undefined
    const matchOf = (node: NodeId): Position => (node === suspect ? EMPTY_LOG_POSITION : this.#matchOf(node))
    const at = this.#ownEpoch(this.voters.reachedByQuorum(matchOf, comparePositions))
    return at !== undefined && comparePositions(at, this.#replica.commit) >= 0 ? at : undefined
  }

  // `#matchOf` and `#follows` are arrow function fields, so that passing them as callbacks allocates no closure per
  // acknowledgement. In both, a voter without a `Progress` entry is the leader itself.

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

/** A damaged follower that may be trusted again once its log is durable up to `at`. */
export interface RecoveredFollower {
  readonly node: NodeId
  readonly at: Position
  readonly round: number
}

const NO_HEALED_SUSPECTS: readonly RecoveredFollower[] = []

const ascending = (a: Offset, b: Offset): number => a - b
