// A node's key indexes. It opens one for each local replica that a definition applies to, deletes the runs that no
// replica needs, and owns what the indexes share.

import { stackOfError } from '#foundation/base/error-text.ts'
import { keyIndexMemoryOf } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { forEachInTurns } from '#foundation/env/turns.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { measureDiskSpace } from '#log/storage/directory/space.ts'
import { STORE_DEFAULTS } from '#log/storage/options.ts'
import { KeyIndex } from './key-index.ts'
import { type IndexedReplica, KEY_INDEX_LIMITS, type KeyIndexDefinition, type KeyIndexServices } from './ports.ts'
import { OpenRunFiles, RunSummaryCache } from './runs/run-caches.ts'
import { removeRunDirectory, RunDirectory, unlessMissing } from './runs/run-directory.ts'

export const KEY_INDEX_FOLDER = 'key-index'
const LOG_INTERVAL_MS = 60_000
/** They fit into the descriptors that a node reserves beside segments and connections. */
const OPEN_RUNS_MAX = 64
/** Runs leave this many disk reserves free, so that a filling disk stops the index before it stops producers. */
const RESERVES_LEFT = 2

export interface KeyIndexesOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'random' | 'disk'>
  readonly dataDir: string
  readonly host: Pick<ReplicatedLogHost, 'directoryId' | 'storageFull'>
  readonly definitions: readonly KeyIndexDefinition[]
  /** The node's whole memory budget. */
  readonly memory: { readonly bytes: number }
  readonly metrics?: Metrics | undefined
}

export class KeyIndexes {
  readonly #options: KeyIndexesOptions
  readonly #root: string
  #services: KeyIndexServices | undefined
  /** By the name of the index's directory. */
  readonly #indexes = new Map<string, KeyIndex>()
  /** The directories that are being deleted. */
  readonly #removals = new Map<string, Promise<void>>()
  readonly #watched = new WeakSet<IndexedReplica>()
  #purgeTimer: Timer | undefined
  #orphanTimer: Timer | undefined
  #isClosed = false

  constructor(options: KeyIndexesOptions) {
    this.#options = options
    this.#root = `${options.dataDir}/${KEY_INDEX_FOLDER}`
    if (options.metrics !== undefined) this.#declareMetrics(options.metrics)
  }

  get(replica: IndexedReplica, definition: KeyIndexDefinition): KeyIndex | undefined {
    return this.#indexes.get(folderOf(replica, definition))
  }

  /** Opens or deletes the replica's indexes. Call it when the replica opens, and whenever its configs change. */
  configure(replica: IndexedReplica): void {
    if (this.#isClosed) return
    for (const definition of this.#options.definitions) {
      const isWanted = !replica.isClosed && definition.isEnabled(replica)
      if (!isWanted && !this.#watched.has(replica)) continue
      const folder = folderOf(replica, definition)
      const index = this.#indexes.get(folder)
      if (isWanted && index === undefined) this.#open(replica, definition)
      else if (!isWanted && index?.replica === replica) this.#remove(folder)
    }
  }

  /** Call it once the node's replicas have opened. */
  start(): void {
    if (!this.#isClosed)
      this.#orphanTimer = this.#options.env.timers.after(
        KEY_INDEX_LIMITS.orphanDelayMs,
        () => void this.#removeOrphans(),
      )
  }

  async #removeOrphans(): Promise<void> {
    const { disk, log } = this.#options.env
    try {
      for (const { name, kind } of (await unlessMissing(disk.list(this.#root))) ?? [])
        if (kind === 'directory' && !this.#indexes.has(name) && !this.#isClosed) this.#remove(name)
    } catch (error) {
      log.warn('the key indexes could not be listed', { path: this.#root, error: stackOfError(error) })
    }
  }

  /** Keeps the runs. Call it before the replicas are closed, because a replica that closes earlier loses its runs. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#purgeTimer?.cancel()
    this.#orphanTimer?.cancel()
    const closing = Array.from(this.#indexes.values(), (index) => index.close())
    this.#indexes.clear()
    await Promise.all([...closing, ...this.#removals.values()])
  }

  #open(replica: IndexedReplica, definition: KeyIndexDefinition): void {
    const services = (this.#services ??= this.#openServices())
    const folder = folderOf(replica, definition)
    const owner = `${this.#options.host.directoryId}/${replica.log.incarnation}/${folder}`
    const directory = new RunDirectory(services, `${this.#root}/${folder}`, owner)
    const isDirectoryFree = this.#removals.get(folder) ?? Promise.resolve()
    this.#indexes.set(folder, new KeyIndex({ services, replica, definition, directory, isDirectoryFree }))
    this.#schedulePurge(services)
    if (this.#watched.has(replica)) return
    this.#watched.add(replica)
    const folders = this.#options.definitions.map((known) => folderOf(replica, known))
    replica.addListener({
      onProgress: () => {
        if (replica.isClosed) this.configure(replica)
        else for (const name of folders) this.#indexes.get(name)?.onProgress()
      },
    })
  }

  #remove(folder: string): void {
    const { disk, log } = this.#options.env
    const path = `${this.#root}/${folder}`
    const removal = Promise.all([this.#removals.get(folder), this.#indexes.get(folder)?.close()])
      .then(() => removeRunDirectory(disk, path))
      .catch((error: unknown) => log.warn('a key index could not be deleted', { path, error: stackOfError(error) }))
      .finally(() => this.#removals.get(folder) === removal && this.#removals.delete(folder))
    this.#indexes.delete(folder)
    this.#removals.set(folder, removal)
  }

  #schedulePurge(services: KeyIndexServices): void {
    this.#purgeTimer ??= services.env.timers.after(services.limits.purgeIntervalMs, () => {
      this.#purgeTimer = undefined
      forEachInTurns(services.env, [...this.#indexes.values()], (index) => index.purge())
      if (this.#indexes.size > 0) this.#schedulePurge(services)
    })
  }

  #openServices(): KeyIndexServices {
    const { env, dataDir, host, memory } = this.#options
    const { tableBytes, summaryBytes } = keyIndexMemoryOf(memory.bytes)
    return {
      env,
      disk: env.disk,
      log: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
      limits: { ...KEY_INDEX_LIMITS },
      files: new OpenRunFiles(env.disk, OPEN_RUNS_MAX),
      summaries: new RunSummaryCache(summaryBytes),
      tableMemory: { bytes: 0, bytesMax: tableBytes, seed: env.random.below(2 ** 31) },
      limiters: {
        builds: new Limiter(4),
        flushes: new Limiter(4),
        merges: new Limiter(4),
        localReads: new Limiter(16),
        remoteReads: new Limiter(4),
      },
      counts: { rebuilds: 0 },
      async hasSpaceFor(bytes) {
        const { freeBytes, reserveBytes } = await measureDiskSpace(env.disk, { ...STORE_DEFAULTS, directory: dataDir })
        return !host.storageFull && freeBytes - bytes >= RESERVES_LEFT * reserveBytes
      },
    }
  }

  #declareMetrics(metrics: Metrics): void {
    const byTopic = (name: string, help: string, valueOf: (index: KeyIndex) => number): void =>
      metrics.readEach('gauge', { name, help, labels: ['topic'] }, () =>
        Array.from(
          Map.groupBy(this.#indexes.values(), ({ replica }) => replica.topic),
          ([topic, indexes]) => ({ labels: [topic], value: indexes.reduce((sum, index) => sum + valueOf(index), 0) }),
        ),
      )
    byTopic(
      'chronik_key_index_lag_offsets',
      "The offsets below the last stable offset that the key indexes of this node's replicas have not read",
      ({ replica, end, indexedTo }) => Math.max(0, (end ?? replica.log.highWatermark) - indexedTo),
    )
    byTopic('chronik_key_index_disk_bytes', "The size of this node's key indexes on disk", ({ diskBytes }) => diskBytes)
    metrics.read(
      'gauge',
      {
        name: 'chronik_key_index_memory_bytes',
        help: "The newest entries and the cached filters of this node's key indexes",
      },
      () => (this.#services === undefined ? 0 : this.#services.tableMemory.bytes + this.#services.summaries.bytes),
    )
    metrics.read(
      'counter',
      {
        name: 'chronik_key_index_rebuilds_total',
        help: 'How often a damaged part of a key index was rebuilt from the log',
      },
      () => this.#services?.counts.rebuilds ?? 0,
    )
  }
}

const folderOf = ({ log }: IndexedReplica, { name }: KeyIndexDefinition): string => `${log.id}.${name}`
