// The decimals and times of Kafka Connect and Debezium in JSON. They have the values that they have in Avro, with bytes
// in base64, so they are described and stored like Avro's.

import { avroDecimalDigits } from '#foundation/schemas/avro/logical-types.ts'
import type { AvroType } from '#foundation/schemas/avro/types.ts'
import {
  CONNECT_DECIMAL,
  CONNECT_INTEGER_TIMES,
  CONNECT_TEXT_TIMES,
  VARIABLE_SCALE_DECIMAL,
} from '#foundation/schemas/connect-types.ts'
import { decimalTextOfBytes } from '#foundation/schemas/decimals.ts'
import { ExactJsonObject } from '#foundation/schemas/exact-json.ts'
import { describeAvroScalar } from '../avro/describe.ts'
import { avroBytesWriter, avroNumberWriter, timeTextWriter } from '../avro/scalars.ts'
import { type ColumnBuffer, MisfitError } from '../buffer.ts'
import { OPEN_BRACE, QUOTE, startsNumber } from '../json/cursor.ts'
import { codecJsonWriter, type JsonRead } from '../json/read.ts'
import type { Shape } from '../shape.ts'
import { type ColumnType, TEXT_TYPE } from '../types.ts'

export interface LogicalValue {
  describe(shape: Shape): void
  /** `plain` reads what is not in the type's usual form, such as null. */
  readonly reader: (buffer: ColumnBuffer, plain: JsonRead) => JsonRead
}

/** The column of an older Iceberg table, which holds a decimal's base64. */
const BASE64_TEXT: ColumnType = { kind: 'VARCHAR' }
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/
const INT_TIMES: readonly unknown[] = ['date', 'time-millis']

export function logicalValueOf(schema: ExactJsonObject): LogicalValue | undefined {
  const name = schema.get('title') ?? null
  if (name === VARIABLE_SCALE_DECIMAL) return VARIABLE_DECIMAL
  const properties = new ExactJsonObject([
    ['connect.name', name],
    ['connect.parameters', schema.get('connect.parameters') ?? null],
  ])
  if (CONNECT_TEXT_TIMES.has(name)) return textTime({ kind: 'string', properties })
  const time = CONNECT_INTEGER_TIMES.get(name)
  if (time !== undefined) return integerTime({ kind: INT_TIMES.includes(time) ? 'int' : 'long', properties })
  const type: AvroType = { kind: 'bytes', properties }
  if (name !== CONNECT_DECIMAL || avroDecimalDigits(type) === undefined) return undefined
  return decimal(type, schema.get('type') === 'number' ? { kind: 'DOUBLE' } : BASE64_TEXT)
}

const integerTime = (type: AvroType): LogicalValue => ({
  describe: (shape) => describeAvroScalar(type, shape, { kind: 'BIGINT' }),
  reader(buffer, plain) {
    const write = avroNumberWriter(type, buffer)
    return (cursor, row) => {
      if (!startsNumber(cursor.peek())) return plain(cursor, row)
      const start = cursor.at
      cursor.number()
      if (cursor.places === 0 && !Number.isNaN(cursor.digits)) return write(row, cursor.digits)
      const text = cursor.textFrom(start)
      if (/^-?\d{1,19}$/.test(text)) return write(row, BigInt(text))
      buffer.rejectMisfit(text, 'JSON')
    }
  },
})

const textTime = (type: AvroType): LogicalValue => ({
  describe: (shape) => describeAvroScalar(type, shape),
  reader(buffer, plain) {
    if (['VARCHAR', 'BLOB', 'JSON'].includes(buffer.type.kind)) return plain
    const write = timeTextWriter(buffer)
    return (cursor, row) => (cursor.peek() === QUOTE ? write(row, cursor.string()) : plain(cursor, row))
  },
})

/** With `decimal.format=NUMERIC`, the value is a plain number. */
const decimal = (type: AvroType, former: ColumnType): LogicalValue => ({
  describe: (shape) => describeAvroScalar(type, shape, former),
  reader(buffer, plain) {
    if (buffer.type === BASE64_TEXT) return plain
    const [write, writeJson] = [avroBytesWriter(type, buffer), codecJsonWriter(buffer)]
    return (cursor, row) => {
      const first = cursor.peek()
      const start = cursor.at
      if (first === QUOTE) {
        const bytes = fromBase64(buffer, cursor.string())
        return write(row, bytes, 0, bytes.length)
      }
      if (buffer.type.kind !== 'VARCHAR' || !startsNumber(first)) return plain(cursor, row)
      cursor.number()
      writeJson(row, `"${cursor.textFrom(start)}"`)
    }
  },
})

const VARIABLE_DECIMAL: LogicalValue = {
  describe(shape) {
    const fields = [
      { name: 'scale', source: 'scale', type: { kind: 'BIGINT' } },
      { name: 'value', source: 'value', type: BASE64_TEXT },
    ] as const
    shape.addOpenDecimal(0)
    shape.addTraits({ tableType: TEXT_TYPE, formerTableType: { kind: 'STRUCT', fields } })
  },
  reader(buffer, plain) {
    if (buffer.type.kind === 'STRUCT') return plain
    const write = codecJsonWriter(buffer)
    return (cursor, row) => {
      if (cursor.peek() !== OPEN_BRACE) return plain(cursor, row)
      const start = cursor.at
      cursor.skipValue()
      const json = cursor.textFrom(start)
      const { scale, value } = JSON.parse(json) as Readonly<Record<string, unknown>>
      const isValid = typeof value === 'string' && Number.isInteger(scale)
      const text = isValid ? decimalTextOfBytes(fromBase64(buffer, value), scale as number) : undefined
      write(row, text === undefined ? json : `"${text}"`)
    }
  },
}

function fromBase64(buffer: ColumnBuffer, text: string): Buffer {
  if (text.length % 4 !== 0 || !BASE64.test(text)) throw new MisfitError(buffer, JSON.stringify(text), 'JSON')
  return Buffer.from(text, 'base64')
}
