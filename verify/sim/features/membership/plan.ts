// What a seed of the membership simulation does: its scenario, its machines and its faults.

import type { Prng } from '../../../../src/env/sim/prng.ts'
import type { SeedOptions } from '../../runner/summary.ts'
import {
  planRelease,
  planWorkload,
  servesWorkloads,
  type WorkloadNeeds,
  type WorkloadPlan,
} from '../../cluster/aimed-plan.ts'

/** The nodes that found the cluster, and the machines that may join it. */
const MACHINES = {
  /** Partitions move among fixed nodes, with any replication factor. */
  reassign: { nodes: 4, spares: 0 },
  /** A single node grows to three, and then starts on an empty directory. */
  grow: { nodes: 1, spares: 2 },
  /** A node joins, and then a founder or the controller is removed. */
  replace: { nodes: 3, spares: 1 },
  /** A node joins, and a node that has died for good is removed. */
  'remove-dead': { nodes: 3, spares: 1 },
  /** A founder is down while three nodes join and the other founders are removed. */
  away: { nodes: 3, spares: 3 },
  /** A node joins and partitions move, while one founder's journal or disk is lost. */
  damage: { nodes: 3, spares: 1 },
  /** A node joins, and the balancer fills it. */
  balance: { nodes: 3, spares: 1 },
  /** One move without other faults, whose new replica dies at one of its steps. */
  'new-replica-dies': { nodes: 4, spares: 0 },
} as const
export type Scenario = keyof typeof MACHINES
export const SCENARIOS = Object.keys(MACHINES) as Scenario[]

/** The steps of a move. Each is reached on a node, which an aimed fault then strikes. */
export const MOVE_STEPS = [
  'learner created',
  'learner caught up',
  'joint epoch begun',
  'joint epoch accepted',
  'joint epoch committed',
  'final epoch begun',
  'final epoch accepted',
  'final epoch committed',
] as const
export type MoveStep = (typeof MOVE_STEPS)[number]

const DAMAGES_FROM = 4_000
/** A copy then takes up to a second, so that faults, compaction and cancellations meet it. */
const THROTTLE_CONFIGS = { 'chronik.reassignment.max.bytes.per.second': '40000' }
/** Markers go within a second, so that a replica that was down needs a log reset. */
const EAGER_CLEANER_CONFIGS = {
  'log.roll.ms': '200',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.delete.retention.ms': '0',
}
const BALANCER_CONFIGS = { 'chronik.balance.enable': 'true', 'chronik.balance.interval.ms': '1000' }

/** Consecutive seeds take the scenarios in turn. */
export const scenarioOf = ({ seed, bug }: SeedOptions): Scenario => bug?.scenario ?? SCENARIOS[seed % SCENARIOS.length]!

export function planMembership(chance: Prng, options: SeedOptions, needs: WorkloadNeeds): WorkloadPlan {
  const scenario = scenarioOf(options)
  const { nodes, spares } = MACHINES[scenario]
  const moments = options.bug?.steps ?? [...MOVE_STEPS, ...MOVE_STEPS, 'replica deleted', 'end', 'produce done']
  // The faults are drawn for a cluster even if it begins as a single node.
  const drawn = { ...options, nodes: Math.max(3, nodes), builds: 'one' } as const
  const base = planWorkload(chance, drawn, { ...needs, moments })
  const upgrade = planUpgrade(chance.split('upgrade'), nodes, options)
  const slowness = options.bug?.needs?.syncSlowness
  const common = {
    ...base,
    ...upgrade,
    nodes,
    spares,
    leisure: 3,
    syncSlowness: base.syncSlowness.map((drawn) => slowness ?? drawn),
  }
  const compactsEagerly = options.bug?.compactsEagerly ?? chance.split('cleaner').chance(0.25)
  const plan = withConfigs(compactsEagerly ? { ...common, leisure: 1 } : common, {
    ...(compactsEagerly ? EAGER_CLEANER_CONFIGS : {}),
    ...(chance.split('throttle').chance(0.3) ? THROTTLE_CONFIGS : {}),
  })
  if (scenario === 'new-replica-dies') return { ...plan, faults: [], aimed: [] }
  if (scenario === 'balance') return withConfigs(plan, BALANCER_CONFIGS)
  if (scenario !== 'damage') return plan
  const names = options.bug?.needs?.damages ?? [chance.pick(['journal-damage', 'new-disk'] as const)]
  const damages = names.map((name, i) => {
    return { name, index: DAMAGES_FROM + i, atMs: chance.between(50, plan.durationMs - 800) }
  })
  return { ...plan, faults: [...plan.faults, ...damages], victim: chance.between(1, nodes) }
}

function withConfigs(plan: WorkloadPlan, configs: Readonly<Record<string, string>>): WorkloadPlan {
  const { released = {}, today = {} } = plan.configs ?? {}
  const all = { ...today, ...configs }
  return { ...plan, configs: { released: servesWorkloads(plan.release) ? all : released, today: all } }
}

/**
 * Some clusters are formed by version 0.2.0, and change their members after a rolling upgrade. Others change them while some founders run
 * a later release.
 */
function planUpgrade(
  chance: Prng,
  nodes: number,
  options: SeedOptions,
): Pick<WorkloadPlan, 'builds' | 'release' | 'upgradeDelayMs'> {
  const { builds, bug } = options
  const wanted = bug === undefined ? builds : (bug.builds ?? 'one')
  const isUpgraded = wanted === undefined ? chance.chance(0.12) : wanted !== 'one'
  if (!isUpgraded) return { builds: undefined, release: undefined, upgradeDelayMs: undefined }
  const release = planRelease(chance, options)
  const released = servesWorkloads(release) ? chance.between(1, Math.max(1, nodes - 1)) : nodes
  return {
    builds: Array.from({ length: nodes }, (_, i) => (i < released ? 'released' : 'today')),
    release,
    upgradeDelayMs: chance.pick([0, 300]),
  }
}
