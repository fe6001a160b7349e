// Resets a data directory whose journal or checkpoint is damaged, so that its replicas can be fetched again from other
// nodes (law R5 in docs/laws.md). Votes and acknowledged writes after the damage are lost, so none of the contents can
// be trusted. The directory keeps its identity (law R6), its contents are moved aside for inspection, and it restarts
// empty. A marker file is made durable first. While the marker exists, every replica in the directory, even one created
// later, is a suspect.

import { crc32c } from '#foundation/base/crc32c.ts'
import { CHECKPOINT_FILE } from '../journal/checkpoint.ts'
import { isDiskError, readFileIfExists, unlinkIfExists, writeFileAtomically } from '../files.ts'
import { createEmptyDataLayout } from '../directory/format.ts'
import type { StoreEnv } from '../options.ts'
import { StoreError } from '../store.ts'

export const DATA_LOSS_MARKER_FILE = 'suspect.json'
const FORMAT = 'chronik-suspect'
const VERSION = 1
const SET_ASIDE = ['journal', 'logs', CHECKPOINT_FILE] as const

/**
 * `setting-aside`: the damaged contents have yet to be moved away. `begun`: the directory was reset, and its contents
 * are new.
 */
type Stage = 'setting-aside' | 'begun'

/**
 * Whether the directory is marked as having possibly lost acknowledged data. Also finishes a reset that an earlier
 * startup began.
 */
export async function hasDataLossMarker(env: StoreEnv, directory: string): Promise<boolean> {
  const stage = await readStage(env, directory)
  if (stage === 'setting-aside') await setAside(env, directory)
  return stage !== undefined
}

/** Empties the directory and marks it as having possibly lost acknowledged data. Durable when it resolves. */
export async function resetDamagedDirectory(env: StoreEnv, directory: string, damage: string): Promise<void> {
  await writeStage(env, directory, 'setting-aside')
  await setAside(env, directory, damage)
}

/**
 * Marks a directory that replaces a lost one or was rolled back, so that it may lack acknowledged data. Durable when it
 * resolves.
 */
export function writeDataLossMarker(env: StoreEnv, directory: string): Promise<void> {
  return writeStage(env, directory, 'begun')
}

/**
 * Durably removes the marker for possible data loss. Call it once every replica that this directory held has been
 * recreated.
 */
export async function clearDataLossMarker(env: Pick<StoreEnv, 'disk'>, directory: string): Promise<void> {
  await unlinkIfExists(env.disk, `${directory}/${DATA_LOSS_MARKER_FILE}`)
  await env.disk.syncDirectory(directory)
}

/**
 * Moves the contents to a new `damaged.N` folder and reformats. If interrupted, it is simply repeated with another
 * folder.
 */
async function setAside(env: StoreEnv, directory: string, damage?: string): Promise<void> {
  const { disk } = env
  const names = new Set((await disk.list(directory)).map(({ name }) => name))
  let number = 1
  while (names.has(`damaged.${number}`)) number++
  const aside = `${directory}/damaged.${number}`
  await disk.makeDirectory(aside)
  for (const name of SET_ASIDE) {
    try {
      await disk.rename(`${directory}/${name}`, `${aside}/${name}`)
    } catch (error) {
      if (!isDiskError(error, 'ENOENT')) throw error
    }
  }
  await disk.syncDirectory(aside)
  await disk.syncDirectory(directory)
  await createEmptyDataLayout(disk, directory)
  await writeStage(env, directory, 'begun')
  env.log.error('the journal is damaged: this node discards its replicas and fetches them again from the other nodes', {
    event: 'damage',
    directory,
    setAside: aside,
    ...(damage === undefined ? {} : { damage }),
  })
}

async function readStage({ disk }: StoreEnv, directory: string): Promise<Stage | undefined> {
  const path = `${directory}/${DATA_LOSS_MARKER_FILE}`
  const bytes = await readFileIfExists(disk, path)
  if (bytes === undefined) return undefined
  const text = new TextDecoder().decode(bytes)
  for (const stage of ['setting-aside', 'begun'] as const) if (text === textOf(stage)) return stage
  if (/"version":(?!1,)\d+/.test(text))
    throw new StoreError('corrupt', `${path} was written by a newer version of Chronik`)
  throw new StoreError('corrupt', `${path} is corrupt: its checksum is wrong`)
}

function writeStage({ disk }: StoreEnv, directory: string, stage: Stage): Promise<void> {
  return writeFileAtomically(disk, directory, DATA_LOSS_MARKER_FILE, new TextEncoder().encode(textOf(stage)))
}

function textOf(stage: Stage): string {
  const crc = crc32c(new TextEncoder().encode(`${FORMAT} ${VERSION} ${stage}`))
  return `${JSON.stringify({ format: FORMAT, version: VERSION, stage, crc })}\n`
}
