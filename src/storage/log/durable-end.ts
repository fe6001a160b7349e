// How far a log is durable, and who is told when that changes.
//
// Invariant: the position is a prefix of the accepted log. While a truncation or an install is not durable, what was journaled before it
// says nothing of the log as it is now, and the position stays where they left it.

import { comparePositions, type Position } from '../../base/position.ts'
import type { Mark } from './log-op.ts'

export class DurableEnd {
  readonly #listeners: ((durable: Position) => void)[] = []
  #position: Position
  /** Truncations and installs accepted and not durable. */
  #pendingCuts = 0

  constructor(position: Position) {
    this.#position = position
  }

  get position(): Position {
    return this.#position
  }

  listen(listener: (durable: Position) => void): void {
    this.#listeners.push(listener)
  }

  /** A truncation or an install was accepted: nothing above `below` stays. */
  cut(below: Position): void {
    this.#pendingCuts++
    if (comparePositions(this.#position, below) > 0) this.#position = below
  }

  /** The change is durable. Every truncation and install must be reported, in order. */
  reached(mark: Mark): void {
    if (mark.cut) this.#pendingCuts--
    if (this.#pendingCuts > 0) return
    this.#position = mark.after
    this.notify()
  }

  notify(): void {
    for (const listener of this.#listeners) listener(this.#position)
  }
}
