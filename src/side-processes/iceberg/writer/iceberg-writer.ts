// The Iceberg writer: a process beside the nodes that copies topics into Iceberg tables, each committed record exactly
// once (decision 0079). It keeps no state of its own. The controller says which tables it holds, and each table stores
// the offsets to continue from, atomically with its rows. So any writer can replace one that has died.
//
// Four loops run side by side, so that none waits for another:
// - The writer's lease is its heartbeat to the controller. When it expires, other writers may take the tables.
// - The warehouse lease keeps a clone of the cluster from changing the original's files.
// - Discovery reads the cluster's metadata, and claims this writer's share of the tables.
// - The scheduler gives each table turns. A turn has one round, and then maintenance and a status report.

import { messageOfError } from '#foundation/base/error-text.ts'
import { ICEBERG_ID_LENGTH_MAX } from '#foundation/base/features/iceberg-table.ts'
import { describeIceberg, renewIcebergLease } from '#clients/client/admin/iceberg.ts'
import { isRequestFailure, isTransient } from '#clients/client/client-error.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { raceTimeout, sleepFor } from '#foundation/env/retry.ts'
import { CachedSchemas } from './cached-schemas.ts'
import { HeldTables } from './held-tables.ts'
import { TopicReader } from './reading/topic-reader.ts'
import { TableContexts } from './table-contexts.ts'
import { TurnScheduler } from './turn-scheduler.ts'
import { WarehouseFences } from './warehouse-fences.ts'
import { declareWriterMetrics } from './writer-metrics.ts'
import {
  WRITER_LIMITS,
  WriterCounts,
  type WriterLimits,
  type WriterOptions,
  type WriterProgress,
} from './writer-types.ts'

const LOG_INTERVAL_MS = 60_000
const RENEWALS_PER_LEASE = 4
/** A description lists every table, so discovery slows down as they grow in number. */
const DISCOVERY_MS_PER_TABLE = 2
const RELEASE_MS = 3_000
const ID_RANDOM_BYTES = 4

export class IcebergWriter {
  /** Unique to this process. */
  readonly id: string
  readonly #options: WriterOptions
  readonly #limits: WriterLimits
  readonly #quietLog: QuietLog
  readonly #counts = new WriterCounts()
  readonly #readers: readonly TopicReader[]
  readonly #tables: HeldTables
  readonly #scheduler: TurnScheduler
  readonly #fences: WarehouseFences
  readonly #end = Promise.withResolvers<void>()
  readonly #stopping = new AbortController()
  /**
   * True once the cluster has granted the lease. Before that, a refusal means wrong settings, and ends the writer.
   * Afterwards the writer retries, because an operator may restore its access.
   */
  #hasLease = false

  constructor(options: WriterOptions) {
    const { cluster, log, converter, name, maintenanceLimits = {} } = options
    const { env } = cluster
    const limits = { ...WRITER_LIMITS, ...options.limits }
    const suffix = `-${Buffer.from(env.random.bytes(ID_RANDOM_BYTES)).toString('hex')}`
    this.id = name.replaceAll(/[^\w.:@-]/g, '_').slice(0, ICEBERG_ID_LENGTH_MAX - suffix.length) + suffix
    this.#options = options
    this.#limits = limits
    this.#quietLog = new QuietLog({ clock: env.clock, log, intervalMs: LOG_INTERVAL_MS })
    this.#readers = Array.from({ length: limits.roundsMax }, () => new TopicReader(cluster, log, limits.chunkBytes))
    const contexts = new TableContexts(options)
    this.#fences = new WarehouseFences(cluster, limits.warehouseLeaseMs)
    const services = {
      cluster,
      log,
      limits,
      maintenanceLimits,
      converter,
      contexts,
      quietLog: this.#quietLog,
      counts: this.#counts,
      registry: new CachedSchemas(options.registry, { clock: env.clock, log }),
      fences: this.#fences,
    }
    this.#tables = new HeldTables(services, this.id, options.externalCatalog?.url ?? null)
    this.#scheduler = new TurnScheduler(env, this.#readers, () => this.#tables.all)
    if (options.metrics !== undefined) declareWriterMetrics(options.metrics, () => this.progress)
  }

  get progress(): WriterProgress {
    return { ...this.#counts, tables: this.#tables.progress }
  }

  /**
   * Runs until `stop`. It waits for whatever is unavailable, and a table's failure only shows in that table's status.
   * Throws the client's error if the cluster refuses the writer's credentials or ACLs from the start.
   */
  async run(): Promise<void> {
    const { timers } = this.#options.cluster.env
    const { leaseMs, stopMs } = this.#limits
    const turns = this.#scheduler.run().catch(this.#end.reject)
    const loops = [
      this.#repeat('look for topics', () => this.#discover()),
      this.#repeat('renew its lease', async () => {
        if (this.#hasLease) await this.#renew(leaseMs)
        return leaseMs / RENEWALS_PER_LEASE
      }),
    ]
    // A stop does not wait for this loop, whose requests may hang on the warehouse.
    void this.#repeat('renew the lease of the warehouse', async () => {
      await this.#fences.keepAlive()
      return this.#limits.warehouseLeaseMs / RENEWALS_PER_LEASE
    })
    try {
      await this.#end.promise
    } finally {
      this.#stopping.abort()
      this.#tables.close()
      this.#scheduler.stop()
      await raceTimeout(timers, turns, stopMs)
      for (const reader of this.#readers) reader.close()
      // The loops must end first, so that no late renewal undoes the release.
      await raceTimeout(
        timers,
        Promise.all(loops).then(() => this.#release()),
        RELEASE_MS,
      )
    }
  }

  /** `run` resolves once what has been read is committed and the tables are released, or after a bounded wait. */
  stop(): void {
    this.#end.resolve()
  }

  /** Returns the pause before the next discovery. */
  async #discover(): Promise<number> {
    const { discoveryMs, leaseMs } = this.#limits
    const description = await describeIceberg(this.#options.cluster)
    if (this.#stopping.signal.aborted) return 0
    if (!this.#hasLease) {
      if (description.warehouse === null && description.topics.length === 0) {
        this.#quietLog.warn(
          'the cluster has no warehouse yet: set chronik.iceberg.warehouse, and finish any upgrade',
          {},
        )
        return discoveryMs
      }
      await this.#renew(leaseMs)
      this.#hasLease = true
    }
    try {
      await this.#tables.reconcile(description, () => this.#scheduler.wake())
    } finally {
      this.#scheduler.wake()
    }
    return Math.max(discoveryMs, DISCOVERY_MS_PER_TABLE * description.tables.length)
  }

  #renew(leaseMs: number): Promise<void> {
    return renewIcebergLease(this.#options.cluster, { writerId: this.id, leaseMs })
  }

  /** If it fails, the lease expires a little later. */
  async #release(): Promise<void> {
    if (this.#hasLease) await this.#renew(0).catch((error: unknown) => this.#warn('release its tables', error))
  }

  /** Runs `step`, which returns the pause before the next, until the writer stops. */
  async #repeat(task: string, step: () => Promise<number>): Promise<void> {
    const { signal } = this.#stopping
    while (!signal.aborted) {
      let pauseMs = Math.min(this.#limits.discoveryMs, this.#limits.leaseMs / RENEWALS_PER_LEASE)
      try {
        pauseMs = await step()
      } catch (error) {
        if (!this.#mayPass(error)) return this.#end.reject(error)
        if (!signal.aborted) this.#warn(`${task}; retrying`, error)
      }
      await sleepFor(this.#options.cluster.env.timers, pauseMs, signal)
    }
  }

  #mayPass(error: unknown): boolean {
    if (this.#hasLease) return isRequestFailure(error)
    return isTransient(error)
  }

  #warn(task: string, error: unknown): void {
    this.#quietLog.warn(`the Iceberg writer could not ${task}`, { reason: messageOfError(error) })
  }
}
