// Stores Avro's scalars in column buffers. A value whose type differs from its column's is printed as JSON and given to
// the JSON reader. That converts it, or reports a misfit: a value that the column can't hold unchanged.
//
// A column `isDeclared` if the user chose its type with `--column`. A time type `isStandard` if the Avro specification
// defines it, unlike those of Kafka Connect and Debezium.

import { avroBytesPrinter, avroNumberPrinter } from '#foundation/schemas/avro/decode.ts'
import { avroDecimalDigits, bytesLogicalType } from '#foundation/schemas/avro/logical-types.ts'
import type { PutBytes, PutNumber } from '#foundation/schemas/avro/read.ts'
import type { AvroType } from '#foundation/schemas/avro/types.ts'
import { twosComplement } from '#foundation/schemas/decimals.ts'
import type { ColumnBuffer } from '../buffer.ts'
import { codecJsonWriter } from '../json/read.ts'
import { type ColumnType, isIntegerKind } from '../types.ts'
import { avroIntegerTime, avroTextTimeKind, type IntegerTime, isAvroDuration } from './describe.ts'

/** What Debezium writes for PostgreSQL's `infinity` and `-infinity`, whatever the unit. */
const INFINITIES: ReadonlyMap<unknown, 1 | -1> = new Map<unknown, 1 | -1>([
  [9_223_372_036_825_200_000n, 1],
  [-9_223_372_036_832_400_000n, -1],
  ['infinity', 1],
  ['-infinity', -1],
])
const DECIMAL_BYTES_MAX = 16

const isTimestamp = (kind: ColumnType['kind']): boolean => kind.startsWith('TIMESTAMP')

export function avroNumberWriter(type: AvroType, buffer: ColumnBuffer): PutNumber<number> {
  const { kind } = buffer.type
  const [write, print] = [codecJsonWriter(buffer), avroNumberPrinter(type)]
  const viaJson: PutNumber<number> = (row, value) => write(row, print(value))
  if (type.kind === 'boolean') return kind === 'BOOLEAN' ? (row, value) => buffer.trySetInteger(row, value) : viaJson
  if (type.kind === 'float' || type.kind === 'double') {
    const fits = kind === 'DOUBLE' || (kind === 'FLOAT' && type.kind === 'float')
    return fits ? (row, value) => buffer.setFloat(row, value as number) : viaJson
  }
  if (type.kind === 'enum') {
    if (kind !== 'VARCHAR' && kind !== 'BLOB') return viaJson
    const symbols = type.symbols.map((symbol) => Buffer.from(symbol))
    return (row, index) => {
      const symbol = symbols[index as number]!
      buffer.setBytes(row, symbol, 0, symbol.length)
    }
  }
  const time = avroIntegerTime(type)
  if (time !== undefined && (kind === time.kind || (isTimestamp(kind) && isTimestamp(time.kind)))) {
    return timeWriter(time, buffer, print)
  }
  if (!isIntegerKind(kind) || (time?.isStandard === true && !buffer.place.isDeclared)) return viaJson
  return (row, value) => buffer.trySetInteger(row, value) || write(row, String(value))
}

/** Digits beyond the column's resolution are dropped, as in DuckDB's casts. */
function timeWriter(
  { digits, isStandard }: IntegerTime,
  buffer: ColumnBuffer,
  print: (value: number | bigint) => string,
): PutNumber<number> {
  const { kind } = buffer.type
  const shift = (kind === 'DATE' ? 0 : kind === 'TIMESTAMP_NS' ? 9 : 6) - digits
  const factor = 10 ** Math.abs(shift)
  const other: PutNumber<number> = (row, value) => {
    const sign = isStandard ? undefined : INFINITIES.get(value)
    if (sign === undefined || !buffer.trySetInfinity(row, sign)) buffer.rejectMisfit(print(value), 'VARCHAR')
  }
  if (shift >= 0) return (row, value) => buffer.trySetScaled(row, value, factor) || other(row, value)
  const divisor = BigInt(factor)
  return (row, value) => {
    const rest = ((BigInt(value) % divisor) + divisor) % divisor
    if (rest !== 0n) buffer.reportLoss()
    if (INFINITIES.has(value) || !buffer.trySetInteger(row, (BigInt(value) - rest) / divisor)) other(row, value)
  }
}

export function avroBytesWriter(type: AvroType, buffer: ColumnBuffer): PutBytes<number> {
  const target = buffer.type
  if (target.kind === 'BLOB' || (target.kind === 'VARCHAR' && bytesLogicalType(type) === undefined)) {
    return (row, bytes, start, end) => buffer.setBytes(row, bytes, start, end)
  }
  if (target.kind === 'INTERVAL' && isAvroDuration(type)) return durationWriter(buffer)
  if (avroTextTimeKind(type) !== undefined && target.kind !== 'JSON') {
    const writeTime = timeTextWriter(buffer)
    return (row, bytes, start, end) => writeTime(row, bytes.toString('utf8', start, end))
  }
  const [write, print] = [codecJsonWriter(buffer), avroBytesPrinter(type)]
  const viaJson: PutBytes<number> = (row, bytes, start, end) => write(row, print(bytes, start, end))
  if (target.kind !== 'DECIMAL' || target.scale !== avroDecimalDigits(type)?.scale) return viaJson
  return (row, bytes, start, end) => {
    const isSet = end - start <= DECIMAL_BYTES_MAX && buffer.trySetInteger(row, twosComplement(bytes, start, end))
    if (!isSet) viaJson(row, bytes, start, end)
  }
}

/** Debezium ends even a date or a time of day with `Z`. */
export function timeTextWriter(buffer: ColumnBuffer): (row: number, text: string) => void {
  const write = codecJsonWriter(buffer)
  return (row, text) => {
    const sign = INFINITIES.get(text)
    if (sign === undefined || !buffer.trySetInfinity(row, sign)) write(row, JSON.stringify(text.replace(/Z$/, '')))
  }
}

function durationWriter(buffer: ColumnBuffer): PutBytes<number> {
  return (row, bytes, start) => {
    const [months = 0, days = 0, ms = 0] = [0, 4, 8].map((at) => bytes.readUInt32LE(start + at))
    if (Math.max(months, days) >= 2 ** 31) return buffer.rejectMisfit(`${months} months ${days} days`, 'VARCHAR')
    buffer.setInterval(row, { months, days, microseconds: BigInt(ms) * 1000n })
  }
}
