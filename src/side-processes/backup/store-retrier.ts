// Retries the requests of a backup or a restore while the object store is unavailable. What was read stays in memory
// meanwhile.

import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { backoffMs, Deadline, narrowJitter, retry } from '#foundation/env/retry.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'

const LOG_INTERVAL_MS = 60_000

export class StoreRetrier {
  readonly #env: Pick<Env, 'timers' | 'random' | 'log' | 'clock'>
  readonly #quietLog: QuietLog
  readonly #onFailure: () => void
  /**
   * True once a request has succeeded. Until then, access errors are not retried, because they indicate wrong settings.
   */
  #hasWorked = false
  #deadline: Deadline | undefined

  constructor(env: Pick<Env, 'timers' | 'random' | 'log' | 'clock'>, onFailure: () => void) {
    this.#env = env
    this.#quietLog = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
    this.#onFailure = onFailure
  }

  setDeadline(withinMs: number): void {
    this.#deadline = new Deadline(this.#env.clock, withinMs)
  }

  /**
   * Retries `action` until it succeeds. Throws non-retriable errors, and ObjectStoreError once the deadline has passed.
   */
  readonly persist = async <T>(action: () => Promise<T>): Promise<T> => {
    const backoff = { firstMs: 200, maxMs: 10_000, jitter: narrowJitter(this.#env.random) }
    const delay = (failures: number): number =>
      Math.min(backoffMs(backoff, failures), this.#deadline?.leftMs ?? Infinity)
    const result = await retry(this.#env, { delay, isRetriable: this.#noteFailure }, action)
    this.#hasWorked = true
    return result
  }

  /** Returns whether to retry. */
  readonly #noteFailure = (error: unknown): boolean => {
    if (!this.#isRetriable(error)) return false
    this.#onFailure()
    if (this.#deadline?.isExpired === true) return false
    this.#quietLog.warn('a request to the object store failed; retrying', { reason: error.message })
    return true
  }

  #isRetriable(error: unknown): error is ObjectStoreError {
    if (!(error instanceof ObjectStoreError)) return false
    // Retry access errors if the store worked earlier, because credentials may be rotating or a permission briefly
    // revoked.
    return error.code === 'unavailable' || (error.code === 'refused' && this.#hasWorked)
  }
}
