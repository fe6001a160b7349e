// The interface of a plug-in. A feature contributes configs, clients, faults, invariants, final checks and planted bugs to a seed.

import type { NewTopic } from '#clients/client/admin/topics.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { BuildMix } from '../cluster/builds.ts'
import type { ForcedPlanChoices, Plan, PlanOverrides } from '../cluster/plan.ts'
import type { ForcedBackupChoices } from '../features/backup/continuous-backup.ts'
import type { ForcedCellChoices } from '../features/cells/feature.ts'
import type { ForcedConsumerChoices } from '../features/consumers/feed.ts'
import type { ForcedDistanceChoices } from '../features/distance/plan.ts'
import type { ForcedIcebergChoices, ForcedSuccessionChoices } from '../features/iceberg/plan.ts'
import type { ForcedKeyOrderChoices } from '../features/key-order/feature.ts'
import type { ForcedKeyChoices } from '../features/keys/feature.ts'
import type { ForcedLinkChoices } from '../features/link/plan.ts'
import type { ForcedMembershipChoices } from '../features/membership/plan.ts'
import type { ForcedOperatorChoices } from '../features/operators/plan.ts'
import type { ForcedPositionChoices } from '../features/positions/plan.ts'
import type { ForcedReaderChoices } from '../features/readers/plan.ts'
import type { ForcedProducerChoices } from '../features/replication/clients/short-lived-producers.ts'
import type { ForcedScheduleChoices } from '../features/schedules/clients.ts'
import type { ForcedScrubChoices } from '../features/scrub/feature.ts'
import type { ForcedSickChoices } from '../features/sick/plan.ts'
import type { ForcedTransferChoices } from '../features/transfers/pipeline.ts'
import type { Bug } from './bug.ts'
import type { World } from './world.ts'
import type { ForcedRollbackChoices } from '../features/rollback/plan.ts'

/** The choices that a profile, a feature or a planted bug fixes, instead of leaving them to the seed. */
export type SeedConstraints = ForcedPlanChoices &
  ForcedBackupChoices &
  ForcedCellChoices &
  ForcedConsumerChoices &
  ForcedDistanceChoices &
  ForcedKeyChoices &
  ForcedKeyOrderChoices &
  ForcedLinkChoices &
  ForcedMembershipChoices &
  ForcedOperatorChoices &
  ForcedPositionChoices &
  ForcedProducerChoices &
  ForcedReaderChoices &
  ForcedRollbackChoices &
  ForcedScheduleChoices &
  ForcedScrubChoices &
  ForcedSickChoices &
  ForcedIcebergChoices &
  ForcedSuccessionChoices &
  ForcedTransferChoices

/** The inputs from which a seed's plans are drawn. */
export interface SeedSpec {
  readonly seed: number
  readonly nodes: number | undefined
  readonly builds: BuildMix | undefined
  readonly needs: SeedConstraints
}

export interface Feature {
  readonly name: string
  readonly bugs: readonly Bug[]
  /** Coverage counters. A long run fails if one stays at zero. */
  readonly counters?: readonly string[]
  /** The labelled client steps (`World.reach`) that can trigger faults. Repeating a label makes it more likely to be chosen. */
  readonly moments?: readonly string[]
  /** Set if some nodes may run the last release. */
  readonly runsBesideRelease?: true
  /** Set if the feature can also run without the main cluster, on its own clusters. */
  readonly isStandalone?: true
  readonly needs?: SeedConstraints
  /** Broker configs of the main cluster. */
  configs?(spec: SeedSpec): Readonly<Record<string, string>>
  /** Overrides the node count and builds used to draw the initial plan. The feature's `plan` hook can then set the real ones. */
  wants?(spec: SeedSpec): PlanOverrides
  /** Adjusts the main cluster's plan, for example to add faults. `chance` is the random generator that produced the plan. */
  plan?(plan: Plan, chance: Prng, spec: SeedSpec): Plan
  /** Called before any node starts, so it can install invariants (`World.instrument`). */
  create(world: World): FeatureHooks
}

/**
 * The hooks of one feature during one seed. The runner calls each hook on all features before the next hook, in the order below, and
 * stops at the first problem. From `heal` on, features run one at a time and advance simulated time themselves (`World.stage`).
 */
export interface FeatureHooks {
  /** The feature's topics. The runner creates them in the main cluster, where other features, such as the link, may use them too. */
  readonly topics?: readonly FeatureTopic[]
  /** The feature's groups that have offsets in `topics`. */
  readonly groups?: readonly FeatureGroup[]
  /** Set if the feature's checker needs a complete history, so that a finding does not end the seed. */
  readonly runsToEnd?: true
  /** Set if the feature calls `requireQuiet` itself. Otherwise the runner does so, after `audit`. */
  readonly checksQuiet?: true
  /** Runs once the topics exist. */
  setUp?(): Promise<unknown>
  /** Starts the clients. The cluster may still run a released build. */
  start?(): void
  /** Starts the feature's own faults. The fault phase lasts at least until a returned promise resolves. */
  disturb?(): Promise<unknown> | void
  /** Ends the feature's own faults, after those of the main cluster have ended. */
  heal?(): Promise<unknown>
  /** Checks that the feature's clients make progress again. */
  recover?(): Promise<unknown>
  /** Waits for the feature's clients and checks what they saw. The phase is `ending` by then. */
  check?(): Promise<unknown> | void
  /** Checks what must hold after every feature has finished. */
  audit?(): Promise<unknown>
}

export interface FeatureTopic extends NewTopic {
  /**
   * Set if all of the topic's values are built by `createBatchBuilder`, so that the registry feature may enable schema id validation on it.
   */
  readonly hasSchema?: true
  /** Set if scheduled delivery appends to the topic in any cluster where it is writable. */
  readonly isScheduled?: true
}

export interface FeatureGroup {
  readonly name: string
  readonly kind: 'consumer' | 'share'
}
