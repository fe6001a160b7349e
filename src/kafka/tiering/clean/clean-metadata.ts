// The view of the cluster metadata that the tiered storage cleanup needs.

import type { LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { KnownTopics } from './orphans.ts'
import type { TierStateStore } from '../tier-state-store.ts'

export interface TierMetadata extends Pick<TierStateStore, 'change'>, KnownTopics {
  /** The tier states as applied on this node, including those of deleted topics whose objects may still exist. */
  readonly tiers: ReadonlyMap<LogId, TierState>
}
