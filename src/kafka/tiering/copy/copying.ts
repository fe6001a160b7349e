// Schedules a node's uploads to tiered storage. It uploads the closed segments of the partitions that the node leads
// and maintains their manifests, a few partitions at a time, round-robin and within the node's rate limit.
//
// `lists` caches manifests, and `register` records the current one in the cluster metadata. Each partition's
// `TierWriter` does the work.

import type { LogId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { StoreError } from '#log/storage/store.ts'
import { type TierUploadLag, TierUploadMetrics } from './copy-metrics.ts'
import { TierUploadThrottle } from './upload-throttle.ts'
import { type UploadableLog, CopyingOver, TierWriter, type TierWriterOptions } from './tier-writer.ts'
import { DelayedObjectDeleter } from '../clean/delayed-deleter.ts'
import { LogChanged } from './segment-body.ts'
import { TieredSegmentRepair } from './segment-repair.ts'
import type { PartitionTxnState } from './segment-upload.ts'
import { outageBackoffMs, StoreOutageBackoff } from '../store-outage.ts'
import type { TierLimits } from '../tier-limits.ts'
import { TIER_INTERVALS, type TierIntervals } from '../tier-intervals.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import { Overtaken, Unsettled } from '../manifest-writer.ts'
import type { TierStateStore } from '../tier-state-store.ts'

const AT_ONCE = 4
/** This many failures in a row are not logged, because the metadata quorum may briefly have no leader. */
const UNLOGGED_FAILURES = 3
const LOG_INTERVAL_MS = 3_600_000
/**
 * How long `close` waits, which must leave a stopping node the time to close its files. Uploads still pending after
 * that are abandoned, which is harmless.
 */
const CLOSE_MS = 200

/** A replica on this node, of a topic with remote.storage.enable. */
export interface UploadablePartition {
  readonly topic: string
  readonly log: UploadableLog
  readonly transactions: PartitionTxnState
  /** False if remote.log.copy.disable is set. No new segments are uploaded then, but expired ones are still deleted. */
  readonly copies: boolean
}

export interface TierUploaderOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'scheduler' | 'random' | 'log'>
  readonly clusterId: string
  /** Object names are relative to the cluster's folder. */
  readonly store: ObjectStore
  readonly lists: ManifestCache
  readonly register: TierStateStore
  readonly partitions: () => Iterable<UploadablePartition>
  readonly bytesPerSecond: () => number
  readonly metrics: Metrics
  readonly limits?: TierLimits
  readonly pace?: TierIntervals
}

interface LedPartition {
  readonly writer: TierWriter
  copies: boolean
  state: 'resting' | 'queued' | 'running'
  failures: number
  notBeforeMs: number
}

export class TierUploader {
  readonly #options: TierUploaderOptions
  readonly #turns: Turns
  readonly #pace: TierIntervals
  readonly #budget: TierUploadThrottle
  readonly deleter: DelayedObjectDeleter
  readonly #repair: TieredSegmentRepair
  readonly #outage: StoreOutageBackoff
  readonly #metrics: TierUploadMetrics
  readonly #quietLog: QuietLog
  readonly #led = new Map<LogId, LedPartition>()
  /** Partitions with work to do, longest waiting first. */
  readonly #queue = new Set<LedPartition>()
  readonly #running = new Set<Promise<void>>()
  #scanTimer: Timer | undefined
  #storeTimer: Timer | undefined
  /** When an upload last succeeded, or when work began to queue up. */
  #workedMs: number
  #isClosed = false

  constructor(options: TierUploaderOptions) {
    this.#options = options
    const { env, store, lists, register, bytesPerSecond, metrics } = options
    this.#turns = new Turns(env.timers)
    this.#pace = options.pace ?? TIER_INTERVALS
    this.#budget = new TierUploadThrottle({ env, bytesPerSecond })
    this.#outage = new StoreOutageBackoff(env, this.#pace)
    this.#quietLog = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    this.#workedMs = env.clock.monotonicMs()
    this.#metrics = new TierUploadMetrics(metrics, {
      lags: () => this.#lags(),
      stalledMs: () => (this.#isBehind() ? env.clock.monotonicMs() - this.#workedMs : 0),
    })
    this.#repair = new TieredSegmentRepair({
      env,
      store,
      lists,
      register,
      replicaOf: (id) => [...options.partitions()].find(({ log }) => log.id === id),
      pace: (bytes) => this.#budget.take(bytes),
      onRepaired: () => this.#metrics.repairedObjects.add(),
    })
    this.deleter = new DelayedObjectDeleter({
      env,
      store,
      lists,
      register,
      pace: this.#pace,
      onDeleted: (objects) => this.#metrics.deletedObjects.add(objects),
      onFailed: (error) => {
        env.log.error('a deletion from the bucket failed; retrying', { error: textOf(error) })
      },
    })
  }

  start(): void {
    this.#scheduleScan(0)
  }

  /** Uploads the partition's missing objects again, whether or not this node leads. Only a leader replaces a manifest. */
  repair(log: LogId): void {
    this.#led.get(log)?.writer.doubtManifest()
    this.#repair.request(log)
  }

  /**
   * Resolves when no upload is running, or after `CLOSE_MS`. Slower store requests finish on their own, without effect.
   */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#scanTimer?.cancel()
    this.#storeTimer?.cancel()
    this.#queue.clear()
    for (const { writer } of this.#led.values()) writer.stop()
    this.#repair.close()
    this.#budget.close()
    await raceTimeout(this.#options.env.timers, Promise.all(this.#running), CLOSE_MS)
    this.deleter.close()
  }

  // Finding partitions with work to do.

  #scheduleScan(ms: number): void {
    if (this.#isClosed) return
    this.#scanTimer = this.#options.env.timers.after(ms, () => {
      this.#scanPartitions()
        .catch((error: unknown) => {
          const fields = { error: textOf(error) }
          this.#options.env.log.error('the search for segments to upload failed; retrying', fields)
        })
        .finally(() => this.#scheduleScan(this.#pace.lookMs))
    })
  }

  async #scanPartitions(): Promise<void> {
    const localLogs = new Set<LogId>()
    for await (const partition of this.#turns.each(this.#options.partitions())) {
      if (this.#isClosed) return
      const { role, id } = partition.log
      // A leader is `established` once it has committed an entry in its own epoch.
      if (role.kind !== 'leader' || !role.established) continue
      localLogs.add(id)
      this.#scanPartition(partition)
    }
    for (const [id, led] of this.#led) if (!localLogs.has(id) || !led.writer.leads) this.#leave(id, led)
    this.#begin()
  }

  #scanPartition(partition: UploadablePartition): void {
    const { log, copies } = partition
    let led = this.#led.get(log.id)
    if (led !== undefined && !led.writer.leads) {
      this.#leave(log.id, led)
      led = undefined
    }
    if (led === undefined) {
      led = {
        writer: new TierWriter(this.#writerOptions(partition)),
        copies,
        state: 'resting',
        failures: 0,
        notBeforeMs: 0,
      }
      this.#led.set(log.id, led)
    }
    led.copies = copies
    this.#queueIfDue(led)
  }

  #writerOptions({ log, topic, transactions }: UploadablePartition): TierWriterOptions {
    const { env, clusterId, store, lists, register, limits } = this.#options
    return {
      env,
      clusterId,
      store,
      lists,
      register,
      log,
      topic,
      transactions,
      epoch: log.role.epoch,
      disposal: this.deleter,
      times: this.#pace,
      pace: (bytes) => this.#budget.take(bytes),
      onCopied: ({ bytes }) => {
        this.#workedMs = env.clock.monotonicMs()
        this.#metrics.copiedSegments.add()
        this.#metrics.copiedBytes.add(bytes)
      },
      ...(limits === undefined ? {} : { limits }),
    }
  }

  /** Stops uploading for the partition. If its writer is running, `#run` cleans it up when it returns. */
  #leave(id: LogId, led: LedPartition): void {
    led.writer.stop()
    if (this.#led.get(id) === led) this.#led.delete(id)
    this.#queue.delete(led)
    if (led.state !== 'running') led.writer.end()
  }

  #queueIfDue(led: LedPartition): void {
    if (led.state !== 'resting' || this.#isClosed) return
    if (led.notBeforeMs > this.#options.env.clock.monotonicMs()) return
    if (!led.writer.isDue(led.copies)) return
    if (!this.#isBehind()) this.#workedMs = this.#options.env.clock.monotonicMs()
    led.state = 'queued'
    this.#queue.add(led)
  }

  // Running the queued partitions.

  #begin(): void {
    for (const led of this.#queue) {
      if (this.#isClosed || this.#running.size >= this.#atOnce()) return
      const { waitMs } = this.#outage
      if (waitMs > 0) {
        this.#beginLater(waitMs)
        return
      }
      this.#queue.delete(led)
      led.state = 'running'
      const running: Promise<void> = this.#run(led).finally(() => {
        this.#running.delete(running)
        this.#begin()
      })
      this.#running.add(running)
    }
  }

  #atOnce(): number {
    return this.#outage.isActive ? 1 : AT_ONCE
  }

  #beginLater(ms: number): void {
    this.#storeTimer?.cancel()
    this.#storeTimer = this.#options.env.timers.after(ms, () => this.#begin())
  }

  async #run(led: LedPartition): Promise<void> {
    const { writer } = led
    try {
      const didSomething = await writer.run(led.copies)
      this.#onStoreWorked()
      led.failures = 0
      this.#workedMs = this.#options.env.clock.monotonicMs()
      if (!didSomething) led.notBeforeMs = this.#workedMs + this.#pace.lookMs
    } catch (error) {
      this.#onFailed(led, error)
    }
    led.state = 'resting'
    if (writer.leads) this.#queueIfDue(led)
    else writer.end()
  }

  #onStoreWorked(): void {
    if (!this.#outage.isActive) return
    this.#outage.worked()
    this.#quietLog.forget('store')
    this.#options.env.log.info('uploads to tiered storage have resumed', {})
  }

  #onFailed(led: LedPartition, error: unknown): void {
    // `CopyingOver` only says that the leadership has ended or the node is stopping.
    if (error instanceof CopyingOver || !led.writer.leads) return
    this.#metrics.failures.add()
    led.failures++
    const { env } = this.#options
    const fields = { partition: led.writer.name, error: textOf(error) }
    const isAway = error instanceof ObjectStoreError && error.code === 'unavailable'
    if (isAway || (error instanceof ObjectStoreError && error.code === 'refused')) {
      this.#outage.failed()
      const message = 'uploads to tiered storage are failing; retrying'
      this.#quietLog.write('warn', 'store', message, fields)
      // Skip the partition's own backoff if the whole store is unavailable, because `#outage` already delays all
      // uploads.
      if (isAway) return
    }
    led.notBeforeMs = env.clock.monotonicMs() + outageBackoffMs(led.failures, this.#pace, env.random)
    if (!isExpected(error)) {
      env.log.error('an upload to tiered storage failed unexpectedly; retrying', fields)
    } else if (led.failures > UNLOGGED_FAILURES || isCorrupt(error)) {
      this.#quietLog.warn('uploads of a partition are failing; retrying', fields)
    }
  }

  // Metrics.

  #isBehind(): boolean {
    if (this.#queue.size > 0 || this.#running.size > 0) return true
    for (const { failures } of this.#led.values()) if (failures > 0) return true
    return false
  }

  *#lags(): Iterable<TierUploadLag | undefined> {
    for (const { writer, copies } of this.#led.values()) {
      yield copies ? writer.lag() : undefined
    }
  }
}

/**
 * Whether the error occurs in normal operation. The segments may change during an upload (`LogChanged`), and the
 * controller may not confirm a new manifest (`Unsettled`) or may have committed another first (`Overtaken`).
 */
const isExpected = (error: unknown): boolean =>
  error instanceof ObjectStoreError ||
  error instanceof StoreError ||
  error instanceof LogChanged ||
  error instanceof Unsettled ||
  error instanceof Overtaken

const isCorrupt = (error: unknown): boolean => error instanceof ObjectStoreError && error.code === 'corrupt'

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return isExpected(error) ? error.message : (error.stack ?? error.message)
}
