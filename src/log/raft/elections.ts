// Requests and grants votes (Raft thesis 3.4, 3.6.1, 9.6; law R2 in docs/laws.md). A vote or vote request is sent only
// once the term and vote are durable. Logs are compared by their last appended position, fsynced or not, which is never
// behind anything that the replica has acknowledged.
//
// Two rules go beyond the thesis: a suspect replica grants no vote, and no replica votes for a log that ends below its
// floor.

import { asLeaderEpoch, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { BatchOffsetRange, PreVoteRequest, VoteGrant, VoteRequest } from './messages.ts'
import type { Replica } from './replica.ts'

const NO_VOTES: readonly NodeId[] = []

export class Elections<B extends BatchOffsetRange> {
  readonly #replica: Replica<B>
  readonly #random: () => number
  /** A random 32-bit id that identifies the vote requests of this candidacy. */
  #candidacy = 0
  /** The voters that granted this replica a pre-vote or a vote. */
  #votes = NO_VOTES
  /** True once this candidate has sent its vote requests. */
  #requested = false
  /** The highest log start offset among this replica and the voters that voted for it (law R10). */
  #logStart: Offset
  /** A vote that this replica has granted and will send once it is durable. */
  #grant: { readonly to: NodeId; readonly candidacy: number } | undefined

  /** `random` returns uniform numbers in [0, 1). */
  constructor(replica: Replica<B>, random: () => number) {
    this.#replica = replica
    this.#random = random
    this.#logStart = replica.log.logStart
  }

  /** True while a vote for another candidate is waiting to become durable. */
  get hasPendingVote(): boolean {
    return this.#grant !== undefined && this.#replica.hardState.votedFor === this.#grant.to
  }

  /** True once this candidate has sent its vote requests. */
  get requested(): boolean {
    return this.#requested
  }

  /** The log start offset that this replica must adopt if it wins the election. */
  get logStart(): Offset {
    return this.#logStart
  }

  get won(): boolean {
    return this.#replica.voters.hasQuorum((voter) => this.#votes.includes(voter))
  }

  /** Resets the election state for a new term, dropping any unsent vote. */
  newTerm(): void {
    this.#grant = undefined
    this.#votes = NO_VOTES
    this.#requested = false
  }

  // Requesting votes

  beginPreVote(): void {
    this.#votes = [this.#replica.self]
    for (const voter of this.#replica.voters.nodes) this.sendPreVoteRequest(voter)
  }

  sendPreVoteRequest(voter: NodeId): void {
    const { self, term, log, out } = this.#replica
    if (voter === self) return
    out.send(voter, { kind: 'pre-vote', term: asLeaderEpoch(term + 1), end: log.end })
  }

  countPreVote(from: NodeId): void {
    this.#addVote(from)
  }

  /**
   * Starts an election by incrementing the term and voting for itself. The vote requests are sent once that vote is
   * durable.
   */
  startElection(): void {
    const { term, self, log, hardState } = this.#replica
    this.newTerm()
    this.#candidacy = Math.floor(this.#random() * 2 ** 32)
    this.#logStart = log.logStart
    this.#replica.saveHardState({ ...hardState, term: asLeaderEpoch(term + 1), votedFor: self })
  }

  /** Sends the vote requests if the candidate's own vote has become durable. Returns true if this call sent them. */
  requestVotes(): boolean {
    if (this.#requested) return false
    const { self, voters, term, durability } = this.#replica
    if (!durability.hasVoted(term, self)) return false
    this.#requested = true
    for (const voter of voters.nodes) this.sendVoteRequest(voter)
    this.#addVote(self)
    return true
  }

  sendVoteRequest(voter: NodeId): void {
    const { self, term, log, durability, out } = this.#replica
    if (voter === self) return
    const candidacy = this.#candidacy
    const request: VoteRequest = { kind: 'vote', term, end: log.end, candidacy }
    const promised = durability.voteRequest(request, self)
    if (promised !== undefined) out.send(voter, promised)
  }

  /**
   * Counts a vote, unless it answers an earlier candidacy in the same term. A replica can campaign twice in one term if
   * it lost its state.
   */
  countVote(from: NodeId, grant: VoteGrant): void {
    if (grant.candidacy !== this.#candidacy) return
    this.#addVote(from)
    if (grant.logStart > this.#logStart) this.#logStart = grant.logStart
  }

  #addVote(voter: NodeId): void {
    if (!this.#votes.includes(voter)) this.#votes = this.#votes.concat(voter)
  }

  // Granting votes

  /** Responds to a pre-vote without changing any state. A voter that has a live leader refuses (law R8). */
  answerPreVote(from: NodeId, message: PreVoteRequest, hasLeader: boolean): void {
    const { term, suspect, out } = this.#replica
    const granted = message.term > term && !hasLeader && !suspect && this.#isUpToDate(message.end)
    out.send(from, { kind: 'pre-vote-reply', term, forTerm: message.term, granted })
  }

  /**
   * Handles a vote request, and returns true if the vote is granted. The grant is sent once it is durable. The vote is
   * refused if the term already has a leader (`hasLeader`). The candidate's log end is checked even when the request is
   * a repeat.
   */
  answerVote(from: NodeId, message: VoteRequest, hasLeader: boolean): boolean {
    const { hardState, suspect, term, out } = this.#replica
    const { votedFor } = hardState
    const free = votedFor === undefined || votedFor === from
    const upToDate = this.#isUpToDate(message.end)
    if (message.term < term || suspect || hasLeader || !free || !upToDate) {
      out.send(from, { kind: 'vote-refusal', term })
      return false
    }
    if (votedFor === undefined) this.#replica.saveHardState({ ...hardState, votedFor: from })
    this.#grant = { to: from, candidacy: message.candidacy }
    this.sendPendingVote()
    return true
  }

  /**
   * Whether a candidate whose log ends at `end` is up to date enough for a vote. Group membership is deliberately not
   * checked (law R7).
   */
  #isUpToDate(end: Position): boolean {
    return comparePositions(end, this.#replica.log.end) >= 0 && !this.#replica.isBelowFloor(end)
  }

  /** Sends the pending vote if it is durable. Returns true if this call sent it. */
  sendPendingVote(): boolean {
    if (this.#grant === undefined) return false
    const { to, candidacy } = this.#grant
    const { term, log, durability, out } = this.#replica
    const grant: VoteGrant = { kind: 'vote-grant', term, candidacy, logStart: log.logStart }
    const promised = durability.voteGrant(grant, to)
    if (promised === undefined) return false
    out.send(to, promised)
    this.#grant = undefined
    return true
  }
}
