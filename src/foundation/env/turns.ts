// Spreads long work over many turns (iterations) of the event loop, so that client requests, heartbeats and votes are
// handled in between.

import type { Clock, Timers } from './env.ts'
import { sleepFor } from './retry.ts'

/**
 * The work budget of one event loop turn, which adds up to less than a millisecond. A step is a few microseconds of
 * work, such as describing one partition.
 */
export const STEPS_PER_TURN = 100
/** The number of bytes of text or records that can be read or written in one step. */
export const STEP_BYTES = 512

export function nextTurn(timers: Pick<Timers, 'soon'>): Promise<void> {
  return new Promise((resolve) => void timers.soon(resolve))
}

/** Work on this many bytes that can't be divided, such as hashing or copying them, is a *long step*. */
export const LONG_STEP_BYTES = 4 * 1024 * 1024
const REST_MS = 10

/** A request takes several turns. So one turn between two long steps would make it wait for both. */
export const restAfterLongStep = (timers: Pick<Timers, 'after'>): Promise<void> => sleepFor(timers, REST_MS)

export class Turns {
  readonly #timers: Pick<Timers, 'soon'>
  #left = STEPS_PER_TURN

  constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers
  }

  /**
   * Deducts `steps` from the budget, first yielding to the event loop if the budget is used up. Call this before doing
   * the work, or afterwards if the amount is not known in advance.
   */
  async take(steps = 1): Promise<void> {
    if (this.#left <= 0) {
      await new Promise<void>((resolve) => void this.#timers.soon(resolve))
      this.#left = STEPS_PER_TURN
    }
    this.#left -= steps
  }

  /** Deducts `steps` without the cost of a promise. Returns true if the caller must now wait for `take`. */
  spend(steps: number): boolean {
    this.#left -= steps
    return this.#left <= 0
  }

  /** Yields the items, charging one step each, so that lazily produced items are spread over turns too. */
  async *each<T>(items: Iterable<T>): AsyncGenerator<T, void, undefined> {
    for (const item of items) {
      await this.take()
      yield item
    }
  }
}

/** A pass yields to the event loop after this many items or this much time, whichever comes first. */
export const PASS_LIMITS = { items: 500, itemsPerClockRead: 20 }
const PASS_MS = 4

export interface PassEnv {
  readonly clock: Clock
  readonly timers: Pick<Timers, 'soon'>
}

/**
 * Visits the items over as many event loop turns as needed, and then calls `onDone`. The first turn's share is visited
 * before this returns, so a short pass is synchronous. Unlike `Turns`, it allocates nothing per item.
 */
export function forEachInTurns<T>(
  { clock, timers }: PassEnv,
  items: Iterable<T>,
  visit: (item: T) => void,
  onDone: () => void = () => {},
): void {
  const iterator = items[Symbol.iterator]()
  const visitSome = (): void => {
    const untilMs = clock.monotonicMs() + PASS_MS
    for (let count = 1; count <= PASS_LIMITS.items; count++) {
      const next = iterator.next()
      if (next.done === true) return onDone()
      visit(next.value)
      if (count % PASS_LIMITS.itemsPerClockRead === 0 && clock.monotonicMs() >= untilMs) break
    }
    timers.soon(visitSome)
  }
  visitSome()
}

/** Resolves with the items that pass the test, which must not throw. See `forEachInTurns`. */
export function filterInTurns<T>(env: PassEnv, items: Iterable<T>, test: (item: T) => boolean): Promise<T[]> {
  const passed: T[] = []
  const visit = (item: T): void => void (test(item) && passed.push(item))
  return new Promise((resolve) => forEachInTurns(env, items, visit, () => resolve(passed)))
}
