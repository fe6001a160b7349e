// How many records of a share partition may wait for a retry without holding up new ones.

import type { MemoryBudget } from '../../base/memory-budget.ts'
import type { Clock } from '../../env/env.ts'

/** Bounds a snapshot of the state at a few megabytes. */
export const WAITING_RETRIES_MAX = 250_000
const CHECK_INTERVAL_MS = 250

/** Returns a function for the current limit, which is 0 while the node's memory for share state is full. */
export function openRetryLimit(clock: Clock, memory: Pick<MemoryBudget, 'usage' | 'limitOf'>): () => number {
  let [checkedMs, limit] = [-Infinity, 0]
  return () => {
    if (clock.monotonicMs() - checkedMs < CHECK_INTERVAL_MS) return limit
    checkedMs = clock.monotonicMs()
    const isFull = (memory.usage().get('shareState') ?? 0) >= memory.limitOf('shareState')
    return (limit = isFull ? 0 : WAITING_RETRIES_MAX)
  }
}
