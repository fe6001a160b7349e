// For how long the builds that ran on a data directory have known the latest level of formats (`base/format-level.ts`), restarts apart:
// the cluster goes on to that level once all of its nodes have for a while. Time is counted, not read from a calendar, which may jump.
//
// Whether an older build ran in between is told by the journal: each start of any build begins a generation of its own.

import { crc32c } from '../../base/crc32c.ts'
import type { Disk } from '../../env/disk.ts'
import type { Clock } from '../../env/env.ts'
import { isDiskError, readFileIfThere, writeFileWhole } from '../files.ts'
import { type Generation, sameGeneration } from '../journal/journal-frame.ts'

export const LEVEL_AGE_FILE = 'level-age.json'
/** Beside the journal: set aside with it where it is damaged, and passed over by builds that don't know of it. */
const folderIn = (directory: string): string => `${directory}/journal`
const FORMAT = 'chronik-level-age'
const VERSION = 1
/** A kill loses at most so much of what was counted, and a second. */
const LOST_SHARE_MAX = 0.1
const LOST_MS_MAX = 1_000

interface Counted {
  readonly level: number
  readonly ms: number
  /** Of the start that counted. */
  readonly generation: Generation
}

export interface LevelAgeOptions {
  readonly env: { readonly disk: Disk; readonly clock: Clock }
  readonly directory: string
  /** The latest that this build knows. */
  readonly level: number
  /** Of this start, and of the one before, whichever build that was. */
  readonly generation: Generation
  readonly previous: Generation
}

export class LevelAge {
  readonly #options: LevelAgeOptions
  /** Before this start. */
  readonly #countedMs: number
  readonly #startedMs: number
  /** At this age it is written down again. */
  #nextMs = 0
  #writing: Promise<void> | undefined

  private constructor(options: LevelAgeOptions, countedMs: number) {
    this.#options = options
    this.#countedMs = countedMs
    this.#startedMs = options.env.clock.monotonicMs()
  }

  static async open(options: LevelAgeOptions): Promise<LevelAge> {
    const { env, directory, level, previous } = options
    const counted = await readCounted(env.disk, `${folderIn(directory)}/${LEVEL_AGE_FILE}`)
    const goesOn = counted !== undefined && counted.level === level && sameGeneration(counted.generation, previous)
    return new LevelAge(options, goesOn ? counted.ms : 0)
  }

  get ms(): number {
    return this.#countedMs + this.#options.env.clock.monotonicMs() - this.#startedMs
  }

  /** To be called now and then while it matters: has the next start go on from here. */
  async keep(): Promise<void> {
    const { ms } = this
    if (ms < this.#nextMs || this.#writing !== undefined) return
    const { env, directory, level, generation } = this.#options
    const bytes = encode({ level, ms: Math.floor(ms), generation })
    const writing = writeFileWhole(env.disk, folderIn(directory), LEVEL_AGE_FILE, bytes)
    // Whoever asked hears of a failure.
    this.#writing = writing.catch(() => undefined)
    try {
      await writing
      this.#nextMs = ms * (1 + LOST_SHARE_MAX) + LOST_MS_MAX
    } finally {
      this.#writing = undefined
    }
  }

  /** Nothing is written any more once it resolves, unless `keep` is called again. */
  async idle(): Promise<void> {
    await this.#writing
  }
}

/** Undefined where it can't be read: the time begins anew, and the cluster waits for longer. */
async function readCounted(disk: Disk, path: string): Promise<Counted | undefined> {
  try {
    const bytes = await readFileIfThere(disk, path)
    return bytes === undefined ? undefined : parse(new TextDecoder().decode(bytes))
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

/** Undefined where it is damaged or of another version. */
function parse(text: string): Counted | undefined {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    return undefined
  }
  const fields = new Map<string, unknown>(Object.entries(value ?? {}))
  const generation = new Map<string, unknown>(Object.entries(fields.get('generation') ?? {}))
  const [level, ms] = [fields.get('level'), fields.get('ms')]
  const [number, salt] = [generation.get('number'), generation.get('salt')]
  if (typeof level !== 'number' || typeof ms !== 'number') return undefined
  if (typeof number !== 'number' || typeof salt !== 'number') return undefined
  const counted = { level, ms, generation: { number, salt } }
  const isRight = fields.get('version') === VERSION && fields.get('crc') === crcOf(counted)
  return isRight ? counted : undefined
}
