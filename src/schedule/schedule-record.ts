// A schedule's record and its copy in the target: their headers and their sizes.

import type { TopicConfigs } from '../base/config/topic-configs.ts'
import type { TimeParseResult } from '../base/point-in-time.ts'
import {
  DELIVER_AT_HEADER,
  parseDeliverAt,
  SCHEDULE_DUE_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_SOURCE_HEADER,
  TARGET_KEY_HEADER,
} from '../base/schedule-terms.ts'
import { BATCH_HEADER_BYTES } from '../records/batch-header.ts'
import { BatchBuilder, type RecordToAppend } from '../records/build.ts'
import { REDELIVERY_HEADER } from '../records/delivery-receipt.ts'
import type { RecordCursor, RecordHeader } from '../records/record-cursor.ts'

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

/** Copies share the connection between two nodes with replication. */
export const COPY_BYTES_MAX = 8 * 1024 * 1024
const TIME_BYTES_MAX = 80
const DIGIT_0 = 0x30

const DELIVER_AT = Buffer.from(DELIVER_AT_HEADER)
const TARGET_KEY = Buffer.from(TARGET_KEY_HEADER)
const ID = Buffer.from(SCHEDULE_ID_HEADER)
const SOURCE = Buffer.from(SCHEDULE_SOURCE_HEADER)
const DUE = Buffer.from(SCHEDULE_DUE_HEADER)
/** A copy that is scheduled again has the copy's own headers already. */
const NOT_COPIED = [DELIVER_AT, TARGET_KEY, ID, SOURCE, DUE, REDELIVERY_HEADER.key]

function isNameAt(bytes: Uint8Array, at: number, length: number, name: Uint8Array): boolean {
  if (length !== name.length) return false
  for (let i = 0; i < length; i++) if (bytes[at + i] !== name[i]) return false
  return true
}

const isNamed = ({ key }: RecordHeader, name: Uint8Array): boolean => isNameAt(key, 0, key.length, name)

/** Undefined if the record has no due time. Of a repeated header, the last one counts, as in Kafka's clients. */
export function dueTimeOf({ headers }: Pick<ScheduleRecord, 'headers'>): TimeParseResult | undefined {
  const header = headers.findLast((one) => isNamed(one, DELIVER_AT))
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

/** Like `dueTimeOf`, without decoding the headers, because every replica reads every schedule. */
export class DueTimeReader {
  readonly #cursor: RecordCursor
  #part: 'key' | 'time' | 'other value' = 'key'
  #dueMs: number | undefined

  constructor(cursor: RecordCursor) {
    this.#cursor = cursor
  }

  /** The due time of the cursor's record. Undefined if it has no valid one. */
  read(): number | undefined {
    this.#dueMs = undefined
    this.#cursor.visitHeaders(this.#visit)
    return this.#dueMs
  }

  readonly #visit = (at: number, length: number): void => {
    const { bytes } = this.#cursor
    if (this.#part === 'time') {
      const due = parseTimeAt(bytes, at, Math.max(0, length))
      this.#dueMs = due.ok ? due.timeMs : undefined
    }
    if (this.#part === 'key') this.#part = isNameAt(bytes, at, length, DELIVER_AT) ? 'time' : 'other value'
    else this.#part = 'key'
  }
}

export function targetKeyOf({ headers }: Pick<ScheduleRecord, 'headers'>): Uint8Array | null {
  return headers.findLast((one) => isNamed(one, TARGET_KEY))?.value ?? null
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
