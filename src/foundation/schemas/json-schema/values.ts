// The values that the validator sees: what `JSON.parse` returns, with a `BigDecimal` for each number that a double
// would change. Members are read only as own properties, so `__proto__` and `valueOf` are ordinary names.

import { type ExactJson, ExactJsonNumber, ExactJsonObject } from '../exact-json.ts'
import { InvalidRecordError, RECORD_DEPTH_MAX } from '../records/codec.ts'
import { BigDecimal, EXACT_DIGITS_MAX, parseJsonNumber } from './numbers.ts'

export type JsonMembers = Readonly<Record<string, unknown>>

export const isJsonObject = (value: unknown): value is JsonMembers =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof BigDecimal)

/** If a key is repeated, the last value counts. Throws InvalidRecordError, whose message quotes none of the text. */
export function parseJsonValue(text: string): unknown {
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new InvalidRecordError(
      `invalid JSON${/ at position \d+(?= \(line \d+ column \d+\)$)/.exec(error.message)?.[0] ?? ''}`,
    )
  }
  const big: BigDecimal[] = []
  const marked = markBigDecimals(text, big)
  return big.length === 0 ? value : replaceMarks(JSON.parse(marked), big)
}

/** Changes the value in place. This takes less than half the time of a reviver. */
function replaceMarks(value: unknown, big: readonly BigDecimal[]): unknown {
  if (typeof value !== 'object' || value === null) return value
  const members = value as Record<string | number, unknown>
  if (Array.isArray(value) && value[0] === Infinity) return big[value[1] as number]
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    if (typeof members[key] === 'object') members[key] = replaceMarks(members[key], big)
  }
  return value
}

const code = (char: string): number => char.charCodeAt(0)
const [QUOTE, BACKSLASH, MINUS, PLUS, POINT, ZERO, NINE] = [
  code('"'),
  code('\\'),
  code('-'),
  code('+'),
  code('.'),
  code('0'),
  code('9'),
]
/** Set in a lower-case letter, and in a brace but not in a bracket. */
const CASE_BIT = 0x20
const [OPEN, CLOSE, EXPONENT] = [code('{'), code('}'), code('e')]

/**
 * Moves each number that a double would change from the valid JSON text to `big`. Its place is marked by an array of
 * Infinity, which no other number gives, and its index. Throws if the text is nested too deeply.
 */
function markBigDecimals(text: string, big: BigDecimal[]): string {
  let marked = ''
  let copied = 0
  let depth = 0
  for (let at = 0; at < text.length;) {
    const start = at
    let char = text.charCodeAt(at++)
    if (char === QUOTE) {
      while ((char = text.charCodeAt(at++)) !== QUOTE) if (char === BACKSLASH) at++
    } else if (char === MINUS || (char >= ZERO && char <= NINE)) {
      let hasExponent = false
      for (; at < text.length; at++) {
        char = text.charCodeAt(at)
        if ((char | CASE_BIT) === EXPONENT) hasExponent = true
        else if ((char < ZERO || char > NINE) && char !== POINT && char !== MINUS && char !== PLUS) break
      }
      const number = hasExponent || at - start > EXACT_DIGITS_MAX ? parseJsonNumber(text.slice(start, at)) : 0
      if (typeof number === 'number') continue
      marked += `${text.slice(copied, start)}[1e999,${big.push(number) - 1}]`
      copied = at
    } else if ((char | CASE_BIT) === CLOSE) depth--
    else if ((char | CASE_BIT) === OPEN && ++depth > RECORD_DEPTH_MAX) {
      throw new InvalidRecordError(`the record is nested more than ${RECORD_DEPTH_MAX} levels deep`)
    }
  }
  return marked + text.slice(copied)
}

/** Converts a value that is part of a schema, such as a `const`. */
export function jsonValueOf(json: ExactJson): unknown {
  if (json instanceof ExactJsonNumber) return parseJsonNumber(json.text)
  if (Array.isArray(json)) return json.map(jsonValueOf)
  if (!(json instanceof ExactJsonObject)) return json
  return Object.fromEntries([...json].map(([key, member]) => [key, jsonValueOf(member)]))
}

/** A set under JSON Schema's equality, where 1.0 equals 1 and the order of members does not matter. */
export class JsonValueSet {
  readonly #primitives = new Set<unknown>()
  #texts: Set<string> | undefined

  has(value: unknown): boolean {
    return typeof value === 'object' && value !== null
      ? this.#texts?.has(canonicalText(value)) === true
      : this.#primitives.has(value)
  }

  /** Returns whether the value is new. */
  add(value: unknown): boolean {
    if (typeof value !== 'object' || value === null) return this.#primitives.size < this.#primitives.add(value).size
    this.#texts ??= new Set()
    return this.#texts.size < this.#texts.add(canonicalText(value)).size
  }
}

function canonicalText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(canonicalText).join()}]`
  if (!isJsonObject(value)) return value instanceof BigDecimal ? value.toString() : JSON.stringify(value)
  const keys = Object.keys(value).sort()
  return `{${keys.map((key) => `${JSON.stringify(key)}:${canonicalText(value[key])}`).join()}}`
}
