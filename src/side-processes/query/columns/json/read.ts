// Compiles readers that copy JSON values into column buffers, and check that each value fits its column.
// One that doesn't is rejected as a misfit. A declared column, whose type the user chose, also converts strings.

import { type ColumnBuffer, type FieldBuffers, MisfitError } from '../buffer.ts'
import { isIntegerKind } from '../types.ts'
import { remedyFor, trySetNumber, trySetParsed } from './convert.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  JsonCursor,
  JsonKey,
  LETTER_F,
  LETTER_N,
  LETTER_T,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  startsNumber,
} from './cursor.ts'
import { setSearchableText } from './text.ts'

/** Reads the value at the cursor into a row that is NULL. */
export type JsonRead = (cursor: JsonCursor, row: number) => void

/** The places in a document that have a logical type, such as a decimal in base64. */
export interface LogicalFields {
  /** Replaces the plain reader of this place. */
  readonly reader?: (buffer: ColumnBuffer, plain: JsonRead) => JsonRead
  readonly fields?: ReadonlyMap<string, LogicalFields>
  readonly element?: LogicalFields | undefined
}

interface Member {
  readonly name: string
  readonly key: JsonKey
  /** False if the columns lack the field. */
  readonly isKnown: boolean
  readonly buffer: ColumnBuffer | null
  readonly read: JsonRead | undefined
  /**
   * The member that followed this one in the previous object. Producers rarely change the order, so it is tried first.
   */
  next: Member | undefined
}

const POWERS_OF_TEN: readonly number[] = Array.from({ length: 16 }, (_, i) => Number(`1e${i}`))

/** An object whose keys are data has ever new ones. So only this many unknown ones are kept, and only short ones. */
const UNKNOWN_MEMBERS_MAX = 256
const UNKNOWN_NAME_CHARACTERS_MAX = 128

const memberOf = (name: string, isKnown: boolean, buffer: ColumnBuffer | null = null, read?: JsonRead): Member => ({
  name,
  key: new JsonKey(name),
  isKnown,
  buffer,
  read,
  next: undefined,
})

export function jsonObjectReader(fields: FieldBuffers, isFromSchema = false, logical?: LogicalFields): JsonRead {
  const byName = new Map<string, Member>()
  const byHash = new Map<number, Member>()
  const add = (member: Member): Member => {
    byName.set(member.name, member)
    byHash.set(member.key.hash, member)
    return member
  }
  for (const [name, buffer] of fields.byName) {
    const read = buffer === null ? undefined : readerOf(buffer, isFromSchema, logical?.fields?.get(name))
    add(memberOf(name, true, buffer, read))
  }
  const membersMax = byName.size + UNKNOWN_MEMBERS_MAX
  const [start, unkept] = [memberOf('', true), memberOf('', true)]

  const readKey = (cursor: JsonCursor, previous: Member): Member => {
    if (previous.next !== undefined && cursor.acceptKey(previous.next.key)) return previous.next
    const likely = byHash.get(cursor.keyHash())
    if (likely !== undefined && cursor.acceptKey(likely.key)) return (previous.next = likely)
    const name = cursor.key()
    const mayKeep = byName.size < membersMax && name.length <= UNKNOWN_NAME_CHARACTERS_MAX
    const member = byName.get(name) ?? (mayKeep ? add(memberOf(name, false)) : undefined)
    if (member === undefined) fields.onUnknown(name)
    return member ?? unkept
  }

  return (cursor, row) => {
    if (!cursor.enter(CLOSE_BRACE)) return
    for (let member = readKey(cursor, start); ;) {
      if (!member.isKnown) fields.onUnknown(member.name)
      if (member.read === undefined) cursor.skipValue()
      else readMember(cursor, member, row)
      if (member.next !== undefined && cursor.acceptNextKey(member.next.key)) member = member.next
      else if (cursor.next(CLOSE_BRACE)) member = readKey(cursor, member)
      else return
    }
  }
}

/** The last value of a repeated key wins, even if an earlier one does not fit. */
function readMember(cursor: JsonCursor, member: Member, row: number): void {
  member.buffer!.setNull(row)
  const { at, depth } = cursor
  try {
    member.read!(cursor, row)
  } catch (error) {
    if (!(error instanceof MisfitError)) throw error
    Object.assign(cursor, { at, depth }).skipValue()
    if (!hasLaterMember(cursor, member)) throw error
  }
}

/** Tells whether the rest of the object at the cursor has the member again. Leaves the cursor where it is. */
function hasLaterMember(cursor: JsonCursor, { name }: Member): boolean {
  const { at, depth } = cursor
  let isFound = false
  for (; !isFound && cursor.next(CLOSE_BRACE); cursor.skipValue()) isFound = cursor.key() === name
  Object.assign(cursor, { at, depth })
  return isFound
}

/**
 * Returns a function that stores the JSON that a codec printed. Avro and Protobuf take this path when a field's type
 * differs from its column's. Their JSON has strings for decimals, dates and some numbers.
 */
export function codecJsonWriter(buffer: ColumnBuffer): (row: number, json: string) => void {
  const cursor = new JsonCursor()
  const read = readerOf(buffer, true)
  return (row, json) => read(cursor.start(Buffer.from(json)), row)
}

function readerOf(buffer: ColumnBuffer, isFromSchema: boolean, logical?: LogicalFields): JsonRead {
  if (logical?.reader !== undefined) return logical.reader(buffer, readerOf(buffer, isFromSchema))
  const { type } = buffer
  const other: JsonRead = (cursor, row) => readOther(cursor, buffer, row, isFromSchema)
  if (type.kind === 'STRUCT') {
    const read = jsonObjectReader(buffer.fields(), isFromSchema, logical)
    return (cursor, row) => {
      if (cursor.peek() !== OPEN_BRACE) return other(cursor, row)
      buffer.valid[row] = 1
      read(cursor, row)
    }
  }
  if (type.kind === 'LIST' || type.kind === 'MAP') {
    const read = readerOf(buffer.children.at(-1)!, isFromSchema, logical?.element)
    const isList = type.kind === 'LIST'
    const [open, close] = isList ? [OPEN_BRACKET, CLOSE_BRACKET] : [OPEN_BRACE, CLOSE_BRACE]
    return (cursor, row) => {
      if (cursor.peek() !== open) return other(cursor, row)
      buffer.open(row)
      for (let more = cursor.enter(close); more; more = cursor.next(close)) {
        read(cursor, isList ? buffer.addElement(row) : buffer.addEntry(row, cursor.key()))
      }
    }
  }
  return scalarReader(buffer, other)
}

function scalarReader(buffer: ColumnBuffer, other: JsonRead): JsonRead {
  const { type } = buffer
  if (type.kind === 'VARCHAR' || type.kind === 'BLOB') {
    return (cursor, row) => {
      if (cursor.peek() !== QUOTE) return other(cursor, row)
      const start = cursor.at
      if (cursor.skipString()) buffer.setText(row, cursor.unescape(start))
      else buffer.setBytes(row, cursor.bytes, start + 1, cursor.at - 1)
    }
  }
  if (type.kind === 'BOOLEAN') {
    return (cursor, row) => {
      const first = cursor.peek()
      if (first !== LETTER_T && first !== LETTER_F) return other(cursor, row)
      cursor.skipValue()
      buffer.trySetInteger(row, first === LETTER_T ? 1 : 0)
    }
  }
  if (type.kind !== 'DOUBLE' && type.kind !== 'DECIMAL' && !isIntegerKind(type.kind)) return other
  const isDouble = type.kind === 'DOUBLE'
  const scale = type.kind === 'DECIMAL' ? type.scale : 0
  return (cursor, row) => {
    if (!startsNumber(cursor.peek())) return other(cursor, row)
    const start = cursor.at
    cursor.number()
    const { digits, places } = cursor
    if (!Number.isNaN(digits)) {
      // Both operands are exact, so the quotient is the double nearest to the number.
      if (isDouble) return buffer.setFloat(row, digits / POWERS_OF_TEN[places]!)
      const factor = places <= scale ? POWERS_OF_TEN[scale - places] : undefined
      if (factor !== undefined && buffer.trySetScaled(row, digits, factor)) return
    }
    cursor.at = start
    other(cursor, row)
  }
}

/** Reads any value that has no fast path: converts it, or rejects it. */
function readOther(cursor: JsonCursor, buffer: ColumnBuffer, row: number, isFromSchema: boolean): void {
  const first = cursor.peek()
  const start = cursor.at
  cursor.skipValue()
  if (first === LETTER_N) return
  const { type, place } = buffer
  if (type.kind === 'JSON' && !place.isDeclared && (first === QUOTE || startsNumber(first))) {
    buffer.reportScalarAsJson(first === QUOTE ? 'string' : 'number')
  }
  if (type.kind === 'JSON' || (type.kind === 'VARCHAR' && place.isDeclared)) {
    return setSearchableText(buffer, row, cursor.bytes, start, cursor.at)
  }
  const json = cursor.textFrom(start)
  if (startsNumber(first) && trySetNumber(buffer, row, json)) return
  const isTemporal = type.kind === 'DATE' || type.kind.startsWith('TIME')
  if (first === QUOTE && (isFromSchema || place.isDeclared || isTemporal)) {
    const text = cursor.unescape(start)
    if (trySetParsed(buffer, row, text)) return
  }
  buffer.rejectMisfit(json, remedyFor(type, json))
}
