// Reads JSON from its UTF-8 bytes without building values, so that a field that the query does not use is only checked.

import { InvalidRecordError, RECORD_DEPTH_MAX } from '#foundation/schemas/records/codec.ts'

export const QUOTE = 0x22
export const OPEN_BRACE = 0x7b
export const CLOSE_BRACE = 0x7d
export const OPEN_BRACKET = 0x5b
export const CLOSE_BRACKET = 0x5d
export const BACKSLASH = 0x5c
export const LETTER_N = 0x6e
export const LETTER_T = 0x74
export const LETTER_F = 0x66
const COMMA = 0x2c
const COLON = 0x3a
const MINUS = 0x2d
const PLUS = 0x2b
const POINT = 0x2e
const ZERO = 0x30
const END = -1

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= 0x39
export const startsNumber = (byte: number): boolean => byte === MINUS || isDigit(byte)

export function utf8Text(bytes: Uint8Array, start = 0, end = bytes.length): string {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  return buffer.toString('utf8', start, end)
}

/**
 * The methods throw InvalidRecordError for malformed JSON. Those that read a token expect that `peek` has found its
 * first byte.
 */
export class JsonCursor {
  bytes: Uint8Array = new Uint8Array(0)
  at = 0
  /**
   * The last number without its point, and its number of decimal places. `digits` is NaN if it has an exponent or is
   * too long.
   */
  digits = NaN
  places = 0
  /** The number of objects and arrays that have been entered. */
  depth = 0

  /** Starts on a document, after any byte order mark. */
  start(bytes: Uint8Array): this {
    this.bytes = bytes
    this.at = bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0
    this.depth = 0
    return this
  }

  finish(): void {
    if (this.peek() !== END) this.#fail('the end')
  }

  /** Skips whitespace, and returns the next byte without consuming it. */
  peek(): number {
    const { bytes } = this
    for (; this.at < bytes.length; this.at++) {
      const byte = bytes[this.at]!
      if (byte > 0x20 || (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09)) return byte
    }
    return END
  }

  /** Consumes an opening bracket or brace, and returns whether a member follows. */
  enter(close: number): boolean {
    this.at++
    if (this.depth >= RECORD_DEPTH_MAX) {
      throw new InvalidRecordError(`the JSON is nested more than ${RECORD_DEPTH_MAX} levels deep`)
    }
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
    if (byte !== COMMA && byte !== close) this.#fail(`"," or "${String.fromCharCode(close)}"`)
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

  /** Consumes a key and its colon if the key is spelled as `quoted`. */
  acceptKey(quoted: Uint8Array): boolean {
    this.peek()
    const { bytes, at } = this
    if (at + quoted.length > bytes.length) return false
    for (let i = 0; i < quoted.length; i++) if (bytes[at + i] !== quoted[i]) return false
    this.at += quoted.length
    this.#colon()
    return true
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
    const { bytes } = this
    let hasEscapes = false
    let at = this.at + 1
    for (; at < bytes.length; at++) {
      const byte = bytes[at]!
      if (byte > BACKSLASH) continue
      if (byte === QUOTE) {
        this.at = at + 1
        return hasEscapes
      }
      if (byte < 0x20) break
      if (byte !== BACKSLASH) continue
      hasEscapes = true
      at = this.#endOfEscape(at)
    }
    this.at = at
    return this.#fail('the closing quote of a string')
  }

  #endOfEscape(at: number): number {
    const letter = String.fromCharCode(this.bytes[at + 1] ?? 0)
    if ('"\\/bfnrt'.includes(letter)) return at + 1
    let isValid = letter === 'u'
    for (let i = at + 2; isValid && i < at + 6; i++) {
      const byte = this.bytes[i] ?? 0
      isValid = isDigit(byte) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x66)
    }
    if (isValid) return at + 5
    this.at = at
    return this.#fail('a valid escape sequence')
  }

  /** Consumes a number, and sets `digits` and `places`. */
  number(): void {
    const isNegative = this.#accept(MINUS)
    this.digits = 0
    let count = this.#accept(ZERO) ? 0 : this.#digitRun()
    count += this.places = this.#accept(POINT) ? this.#digitRun() : 0
    if (this.#accept(0x65) || this.#accept(0x45)) {
      if (!this.#accept(PLUS)) this.#accept(MINUS)
      this.#digitRun()
      this.digits = NaN
    }
    // A double holds any 15 digits.
    if (count > 15) this.digits = NaN
    else if (isNegative) this.digits = -this.digits
  }

  #digitRun(): number {
    const { bytes, at: start } = this
    let { at, digits } = this
    while (at < bytes.length && isDigit(bytes[at]!)) digits = digits * 10 + (bytes[at++]! - ZERO)
    if (at === start) this.#fail('a digit')
    this.at = at
    this.digits = digits
    return at - start
  }

  skipValue(): void {
    const first = this.peek()
    if (first === QUOTE) this.skipString()
    else if (startsNumber(first)) this.number()
    else if (first === OPEN_BRACE) {
      for (let more = this.enter(CLOSE_BRACE); more; more = this.next(CLOSE_BRACE)) {
        if (this.peek() !== QUOTE) this.#fail('a key in double quotes')
        this.skipString()
        this.#colon()
        this.skipValue()
      }
    } else if (first === OPEN_BRACKET) {
      for (let more = this.enter(CLOSE_BRACKET); more; more = this.next(CLOSE_BRACKET)) this.skipValue()
    } else {
      const word = first === LETTER_T ? 'true' : first === LETTER_F ? 'false' : 'null'
      for (let i = 0; i < word.length; i++) if (this.bytes[this.at + i] !== word.charCodeAt(i)) this.#fail('a value')
      this.at += word.length
    }
  }

  #accept(byte: number): boolean {
    if (this.at >= this.bytes.length || this.bytes[this.at] !== byte) return false
    this.at++
    return true
  }

  #colon(): void {
    if (this.peek() !== COLON) this.#fail('":"')
    this.at++
  }

  #fail(expected: string): never {
    throw new InvalidRecordError(`invalid JSON: expected ${expected} at byte ${this.at}`)
  }
}

export function isJson(bytes: Uint8Array): boolean {
  try {
    const cursor = new JsonCursor().start(bytes)
    cursor.skipValue()
    cursor.finish()
    return true
  } catch (error) {
    if (error instanceof InvalidRecordError) return false
    throw error
  }
}
