// The data directory's identity file. It holds a random id, which is durable before anything else happens and never
// changes (law R6 in docs/laws.md), and the feature level of the directory's contents. Formatting writes it last, so if
// it is missing, no write was ever accepted.

import { crc32c } from '#foundation/base/crc32c.ts'
import { FeatureLevel, unsupportedLevelProblem, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { Disk } from '#foundation/env/disk.ts'
import type { Random } from '#foundation/env/env.ts'
import { json } from '#foundation/protocol/json.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import { StoreError } from '../store.ts'

export const IDENTITY_FILE = 'chronik.json'
const FORMAT = 'chronik-data'
/**
 * The format version of the whole data directory. This version stores the feature level in the identity file; earlier
 * versions imply the first level.
 */
export const STORAGE_VERSION = 3
const VERSION_WITHOUT_LEVEL = 2

export interface DirectoryIdentity {
  readonly directoryId: string
  readonly level: number
}

/**
 * Returns undefined if the directory is not formatted. Throws StoreError if the file is invalid or this build can't use
 * the directory.
 */
export async function readIdentity(
  disk: Disk,
  directory: string,
  known: FeatureLevelRange,
): Promise<DirectoryIdentity | undefined> {
  const path = `${directory}/${IDENTITY_FILE}`
  const bytes = await readFileIfExists(disk, path)
  if (bytes === undefined) return undefined
  const found = decodeIdentity(bytes, path)
  if (found.version > STORAGE_VERSION) {
    throw new StoreError(
      'corrupt',
      `${directory} has storage format ${found.version}, newer than ${STORAGE_VERSION}: it needs a newer Chronik`,
    )
  }
  const problem = unsupportedLevelProblem(known, found.level, directory)
  if (problem !== undefined) throw new StoreError('corrupt', problem)
  return found
}

/** Throws StoreError if the file is invalid. */
export function decodeIdentity(bytes: Uint8Array, path: string): DirectoryIdentity & { readonly version: number } {
  const found = parse(new TextDecoder().decode(bytes))
  if (found === undefined) throw new StoreError('corrupt', `${path} is not a valid identity file`)
  return found
}

export async function writeIdentity(
  disk: Disk,
  directory: string,
  { directoryId, level }: DirectoryIdentity,
): Promise<void> {
  const crc = crcOf(STORAGE_VERSION, directoryId, level)
  const text = `${JSON.stringify({ format: FORMAT, version: STORAGE_VERSION, level, directoryId, crc })}\n`
  await writeFileAtomically(disk, directory, IDENTITY_FILE, new TextEncoder().encode(text))
}

function crcOf(version: number, directoryId: string, level: number): number {
  const said = version > VERSION_WITHOUT_LEVEL ? ` ${level}` : ''
  return crc32c(new TextEncoder().encode(`${FORMAT} ${version}${said} ${directoryId}`))
}

/** Returns 128 random bits in Kafka's id format: base64url, not starting with a dash. */
export function newDirectoryId(random: Random): string {
  for (;;) {
    const id = Buffer.from(random.bytes(16)).toString('base64url')
    if (!id.startsWith('-')) return id
  }
}

const FILE_JSON = json.object({
  format: json.oneOf(FORMAT),
  version: json.number,
  directoryId: json.string,
  level: json.optional(json.nullable(json.number)),
  crc: json.unknown,
})

function parse(text: string): (DirectoryIdentity & { readonly version: number }) | undefined {
  const value = tryParseJson(text)
  if (!json.is(FILE_JSON, value)) return undefined
  const { version, directoryId, crc } = value
  const level = value.level ?? FeatureLevel.FIRST
  // Skip the CRC of a newer version, which the caller rejects by its number alone.
  const isReadable = version <= STORAGE_VERSION
  if (isReadable && crc !== crcOf(version, directoryId, level)) return undefined
  return { version, directoryId, level }
}
