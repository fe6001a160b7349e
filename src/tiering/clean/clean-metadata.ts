// What the cluster's metadata says of the bucket, as those need to know it who clean it.

import type { LogId } from '../../base/brand.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { KnownTopics } from './orphans.ts'
import type { TierRegister } from '../tier-register.ts'

export interface TierMetadata extends Pick<TierRegister, 'change'>, KnownTopics {
  /** As applied on this node, with those of deleted topics whose objects may still be there. */
  readonly tiers: ReadonlyMap<LogId, TierState>
}
