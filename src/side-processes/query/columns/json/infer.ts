// Infers a query's columns from a sample of JSON values. Each value is added to its field's shape, which collects the
// types seen and then chooses one column type. A field with a logical type, such as a decimal in base64, keeps its
// schema's type.

import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import type { Shape } from '../shape.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  JsonCursor,
  LETTER_N,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  startsNumber,
} from './cursor.ts'
import type { LogicalFields } from './read.ts'

/**
 * Adds the fields of a JSON object to the shape. Any other input adds nothing. Returns the error if it only begins like
 * an object. `isWanted` selects the top-level fields.
 */
export function inferJsonFields(
  bytes: Uint8Array,
  root: Shape,
  isWanted?: (name: string) => boolean,
  logical?: LogicalFields,
): string | undefined {
  const cursor = new JsonCursor().start(bytes)
  if (cursor.peek() !== OPEN_BRACE) return undefined
  try {
    cursor.skipValue()
    cursor.finish()
  } catch (error) {
    if (error instanceof InvalidRecordError) return error.message
    throw error
  }
  infer(cursor.start(bytes), root, logical, isWanted)
  return undefined
}

function infer(
  cursor: JsonCursor,
  shape: Shape | undefined,
  logical: LogicalFields | undefined,
  isWanted?: (name: string) => boolean,
): void {
  const first = cursor.peek()
  if (shape === undefined || first === LETTER_N || logical?.reader !== undefined) return cursor.skipValue()
  shape.isInferred = true
  if (first === OPEN_BRACE) {
    // Only the last value of a repeated key counts.
    const starts = new Map<string, number>()
    for (let more = cursor.enter(CLOSE_BRACE); more; more = cursor.next(CLOSE_BRACE)) {
      starts.set(cursor.key(), cursor.at)
      cursor.skipValue()
    }
    const end = cursor.at
    for (const [key, start] of starts) {
      cursor.at = start
      infer(cursor, isWanted?.(key) === false ? undefined : shape.field(key), logical?.fields?.get(key))
    }
    cursor.at = end
    shape.addStruct()
  } else if (first === OPEN_BRACKET) {
    const element = shape.element('LIST')
    for (let more = cursor.enter(CLOSE_BRACKET); more; more = cursor.next(CLOSE_BRACKET)) {
      infer(cursor, element, logical?.element)
    }
  } else {
    const start = cursor.at
    cursor.skipValue()
    if (startsNumber(first)) shape.addNumber(cursor.textFrom(start))
    else shape.addScalar({ kind: first === QUOTE ? 'VARCHAR' : 'BOOLEAN' })
  }
}
