// Tracks how long this node has supported the latest feature level (`base/format-level.ts`), across restarts. The
// cluster upgrades to that level once all nodes have supported it for a while. Uptime is summed, because the wall clock
// may jump.
//
// The count resets if another build ran in between. That is detectable because every startup of any build begins a new
// journal generation.

import { crc32c } from '#foundation/base/crc32c.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { Disk } from '#foundation/env/disk.ts'
import type { Clock } from '#foundation/env/env.ts'
import { json } from '#foundation/protocol/json.ts'
import { isDiskError, readFileIfExists, writeFileAtomically } from '../files.ts'
import { type JournalGeneration, sameGeneration } from '../journal/journal-frame.ts'

export const FEATURE_LEVEL_AGE_FILE = 'level-age.json'
/** The file is kept in the journal's folder, so that it is moved aside together with a damaged journal. */
const folderIn = (directory: string): string => `${directory}/journal`
const FORMAT = 'chronik-level-age'
const VERSION = 1
/** If the process is killed, at most this fraction of the counted time is lost, plus `LOST_MS_MAX`. */
const LOST_SHARE_MAX = 0.1
const LOST_MS_MAX = 1_000

interface Counted {
  readonly level: number
  readonly ms: number
  /** The journal generation of the run that wrote the count. */
  readonly generation: JournalGeneration
}

export interface FeatureLevelAgeOptions {
  readonly env: { readonly disk: Disk; readonly clock: Clock }
  readonly directory: string
  /** The latest feature level that this build supports. */
  readonly level: number
  /** The journal generations of this run and of the previous one, whichever build that was. */
  readonly generation: JournalGeneration
  readonly previous: JournalGeneration
}

export class LatestLevelSupportTimer {
  readonly #options: FeatureLevelAgeOptions
  /** The time counted before this run. */
  readonly #countedMs: number
  readonly #startedMs: number
  /** The age at which the count is next persisted. */
  #nextMs = 0
  #writing: Promise<void> | undefined

  private constructor(options: FeatureLevelAgeOptions, countedMs: number) {
    this.#options = options
    this.#countedMs = countedMs
    this.#startedMs = options.env.clock.monotonicMs()
  }

  static async open(options: FeatureLevelAgeOptions): Promise<LatestLevelSupportTimer> {
    const { env, directory, level, previous } = options
    const counted = await readCounted(env.disk, `${folderIn(directory)}/${FEATURE_LEVEL_AGE_FILE}`)
    const goesOn = counted?.level === level && sameGeneration(counted.generation, previous)
    return new LatestLevelSupportTimer(options, goesOn ? counted.ms : 0)
  }

  get ms(): number {
    return this.#countedMs + this.#options.env.clock.monotonicMs() - this.#startedMs
  }

  /**
   * Persists the count if that is due, so that the next run resumes from it. Call it periodically while the count
   * matters.
   */
  async persistIfDue(): Promise<void> {
    const { ms } = this
    if (ms < this.#nextMs || this.#writing !== undefined) return
    const { env, directory, level, generation } = this.#options
    const bytes = encode({ level, ms: Math.floor(ms), generation })
    const writing = writeFileAtomically(env.disk, folderIn(directory), FEATURE_LEVEL_AGE_FILE, bytes)
    // The caller gets the error from the `await` below.
    this.#writing = writing.catch(() => undefined)
    try {
      await writing
      this.#nextMs = ms * (1 + LOST_SHARE_MAX) + LOST_MS_MAX
    } finally {
      this.#writing = undefined
    }
  }

  /** Resolves when no write is in progress. Only another call to `persistIfDue` starts a new one. */
  async idle(): Promise<void> {
    await this.#writing
  }
}

/** Without a readable file the count restarts, which only delays the upgrade. */
async function readCounted(disk: Disk, path: string): Promise<Counted | undefined> {
  try {
    const bytes = await readFileIfExists(disk, path)
    return bytes && parse(new TextDecoder().decode(bytes))
  } catch (error) {
    if (isDiskError(error, 'EIO')) return undefined
    throw error
  }
}

function encode(counted: Counted): Uint8Array {
  const value = { format: FORMAT, version: VERSION, ...counted, crc: crcOf(counted) }
  return new TextEncoder().encode(`${JSON.stringify(value)}\n`)
}

function crcOf({ level, ms, generation: { number, salt } }: Counted): number {
  return crc32c(new TextEncoder().encode([FORMAT, VERSION, level, ms, number, salt].join(' ')))
}

const FILE_JSON = json.object({
  version: json.oneOf(VERSION),
  level: json.number,
  ms: json.number,
  generation: json.object({ number: json.number, salt: json.number }),
  crc: json.number,
})

/** Returns undefined if the content is damaged or has another version. */
function parse(text: string): Counted | undefined {
  const value = tryParseJson(text)
  return json.is(FILE_JSON, value) && value.crc === crcOf(value) ? value : undefined
}
