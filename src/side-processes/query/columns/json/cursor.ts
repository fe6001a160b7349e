// Reads JSON from its UTF-8 bytes without building values, so that a field that the query does not use is only checked.

import { InvalidRecordError, RECORD_DEPTH_MAX } from '#foundation/schemas/records/codec.ts'
import { HIGH_BITS, wordsOf } from '../words.ts'

export const QUOTE = 0x22
export const OPEN_BRACE = 0x7b
export const CLOSE_BRACE = 0x7d
export const OPEN_BRACKET = 0x5b
export const CLOSE_BRACKET = 0x5d
export const BACKSLASH = 0x5c
export const LETTER_N = 0x6e
export const LETTER_T = 0x74
export const LETTER_F = 0x66
export const LETTER_U = 0x75
const COMMA = 0x2c
const COLON = 0x3a
const MINUS = 0x2d
const PLUS = 0x2b
const POINT = 0x2e
const ZERO = 0x30
const END = -1
const NO_BYTES = new Uint8Array(0)
const NO_WORDS = new DataView(NO_BYTES.buffer)
/** By the letter after a backslash: 1 if that is a whole escape. */
const SHORT_ESCAPES = Uint8Array.from({ length: 256 }, (_, byte) => +'"\\/bfnrt'.includes(String.fromCharCode(byte)))
const [TRUE_WORD, NULL_WORD, ALSE_WORD] = ['true', 'null', 'alse'].map((text) => Buffer.from(text).readInt32LE())

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= 0x39
export const startsNumber = (byte: number): boolean => byte === MINUS || isDigit(byte)

export function utf8Text(bytes: Uint8Array, start = 0, end = bytes.length): string {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return buffer.toString('utf8', start, end)
}

/** A key as `JSON.stringify` spells it, prepared for `acceptKey`. */
export class JsonKey {
  readonly quoted: Buffer
  readonly length: number
  /** The last word may overlap the one before. A key of fewer than four bytes has none. */
  readonly words: number[] = []
  readonly hash: number

  constructor(name: string) {
    const quoted = Buffer.from(JSON.stringify(name))
    this.quoted = quoted
    this.length = quoted.length
    this.hash = hashOf(quoted, 0, quoted.length)
    if (quoted.length < 4) return
    for (let at = 0; at < quoted.length; at += 4) this.words.push(quoted.readInt32LE(Math.min(at, quoted.length - 4)))
  }
}

/** The result is a small integer, which a Map looks up fastest. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0
  for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0
  return hash & 0x3fffffff
}

/**
 * The methods throw InvalidRecordError for malformed JSON. Those that read a token expect that `peek` has found its
 * first byte.
 */
export class JsonCursor {
  /** They may extend beyond the document, which ends at `end`. */
  bytes: Uint8Array = NO_BYTES
  at = 0
  end = 0
  /**
   * The last number without its point, and its number of decimal places. `digits` is NaN if it has an exponent or is
   * too long.
   */
  digits = NaN
  places = 0
  /** The number of objects and arrays that have been entered. */
  depth = 0
  #words: DataView = NO_WORDS
  #start = 0

  /** Starts on a document, after any byte order mark. */
  start(bytes: Uint8Array, start = 0, end = bytes.length): this {
    if (bytes !== this.bytes) {
      this.bytes = bytes
      this.#words = wordsOf(bytes)
    }
    const hasMark = end - start >= 3 && bytes[start] === 0xef && bytes[start + 1] === 0xbb && bytes[start + 2] === 0xbf
    this.#start = start
    this.at = hasMark ? start + 3 : start
    this.end = end
    this.depth = 0
    return this
  }

  finish(): void {
    if (this.at < this.end && this.peek() !== END) this.#fail('the end')
  }

  /** Skips whitespace, and returns the next byte without consuming it. */
  peek(): number {
    const { at } = this
    const byte = at < this.end ? this.bytes[at]! : END
    return byte > 0x20 ? byte : this.#skipWhitespace()
  }

  #skipWhitespace(): number {
    const { bytes, end } = this
    for (; this.at < end; this.at++) {
      const byte = bytes[this.at]!
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return byte
    }
    return END
  }

  /** Consumes an opening bracket or brace, and returns whether a member follows. */
  enter(close: number): boolean {
    this.at++
    if (this.depth >= RECORD_DEPTH_MAX) throw nestedTooDeeply()
    if (this.peek() === close) {
      this.at++
      return false
    }
    this.depth++
    return true
  }

  /** Consumes what follows a member, and returns whether there is another. */
  next(close: number): boolean {
    const byte = this.peek()
    if (byte !== COMMA && byte !== close) this.#fail(close === CLOSE_BRACE ? '"," or "}"' : '"," or "]"')
    this.at++
    if (byte === close) this.depth--
    return byte === COMMA
  }

  /** Consumes a key and its colon. */
  key(): string {
    if (this.peek() !== QUOTE) this.#fail('a key in double quotes')
    const key = this.string()
    this.#colon()
    return key
  }

  /** Consumes a key and its colon if the key is spelled as `key`. */
  acceptKey(key: JsonKey): boolean {
    this.peek()
    if (!this.#hasKeyAt(this.at, key)) return false
    this.at += key.length
    this.#colon()
    return true
  }

  /** Like `next` and then `acceptKey`, but consumes nothing unless the text is `,"key":`, or that with a space. */
  acceptNextKey(key: JsonKey): boolean {
    const { bytes } = this
    let at = this.at
    if (at + key.length + 3 > this.end || bytes[at++] !== COMMA) return false
    if (bytes[at] === 0x20) at++
    if (bytes[at + key.length] !== COLON || !this.#hasKeyAt(at, key)) return false
    this.at = at + key.length + 1
    return true
  }

  #hasKeyAt(at: number, { length, words, quoted }: JsonKey): boolean {
    if (at + length > this.end) return false
    if (length < 4) {
      for (let i = 0; i < length; i++) if (this.bytes[at + i] !== quoted[i]) return false
      return true
    }
    const view = this.#words
    const last = words.length - 1
    for (let i = 0; i < last; i++) if (view.getInt32(at + 4 * i, true) !== words[i]) return false
    return view.getInt32(at + length - 4, true) === words[last]
  }

  /** Returns the `hash` of a JsonKey that is spelled like the key at the cursor. Consumes only whitespace. */
  keyHash(): number {
    if (this.peek() !== QUOTE) this.#fail('a key in double quotes')
    const start = this.at
    this.skipString()
    const hash = hashOf(this.bytes, start, this.at)
    this.at = start
    return hash
  }

  string(): string {
    const start = this.at
    return this.skipString() ? this.unescape(start) : utf8Text(this.bytes, start + 1, this.at - 1)
  }

  /** Returns the value of the string that began at `start` and has just been skipped. */
  unescape(start: number): string {
    return (JSON.parse(this.textFrom(start)) as string).toWellFormed()
  }

  textFrom(start: number): string {
    return utf8Text(this.bytes, start, this.at)
  }

  /** Returns whether the string has escapes. */
  skipString(): boolean {
    const at = this.#endOfPlainText(this.at + 1)
    if (at >= this.end || this.bytes[at] !== QUOTE) return this.#skipEscapedText(at)
    this.at = at + 1
    return false
  }

  /** Returns the position of the first quote, backslash or control character from `at` on, or else the end. */
  #endOfPlainText(at: number): number {
    const { end } = this
    const words = this.#words
    for (; at + 4 <= end; at += 4) {
      const word = words.getInt32(at, true)
      // With its second bit flipped, a quote is the byte that follows the control characters.
      const found = (((word ^ 0x02020202) - 0x21212121) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word & HIGH_BITS
      if (found !== 0) return at + ((31 - Math.clz32(found & -found)) >> 3)
    }
    for (; at < end; at++) {
      const byte = this.bytes[at]!
      if (byte === QUOTE || byte === BACKSLASH || byte < 0x20) break
    }
    return at
  }

  #skipEscapedText(at: number): true {
    const { bytes, end } = this
    while (at < end && bytes[at] === BACKSLASH) at = this.#endOfPlainText(this.#endOfEscape(at))
    this.at = at
    if (at >= end || bytes[at] !== QUOTE) this.#fail('the closing quote of a string')
    this.at++
    return true
  }

  #endOfEscape(at: number): number {
    const { bytes, end } = this
    if (at + 2 <= end && SHORT_ESCAPES[bytes[at + 1]!] === 1) return at + 2
    if (at + 6 <= end && bytes[at + 1] === LETTER_U && codeUnitAt(bytes, at + 2) >= 0) return at + 6
    this.at = at
    return this.#fail('a valid escape sequence')
  }

  /** Consumes a number, and sets `digits` and `places`. */
  number(): void {
    const { bytes, end } = this
    let { at } = this
    const isNegative = bytes[at] === MINUS
    if (isNegative) at++
    const first = at
    let digits = 0
    let places = 0
    if (at < end && bytes[at] === ZERO) at++
    else while (at < end && isDigit(bytes[at]!)) digits = digits * 10 + (bytes[at++]! - ZERO)
    if (at === first) this.#failAt(at, 'a digit')
    const wholeDigits = digits === 0 ? 0 : at - first
    if (at < end && bytes[at] === POINT) {
      for (at++; at < end && isDigit(bytes[at]!); places++) digits = digits * 10 + (bytes[at++]! - ZERO)
      if (places === 0) this.#failAt(at, 'a digit')
    }
    this.at = at
    this.places = places
    // A double holds any 15 digits.
    this.digits = wholeDigits + places > 15 ? NaN : isNegative ? -digits : digits
    if (at < end && (bytes[at]! | 0x20) === 0x65) this.#exponent()
  }

  #exponent(): void {
    const { bytes, end } = this
    let at = this.at + 1
    if (at < end && (bytes[at] === PLUS || bytes[at] === MINUS)) at++
    const first = at
    while (at < end && isDigit(bytes[at]!)) at++
    if (at === first) this.#failAt(at, 'a digit')
    this.at = at
    this.digits = NaN
  }

  skipValue(): void {
    const first = this.peek()
    if (first === QUOTE) this.skipString()
    else if (startsNumber(first)) this.number()
    else this.#skipOther(first)
  }

  #skipOther(first: number): void {
    if (first === OPEN_BRACE) {
      for (let more = this.enter(CLOSE_BRACE); more; more = this.next(CLOSE_BRACE)) {
        if (this.peek() !== QUOTE) this.#fail('a key in double quotes')
        this.skipString()
        this.#colon()
        this.skipValue()
      }
    } else if (first === OPEN_BRACKET) {
      for (let more = this.enter(CLOSE_BRACKET); more; more = this.next(CLOSE_BRACKET)) this.skipValue()
    } else {
      const end = this.at + (first === LETTER_F ? 5 : 4)
      const word = first === LETTER_T ? TRUE_WORD : first === LETTER_F ? ALSE_WORD : NULL_WORD
      if (end > this.end || this.#words.getInt32(end - 4, true) !== word) this.#fail('a value')
      this.at = end
    }
  }

  #colon(): void {
    if (this.peek() !== COLON) this.#fail('":"')
    this.at++
  }

  #fail(expected: string): never {
    return this.#failAt(this.at, expected)
  }

  #failAt(at: number, expected: string): never {
    throw new InvalidRecordError(`invalid JSON: expected ${expected} at byte ${at - this.#start}`)
  }
}

const nestedTooDeeply = (): Error =>
  new InvalidRecordError(`the JSON is nested more than ${RECORD_DEPTH_MAX} levels deep`)

const HEX_VALUES = Int8Array.from({ length: 256 }, (_, byte) => {
  const value = Number.parseInt(String.fromCharCode(byte), 16)
  return Number.isNaN(value) ? -1 : value
})

/** Returns the number that the four hexadecimal digits at `at` spell, or a negative one if they are not all digits. */
export const codeUnitAt = (bytes: Uint8Array, at: number): number =>
  (HEX_VALUES[bytes[at]!]! << 12) |
  (HEX_VALUES[bytes[at + 1]!]! << 8) |
  (HEX_VALUES[bytes[at + 2]!]! << 4) |
  HEX_VALUES[bytes[at + 3]!]!

const checker = new JsonCursor()

/** Returns the first byte of a document that is not whitespace, or -1. */
export const firstJsonByte = (bytes: Uint8Array, start: number, end: number): number =>
  checker.start(bytes, start, end).peek()

export function isJson(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  try {
    checker.start(bytes, start, end).skipValue()
    checker.finish()
    return true
  } catch (error) {
    if (error instanceof InvalidRecordError) return false
    throw error
  }
}
