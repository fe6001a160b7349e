// Reads the headers of a schedule, builds its copy, and computes their sizes.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { TimeParseResult } from '#foundation/base/text/point-in-time.ts'
import {
  DEDUPLICATION_BY_KEY_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DELIVER_AT_HEADER,
  parseDeliverAt,
  REPEAT_COUNT_HEADER,
  REPEAT_HEADERS,
  SCHEDULE_DUE_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_SOURCE_HEADER,
  SENT_DIGEST_HEADER,
  TARGET_KEY_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import {
  UNIQUE_GROUP_HEADER,
  UNIQUE_JOB_ID_HEADER,
  UNIQUE_WINDOWS_HEADER,
} from '#foundation/base/features/unique-job-terms.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { BatchBuilder, type RecordToAppend } from '#foundation/records/build.ts'
import { RECEIPT_HEADER_NAME, REDELIVERY_HEADER } from '#foundation/records/delivery-receipt.ts'
import type { RecordCursor, RecordHeader } from '#foundation/records/record-cursor.ts'

export interface ScheduleRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

export interface ScheduleSource {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly dueMs: number
}

/** Limits a batch of copies, because it shares the connection between two nodes with replication. */
export const COPY_BYTES_MAX = 8 * 1024 * 1024
const TIME_BYTES_MAX = 80
const DIGIT_0 = 0x30

const DELIVER_AT = Buffer.from(DELIVER_AT_HEADER)
const TARGET_KEY = Buffer.from(TARGET_KEY_HEADER)
const ID = Buffer.from(SCHEDULE_ID_HEADER)
const SOURCE = Buffer.from(SCHEDULE_SOURCE_HEADER)
const DUE = Buffer.from(SCHEDULE_DUE_HEADER)
const REPEAT_COUNT = Buffer.from(REPEAT_COUNT_HEADER)
const DEDUPLICATION_ID = Buffer.from(DEDUPLICATION_ID_HEADER)
const UNTIL = Buffer.from(DEDUPLICATION_UNTIL_HEADER)
const WINDOW = Buffer.from(DEDUPLICATION_WINDOW_HEADER)
const OPEN_WINDOWS = Buffer.from(UNIQUE_WINDOWS_HEADER)
const INDEXED = [DELIVER_AT, REPEAT_COUNT, DEDUPLICATION_ID, UNTIL, WINDOW, OPEN_WINDOWS]
/** The headers that a copy does not inherit. They include those of a copy, because a copy can be scheduled again. */
const NOT_COPIED = [
  DELIVER_AT,
  TARGET_KEY,
  ID,
  SOURCE,
  DUE,
  REDELIVERY_HEADER.key,
  DEDUPLICATION_ID,
  UNTIL,
  WINDOW,
  OPEN_WINDOWS,
  Buffer.from(UNIQUE_JOB_ID_HEADER),
  Buffer.from(UNIQUE_GROUP_HEADER),
  Buffer.from(SENT_DIGEST_HEADER),
  ...[RECEIPT_HEADER_NAME, DEDUPLICATION_BY_KEY_HEADER, DEDUPLICATION_TTL_HEADER, ...Object.values(REPEAT_HEADERS)].map(
    (name) => Buffer.from(name),
  ),
]

function isNameAt(bytes: Uint8Array, at: number, length: number, name: Uint8Array): boolean {
  if (length !== name.length) return false
  for (let i = 0; i < length; i++) if (bytes[at + i] !== name[i]) return false
  return true
}

const isNamed = ({ key }: RecordHeader, name: Uint8Array): boolean => isNameAt(key, 0, key.length, name)

/** Undefined if the record has no due time. Of a repeated header, the last one counts, as in Kafka's clients. */
export function dueTimeOf({ headers }: Pick<ScheduleRecord, 'headers'>): TimeParseResult | undefined {
  const header = headers.findLast((header) => isNamed(header, DELIVER_AT))
  if (header === undefined) return undefined
  return parseTimeAt(header.value ?? new Uint8Array(0), 0, header.value?.length ?? 0)
}

function parseTimeAt(bytes: Uint8Array, at: number, length: number): TimeParseResult {
  // Thirteen digits are always a valid time, from 2001 on unless the first is 0.
  let timeMs = length === 13 && bytes[at] !== DIGIT_0 ? 0 : Number.NaN
  for (let i = at; i < at + length && timeMs >= 0; i++) {
    const digit = bytes[i]! - DIGIT_0
    timeMs = digit >= 0 && digit <= 9 ? timeMs * 10 + digit : Number.NaN
  }
  if (timeMs >= 0) return { ok: true, timeMs }
  return parseDeliverAt(Buffer.from(bytes.subarray(at, at + Math.min(length, TIME_BYTES_MAX))).toString())
}

/**
 * Whether the record has a header other than its due time and its target key, which becomes the key of the copy. Most
 * have none, and need no further look.
 */
export const hasFurtherHeaders = ({ headers }: ScheduleRecord): boolean =>
  headers.some((header) => !isNamed(header, DELIVER_AT) && !isNamed(header, TARGET_KEY))

/**
 * Reads the few headers that the in-memory indexes need. It avoids decoding the others, because every replica reads
 * every schedule. An invalid time is undefined.
 */
export class IndexedHeaders {
  dueMs: number | undefined
  repeats = false
  untilMs: number | undefined
  /** A view of the cursor's bytes. */
  deduplicationId: Uint8Array | undefined
  /**
   * The key of the deduplication window's own record, once the leader has moved the window out of the schedule's
   * record.
   */
  windowKey: Uint8Array | undefined
  /**
   * The keys and end times of the schedule's deduplication windows, other than one that its deduplication id header
   * gives.
   */
  openWindows: string | undefined
  readonly #cursor: RecordCursor
  #isAtName = true
  #name: Uint8Array | undefined

  constructor(cursor: RecordCursor) {
    this.#cursor = cursor
  }

  /** Sets the fields from the cursor's record. A tombstone has none of them. */
  read(): void {
    this.dueMs = this.untilMs = this.deduplicationId = this.windowKey = this.openWindows = undefined
    this.repeats = false
    if (this.#cursor.valueBytes >= 0) this.#cursor.visitHeaders(this.#visit)
  }

  readonly #visit = (at: number, length: number): void => {
    const { bytes } = this.#cursor
    if (this.#isAtName) this.#name = INDEXED.find((name) => isNameAt(bytes, at, length, name))
    else if (this.#name === REPEAT_COUNT) this.repeats = true
    else if (this.#name === DEDUPLICATION_ID) this.deduplicationId = bytes.subarray(at, at + Math.max(0, length))
    else if (this.#name === OPEN_WINDOWS)
      this.openWindows = Buffer.from(bytes.subarray(at, at + Math.max(0, length))).toString()
    else if (this.#name === WINDOW)
      this.windowKey = Buffer.from(Buffer.from(bytes.subarray(at, at + Math.max(0, length))).toString(), 'hex')
    else if (this.#name !== undefined) {
      const time = parseTimeAt(bytes, at, Math.max(0, length))
      this[this.#name === UNTIL ? 'untilMs' : 'dueMs'] = time.ok ? time.timeMs : undefined
    }
    this.#isAtName = !this.#isAtName
  }
}

/**
 * A text that is equal for two copies of one schedule, or undefined for a record that is no copy. For an occurrence it
 * leaves out the offset, because a client may write the same repeating schedule again. Its second word is the due time.
 */
export function copyIdentityOf(headers: readonly RecordHeader[]): string | undefined {
  const [source, due, id] = [SOURCE, DUE, ID].map((name) => {
    const value = headers.findLast((header) => isNamed(header, name))?.value
    return value ? Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1') : undefined
  })
  if (source === undefined) return undefined
  return `${headers.some((header) => isNamed(header, REPEAT_COUNT)) ? source.split('/', 1)[0] : source} ${due} ${id}`
}

export function targetKeyOf({ headers }: Pick<ScheduleRecord, 'headers'>): Uint8Array | null {
  return headers.findLast((header) => isNamed(header, TARGET_KEY))?.value ?? null
}

export function copyOfSchedule(record: ScheduleRecord, source: ScheduleSource, timestampMs: number): RecordToAppend {
  const headers = record.headers.filter((header) => !NOT_COPIED.some((name) => isNamed(header, name)))
  headers.push(
    { key: ID, value: record.key },
    { key: SOURCE, value: Buffer.from(`${source.topic}/${source.partition}/${source.offset}`) },
    { key: DUE, value: Buffer.from(String(source.dueMs)) },
  )
  return { key: targetKeyOf(record), value: record.value, headers, timestampMs }
}

/** The largest batch that a topic takes from this module. */
export function batchBytesMaxOf(config: TopicConfigs): number {
  return Math.min(config['max.message.bytes'], config['segment.bytes'], COPY_BYTES_MAX)
}

/** Never appended to, so it measures a record as the first of a batch. */
const EMPTY_BATCH = new BatchBuilder()
/** The offset delta of a later record may take one more byte, and so may its length. */
const LATER_RECORD_BYTES = 2

export const bytesInBatch = (record: RecordToAppend): number => EMPTY_BATCH.sizeOf(record) + LATER_RECORD_BYTES

/** Splits items into batches of at most `bytesMax`, in order. An item that is too large gets a batch of its own. */
export function splitBySize<Item extends { readonly bytes: number }>(
  items: readonly Item[],
  bytesMax: number,
): Item[][] {
  const batches: Item[][] = []
  let bytes = Infinity
  for (const item of items) {
    if (bytes + item.bytes > bytesMax) {
      batches.push([])
      bytes = BATCH_HEADER_BYTES
    }
    batches.at(-1)!.push(item)
    bytes += item.bytes
  }
  return batches
}
