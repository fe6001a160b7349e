// The data directories of a machine's shards. Shard 0 has the data directory itself, so a node without shards is already shard 0.

import { usageError } from '../../base/failure.ts'
import { type MemberFile, readMemberFile } from '../../peers/membership/member-file.ts'
import type { Disk } from '../../env/disk.ts'
import { directoryEntryNames, SHARD_DIRECTORY } from '../start/reset.ts'

export const shardDirectory = (dataDir: string, index: number): string =>
  index === 0 ? dataDir : `${dataDir}/shard-${index}`

export interface StoredShards {
  /** The shards that may hold replicas, by index, with their node ids where known. Removed nodes are left out, except shard 0. */
  readonly nodeIds: ReadonlyMap<number, number | undefined>
  /** The member file of shard 0, if it has one. */
  readonly file: MemberFile | undefined
}

/** Fails with DiskError or StoreError. */
export async function readStoredShards(disk: Disk, dataDir: string): Promise<StoredShards> {
  const file = await readMemberFile(disk, dataDir)
  const hasLogs = async (path: string) => (await directoryEntryNames(`${path}/logs`, disk)).length > 0
  const nodeIds = new Map<number, number | undefined>()
  if (file !== undefined || (await hasLogs(dataDir))) nodeIds.set(0, file?.nodeId ?? undefined)
  const indexes = (await directoryEntryNames(dataDir, disk)).flatMap((name) => SHARD_DIRECTORY.exec(name)?.[1] ?? [])
  for (const index of indexes.map(Number).toSorted((a, b) => a - b)) {
    const path = shardDirectory(dataDir, index)
    const own = await readMemberFile(disk, path)
    if (own === undefined) {
      if (await hasLogs(path)) nodeIds.set(index, undefined)
      continue
    }
    if (file !== undefined && file.list.clusterId !== own.list.clusterId) {
      throw usageError(
        `${path} belongs to another cluster than ${dataDir}; mount the right directory, or move this one away`,
      )
    }
    // Also check shard 0's list, because a node that was down during its removal does not know of it.
    const removed = [...own.list.removed, ...(file?.list.removed ?? [])]
    if (own.nodeId !== null && !removed.includes(own.nodeId)) nodeIds.set(index, own.nodeId)
  }
  return { nodeIds, file }
}

/** The smallest shard count that includes every stored shard. */
export const shardsNeeded = ({ nodeIds }: StoredShards): number => Math.max(0, ...nodeIds.keys()) + 1

/** Fails with Failure if `count` shards would leave data offline. */
export function checkShardCountCoversData(stored: StoredShards, count: number, dataDir: string): void {
  const needed = shardsNeeded(stored)
  if (count >= needed) return
  const left = [...stored.nodeIds]
    .filter(([index]) => index >= count)
    .map(([index, nodeId]) => (nodeId === undefined ? `shard ${index}` : `node ${nodeId} (shard ${index})`))
  throw usageError(
    `${dataDir} holds ${needed} shards, and with ${count} some of its data would be offline; start with --shards ${needed}. ` +
      `To run fewer, first remove ${left.join(', ')} with "chronik cluster remove"`,
  )
}
