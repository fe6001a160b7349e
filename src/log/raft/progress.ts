// The leader's view of one follower's replication progress in one epoch.
//
// Invariant: `next` ≤ the leader's log end. `match` was acknowledged as durable, and moves back only if the follower
// reports data loss (law R5 in docs/laws.md) or its log is reset (law R10). `next` is where the logs are assumed to
// agree; in state `probe` it is a guess and may be too high or too low.
//
// A follower also needs an install if it lacks tombstones that the leader has compacted away below
// `tombstonesRemovedBelow`.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import { EMPTY_LOG_POSITION } from './durability.ts'
import type { AppendAck, AppendMismatch } from './messages.ts'

/**
 * The replication state of a follower:
 * - `down`: its node is unreachable, so nothing is sent.
 * - `probe`: the match point is uncertain, so one message is sent at a time.
 * - `stream`: the logs agree at `next`, so messages are pipelined.
 * - `install`: the logs have nothing in common above the leader's local start.
 * - `deferred`: the follower asked the leader to back off.
 */
export type ProgressState = 'down' | 'probe' | 'stream' | 'install' | 'deferred'

export class Progress {
  /** False for a learner, which counts in no quorum. It is fixed for the epoch. */
  readonly isVoter: boolean
  state: ProgressState
  /** The position to send from. Everything before it has been sent, or the follower already has it. */
  next: Position
  /**
   * The position up to which the follower's log is durable and matches the leader's. `EMPTY_LOG_POSITION` before the
   * follower's first acknowledgement in this epoch, and while it is recovering from data loss.
   */
  match: Position = EMPTY_LOG_POSITION
  /** In `probe` and `install`, the position of the outstanding request. Undefined if none has been sent. */
  waiting: Position | undefined
  /** The commit position sent with the last message. The follower applies it only up to the end of that message. */
  commitSent: Position = EMPTY_LOG_POSITION
  logStartSent: Offset = asOffset(0)
  /** The follower's durable log start offset. */
  logStart: Offset = asOffset(0)
  /** True if the follower has acknowledged an append in this epoch since it was last unreachable (law R8). */
  answered = false
  /**
   * Like `answered`, but also set by a rejected append. It is used only for check-quorum, because a rejection does not
   * prove that the follower still has its data.
   */
  follows = false
  roundSent = 0
  /** The latest round that the follower has responded to. */
  round = 0
  /**
   * The `tombstonesRemovedBelow` of the last install with which this leader durably reset the follower's log, or 0 if
   * there was none (law R10).
   */
  begunBelow: Offset = asOffset(0)
  /**
   * The highest `begunBelow` that the follower has reported since it was last unreachable. A response with a lower
   * value is stale.
   */
  #reportedBegunBelow: Offset = asOffset(0)
  /** The recovery state of a follower that reported possible data loss. Undefined for a healthy follower (law R5). */
  suspicion: FollowerRecoveryProgress | undefined
  /** How many recoveries the follower has completed in this epoch. */
  recoveries = 0

  constructor(options: { readonly up: boolean; readonly next: Position; readonly isVoter: boolean }) {
    this.isVoter = options.isVoter
    this.state = options.up ? 'probe' : 'down'
    this.next = options.next
  }

  get suspect(): boolean {
    return this.suspicion !== undefined
  }

  down(): void {
    this.state = 'down'
    this.#reportedBegunBelow = asOffset(0)
    this.answered = false
    this.follows = false
    this.waiting = undefined
  }

  /** Handles the follower becoming reachable again, by probing whether it received the last message sent. */
  up(): void {
    // Clear the value, because a late message from before the follower's restart may have set it, which would make new
    // responses look stale.
    this.#reportedBegunBelow = asOffset(0)
    this.probe(this.next)
  }

  resume(): void {
    if (this.state === 'deferred') this.probe(this.next)
  }

  defer(): void {
    if (this.state === 'down') return
    this.state = 'deferred'
    this.waiting = undefined
  }

  sent(upTo: Position, { commit, logStart, round }: SentAppendFields): void {
    if (this.state === 'install') {
      // An install carries neither the commit nor the round, so they must be sent afterwards.
      this.waiting = upTo
      this.next = upTo
      this.commitSent = EMPTY_LOG_POSITION
      this.roundSent = 0
      return
    }
    assert(comparePositions(upTo, this.next) >= 0, 'sent backwards')
    this.waiting = this.next
    this.next = upTo
    this.commitSent = commit
    this.logStartSent = logStart
    this.roundSent = round
  }

  /** Records that the follower has verified its log against this leader up to `upTo`. */
  accepted(upTo: Position): void {
    // Ignore the acknowledgement if no request has been sent since the last state change, because it must answer an
    // older request.
    if (this.waiting === undefined) return
    this.answered = true
    this.follows = true
    // An acknowledgement below the outstanding install answers an older request. Appends sent now would overtake the
    // install, be rejected, and cause another install, until the follower has more snapshots to write than it can ever
    // finish.
    if (this.state === 'install' && comparePositions(upTo, this.waiting) < 0) return
    this.state = 'stream'
    if (comparePositions(upTo, this.next) > 0) this.next = upTo
  }

  /**
   * Records the log reset reported in a response. A new reset invalidates the follower's earlier acknowledgements (law
   * R10). Returns false if the response was sent before the latest reset.
   */
  recordReset(below: Offset): boolean {
    if (below < this.#reportedBegunBelow) return false
    this.#reportedBegunBelow = below
    if (below > this.begunBelow) {
      this.begunBelow = below
      this.match = EMPTY_LOG_POSITION
    }
    return true
  }

  /**
   * Records that the follower's log is empty. The leader forgets any earlier reset, so that it sends a new install if
   * one is needed (laws R5, R10).
   */
  emptied(): void {
    this.begunBelow = asOffset(0)
    // Forget a learner's match position too, because the learner may have been deleted and recreated within this epoch.
    if (!this.isVoter) this.match = EMPTY_LOG_POSITION
  }

  /**
   * Whether the follower has answered the probe after a reconnect with a log that ends below what it had acknowledged.
   */
  mayHaveRolledBack({ end }: AppendMismatch): boolean {
    return !this.answered && comparePositions(end, this.suspicion?.match ?? this.match) < 0
  }

  /** Records the durable position and log start offset that a healthy follower acknowledged. */
  durable({ durable, logStart }: AppendAck): void {
    if (comparePositions(durable, this.match) > 0) this.match = durable
    if (logStart > this.logStart) this.logStart = logStart
  }

  /**
   * Marks the follower as suspect, and discards its earlier acknowledgements (law R5). Only responses from `round` on
   * count towards its recovery.
   */
  markSuspect(round: number): FollowerRecoveryProgress {
    this.match = EMPTY_LOG_POSITION
    this.logStart = asOffset(0)
    this.suspicion = { round, match: EMPTY_LOG_POSITION, logStart: asOffset(0), cleared: false }
    return this.suspicion
  }

  /** Whether a mismatch for `prev` answers the outstanding request. */
  awaits(prev: Position): boolean {
    if (this.state === 'stream') return true
    return this.waiting !== undefined && comparePositions(this.waiting, prev) === 0
  }

  mustInstall(): void {
    this.state = 'install'
    this.waiting = undefined
  }

  probe(next: Position): void {
    this.state = 'probe'
    this.next = next
    this.waiting = undefined
  }
}

/** The leader's record of a damaged follower's recovery. It starts over each time the follower rejoins (law R5). */
export interface FollowerRecoveryProgress {
  /** Responses that echo this round or a later one were sent after the damaged follower rejoined. */
  readonly round: number
  /** The durable position that the damaged follower last reported. */
  match: Position
  logStart: Offset
  /** For a learner, the commit position that it must reach to be trusted again. */
  confirmed?: Position
  /** True once the follower has been sent a `RestoreVotingRequest`. */
  cleared: boolean
}

export interface SentAppendFields {
  readonly commit: Position
  readonly logStart: Offset
  readonly round: number
}
