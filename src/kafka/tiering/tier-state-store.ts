// The interface through which uploaders read and change the tier states in the cluster metadata.

import type { LogId } from '#foundation/base/brand.ts'
import type { TierStateUpdate, TierState } from '#foundation/base/features/tier-state.ts'

/**
 * `done`: the change is committed, and `stateOf` reflects it on this node. `refused`: this call changed nothing and
 * never will. `unknown`: the change may have been committed, or may be later. Repeat the same change to find out.
 */
export type TierChangeOutcome = 'done' | 'refused' | 'unknown'

export interface TierStateStore {
  /** Returns the tier state as this node knows it. It may be stale, but never goes backward. */
  stateOf(log: LogId): TierState | undefined
  change(change: TierStateUpdate): Promise<TierChangeOutcome>
}
