// A node's read path for tiered storage. It is opened once, and provides a `RemoteLog` for each partition.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import { DEFAULT_KEPT_BYTES_MAX, MemoryPool } from '#log/storage/cache/memory-pool.ts'
import { CacheFiles } from './cache-files.ts'
import { ObjectCache } from './object-cache.ts'
import { TieredIndexCache } from './read-indexes.ts'
import { TierReadMetrics } from './read-metrics.ts'
import { ReaderShares } from './reader-shares.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import { TierReader, type TieredLog, type TierReaderResources } from './tier-reader.ts'
import { CACHED_PART_BYTES } from './tiered-object.ts'

export interface TierReadServiceOptions {
  readonly env: Pick<Env, 'clock' | 'disk' | 'timers' | 'log' | 'host'>
  readonly store: Pick<ObjectStore, 'get'>
  readonly lists: Pick<ManifestCache, 'open'>
  /**
   * Whether another copy of the cluster may own the bucket. No local segment is deleted then, because that cluster
   * could delete the uploaded copy.
   */
  readonly isFenced: () => boolean
  /** The node's data directory, open and locked. */
  readonly directory: string
  readonly config: () => Pick<
    BrokerConfigs,
    'remote.log.reader.threads' | 'chronik.object.cache.bytes' | 'chronik.object.cache.memory.bytes'
  >
  readonly metrics: Metrics
  /** Overrides the size of the byte range that one request fetches. */
  readonly partBytes?: number
}

/** Rate-limits warnings, because clients keep retrying while the store is down. */
const LOG_INTERVAL_MS = 60_000
/** The cache's folder inside the data directory. */
const CACHE_FOLDER = 'object-cache'

export class TierReadService {
  readonly #shared: TierReaderResources

  /** Starts emptying the cache folder of an earlier process in the background. */
  constructor(options: TierReadServiceOptions) {
    const { env, store, lists, config } = options
    const atStart = config()
    const files = new CacheFiles(env, {
      directory: `${options.directory}/${CACHE_FOLDER}`,
      bytesMax: atStart['chronik.object.cache.bytes'],
    })
    void files.open()
    const cache = new ObjectCache({
      store,
      files,
      clock: env.clock,
      metrics: new TierReadMetrics(options.metrics),
      memoryBytesMax: atStart['chronik.object.cache.memory.bytes'],
      requestsMax: () => config()['remote.log.reader.threads'],
    })
    this.#shared = {
      log: new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS }),
      store,
      isFenced: options.isFenced,
      cache,
      lists,
      indexes: new TieredIndexCache(cache),
      buffers: new MemoryPool(
        env.host,
        Math.min(DEFAULT_KEPT_BYTES_MAX, atStart['chronik.object.cache.memory.bytes'] / 4),
      ),
      // Divides the cache's memory among the active readers.
      shares: new ReaderShares(env.clock, {
        memoryBytes: atStart['chronik.object.cache.memory.bytes'],
        partBytes: options.partBytes ?? CACHED_PART_BYTES,
      }),
    }
  }

  get cachedBytes(): number {
    return this.#shared.cache.memoryBytes
  }

  recordsOf(log: TieredLog): RemoteLog {
    return new TierReader(this.#shared, log)
  }

  close(): void {
    this.#shared.cache.close()
  }
}
