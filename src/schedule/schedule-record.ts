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
import type { RecordHeader } from '../records/record-cursor.ts'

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

/** Copies share the inter-node connection that carries Raft votes. */
export const COPY_BYTES_MAX = 8 * 1024 * 1024
const TIME_BYTES_MAX = 80

const DELIVER_AT = Buffer.from(DELIVER_AT_HEADER)
const TARGET_KEY = Buffer.from(TARGET_KEY_HEADER)
const ID = Buffer.from(SCHEDULE_ID_HEADER)
const SOURCE = Buffer.from(SCHEDULE_SOURCE_HEADER)
const DUE = Buffer.from(SCHEDULE_DUE_HEADER)
/** A copy that is scheduled again has the last three already. */
const NOT_COPIED = [DELIVER_AT, TARGET_KEY, ID, SOURCE, DUE]

const isNamed = ({ key }: RecordHeader, name: Buffer): boolean => key.length === name.length && name.equals(key)

/** Undefined if the record has no due time. Of a repeated header, the last one counts, as in Kafka's clients. */
export function dueTimeOf({ headers }: Pick<ScheduleRecord, 'headers'>): TimeParseResult | undefined {
  const header = headers.findLast((one) => isNamed(one, DELIVER_AT))
  if (header === undefined) return undefined
  return parseDeliverAt(String.fromCodePoint(...(header.value?.subarray(0, TIME_BYTES_MAX) ?? [])))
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
