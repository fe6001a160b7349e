// Records which kinds of values (numbers, times, objects and so on) a query's JSON and text fields have. Only observed
// fields are inspected. The input is one decoded chunk, from a scan or from the sample.

import type { ColumnBuffer } from '../columns/buffer.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  isJson,
  JsonCursor,
  LETTER_N,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  startsNumber,
  utf8Text,
} from '../columns/json/cursor.ts'
import type { TopicField } from './field.ts'
import { Seen, type SeenValues } from './seen-values.ts'

/** A longer string is neither a time nor a number that SQL can hold. */
const TEXT_BYTES_MAX = 100
const WRAPPED_NUMBER = /^\{"(?:int|long|float|double)":(-?\d[\d.eE+-]*)\}$/

/** `buffer` holds the values of `field` in its first `rows` rows. */
export function observeColumn(field: TopicField, buffer: ColumnBuffer, rows: number): void {
  const { type } = buffer
  if (!field.isObserved) return
  if (type.kind === 'STRUCT') {
    for (const [i, { name }] of type.fields.entries()) {
      const child = field.children.get(name)
      if (child !== undefined) observeColumn(child, buffer.children[i]!, rows)
    }
  } else if ('element' in type) observeColumn(field.element!, buffer.children.at(-1)!, buffer.elementCount)
  else observeCells(field, buffer, rows)
}

function observeCells(field: TopicField, buffer: ColumnBuffer, rows: number): void {
  const cursor = new JsonCursor()
  if (field.seen !== undefined) field.seen.wasSought = true
  const hasPaths = [field.element, ...field.children.values()].some((inner) => inner?.isObserved === true)
  for (let row = 0; row < rows; row++) {
    if (buffer.valid[row] === 0) continue
    const bytes = buffer.storageAt(row)
    const start = buffer.startAt(row)
    const end = start + buffer.lengthAt(row)
    if (buffer.type.kind === 'JSON') {
      observeJson(field, field.seen, cursor.start(bytes, start, end))
      continue
    }
    if (field.seen?.needsText(start < end ? bytes[start] : undefined) === true) {
      field.seen.addString(utf8Text(bytes, start, Math.min(end, start + TEXT_BYTES_MAX)))
    } else field.seen?.addOtherString()
    if (hasPaths && isJson(bytes, start, end)) observeJson(field, undefined, cursor.start(bytes, start, end))
  }
}

function observeJson(field: TopicField, seen: SeenValues | undefined, cursor: JsonCursor): void {
  const first = cursor.peek()
  const start = cursor.at
  if (first === OPEN_BRACE && field.children.size > 0) observeMembers(field, cursor)
  else if (first === OPEN_BRACKET && field.element?.isObserved === true) {
    for (let more = cursor.enter(CLOSE_BRACKET); more; more = cursor.next(CLOSE_BRACKET)) {
      if (field.element.seen !== undefined) field.element.seen.wasSought = true
      observeJson(field.element, field.element.seen, cursor)
    }
  } else cursor.skipValue()
  if (seen === undefined) return
  const isShort = cursor.at - start <= TEXT_BYTES_MAX
  if (startsNumber(first)) {
    seen.facts |= Seen.number | (cursor.places > 0 ? Seen.fraction : 0)
    if (Number.isNaN(cursor.digits)) seen.addNumber(cursor.textFrom(start))
  } else if (first === QUOTE) {
    if (cursor.bytes[start + 1] === OPEN_BRACE || cursor.bytes[start + 1] === OPEN_BRACKET)
      seen.hasJsonText ||= isJson(Buffer.from(cursor.unescape(start)))
    const firstByte = cursor.at - start > 2 ? cursor.bytes[start + 1] : undefined
    if (seen.needsText(firstByte)) seen.addString(cursor.unescape(start).slice(0, TEXT_BYTES_MAX))
    else seen.addOtherString()
  } else if (first === OPEN_BRACE) {
    const mayWrap = isShort && (seen.facts & Seen.object) === 0
    const number = mayWrap ? WRAPPED_NUMBER.exec(cursor.textFrom(start))?.[1] : undefined
    seen.facts |= number === undefined ? Seen.object : Seen.number | Seen.wrappedNumber
    if (number !== undefined) seen.addNumber(number)
  } else seen.facts |= first === OPEN_BRACKET ? Seen.array : first === LETTER_N ? Seen.null : Seen.boolean
}

function observeMembers({ children }: TopicField, cursor: JsonCursor): void {
  for (const { seen } of children.values()) if (seen !== undefined) seen.wasSought = true
  const found: TopicField[] = []
  for (let more = cursor.enter(CLOSE_BRACE); more; more = cursor.next(CLOSE_BRACE)) {
    const key = cursor.key()
    const child = children.get(key)
    if (child?.isObserved === true) {
      if (found.includes(child)) child.use.repeatedPath ??= child.path
      else found.push(child)
      observeJson(child, child.seen, cursor)
      continue
    }
    cursor.skipValue()
    for (const [name, { seen }] of children) {
      if (seen !== undefined && name.length === key.length && name.toLowerCase() === key.toLowerCase()) {
        seen.otherSpelling = key
      }
    }
  }
}

/**
 * Decides for each observed field whether its strings are mostly times or numbers. Call it after the whole sample, and after each
 * chunk of a scan.
 */
export function weighStrings(fields: Iterable<TopicField | undefined>): void {
  for (const field of fields) {
    if (field?.isObserved !== true) continue
    field.seen?.weigh()
    weighStrings([field.element, ...field.children.values()])
  }
}
