// The durable state of a log: its end position and its hard state. Group commits advance both, and notify listeners.
//
// Invariant: the durable position is a prefix of the accepted log. While a truncation or an install is pending, the
// position does not advance, because records journaled before it no longer describe the current log.

import { assert } from '#foundation/base/assert.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { CommitGroupLogChanges } from '../journal/commit-group.ts'
import type { StoredHardState } from '../store.ts'
import type { DurablePositionUpdate } from './log-op.ts'

export class DurableState {
  #listeners: readonly ((durable: Position) => void)[] = []
  #position: Position
  #hardState: StoredHardState
  /** The number of truncations and installs that are accepted but not yet durable. */
  #pendingTruncations = 0
  #isCommitting = false
  #lastCommitMs = 0

  constructor(position: Position, hardState: StoredHardState) {
    this.#position = position
    this.#hardState = hardState
  }

  get position(): Position {
    return this.#position
  }

  get hardState(): StoredHardState {
    return this.#hardState
  }

  /** True while records of this log are in the frame that is being written. */
  get isCommitting(): boolean {
    return this.#isCommitting
  }

  get lastCommitMs(): number {
    return this.#lastCommitMs
  }

  listen(listener: (durable: Position) => void): void {
    this.#listeners = this.#listeners.concat(listener)
  }

  /** Records an accepted truncation or install, and lowers the durable position to at most `below`. */
  truncate(below: Position): void {
    this.#pendingTruncations++
    if (comparePositions(this.#position, below) > 0) this.#position = below
  }

  beginCommit(): void {
    assert(!this.#isCommitting, 'a log takes part in a group commit once')
    this.#isCommitting = true
  }

  /** Called once the frame is durable. Every truncation and install must be reported, in order. */
  endCommit({ truncations, last, hardState }: CommitGroupLogChanges, nowMs: number): void {
    this.#isCommitting = false
    this.#lastCommitMs = nowMs
    if (hardState !== undefined) this.#hardState = hardState
    if (truncations !== undefined) for (const mark of truncations) this.#reached(mark)
    if (last !== undefined) this.#reached(last)
    else if (truncations === undefined && hardState !== undefined) this.#notify()
  }

  #reached(mark: DurablePositionUpdate): void {
    if (mark.isTruncation) this.#pendingTruncations--
    if (this.#pendingTruncations > 0) return
    this.#position = mark.after
    this.#notify()
  }

  #notify(): void {
    for (const listener of this.#listeners) listener(this.#position)
  }
}
