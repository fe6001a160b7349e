// The value by which a worker recognizes a job that it has run before (decision 0235). A restore, a failover and a loss
// use offsets again, and may change topic ids, names and leader epochs. So the key hashes only what they keep: the
// record's content and its *origin*, which is where and when it was first stored.
//
// Applications store these keys, so the hash must never change.

// oxlint-disable-next-line no-restricted-imports -- a hash is a pure function
import { hash } from 'node:crypto'
import {
  REPEAT_COUNT_HEADER,
  SCHEDULE_DUE_HEADER,
  SCHEDULE_ID_HEADER,
  SCHEDULE_SOURCE_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { lengthPrefixed } from './length-prefixed.ts'
import type { LogRecord } from './read.ts'
import type { RecordHeader } from './record-cursor.ts'

/** Carries the origin of a record that Chronik writes again: as a dead letter, in a redrive, or as a lost schedule. */
export const ORIGIN_HEADER = 'chronik-origin'

const OWN_PREFIX = Buffer.from('chronik-')
const [ORIGIN, SOURCE, ID, DUE, REPEAT_COUNT] = [
  Buffer.from(ORIGIN_HEADER),
  Buffer.from(SCHEDULE_SOURCE_HEADER),
  Buffer.from(SCHEDULE_ID_HEADER),
  Buffer.from(SCHEDULE_DUE_HEADER),
  Buffer.from(REPEAT_COUNT_HEADER),
]
const SLASH = 0x2f
const KEY_HEX_DIGITS = 32

type Headers = readonly RecordHeader[]

/** Of a repeated header, the last one counts, as in Kafka's clients. */
const valueOf = (headers: Headers, name: Buffer): Uint8Array | null =>
  headers.findLast(({ key }) => name.equals(key))?.value ?? null

/** Chronik adds and removes such headers while a job moves between topics. */
const isOwn = ({ key }: RecordHeader): boolean => OWN_PREFIX.every((byte, i) => key[i] === byte)

function originOf(partition: number, { offset, timestampMs, headers }: LogRecord): Uint8Array {
  const source = valueOf(headers, SOURCE)
  // A schedule's copies differ in their offsets and timestamps. Its topic can be renamed, so only its place counts.
  const ofSchedule = source?.subarray(source.indexOf(SLASH) + 1)
  return valueOf(headers, ORIGIN) ?? ofSchedule ?? Buffer.from(`${partition}/${offset}/${timestampMs}`)
}

const withOrigin = (headers: Headers, value: Uint8Array): Headers =>
  valueOf(headers, ORIGIN) === null ? [...headers, { key: ORIGIN, value }] : headers

/** The headers with which a record keeps its idempotency key when it is written again. */
export const headersKeepingOrigin = (partition: number, record: LogRecord): Headers =>
  withOrigin(record.headers, originOf(partition, record))

/** The same for a schedule, so that its next copy has the key of the earlier ones. An occurrence needs no origin. */
export const scheduleHeadersKeepingOrigin = (partition: number, { offset, headers }: LogRecord): Headers =>
  valueOf(headers, REPEAT_COUNT) === null ? withOrigin(headers, Buffer.from(`${partition}/${offset}`)) : headers

/** 32 hexadecimal digits, which tell the jobs of one queue apart. Those of different queues can be equal. */
export function idempotencyKeyOf(partition: number, record: LogRecord): string {
  const { headers } = record
  const parts = [valueOf(headers, ID), valueOf(headers, DUE)]
  // A program writes its repeating schedule again at every start, perhaps with other data. Its due time runs once.
  if (parts.includes(null) || valueOf(headers, REPEAT_COUNT) === null) {
    parts.push(originOf(partition, record), record.key, record.value)
    for (const header of headers) if (!isOwn(header)) parts.push(header.key, header.value)
  }
  return hash('sha256', lengthPrefixed(parts), 'hex').slice(0, KEY_HEX_DIGITS)
}
