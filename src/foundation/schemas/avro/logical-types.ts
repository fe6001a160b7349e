// Converts Avro's logical types to and from text. As the specification requires, a logical type is ignored if it is
// unknown or does not fit its underlying type. Without one, the type that Kafka Connect names in `connect.name`
// applies.

import { CONNECT_DECIMAL, CONNECT_INTEGER_TIMES, VARIABLE_SCALE_DECIMAL } from '../connect-types.ts'
import { DECIMAL_SIZE_MAX, decimalTextOfBytes, parseDecimal, twosComplementBytes } from '../decimals.ts'
import { ExactJsonObject, jsonIntegerAsBigInt } from '../exact-json.ts'
import {
  parseIsoDate,
  parseIsoTime,
  parseIsoTimestamp,
  printIsoDate,
  printIsoTime,
  printIsoTimestamp,
} from './time-text.ts'
import type { AvroType } from './types.ts'

/**
 * Converts a logical type between its raw value and text. Both methods return undefined for a value that cannot be
 * converted.
 */
export interface AvroLogicalType<Raw> {
  /** A description of valid text, for error messages. */
  readonly expected: string
  print(raw: Raw): string | undefined
  parse(text: string): Raw | undefined
}

const DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }

export interface AvroDecimal {
  readonly precision: number
  readonly scale: number
}

export const avroConnectName = (type: AvroType): unknown =>
  type.kind === 'union' ? undefined : type.properties.get('connect.name')

export const hasAvroLogicalType = (type: AvroType): boolean =>
  type.kind !== 'union' && type.properties.has('logicalType')

export function avroLogicalName(type: AvroType): string {
  const name = type.kind === 'union' ? undefined : type.properties.get('logicalType')
  return typeof name === 'string' ? name : (CONNECT_INTEGER_TIMES.get(avroConnectName(type)) ?? '')
}

export function isVariableScaleDecimal(type: AvroType): boolean {
  if (type.kind !== 'record' || type.fullName !== VARIABLE_SCALE_DECIMAL) return false
  return type.fields.map((field) => `${field.name} ${field.type.kind}`).join() === 'scale int,value bytes'
}

export function integerLogicalType(type: AvroType): AvroLogicalType<bigint> | undefined {
  const name = avroLogicalName(type)
  if (name === '') return undefined
  if (name === 'date' && type.kind === 'int') {
    return { expected: 'a date such as 2024-01-31', print: printIsoDate, parse: parseIsoDate }
  }
  const [, family, unit = ''] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(name) ?? []
  const digits = DIGITS[unit]
  if (digits === undefined || type.kind !== (name === 'time-millis' ? 'int' : 'long')) return undefined
  if (family === 'time') {
    return {
      expected: `a time such as 23:59:00, with up to ${digits} decimal places`,
      print: (raw) => printIsoTime(raw, digits),
      parse: (text) => parseIsoTime(text, digits),
    }
  }
  const isUtc = family === 'timestamp'
  return {
    expected: `a timestamp such as 2024-01-31T23:59:00${isUtc ? 'Z' : ''}, with up to ${digits} decimal places`,
    print: (raw) => printIsoTimestamp(raw, digits, isUtc),
    parse: (text) => parseIsoTimestamp(text, digits, isUtc),
  }
}

export function bytesLogicalType(type: AvroType): AvroLogicalType<Buffer> | undefined {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return undefined
  const name = avroLogicalName(type)
  const size = type.kind === 'fixed' ? type.size : undefined
  if (name === 'uuid' && size === 16) return UUID
  if (name === 'duration' && size === 12) return DURATION
  const digits = avroDecimalDigits(type)
  return digits && decimal(digits.precision, digits.scale, size)
}

export function avroDecimalDigits(type: AvroType): AvroDecimal | undefined {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return undefined
  if (type.kind === 'fixed' && type.size > DECIMAL_SIZE_MAX) return undefined
  const property = (name: string): number => Number(jsonIntegerAsBigInt(type.properties.get(name), 32) ?? 0n)
  let digits: AvroDecimal = { precision: property('precision'), scale: property('scale') }
  if (avroLogicalName(type) !== 'decimal') {
    if (avroConnectName(type) !== CONNECT_DECIMAL) return undefined
    const precision = connectParameter(type, CONNECT_PRECISION) ?? DECIMAL_SIZE_MAX
    digits = { precision, scale: connectParameter(type, 'scale') ?? -1 }
  }
  const { precision, scale } = digits
  return precision < 1 || precision > DECIMAL_SIZE_MAX || scale < 0 || scale > precision ? undefined : digits
}

const CONNECT_PRECISION = 'connect.decimal.precision'

/** A decimal of Kafka Connect need not have a precision. Its converters then write 64, because Avro requires one. */
export const lacksConnectPrecision = (type: AvroType): boolean =>
  avroConnectName(type) === CONNECT_DECIMAL && connectParameter(type, CONNECT_PRECISION) === undefined

function connectParameter(type: AvroType, name: string): number | undefined {
  const parameters = type.kind === 'union' ? undefined : type.properties.get('connect.parameters')
  const text = parameters instanceof ExactJsonObject ? parameters.get(name) : undefined
  return typeof text === 'string' && /^-?\d{1,9}$/.test(text) ? Number(text) : undefined
}

const UUID: AvroLogicalType<Buffer> = {
  expected: 'a UUID',
  print: (raw) => raw.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
  parse: (text) =>
    /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text) ? Buffer.from(text.replaceAll('-', ''), 'hex') : undefined,
}

const DURATION: AvroLogicalType<Buffer> = {
  expected: 'a duration such as P1M2DT3.004S',
  print: (raw) => `P${raw.readUInt32LE(0)}M${raw.readUInt32LE(4)}DT${(raw.readUInt32LE(8) / 1000).toFixed(3)}S`,
  parse(text) {
    const match = /^P(?:(\d+)M)?(?:(\d+)D)?(?:T(\d+(?:\.\d{1,3})?)S)?$/.exec(text)
    const parts = [1, 1, 1000].map((factor, i) => Math.round(Number(match?.[i + 1] ?? 0) * factor))
    if (match === null || parts.some((part) => part >= 2 ** 32)) return undefined
    const raw = Buffer.alloc(12)
    for (const [i, part] of parts.entries()) raw.writeUInt32LE(part, 4 * i)
    return raw
  },
}

/** The bytes are the unscaled value in big-endian two's complement. */
function decimal(precision: number, scale: number, size: number | undefined): AvroLogicalType<Buffer> {
  return {
    expected: `a decimal with up to ${precision - scale} digits before the point and ${scale} after it`,
    print: (raw) => decimalTextOfBytes(raw, scale),
    parse(text) {
      const unscaled = parseDecimal(text, scale)?.unscaled
      if (unscaled === undefined || String(unscaled).replace('-', '').length > precision) return undefined
      return twosComplementBytes(unscaled, size)
    },
  }
}
