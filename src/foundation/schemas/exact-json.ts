// A JSON parser and printer for schemas and records. Unlike JSON.parse, it keeps every digit of a number, the order of
// all keys, and each member's position for error messages. Objects are Maps, so `__proto__` is an ordinary key.

import { describeLookalike } from '#foundation/base/text/lookalikes.ts'
import { InvalidSchemaError, quoteExcerpt } from './errors.ts'
import { SCHEMA_LIMITS } from './limits.ts'

export class ExactJsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export class ExactJsonObject extends Map<string, ExactJson> {
  /** The position of the opening brace in the parsed text. */
  offset = 0
  #memberOffsets: Map<string, number> | undefined

  /** Returns the position of a member's value, or of the object itself if it has no such member. */
  offsetOf(key: string): number {
    return this.#memberOffsets?.get(key) ?? this.offset
  }

  setAt(key: string, value: ExactJson, offset: number): void {
    this.set(key, value)
    this.#memberOffsets ??= new Map()
    this.#memberOffsets.set(key, offset)
  }
}

export type ExactJson = null | boolean | string | ExactJsonNumber | ExactJson[] | ExactJsonObject

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y
const [SPACE, QUOTE, SLASH, BACKSLASH, FIRST_SURROGATE] = [0x20, 0x22, 0x2f, 0x5c, 0xd800]
const LITERALS = [true, false, null] as const

export function isJsonNumberText(text: string): boolean {
  NUMBER.lastIndex = 0
  return NUMBER.exec(text)?.[0] === text
}

/** Whether a code unit stands for itself in a string, and is no half of a surrogate pair. */
const isPlainInString = (unit: number): boolean =>
  unit >= SPACE && unit !== QUOTE && unit !== BACKSLASH && unit < FIRST_SURROGATE

interface ParseOptions {
  readonly comments?: boolean
  readonly depthMax?: number
  /** Refuses a duplicated key and an unpaired surrogate. */
  readonly isStrict?: boolean
  /** With false, `offsetOf` knows no member's position, and parsing is faster. */
  readonly keepsOffsets?: boolean
}

/** Throws InvalidSchemaError for malformed JSON. If a key is duplicated, the last value wins. */
export function parseExactJson(text: string, options: ParseOptions = {}): ExactJson {
  return new JsonParser(text, options).document()
}

class JsonParser {
  readonly #text: string
  readonly #comments: boolean
  readonly #depthMax: number
  readonly #isStrict: boolean
  readonly #keepsOffsets: boolean
  #at = 0

  constructor(text: string, options: ParseOptions) {
    const { comments = false, depthMax = SCHEMA_LIMITS.depthMax, isStrict = false, keepsOffsets = true } = options
    this.#keepsOffsets = keepsOffsets
    this.#depthMax = depthMax
    this.#text = text
    this.#comments = comments
    this.#isStrict = isStrict
  }

  document(): ExactJson {
    const value = this.#value(0)
    if (this.#peek() !== undefined) this.#expected('the end of the text')
    return value
  }

  #value(depth: number): ExactJson {
    const first = this.#peek()
    if (first === '"') return this.#string()
    if (first === '{' || first === '[') {
      if (depth >= this.#depthMax) this.#fail(`nested more than ${this.#depthMax} levels deep`)
      return first === '{' ? this.#object(depth + 1) : this.#array(depth + 1)
    }
    NUMBER.lastIndex = this.#at
    if (NUMBER.test(this.#text)) return new ExactJsonNumber(this.#text.slice(this.#at, (this.#at = NUMBER.lastIndex)))
    const literal = LITERALS.find((value) => this.#text.startsWith(String(value), this.#at))
    if (literal === undefined) return this.#expected('a JSON value')
    this.#at += String(literal).length
    return literal
  }

  #object(depth: number): ExactJsonObject {
    const object = new ExactJsonObject()
    object.offset = this.#at++
    if (this.#accept('}')) return object
    do {
      if (this.#peek() !== '"') this.#expected('a key in double quotes')
      const key = this.#string()
      if (this.#isStrict && object.has(key)) this.#fail(`the key ${quoteExcerpt(key)} is repeated`)
      if (!this.#accept(':')) this.#expected('":"')
      this.#peek()
      const offset = this.#at
      if (this.#keepsOffsets) object.setAt(key, this.#value(depth), offset)
      else object.set(key, this.#value(depth))
    } while (this.#accept(','))
    if (!this.#accept('}')) this.#expected('"," or "}"')
    return object
  }

  #array(depth: number): ExactJson[] {
    const array: ExactJson[] = []
    this.#at += 1
    if (this.#accept(']')) return array
    do array.push(this.#value(depth))
    while (this.#accept(','))
    if (!this.#accept(']')) this.#expected('"," or "]"')
    return array
  }

  #string(): string {
    const start = this.#at++
    const text = this.#text
    let end = this.#at
    while (isPlainInString(text.charCodeAt(end))) end++
    this.#at = end
    if (text.charCodeAt(end) === QUOTE) return text.slice(start + 1, this.#at++)
    for (let char = this.#text[this.#at]; char !== '"'; char = this.#text[this.#at]) {
      if (char === undefined || char < ' ') this.#expected('the closing quote of a string')
      if (char === '\\') {
        ESCAPE.lastIndex = this.#at
        if (!ESCAPE.test(this.#text)) this.#fail('invalid escape sequence in a string')
        this.#at = ESCAPE.lastIndex
      } else this.#at += 1
    }
    const string = JSON.parse(this.#text.slice(start, ++this.#at)) as string
    if (this.#isStrict && !string.isWellFormed()) this.#fail('a string has an unpaired surrogate')
    return string
  }

  #accept(char: string): boolean {
    if (this.#peek() !== char) return false
    this.#at += 1
    return true
  }

  /** Skips whitespace and comments, and returns the next character without consuming it. */
  #peek(): string | undefined {
    const unit = this.#text.charCodeAt(this.#at)
    return unit > SPACE && unit !== SLASH ? String.fromCharCode(unit) : this.#peekAfterBlanks()
  }

  #peekAfterBlanks(): string | undefined {
    for (;;) {
      const char = this.#text[this.#at]
      if (char === ' ' || char === '\n' || char === '\r' || char === '\t') this.#at += 1
      else if (char !== '/' || !this.#comments) return char
      else if (this.#text[this.#at + 1] === '/') {
        const end = this.#text.indexOf('\n', this.#at)
        this.#at = end < 0 ? this.#text.length : end
      } else if (this.#text[this.#at + 1] === '*') {
        const end = this.#text.indexOf('*/', this.#at + 2)
        if (end < 0) this.#fail('the comment is not closed')
        this.#at = end + 2
      } else return char
    }
  }

  #expected(what: string): never {
    const char = this.#text[this.#at]
    const found = char === undefined ? 'the end of the text' : (describeLookalike(char) ?? quoteExcerpt(char))
    return this.#fail(`expected ${what}, found ${found}`)
  }

  #fail(reason: string): never {
    throw new InvalidSchemaError(reason, { text: this.#text, offset: this.#at })
  }
}

/** Prints compact JSON, without whitespace. */
export function printExactJson(value: ExactJson, sortKeys = false): string {
  if (value instanceof ExactJsonNumber) return value.text
  if (Array.isArray(value)) return `[${value.map((item) => printExactJson(item, sortKeys)).join()}]`
  if (!(value instanceof ExactJsonObject)) return JSON.stringify(value)
  const members = (sortKeys ? sortedByKey(value) : [...value]).map(
    ([key, member]) => `${JSON.stringify(key)}:${printExactJson(member, sortKeys)}`,
  )
  return `{${members.join()}}`
}

export function sortedByKey<T>(entries: Iterable<[string, T]>): [string, T][] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
}

/**
 * Converts to ordinary JavaScript values for use by libraries. Objects have no prototype, and numbers are rounded to
 * doubles.
 */
export function toPlainJson(value: ExactJson): unknown {
  if (value instanceof ExactJsonNumber) return Number(value.text)
  if (Array.isArray(value)) return value.map(toPlainJson)
  if (!(value instanceof ExactJsonObject)) return value
  const object = Object.create(null) as Record<string, unknown>
  for (const [key, member] of value) object[key] = toPlainJson(member)
  return object
}

/** Returns the value of an integer literal, or undefined if it is not one or does not fit in `bits` signed bits. */
export function jsonIntegerAsBigInt(value: ExactJson | undefined, bits: number): bigint | undefined {
  if (!(value instanceof ExactJsonNumber) || !/^-?\d{1,20}$/.test(value.text)) return undefined
  const integer = BigInt(value.text)
  return BigInt.asIntN(bits, integer) === integer ? integer : undefined
}
