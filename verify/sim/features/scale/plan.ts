// What one seed of the scale simulation does. It has a few hundred partitions, each of which costs the CPU time of many.

import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Plan } from '../../cluster/plan.ts'
import type { SeedSpec } from '../../world/feature.ts'

/** The number of partitions that the simulated ones stand for. */
export const MODELLED_PARTITIONS = 49_000
export const PARTITIONS_PER_TOPIC = 10
const SIMULATED_PARTITIONS = [300, 200, 400] as const

const MIB = 1024 * 1024

export const partitionsOf = ({ seed }: SeedSpec): number => SIMULATED_PARTITIONS[seed % SIMULATED_PARTITIONS.length]!

/** The number of modelled partitions for each simulated one. */
export const weightOf = (spec: SeedSpec): number => MODELLED_PARTITIONS / partitionsOf(spec)

/** Replaces the plan's random faults and small limits by production defaults. */
export function withDefaults(plan: Plan, chance: Prng): Plan {
  const slowness = chance.split('scale disks').pick([1, 4, 20])
  return {
    ...plan,
    faults: [],
    victim: undefined,
    moves: false,
    tiering: undefined,
    encryption: 'accepted',
    stopWaitMs: chance.split('scale stops').pick([0, 60_000]),
    syncSlowness: plan.syncSlowness.map(() => slowness),
    segmentBytes: 1024 * MIB,
    metadataSnapshotRecords: 50_000,
    compactionMs: 15_000,
    // A smaller journal fills, and causes checkpoints, about as often as that of the modelled cluster.
    storage: { journalFileBytes: MIB / 4, journalFirstFileBytes: MIB / 4, journalBytesMax: 8 * MIB },
    mainConfigs: { 'log.retention.check.interval.ms': '300000' },
  }
}
