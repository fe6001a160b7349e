// Enforces law R2 in docs/laws.md (persist before send) with types. Votes and acknowledgements have the type
// `PersistedRaftMessage`, which only this file can create, after checking that the state they report is durable.

import { asOffset, type LeaderEpoch, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { AppendAck, SendAfterSyncMessage, VoteGrant, VoteRequest } from './messages.ts'

declare const promised: unique symbol
export type PersistedRaftMessage<M extends SendAfterSyncMessage = SendAfterSyncMessage> = M & {
  readonly [promised]: true
}

export interface HardState {
  readonly term: LeaderEpoch
  readonly votedFor: NodeId | undefined
  /**
   * True if this replica may have lost log entries, its term or its vote. Such a suspect replica may not vote or
   * campaign (law R5).
   */
  readonly suspect: boolean
  /**
   * The minimum log end that a candidate, including this replica, needs to get this replica's vote (law R7). It is set
   * when the replica discards entries that may have contained a newer voter configuration.
   */
  readonly floor?: Position
}

/** The position before all entries: offset 0, before the first epoch. */
export const EMPTY_LOG_POSITION: Position = { epoch: NO_EPOCH, offset: asOffset(0) }

/** Tracks the replica's durable state, as last reported by storage. */
export class DurableStateTracker {
  #log: Position
  #logStart: Offset
  #hardState: HardState

  constructor(state: { log: Position; logStart: Offset; hardState: HardState }) {
    this.#log = state.log
    this.#logStart = state.logStart
    this.#hardState = state.hardState
  }

  get log(): Position {
    return this.#log
  }

  get logStart(): Offset {
    return this.#logStart
  }

  get suspect(): boolean {
    return this.#hardState.suspect
  }

  reached({ logStart, hardState }: { logStart: Offset; hardState: HardState }): void {
    this.#logStart = logStart
    this.#hardState = hardState
  }

  /** Records the durable log position, which must lie within the current log. */
  logReached(position: Position): void {
    this.#log = position
  }

  /**
   * Records a truncation to `to`. If the durable position was at or above `to`, nothing counts as durable until storage
   * reports again.
   */
  truncate(to: Position): void {
    if (comparePositions(this.#log, to) >= 0) this.#log = EMPTY_LOG_POSITION
  }

  /** Records that a snapshot install replaced the log. None of the new log is durable yet. */
  replaced(): void {
    this.#log = EMPTY_LOG_POSITION
  }

  hasVoted(term: LeaderEpoch, votedFor: NodeId): boolean {
    return this.#hardState.term === term && this.#hardState.votedFor === votedFor
  }

  hasTerm(term: LeaderEpoch): boolean {
    return this.#hardState.term >= term
  }

  /**
   * Returns the position that may be acknowledged: the lower of `verified` and the durable log end. Undefined if `term`
   * is not durable yet.
   */
  acknowledgeable(term: LeaderEpoch, verified: Position): Position | undefined {
    if (!this.hasTerm(term)) return undefined
    return comparePositions(this.#log, verified) < 0 ? this.#log : verified
  }

  voteRequest(message: VoteRequest, candidate: NodeId): PersistedRaftMessage<VoteRequest> | undefined {
    return this.hasVoted(message.term, candidate) ? promise(message) : undefined
  }

  voteGrant(message: VoteGrant, candidate: NodeId): PersistedRaftMessage<VoteGrant> | undefined {
    return this.hasVoted(message.term, candidate) ? promise(message) : undefined
  }

  /**
   * Completes an acknowledgement, or returns undefined if its term is not durable yet. `accepted` is the position up to
   * which the log matches the leader's. Two fields only pass through: `round` echoes a counter of the leader, and
   * `begunBelow` identifies the leader's last reset of this log.
   */
  acknowledgement(
    message: Omit<AppendAck, 'kind' | 'durable' | 'logStart' | 'suspect'>,
  ): PersistedRaftMessage<AppendAck> | undefined {
    const durable = this.acknowledgeable(message.term, message.accepted)
    if (durable === undefined) return undefined
    const { suspect } = this.#hardState
    const { term, accepted, round, begunBelow } = message
    const logStart = this.#logStart
    return promise({ kind: 'ack', term, durable, accepted, logStart, round, suspect, begunBelow })
  }
}

function promise<M extends SendAfterSyncMessage>(message: M): PersistedRaftMessage<M> {
  return message as PersistedRaftMessage<M>
}
