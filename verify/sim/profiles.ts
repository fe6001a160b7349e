// The features of the simulation, and the profiles that `--mode` names. A profile is a list of features and a kind of fault plan.

import { Prng } from '#foundation/env/sim/prng.ts'
import { shuffled } from './faults/cluster-faults.ts'
import { backup } from './features/backup/feature.ts'
import { compaction } from './features/compaction/feature.ts'
import { consumers } from './features/consumers/feature.ts'
import { distance } from './features/distance/feature.ts'
import { expiry } from './features/expiry/feature.ts'
import { iceberg, icebergTakeover } from './features/iceberg/feature.ts'
import { jobControls } from './features/job-controls/feature.ts'
import { jobIds } from './features/job-ids/feature.ts'
import { jobResults } from './features/job-results/feature.ts'
import { jobs } from './features/jobs/feature.ts'
import { keyOrder } from './features/key-order/feature.ts'
import { keys } from './features/keys/feature.ts'
import { limits } from './features/limits/feature.ts'
import { link } from './features/link/feature.ts'
import { membership } from './features/membership/feature.ts'
import { operators } from './features/operators/feature.ts'
import { positions } from './features/positions/feature.ts'
import { payloads } from './features/payloads/feature.ts'
import { queues } from './features/queues/feature.ts'
import { racks } from './features/racks/feature.ts'
import { readers } from './features/readers/feature.ts'
import { registry } from './features/registry/feature.ts'
import { replication } from './features/replication/feature.ts'
import { responses } from './features/responses/feature.ts'
import { rollback } from './features/rollback/feature.ts'
import { scale } from './features/scale/feature.ts'
import { schedules } from './features/schedules/feature.ts'
import { scrub } from './features/scrub/feature.ts'
import { cells } from './features/cells/feature.ts'
import { shards } from './features/shards/feature.ts'
import { sick } from './features/sick/feature.ts'
import { streams } from './features/streams/feature.ts'
import { tiering } from './features/tiering/feature.ts'
import { transactions } from './features/transactions/feature.ts'
import { transfers } from './features/transfers/feature.ts'
import { uniqueJobs } from './features/unique-jobs/feature.ts'
import { validation } from './features/validation/feature.ts'
import type { Bug } from './world/bug.ts'
import type { Feature, SeedConstraints } from './world/feature.ts'

/**
 * `--features` runs them in this order. Membership comes first, so that the other checks see a stable set of nodes. The features that
 * copy topics, and tiered storage, come late, because their checks need the other features' writers to have stopped.
 */
export const FEATURES: readonly Feature[] = [
  membership,
  transactions,
  transfers,
  consumers,
  queues,
  streams,
  jobs,
  uniqueJobs,
  jobIds,
  keyOrder,
  jobControls,
  jobResults,
  keys,
  limits,
  schedules,
  registry,
  payloads,
  responses,
  validation,
  operators,
  backup,
  iceberg,
  icebergTakeover,
  link,
  replication,
  tiering,
  shards,
  cells,
  scrub,
  rollback,
  positions,
  readers,
  compaction,
  expiry,
  sick,
  distance,
  racks,
  scale,
]

export interface Profile {
  /**
   * The main cluster's fault plan. `full` and `short` inject every kind of fault at random times within 30 or 5 simulated seconds.
   * `aimed` injects a few within 3 seconds, mostly triggered by client steps. With `own` there is no main cluster.
   */
  readonly faults: 'full' | 'short' | 'aimed' | 'own'
  readonly features: readonly Feature[]
  /** If set, only this feature supplies fault triggers and coverage counters. The other features just add load and checks. */
  readonly focus?: Feature
  /** The coverage counters that this profile's features can't reach. */
  readonly unreached?: readonly string[]
  /** Selects the features for one seed. By default, all of the profile's features run. */
  choose?(seed: number, bug: Bug | undefined): readonly Feature[]
  needs?(seed: number): SeedConstraints
}

/** The membership scenarios of the combined profile. In each, partitions keep moving during the faults. */
const COMBINED_SCENARIOS = ['reassign', 'replace', 'reassign', 'remove-dead', 'reassign', 'damage'] as const

/** The features of the combined profile that write topics, and those that copy these topics. */
const WORKLOADS = [transactions, consumers, queues, registry]
const COPIERS = [backup, iceberg, link]
const RECOVERY = [transfers, ...COPIERS]
const COMBINED = [membership, ...WORKLOADS, schedules, ...COPIERS, tiering]

/**
 * A third of the seeds run every feature. The others run two workloads and two copiers, which is cheaper and aims more faults at each.
 * Replicas move and topics are tiered in all of them. Schedules join a third of the others, and no search for another feature's bug.
 */
function chooseCombined(seed: number, bug: Bug | undefined): readonly Feature[] {
  const chance = new Prng(`features of seed ${seed}`)
  const isComplete = chance.chance(1 / 3)
  const omitted = isComplete ? [] : [WORKLOADS, COPIERS].flatMap((kind) => shuffled(kind, chance).slice(2))
  if (bug !== undefined || (!isComplete && chance.chance(2 / 3))) omitted.push(schedules)
  return COMBINED.filter((one) => !omitted.includes(one) || (bug !== undefined && one === featureOf(bug)))
}

/** A planted bug of the cut or of racks needs at most one copier. */
function chooseRecovery(_seed: number, bug: Bug | undefined): readonly Feature[] {
  if (bug === undefined || ![transfers, racks].includes(featureOf(bug))) return RECOVERY
  return RECOVERY.filter((one) => one === transfers || one.name === bug.needs?.copier)
}

const recoveryNeeds = (): SeedConstraints => ({
  ending: 'failover',
  moments: RECOVERY.flatMap(({ moments = [] }) => moments),
})

export const PROFILES = {
  full: { faults: 'full', features: [replication, tiering] },
  short: { faults: 'short', features: [replication, tiering] },
  operators: { faults: 'own', features: [operators] },
  transactions: { faults: 'aimed', features: [transactions] },
  groups: {
    faults: 'aimed',
    features: [consumers, queues],
    // Every fourth seed runs both kinds of group, on one coordinator.
    choose(seed, bug) {
      if (bug !== undefined) return [featureOf(bug)]
      return seed % 4 === 0 ? [consumers, queues] : [seed % 2 === 1 ? consumers : queues]
    },
  },
  streams: {
    faults: 'aimed',
    features: [streams],
    needs: () => ({ tiers: false }),
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  jobs: { faults: 'aimed', features: [jobs], unreached: ['trims', 'delayed requests', 'tiered segments'] },
  'unique-jobs': {
    faults: 'aimed',
    features: [uniqueJobs],
    unreached: ['trims', 'delayed requests', 'tiered segments'],
  },
  'job-ids': { faults: 'aimed', features: [jobIds], unreached: ['trims', 'delayed requests', 'tiered segments'] },
  'key-order': { faults: 'aimed', features: [keyOrder] },
  'job-controls': {
    faults: 'aimed',
    features: [jobControls],
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  keys: { faults: 'aimed', features: [keys] },
  'job-results': {
    faults: 'aimed',
    features: [jobResults],
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  limits: {
    faults: 'aimed',
    features: [limits],
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  membership: { faults: 'aimed', features: [transactions, membership], focus: membership },
  registry: { faults: 'aimed', features: [registry] },
  payloads: { faults: 'aimed', features: [payloads], unreached: ['trims', 'installs', 'tiered segments'] },
  responses: {
    faults: 'aimed',
    features: [responses],
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  validation: {
    faults: 'aimed',
    features: [validation],
    unreached: ['trims', 'installs', 'delayed requests', 'tiered segments'],
  },
  schedules: {
    faults: 'aimed',
    features: [schedules],
    unreached: ['trims', 'installs'],
    needs: () => ({ isScheduleProfile: true }),
  },
  link: { faults: 'own', features: [link] },
  shards: { faults: 'own', features: [shards] },
  cells: { faults: 'own', features: [cells] },
  scrub: { faults: 'own', features: [scrub] },
  rollback: { faults: 'own', features: [rollback] },
  'no-rollback': {
    faults: 'own',
    features: [rollback],
    unreached: rollback.counters!,
    needs: () => ({ rollback: { reverts: false } }),
  },
  positions: { faults: 'own', features: [positions] },
  readers: { faults: 'own', features: [readers] },
  compaction: { faults: 'own', features: [compaction] },
  expiry: { faults: 'own', features: [expiry] },
  iceberg: { faults: 'own', features: [iceberg] },
  'iceberg-takeover': { faults: 'own', features: [icebergTakeover] },
  sick: { faults: 'short', features: [sick] },
  distance: { faults: 'short', features: [distance] },
  scale: { faults: 'short', features: [scale] },
  combined: {
    faults: 'aimed',
    features: COMBINED,
    choose: chooseCombined,
    needs: (seed) => ({
      tiers: true,
      feedsConsumers: true,
      scenario: COMBINED_SCENARIOS[seed % COMBINED_SCENARIOS.length]!,
    }),
  },
  recovery: { faults: 'aimed', features: RECOVERY, focus: transfers, choose: chooseRecovery, needs: recoveryNeeds },
  racks: {
    faults: 'aimed',
    features: [...RECOVERY, racks],
    focus: racks,
    choose: (seed, bug) => [...chooseRecovery(seed, bug), racks],
    needs: recoveryNeeds,
  },
} as const satisfies Record<string, Profile>

export type ProfileName = keyof typeof PROFILES
export const PROFILE_NAMES = Object.keys(PROFILES) as ProfileName[]

export const BUGS: readonly Bug[] = FEATURES.flatMap(({ bugs }) => bugs)

export function featureOf(bug: Bug): Feature {
  return FEATURES.find(({ bugs }) => bugs.includes(bug))!
}

/** Returns the first profile that includes the bug's feature. */
export function profileOf(bug: Bug): ProfileName {
  return PROFILE_NAMES.find((name) => PROFILES[name].features.includes(featureOf(bug)))!
}
