// The data directory's identity: a random id that is durable before anything else happens and never changes (law R6), and the level of
// formats that may be in the directory. The file is written last when a directory is formatted: where it is missing, nothing was ever
// accepted.

import { crc32c } from '../../base/crc32c.ts'
import { Level, levelProblem, type LevelRange } from '../../base/format-level.ts'
import type { Disk } from '../../env/disk.ts'
import type { Random } from '../../env/env.ts'
import { readFileIfThere, writeFileWhole } from '../files.ts'
import { StoreError } from '../store.ts'

export const IDENTITY_FILE = 'chronik.json'
const FORMAT = 'chronik-data'
/** Of the data directory as a whole. The last one says its level; those before it are of the first. */
export const STORAGE_VERSION = 3
const VERSION_OF_FIRST_LEVEL = 2

export interface Identity {
  readonly directoryId: string
  readonly level: number
}

/** Undefined when the directory was not formatted. Fails with StoreError where this build can't work with what is there. */
export async function readIdentity(disk: Disk, directory: string, known: LevelRange): Promise<Identity | undefined> {
  const path = `${directory}/${IDENTITY_FILE}`
  const bytes = await readFileIfThere(disk, path)
  if (bytes === undefined) return undefined
  const found = parse(new TextDecoder().decode(bytes))
  if (found === undefined) throw new StoreError('corrupt', `${path} is not a valid identity file`)
  if (found.version > STORAGE_VERSION) {
    throw new StoreError(
      'corrupt',
      `${directory} has storage format ${found.version}, newer than ${STORAGE_VERSION}: it needs a newer Chronik`,
    )
  }
  const problem = levelProblem(known, found.level, directory)
  if (problem !== undefined) throw new StoreError('corrupt', problem)
  return found
}

/** At the first level it is what builds without levels write and read; they refuse every later one. */
export async function writeIdentity(disk: Disk, directory: string, { directoryId, level }: Identity): Promise<void> {
  const version = level === Level.FIRST ? VERSION_OF_FIRST_LEVEL : STORAGE_VERSION
  const crc = crcOf(version, directoryId, level)
  const said = level === Level.FIRST ? {} : { level }
  const text = `${JSON.stringify({ format: FORMAT, version, ...said, directoryId, crc })}\n`
  await writeFileWhole(disk, directory, IDENTITY_FILE, new TextEncoder().encode(text))
}

function crcOf(version: number, directoryId: string, level: number): number {
  const said = version > VERSION_OF_FIRST_LEVEL ? ` ${level}` : ''
  return crc32c(new TextEncoder().encode(`${FORMAT} ${version}${said} ${directoryId}`))
}

/** 128 random bits as Kafka writes its ids: base64 for URLs, not starting with a dash. */
export function newDirectoryId(random: Random): string {
  for (;;) {
    const id = Buffer.from(random.bytes(16)).toString('base64url')
    if (!id.startsWith('-')) return id
  }
}

function parse(text: string): (Identity & { readonly version: number }) | undefined {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    // Reported by the caller, with the path.
    return undefined
  }
  if (typeof value !== 'object' || value === null) return undefined
  const fields = new Map<string, unknown>(Object.entries(value))
  const version = fields.get('version')
  const directoryId = fields.get('directoryId')
  const level = fields.get('level') ?? Level.FIRST
  if (fields.get('format') !== FORMAT) return undefined
  if (typeof version !== 'number' || typeof directoryId !== 'string') return undefined
  if (typeof level !== 'number') return undefined
  // A newer version is refused by its number, whatever else it may hold.
  const isReadable = version <= STORAGE_VERSION
  if (isReadable && fields.get('crc') !== crcOf(version, directoryId, level)) return undefined
  return { version, directoryId, level }
}
