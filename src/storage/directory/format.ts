// Makes a data directory, or finds out whose it is. A directory counts as formatted once its identity file is there; it is
// written last, so what a format that was interrupted left behind holds nothing and is written over.

import type { LevelRange } from '../../base/format-level.ts'
import type { Disk } from '../../env/disk.ts'
import { CHECKPOINT_FILE, encodeCheckpoint, readCheckpoint, writeCheckpoint } from '../journal/checkpoint.ts'
import { FormatError } from '../byte-io.ts'
import { isDiskError } from '../files.ts'
import { type Identity, newDirectoryId, readIdentity, writeIdentity } from './identity.ts'
import { listIfThere } from '../segments/log-files.ts'
import { NodeState } from '../journal/node-state.ts'
import type { StoreEnv } from '../options.ts'
import { StoreError } from '../store.ts'

/** Whose directory it is, durable. A new one is of the first level that this build knows, until it hears of a later one. */
export async function openDirectory(env: StoreEnv, directory: string, known: LevelRange): Promise<Identity> {
  const existing = await readIdentity(env.disk, directory, known)
  if (existing !== undefined) return existing
  await refuseData(env.disk, directory)
  return format(env, directory, known.min)
}

/** Without its identity. Durable when it resolves. */
export async function formatEmpty(disk: Disk, directory: string): Promise<void> {
  await disk.makeDirectory(`${directory}/journal`)
  await disk.makeDirectory(`${directory}/logs`)
  const cursor = { generation: { number: 0, salt: 0 }, nextLsn: 1, previousCrc: 0, sequence: 0, position: 0 }
  const empty = encodeCheckpoint({ cursor, state: new NodeState() })
  // Its directory sync makes the two folders durable as well.
  await writeCheckpoint(disk, directory, empty, async () => {})
}

async function format(env: StoreEnv, directory: string, level: number): Promise<Identity> {
  const { disk } = env
  await formatEmpty(disk, directory)
  const identity = { directoryId: newDirectoryId(env.random), level }
  // Before the identity: where that is found, nothing above it needs care again.
  await syncParents(disk, directory)
  await writeIdentity(disk, directory, identity)
  return identity
}

/**
 * A checkpoint or a log's folder that a format could not have left means that the identity was lost, not that nothing is there.
 * Recovery would delete every log that the new, empty journal does not know.
 */
async function refuseData(disk: Disk, directory: string): Promise<void> {
  let generation: number | undefined
  try {
    generation = (await readCheckpoint(disk, directory))?.cursor.generation.number
  } catch (error) {
    if (!(error instanceof FormatError)) throw error
    generation = Infinity
  }
  const logs = (await listIfThere(disk, `${directory}/logs`)) ?? []
  const log = logs.find((name) => /\.\d+$/.test(name))
  if ((generation ?? 0) === 0 && log === undefined) return
  const found = log === undefined ? CHECKPOINT_FILE : `logs/${log}`
  throw new StoreError(
    'corrupt',
    `${directory} holds data (${found}), but its identity file chronik.json is missing; restore that file, or use an empty directory`,
  )
}

/** Those above the directory that may have been made for it: none that this process may not read. */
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
