// A cached value that is slow to measure, or may hang on a disk or another node. Callers request a refresh, wait
// briefly, and then use the latest known value.

import type { Timers } from './env.ts'

const REFRESH_TIMEOUT_MS = 250

export class Measured<Value> {
  readonly #timers: Timers
  readonly #measure: () => Promise<Value>
  #value: Value | undefined
  #measuring: Promise<void> | undefined

  /** If `measure` fails, the value becomes undefined. */
  constructor(timers: Timers, measure: () => Promise<Value>) {
    this.#timers = timers
    this.#measure = measure
  }

  get value(): Value | undefined {
    return this.#value
  }

  /** Resolves when the value has been refreshed, or after a short timeout. */
  refresh(): Promise<void> {
    const measuring = (this.#measuring ??= this.#run())
    return new Promise((resolve) => {
      const patience = this.#timers.after(REFRESH_TIMEOUT_MS, resolve)
      void measuring.then(() => {
        patience.cancel()
        resolve()
      })
    })
  }

  async #run(): Promise<void> {
    try {
      this.#value = await this.#measure()
    } catch {
      // The cause of the failure is reported elsewhere, so just mark the value as unknown.
      this.#value = undefined
    }
    this.#measuring = undefined
  }
}
