// Lists, inspects and deletes the bases of a backup. A new base reads everything again, which is how a backup drops
// data that the cluster deleted long ago.

import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { allChunks, openChainTail } from './chain.ts'
import { type ChunkIndex, chunkIndex } from './chunk-index.ts'
import { recordsUpToMsOf } from './coverage.ts'
import { listAllObjects, listFolders } from './lists.ts'
import { backupsFolder, chunkFolder, backupFolderOf } from './names.ts'
import { decodeBackupPart, isDamagedBackupError, readIndex } from './object-footer.ts'

const DELETE_BATCH_SIZE = 500
const DELETE_ROUND_NAMES = 50_000

/** Returns the folders of a backup's bases, oldest first. */
export const listBackupBases = (store: Pick<ObjectStore, 'list'>, backup: string): Promise<readonly string[]> =>
  listFolders(store, backupFolderOf(backup))

export const backupBaseIdOf = (folder: string): string => folder.split('/').at(-2)!

/** Returns the cluster id of the newest readable base, or undefined if there is none. */
export async function clusterOfBackup(
  store: Pick<ObjectStore, 'get' | 'list'>,
  backup: string,
): Promise<string | undefined> {
  for (const folder of (await listBackupBases(store, backup)).toReversed()) {
    // Try the first chunk first: it names the cluster, and is usually readable even if the copy is damaged.
    const clusterId = await firstChunk(store, folder).then(
      (index) => index?.clusterId,
      (error: unknown) => void damagedOr(error),
    )
    const tail = clusterId === undefined ? await openChainTail(store, folder).catch(damagedOr) : undefined
    const found = clusterId ?? (tail === 'damaged' ? undefined : tail?.head.index.clusterId)
    if (found !== undefined) return found
  }
  return undefined
}

async function firstChunk(store: Pick<ObjectStore, 'get' | 'list'>, folder: string): Promise<ChunkIndex | undefined> {
  const [first] = (await store.list(chunkFolder(folder), '')).objects
  if (first === undefined) return undefined
  return decodeBackupPart(chunkIndex, await readIndex(store, first), first.name)
}

export interface BackupBaseInfo {
  readonly name: string
  /** The id of this base, for `--copy`. */
  readonly copy: string
  /** Null if the base is still empty or is damaged. */
  readonly clusterId: string | null
  /** The base can restore the cluster as of any time from `fromMs` to `toMs`. Both are null if it can't be restored. */
  readonly fromMs: number | null
  readonly toMs: number | null
  /** Every record acknowledged before this time is in the base. Null if it is incomplete or partial. */
  readonly upToMs: number | null
  /** Like `upToMs`, except for the stale partitions of a partial base. */
  readonly recordsUpToMs: number | null
  /** True if the base's index is unreadable. Only `chronik backup verify` finds damaged records. */
  readonly isDamaged: boolean
  readonly bytes: number
}

/** Describes the bases of all backups, oldest first within each backup. Lists every object. */
export async function describeBackupBases(store: Pick<ObjectStore, 'get' | 'list'>): Promise<BackupBaseInfo[]> {
  const sizes = new Map<string, number>()
  for await (const { name, bytes } of listAllObjects(store, backupsFolder)) {
    const folder = /^[^/]+\/[^/]+\/[^/]+\//.exec(name)?.[0]
    if (folder !== undefined) sizes.set(folder, (sizes.get(folder) ?? 0) + bytes)
  }
  const facts: BackupBaseInfo[] = []
  for (const [folder, bytes] of sizes) {
    const name = folder.split('/')[1]!
    facts.push({ name, copy: backupBaseIdOf(folder), ...(await timesOf(store, folder).catch(damagedBaseInfo)), bytes })
  }
  return facts
}

/**
 * Returns the earliest time as of which the backup, or its copy `copy`, can be restored. Undefined if no such copy is
 * complete.
 */
export async function earliestRestoreMs(
  store: Pick<ObjectStore, 'get' | 'list'>,
  backup: string,
  copy: string | undefined,
): Promise<number | undefined> {
  for (const folder of await listBackupBases(store, backup)) {
    if (copy !== undefined && backupBaseIdOf(folder) !== copy) continue
    const { fromMs } = await timesOf(store, folder).catch(damagedBaseInfo)
    if (fromMs !== null) return fromMs
  }
  return undefined
}

async function timesOf(
  store: Pick<ObjectStore, 'get' | 'list'>,
  folder: string,
): Promise<Omit<BackupBaseInfo, 'name' | 'copy' | 'bytes'>> {
  const tail = await openChainTail(store, folder)
  const never = { fromMs: null, toMs: null, upToMs: null, recordsUpToMs: null, isDamaged: false }
  if (tail === undefined) return { clusterId: null, ...never }
  const { clusterId, writtenMs: toMs, upToMs } = tail.head.index
  const recordsUpToMs = recordsUpToMsOf(tail.head.index)
  if (recordsUpToMs < 0) return { clusterId, ...never }
  for await (const { index } of allChunks(store, tail)) {
    if (recordsUpToMsOf(index) < 0) continue
    return {
      clusterId,
      fromMs: index.writtenMs,
      toMs,
      upToMs: upToMs < 0 ? null : upToMs,
      recordsUpToMs,
      isDamaged: false,
    }
  }
  throw new Error('internal error: the last chunk of the backup was not found among its chunks')
}

function damagedBaseInfo(error: unknown): Omit<BackupBaseInfo, 'name' | 'copy' | 'bytes'> {
  damagedOr(error)
  return { clusterId: null, fromMs: null, toMs: null, upToMs: null, recordsUpToMs: null, isDamaged: true }
}

export async function backupBaseStatus(
  store: Pick<ObjectStore, 'get' | 'list'>,
  folder: string,
): Promise<'complete' | 'begun' | 'damaged'> {
  const tail = await openChainTail(store, folder).catch(damagedOr)
  if (tail === 'damaged') return tail
  return (tail?.head.index.upToMs ?? -1) >= 0 ? 'complete' : 'begun'
}

function damagedOr(error: unknown): 'damaged' {
  if (isDamagedBackupError(error)) return 'damaged'
  throw error
}

export async function deleteBackupBase(
  store: ObjectStore,
  folder: string,
  roundNames = DELETE_ROUND_NAMES,
): Promise<void> {
  // Delete the newest objects first, so that an interruption leaves a chain that still starts at its first chunk.
  // Only the names of one round are in memory, so each round but the newest is listed again.
  const starts = ['']
  let names: string[] = []
  for await (const { name } of listAllObjects(store, folder)) {
    if (names.length === roundNames) {
      starts.push(names.at(-1)!)
      names = []
    }
    names.push(name)
  }
  for (const after of starts.toReversed()) {
    if (names.length === 0) for await (const { name } of listAllObjects(store, folder, after)) names.push(name)
    while (names.length > 0) await store.delete(names.splice(-DELETE_BATCH_SIZE))
  }
}
