// Records which data directories have replaced lost ones (law R6 in docs/laws.md), so that a lost disk is ignored if it
// reappears. A replacement is persisted before it is reported.
//
// A voter keeps the id of its original directory, and a replacement's id extends it (`base/directory-id.ts`).

import { crc32c } from '#foundation/base/crc32c.ts'
import { directoryGeneration, originalDirectoryId } from '#foundation/base/directory-id.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { json } from '#foundation/protocol/json.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import type { CheckedFile } from '../scrub/scrub-target.ts'
import { StoreError } from '../store.ts'

export const REPLACED_DIRECTORIES_FILE = 'replaced.json'
const FORMAT = 'chronik-replaced'
const VERSION = 1

export class ReplacedDirectories {
  readonly #disk: Disk
  readonly #directory: string
  readonly #byVoter = new Map<string, string>()
  #writing: Promise<void> = Promise.resolve()

  private constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  /** Throws StoreError `corrupt` if the file is damaged or has a newer version. */
  static async open(disk: Disk, directory: string): Promise<ReplacedDirectories> {
    const found = new ReplacedDirectories(disk, directory)
    const path = `${directory}/${REPLACED_DIRECTORIES_FILE}`
    const bytes = await readFileIfExists(disk, path)
    if (bytes !== undefined) found.#take(parse(new TextDecoder().decode(bytes), path))
    return found
  }

  /** The latest replacement directory id of each voter. */
  get all(): readonly string[] {
    return [...this.#byVoter.values()]
  }

  /** Returns the voter's current directory id. */
  current(voter: string): string {
    return this.#byVoter.get(voter) ?? voter
  }

  /** Records replacements, ignoring those that are not newer than the known ones. Durable when it resolves. */
  accept(directoryIds: readonly string[]): Promise<void> {
    return this.#enqueue(() => this.#write(directoryIds))
  }

  /** Lets the background check for disk corruption verify the file, and rewrite it. */
  get checked(): CheckedFile {
    return {
      name: REPLACED_DIRECTORIES_FILE,
      isExpected: () => this.#byVoter.size > 0,
      check: (bytes, path) => parse(new TextDecoder().decode(bytes), path),
      rewrite: () =>
        this.#enqueue(() =>
          writeFileAtomically(this.#disk, this.#directory, REPLACED_DIRECTORIES_FILE, encode(this.all)),
        ),
    }
  }

  #enqueue(write: () => Promise<void>): Promise<void> {
    const written = this.#writing.then(write)
    // Only this caller receives the error; later writes still run.
    this.#writing = written.catch(() => undefined)
    return written
  }

  async #write(directoryIds: readonly string[]): Promise<void> {
    const merged = new Map(this.#byVoter)
    merge(merged, directoryIds)
    const all = [...merged.values()]
    if (all.join() === this.all.join()) return
    await writeFileAtomically(this.#disk, this.#directory, REPLACED_DIRECTORIES_FILE, encode(all))
    this.#take(all)
  }

  #take(directoryIds: readonly string[]): void {
    merge(this.#byVoter, directoryIds)
  }
}

function merge(byVoter: Map<string, string>, directoryIds: readonly string[]): void {
  for (const id of directoryIds) {
    const voter = originalDirectoryId(id)
    if (directoryGeneration(id) > directoryGeneration(byVoter.get(voter) ?? voter)) byVoter.set(voter, id)
  }
}

function encode(directories: readonly string[]): Uint8Array {
  const value = { format: FORMAT, version: VERSION, directories, crc: crcOf(directories) }
  return new TextEncoder().encode(`${JSON.stringify(value)}\n`)
}

function crcOf(directories: readonly string[]): number {
  return crc32c(new TextEncoder().encode(`${FORMAT} ${VERSION} ${directories.join()}`))
}

const VERSION_JSON = json.object({ version: json.number })
const FILE_JSON = json.object({ format: json.oneOf(FORMAT), directories: json.array(json.string), crc: json.number })

function parse(text: string, path: string): readonly string[] {
  const value = tryParseJson(text)
  if (value === undefined) throw new StoreError('corrupt', `${path} can't be read`)
  if (json.is(VERSION_JSON, value) && value.version > VERSION) {
    throw new StoreError('corrupt', `${path} was written by a newer version of Chronik`)
  }
  if (json.is(FILE_JSON, value) && value.crc === crcOf(value.directories)) return value.directories
  throw new StoreError('corrupt', `${path} is corrupt: its checksum is wrong`)
}
