// `journal/scrub.json`: the scrub's progress, so that a pass survives restarts. The file is in the journal's folder,
// because it refers to log incarnations and must be moved aside with a damaged journal. Older builds ignore it.
//
// Format: {"format": "chronik-scrub", "version": 1, "state": …, "crc": the CRC-32C of the state's JSON text}.

import { crc32c } from '#foundation/base/crc32c.ts'
import { SCRUB_FINDING_KINDS, type ScrubFindingKind } from '#foundation/base/features/scrub-terms.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { json } from '#foundation/protocol/json.ts'

export const SCRUB_STATE_FILE = 'scrub.json'
const FORMAT = 'chronik-scrub'
const VERSION = 1

export interface ScrubFinding {
  readonly kind: ScrubFindingKind
  /** Relative to the data directory. */
  readonly file: string
}

/** Times are by the wall clock. */
export interface ScrubPass {
  /** Counts this directory's passes, from 1. */
  readonly number: number
  /** True if an operator asked for the pass. It then runs at the maximum rate. */
  readonly isRequested: boolean
  readonly startedMs: number
  /** The bytes of segments. */
  verifiedBytes: number
  findingCount: number
  /** The first few findings. */
  findings: readonly ScrubFinding[]
}

/** Logs are scrubbed by ascending incarnation. */
export interface ScrubCursor {
  incarnation: number
  /** The next batch to verify, and its position in its segment. */
  offset: number
  position: number
}

/** A place with unrepaired damage: a segment, or with a null `segment` the log's other files. */
export interface DamagedPlace {
  readonly incarnation: number
  readonly segment: number | null
}

export interface ScrubState {
  /** When this directory began to be scrubbed. */
  readonly sinceMs: number
  last: (ScrubPass & { readonly endedMs: number }) | null
  running: (ScrubPass & { readonly cursor: ScrubCursor }) | null
  /** Damage is known only in memory, so these places are verified first after a restart. */
  damaged: readonly DamagedPlace[]
}

export const SCRUB_PASS_FIELDS = {
  number: json.integer,
  isRequested: json.boolean,
  startedMs: json.number,
  verifiedBytes: json.number,
  findingCount: json.integer,
  findings: json.array(json.object({ kind: json.oneOf(...SCRUB_FINDING_KINDS), file: json.string })),
}

const CURSOR_JSON = json.object({ incarnation: json.integer, offset: json.integer, position: json.integer })
const FILE_JSON = json.object({
  format: json.oneOf(FORMAT),
  version: json.oneOf(VERSION),
  state: json.object({
    sinceMs: json.number,
    last: json.nullable(json.object({ ...SCRUB_PASS_FIELDS, endedMs: json.number })),
    running: json.nullable(json.object({ ...SCRUB_PASS_FIELDS, cursor: CURSOR_JSON })),
    damaged: json.array(json.object({ incarnation: json.integer, segment: json.nullable(json.integer) })),
  }),
  crc: json.number,
})

export function encodeScrubState(state: ScrubState): Uint8Array {
  const file = { format: FORMAT, version: VERSION, state, crc: crcOf(state) }
  return new TextEncoder().encode(`${JSON.stringify(file)}\n`)
}

/**
 * Returns undefined if the file is corrupt or has another version. Scrubbing then starts over, which costs only time.
 */
export function decodeScrubState(bytes: Uint8Array): ScrubState | undefined {
  const file = tryParseJson(new TextDecoder().decode(bytes))
  return json.is(FILE_JSON, file) && file.crc === crcOf(file.state) ? file.state : undefined
}

const crcOf = (state: ScrubState): number => crc32c(new TextEncoder().encode(JSON.stringify(state)))
