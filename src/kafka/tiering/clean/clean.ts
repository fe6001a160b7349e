// The bucket cleanup that runs on every node. It deletes the objects of deleted topics and of topics with tiering
// disabled, and orphans. The work is idempotent and not urgent, so failures are retried in the next run.
//
// A leader that fails during an upload leaves orphans. `metadata.tiers` names each manifest and the leader epoch that
// committed it.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { cleanDeletedTopic, findDeletedTieredTopics } from './clean-deleted.ts'
import { advanceLogStartPastTier } from './clean-disabled.ts'
import { fenceEarlierTierEpochs, type TierFencingDeps } from './clean-epoch.ts'
import type { TierMetadata } from './clean-metadata.ts'
import { TierCleanupMetrics } from './clean-metrics.ts'
import {
  type FoundOrphans,
  type OrphanScanPartitionFilter,
  OrphanCheck,
  type OrphanCheckPage,
  DELETED_TOPICS_CURSOR,
} from './orphan-check.ts'
import { findOrphanedObjects } from './orphans.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import { TIER_INTERVALS, type TierIntervals } from '../tier-intervals.ts'

const FAILURE_LOG_INTERVAL_MS = 60 * 60_000
/**
 * The first orphan check runs at a random time within this fraction of the interval, to spread nodes that started
 * together.
 */
const FIRST_CHECK_FRACTION = 1 / 4

/** This node's replica of a partition. */
export interface TieredReplica {
  readonly topic: string
  readonly config: TopicConfigs
  readonly log: Pick<ReplicatedLog, 'bytes' | 'id' | 'localStart' | 'logStart' | 'role' | 'segments'>
  deleteRecords(offset: number): Promise<unknown>
}

export interface TierCleanerOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'random' | 'timers'>
  /** The object store, and the node's cache of manifests (`lists`). */
  readonly bucket: { readonly store: ObjectStore; readonly lists: ManifestCache }
  readonly metadata: TierMetadata
  readonly deleter: TierFencingDeps['deleter']
  readonly metrics: Metrics
  readonly replicas: () => Iterable<TieredReplica>
  /**
   * Whether this node is the active controller, which cleans up after deleted topics. It is harmless if two nodes do so
   * at once.
   */
  readonly isController: () => boolean
  readonly pace?: TierIntervals
}

export class TierCleaner {
  readonly #options: TierCleanerOptions
  readonly #check: OrphanCheck
  readonly #metrics: TierCleanupMetrics
  readonly #failures: QuietLog
  readonly #pace: TierIntervals
  readonly #timers = new Set<Timer>()
  #closed = false

  constructor(options: TierCleanerOptions) {
    const { env, bucket, metadata, metrics, replicas } = options
    this.#options = options
    this.#pace = options.pace ?? TIER_INTERVALS
    this.#check = new OrphanCheck(bucket, metadata, env)
    this.#metrics = new TierCleanupMetrics(metrics, { replicas, metadata })
    this.#failures = new QuietLog({ clock: env.clock, log: env.log, intervalMs: FAILURE_LOG_INTERVAL_MS })
  }

  start(): void {
    const { random } = this.#options.env
    const { cleanMs, orphansMs } = this.#pace
    this.#every(cleanMs, cleanMs, () => this.clean())
    this.#every(orphansMs, random.below(orphansMs * FIRST_CHECK_FRACTION), () => this.removeOrphans())
  }

  close(): void {
    this.#closed = true
    for (const timer of this.#timers) timer.cancel()
    this.#timers.clear()
  }

  /**
   * Runs one page of the manual orphan check, starting after the cursor `after`. Covers all partitions, not just those
   * that this node leads. With `remove`, it deletes the orphans. It skips a partition for which `inspect` returns
   * false. Throws ObjectStoreError.
   */
  async checkOrphans(remove: boolean, after?: string, inspect?: OrphanScanPartitionFilter): Promise<OrphanCheckPage> {
    const page = await this.#check.checkPage({ remove }, after, inspect)
    this.#metrics.count(page, remove)
    return page
  }

  /** The frequent cleanup: topics with tiering disabled and, on the controller, deleted topics. */
  async clean(): Promise<void> {
    const { bucket, metadata, env, isController, replicas } = this.#options
    const turns = new Turns(env.timers)
    for await (const replica of turns.each([...replicas()])) {
      // This does nothing unless the topic's tiering was disabled with deletion of its tiered data.
      await this.#attempt(() => advanceLogStartPastTier(replica, metadata))
    }
    if (!isController()) return
    for (const [topicId, tiers] of await findDeletedTieredTopics(metadata, turns)) {
      await this.#attempt(async () => {
        await cleanDeletedTopic(bucket.store, metadata, topicId, tiers)
        env.log.info('deleted the objects of a deleted topic', { topicId })
      })
    }
  }

  /**
   * Deletes orphans of the partitions that this node leads, and of deleted topics. Objects younger than a day are kept
   * as a safety margin.
   */
  async removeOrphans(): Promise<void> {
    const { env, isController, replicas } = this.#options
    const options = { remove: true, beforeMs: env.clock.nowMs() - this.#pace.orphansMs }
    for await (const { log } of new Turns(env.timers).each([...replicas()])) {
      await this.#attempt(async () => {
        if (await this.#fenceEarlierLeaders(log)) this.#reportDeleted(await this.#check.ofPartition(log.id, options))
      })
    }
    if (!isController()) return
    await this.#attempt(async () => {
      let after: string | undefined
      do {
        // `sparesTopics` keeps an unknown topic that has a manifest, because metadata may have been lost.
        const page = await this.#check.checkPage({ ...options, sparesTopics: true }, after ?? DELETED_TOPICS_CURSOR)
        this.#reportDeleted(page)
        after = page.next
      } while (after !== undefined)
    })
  }

  /**
   * Returns true if this node leads the partition and earlier leaders can no longer commit uploads. If those leaders
   * left unreferenced objects, fences their epochs first.
   */
  async #fenceEarlierLeaders(log: TieredReplica['log']): Promise<boolean> {
    const { bucket, metadata, deleter, env } = this.#options
    const { id, role } = log
    const state = metadata.tiers.get(id)
    // A leader is `established` once it has committed an entry in its own epoch.
    if (state === undefined || role.kind !== 'leader' || !role.established) return false
    // Skip the partition if there is a gap between the tiered data and the local log. The cluster may have lost its
    // newest metadata, and apparent orphans may hold the missing records.
    if (log.localStart > Math.max(log.logStart, state.end.offset)) return false
    const { epoch } = role
    if (state.epoch >= epoch) return true
    for await (const objects of findOrphanedObjects(bucket, id, { ...state, epoch })) {
      if (objects.length === 0) continue
      return fenceEarlierTierEpochs({ ...bucket, metadata, deleter, random: env.random }, id, state, epoch)
    }
    return false
  }

  #reportDeleted(found: FoundOrphans): void {
    const { count, bytes, objects } = found
    if (count === 0) return
    this.#metrics.count(found, true)
    const first = objects[0]?.name
    this.#options.env.log.info('deleted orphaned objects from the bucket', { count, bytes, first })
  }

  /** Runs one cleanup step. A store error is logged, so that it does not block the other steps. */
  async #attempt(act: () => Promise<void>): Promise<void> {
    if (this.#closed) return
    try {
      await act()
    } catch (error) {
      if (!(error instanceof ObjectStoreError) || this.#closed) throw error
      this.#metrics.failed.add()
      this.#failures.warn('cleanup of the bucket failed; retrying', { error: error.message })
    }
  }

  /** Runs `run` repeatedly. The interval starts when the previous run has ended. */
  #every(intervalMs: number, delayMs: number, run: () => Promise<void>): void {
    const timer = this.#options.env.timers.after(delayMs, () => {
      this.#timers.delete(timer)
      run()
        .catch((error: unknown) => {
          if (this.#closed) return
          this.#options.env.log.error('cleanup of the bucket failed unexpectedly; retrying', {
            error: stackOfError(error),
          })
        })
        .finally(() => {
          if (!this.#closed) this.#every(intervalMs, intervalMs, run)
        })
    })
    this.#timers.add(timer)
  }
}
