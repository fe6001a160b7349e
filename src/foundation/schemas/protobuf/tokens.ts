// Tokenizes `.proto` text, and parses and prints its string literals.

import { describeLookalike } from '#foundation/base/text/lookalikes.ts'
import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { SCHEMA_LIMITS } from '../limits.ts'

const SKIPPED = /[\s\uFEFF]+|\/\/[^\n]*|\/\*[^]*?\*\//y
const IDENTIFIER = /[A-Za-z_]\w*/
const NUMBER = /(?:0[xX][\da-fA-F]+|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[fF]?)(?![\w.])/
const STRING = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'/
const PUNCTUATION = /[-+=;:,.(){}[\]<>]|\/(?!\*)/
const TOKEN = new RegExp([IDENTIFIER, NUMBER, STRING, PUNCTUATION].map(({ source }) => source).join('|'), 'y')
const INTEGER = /^(?:0[xX][\da-fA-F]{1,32}|0[0-7]{0,32}|[1-9]\d{0,32})$/
const STRING_PART = /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|(.))|[^\\]+/gsu
const ESCAPE_LETTERS = `abfnrtv\\'"?`
const ESCAPED_CHARS = `\x07\b\f\n\r\t\v\\'"?`

export class ProtoTokens {
  readonly #text: string
  #end = 0
  #depth = 0
  /** The next token, or the empty string at the end of the text. */
  current = ''
  offset = 0

  constructor(text: string) {
    this.#text = text
    this.next()
  }

  next(): string {
    const taken = this.current
    this.offset = this.#skip(this.#end)
    this.current = this.#tokenAt(this.offset)
    this.#end = this.offset + this.current.length
    if (this.current === '' && this.offset < this.#text.length) {
      const lookalike = describeLookalike(this.#text.charAt(this.offset))
      if (lookalike !== undefined) this.fail(`invalid token: ${lookalike}`)
      this.fail(`invalid token ${quoteExcerpt(this.#text.slice(this.offset, this.offset + 20))}`)
    }
    return taken
  }

  get following(): string {
    return this.#tokenAt(this.#skip(this.#end))
  }

  get atString(): boolean {
    return /^["']/.test(this.current)
  }

  accept(token: string): boolean {
    if (this.current !== token) return false
    this.next()
    return true
  }

  expect(token: string): void {
    if (!this.accept(token)) this.expected(`"${token}"`)
  }

  identifier(what: string): string {
    return /^[A-Za-z_]/.test(this.current) ? this.next() : this.expected(what)
  }

  dottedName(what: string): string {
    let name = (this.accept('.') ? '.' : '') + this.identifier(what)
    for (let parts = 1; this.accept('.'); parts++) {
      if (parts >= SCHEMA_LIMITS.depthMax) this.fail(`a name has more than ${parts} parts`)
      name += `.${this.identifier(what)}`
    }
    return name
  }

  integer(what: string, min: number, max: number): number {
    const offset = this.offset
    const sign = this.accept('-') ? -1n : 1n
    const value = sign * (protoInteger(this.current) ?? this.expected(what))
    if (value < min || value > max) this.fail(`${what} must be from ${min} to ${max}`, offset)
    this.next()
    return Number(value)
  }

  /** Parses a string literal to bytes, concatenating adjacent literals. */
  bytes(): Buffer {
    if (!this.atString) this.expected('a string')
    const parts: Buffer[] = []
    while (this.atString) {
      for (const match of this.current.slice(1, -1).matchAll(STRING_PART)) {
        parts.push(unescaped(match) ?? this.fail(`invalid escape sequence ${quoteExcerpt(match[0])}`))
      }
      this.next()
    }
    return Buffer.concat(parts)
  }

  block(open: string, close: string, item: () => void): void {
    if (++this.#depth > SCHEMA_LIMITS.depthMax) {
      this.fail(`nested more than ${SCHEMA_LIMITS.depthMax} levels deep`)
    }
    this.expect(open)
    while (!this.accept(close)) {
      if (this.current === '') this.expected(`"${close}"`)
      item()
    }
    this.#depth -= 1
  }

  expected(what: string): never {
    const found = this.current === '' ? 'the end of the text' : quoteExcerpt(this.current)
    return this.fail(`expected ${what}, found ${found}`)
  }

  fail(reason: string, offset = this.offset): never {
    throw new InvalidSchemaError(reason, { text: this.#text, offset })
  }

  #skip(from: number): number {
    let at = from
    for (SKIPPED.lastIndex = at; SKIPPED.test(this.#text);) at = SKIPPED.lastIndex
    return at
  }

  #tokenAt(offset: number): string {
    TOKEN.lastIndex = offset
    return TOKEN.exec(this.#text)?.[0] ?? ''
  }
}

/** The value of a decimal, octal or hexadecimal literal. */
export function protoInteger(token: string): bigint | undefined {
  return INTEGER.test(token) ? BigInt(token.replace(/^0(?=\d)/, '0o')) : undefined
}

function unescaped([whole, octal, hex, short, long, letter]: RegExpExecArray): Buffer | undefined {
  if (octal !== undefined) return Buffer.of(Number.parseInt(octal, 8))
  if (hex !== undefined) return Buffer.of(Number.parseInt(hex, 16))
  const digits = short ?? long
  if (digits !== undefined) {
    const codePoint = Number.parseInt(digits, 16)
    return codePoint > 0x10ffff ? undefined : Buffer.from(String.fromCodePoint(codePoint))
  }
  const text = letter === undefined ? whole : ESCAPED_CHARS[ESCAPE_LETTERS.indexOf(letter)]
  return text === undefined ? undefined : Buffer.from(text)
}

function escaped(char: string): string {
  if (`\n\r\t\\'"`.includes(char)) return `\\${ESCAPE_LETTERS[ESCAPED_CHARS.indexOf(char)]}`
  return `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`
}

/** Escapes bytes in C style, as a descriptor stores the default value of a `bytes` field. */
export function escapeBytesCStyle(bytes: Buffer): string {
  return bytes.toString('latin1').replace(/[^ -~]|[\\'"]/g, escaped)
}

export function protoStringLiteral(value: string | Buffer): string {
  const text = value.toString()
  if (typeof value !== 'string' && !Buffer.from(text).equals(value)) return `"${escapeBytesCStyle(value)}"`
  return `"${text.replace(/[\0-\x1f\x7f\\"]/g, escaped)}"`
}
