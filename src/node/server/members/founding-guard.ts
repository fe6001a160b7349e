// Keeps a node from founding a new cluster by accident, as when a failed mount leaves its data directory empty. Its
// configs, or a marker file outside that directory, can say that the cluster already exists (law R6 in docs/laws.md,
// decision 0105).

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type Disk, DiskError } from '#foundation/env/disk.ts'
import { writeFileAtomically } from '#log/storage/files.ts'
import { findSelfInInitialPeers } from './cluster-options.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'

const MARKER_CONFIG = 'chronik.founding.marker.file'

export interface FoundingGuard {
  /** Why this node founds no cluster, or undefined if it may. */
  readonly prohibition: string | undefined
  /** With how many founders the next start on an empty directory would found a cluster. 0 if it would not. */
  readonly founders: number
  /**
   * Writes the marker file, if one is configured and missing. Call it before serving clients. Fails with OptionsError.
   */
  readonly mark: (clusterId: string) => Promise<void>
}

/**
 * If a machine runs several nodes (shards), only shard 0 uses the marker file, because the others always join. Fails
 * with OptionsError.
 */
export async function openFoundingGuard(
  disk: Disk,
  config: Pick<BrokerConfigs, 'chronik.founding' | typeof MARKER_CONFIG>,
  {
    dataDir,
    nodeId,
    cluster,
    shard,
  }: Pick<ChronikOptions, 'nodeId' | 'cluster' | 'shard'> & { readonly dataDir: string },
): Promise<FoundingGuard> {
  const path = (shard?.index ?? 0) > 0 ? '' : config[MARKER_CONFIG]
  if (path !== '' && (!path.startsWith('/') || path.endsWith('/') || `${path}/`.startsWith(`${dataDir}/`))) {
    throw new OptionsError(`${MARKER_CONFIG}: give the absolute path of a file outside the data directory ${dataDir}`)
  }
  const explained = (error: unknown): never => {
    if (!(error instanceof DiskError)) throw error
    throw new OptionsError(`${MARKER_CONFIG}: give a file in a directory that this node can write: ${error.message}`)
  }
  const isMarked = path !== '' && (await disk.stat(path).catch(explained)) !== undefined
  const isNever = config['chronik.founding'] === 'never'
  const joins = cluster?.join !== undefined && findSelfInInitialPeers(nodeId, cluster) === undefined
  const reasons = [
    ...(isNever
      ? ['chronik.founding is never; to found a new cluster, start it once with chronik.founding=allowed']
      : []),
    ...(isMarked
      ? [`${path} says that this node has belonged to a cluster; to found a new one, delete that file`]
      : []),
  ]
  return {
    prohibition:
      reasons.length === 0
        ? undefined
        : `the data directory is empty, which may be a failed mount, and ${reasons.join(', and ')}`,
    founders: joins || isNever || path !== '' ? 0 : (cluster?.peers?.length ?? 1),
    async mark(clusterId) {
      if (path === '' || isMarked) return
      const text = `This node belongs to the cluster ${clusterId}. While this file exists, it founds no other.\n`
      const slash = path.lastIndexOf('/')
      await writeFileAtomically(
        disk,
        path.slice(0, slash) || '/',
        path.slice(slash + 1),
        new TextEncoder().encode(text),
      ).catch(explained)
    },
  }
}
