// Limits how many operations run concurrently, and queues the rest in order. For example, it keeps background disk work
// from filling the thread pool, where it would delay writes to the journal.

import { assert } from '#foundation/base/assert.ts'
import { Queue } from '#foundation/base/collections/queue.ts'

export class Limiter {
  readonly #max: number
  #running = 0
  readonly #waiting = new Queue<() => void>()

  constructor(max: number) {
    assert(max >= 1, () => `limit ${max}`)
    this.#max = max
  }

  get hasFreeSlot(): boolean {
    return this.#running < this.#max
  }

  /** Calls `start` when a slot is free. The operation must call `release` exactly once when it ends. */
  run(start: () => void): void {
    if (this.hasFreeSlot) {
      this.#running += 1
      start()
    } else {
      this.#waiting.push(start)
    }
  }

  /** Runs `work` in a slot, and releases the slot when it settles. */
  within<Result>(work: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.run(() => {
        void work()
          .then(resolve, reject)
          .finally(() => this.release())
      })
    })
  }

  release(): void {
    assert(this.#running > 0, 'released more often than run')
    const next = this.#waiting.shift()
    if (next === undefined) this.#running -= 1
    else next()
  }
}
