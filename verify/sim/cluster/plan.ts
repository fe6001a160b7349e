// What one seed will do: its clients and its faults, drawn before anything runs, so that leaving out one fault leaves the
// others as they were.

import type { Encryption } from '../../../src/peers/transport/encryption.ts'
import { Level } from '../../../src/base/format-level.ts'
import type { Prng } from '../../../src/env/sim/prng.ts'
import type { Codec } from '../../../src/records/codecs.ts'
import { CODECS } from '../../../src/records/codecs.ts'
import type { StoreOptions } from '../../../src/storage/options.ts'
import { planTiering, type TieringPlan } from './bucket.ts'
import { findRelease, type Release, RELEASES } from '../../../harness/released/releases.ts'
import type { Build, BuildCount } from './builds.ts'
import { CLUSTER_FAULTS, type ClusterFaultName, type DamageFaultName } from '../faults/cluster-faults.ts'
import type { Manner } from '../features/replication/clients/pipeline.ts'
import { planStoreFaults, type StoreFaultName } from '../faults/store-faults.ts'
import { STOP_FAULTS, type StopFaultName } from '../faults/shutdown-faults.ts'
import type { BuildFaultName } from '../faults/upgrades.ts'

/** `full`: 30 virtual seconds. `short`: 5. */
export type Mode = 'full' | 'short'

/** Of one node; each strikes a random one. */
export const FAULTS = [
  /** The process ends; the page cache stays. */
  'kill',
  /** What was not synced may be lost. */
  'power-cut',
  /** Killed at some step of the disk. */
  'kill-at-step',
  /** Power cut at some step of the disk. */
  'cut-at-step',
  /** Killed, and then the power fails, before or during the recovery. */
  'kill-then-cut',
  /** Crash after crash, each during the recovery from the one before. */
  'crash-loop',
  /** Nothing of the disk moves. */
  'disk-stall',
  'disk-full',
  /** An fsync fails, which must end the process. */
  'sync-error',
  /** Connections end in mid-frame. */
  'reset',
  'slow-link',
  /** Requests arrive, answers don't, or the other way round. */
  'one-way',
  'clock-jump',
  /** A client ends without a word, and another takes its place. */
  'client-crash',
] as const
export type FaultName = (typeof FAULTS)[number]
export type SomeFaultName =
  | FaultName
  | ClusterFaultName
  | DamageFaultName
  | StoreFaultName
  | BuildFaultName
  | StopFaultName
const ALL_FAULTS: readonly SomeFaultName[] = [...FAULTS, ...CLUSTER_FAULTS]

/** What somebody asked for, in the place of what the seed draws. */
export interface Wanted {
  readonly nodes?: number | undefined
  readonly builds?: BuildCount | undefined
}

/** What a planted error takes to show, where most seeds don't have it. */
export interface Conditions {
  /** The faults are drawn from these, and there are some. */
  readonly faults?: readonly SomeFaultName[]
  /** Faults are aimed at these moments, instead of the features' own. */
  readonly moments?: readonly string[]
  /** These, in the place of what the seed draws. */
  readonly damages?: readonly DamageFaultName[]
  /** Whom these strike. */
  readonly victim?: number
  /** Of the disks of all nodes. */
  readonly syncSlowness?: number
  /** There is an object store. */
  readonly tiers?: true
  readonly storeFaults?: readonly StoreFaultName[]
  /** In the end, two disks are lost. */
  readonly lastLoss?: true
  /** Nodes have another address after each start. */
  readonly moves?: true
  /** Where there are two builds. */
  readonly upgradeDelayMs?: number
  readonly stopWaitMs?: number
  readonly storage?: Plan['storage']
}

export interface PlannedFault {
  readonly index: number
  readonly name: SomeFaultName
  readonly atMs: number
}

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

export interface ProducerPlan {
  readonly acks: 'all' | 1 | 0
  readonly idempotent: boolean
  readonly codec: Codec
  /** Operations that run at the same time. */
  readonly lanes: number
  readonly pauseMs: number
  /** How often a record is large enough for its batch to go straight to the segment. */
  readonly largeShare: number
  readonly lingerMs: number
  /** Whose client it behaves as, where batches fail that others follow. */
  readonly manner: 'chronik' | Manner
}

export interface Plan {
  readonly mode: Mode
  readonly nodes: number
  /** Further machines, with the next ids, that may join the cluster. */
  readonly spares?: number
  /** By node: what it begins as, where there are two builds. */
  readonly builds: readonly Build[] | undefined
  /** Which release the other build is. */
  readonly release: Release | undefined
  /** When all nodes are upgraded. A release that lacks the features under test can't stay in the cluster during the faults. */
  readonly upgrade: 'before faults' | 'after faults' | undefined
  /** Whether the latest feature level is required right after the faults. Otherwise a feature requires it when it has finished. */
  readonly needsLatestLevel: boolean
  /** How long after the last upgrade the cluster begins to write what the released build can't read; -1: it never does. */
  readonly upgradeDelayMs: number | undefined
  /** For how long a node that is told to stop waits until the others can do without it. */
  readonly stopWaitMs: number
  /** Of what nodes send each other; `changing`: each start of a node brings another policy. */
  readonly encryption: Encryption | 'changing'
  /**
   * Nodes have another address after each start, perhaps one that another node had, and the name server hears of it late. Half of them
   * listen on their own names.
   */
  readonly moves: boolean
  /** By node: how many times as long as a fast disk's its syncs take. */
  readonly syncSlowness: readonly number[]
  /** How long faults and clients work against each other. */
  readonly durationMs: number
  readonly faults: readonly PlannedFault[]
  readonly aimed: readonly AimedFault[]
  /** The share of requests that are held back and arrive after their sender has given up. */
  readonly delayedShare: number
  /** The only node that may lose data for good; every topic has replicas on others then. */
  readonly victim: number | undefined
  /** How many times as long the clients' pauses are while faults strike. */
  readonly leisure: number
  readonly producers: readonly ProducerPlan[]
  readonly readers: number
  readonly members: number
  readonly partitions: number
  readonly segmentBytes: number
  /** So that replicas that are behind are installed with the metadata. */
  readonly metadataSnapshotRecords: number
  /** How often logs are compacted that are to be. */
  readonly compactionMs: number
  readonly storage: Partial<Omit<StoreOptions, 'directory'>>
  /** There is an object store, and topics whose older records go there. */
  readonly tiering: TieringPlan | undefined
  /** The power fails once more before everything is read, so that nothing counts that was not durable. */
  readonly lastCut: boolean
  /** A clean stop and a start before the last reading. */
  readonly lastStop: boolean
  /**
   * Instead of both, two disks are lost at once, and an operator accepts that. Every topic has three replicas then, and none is
   * damaged: the last one could not be healed.
   */
  readonly lastLoss: boolean
  /** Broker configs that version 0.2.0 has too. */
  readonly commonConfigs: Readonly<Record<string, string>>
  /** The features' broker configs, for the builds that have those features (`hasFeatures`). */
  readonly configs: Readonly<Record<string, string>>
}

/**
 * What a seed costs is what its clients do, and most errors show in what happens around a fault, not in how much: so mostly they take
 * their time, and more seeds are run. Some seeds are busy, for what takes load.
 */
const LEISURE = [1, 3, 3, 3, 3, 5, 5, 5] as const

const STOPS_FROM = 2_000

/** Mostly three. */
const NODES = [1, 3, 3, 3, 3, 3, 3, 5] as const
const KIB = 1024

export function makePlan(chance: Prng, mode: Mode, wanted: Wanted = {}, conditions: Conditions = {}): Plan {
  const nodes = wanted.nodes ?? chance.split('nodes').pick(NODES)
  const full = mode === 'full'
  const durationMs = durationMsOf(full)
  const others = planFaults(chance.split('faults'), nodes, full, conditions.faults)
  const damages = planDamages(chance.split('damage'), nodes, full, others.length, conditions)
  const builds = planBuilds(chance.split('builds'), nodes, wanted.builds)
  const upgrades =
    builds === undefined ? [] : planUpgrades(chance.split('upgrades'), builds, full, others.length + damages.length)
  const isTiered = conditions.tiers ?? chance.split('aging').chance(0.5)
  const ofStore =
    isTiered && (others.length > 0 || conditions.storeFaults !== undefined)
      ? planStoreFaults(chance.split('store'), durationMs, conditions.storeFaults)
      : []
  const drawnWaitMs = chance.split('stopping').pick([0, 1_000, 4_000])
  // Whoever wants certain faults wants no nodes that are told to stop beside them.
  const stopWaitMs = conditions.stopWaitMs ?? (conditions.faults === undefined ? drawnWaitMs : 0)
  const stops = nodes > 1 && stopWaitMs > 0 && others.length > 0 ? planStops(chance.split('stops'), full) : []
  const faults = [...others, ...damages, ...upgrades, ...ofStore, ...stops]
  const drawnDelayMs = chance.split('delay').pick([-1, -1, 0, 1_000, 5_000])
  const drawn = chance.split('victim').between(1, nodes)
  const manner = chance.split('manner').pick(['librdkafka', 'java'] as const)
  const producers = [
    planProducer(chance, { acks: 'all', idempotent: true }, full),
    planProducer(chance, { acks: 'all', idempotent: true }, full),
    planProducer(chance, { acks: chance.pick(['all', 1]), idempotent: false }, full),
    ...(chance.chance(0.5) ? [planProducer(chance, { acks: 0, idempotent: false }, full)] : []),
  ]
  return {
    mode,
    nodes,
    builds,
    release: builds && (findRelease(wanted.builds ?? '') ?? chance.split('release').pick(RELEASES)),
    upgrade: builds && 'after faults',
    needsLatestLevel: false,
    upgradeDelayMs: builds && (conditions.upgradeDelayMs ?? drawnDelayMs),
    stopWaitMs,
    encryption: chance.split('encryption').pick(['accepted', 'preferred', 'changing']),
    moves: nodes > 1 && (conditions.moves ?? chance.split('moves').chance(0.2)),
    syncSlowness: planDisks(chance.split('disks'), nodes, conditions.syncSlowness),
    durationMs,
    faults,
    aimed: [],
    delayedShare: 0,
    commonConfigs: {},
    configs: {},
    victim: damages.length === 0 ? undefined : (conditions.victim ?? drawn),
    leisure: full ? chance.split('leisure').pick(LEISURE) : 1,
    producers: producers.map((one, i) => ({
      ...one,
      pauseMs: one.pauseMs * (nodes > 1 ? 2 : 1),
      manner: i === 1 ? manner : 'chronik',
    })),
    readers: chance.between(1, 2),
    members: chance.between(1, 3),
    partitions: chance.between(1, 4),
    segmentBytes: chance.pick([8 * KIB, 32 * KIB, 128 * KIB, 1024 * KIB]),
    metadataSnapshotRecords: chance.split('snapshots').pick([2, 5, 20, 100, 50_000]),
    compactionMs: chance.split('compaction').pick([50, 300, 300, 2_000]),
    storage: {
      ...planStorage(chance),
      ...(isTiered ? planClosing(chance.split('closing')) : {}),
      ...conditions.storage,
    },
    tiering: isTiered ? planTiering(chance.split('tiering')) : undefined,
    lastCut: chance.chance(0.6),
    lastStop: chance.chance(0.3),
    lastLoss: nodes > 1 && damages.length === 0 && (conditions.lastLoss ?? chance.split('loss').chance(0.1)),
  }
}

export function withConfigs(plan: Plan, configs: Plan['configs']): Plan {
  return { ...plan, configs: { ...plan.configs, ...configs } }
}

/** Read once, because a planted bug changes it. */
const FEATURES_LEVEL = Level.MEMBERSHIP

/** Whether the release has transactions, the newer groups and membership changes, so that its nodes can serve those features. */
export function hasFeatures(release: Release | undefined): boolean {
  return release !== undefined && release.level >= FEATURES_LEVEL
}

const durationMsOf = (full: boolean): number => (full ? 30_000 : 5_000)

/** Each seed has its own kinds and rates; some have none, to show that what is found is not the faults' doing. */
function planFaults(chance: Prng, nodes: number, full: boolean, only?: readonly SomeFaultName[]): PlannedFault[] {
  const all = only ?? (nodes > 1 ? ALL_FAULTS : FAULTS)
  if (chance.chance(0.08) && only === undefined) return []
  const count = full ? chance.between(5, 30) : chance.between(1, 8)
  const kinds = chance.between(1, FAULTS.length)
  const pool = Array.from({ length: kinds }, () => chance.pick(all))
  return Array.from({ length: count }, () => ({
    name: chance.pick(pool),
    atMs: chance.between(50, durationMsOf(full) - 500),
  }))
    .toSorted((a, b) => a.atMs - b.atMs)
    .map((fault, index) => ({ ...fault, index }))
}

/** In some of the seeds that have faults at all. */
function planDamages(
  chance: Prng,
  nodes: number,
  full: boolean,
  from: number,
  { damages }: Conditions,
): PlannedFault[] {
  if (damages === undefined && (nodes === 1 || from === 0 || !chance.chance(0.3))) return []
  const struck = chance.pick(['wipe', 'bit-flip', 'journal-damage'] as const)
  // An emptied disk is left alone, or has its place taken.
  const isReplaced = struck === 'wipe' && chance.split('operator').chance(0.6)
  const names: DamageFaultName[] = [isReplaced ? 'new-disk' : struck]
  if (chance.chance(0.5)) names.push('bit-flip')
  return (damages ?? names).map((name, i) => {
    return { name, atMs: chance.between(500, durationMsOf(full) - 500), index: from + i }
  })
}

/** Clusters of two builds are formed by the released one alone, as those are that are upgraded, by both, or, seldom, by today's alone. */
function planBuilds(chance: Prng, nodes: number, wanted?: BuildCount): Build[] | undefined {
  const drawn = chance.chance(1 / 3) ? 'two' : 'one'
  if (nodes === 1 || (wanted ?? drawn) === 'one') return undefined
  const released = chance.pick([0.5, 1])
  return Array.from({ length: nodes }, () => (chance.chance(released) ? 'released' : 'today'))
}

/** There is something to upgrade, or to take back, each time, unless other faults come in between. */
function planUpgrades(chance: Prng, builds: readonly Build[], full: boolean, from: number): PlannedFault[] {
  const count = full ? chance.between(2, 8) : chance.between(1, 3)
  let released = builds.filter((build) => build === 'released').length
  return Array.from({ length: count }, () => chance.between(50, durationMsOf(full) - 500))
    .toSorted((a, b) => a - b)
    .map((atMs, i) => {
      const back = released === 0 || (released < builds.length && chance.chance(0.5))
      const inTurn = chance.chance(0.5)
      if (inTurn) released = back ? builds.length : 0
      else released += back ? 1 : -1
      const name = back ? 'downgrade' : 'upgrade'
      return { name: inTurn ? `rolling-${name}` : name, atMs, index: from + i }
    })
}

/** Their indices lie far above those of the others, which don't depend on them. */
function planStops(chance: Prng, full: boolean): PlannedFault[] {
  const count = chance.between(0, full ? 4 : 1)
  return Array.from({ length: count }, (_, i) => ({
    name: chance.pick(STOP_FAULTS),
    atMs: chance.between(50, durationMsOf(full) - 500),
    index: STOPS_FROM + i,
  }))
}

function planProducer(
  chance: Prng,
  kind: Pick<ProducerPlan, 'acks' | 'idempotent'>,
  full: boolean,
): Omit<ProducerPlan, 'manner'> {
  return {
    ...kind,
    codec: chance.pick([...CODECS, 'none', 'none', 'none']),
    lanes: kind.idempotent ? chance.between(1, 5) : 1,
    pauseMs: full ? chance.between(50, 300) : chance.between(10, 80),
    largeShare: chance.pick([0, 0.02, 0.1]),
    lingerMs: chance.pick([0, 0, 5]),
  }
}

/** The slower a disk, the longer it is between what is written and what is safe. */
function planDisks(chance: Prng, nodes: number, all = chance.pick([1, 1, 10, 60])): number[] {
  return Array.from({ length: nodes }, () => (nodes === 1 ? 1 : chance.chance(0.2) ? chance.pick([1, 20, 100]) : all))
}

/** Segments are closed once more is written to them, and only closed ones go into the bucket. */
export const planClosing = (chance: Prng): Plan['storage'] => ({
  writebackBytes: chance.pick([2, 8, 8]) * KIB,
  idleWritebackMs: chance.pick([100, 300, 1_000]),
})

/** Small enough that files are rolled, recycled and written back all the time. */
export function planStorage(chance: Prng): Plan['storage'] {
  const journalFileBytes = chance.pick([128, 256, 512]) * KIB
  return {
    journalFileBytes,
    journalFirstFileBytes: chance.pick([64 * KIB, journalFileBytes]),
    journalBytesMax: Math.max(8 * journalFileBytes, 2048 * KIB),
    directBytesMin: chance.pick([8, 64, 64]) * KIB,
    groupBytesMax: chance.pick([32, 256, 4096]) * KIB,
    copyForwardBytesMax: chance.pick([1, 16, 64]) * KIB,
    writebackBytes: chance.pick([8, 64, 1024]) * KIB,
    freeBytesMin: 1024 * KIB,
    probeMs: 200,
    idleWritebackMs: chance.pick([200, 2_000, 10_000]),
    // With a small one memory is used again all the time, and readers go to the disk.
    tailCacheBytes: chance.split('cache').pick([0, 32, 65_536, 65_536]) * KIB,
    // With the small one, appends often wait for writebacks.
    dirtyBytesMax: chance.split('tails').pick([64, 65_536, 65_536]) * KIB,
    indexEntriesMax: chance.split('index entries').pick([8, 524_288]),
    indexSaveBytes: chance.split('index saves').pick([4, 32_768]) * KIB,
    readAheadBytesMin: 1,
  }
}
