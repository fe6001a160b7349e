// Reads the ids that a record takes when it is appended (law R22 in docs/laws.md): a deduplication id, a job id, or both.

import { REDRIVEN_FROM_HEADER } from '#foundation/base/features/queue-terms.ts'
import {
  DEDUPLICATION_ID_BYTES_MAX,
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  SCHEDULE_ID_BYTES_MAX,
  SCHEDULE_ID_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import {
  DEDUPLICATION_TTL_MS_MAX,
  type IdKind,
  type IdName,
  idNameOf,
  UNIQUE_GROUP_BYTES_MAX,
  UNIQUE_GROUP_HEADER,
  UNIQUE_JOB_ID_HEADER,
} from '#foundation/base/features/unique-job-terms.ts'
import { codecIdAt } from './batch-header.ts'
import { ORIGIN_HEADER } from './idempotency-key.ts'
import { openRecordCursor } from './read.ts'
import type { RecordCursor } from './record-cursor.ts'

export interface RecordIds {
  readonly deduplicationId: IdName | undefined
  readonly jobId: IdName | undefined
  /** How long the deduplication id is taken. Without it, an id is taken until the job has finished. */
  readonly ttlMs: number | undefined
  /** The share group that must finish the job, or '' for any. */
  readonly groupId: string
  /** Set if a header is malformed. */
  readonly problem: string | undefined
}

export interface BatchRecordIds extends RecordIds {
  /** The record's position in its batch. */
  readonly index: number
  readonly offsetDelta: number
  readonly timestampDelta: number
}

const NAMES = [
  DEDUPLICATION_ID_HEADER,
  UNIQUE_JOB_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  UNIQUE_GROUP_HEADER,
  ORIGIN_HEADER,
  SCHEDULE_ID_HEADER,
  REDRIVEN_FROM_HEADER,
].map((name) => Buffer.from(name))
const [ID, JOB_ID, TTL, GROUP, ORIGIN, SCHEDULE_ID, REDRIVEN_FROM] = [0, 1, 2, 3, 4, 5, 6]
const COMMON_PREFIX = Buffer.from('chronik-deduplication-')
const TTL_DIGITS_MAX = 15

/** Reads the headers of a cursor's records, without decoding those that it does not need. */
export class RecordIdReader {
  readonly #cursor: RecordCursor
  readonly #bytes: Buffer
  /** By the index in `NAMES`, where the value of the record's last such header is. A length of -1 means that it has none. */
  readonly #starts = NAMES.map(() => 0)
  readonly #lengths = NAMES.map(() => -1)
  /** Undefined at a header's name, and at its value the name's index or -1. */
  #header: number | undefined

  constructor(cursor: RecordCursor) {
    const { buffer, byteOffset, length } = cursor.bytes
    this.#cursor = cursor
    this.#bytes = Buffer.from(buffer, byteOffset, length)
  }

  /** The schedule id of the record that `read` was last called for. */
  get scheduleId(): string | undefined {
    return this.#textOf(SCHEDULE_ID, 'utf8', 2 * SCHEDULE_ID_BYTES_MAX)
  }

  /**
   * The ids of the cursor's record. Undefined if it has none, or is a dead letter or a redriven job, which have the headers
   * of their original but take no id.
   */
  read(): RecordIds | undefined {
    const lengths = this.#lengths
    for (let i = 0; i < lengths.length; i++) lengths[i] = -1
    this.#cursor.visitHeaders(this.#visit)
    const hasTtl = lengths[TTL]! >= 0
    // A redrive has no origin if it copies another system's dead letter, or is by a client of 0.8.0.
    const isRewritten = lengths[ORIGIN]! >= 0 || lengths[REDRIVEN_FROM]! >= 0
    if (isRewritten || (lengths[ID]! < 0 && lengths[JOB_ID]! < 0 && !hasTtl)) return undefined
    const deduplicationId = this.#idOf('deduplication', ID, DEDUPLICATION_ID_BYTES_MAX)
    const jobId = this.#idOf('job', JOB_ID, SCHEDULE_ID_BYTES_MAX)
    const ttl = this.#textOf(TTL, 'latin1', TTL_DIGITS_MAX)
    const ttlMs = ttl !== undefined && /^\d+$/.test(ttl) ? Number(ttl) : undefined
    let problem: string | undefined
    if (deduplicationId === undefined && (lengths[ID]! >= 0 || hasTtl))
      problem = `header ${DEDUPLICATION_ID_HEADER} must have 1 to ${DEDUPLICATION_ID_BYTES_MAX} bytes`
    else if (jobId === undefined && lengths[JOB_ID]! >= 0)
      problem = `header ${UNIQUE_JOB_ID_HEADER} must have 1 to ${SCHEDULE_ID_BYTES_MAX} bytes`
    else if (hasTtl && (!ttlMs || ttlMs > DEDUPLICATION_TTL_MS_MAX))
      problem = `header ${DEDUPLICATION_TTL_HEADER} must be an integer from 1 to ${DEDUPLICATION_TTL_MS_MAX}`
    else if (lengths[GROUP]! > UNIQUE_GROUP_BYTES_MAX)
      problem = `header ${UNIQUE_GROUP_HEADER} may have at most ${UNIQUE_GROUP_BYTES_MAX} bytes`
    const groupId = this.#textOf(GROUP, 'utf8', UNIQUE_GROUP_BYTES_MAX) ?? ''
    return { deduplicationId, jobId, ttlMs, groupId, problem }
  }

  readonly #visit = (at: number, length: number): void => {
    const header = this.#header
    this.#header = header === undefined ? this.#nameAt(at, length) : undefined
    if (header === undefined || header < 0) return
    this.#starts[header] = at
    this.#lengths[header] = Math.max(0, length)
  }

  #nameAt(at: number, length: number): number {
    const bytes = this.#bytes
    for (let index = 0; index < NAMES.length; index++) {
      const name = NAMES[index]!
      if (name.length !== length) continue
      let i = length - 1
      while (i >= 0 && bytes[at + i] === name[i]) i--
      if (i < 0) return index
    }
    return -1
  }

  #textOf(index: number, encoding: 'latin1' | 'utf8', bytesMax: number): string | undefined {
    const start = this.#starts[index]!
    const length = this.#lengths[index]!
    return length < 0 || length > bytesMax ? undefined : this.#bytes.toString(encoding, start, start + length)
  }

  #idOf(kind: IdKind, index: number, bytesMax: number): IdName | undefined {
    const text = this.#textOf(index, 'latin1', bytesMax)
    return text ? idNameOf(kind, text) : undefined
  }
}

/** False only if no record of the batch has an id. The batch must have a complete header. */
export const mayHaveRecordIds = (batch: Uint8Array): boolean =>
  codecIdAt(batch, 0) !== 0 || Buffer.from(batch.buffer, batch.byteOffset, batch.length).includes(COMMON_PREFIX)

/** The records of the batch that have ids, up to one that can't be decoded. Throws BadBatchError. */
export function* recordIdsIn(batch: Uint8Array, bytesMax: number): Generator<BatchRecordIds, void, void> {
  const cursor = openRecordCursor(batch, 0, bytesMax)
  const reader = new RecordIdReader(cursor)
  for (let index = 0; cursor.next(); index++) {
    const ids = reader.read()
    if (ids === undefined) continue
    const { deduplicationId, jobId, ttlMs, groupId, problem } = ids
    const { offsetDelta, timestampDelta } = cursor
    yield { deduplicationId, jobId, ttlMs, groupId, problem, index, offsetDelta, timestampDelta }
  }
}
