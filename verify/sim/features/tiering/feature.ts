// Checks tiered storage in the main cluster, if the seed has an object store. No replica may delete local data that was not uploaded,
// and no orphaned object may remain.

import { planStoreFaults } from '../../faults/store-faults.ts'
import type { TieringInvariantChecker } from '../../invariants/tiered-storage.ts'
import type { Feature } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { TIER_BUGS } from './bugs.ts'
import { requireListRestored, requireLossNoticed, requireNoAlarm } from './lost-objects.ts'

const CHECK_MS = 250
/** Once nobody writes, an orphaned object must be deleted within this time. */
const ORPHAN_MS_MAX = 40_000
/** The time limit for cleanup. It is generous, because expired segments are deleted only a few at a time. */
const CLEANUP_MS_MAX = 600_000

export const tiering: Feature = {
  name: 'tiering',
  bugs: TIER_BUGS,
  runsBesideRelease: true,
  plan(plan, chance) {
    // Add object store faults only to plans with aimed faults. Random plans already include them.
    if (plan.aimed.length === 0 || plan.tiering === undefined || chance.split('has store faults').chance(0.5))
      return plan
    return { ...plan, faults: [...plan.faults, ...planStoreFaults(chance.split('store'), plan.durationMs)] }
  },
  create(world) {
    const { tiers, isAlive } = world.cluster
    if (tiers === undefined) return {}
    let isWatching = true
    const watch = (): void => {
      if (!isWatching) return
      tiers.check(isAlive)
      requireNoAlarm(world)
      world.simulation.after(CHECK_MS, watch)
    }
    return {
      start: watch,
      async check() {
        await requireNoOrphans(world, tiers)
        // Stop checking before the final audit, which may wipe disks and lose the metadata that the check relies on.
        isWatching = false
        await requireLossNoticed(world, tiers)
        await requireListRestored(world, tiers)
      },
    }
  },
}

/** Checks that old leaders, deleted topics and failed uploads leave no orphaned objects. */
async function requireNoOrphans(world: World, tiers: TieringInvariantChecker): Promise<void> {
  let orphanedSinceMs = new Map<string, number>()
  let nextMs = 0
  const until = (): boolean => {
    const { nowMs } = world
    if (nowMs < nextMs) return false
    nextMs = nowMs + CHECK_MS
    orphanedSinceMs = new Map([...tiers.orphans()].map((name) => [name, orphanedSinceMs.get(name) ?? nowMs]))
    return orphanedSinceMs.size === 0 || [...orphanedSinceMs.values()].some((ms) => nowMs - ms >= ORPHAN_MS_MAX)
  }
  await world.simulation.run({ until, untilMs: world.nowMs + CLEANUP_MS_MAX })
  for (const [name, sinceMs] of orphanedSinceMs) {
    const text = `${name} has been orphaned for ${Math.round(world.nowMs - sinceMs)} ms, and nobody writes`
    world.report({ name: 'bucket-untidy', where: 'the bucket', text })
  }
}
