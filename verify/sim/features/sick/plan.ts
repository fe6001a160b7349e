// What one seed of the sick-node simulation does. Consecutive seeds take the scenarios in turn, so that a few seeds cover them all.

import { type Sickness, SICKNESSES } from '../../../../src/env/sickness.ts'
import type { Prng } from '../../../../src/env/sim/prng.ts'
import type { Plan } from '../../cluster/plan.ts'
import type { SeedSpec } from '../../world/feature.ts'

export const SICK_SCENARIOS = [
  ...SICKNESSES,
  /** No fault at all. */
  'healthy',
  /** Every node has the same sickness. */
  'all-slow',
  /** One node after the other gets sick, until a majority is. */
  'majority-sick',
  /** Reads fail on every node for ten seconds. */
  'shared-read-errors',
  /** No node is sick, but the coordinators move more often than sessions and transactions time out. */
  'moving-coordinators',
  /** No node is sick, but one has been down, and fills its links while it catches up. */
  'catching-up',
] as const

export type SickScenario = (typeof SICK_SCENARIOS)[number]

export interface ForcedSickChoices {
  readonly sickScenario?: SickScenario
}

export const sickScenarioOf = ({ seed, needs }: SeedSpec): SickScenario =>
  needs.sickScenario ?? SICK_SCENARIOS[seed % SICK_SCENARIOS.length]!

export const isSickness = (scenario: SickScenario): scenario is Sickness => SICKNESSES.some((one) => one === scenario)

export const clusterSizeOf = ({ seed }: SeedSpec): number => (seed % 5 === 0 ? 5 : 3)

const KIB = 1024

/** Removes the plan's random faults, which would blur the bounds, and gives all nodes equal disks. */
export function withoutOtherFaults(plan: Plan, chance: Prng, spec: SeedSpec): Plan {
  // The rare long fsyncs of a slow disk would decide the p99 once a majority has no follower to spare.
  const slowness = isSickness(sickScenarioOf(spec)) ? 1 : chance.split('sick disks').pick([1, 10, 60])
  return {
    ...plan,
    faults: [],
    aimed: [],
    victim: undefined,
    moves: false,
    lastLoss: false,
    tiering: undefined,
    // The scenarios take longer, and extend the fault phase themselves.
    durationMs: 30_000,
    syncSlowness: plan.syncSlowness.map(() => slowness),
    segmentBytes: Math.max(plan.segmentBytes, 128 * KIB),
    compactionMs: 2_000,
    // Old records must be read from the disk.
    storage: { ...plan.storage, tailCacheBytes: 32 * KIB, writebackBytes: 64 * KIB, idleWritebackMs: 2_000 },
  }
}
