// The data directories of a machine's shards. Shard 0 uses the data directory itself, and shard N uses its subdirectory
// `shard-N`. A node's member file stores its id and the cluster's list of members.

import { usageError } from '#foundation/base/failure.ts'
import { type MemberFile, readMemberFile } from '#log/peers/membership/member-file.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { directoryEntryNames, SHARD_DIRECTORY } from '../start/reset.ts'
import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import { writeFileAtomically } from '#log/storage/files.ts'

export const shardDirectory = (dataDir: string, index: number): string =>
  index === 0 ? dataDir : `${dataDir}/shard-${index}`

/** The inverse of `shardDirectory`. */
export const machineDirectory = (shardDir: string, index: number): string =>
  index === 0 ? shardDir : shardDir.slice(0, shardDir.lastIndexOf('/'))

export interface StoredShards {
  /**
   * Maps the index of each shard that may hold replicas to its node id, if known. Shards removed from the cluster are
   * omitted, except shard 0.
   */
  readonly nodeIds: ReadonlyMap<number, number | undefined>
  /** The member file of shard 0, if it has one. */
  readonly file: MemberFile | undefined
}

/** Finds the shards that have data in `dataDir`. Throws DiskError or StoreError. */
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
    // Also use shard 0's list of removed nodes, because a shard that was removed while down has no record of its own
    // removal.
    const removed = [...own.list.removed, ...(file?.list.removed ?? [])]
    if (own.nodeId !== null && !removed.includes(own.nodeId)) nodeIds.set(index, own.nodeId)
  }
  return { nodeIds, file }
}

/** The smallest shard count that includes every stored shard. */
export const shardsNeeded = ({ nodeIds }: StoredShards): number => Math.max(0, ...nodeIds.keys()) + 1

/** Fails with Failure if `count` shards would leave data offline. */
export function checkCountCoversStoredShards(stored: StoredShards, count: number, dataDir: string): void {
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

/**
 * If an operator has declared the data directory to be an older copy (a rollback), declares the same for the shards'
 * directories inside it. Throws DiskError.
 */
export async function passRollbackToShards(disk: Disk, dataDir: string, { nodeIds }: StoredShards): Promise<void> {
  const indexes = [...nodeIds.keys()].filter((index) => index > 0)
  if (indexes.length === 0 || (await disk.stat(`${dataDir}/${ROLLED_BACK_FILE}`)) === undefined) return
  for (const index of indexes)
    await writeFileAtomically(disk, shardDirectory(dataDir, index), ROLLED_BACK_FILE, new Uint8Array())
}
