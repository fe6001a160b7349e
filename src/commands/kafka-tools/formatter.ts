// Prints the console consumer's records as Kafka's DefaultMessageFormatter does.

import { Failure, usageError } from '#foundation/base/failure.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import type { LineProperties } from './line-properties.ts'
import { doubleText, floatText } from './output.ts'

const FIELDS = ['timestamp', 'partition', 'offset', 'delivery', 'epoch', 'headers', 'key', 'value'] as const

export const FORMATTER_PROPERTIES: readonly string[] = [
  ...FIELDS.map((field) => `print.${field}`),
  ...['key', 'line', 'headers'].map((name) => `${name}.separator`),
  ...['key', 'value', 'headers'].map((name) => `${name}.deserializer`),
  'null.literal',
]

type Part = Uint8Array | string

interface Deserializer {
  /** The size that the input must have. */
  readonly bytes?: number
  readonly text: (bytes: Buffer) => Part
}

/** Those of the package org.apache.kafka.common.serialization. */
const DESERIALIZERS: Readonly<Record<string, Deserializer>> = {
  ByteArray: { text: (bytes) => bytes },
  String: { text: (bytes) => bytes.toString() },
  UUID: { text: (bytes) => bytes.toString().toLowerCase() },
  Bytes: {
    text: (bytes) =>
      bytes
        .toString('latin1')
        .replaceAll(
          /[^ -[\]-~]/g,
          (character) => `\\x${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
        ),
  },
  Short: { bytes: 2, text: (bytes) => String(bytes.readInt16BE()) },
  Integer: { bytes: 4, text: (bytes) => String(bytes.readInt32BE()) },
  Long: { bytes: 8, text: (bytes) => String(bytes.readBigInt64BE()) },
  Float: { bytes: 4, text: (bytes) => floatText(bytes.readFloatBE()) },
  Double: { bytes: 8, text: (bytes) => doubleText(bytes.readDoubleBE()) },
}

function deserializerOf(properties: LineProperties, part: string): (bytes: Uint8Array | null) => Part {
  const nullLiteral = properties.text('null.literal') ?? 'null'
  const className = properties.text(`${part}.deserializer`)
  if (!className) return (bytes) => bytes ?? nullLiteral
  const [name, deserializer] =
    Object.entries(DESERIALIZERS).find(
      ([name]) => className === `org.apache.kafka.common.serialization.${name}Deserializer`,
    ) ?? []
  if (deserializer === undefined) {
    throw usageError(
      `this image can't run the Java class ${className}; it has Kafka's deserializers for ${Object.keys(DESERIALIZERS).join(', ')}, ` +
        'and chronik consume decodes records that have a schema',
    )
  }
  return (bytes) => {
    if (bytes === null) return nullLiteral
    if (bytes.length === (deserializer.bytes ?? bytes.length)) return deserializer.text(Buffer.from(bytes))
    throw new Failure(`${name}Deserializer needs ${deserializer.bytes} bytes, but the ${part} has ${bytes.length}`)
  }
}

/** The returned function throws Failure if a deserializer rejects the record. */
export function formatterOf(properties: LineProperties): (record: ConsumedRecord) => Uint8Array {
  const [key, value, header] = [
    deserializerOf(properties, 'key'),
    deserializerOf(properties, 'value'),
    deserializerOf(properties, 'headers'),
  ]
  const separator = (name: string, byDefault: string): string => properties.text(`${name}.separator`) ?? byDefault
  const [ofFields, ofLines, ofHeaders] = [separator('key', '\t'), separator('line', '\n'), separator('headers', ',')]
  const parts: Record<(typeof FIELDS)[number], (record: ConsumedRecord) => Part[]> = {
    timestamp: ({ isLogAppendTime, timestampMs, exactTimestamp }) => [
      `${isLogAppendTime ? 'LogAppendTime' : 'CreateTime'}:${exactTimestamp ?? timestampMs}`,
    ],
    partition: ({ partition }) => [`Partition:${partition}`],
    offset: ({ offset }) => [`Offset:${offset}`],
    // Kafka's console consumer passes neither of these to its formatter.
    delivery: () => ['Delivery:NOT_PRESENT'],
    epoch: () => ['Epoch:NOT_PRESENT'],
    headers: ({ headers }) =>
      headers.length === 0
        ? ['NO_HEADERS']
        : headers.flatMap((recordHeader, i) => [
            i === 0 ? '' : ofHeaders,
            recordHeader.key,
            ':',
            header(recordHeader.value),
          ]),
    key: (record) => [key(record.key)],
    value: (record) => [value(record.value)],
  }
  const fields = FIELDS.filter((field) => properties.isOn(`print.${field}`, field === 'value'))
  return (record) => {
    const line = fields.flatMap((field, i) => [...parts[field](record), i === fields.length - 1 ? ofLines : ofFields])
    return Buffer.concat(line.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)))
  }
}
