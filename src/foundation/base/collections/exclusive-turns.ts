// Runs asynchronous work one piece at a time, and serves its callers round-robin.

import { FairQueue } from './fair-queue.ts'

export class ExclusiveTurns {
  readonly #waiting = new FairQueue<() => void>(Infinity)
  #isTaken = false

  /** The callers limit how much work waits. */
  async run<T>(caller: string, work: () => Promise<T>): Promise<T> {
    if (this.#isTaken) await new Promise<void>((resolve) => void this.#waiting.push(caller, resolve))
    this.#isTaken = true
    try {
      return await work()
    } finally {
      const next = this.#waiting.shift()
      this.#isTaken = next !== undefined
      next?.()
    }
  }
}
