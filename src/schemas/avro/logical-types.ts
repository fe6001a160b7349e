// Converts Avro's logical types to and from text. As the specification requires, a logical type is ignored if it is unknown or does
// not fit its underlying type.

import { jsonIntegerAsBigInt } from '../exact-json.ts'
import {
  parseIsoDate,
  parseIsoTime,
  parseIsoTimestamp,
  printIsoDate,
  printIsoTime,
  printIsoTimestamp,
} from './time-text.ts'
import type { AvroType } from './types.ts'

/** Converts a logical type between its raw value and text. Both methods return undefined for a value that cannot be converted. */
export interface AvroLogicalType<Raw> {
  /** A description of valid text, for error messages. */
  readonly expected: string
  print(raw: Raw): string | undefined
  parse(text: string): Raw | undefined
}

const DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }
/** The precision is limited because printing a decimal takes superlinear time. */
const PRECISION_MAX = 1000n

export function avroLogicalName(type: AvroType): string {
  const name = type.kind === 'union' ? undefined : type.properties.get('logicalType')
  return typeof name === 'string' ? name : ''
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

/** Returns undefined unless the type is a valid decimal. */
export function avroDecimalDigits(type: AvroType): { readonly precision: number; readonly scale: number } | undefined {
  if ((type.kind !== 'bytes' && type.kind !== 'fixed') || avroLogicalName(type) !== 'decimal') return undefined
  if (type.kind === 'fixed' && type.size > PRECISION_MAX) return undefined
  const precision = jsonIntegerAsBigInt(type.properties.get('precision'), 32) ?? 0n
  const scale = jsonIntegerAsBigInt(type.properties.get('scale'), 32) ?? 0n
  if (precision < 1n || precision > PRECISION_MAX || scale < 0n || scale > precision) return undefined
  return { precision: Number(precision), scale: Number(scale) }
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
    print(raw) {
      if (raw.length > PRECISION_MAX) return undefined
      const unscaled = BigInt.asIntN(8 * raw.length, BigInt(`0x0${raw.toString('hex')}`))
      const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
      const point = digits.length - scale
      return `${unscaled < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`
    },
    parse(text) {
      const [, sign, whole, fraction = ''] = /^(-?)(\d{1,1000})(?:\.(\d+))?$/.exec(text) ?? []
      if (whole === undefined || /[1-9]/.test(fraction.slice(scale))) return undefined
      const magnitude = BigInt(whole + fraction.slice(0, scale).padEnd(scale, '0'))
      if (String(magnitude).length > precision) return undefined
      const unscaled = sign === '-' ? -magnitude : magnitude
      let length = 1
      while (BigInt.asIntN(8 * length, unscaled) !== unscaled) length += 1
      if (length > (size ?? length)) return undefined
      length = size ?? length
      return Buffer.from(
        BigInt.asUintN(8 * length, unscaled)
          .toString(16)
          .padStart(2 * length, '0'),
        'hex',
      )
    },
  }
}
