// Plans a short run with few faults. Most are "aimed": they fire when a client reaches a labelled step, such as sending a commit.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { planTiering, SLOW_TIERING_INTERVALS } from './bucket.ts'
import type { Build, BuildMix } from './builds.ts'
import {
  type TargetedFault,
  type ForcedPlanChoices,
  makePlan,
  type Plan,
  type AnyFaultName,
  type PlanOverrides,
} from './plan.ts'

/** The duration of the phase in which faults are injected while clients run. */
export const FAULT_PHASE_MS = 3_000

/** The coverage counters that must be nonzero after many seeds with aimed (client-triggered) faults. */
export const TARGETED_FAULT_COUNTERS = ['aimed faults', 'delayed requests', 'trims', 'installs', 'tiered segments']

const OF_ONE_NODE = ['kill', 'power-cut', 'cut-at-step', 'disk-stall', 'disk-full', 'reset', 'rolling-restart'] as const
const OF_A_CLUSTER = [
  ...(['kill-leader', 'kill-leader', 'depose-leader', 'depose-leader', 'pause-leader'] as const),
  ...(['node-one-way', 'node-reset', 'slow-node-link', 'flaky-link', 'long-down'] as const),
] as const
const UNAIMED = ['partition', 'kill-all', 'cut-all', 'rolling-restart', 'kill-in-catch-up'] as const
const AIMED_FROM = 3_000

export function makeTargetedFaultPlan(
  chance: Prng,
  wanted: PlanOverrides,
  conditions: ForcedPlanChoices,
  moments: readonly string[],
): Plan {
  const nodes = wanted.nodes ?? chance.pick([1, 3, 3, 3, 3, 3, 3])
  const isTiered = conditions.tiers ?? chance.chance(0.25)
  const base = makePlan(chance.split('base'), 'short', { nodes, builds: 'one' })
  const builds = planBuilds(chance.split('builds'), nodes, wanted.builds)
  const mainConfigs = {
    'offsets.topic.num.partitions': '1',
    // Sometimes roll segments quickly by time, because the offsets topic's large segments would otherwise never be compacted.
    'log.roll.ms': String(chance.pick([700, 60_000, 60_000])),
    'log.cleaner.backoff.ms': String(chance.pick([400, 1_000])),
    'log.cleaner.delete.retention.ms': String(chance.pick([0, 300, 60_000])),
    'log.retention.check.interval.ms': '500',
    'auto.create.topics.enable': 'false',
  }
  const tiering = planTiering(chance.split('tiering'))
  return {
    ...base,
    ...planFaults(chance.split('faults'), nodes, moments, conditions.faults),
    builds,
    needsLatestLevel: true,
    upgradeDelayMs: builds && chance.pick([0, 300]),
    durationMs: FAULT_PHASE_MS,
    segmentBytes: 4096,
    stopWaitMs: 0,
    victim: undefined,
    encryption: 'accepted',
    moves: false,
    lastLoss: false,
    lastCut: chance.chance(0.3),
    syncSlowness: base.syncSlowness.map((slowness) => Math.min(slowness, 20)),
    storage: {
      ...base.storage,
      journalFirstFileBytes: 64 * 1024,
      writebackBytes: 2048,
      idleWritebackMs: chance.pick([100, 300]),
    },
    tiering: isTiered ? { ...tiering, bounds: { ...tiering.bounds, pace: SLOW_TIERING_INTERVALS } } : undefined,
    mainConfigs,
    delayedShare: chance.pick([0, 0.02, 0.06]),
  }
}

function planBuilds(chance: Prng, nodes: number, wanted: BuildMix | undefined): Build[] | undefined {
  const isMixed = wanted === undefined ? chance.chance(0.12) : wanted !== 'one'
  if (nodes === 1 || !isMixed) return undefined
  const released = chance.between(1, nodes)
  const first = chance.below(nodes)
  return Array.from({ length: nodes }, (_, i) => ((first + i) % nodes < released ? 'released' : 'today'))
}

/** Plans only a few faults, so that the cluster is usually serving requests when a fault hits. */
function planFaults(
  chance: Prng,
  nodes: number,
  moments: readonly string[],
  only: readonly AnyFaultName[] | undefined,
): Pick<Plan, 'faults' | 'aimed'> {
  const names: readonly TargetedFault['name'][] =
    only ?? (nodes === 1 ? OF_ONE_NODE : [...OF_ONE_NODE, ...OF_A_CLUSTER, 'drain', 'drain', 'drain'])
  const atMs = (): number => chance.between(150, FAULT_PHASE_MS - 400)
  const aimed = Array.from({ length: chance.between(2, 5) }, (_, i) => ({
    index: AIMED_FROM + i,
    name: chance.pick(names),
    atMs: atMs(),
    moment: moments.length === 0 ? '' : chance.pick(moments),
    lagMs: chance.float() * chance.pick([1, 4, 12]),
  }))
  const unaimed: readonly AnyFaultName[] = nodes === 1 ? ['crash-loop'] : UNAIMED
  const faults = [
    ...(chance.chance(0.4) ? [chance.pick(unaimed)] : []),
    ...(chance.chance(0.5) ? [chance.pick(['client-crash', 'one-way', 'slow-link'] as const)] : []),
  ].map((name, index) => ({ index, name, atMs: atMs() }))
  if (moments.length > 0) return { faults, aimed }
  // No feature defines a trigger for aimed faults, so inject them at fixed times instead.
  const timed = aimed.flatMap(({ index, name, atMs }) => (name === 'drain' ? [] : [{ index, name, atMs }]))
  return { faults: [...faults, ...timed], aimed: [] }
}
