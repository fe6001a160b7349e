// Decides, before anything runs, which features a seed has and what happens to its main cluster.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { TARGETED_FAULT_COUNTERS, makeTargetedFaultPlan } from '../cluster/aimed-plan.ts'
import { makePlan, type Plan, withConfigs } from '../cluster/plan.ts'
import { FEATURES, type Profile, PROFILES } from '../profiles.ts'
import type { Feature, SeedConstraints, SeedSpec } from '../world/feature.ts'
import type { SeedOptions } from './summary.ts'

export interface SeedPlan {
  readonly spec: SeedSpec
  readonly plan: Plan
  readonly features: readonly Feature[]
  /** The coverage counters that a long run must reach. */
  readonly counters: readonly string[]
}

type Selection = Pick<SeedOptions, 'mode' | 'features'>

/** The features that seeds of this selection may have. */
export function featuresOf({ mode, features }: Selection): readonly Feature[] {
  return features === undefined ? PROFILES[mode].features : FEATURES.filter(({ name }) => features.includes(name))
}

/** Whether nodes of a released build may run in seeds of this selection. */
export function allowsMixedVersions(selection: Selection): boolean {
  return featuresOf(selection).every(({ runsBesideRelease }) => runsBesideRelease)
}

function faultsOf(selection: Selection): Profile['faults'] {
  const { faults } = PROFILES[selection.mode]
  return faults === 'own' && !featuresOf(selection).every(({ isStandalone }) => isStandalone) ? 'aimed' : faults
}

export function planSeed(chance: Prng, options: SeedOptions): SeedPlan {
  const { seed, nodes, bug } = options
  const profile: Profile = PROFILES[options.mode]
  const isProfile = options.features === undefined
  const features = (isProfile ? profile.choose?.(seed, bug) : undefined) ?? featuresOf(options)
  const faults = faultsOf(options)
  const builds = !allowsMixedVersions(options) ? 'one' : bug === undefined ? options.builds : (bug.builds ?? 'one')
  const needs: SeedConstraints = Object.assign(
    {},
    profile.needs?.(seed),
    ...features.map((one) => one.needs),
    bug?.needs,
  )
  const spec = { seed, nodes, builds, needs }
  const focus = isProfile && profile.focus !== undefined ? [profile.focus] : features
  const counters = [
    ...focus.flatMap((one) => one.counters ?? []),
    ...(faults === 'aimed' ? TARGETED_FAULT_COUNTERS : []),
  ].filter((name) => profile.unreached?.includes(name) !== true)
  if (faults === 'own') return { spec, features, counters, plan: withoutCluster(chance) }

  const wanted = features.reduce((all, one) => ({ ...all, ...one.wants?.(spec) }), { nodes, builds })
  const moments = needs.moments ?? focus.flatMap((one) => one.moments ?? [])
  let plan =
    faults === 'aimed' ? makeTargetedFaultPlan(chance, wanted, needs, moments) : makePlan(chance, faults, wanted, needs)
  for (const feature of features) plan = withConfigs(plan, feature.configs?.(spec) ?? {})
  for (const feature of features) plan = feature.plan?.(plan, chance, spec) ?? plan
  return { spec, plan, features, counters }
}

function withoutCluster(chance: Prng): Plan {
  const plan = makePlan(chance, 'short', { nodes: 1 })
  return { ...plan, nodes: 0, durationMs: 0, faults: [], tiering: undefined }
}
