// Formats a data directory, or reads the identity of an existing one. A directory counts as formatted once its identity
// file exists. That file is written last, so an interrupted format leaves no data behind, and is simply redone.

import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import { type Disk, DiskError, FILE_NAME_BYTES_MAX, PATH_BYTES_MAX } from '#foundation/env/disk.ts'
import { CHECKPOINT_FILE, encodeCheckpoint, readCheckpoint, writeCheckpoint } from '../journal/checkpoint.ts'
import { FormatError } from '../byte-io.ts'
import { isDiskError } from '../files.ts'
import { type DirectoryIdentity, newDirectoryId, readIdentity, writeIdentity } from './identity.ts'
import { listIfExists } from '../segments/log-files.ts'
import { JournaledNodeState } from '../journal/node-state.ts'
import type { StoreEnv } from '../options.ts'
import { StoreError } from '../store.ts'

/** Leaves room for `/logs/`, a log's folder and the longest file name in it. */
export const DATA_DIRECTORY_BYTES_MAX = PATH_BYTES_MAX - FILE_NAME_BYTES_MAX - 64

/**
 * Returns the directory's durable identity, formatting it if needed. A new directory starts at this build's lowest
 * feature level.
 */
export async function openOrFormatDataDirectory(
  env: StoreEnv,
  directory: string,
  known: FeatureLevelRange,
): Promise<DirectoryIdentity> {
  const existing = await readIdentity(env.disk, directory, known)
  if (existing !== undefined) return existing
  await throwIfDataExists(env.disk, directory)
  return format(env, directory, known.min)
}

/** Creates the folders and an empty checkpoint, but not the identity file. Durable when it resolves. */
export async function createEmptyDataLayout(disk: Disk, directory: string): Promise<void> {
  await disk.makeDirectory(`${directory}/journal`)
  await disk.makeDirectory(`${directory}/logs`)
  // Generation 0 means that the store never ran.
  const cursor = { generation: { number: 0, salt: 0 }, nextLsn: 1, previousCrc: 0, sequence: 0, position: 0 }
  const empty = encodeCheckpoint({ cursor, state: new JournaledNodeState() })
  // Writing the checkpoint fsyncs the directory, which also makes the two new folders durable.
  await writeCheckpoint(disk, directory, empty, async () => {})
}

async function format(env: StoreEnv, directory: string, level: number): Promise<DirectoryIdentity> {
  const { disk } = env
  if (Buffer.byteLength(directory) > DATA_DIRECTORY_BYTES_MAX) {
    const detail = `the path of a data directory may have at most ${DATA_DIRECTORY_BYTES_MAX} bytes`
    throw new DiskError('ENAMETOOLONG', 'format', directory, detail)
  }
  await createEmptyDataLayout(disk, directory)
  const identity = { directoryId: newDirectoryId(env.random), level }
  // Sync the parents first, so that an existing identity file implies that they are durable.
  await syncParents(disk, directory)
  await writeIdentity(disk, directory, identity)
  return identity
}

/**
 * Throws if the directory holds data although its identity file is missing. Formatting it would destroy that data,
 * because recovery deletes every log that the new, empty journal does not list.
 */
async function throwIfDataExists(disk: Disk, directory: string): Promise<void> {
  let generation: number | undefined
  try {
    generation = (await readCheckpoint(disk, directory))?.cursor.generation.number
  } catch (error) {
    if (!(error instanceof FormatError)) throw error
    generation = Infinity
  }
  const logs = (await listIfExists(disk, `${directory}/logs`)) ?? []
  const log = logs.find((name) => /\.\d+$/.test(name))
  if ((generation ?? 0) === 0 && log === undefined) return
  const found = log === undefined ? CHECKPOINT_FILE : `logs/${log}`
  throw new StoreError(
    'corrupt',
    `${directory} holds data (${found}), but its identity file chronik.json is missing; restore that file, or use an empty directory`,
  )
}

/**
 * Fsyncs the directory's ancestors, which may have just been created. Stops at the first one that this process may not
 * read.
 */
async function syncParents(disk: Disk, directory: string): Promise<void> {
  for (let at = directory; at !== '/' && at !== '';) {
    at = at.slice(0, at.lastIndexOf('/')) || '/'
    try {
      await disk.syncDirectory(at)
    } catch (error) {
      if (isDiskError(error, 'EACCES')) return
      throw error
    }
  }
}
