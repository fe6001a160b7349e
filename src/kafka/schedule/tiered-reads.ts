// Reads from tiered storage with a short timeout, for scheduled delivery. Each call of the search for an earlier copy
// waits only briefly, so that an object store that hangs holds up no other delivery. A slower read goes on in the
// background, and a retry gets its *late result*, so the search still advances.

import type { Offset } from '#foundation/base/brand.ts'
import type { Timer, Timers } from '#foundation/env/env.ts'
import type { LogReadResult, ReadRequest } from '#log/storage/store.ts'
import type { SearchTarget } from './ports.ts'

/** For all reads of one call. It is below the time after which the sender takes a partition for stalled. */
export const TIERED_WAIT_MS = 750
/**
 * The limits for a whole node. They are separate, because a search needs its seek's result until its read has ended.
 */
export const LATE_RESULTS_MAX = { seeks: 10_000, reads: 64 }

type Kind = keyof typeof LATE_RESULTS_MAX

/** The time that one call may spend waiting. It starts with the first wait. */
export class TieredWait {
  readonly #timers: Timers
  #timer: Timer | undefined
  #ended: Promise<undefined> | undefined

  constructor(timers: Timers) {
    this.#timers = timers
  }

  get ended(): Promise<undefined> {
    return (this.#ended ??= new Promise((resolve) => {
      this.#timer = this.#timers.after(TIERED_WAIT_MS, () => resolve(undefined))
    }))
  }

  cancel(): void {
    this.#timer?.cancel()
  }
}

export class TieredReads {
  /** The results that came too late for their call, oldest first. */
  readonly #lateResults = { seeks: new Map<string, unknown>(), reads: new Map<string, unknown>() }
  /**
   * By target: the last read that its call has left behind, until it ends. No other begins meanwhile, so they don't
   * pile up.
   */
  readonly #overdue = new Map<string, Promise<unknown>>()

  /** No record below the result has a timestamp of `sinceMs` or later. That stays true, because the log only grows. */
  seek(target: SearchTarget, wait: TieredWait, sinceMs: number, below: Offset): Promise<number> {
    // `whole` reads the target's log including its part in tiered storage.
    const seek = async (): Promise<number> => (await target.whole.seekTimestamp(sinceMs, below)) ?? below
    return this.#resultOf(target, wait, { kind: 'seeks', key: `${target.name} since ${sinceMs}` }, seek)
  }

  async read(target: SearchTarget, wait: TieredWait, request: ReadRequest): Promise<LogReadResult> {
    const key = `${target.name} from ${request.from}`
    const read = await this.#resultOf(target, wait, { kind: 'reads', key }, async (): Promise<LogReadResult> => {
      const pooled = await target.whole.read(request)
      // A late result may never be collected, so it must not hold the pool's buffers.
      const chunks = pooled.chunks.map((chunk) => new Uint8Array(chunk))
      pooled.release?.()
      return { chunks, bytes: pooled.bytes, next: pooled.next }
    })
    this.#lateResults.reads.delete(key)
    return read
  }

  async #resultOf<T>(
    { name }: SearchTarget,
    wait: TieredWait,
    { kind, key }: { readonly kind: Kind; readonly key: string },
    start: () => Promise<T>,
  ): Promise<T> {
    if (this.#lateResults[kind].has(key)) return this.#lateResults[kind].get(key) as T
    if (!this.#overdue.has(name)) {
      const work = start()
      const result = await Promise.race([work, wait.ended])
      if (result !== undefined) return result
      this.#overdue.set(name, work)
      void work
        // The tiered reader logs a failure, and the next attempt reads again.
        .then((late) => this.#keep(kind, key, late))
        .catch(() => undefined)
        .finally(() => this.#overdue.get(name) === work && this.#overdue.delete(name))
    }
    throw new Error(`tiered storage has not responded within ${TIERED_WAIT_MS} ms`)
  }

  #keep(kind: Kind, key: string, result: unknown): void {
    const results = this.#lateResults[kind].set(key, result)
    if (results.size > LATE_RESULTS_MAX[kind]) results.delete(results.keys().next().value!)
  }
}
