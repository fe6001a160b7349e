// The interface of a plug-in. A feature contributes configs, clients, faults, invariants, final checks and planted bugs to a seed.

import type { NewTopic } from '../../../src/client/admin/topics.ts'
import type { Prng } from '../../../src/env/sim/prng.ts'
import type { BuildCount } from '../cluster/builds.ts'
import type { Conditions, Plan, Wanted } from '../cluster/plan.ts'
import type { LinkConditions } from '../features/link/plan.ts'
import type { MembershipConditions } from '../features/membership/plan.ts'
import type { OperatorConditions } from '../features/operators/plan.ts'
import type { Bug } from './bug.ts'
import type { World } from './world.ts'

/** What a profile, a feature or a planted bug fixes, instead of leaving it to the seed. */
export type Needs = Conditions & LinkConditions & MembershipConditions & OperatorConditions

/** What the plans of a seed are drawn from. */
export interface SeedSpec {
  readonly seed: number
  readonly nodes: number | undefined
  readonly builds: BuildCount | undefined
  readonly needs: Needs
}

export interface Feature {
  readonly name: string
  readonly bugs: readonly Bug[]
  /** Coverage counters. A long run fails if one stays at zero. */
  readonly counters?: readonly string[]
  /** The moments that its clients reach (`World.reach`), at which faults can be aimed. A repeated one is drawn more often. */
  readonly moments?: readonly string[]
  /** The released builds that it can run beside: all, or those that the aimed plan draws. By default none. */
  readonly releases?: 'all' | 'recent'
  /** It also runs without the main cluster, on clusters of its own. */
  readonly isStandalone?: true
  readonly needs?: Needs
  /** Broker configs of the main cluster. */
  configs?(spec: SeedSpec): Readonly<Record<string, string>>
  /** The cluster for which the profile's plan is drawn, if `plan` then decides its nodes and builds. */
  wants?(spec: SeedSpec): Wanted
  /** Changes the main cluster's plan, for example to add faults. `chance` has drawn the plan so far. */
  plan?(plan: Plan, chance: Prng, spec: SeedSpec): Plan
  /** Called before any node starts, so it can install invariants (`World.instrument`). */
  create(world: World): FeatureRun
}

/**
 * One feature in one seed. The runner calls each hook on every feature before it goes on to the next hook, in the order below. A finding
 * ends the seed. From `heal` on, features take turns, and each lets virtual time pass itself (`World.stage`).
 */
export interface FeatureRun {
  /** The runner creates these in the main cluster, and other features use them: the link copies them, for example. */
  readonly topics?: readonly FeatureTopic[]
  /** Groups with offsets in those topics. */
  readonly groups?: readonly FeatureGroup[]
  /** Its checker needs a complete history, so a finding does not end the seed. */
  readonly runsToEnd?: true
  /** Runs once the topics exist. */
  setUp?(): Promise<unknown>
  /** Starts the clients. The cluster may still run a released build. */
  start?(): void
  /** Starts its own faults. The timeline lasts at least until a returned promise resolves. */
  disturb?(): Promise<unknown> | void
  /** The main cluster's faults have ended; ends its own. */
  heal?(): Promise<unknown>
  /** Requires that its clients make progress again. */
  recover?(): Promise<unknown>
  /** The phase is `ending`: waits for its clients, and checks what they saw. */
  check?(): Promise<unknown>
  /** Checks what must hold after every feature has finished. */
  audit?(): Promise<unknown>
}

export interface FeatureTopic extends NewTopic {
  /** All its values come from `builderOf`, so the registry feature may turn on schema id validation. */
  readonly hasSchema?: true
}

export interface FeatureGroup {
  readonly name: string
  readonly kind: 'consumer' | 'share'
}
