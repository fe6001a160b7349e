// Encodes and decodes keys and values in the formats of Kafka's standard serializers, such as LongSerializer. The bytes
// do not identify the serializer, so the user specifies the format. The console also uses this file.

import { DECIMAL_NUMBER, roundedAs, shortestFloat } from './float-digits.ts'

export const PRIMITIVE_FORMATS = [
  'string',
  'int16',
  'int32',
  'int64',
  'float',
  'double',
  'boolean',
  'uuid',
  'uuid-bytes',
  'hex',
] as const

export type PrimitiveFormat = (typeof PRIMITIVE_FORMATS)[number]
/** Every format except `string`, which needs no conversion. */
export type BinaryFormat = Exclude<PrimitiveFormat, 'string'>

/** A decoded key or value: `text` and `json` are set on success, and `error` on failure. */
export interface DecodedPrimitive {
  readonly format: BinaryFormat
  readonly text?: string
  readonly json?: string
  readonly error?: string
}

interface Serde {
  /** The encoded size in bytes, or undefined if it is variable. */
  readonly size: number | undefined
  /** A description of valid input, for error messages. */
  readonly expected: string
  /** `decode` and `encode` return undefined for invalid input. */
  readonly decode: (bytes: Uint8Array) => string | undefined
  readonly encode: (text: string) => Uint8Array | undefined
}

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i
const A_UUID = 'a UUID such as 123e4567-e89b-12d3-a456-426614174000'
const NOT_FINITE = /^(NaN|-?Infinity)$/

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

const toHex = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')

const fromHex = (digits: string): Uint8Array =>
  Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))

/** Big-endian, in two's complement. */
function integer(size: number): Serde {
  const bits = 8 * size
  const max = 2n ** BigInt(bits - 1) - 1n
  return {
    size,
    expected: `a whole number from ${-max - 1n} to ${max}`,
    decode: (bytes) => String(BigInt.asIntN(bits, BigInt(`0x${toHex(bytes)}`))),
    encode: (text) => {
      if (!/^[+-]?\d{1,30}$/.test(text)) return undefined
      const value = BigInt(text)
      if (BigInt.asIntN(bits, value) !== value) return undefined
      return fromHex(
        BigInt.asUintN(bits, value)
          .toString(16)
          .padStart(2 * size, '0'),
      )
    },
  }
}

/** Big-endian IEEE 754. */
function floating(size: 4 | 8): Serde {
  return {
    size,
    expected: 'a number in its range, such as 1.5',
    decode: (bytes) => {
      const value = size === 4 ? viewOf(bytes).getFloat32(0) : viewOf(bytes).getFloat64(0)
      if (Object.is(value, -0)) return '-0'
      return String(size === 4 && Number.isFinite(value) ? shortestFloat(value) : value)
    },
    encode: (text) => {
      const value = size === 4 ? Math.fround(Number(text)) : Number(text)
      if (!NOT_FINITE.test(text) && !(DECIMAL_NUMBER.test(text) && Number.isFinite(value))) return undefined
      const bytes = new Uint8Array(size)
      if (size === 4) viewOf(bytes).setFloat32(0, value)
      else viewOf(bytes).setFloat64(0, value)
      return bytes
    },
  }
}

const SERDES: Readonly<Record<BinaryFormat, Serde>> = {
  int16: integer(2),
  int32: integer(4),
  int64: integer(8),
  float: floating(4),
  double: floating(8),
  boolean: {
    size: 1,
    expected: 'true or false',
    decode: ([byte = 0]) => ['false', 'true'][byte],
    encode: (text) => (/^(true|false)$/i.test(text) ? Uint8Array.of(/^t/i.test(text) ? 1 : 0) : undefined),
  },
  // Kafka's UUIDSerializer writes the UUID as text.
  uuid: {
    size: 36,
    expected: A_UUID,
    decode: (bytes) => UUID.exec(new TextDecoder().decode(bytes))?.[0],
    encode: (text) => (UUID.test(text) ? new TextEncoder().encode(text.toLowerCase()) : undefined),
  },
  'uuid-bytes': {
    size: 16,
    expected: A_UUID,
    decode: (bytes) => toHex(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    encode: (text) => (UUID.test(text) ? fromHex(text.replaceAll('-', '')) : undefined),
  },
  hex: {
    size: undefined,
    expected: 'pairs of hexadecimal digits',
    decode: toHex,
    encode: (text) => {
      const digits = text.replace(/\s+/g, '')
      return /^[\da-f]*$/i.test(digits) && digits.length % 2 === 0 ? fromHex(digits) : undefined
    },
  },
}

/** Returns the formats whose encoding has `size` bytes, the most common first. */
export function formatsWithByteLength(size: number): BinaryFormat[] {
  return (Object.keys(SERDES) as BinaryFormat[]).filter((format) => SERDES[format].size === size)
}

/**
 * Decodes a key or value. `uuid` also accepts the 16 bytes of `uuid-bytes`; the result names the format that was used.
 */
export function decodePrimitive(bytes: Uint8Array, wanted: BinaryFormat): DecodedPrimitive {
  const format = wanted === 'uuid' && bytes.length === 16 ? 'uuid-bytes' : wanted
  const { size = bytes.length, decode } = SERDES[format]
  if (size !== bytes.length) {
    return { format, error: `its size is ${bytes.length}, but ${format} has ${size} bytes` }
  }
  const text = decode(bytes)
  if (text === undefined) return { format, error: `it is not a valid ${format}` }
  const isString = format === 'hex' || format.startsWith('uuid') || NOT_FINITE.test(text)
  return { format, text, json: isString ? `"${text}"` : text }
}

/** Returns the encoded bytes, or an error message. */
export function encodePrimitive(text: string, format: BinaryFormat): Uint8Array | string {
  const { encode, expected } = SERDES[format]
  const trimmed = text.trim()
  const bytes = encode(trimmed)
  if (bytes === undefined) return `is not a valid ${format}: expected ${expected}`
  const isDecimal = (format === 'float' || format === 'double') && !NOT_FINITE.test(trimmed)
  const rounded = isDecimal ? roundedAs(format, trimmed) : undefined
  return rounded === undefined ? bytes : `would be rounded to ${rounded} as a ${format}; write that if it is meant`
}
