// Lets one caller's requests of an event loop turn share a look-up that may need another node. It begins after all of
// them have arrived, so each gets a result that is as fresh as its own would be.

import type { Timers } from '#foundation/env/env.ts'
import { nextTurn } from '#foundation/env/turns.ts'

export class TurnLookups {
  readonly #timers: Pick<Timers, 'soon'>
  /** The look-ups that have not begun. */
  readonly #waiting = new Map<string, Promise<unknown>>()

  constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers
  }

  /** Calls with the same key must ask the same question. */
  share<Result>(key: string, lookUp: () => Promise<Result>): Promise<Result> {
    return this.#waiting.getOrInsertComputed(key, async () => {
      await nextTurn(this.#timers)
      this.#waiting.delete(key)
      return lookUp()
    }) as Promise<Result>
  }
}
