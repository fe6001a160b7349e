// Reads the headers of a dead letter: those of share groups (KIP-1191), and those of Spring's DeadLetterPublishingRecoverer.

import { crc32c } from '../../base/crc32c.ts'
import { tryDecodeUtf8 } from '../../base/try-parse.ts'
import type { LogRecord } from '../../records/read.ts'
import type { RecordHeader } from '../../records/record-cursor.ts'
import type { TopicPartition } from '../partition-offsets.ts'

export interface RecordContent {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

export interface DeadLetterOrigin extends TopicPartition {
  readonly offset: number
  /** The groups that the record failed in. Empty if the dead letter does not say. */
  readonly groups: readonly string[]
  readonly reason: string | null
  readonly deliveryCount: number | null
  /** The original's timestamp, which only Spring records. */
  readonly timestampMs: number | undefined
  /** What the dead letter itself holds of the record. Undefined if it has neither key nor value. */
  readonly copy: RecordContent | undefined
  readonly copyHasHeaders: boolean
}

const SHARE_PREFIX = '__dlq.errors.'
const SPRING_PREFIX = 'kafka_dlt-'
const TOPIC_NAME = /^[\w.-]{1,249}$/

const nameOf = ({ key }: RecordHeader): string => Buffer.from(key).toString('latin1')

/** Returns undefined if the record's headers do not name an original. */
export function parseDeadLetter(record: LogRecord): DeadLetterOrigin | undefined {
  // Spring keeps a record's headers, so its own are the newer ones if a record has both kinds.
  const isSpring = record.headers.some((header) => nameOf(header) === `${SPRING_PREFIX}original-topic`)
  const prefix = isSpring ? SPRING_PREFIX : SHARE_PREFIX
  const values = (name: string): Uint8Array[] =>
    record.headers.flatMap((header) =>
      header.value !== null && nameOf(header) === prefix + name ? [header.value] : [],
    )
  const texts = (name: string): string[] => values(name).flatMap((value) => tryDecodeUtf8(value) ?? [])
  // Spring appends its headers at each failure, so the first ones name the record as it was produced.
  const number = (name: string): number | undefined => (isSpring ? binaryNumber : decimalNumber)(values(name)[0])
  const place = isSpring ? 'original-' : ''
  const [topic = ''] = texts(`${place}topic`)
  const [partition, offset] = [number(`${place}partition`), number(`${place}offset`)]
  if (!TOPIC_NAME.test(topic) || partition === undefined || offset === undefined) return undefined
  const { key, value } = record
  const headers = record.headers.filter((header) => !nameOf(header).startsWith(prefix))
  return {
    topic,
    partition,
    offset,
    groups: texts(isSpring ? 'original-consumer-group' : 'group'),
    reason: texts(isSpring ? 'exception-message' : 'message').at(-1) ?? null,
    deliveryCount: number('delivery.count') ?? null,
    timestampMs: number('original-timestamp'),
    copy: key === null && value === null ? undefined : { key, value, headers },
    copyHasHeaders: isSpring,
  }
}

function decimalNumber(bytes: Uint8Array | undefined): number | undefined {
  const text = bytes === undefined ? '' : Buffer.from(bytes).toString('latin1')
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}

function binaryNumber(bytes: Uint8Array | undefined): number | undefined {
  if (bytes?.length !== 4 && bytes?.length !== 8) return undefined
  const number = bytes.length === 4 ? Buffer.from(bytes).readInt32BE() : Number(Buffer.from(bytes).readBigInt64BE())
  return Number.isSafeInteger(number) && number >= 0 ? number : undefined
}

/** The same for two dead letters that were written for one failure, as after a leader change. */
export function failureIdOf({ topic, partition, offset, deliveryCount, copy }: DeadLetterOrigin): string {
  const checksums = [copy?.key, copy?.value].map((bytes) => (bytes ? crc32c(bytes) : ''))
  return [topic, partition, offset, deliveryCount, ...checksums].join(' ')
}
