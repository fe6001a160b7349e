// The leader's view of one follower's replication progress in one epoch.
//
// Invariant: `next` ≤ the leader's log end. `match` was acknowledged as durable and never moves back, except for a suspect (law R5)
// or after a log reset (law R10; the discarded entries are committed without that replica). `next` is where the logs are assumed to
// agree; in state `probe` it is a guess and may be too high or too low.

import { assert } from '../base/assert.ts'
import { asOffset, type Offset } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import { EMPTY_LOG_POSITION } from './durability.ts'
import type { AppendAck } from './messages.ts'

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
   * The position that the follower has verified in this epoch and made durable. `EMPTY_LOG_POSITION` before its first acknowledgement and
   * while it is a suspect.
   */
  match: Position = EMPTY_LOG_POSITION
  /** In `probe` and `install`, the position of the outstanding request. Undefined if none has been sent. */
  waiting: Position | undefined
  /** The commit position sent with the last message. The follower applies it only up to the end of that message. */
  commitSent: Position = EMPTY_LOG_POSITION
  logStartSent: Offset = asOffset(0)
  /** The follower's durable log start offset. */
  logStart: Offset = asOffset(0)
  /** True if the follower has acknowledged in this epoch since it was last unreachable, i.e. under its current boot id (law R8). */
  answered = false
  /** Like `answered`, but a mismatch also counts. Used for check-quorum only, because earlier acknowledged entries may be lost. */
  follows = false
  roundSent = 0
  /** The latest round that the follower has responded to. */
  round = 0
  /**
   * The `tombstonesRemovedBelow` of this leader's last durable reset of the follower, which holds only entries sent since then (law
   * R10).
   */
  begunBelow: Offset = asOffset(0)
  /** The highest `begunBelow` that the follower has reported since it was last unreachable. A response with a lower value is stale. */
  #reportedBegunBelow: Offset = asOffset(0)
  /** Set from when the follower reports that it is a suspect until it reports that it is healed (law R5). */
  suspicion: SuspectProgress | undefined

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

  /** Probes from the end of the last message sent. The response shows whether the follower has it. */
  up(): void {
    // A late message from the follower's previous process must not make the new process's responses look stale.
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
    // An acknowledgement that was already in flight does not answer a probe that has not been sent.
    if (this.waiting === undefined) return
    this.answered = true
    this.follows = true
    this.state = 'stream'
    if (comparePositions(upTo, this.next) > 0) this.next = upTo
  }

  /**
   * Records a reported log reset, which voids earlier acknowledgements (law R10). Returns false if the response predates the last
   * reset.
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

  /** Records that the follower's log is empty. It may have forgotten its last reset, so it must be reset again (laws R5, R10). */
  emptied(): void {
    this.begunBelow = asOffset(0)
    // A learner may have been deleted and created again within this epoch.
    if (!this.isVoter) this.match = EMPTY_LOG_POSITION
  }

  /** Records the durable position and log start offset of a non-suspect follower. */
  durable({ durable, logStart }: AppendAck): void {
    if (comparePositions(durable, this.match) > 0) this.match = durable
    if (logStart > this.logStart) this.logStart = logStart
  }

  /** Marks the follower as a suspect and voids its earlier acknowledgements (law R5). Confirmations count from `round` on. */
  markSuspect(round: number): SuspectProgress {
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

/** The leader's state for healing a suspect after one of its returns (law R5). */
export interface SuspectProgress {
  /** Responses to this round or a later one were sent after the suspect returned. */
  readonly round: number
  /** The durable position that the suspect reports. */
  match: Position
  logStart: Offset
  /** For a learner: the first commit that was confirmed after its return. */
  confirmed?: Position
  /** True once the suspect has been sent a `ClearSuspectRequest`. */
  cleared: boolean
}

export interface SentAppendFields {
  readonly commit: Position
  readonly logStart: Offset
  readonly round: number
}
