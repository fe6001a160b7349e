// The cluster and the faults of a seed that runs one workload: short, and with most faults aimed at the moments that matter to it.

import type { Prng } from '../../../src/env/sim/prng.ts'
import { Level } from '../../../src/base/format-level.ts'
import { findRelease, LATEST_RELEASE, type Release, RELEASE_0_2 } from '../../../harness/released/releases.ts'
import { planTiering } from './bucket.ts'
import type { Build } from './builds.ts'
import { TIER_PACE } from '../features/operators/plan.ts'
import { makePlan, type Plan, type SomeFaultName } from './plan.ts'
import type { SeedOptions } from '../runner/summary.ts'

/** How long faults and clients work against each other. */
export const TIMELINE_MS = 3_000

/** A fault that waits, from `atMs` on, for a client to reach `moment`, and then strikes the node that the client is talking to. */
export interface AimedFault {
  readonly index: number
  /** `drain` moves the node's leaderships away in good order. */
  readonly name: SomeFaultName | 'drain'
  readonly atMs: number
  readonly moment: string
  /** From the moment to the strike. A replicated write takes about 2 ms. */
  readonly lagMs: number
}

export interface WorkloadPlan extends Plan {
  readonly aimed: readonly AimedFault[]
  /** The share of requests that are held back and arrive after their sender has given up. */
  readonly delayedShare: number
}

export interface WorkloadNeeds {
  readonly moments: readonly string[]
  /** Broker configs that version 0.2.0 does not have. */
  readonly configs: Readonly<Record<string, string>>
}

const OF_ONE_NODE = ['kill', 'power-cut', 'cut-at-step', 'disk-stall', 'disk-full', 'reset', 'rolling-restart'] as const
const OF_A_CLUSTER = [
  ...(['kill-leader', 'kill-leader', 'depose-leader', 'depose-leader', 'pause-leader'] as const),
  ...(['node-one-way', 'node-reset', 'slow-node-link', 'flaky-link', 'long-down'] as const),
] as const
const UNAIMED = ['partition', 'kill-all', 'cut-all', 'rolling-restart', 'kill-in-catch-up'] as const
const AIMED_FROM = 3_000

export function planWorkload(chance: Prng, options: SeedOptions, needs: WorkloadNeeds): WorkloadPlan {
  const nodes = options.nodes ?? chance.pick([1, 3, 3, 3, 3, 3, 3])
  const isTiered = options.bug?.needs?.tiers ?? chance.chance(0.25)
  const base = makePlan(chance.split('base'), 'short', { nodes, builds: 'one' })
  const builds = planBuilds(chance.split('builds'), nodes, options)
  const release = builds && planRelease(chance, options)
  const common = {
    'offsets.topic.num.partitions': '1',
    // The offsets topic has large segments, and is compacted only when they roll by time.
    'log.roll.ms': String(chance.pick([700, 60_000, 60_000])),
    'log.cleaner.backoff.ms': String(chance.pick([400, 1_000])),
    'log.cleaner.delete.retention.ms': String(chance.pick([0, 300, 60_000])),
    'log.retention.check.interval.ms': '500',
    'auto.create.topics.enable': 'false',
  }
  const today = { ...common, ...needs.configs }
  const tiering = planTiering(chance.split('tiering'))
  return {
    ...base,
    ...planFaults(chance.split('faults'), nodes, needs.moments, options.bug?.needs?.faults),
    builds,
    release,
    upgradeDelayMs: builds && chance.pick([0, 300]),
    durationMs: TIMELINE_MS,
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
    tiering: isTiered ? { ...tiering, bounds: { ...tiering.bounds, pace: TIER_PACE } } : undefined,
    configs: { released: servesWorkloads(release) ? today : common, today },
    delayedShare: chance.pick([0, 0.02, 0.06]),
  }
}

/** Whether the release has every feature that these workloads use, so that its nodes can stay in the cluster during the faults. */
export function servesWorkloads(release: Release | undefined): boolean {
  return release !== undefined && release.level >= Level.MEMBERSHIP
}

/** Throws for version 0.1.0, which lacks configs that every workload sets. */
export function planRelease(chance: Prng, { builds, bug }: SeedOptions): Release {
  const releases: readonly Release[] = [RELEASE_0_2, LATEST_RELEASE]
  const wanted = findRelease((bug === undefined ? builds : bug.builds) ?? '')
  if (wanted === undefined) return chance.split('release').pick(releases)
  if (releases.includes(wanted)) return wanted
  const versions = releases.map(({ version }) => version).join(' or ')
  throw new Error(`this mode runs beside ${versions}, not ${wanted.version}`)
}

function planBuilds(chance: Prng, nodes: number, { builds, bug }: SeedOptions): Build[] | undefined {
  const wanted = bug === undefined ? builds : (bug.builds ?? 'one')
  const isMixed = wanted === undefined ? chance.chance(0.12) : wanted !== 'one'
  if (nodes === 1 || !isMixed) return undefined
  const released = chance.between(1, nodes)
  const first = chance.below(nodes)
  return Array.from({ length: nodes }, (_, i) => ((first + i) % nodes < released ? 'released' : 'today'))
}

/** Few enough that the cluster serves most of the time: a fault that finds no work in progress tests nothing. */
function planFaults(
  chance: Prng,
  nodes: number,
  moments: readonly string[],
  only: readonly SomeFaultName[] | undefined,
): Pick<WorkloadPlan, 'faults' | 'aimed'> {
  const names: readonly AimedFault['name'][] =
    only ?? (nodes === 1 ? OF_ONE_NODE : [...OF_ONE_NODE, ...OF_A_CLUSTER, 'drain', 'drain', 'drain'])
  const atMs = (): number => chance.between(150, TIMELINE_MS - 400)
  const aimed = Array.from({ length: chance.between(2, 5) }, (_, i) => ({
    index: AIMED_FROM + i,
    name: chance.pick(names),
    atMs: atMs(),
    moment: chance.pick(moments),
    lagMs: chance.float() * chance.pick([1, 4, 12]),
  }))
  const unaimed: readonly SomeFaultName[] = nodes === 1 ? ['crash-loop'] : UNAIMED
  const faults = [
    ...(chance.chance(0.4) ? [chance.pick(unaimed)] : []),
    ...(chance.chance(0.5) ? [chance.pick(['client-crash', 'one-way', 'slow-link'] as const)] : []),
  ].map((name, index) => ({ index, name, atMs: atMs() }))
  return { faults, aimed }
}
