// What one seed of the distance simulation does. Consecutive seeds take the scenarios in turn, and each round of them the next distance.

import type { Plan } from '../../cluster/plan.ts'
import type { SeedSpec } from '../../world/feature.ts'

export const DISTANCE_SCENARIOS = ['moves', 'failover', 'copy', 'narrow-copy', 'falling-behind'] as const
export type DistanceScenario = (typeof DISTANCE_SCENARIOS)[number]

const ROUND_TRIPS_MS = [150, 300, 0, 30, 80, 450] as const
const MIB = 1 << 20

export interface ForcedDistanceChoices {
  readonly distanceScenario?: DistanceScenario
  readonly roundTripMs?: number
}

export const distanceScenarioOf = ({ seed, needs }: SeedSpec): DistanceScenario =>
  needs.distanceScenario ?? DISTANCE_SCENARIOS[seed % DISTANCE_SCENARIOS.length]!

export const roundTripMsOf = ({ seed, needs }: SeedSpec): number =>
  needs.roundTripMs ?? ROUND_TRIPS_MS.at(Math.floor((seed - 1) / DISTANCE_SCENARIOS.length) % ROUND_TRIPS_MS.length)!

/** Removes the plan's random faults and small limits, which would blur the bounds. */
export const withOnlyDistance = (plan: Plan): Plan => ({
  ...plan,
  faults: [],
  victim: undefined,
  moves: false,
  lastLoss: false,
  tiering: undefined,
  encryption: 'accepted',
  syncSlowness: plan.syncSlowness.map(() => 4),
  segmentBytes: 8 * MIB,
  storage: { journalFileBytes: MIB, journalFirstFileBytes: MIB, tailCacheBytes: 4 * MIB },
})
