// Decodes Protobuf's scalars and enums into column buffers. A value whose type differs from its column's is printed as
// JSON, which the JSON reader converts or rejects.

import { isUtf8 } from 'node:buffer'
import { type DescEnum, ScalarType } from '@bufbuild/protobuf'
import { shortestFloat } from '#foundation/base/text/float-digits.ts'
import { printFloat } from '#foundation/schemas/avro/decode.ts'
import { type ProtoCursor, WIRE } from '#foundation/schemas/protobuf/cursor.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import type { ColumnBuffer } from '../buffer.ts'
import { utf8Text } from '../json/cursor.ts'
import { codecJsonWriter } from '../json/read.ts'
import { isIntegerKind } from '../types.ts'

/** Consumes one value, and stores it in a row, replacing any earlier value. */
export type ProtoRead = (cursor: ProtoCursor, row: number) => void

type ReadInteger = (cursor: ProtoCursor) => number | bigint

const varint64 =
  (isSigned: boolean): ReadInteger =>
  (cursor) => {
    cursor.varint()
    return cursor.integer(isSigned)
  }

const fixed64 =
  (isSigned: boolean): ReadInteger =>
  (cursor) => {
    cursor.fixed64()
    return cursor.integer(isSigned)
  }

const INTEGERS: Readonly<Partial<Record<ScalarType, ReadInteger>>> = {
  [ScalarType.INT32]: (cursor) => cursor.varint(),
  [ScalarType.UINT32]: (cursor) => cursor.varint() >>> 0,
  [ScalarType.SINT32]: (cursor) => (cursor.varint() >>> 1) ^ -(cursor.low & 1),
  [ScalarType.SFIXED32]: (cursor) => cursor.fixed32(),
  [ScalarType.FIXED32]: (cursor) => cursor.fixed32() >>> 0,
  [ScalarType.INT64]: varint64(true),
  [ScalarType.UINT64]: varint64(false),
  [ScalarType.SINT64]: (cursor) => cursor.zigzag64(),
  [ScalarType.SFIXED64]: fixed64(true),
  [ScalarType.FIXED64]: fixed64(false),
}

const readBoolean = (cursor: ProtoCursor): boolean => (cursor.varint() | cursor.high) !== 0

/** An undefined type is an enum. */
export function wireTypeOf(type: ScalarType | undefined): number {
  if (type === ScalarType.STRING || type === ScalarType.BYTES) return WIRE.sized
  if (type === ScalarType.FLOAT || type === ScalarType.FIXED32 || type === ScalarType.SFIXED32) return WIRE.fixed32
  if (type === ScalarType.DOUBLE || type === ScalarType.FIXED64 || type === ScalarType.SFIXED64) return WIRE.fixed64
  return WIRE.varint
}

/** Reads a map's key as the text that Protobuf's JSON has for it. */
export function readMapKey(cursor: ProtoCursor, type: ScalarType): string {
  if (type === ScalarType.STRING) return utf8Text(cursor.bytes, cursor.sized(), cursor.at)
  return String(type === ScalarType.BOOL ? readBoolean(cursor) : INTEGERS[type]!(cursor))
}

/**
 * Returns a reader that stores nothing. `isUtf8Required` is true where the schema demands valid text, as proto3 does.
 */
export function scalarSkipper(type: ScalarType | undefined, isUtf8Required: boolean): ProtoRead {
  if (type === ScalarType.STRING && isUtf8Required) return (cursor) => checkedString(cursor)
  const wireType = wireTypeOf(type)
  return (cursor) => cursor.skip(wireType)
}

function checkedString(cursor: ProtoCursor): number {
  const start = cursor.sized()
  const { bytes, at: end } = cursor
  let at = start
  while (at < end && bytes[at]! < 0x80) at++
  if (at < end && !isUtf8(bytes.subarray(at, end))) throw new InvalidRecordError('a string is not valid UTF-8')
  return start
}

export function protoScalarReader(type: ScalarType, isUtf8Required: boolean, buffer: ColumnBuffer): ProtoRead {
  const { kind } = buffer.type
  const write = codecJsonWriter(buffer)
  const readInteger = INTEGERS[type]
  if (readInteger !== undefined) {
    const isDirect = isIntegerKind(kind) || (buffer.type.kind === 'DECIMAL' && buffer.type.scale === 0)
    return (cursor, row) => {
      const value = readInteger(cursor)
      if (!isDirect || !buffer.trySetInteger(row, value)) write(row, String(value))
    }
  }
  if (type === ScalarType.BOOL) {
    if (kind === 'BOOLEAN') return (cursor, row) => buffer.trySetInteger(row, readBoolean(cursor) ? 1 : 0)
    return (cursor, row) => write(row, String(readBoolean(cursor)))
  }
  if (type === ScalarType.FLOAT) {
    if (kind === 'FLOAT' || kind === 'DOUBLE') return (cursor, row) => buffer.setFloat(row, cursor.float())
    return (cursor, row) => write(row, printFloat(shortestFloat(cursor.float())))
  }
  if (type === ScalarType.DOUBLE) {
    if (kind === 'DOUBLE') return (cursor, row) => buffer.setFloat(row, cursor.double())
    return (cursor, row) => write(row, printFloat(cursor.double()))
  }
  const isString = type === ScalarType.STRING
  return (cursor, row) => {
    const start = isString && isUtf8Required ? checkedString(cursor) : cursor.sized()
    if (kind === 'VARCHAR' || kind === 'BLOB') return buffer.setBytes(row, cursor.bytes, start, cursor.at)
    // An unset string is empty, which is no value of a type that the user chose for it, such as a number.
    if (start === cursor.at && kind !== 'JSON') return buffer.setNull(row)
    const text = Buffer.from(cursor.bytes.subarray(start, cursor.at)).toString(isString ? 'utf8' : 'base64')
    write(row, JSON.stringify(text))
  }
}

/**
 * An enum is the name of its value, or its number if the schema has no such value or the user chose an integer type.
 */
export function protoEnumReader({ values }: DescEnum, buffer: ColumnBuffer): ProtoRead {
  const { kind } = buffer.type
  if (isIntegerKind(kind) && buffer.place.isDeclared) return protoScalarReader(ScalarType.INT32, false, buffer)
  const names = new Map(values.map(({ number, name }) => [number, Buffer.from(name)]))
  const write = codecJsonWriter(buffer)
  return (cursor, row) => {
    const number = cursor.varint()
    const name = names.get(number)
    if (kind !== 'VARCHAR') write(row, JSON.stringify(name?.toString() ?? number))
    else if (name === undefined) buffer.setText(row, String(number))
    else buffer.setBytes(row, name, 0, name.length)
  }
}
