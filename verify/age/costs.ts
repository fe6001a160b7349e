// Measures what the aged cluster costs, and compares two ages.

import { SimDisk } from '#foundation/env/sim/sim-disk.ts'
import { MemoryObjectStore } from '#side-processes/iceberg/testing/memory-table.ts'
import { S3Store } from '#foundation/objects/s3-store.ts'
import { replaceMethod } from '../sim/world/replace.ts'
import { type AgedCluster, CYCLE_DAYS } from './aged-cluster.ts'
import { heapCensus } from './heap-census.ts'

const RATIO_MAX = 1.5
/** A heap census takes seconds, so it is taken only on this many days at the end of the cycle. */
const CENSUS_DAYS = 4

/** Each kind of cost, with the growth of a single item that counts as noise. A total of several gets no such allowance. */
const NOISE = {
  // Elections and the client's retries wait for random times, which outweigh the replay.
  'start, simulated ms': 250,
  'start, bytes read': 16_384,
  'heap bytes': 8_192,
  'metric series': 20,
  // Each of about 40 elections leaves a filler of 61 bytes in a compacted replica, which each day's compaction reads and writes.
  'disk bytes': 16_384,
  files: 15,
  'bucket bytes': 8_192,
  objects: 15,
  'disk operations': 1_000,
  'disk I/O bytes': 524_288,
  'bucket requests': 50,
}

export type CostKind = keyof typeof NOISE
export const COST_KINDS = Object.keys(NOISE) as CostKind[]

/** The simulated disks and buckets, and the measurements. */
const NOT_MEMORY = new Set(['SimFileSystem', 'SimInode', 'TestS3', 'MemoryObjectStore', 'Costs'])

/** These take longer than the run to fill up to a fixed limit, so they count only in the totals. */
const CAPPED: readonly (readonly [item: RegExp, limit: string])[] = [
  [/^EventLog\.#events/, '1,000 events'],
  [/^UuidCache\.#\w+$/, '2,048 ids'],
  [/^StaleTopicIdTracker\./, '1,000 topics'],
  [/^(DeletedTopics\.#ids|PendingClusterState\.#deletedTopics)/, '10,000 topics'],
  [/^EarlyBatches\.#deletedNames/, '10,000 topics'],
  [/^NonMemberCommitTracker\./, '100,000 offsets'],
  // A tiered record gets a forecast once some record has waited 30 s, which the short retention allows only by chance.
  [/^chronik_group_retention_left_seconds$/, 'the series of chronik_group_status'],
  [/^(FetchSessions|FetchPartitionSet|FetchEntry)\./, 'the slots of the fetch session cache'],
  [/^EpochTable\.#entries/, 'none: a compacted log keeps an entry for each election (law R1.7)'],
  [/^HistoryStore\.#(state|durable)$/, 'the last 16 starts of each node'],
  [/^UncreatedRaftGroupTracker\./, '100,000 partitions'],
  [
    /^(ReportedEpochs\.|PartitionTransactions\.#orders|CommitTable\.#entries)/,
    'swept at twice the live entries and a slack',
  ],
  [/^(FlowTable\.#(index|flows)|RateCounter\.#ring)/, '8 MiB for each direction of traffic'],
  [/^AppendTimeline\.#spans/, "the logarithm of a replica's age, within a share of the memory budget"],
  [/^(ObjectCache|PartIndex|ManifestCache|TieredIndex(Cache)?)\./, 'the caches of tiered storage'],
  [/^(MemoryPool|FrameBuilder)\.#free/, 'buffer pools'],
  [/^FrameBuilder\.#slab/, '256 KiB for each connection to a peer, once it has sent that much'],
  [/^(AbortedTxnList\.#growing|txnindex)/, '4,096 aborted transactions in the last file of a partition'],
]
/** A small buffer may keep one slab of Node's pool alive, on each of the nodes. */
const BUFFER_NOISE = 4 * Buffer.poolSize

export class Costs {
  readonly #kinds = new Map(COST_KINDS.map((kind) => [kind, new Map<string, number>()]))

  add(kind: CostKind, item: string, amount: number): void {
    this.#kinds.get(kind)!.set(item, this.of(kind, item) + amount)
  }

  of(kind: CostKind, item: string): number {
    return this.#kinds.get(kind)!.get(item) ?? 0
  }

  total(kind: CostKind): number {
    return Math.round([...this.#kinds.get(kind)!.values()].reduce((sum, amount) => sum + amount, 0))
  }

  /** Describes each total and item that has grown too much since `young`. */
  *growthSince(young: Costs): Generator<string> {
    for (const [kind, items] of this.#kinds) {
      if (items.size > 1 && this.total(kind) > RATIO_MAX * young.total(kind))
        yield `${kind}: from ${young.total(kind)} to ${this.total(kind)}`
      for (const [item, amount] of items) {
        const before = young.of(kind, item)
        const noise = item.endsWith('(buffers)') ? BUFFER_NOISE : NOISE[kind]
        if (amount <= RATIO_MAX * before + noise || CAPPED.some(([capped]) => capped.test(item))) continue
        yield `${kind} of ${item}: from ${Math.round(before)} to ${Math.round(amount)}`
      }
    }
  }
}

/**
 * Runs two cycles: the first for sizes and I/O, and the second with a restart on each day. Most costs rise and fall as segments roll
 * and snapshots are taken, so a single sample would compare two phases of that, and not two ages.
 */
export async function measureCosts(cluster: AgedCluster): Promise<Costs> {
  const costs = new Costs()
  const removals = countRequests(costs)
  for (let day = 1; day <= CYCLE_DAYS; day++) {
    await cluster.passDay()
    addStored(costs, cluster)
    if (day > CYCLE_DAYS - CENSUS_DAYS) addHeap(costs)
  }
  for (const remove of removals) remove()
  await cluster.assertCaughtUp()
  for (const nodes of [cluster.source, cluster.destination]) {
    for (const { name, series } of nodes.ids.flatMap((id) => nodes.node(id).metrics.families())) {
      costs.add('metric series', name, [...series()].length)
    }
  }
  for (let day = 1; day <= CYCLE_DAYS; day++) {
    await addStart(costs, cluster)
    await cluster.passDay()
  }
  return costs
}

function addHeap(costs: Costs): void {
  for (const [holder, bytes] of heapCensus(NOT_MEMORY)) costs.add('heap bytes', holder, bytes / CENSUS_DAYS)
}

/** A file's topic, or else its folder. The indexes of aborted transactions are counted apart. */
const ownerOf = (path: string): string =>
  path.includes('txnindex') ? 'txnindex' : (/^\/data\/(?:logs\/)?([a-z_.]+)/.exec(path)?.[1] ?? 'data')

function countRequests(costs: Costs): (() => void)[] {
  const disk = replaceMethod(SimDisk.prototype, 'perform', (_self, perform, [plan]) => {
    costs.add('disk operations', ownerOf(plan.path), 1)
    costs.add('disk I/O bytes', ownerOf(plan.path), plan.bytes ?? 0)
    return perform(plan)
  })
  const stores = [S3Store, MemoryObjectStore].flatMap(({ name, prototype }) =>
    (['put', 'get', 'list', 'delete'] as const).map((method) =>
      replaceMethod(prototype, method, (_self, request, args) => {
        costs.add('bucket requests', `${name}.${method}`, 1)
        return request(...args)
      }),
    ),
  )
  return [disk, ...stores]
}

function addStored(costs: Costs, { source, destination, buckets }: AgedCluster): void {
  for (const [name, nodes] of Object.entries({ source, destination })) {
    for (const { path, file } of nodes.ids.flatMap((id) => nodes.host(id).files.files())) {
      costs.add('files', `${ownerOf(path)} in the ${name}`, 1 / CYCLE_DAYS)
      costs.add('disk bytes', `${ownerOf(path)} in the ${name}`, file.bytes / CYCLE_DAYS)
    }
  }
  for (const [bucket, objects] of Object.entries(buckets)) {
    for (const [name, { bytes }] of objects) {
      costs.add('objects', bucket, 1 / CYCLE_DAYS)
      // A table's rows are live data, and expire only after whole days of the real calendar.
      if (!name.endsWith('.parquet')) costs.add('bucket bytes', bucket, bytes.length / CYCLE_DAYS)
    }
  }
}

/** A file counts at most with its size. A start reads a small log two to four times, depending on the indexes that the kill has left. */
async function addStart(costs: Costs, cluster: AgedCluster): Promise<void> {
  const { simulation, ids } = cluster.source
  const unread = new Map<string, number>()
  for (const { path, file } of ids.flatMap((id) => cluster.source.host(id).files.files())) {
    unread.set(path, (unread.get(path) ?? 0) + file.bytes)
  }
  const killedMs = simulation.nowMs
  const remove = replaceMethod(SimDisk.prototype, 'perform', (_self, perform, [plan]) => {
    const left = unread.get(plan.path) ?? 0
    const bytes = plan.operation === 'read' ? Math.min(left, plan.bytes ?? 0) : 0
    unread.set(plan.path, left - bytes)
    costs.add('start, bytes read', ownerOf(plan.path), bytes / CYCLE_DAYS)
    return perform(plan)
  })
  await cluster.restart()
  remove()
  costs.add('start, simulated ms', 'the first commit', (simulation.nowMs - killedMs) / CYCLE_DAYS)
}
