// The codecs of primitive types: numbers, strings and bytes.

import { type Reader, STRING_BYTES_MAX } from './reader.ts'
import type { ScalarKind } from './schema.ts'
import type { Writer } from './writer.ts'

/** Reads and writes values of one type in one version. */
export interface ValueCodec {
  /** The fewest bytes a value takes; bounds array lengths before anything is allocated. */
  readonly bytesMin: number
  /**
   * Set if the codec merely calls these `Reader` and `Writer` methods, so that generated code can call them directly.
   */
  readonly methods?: { readonly read: string; readonly write: string }
  decode(reader: Reader): unknown
  encode(writer: Writer, value: unknown): void
}

export interface MessageVersion {
  readonly number: number
  /** Whether this version of the message uses compact lengths and tagged fields (KIP-482). */
  readonly flexible: boolean
}

/** Whether null is allowed. If so, the type's own null encoding is used. */
export interface Nullability {
  readonly nullable: boolean
}

type FixedKind = Exclude<ScalarKind, 'string' | 'bytes' | 'records'>

function fixed(
  bytesMin: number,
  read: Exclude<FixedKind, 'bool'>,
  write: Exclude<FixedKind, 'bool' | 'int64Clamped'>,
): ValueCodec {
  return {
    bytesMin,
    methods: { read, write },
    decode: (reader) => reader[read](),
    // The cast is safe because the writer validates the value at run time.
    encode: (writer, value) => writer[write](value as never),
  }
}

export const SCALAR_CODECS: { readonly [K in FixedKind]: ValueCodec } = {
  // Kafka reads any byte but 0 as true.
  bool: {
    bytesMin: 1,
    decode: (reader) => reader.uint8() !== 0,
    encode: (writer, value) => {
      if (typeof value !== 'boolean') writer.fail(`${String(value)} is not a boolean`)
      writer.int8(value ? 1 : 0)
    },
  },
  int8: fixed(1, 'int8', 'int8'),
  int16: fixed(2, 'int16', 'int16'),
  int32: fixed(4, 'int32', 'int32'),
  // These differ for values beyond ±2^53: `int64` fails, `int64Clamped` clamps them, and `int64Exact` reads a bigint.
  // `int64OrMax` clamps too, but preserves Java's `Long.MAX_VALUE`.
  int64: fixed(8, 'int64', 'int64'),
  int64OrMax: fixed(8, 'int64OrMax', 'int64OrMax'),
  int64Clamped: fixed(8, 'int64Clamped', 'int64'),
  int64Exact: fixed(8, 'int64Exact', 'int64Exact'),
  uint16: fixed(2, 'uint16', 'uint16'),
  uint32: fixed(4, 'uint32', 'uint32'),
  float64: fixed(8, 'float64', 'float64'),
  uuid: fixed(16, 'uuid', 'uuid'),
}

/**
 * Returns false for a length of -1, which means null. Throws for other negative lengths, and for null where it is not
 * allowed.
 */
export function checkLengthIsNonNull(reader: Reader, length: number, { nullable }: Nullability): boolean {
  if (length >= 0) return true
  if (length !== -1) reader.fail(`length ${length}`)
  if (!nullable) reader.fail('null is not allowed')
  return false
}

export function checkNullAllowed(writer: Writer, { nullable }: Nullability): void {
  if (!nullable) writer.fail('null is not allowed')
}

export function stringCodec({ flexible }: MessageVersion, options: Nullability): ValueCodec {
  return {
    bytesMin: flexible ? 1 : 2,
    decode(reader) {
      const length = flexible ? reader.compactLength() : reader.int16()
      return checkLengthIsNonNull(reader, length, options) ? reader.string(length) : null
    },
    encode(writer, value) {
      if (value !== null) return writer.string(value as string, flexible)
      checkNullAllowed(writer, options)
      if (flexible) writer.unsignedVarint(0)
      else writer.int16(-1)
    },
  }
}

/** The characters that are kept at each end of an error message that is too long. */
const ERROR_MESSAGE_END_LENGTH = 500

/**
 * An error message may quote a client's string of the maximum length. It then loses its middle, instead of failing the
 * whole response.
 */
export function errorMessageCodec(version: MessageVersion, options: Nullability): ValueCodec {
  const codec = stringCodec(version, options)
  return {
    ...codec,
    encode(writer, value) {
      if (typeof value !== 'string' || Buffer.byteLength(value) <= STRING_BYTES_MAX) return codec.encode(writer, value)
      codec.encode(writer, `${value.slice(0, ERROR_MESSAGE_END_LENGTH)}…${value.slice(-ERROR_MESSAGE_END_LENGTH)}`)
    },
  }
}

export function writeLength(writer: Writer, length: number, flexible: boolean): void {
  if (flexible) writer.unsignedVarint(length + 1)
  else writer.int32(length)
}

/** The codec of both `bytes` and `records`. A list of record batches is encoded as their concatenation. */
export function bytesCodec({ flexible }: MessageVersion, options: Nullability): ValueCodec {
  return {
    bytesMin: flexible ? 1 : 4,
    decode(reader) {
      const length = flexible ? reader.compactLength() : reader.int32()
      return checkLengthIsNonNull(reader, length, options) ? reader.bytes(length) : null
    },
    encode(writer, value) {
      if (value === null) {
        checkNullAllowed(writer, options)
        return writeLength(writer, -1, flexible)
      }
      if (value instanceof Uint8Array) {
        writeLength(writer, value.byteLength, flexible)
        return writer.bytes(value)
      }
      if (!Array.isArray(value)) return writer.fail(`${String(value)} is not bytes`)
      const parts = value as readonly Uint8Array[]
      let length = 0
      for (const part of parts) length += part.byteLength
      writeLength(writer, length, flexible)
      for (const part of parts) writer.bytes(part)
    },
  }
}
