// Finds and deletes orphaned objects in the bucket. In a manual check any node scans all partitions, page by page. In
// the automatic check each leader scans its own (`clean.ts`).

import { assert } from '#foundation/base/assert.ts'
import type { LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Env } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type ListedObject, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { deleteObjects } from './clean-deleted.ts'
import type { TierMetadata } from './clean-metadata.ts'
import { isManifest, tieredPartitionOf } from '../object-names.ts'
import { type Bucket, findDeletedTopicFolders, objectsOfTopic, findOrphanedObjects } from './orphans.ts'

/** Limits on the work done for one request, so that it is answered quickly. */
const PARTITIONS_AT_ONCE = 20
const PAGE_MS_MAX = 2000
const REPORTED_NAMES_MAX = 1000
/**
 * The cursor prefix for the last phase of a check, which scans deleted topics. It sorts after all partition ids, and
 * may be followed by an object name.
 */
export const DELETED_TOPICS_CURSOR = '~'

export interface FoundOrphans {
  /** The orphaned objects. Truncated if there are very many. */
  readonly objects: readonly ListedObject[]
  readonly count: number
  readonly bytes: number
}

const NOTHING: FoundOrphans = { objects: [], count: 0, bytes: 0 }

export interface OrphanCheckPage extends FoundOrphans {
  /** The cursor of the next page, or undefined on the last page. */
  readonly next: string | undefined
}

export interface OrphanCheckOptions {
  readonly remove: boolean
  /** Only objects written before this time count as orphans. */
  readonly beforeMs?: number
  /**
   * If true, keeps the objects of an unknown topic that has a manifest. The topic may be unknown only because metadata
   * was lost, in which case the bucket has the only copy. Leftover uploads of a deleted topic rarely include a
   * manifest.
   */
  readonly sparesTopics?: boolean
}

/** Called for each partition before it is scanned for orphans. Returning false skips the partition. */
export type OrphanScanPartitionFilter = (log: LogId) => Promise<boolean>

export class OrphanCheck {
  readonly #bucket: Bucket
  readonly #metadata: TierMetadata
  readonly #env: Pick<Env, 'clock' | 'timers'>

  constructor(bucket: Bucket, metadata: TierMetadata, env: Pick<Env, 'clock' | 'timers'>) {
    this.#bucket = bucket
    this.#metadata = metadata
    this.#env = env
  }

  /** Scans one page of partitions or deleted topics after the cursor `after`. Throws ObjectStoreError. */
  async checkPage(
    options: OrphanCheckOptions,
    after = '',
    inspect?: OrphanScanPartitionFilter,
  ): Promise<OrphanCheckPage> {
    if (after.startsWith(DELETED_TOPICS_CURSOR)) {
      return this.#ofGoneTopics(options, after.slice(DELETED_TOPICS_CURSOR.length) || undefined)
    }
    const { clock } = this.#env
    const untilMs = clock.monotonicMs() + PAGE_MS_MAX
    const found = new OrphanTally()
    const logs = await this.#logsAfter(after)
    for (const log of logs) {
      if ((await inspect?.(log)) !== false) found.add(await this.ofPartition(log, options))
      if (clock.monotonicMs() >= untilMs) return { ...found.report, next: log }
    }
    const last = logs.length === PARTITIONS_AT_ONCE ? logs.at(-1) : undefined
    return { ...found.report, next: last ?? DELETED_TOPICS_CURSOR }
  }

  async ofPartition(log: LogId, options: OrphanCheckOptions): Promise<FoundOrphans> {
    for (;;) {
      const state = this.#metadata.tiers.get(log)
      const { topicId } = tieredPartitionOf(log)
      if (state === undefined || !this.#metadata.hasTopic(topicId)) return NOTHING
      try {
        return await this.#ofState(log, state, options)
      } catch (error) {
        // Retry if the manifest is missing because the partition's leader has replaced it in the meantime.
        const isGone = error instanceof ObjectStoreError && error.code === 'not-found'
        const isKnown = isGone && (await this.#metadata.catchUp())
        if (!isKnown || this.#metadata.tiers.get(log)?.manifest === state.manifest) throw error
      }
    }
  }

  /**
   * Scans one page of deleted topics for orphans. Skips topics that still have tier states, because the regular cleanup
   * deletes their objects.
   */
  async #ofGoneTopics(options: OrphanCheckOptions, after?: string): Promise<OrphanCheckPage> {
    const { store } = this.#bucket
    const tiered = new Set<string>()
    // `Turns` yields to the event loop at intervals, because there may be very many partitions.
    for await (const log of new Turns(this.#env.timers).each(this.#metadata.tiers.keys())) {
      tiered.add(tieredPartitionOf(log).topicId)
    }
    const found = new OrphanTally()
    const { topicIds, next } = await findDeletedTopicFolders(store, this.#metadata, after)
    for (const topicId of topicIds) {
      assert(!this.#metadata.hasTopic(topicId), () => `topic ${topicId} is taken for deleted`)
      if (tiered.has(topicId)) continue
      if (options.sparesTopics === true && (await this.#hasManifest(topicId))) continue
      for await (const objects of objectsOfTopic(store, topicId)) {
        found.add(await this.#removed(objects, options))
      }
    }
    return { ...found.report, next: next === undefined ? undefined : `${DELETED_TOPICS_CURSOR}${next}` }
  }

  async #hasManifest(topicId: string): Promise<boolean> {
    for await (const objects of objectsOfTopic(this.#bucket.store, topicId)) {
      if (objects.some(({ name }) => isManifest(name))) return true
    }
    return false
  }

  async #ofState(log: LogId, state: TierState, options: OrphanCheckOptions): Promise<FoundOrphans> {
    const found = new OrphanTally()
    for await (const objects of findOrphanedObjects(this.#bucket, log, state)) {
      found.add(await this.#removed(objects, options))
    }
    return found.report
  }

  /** Returns the objects that are old enough, and deletes them if `remove` is set. */
  async #removed(
    objects: readonly ListedObject[],
    { remove, beforeMs = Infinity }: OrphanCheckOptions,
  ): Promise<FoundOrphans> {
    const old = objects.filter(({ modifiedMs }) => modifiedMs < beforeMs)
    if (remove) await deleteObjects(this.#bucket.store, old)
    const bytes = old.reduce((sum, object) => sum + object.bytes, 0)
    return { objects: old, count: old.length, bytes }
  }

  /** Returns the next page of partition ids after `after`, in order. */
  async #logsAfter(after: string): Promise<readonly LogId[]> {
    let first: LogId[] = []
    const keepFirst = (): void => void (first = first.toSorted().slice(0, PARTITIONS_AT_ONCE))
    for await (const log of new Turns(this.#env.timers).each(this.#metadata.tiers.keys())) {
      if (log <= after) continue
      first.push(log)
      if (first.length === 2 * PARTITIONS_AT_ONCE) keepFirst()
    }
    keepFirst()
    return first
  }
}

class OrphanTally {
  report: FoundOrphans = NOTHING

  add({ objects, count, bytes }: FoundOrphans): void {
    this.report = {
      objects: [...this.report.objects, ...objects].slice(0, REPORTED_NAMES_MAX),
      count: this.report.count + count,
      bytes: this.report.bytes + bytes,
    }
  }
}
