// An era is a range of one million leader epochs. When an operator accepts data loss (decision 0023), the highest epoch used so far
// may be unknown. To avoid reusing an epoch, the log then jumps to the next era. In practice, ordinary elections never reach the next
// era, because that would take a million of them.

import { asLeaderEpoch, type LeaderEpoch } from './brand.ts'

const EPOCHS_PER_ERA = 1_000_000

/** Returns the zero-based era of an epoch, which is the number of times that data loss was accepted. */
export function epochEraOf(epoch: LeaderEpoch): number {
  return Math.max(0, Math.floor(epoch / EPOCHS_PER_ERA))
}

/** Returns the first epoch of the next era. That epoch has no leader; the era's first leader gets the following one. */
export function firstEpochOfNextEra(epoch: LeaderEpoch): LeaderEpoch {
  return asLeaderEpoch((epochEraOf(epoch) + 1) * EPOCHS_PER_ERA)
}
