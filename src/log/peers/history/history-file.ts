// Reads and writes `history.json`, which serves to detect a rollback (law R16 in docs/laws.md).
//
// The file holds this node's history, its copies of the peers' histories, and the problems that it has found. It is
// replaced atomically and changes rarely, mostly when a node starts. Frequent updates go to `progress-file.ts`.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { NodeRollback } from '#foundation/base/features/rollback-terms.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import type { Env } from '#foundation/env/env.ts'
import { json } from '#foundation/protocol/json.ts'
import { readFileIfExists, writeFileAtomically } from '#log/storage/files.ts'
import { StoreError } from '#log/storage/store.ts'
import { RUN_HISTORY_JSON, type RunHistory } from './run-history.ts'

export const HISTORY_FILE = 'history.json'
const FORMAT = 'chronik-history'
const VERSION = 1

type Directory = Pick<RunHistory, 'node' | 'directory'>

/** A peer that this node does not replicate with, because their copies of some directory's history have forked. */
export interface Separation extends Directory {
  /** The directory whose history has forked. */
  readonly forked: Directory
}

/** A leader has told a replica of this node to drop committed entries, or is the second leader of one epoch. */
export interface CommitConflict {
  readonly log: LogId
  readonly leader: NodeId
  readonly commitOffset: number
  /** Every member, including this node, with the directory that it had when the conflict began, or when it joined. */
  readonly peers: readonly Directory[]
}

/**
 * How far the handling of a rollback has got.
 * - `detected`: the replicas have yet to be marked suspect.
 * - `recovering`: the replicas are marked. Those of groups with fewer than three voters have yet to be resumed.
 * - `late`: the node served before the rollback was detected, so its replicas are never marked.
 * - `handled`: only the report remains.
 */
const STAGES = ['detected', 'recovering', 'late', 'handled'] as const

export interface StoredRollback {
  readonly stage: (typeof STAGES)[number]
  readonly report: NodeRollback
}

export interface StoredHistories {
  /** The histories of the peers and of this directory. */
  readonly histories: readonly RunHistory[]
  /** True if this directory's last run may have got further than the file says. The journal then has its end. */
  readonly isRunOpen: boolean
  readonly separations: readonly Separation[]
  readonly conflict: CommitConflict | null
  /** The latest rollback of this directory. */
  readonly rollback: StoredRollback | null
}

const EMPTY: StoredHistories = { histories: [], isRunOpen: false, separations: [], conflict: null, rollback: null }

export const NODE_ROLLBACK_JSON: json.Type<NodeRollback> = json.object({
  detectedAtMs: json.number,
  detectedBy: json.nullable(json.number),
  // The partitions that have no other replica, and so have lost what was written after the copy was made.
  shortened: json.nullable(
    json.object({
      count: json.number,
      partitions: json.array(
        json.object({
          topic: json.nullable(json.string),
          partition: json.number,
          endOffset: json.nullable(json.number),
        }),
      ),
    }),
  ),
})

const directory = { node: json.nodeId, directory: json.string }
const FILE_JSON = json.object({
  format: json.oneOf(FORMAT),
  version: json.oneOf(VERSION),
  content: json.object({
    histories: json.array(RUN_HISTORY_JSON),
    isRunOpen: json.boolean,
    separations: json.array(json.object({ ...directory, forked: json.object(directory) })),
    conflict: json.nullable(
      json.object({
        log: json.logId,
        leader: json.nodeId,
        commitOffset: json.number,
        peers: json.array(json.object(directory)),
      }),
    ),
    rollback: json.nullable(json.object({ stage: json.oneOf(...STAGES), report: NODE_ROLLBACK_JSON })),
  }),
  crc: json.number,
})

const crcOf = (content: StoredHistories): number => crc32c(Buffer.from(JSON.stringify(content)))

/**
 * A corrupt file counts as empty. The peers then know more of this node than it does, so it recovers as after a
 * rollback. Throws StoreError if the file has a newer version.
 */
export async function readHistoryFile(
  { disk, log }: Pick<Env, 'disk' | 'log'>,
  dataDir: string,
): Promise<StoredHistories> {
  const path = `${dataDir}/${HISTORY_FILE}`
  const bytes = await readFileIfExists(disk, path)
  if (bytes === undefined) return EMPTY
  const value = tryParseJson(new TextDecoder().decode(bytes))
  if (json.is(FILE_JSON, value) && value.crc === crcOf(value.content)) return value.content
  if (json.is(json.object({ version: json.number }), value) && value.version > VERSION) {
    throw new StoreError('corrupt', `${path} was written by a newer version of Chronik`)
  }
  log.error('the history file is corrupt, so the peers will treat this node as rolled back', { event: 'damage', path })
  return EMPTY
}

export function writeHistoryFile(disk: Env['disk'], dataDir: string, content: StoredHistories): Promise<void> {
  const text = JSON.stringify({ format: FORMAT, version: VERSION, content, crc: crcOf(content) })
  return writeFileAtomically(disk, dataDir, HISTORY_FILE, Buffer.from(`${text}\n`))
}
