// The plan of one seed: its clients and its faults. It is drawn before anything runs, so that omitting one fault does not change the
// others.

import type { PeerEncryptionMode } from '#log/peers/transport/encryption.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import type { StoreOptions } from '#log/storage/options.ts'
import { planTiering, type TieringPlan } from './bucket.ts'
import type { Build, BuildMix } from './builds.ts'
import { CLUSTER_FAULTS, type ClusterFaultName, type DamageFaultName } from '../faults/cluster-faults.ts'
import type { ImitatedClient } from '../features/replication/clients/pipeline.ts'
import { planStoreFaults, type StoreFaultName } from '../faults/store-faults.ts'
import { planReadFaults, type ReadFaultName } from '../faults/read-faults.ts'
import { SHUTDOWN_FAULTS, type ShutdownFaultName } from '../faults/shutdown-faults.ts'
import type { UpgradeFaultName } from '../faults/upgrades.ts'

/** The length of a run: 30 simulated seconds for `full`, and 5 for `short`. */
export type RunLength = 'full' | 'short'

/** Faults that affect a single, randomly chosen node. */
export const SINGLE_NODE_FAULTS = [
  /** The process is killed, but the page cache survives. */
  'kill',
  /** Unsynced writes may be lost. */
  'power-cut',
  /** The process is killed at a random disk operation. */
  'kill-at-step',
  /** The power fails at a random disk operation. */
  'cut-at-step',
  /** The process is killed, and then the power fails before or during recovery. */
  'kill-then-cut',
  /** The node crashes repeatedly, each time while it recovers from the previous crash. */
  'crash-loop',
  /** No disk operation completes for a while. */
  'disk-stall',
  'disk-full',
  /** An fsync fails, which must end the process. */
  'sync-error',
  /** Connections are reset in the middle of a frame. */
  'reset',
  'slow-link',
  /** Requests arrive but responses don't, or vice versa. */
  'one-way',
  'clock-jump',
  /** A client dies without closing its connections, and another replaces it. */
  'client-crash',
] as const
export type FaultName = (typeof SINGLE_NODE_FAULTS)[number]
export type AnyFaultName =
  | FaultName
  | ClusterFaultName
  | DamageFaultName
  | StoreFaultName
  | UpgradeFaultName
  | ShutdownFaultName
  | ReadFaultName
const ALL_FAULTS: readonly AnyFaultName[] = [...SINGLE_NODE_FAULTS, ...CLUSTER_FAULTS]

/** Settings that the user asked for, which override the seed's random choices. */
export interface PlanOverrides {
  readonly nodes?: number | undefined
  readonly builds?: BuildMix | undefined
}

/** Conditions to force in a seed's plan, because a planted bug appears only under them. */
export interface ForcedPlanChoices {
  /** Faults are drawn only from this list, and at least one is planned. */
  readonly faults?: readonly AnyFaultName[]
  /** The client steps that trigger aimed faults, overriding those that the features define. */
  readonly moments?: readonly string[]
  /** Damage faults that replace the seed's random choice. */
  readonly damages?: readonly DamageFaultName[]
  /** The id of the node that the damage faults hit. */
  readonly victim?: number
  /** The factor by which every node's syncs are slowed. */
  readonly syncSlowness?: number
  /** Enables or disables tiered storage. */
  readonly tiers?: boolean
  readonly storeFaults?: readonly StoreFaultName[]
  /** Two disks are lost at the end of the run. */
  readonly lastLoss?: true
  /** Nodes get a new address at each start. */
  readonly moves?: true
  /** Applies only to a cluster of two builds. */
  readonly upgradeDelayMs?: number
  readonly stopWaitMs?: number
  readonly storage?: Plan['storage']
}

export interface PlannedFault {
  readonly index: number
  readonly name: AnyFaultName
  readonly atMs: number
}

/** A fault that waits, from `atMs` on, for a client to reach `moment`, and then hits the node that the client is talking to. */
export interface TargetedFault {
  readonly index: number
  /** `drain` gracefully transfers the node's leaderships to other nodes. */
  readonly name: AnyFaultName | 'drain'
  readonly atMs: number
  readonly moment: string
  /** The delay between the moment and the fault. A replicated write takes about 2 ms. */
  readonly lagMs: number
}

export interface ProducerPlan {
  readonly acks: 'all' | 1 | 0
  readonly idempotent: boolean
  readonly codec: Codec
  /** The number of concurrent operations. */
  readonly lanes: number
  readonly pauseMs: number
  /** The fraction of records that are large enough for their batch to bypass the journal. */
  readonly largeShare: number
  readonly lingerMs: number
  /** The client library that the producer imitates when a batch fails while later ones are in flight. */
  readonly manner: 'chronik' | ImitatedClient
}

export interface Plan {
  readonly mode: RunLength
  readonly nodes: number
  /** The number of spare machines, with the next ids, that may join the cluster. */
  readonly spares?: number
  /** If set, node N is in the rack `rack-N`, and the clients are in this one. */
  readonly clientRack?: string
  /** The initial build of each node. Undefined if all nodes run the current build. */
  readonly builds: readonly Build[] | undefined
  /** Whether the cluster must reach the latest feature level right after the fault phase, rather than at the end of the run. */
  readonly needsLatestLevel: boolean
  /** The delay between the last node's upgrade and the rise of the feature level, which rules out a rollback. -1 means never. */
  readonly upgradeDelayMs: number | undefined
  /** The maximum duration of a controlled shutdown (`chronik.stop.wait.ms`). */
  readonly stopWaitMs: number
  /** The encryption policy between nodes. With `changing`, a node uses a different policy at each start. */
  readonly encryption: PeerEncryptionMode | 'changing'
  /**
   * Whether nodes get a new address at each start, possibly one that another node had, while DNS is updated late. Half of the nodes
   * listen on their own host names.
   */
  readonly moves: boolean
  /** For each node, the factor by which its syncs are slower than a fast disk's. */
  readonly syncSlowness: readonly number[]
  /** The duration of the phase in which faults are injected while clients run. */
  readonly durationMs: number
  readonly faults: readonly PlannedFault[]
  readonly aimed: readonly TargetedFault[]
  /** The share of requests that are held back and arrive after their sender has given up. */
  readonly delayedShare: number
  /** The only node that may lose data permanently. If set, every topic has replicas on other nodes. */
  readonly victim: number | undefined
  /** The factor by which the clients' pauses are lengthened during the fault phase. */
  readonly leisure: number
  readonly producers: readonly ProducerPlan[]
  readonly readers: number
  readonly members: number
  readonly partitions: number
  readonly segmentBytes: number
  /** The number of metadata records between snapshots. With a low value, lagging replicas must install a snapshot. */
  readonly metadataSnapshotRecords: number
  /** The interval at which compacted topics are cleaned. */
  readonly compactionMs: number
  readonly storage: Partial<Omit<StoreOptions, 'directory'>>
  /** Set if the seed has an object store and tiered topics. */
  readonly tiering: TieringPlan | undefined
  /** Whether the power is cut before the final read, so that only durable data is read. */
  readonly lastCut: boolean
  /** Whether the nodes are cleanly restarted before the final read. */
  readonly lastStop: boolean
  /**
   * Whether the run ends with two disks lost at once and an operator accepting the loss, instead of `lastCut` and `lastStop`. Every
   * topic then has three replicas, and no other corruption is injected, because the last replica could not be repaired.
   */
  readonly lastLoss: boolean
  /** Broker configs of the main cluster, which a link's destination does not get. */
  readonly mainConfigs: Readonly<Record<string, string>>
  /** The features' broker configs. In a cluster of two builds, the release must know each of them. */
  readonly configs: Readonly<Record<string, string>>
}

/**
 * The factors to choose from for lengthening client pauses. Most seeds get slow clients, which cost less CPU time and still expose
 * most bugs. A few get busy clients, for bugs that need load.
 */
const LEISURE = [1, 3, 3, 3, 3, 5, 5, 5] as const

const STOPS_FROM = 2_000

/** The cluster sizes to draw from, weighted toward three. */
const NODES = [1, 3, 3, 3, 3, 3, 3, 5] as const
const KIB = 1024

export function makePlan(
  chance: Prng,
  mode: RunLength,
  wanted: PlanOverrides = {},
  conditions: ForcedPlanChoices = {},
): Plan {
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
  // If specific faults were requested, no graceful stops are added to them.
  const stopWaitMs = conditions.stopWaitMs ?? (conditions.faults === undefined ? drawnWaitMs : 0)
  const stops = nodes > 1 && stopWaitMs > 0 && others.length > 0 ? planStops(chance.split('stops'), full) : []
  // The released builds take a read error for corruption.
  const hasReadFaults = full && builds === undefined && others.length > 0 && conditions.faults === undefined
  const ofReads = hasReadFaults ? planReadFaults(chance.split('reads'), durationMs) : []
  const faults = [...others, ...damages, ...upgrades, ...ofStore, ...stops, ...ofReads]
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
    mainConfigs: {},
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
      ...(isTiered ? planSegmentSealing(chance.split('closing')) : {}),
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

const durationMsOf = (full: boolean): number => (full ? 30_000 : 5_000)

/** Each seed has its own kinds and rates of faults. Some seeds have none, to show whether a problem also occurs without faults. */
function planFaults(chance: Prng, nodes: number, full: boolean, only?: readonly AnyFaultName[]): PlannedFault[] {
  const all = only ?? (nodes > 1 ? ALL_FAULTS : SINGLE_NODE_FAULTS)
  if (chance.chance(0.08) && only === undefined) return []
  const count = full ? chance.between(5, 30) : chance.between(1, 8)
  const kinds = chance.between(1, SINGLE_NODE_FAULTS.length)
  const pool = Array.from({ length: kinds }, () => chance.pick(all))
  return Array.from({ length: count }, () => ({
    name: chance.pick(pool),
    atMs: chance.between(50, durationMsOf(full) - 500),
  }))
    .toSorted((a, b) => a.atMs - b.atMs)
    .map((fault, index) => ({ ...fault, index }))
}

/** Plans faults that corrupt or wipe a disk. Only some seeds have them. */
function planDamages(
  chance: Prng,
  nodes: number,
  full: boolean,
  from: number,
  { damages }: ForcedPlanChoices,
): PlannedFault[] {
  if (damages === undefined && (nodes === 1 || from === 0 || !chance.chance(0.3))) return []
  const struck = chance.pick(['wipe', 'bit-flip', 'journal-damage'] as const)
  // The operator either leaves a wiped node alone, or declares its disk replaced.
  const isReplaced = struck === 'wipe' && chance.split('operator').chance(0.6)
  const names: DamageFaultName[] = [isReplaced ? 'new-disk' : struck]
  if (chance.chance(0.5)) names.push('bit-flip')
  return (damages ?? names).map((name, i) => {
    return { name, atMs: chance.between(500, durationMsOf(full) - 500), index: from + i }
  })
}

/**
 * Draws each node's initial build. A cluster of two builds is formed by released nodes only (as before an upgrade), by a mix, or
 * rarely by current nodes only.
 */
function planBuilds(chance: Prng, nodes: number, wanted?: BuildMix): Build[] | undefined {
  const drawn = chance.chance(1 / 3) ? 'two' : 'one'
  if (nodes === 1 || (wanted ?? drawn) === 'one') return undefined
  const released = chance.pick([0.5, 1])
  return Array.from({ length: nodes }, () => (chance.chance(released) ? 'released' : 'today'))
}

/** Plans upgrade and downgrade faults, tracking each build's node count so that every fault has a node to switch. */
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

/** Plans graceful stops. They use a separate index range, so that adding them does not change the other faults' random choices. */
function planStops(chance: Prng, full: boolean): PlannedFault[] {
  const count = chance.between(0, full ? 4 : 1)
  return Array.from({ length: count }, (_, i) => ({
    name: chance.pick(SHUTDOWN_FAULTS),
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

/** Draws each node's sync slowness. A slower disk widens the window in which a write is not yet durable. */
function planDisks(chance: Prng, nodes: number, all = chance.pick([1, 1, 10, 60])): number[] {
  return Array.from({ length: nodes }, () => (nodes === 1 ? 1 : chance.chance(0.2) ? chance.pick([1, 20, 100]) : all))
}

/** Returns storage options that write back often, so that segments are sealed early and become eligible for tiering. */
export const planSegmentSealing = (chance: Prng): Plan['storage'] => ({
  writebackBytes: chance.pick([2, 8, 8]) * KIB,
  idleWritebackMs: chance.pick([100, 300, 1_000]),
})

/** Storage limits so small that files are constantly rolled, recycled and written back. */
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
    // With a small cache, memory is constantly reused and reads go to the disk.
    tailCacheBytes: chance.split('cache').pick([0, 32, 65_536, 65_536]) * KIB,
    // With the small limit, appends often wait for writebacks.
    dirtyBytesMax: chance.split('tails').pick([64, 65_536, 65_536]) * KIB,
    indexEntriesMax: chance.split('index entries').pick([8, 524_288]),
    indexSaveBytes: chance.split('index saves').pick([4, 32_768]) * KIB,
    readAheadBytesMin: 1,
  }
}
