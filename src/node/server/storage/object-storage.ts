// Tiered storage on a node that has an object store: it uploads old segments, reads them back, and deletes unused
// objects. A node is fenced from the bucket if another copy of the cluster holds the bucket's lease.
//
// open → recordsOf (used to open partitions) → serve (once they are open)
//
// `TierCleaner` deletes the unused objects from the bucket, and is unrelated to log compaction. `BucketMonitor` checks
// that the objects in each manifest exist, and reports missing or damaged ones as findings. A tier is one partition's
// entry in the cluster metadata, which names its manifest. `bounds` overrides intervals and limits in tests.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import { MetadataTierStateStore } from '#kafka/controller/metadata/metadata-tiers.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ObjectFolder } from '#foundation/objects/object-folder.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BucketMonitor } from '#kafka/tiering/bucket-monitor.ts'
import { TierCleaner } from '#kafka/tiering/clean/clean.ts'
import type { TierMetadata } from '#kafka/tiering/clean/clean-metadata.ts'
import { TierUploader } from '#kafka/tiering/copy/copying.ts'
import { DeletionGuard } from '#kafka/tiering/clean/deletion-guard.ts'
import { BucketFence, type BucketLeaseClusterMetadata } from '#kafka/tiering/fence/bucket-fence.ts'
import { DirectoryCopyDetector } from '#kafka/tiering/fence/directory-copy-detector.ts'
import { FencedObjectStore } from '#kafka/tiering/fenced-object-store.ts'
import { tieredPartitionOf } from '#kafka/tiering/object-names.ts'
import { TierAdmin } from '#kafka/tiering/tier-admin.ts'
import { ManifestCache } from '#kafka/tiering/tiered-segment-list.ts'
import {
  leaseRenewalMs,
  manifestReplacementMs,
  TIER_INTERVALS,
  type TieringOverrides,
} from '#kafka/tiering/tier-intervals.ts'
import { TierReadService } from '#kafka/tiering/read/tier-reading.ts'
import type { CleanupStack } from '../cleanup-stack.ts'

export interface ObjectStorageOptions {
  readonly env: Env
  readonly nodeId: NodeId
  readonly dataDir: string
  readonly store: ObjectStore
  readonly controller: MetadataView
  readonly metrics: Metrics
  readonly memory: MemoryBudget
  readonly closing: CleanupStack
  readonly bounds?: TieringOverrides | undefined
}

const LOG_INTERVAL_MS = 3_600_000

export class ObjectStorage {
  readonly #options: ObjectStorageOptions
  readonly #tiers: MetadataTierStateStore
  readonly #store: ObjectStore
  readonly #lists: ManifestCache
  readonly #fence: BucketFence
  readonly #reading: TierReadService
  /** Undefined until `serve` is called. */
  #copying: TierUploader | undefined
  #monitor: BucketMonitor | undefined

  constructor(options: ObjectStorageOptions) {
    const { env, dataDir, controller, metrics, closing, bounds = {} } = options
    this.#options = options
    this.#tiers = new MetadataTierStateStore({ controller, env })
    // Prefix all keys with the cluster id, because several clusters may share a bucket.
    const folder = new ObjectFolder(options.store, controller.image.clusterId)
    this.#lists = new ManifestCache(folder)
    this.#fence = new BucketFence({
      env,
      metrics,
      store: folder,
      metadata: leaseMetadata(controller),
      mark: new DirectoryCopyDetector(env.disk, dataDir),
      renewMs: leaseRenewalMs(bounds.pace ?? TIER_INTERVALS),
    })
    closing.add('the bucket lease', () => this.#fence.close())
    const deletions = new DeletionGuard({
      store: folder,
      lists: this.#lists,
      metadata: this.#metadata(),
      log: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
    })
    this.#store = new FencedObjectStore({ store: folder, fence: this.#fence, deletions })
    this.#reading = new TierReadService({
      env,
      metrics,
      directory: dataDir,
      store: this.#store,
      lists: this.#lists,
      isFenced: () => this.#fence.isFenced,
      config: () => controller.brokerConfigs(),
      ...(bounds.partBytes === undefined ? {} : { partBytes: bounds.partBytes }),
    })
    options.memory.track('tieredReads', () => this.#reading.cachedBytes)
    closing.add('reading from the object store', () => this.#reading.close())
  }

  /** Resolves with false if this node is fenced from the bucket. Fails with ObjectStoreError. */
  mayWrite(): Promise<boolean> {
    return this.#fence.mayWrite()
  }

  findings(): BucketFindings | undefined {
    return this.#monitor?.findings()
  }

  recordsOf(log: ReplicatedLog): RemoteLog {
    return this.#reading.recordsOf({
      id: log.id,
      topic: () => this.#topicName(tieredPartitionOf(log.id).topicId),
      state: () => this.#tiers.stateOf(log.id),
      epochs: () => log.epochs,
      local: log,
      onDamaged: () => this.#copying?.repair(log.id),
      onUnreadable: () => this.#monitor?.expedite(log.id),
    })
  }

  /** Starts uploading, cleaning and checking for the broker's partitions. */
  serve(broker: Pick<Broker, 'partitions'>): TierAdmin {
    const { env, nodeId, controller, metrics, closing, bounds } = this.#options
    this.#fence.start()
    const copying = new TierUploader({
      env,
      metrics,
      store: this.#store,
      lists: this.#lists,
      register: this.#tiers,
      ...bounds,
      clusterId: controller.image.clusterId,
      partitions: () => copied(broker.partitions, this.#tiers),
      bytesPerSecond: () => controller.brokerConfigs()['remote.log.manager.copy.max.bytes.per.second'],
    })
    closing.add('copying to the object store', () => copying.close())
    this.#copying = copying
    copying.start()
    void this.#tryStore()
    const cleaner = new TierCleaner({
      env,
      metrics,
      bucket: { store: this.#store, lists: this.#lists },
      metadata: this.#metadata(),
      deleter: copying.deleter,
      replicas: () => broker.partitions.all(),
      isController: () => controller.controllerId === nodeId,
      ...(bounds?.pace === undefined ? {} : { pace: bounds.pace }),
    })
    closing.add('cleaning of the object store', () => cleaner.close())
    cleaner.start()
    const monitor = new BucketMonitor({
      env,
      metrics,
      store: this.#store,
      metadata: this.#metadata(),
      replicas: () => broker.partitions.all(),
      repair: (log) => copying.repair(log),
      intervalMs: bounds?.checkMs ?? controller.brokerConfigs()['chronik.object.check.interval.ms'],
      pace: bounds?.pace ?? TIER_INTERVALS,
    })
    closing.add('checking of the object store', () => monitor.close())
    this.#monitor = monitor
    monitor.start()
    return new TierAdmin({
      store: this.#store,
      metadata: this.#metadata(),
      cleaner,
      fence: this.#fence,
      env,
      repair: (log) => copying.repair(log),
      topicName: (topicId) => this.#topicName(topicId),
      replicasOf: (log) => {
        const { topicId, partition } = tieredPartitionOf(log)
        const replicas = controller.image.topicsById.get(topicId)?.partitions[partition]?.replicas ?? []
        return { replicas, local: broker.partitions.getById(topicId, partition)?.log }
      },
      replacementMs: manifestReplacementMs(bounds?.pace ?? TIER_INTERVALS),
    })
  }

  #topicName(topicId: string): string | undefined {
    return this.#options.controller.image.topicsById.get(topicId)?.name
  }

  /**
   * Checks the object store at startup, so that a misconfiguration is logged early. A failure does not stop the node.
   */
  async #tryStore(): Promise<void> {
    const { log } = this.#options.env
    try {
      await this.#findTier()
    } catch (error) {
      // Log even unexpected errors instead of throwing, because an unhandled rejection would end the process.
      const isExpected = error instanceof ObjectStoreError
      const text = isExpected ? error.message : error instanceof Error ? error.stack : String(error)
      log.error('tiered storage cannot be read', { error: text })
    }
  }

  /** Reads one partition's manifest to verify that the configured store holds this cluster's tiered data. */
  async #findTier(): Promise<void> {
    const { env, controller } = this.#options
    for (;;) {
      const first = this.#firstTier()
      if (first === undefined) return
      const [log, { manifest }] = first
      try {
        await this.#lists.open(manifest)
        return
      } catch (error) {
        if (!(error instanceof ObjectStoreError) || error.code !== 'not-found') throw error
      }
      // The partition's leader may just have replaced the manifest, so refresh the metadata before reporting it
      // missing.
      if ((await controller.catchUp()).errorCode !== ErrorCode.NONE) return
      if (this.#tiers.stateOf(log)?.manifest !== manifest) continue
      env.log.error(
        'the object store lacks a manifest (list of tiered segments) that this cluster committed: set ' +
          'chronik.object.store to the store that has its tiered records; after a rollback, run "chronik tier check"',
        { manifest },
      )
      return
    }
  }

  /**
   * The first tiered partition of an existing topic. Deleted topics are skipped, because their objects may already be
   * gone.
   */
  #firstTier(): readonly [LogId, TierState] | undefined {
    const { tiers, topicsById } = this.#options.controller.image
    for (const tier of tiers) if (topicsById.has(tieredPartitionOf(tier[0]).topicId)) return tier
    return undefined
  }

  #metadata(): TierMetadata {
    const { controller } = this.#options
    const tiers = this.#tiers
    return {
      get tiers() {
        return controller.image.tiers
      },
      change: (change) => tiers.change(change),
      hasTopic: (topicId) => controller.image.topicsById.has(topicId),
      catchUp: async () => (await controller.catchUp()).errorCode === ErrorCode.NONE,
    }
  }
}

function leaseMetadata(controller: MetadataView): BucketLeaseClusterMetadata {
  return {
    get lease() {
      return controller.image.bucketLease
    },
    get hasTiers() {
      return controller.image.tiers.size > 0
    },
    get nodeCount() {
      return controller.image.brokers.size
    },
    catchUp: async () => (await controller.catchUp()).errorCode === ErrorCode.NONE,
    change: async (change) => (await controller.changeBucketLease(change)).errorCode === ErrorCode.NONE,
  }
}

/**
 * The partitions for the uploader. Includes topics with tiering turned off, whose remote data is still subject to
 * retention.
 */
function* copied(partitions: Broker['partitions'], tiers: MetadataTierStateStore) {
  for (const partition of partitions.all()) {
    const { topic, log, isTiered, config } = partition
    if (!isTiered && tiers.stateOf(log.id) === undefined) continue
    const copies = isTiered && !config['remote.log.copy.disable']
    yield { topic, log, transactions: partition, copies }
  }
}
