// Opens this node's data directory, and checks which node owns it before anything is written.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { divideMemory, type MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MemberFile } from '#log/peers/membership/member-file.ts'
import { internalTopicSpec } from '#kafka/controller/internal-topics.ts'
import { METADATA_LOG_DIRECTORY, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { Env } from '#foundation/env/env.ts'
import { decodeRaftConfiguration } from '#log/replication/group/descriptor.ts'
import { whyJournalDamageIsFatal } from '#log/replication/loss/suspect-replicas.ts'
import { type DiskStore, openStore } from '#log/storage/open-store.ts'
import { BUFFER_BYTES_MAX, STORE_DEFAULTS, type StoreOptions } from '#log/storage/options.ts'
import type { LogPriority, Store } from '#log/storage/store.ts'
import { wrongOwnerError } from '../members/node-identity.ts'
import type { ChronikOptions } from '../options.ts'

export async function openStorage(
  options: ChronikOptions,
  parts: {
    /** The versions of the storage formats that this build supports. */
    readonly levels: FeatureLevelRange
    readonly env: Env
    readonly dataDir: string
    readonly config: BrokerConfigs
    readonly metrics: Metrics
    readonly memory: MemoryBudget
    /** The cluster's member list, if the data directory has stored one. */
    readonly file: MemberFile | undefined
  },
): Promise<DiskStore> {
  const { env, dataDir, config, metrics, memory, levels, file } = parts
  const nodes = file?.list.members.length ?? options.cluster?.peers?.length ?? 1
  const store = await openStore(env, {
    levels,
    ...bufferLimitsOf(memory),
    // Reserve free space for every shard, because shards share the file system and cannot see each other's pending
    // writes.
    freeBytesMin: STORE_DEFAULTS.freeBytesMin * (options.shard?.count ?? 1),
    ...options.storage,
    directory: dataDir,
    metrics,
    priorityOf,
    // The tail cache holds the logs' recent batches.
    tailCacheBytes: options.storage?.tailCacheBytes ?? config['chronik.tail.cache.bytes'],
    maxOpenFiles: config['chronik.open.files.max'],
    onJournalDamage: (damage) => whyJournalDamageIsFatal(damage, nodes),
  })
  memory.track('tailCache', () => store.stats().tailCacheBytes)
  return store
}

function bufferLimitsOf(memory: MemoryBudget): Pick<StoreOptions, 'bufferScale' | 'dirtyBytesMax' | 'queuedBytesMax'> {
  // Explicit settings must not lower these limits, so use the default division of the memory budget.
  const { storageBuffers, tailCache, requests } = divideMemory(memory.bytes)
  return {
    bufferScale: storageBuffers / BUFFER_BYTES_MAX,
    dirtyBytesMax: Math.min(STORE_DEFAULTS.dirtyBytesMax, tailCache),
    // Backpressure must set in before appends are rejected, also on a node that follows two leaders besides its own
    // producers.
    queuedBytesMax: Math.min(STORE_DEFAULTS.queuedBytesMax, 3 * Math.max(requests, memory.bytesOf('requests'))),
  }
}

/** The disk space priority of the log in `folder`, which is named `<topic>-<partition>.<incarnation>`. */
function priorityOf(folder: string): LogPriority {
  const directory = folder.slice(0, folder.lastIndexOf('.'))
  if (directory === METADATA_LOG_DIRECTORY) return 'metadata'
  // Internal topics may use the reserved disk space. Otherwise an open transaction could never end, and would keep the
  // disk full.
  const topic = directory.slice(0, directory.lastIndexOf('-'))
  return internalTopicSpec(topic) === undefined ? 'records' : 'offsets'
}

/**
 * Throws if the directory belongs to another node, because using its data would let two nodes vote under one identity.
 */
export function checkNodeId(store: Store, nodeId: NodeId, dataDir: string): void {
  const owner = ownerOf(store)
  if (owner !== undefined && owner !== nodeId) throw wrongOwnerError(dataDir, owner, nodeId)
}

/** Returns undefined if the directory does not record an owner. */
function ownerOf(store: Store): NodeId | undefined {
  const metadata = store.get(METADATA_LOG_ID)
  if (metadata === undefined) return undefined
  const descriptor = decodeRaftConfiguration(metadata.descriptor)
  // Old data directories have no descriptor. They belong to standalone nodes, which always vote for themselves.
  if (descriptor === undefined) return metadata.hardState.votedFor
  return descriptor.voters.find(({ directoryId }) => directoryId === store.directoryId)?.nodeId
}
