// Reads the headers of a dead letter: those of share groups (KIP-1191), and those of Spring Kafka. They name the
// original, which is the record that failed, so that a redrive can send it back to its topic.

import { crc32c } from '#foundation/base/crc32c.ts'
import {
  type DeadLetterTopicIds,
  parseTopicIds,
  TOPIC_IDS_HEADER,
} from '#foundation/base/features/dead-letter-topic-ids.ts'
import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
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
  /** Only the dead letters of a queue have them. */
  readonly topicIds?: DeadLetterTopicIds
}

/** The header names of one kind of dead letter. */
interface Dialect {
  /** Precedes `topic`, `partition`, `offset` and `timestamp`. */
  readonly originPrefix: string
  readonly group: string
  /** The first that is present counts. */
  readonly reasons: readonly string[]
  /** Matches the headers that are not the original's. */
  readonly added: RegExp
  readonly isSpring: boolean
}

const SHARE_GROUP: Dialect = {
  originPrefix: '__dlq.errors.',
  group: '__dlq.errors.group',
  reasons: ['__dlq.errors.message'],
  added: /^__dlq\.errors\./,
  isSpring: false,
}

const springDialect = (prefix: string): Dialect => ({
  originPrefix: `${prefix}original-`,
  group: 'kafka_dlt-original-consumer-group',
  reasons: [`${prefix}exception-message`, `${prefix}key-exception-message`],
  // Spring would count the attempts of `retry_topic-attempts` against a redriven record.
  added: /^(?:kafka_(?:dlt|original|exception|key-exception)|retry_topic)-/,
  isSpring: true,
})

/** Spring's DeadLetterPublishingRecoverer and its @RetryableTopic have different prefixes. */
const DIALECTS = [SHARE_GROUP, springDialect('kafka_dlt-'), springDialect('kafka_')]
const TOPIC_NAME = /^[\w.-]{1,249}$/

const nameOf = ({ key }: RecordHeader): string => Buffer.from(key).toString('latin1')

export function parseDeadLetter(record: LogRecord): DeadLetterOrigin | undefined {
  // A record that failed in several systems may have the headers of each. The last ones are the newest.
  const dialect = record.headers
    .flatMap((header) => DIALECTS.filter(({ originPrefix }) => nameOf(header) === `${originPrefix}topic`))
    .at(-1)
  if (dialect === undefined) return undefined
  const { originPrefix, isSpring } = dialect
  const values = (name: string): Uint8Array[] =>
    record.headers.flatMap((header) => (header.value !== null && nameOf(header) === name ? [header.value] : []))
  const texts = (name: string): string[] => values(name).flatMap((value) => tryDecodeUtf8(value) ?? [])
  // Spring appends its headers at each retry topic, so the first ones name the record as it was produced.
  const which = isSpring ? 0 : -1
  const number = (name: string): number | undefined =>
    (isSpring ? binaryNumber : decimalNumber)(values(originPrefix + name).at(which))
  const topic = texts(`${originPrefix}topic`).at(which) ?? ''
  const [partition, offset] = [number('partition'), number('offset')]
  if (!TOPIC_NAME.test(topic) || partition === undefined || offset === undefined) return undefined
  const { key, value } = record
  const headers = record.headers.filter((header) => !dialect.added.test(nameOf(header)))
  const topicIds = isSpring ? undefined : parseTopicIds(texts(TOPIC_IDS_HEADER).at(-1) ?? '')
  return {
    topic,
    partition,
    offset,
    groups: isSpring ? texts(dialect.group) : texts(dialect.group).slice(-1),
    reason: dialect.reasons.flatMap((name) => texts(name).slice(-1))[0] ?? null,
    deliveryCount: number('delivery.count') ?? null,
    timestampMs: number('timestamp'),
    copy: key === null && value === null ? undefined : { key, value, headers },
    copyHasHeaders: isSpring || headers.length > 0,
    ...(topicIds && { topicIds }),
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
