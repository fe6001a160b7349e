// What a seed does to the members of the main cluster: its scenario, its machines and its faults.

import type { Prng } from '#foundation/env/sim/prng.ts'
import type { BuildMix } from '../../cluster/builds.ts'
import { type Plan, type PlanOverrides, withConfigs } from '../../cluster/plan.ts'
import { isDamageFault } from '../../faults/injector.ts'
import type { SeedSpec } from '../../world/feature.ts'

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
  /** A node joins, and the balancer moves replicas onto it. */
  balance: { nodes: 3, spares: 1 },
  /** One move without other faults, whose new replica dies at one of its steps. */
  'new-replica-dies': { nodes: 4, spares: 0 },
} as const
export type Scenario = keyof typeof MACHINES
export const SCENARIOS = Object.keys(MACHINES) as Scenario[]

/** The steps of a reassignment. An aimed fault can hit the node on which a step is reached. */
export const REASSIGNMENT_STEP_NAMES = [
  'learner created',
  'learner caught up',
  'joint epoch begun',
  'joint epoch accepted',
  'joint epoch committed',
  'final epoch begun',
  'final epoch accepted',
  'final epoch committed',
] as const
export type ReassignmentStepName = (typeof REASSIGNMENT_STEP_NAMES)[number]

const DAMAGES_FROM = 4_000
/** With this throttle a copy takes up to a second, so that it overlaps with faults, compaction and cancellations. */
const THROTTLE_CONFIGS = { 'chronik.reassignment.max.bytes.per.second': '40000' }
/** Markers are compacted away within a second, so that a replica that was down needs a log reset. */
const EAGER_CLEANER_CONFIGS = {
  'log.roll.ms': '200',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.delete.retention.ms': '0',
}
const BALANCER_CONFIGS = { 'chronik.balance.enable': 'true', 'chronik.balance.interval.ms': '1000' }

export interface ForcedMembershipChoices {
  readonly scenario?: Scenario
  /** Markers are compacted away within a second. */
  readonly compactsEagerly?: true
}

/** Consecutive seeds take the scenarios in turn. */
export const scenarioOf = ({ seed, needs }: SeedSpec): Scenario => needs.scenario ?? SCENARIOS[seed % SCENARIOS.length]!

/** Plans faults for at least three nodes, even if the scenario starts with a single node. */
export const planOverridesFor = (spec: SeedSpec): PlanOverrides => ({
  nodes: Math.max(3, MACHINES[scenarioOf(spec)].nodes),
  builds: 'one',
})

export function planMembership(base: Plan, chance: Prng, spec: SeedSpec): Plan {
  const { needs } = spec
  const scenario = scenarioOf(spec)
  const { nodes, spares } = MACHINES[scenario]
  const compactsEagerly = needs.compactsEagerly ?? chance.split('cleaner').chance(0.25)
  const plan = withConfigs(
    {
      ...base,
      ...planUpgrade(chance.split('upgrade'), nodes, spec.builds),
      nodes,
      spares,
      leisure: compactsEagerly ? 1 : 3,
      syncSlowness: base.syncSlowness.map((drawn) => needs.syncSlowness ?? drawn),
      // Most scenarios leave partitions with a single replica, so only the scenario `damage` may destroy data.
      faults: base.faults.filter(({ name }) => !isDamageFault(name)),
      lastLoss: false,
    },
    {
      ...(compactsEagerly ? EAGER_CLEANER_CONFIGS : {}),
      ...(chance.split('throttle').chance(0.3) ? THROTTLE_CONFIGS : {}),
    },
  )
  if (scenario === 'new-replica-dies') return { ...plan, faults: [], aimed: [] }
  if (scenario === 'balance') return withConfigs(plan, BALANCER_CONFIGS)
  if (scenario !== 'damage') return plan
  const names = needs.damages ?? [chance.pick(['journal-damage', 'new-disk'] as const)]
  const damages = names.map((name, i) => {
    return { name, index: DAMAGES_FROM + i, atMs: chance.between(50, plan.durationMs - 800) }
  })
  return { ...plan, faults: [...plan.faults, ...damages], victim: chance.between(1, nodes) }
}

/** Some clusters change their members while some founders run the last release. */
function planUpgrade(chance: Prng, nodes: number, wanted: BuildMix | undefined): Partial<Plan> {
  const isUpgraded = wanted === undefined ? chance.chance(0.12) : wanted !== 'one'
  if (!isUpgraded) return {}
  const released = chance.between(1, Math.max(1, nodes - 1))
  return {
    builds: Array.from({ length: nodes }, (_, i) => (i < released ? 'released' : 'today')),
    upgradeDelayMs: chance.pick([0, 300]),
  }
}
