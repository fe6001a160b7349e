// Checks in the background that tiered storage still has the objects of the partitions that this node leads.
//
// An object is reported (a *finding*) only if the store says that it is missing or has the wrong size, and the current
// metadata still lists it. A check that fails changes no finding, so an outage neither raises nor clears one.

import type { LogId } from '#foundation/base/brand.ts'
import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TierMetadata } from './clean/clean-metadata.ts'
import { type DamagedObject, findDamagedObjects, findUnlistedRecords } from './damage-check.ts'
import { tieredPartitionOf } from './object-names.ts'
import { checkRequestGapMs, type TierIntervals } from './tier-intervals.ts'

/** After this many checks, the most urgent partitions are chosen again. */
const CHECKS_PER_ROUND = 100
/** The most findings that are listed. It is small, because they are sent to every peer once a second. */
const LISTED_MAX = 10
const LOG_INTERVAL_MS = 3_600_000

export interface MonitoredReplica {
  readonly topic: string
  readonly log: Pick<ReplicatedLog, 'id' | 'localStart' | 'logStart' | 'readBarrier' | 'role'>
}

export interface BucketMonitorOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'random' | 'timers'> & { readonly host: Pick<Env['host'], 'fatal'> }
  readonly store: Pick<ObjectStore, 'get' | 'list'>
  readonly metadata: Pick<TierMetadata, 'catchUp' | 'hasTopic' | 'tiers'>
  readonly replicas: () => Iterable<MonitoredReplica>
  /** Uploads the partition's damaged objects again, as far as this node has their records on disk. */
  readonly repair: (log: LogId) => void
  readonly metrics: Metrics
  /** The time between two checks of an intact partition. Negative if nothing is to be checked. */
  readonly intervalMs: number
  /** The fixed intervals of tiered storage, which set the delay of a recheck and the gap between two requests. */
  readonly pace: TierIntervals
}

interface Watched {
  replica: MonitoredReplica
  dueMs: number
  /** When the partition counts as unchecked, unless a check has succeeded by then. */
  overdueMs: number
  /** Whether the last check found records that the manifest does not list. */
  hasUnlisted?: boolean
}

interface Finding {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
  readonly objects: number
}

export class BucketMonitor {
  readonly #options: BucketMonitorOptions
  readonly #store: BucketMonitorOptions['store']
  readonly #quietLog: QuietLog
  readonly #closing = new AbortController()
  readonly #found = new Map<LogId, Finding>()
  /** The time until a damaged partition is checked again, or a failed check is repeated. */
  readonly #recheckMs: number
  #watched = new Map<LogId, Watched>()
  #unchecked = 0
  #nextRequestMs = 0

  constructor(options: BucketMonitorOptions) {
    const { env, store, metrics, intervalMs, pace } = options
    this.#options = options
    this.#recheckMs = Math.min(intervalMs, pace.cleanMs)
    this.#quietLog = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    this.#store = {
      get: (name, range) => this.#paced(() => store.get(name, range)),
      list: (prefix, after) => this.#paced(() => store.list(prefix, after)),
    }
    metrics.read(
      'gauge',
      {
        name: 'chronik_remote_damaged_partitions',
        help: 'Tiered partitions in which this node has found an object to be missing or to have the wrong size',
      },
      () => this.#found.size,
    )
    metrics.read(
      'gauge',
      {
        name: 'chronik_remote_unchecked_partitions',
        help: 'Tiered partitions that this node leads, whose check is late by more than chronik.object.check.interval.ms',
      },
      () => this.#unchecked,
    )
  }

  start(): void {
    const { env, intervalMs } = this.#options
    if (intervalMs < 0) return
    this.#run().catch((error: unknown) => {
      if (!this.#closing.signal.aborted) env.host.fatal('the check of tiered storage failed', error)
    })
  }

  close(): void {
    this.#closing.abort()
  }

  /** Undefined if there is nothing to report. */
  findings(): BucketFindings | undefined {
    if (this.#found.size + this.#unchecked === 0) return undefined
    const listed = [...this.#found.values()].slice(0, LISTED_MAX)
    return {
      damagedPartitions: this.#found.size,
      damaged: listed.map(({ topic, partition, from, to }) => ({ topic, partition, from, to })),
      uncheckedPartitions: this.#unchecked,
    }
  }

  /** Checks the partition soon, because something else has come across a missing or damaged object. */
  expedite(log: LogId): void {
    const watched = this.#watched.get(log)
    if (watched === undefined) return
    watched.dueMs = Math.min(watched.dueMs, this.#options.env.clock.monotonicMs() + this.#recheckMs)
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    for (let hasMore = false; ; hasMore = await this.#round()) {
      if (!hasMore) await sleepFor(this.#options.env.timers, this.#recheckMs, signal)
      if (signal.aborted) return
    }
  }

  /** Checks the partitions that have been due for longest. Returns true if the next round should follow at once. */
  async #round(): Promise<boolean> {
    const { clock } = this.#options.env
    const due = await this.#findDue()
    for (const watched of due.slice(0, CHECKS_PER_ROUND)) {
      try {
        this.#record(watched, await this.#damageOf(watched))
      } catch (error) {
        if (!(error instanceof ObjectStoreError) || this.#closing.signal.aborted) throw error
        watched.dueMs = clock.monotonicMs() + this.#recheckMs
        const fields = { ...namesOf(watched.replica), error: error.message }
        this.#quietLog.warn('tiered storage could not be checked for missing objects; retrying', fields)
        if (error.code === 'unavailable') return false
      }
    }
    return due.length > CHECKS_PER_ROUND
  }

  async #findDue(): Promise<Watched[]> {
    const { env, metadata, replicas, intervalMs } = this.#options
    const nowMs = env.clock.monotonicMs()
    const all = new Map<LogId, Watched>()
    for await (const replica of new Turns(env.timers).each([...replicas()])) {
      const { id, role } = replica.log
      // A former leader keeps its finding up to date, so that an election does not silence the alert.
      if (!metadata.tiers.has(id) || (role.kind !== 'leader' && !this.#found.has(id))) continue
      // New partitions are due in a random order, or else a node that restarts often would never reach the last ones.
      const watched = this.#watched.get(id) ?? {
        replica,
        dueMs: nowMs - env.random.float(),
        overdueMs: nowMs + intervalMs,
      }
      watched.replica = replica
      all.set(id, watched)
    }
    this.#watched = all
    for (const id of this.#found.keys()) if (!all.has(id)) this.#found.delete(id)
    const each = [...all.values()]
    this.#unchecked = each.filter(({ overdueMs }) => overdueMs < nowMs).length
    return each.filter(({ dueMs }) => dueMs <= nowMs).sort((a, b) => a.dueMs - b.dueMs)
  }

  async #damageOf(watched: Watched): Promise<readonly DamagedObject[]> {
    const { log } = watched.replica
    const { metadata, repair } = this.#options
    let damage = await findDamagedObjects(this.#store, metadata, log.id)
    // A manifest may have been corrupted in transit.
    if (!damage.isListed) damage = await findDamagedObjects(this.#store, metadata, log.id)
    const unlisted = await findUnlistedRecords(metadata, log)
    // Report unlisted records only if the previous check found some too, because a new leader may still be applying the
    // log start offset.
    const objects = [...damage.objects, ...(watched.hasUnlisted === true ? unlisted : [])]
    watched.hasUnlisted = unlisted.length > 0
    // The tier state of a deleted topic outlives its objects.
    if (!metadata.hasTopic(tieredPartitionOf(log.id).topicId)) return []
    // A list of segments is made again from the bucket, and a segment from the records on this disk.
    if (!damage.isListed || damage.objects.some(({ from }) => from >= log.localStart)) repair(log.id)
    return objects.filter(({ to }) => to > log.logStart)
  }

  #record(watched: Watched, objects: readonly DamagedObject[]): void {
    const { env, intervalMs } = this.#options
    const { id } = watched.replica.log
    const names = namesOf(watched.replica)
    const [first] = objects
    const nowMs = env.clock.monotonicMs()
    watched.dueMs = nowMs + (first === undefined && watched.hasUnlisted !== true ? intervalMs : this.#recheckMs)
    watched.overdueMs = nowMs + 2 * intervalMs
    if (first === undefined) {
      if (this.#found.delete(id)) env.log.info('tiered storage has every object of the partition again', names)
      return
    }
    const from = Math.min(...objects.map((object) => object.from))
    const to = Math.max(...objects.map((object) => object.to))
    if (objects.length > (this.#found.get(id)?.objects ?? 0)) {
      env.log.error('objects in tiered storage are missing or damaged: run "chronik tier check"', {
        ...names,
        firstOffset: from,
        lastOffset: to - 1,
        objects: objects.length,
        first: `${first.name} ${first.problem}`,
      })
    }
    this.#found.set(id, { ...names, from, to, objects: objects.length })
  }

  async #paced<T>(request: () => Promise<T>): Promise<T> {
    const { env, pace } = this.#options
    const { signal } = this.#closing
    const nowMs = env.clock.monotonicMs()
    const atMs = Math.max(nowMs, this.#nextRequestMs)
    this.#nextRequestMs = atMs + checkRequestGapMs(pace)
    await sleepFor(env.timers, atMs - nowMs, signal)
    signal.throwIfAborted()
    return request()
  }
}

const namesOf = ({ topic, log }: MonitoredReplica): Pick<Finding, 'topic' | 'partition'> => ({
  topic,
  partition: tieredPartitionOf(log.id).partition,
})
