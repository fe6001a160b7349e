// While the object store is away, one call after the other finds that out, after pauses that grow, instead of all partitions at once. The
// first one that works ends it.

import type { Clock, Random } from '../env/env.ts'
import { backoffMs, wideJitter } from '../env/retry.ts'
import type { TierPace } from './tier-pace.ts'

const PAUSE_MS_MIN = 1000

/** Half of it to all of it, so that not everybody comes back at once. */
export function pauseMs(
  failures: number,
  { outageMs }: Pick<TierPace, 'outageMs'>,
  random: Pick<Random, 'float'>,
): number {
  return backoffMs({ firstMs: PAUSE_MS_MIN, maxMs: outageMs, jitter: wideJitter(random) }, failures)
}

export class StoreOutage {
  readonly #env: { readonly clock: Clock; readonly random: Random }
  readonly #pace: Pick<TierPace, 'outageMs'>
  #failures = 0
  #untilMs = 0

  constructor(env: { readonly clock: Clock; readonly random: Random }, pace: Pick<TierPace, 'outageMs'>) {
    this.#env = env
    this.#pace = pace
  }

  get lasts(): boolean {
    return this.#failures > 0
  }

  /** Until somebody may try; 0: at once. */
  get waitMs(): number {
    return this.lasts ? Math.max(0, this.#untilMs - this.#env.clock.monotonicMs()) : 0
  }

  /** Those that were under way when it began count once. */
  failed(): void {
    if (this.waitMs > 0) return
    this.#failures++
    this.#untilMs = this.#env.clock.monotonicMs() + pauseMs(this.#failures, this.#pace, this.#env.random)
  }

  worked(): void {
    this.#failures = 0
  }
}
