// Writes JSON as UTF-8 bytes. Stored text is copied and escaped in one pass, and never becomes a string.

import { isUtf8 } from 'node:buffer'

const CAPACITY_BYTES = 64 * 1024
/** A larger buffer is not kept for the next output. */
const KEPT_BYTES_MAX = 1024 * 1024
/** A sign and the digits of a safe integer. */
const INTEGER_BYTES_MAX = 17
const [QUOTE, BACKSLASH, MINUS, ZERO] = [0x22, 0x5c, 0x2d, 0x30]
const BINARY = 1

/** For each byte of text: 0 if it is copied, the letter of its escape, or BINARY. */
const ESCAPES = new Uint8Array(256).fill(BINARY, 0, 0x20)
ESCAPES[0x7f] = BINARY
for (const character of '"\\\t\n\r') ESCAPES[character.charCodeAt(0)] = JSON.stringify(character).charCodeAt(2)

export class JsonWriter {
  /** The bytes written so far. Lower it to take some back. */
  length = 0
  #bytes: Buffer = Buffer.alloc(0)

  /** Appends bytes that are JSON already, or whatever surrounds it. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length).set(bytes, this.length)
    this.length += bytes.length
  }

  /** Like `raw`, for `source[from, to)`. */
  rawRange(source: Uint8Array, from: number, to: number): void {
    this.length += Buffer.prototype.copy.call(source, this.#reserve(to - from), this.length, from, to) as number
  }

  /** Like `raw`, for a string. */
  rawText(text: string): void {
    this.length += this.#reserve(3 * text.length).write(text, this.length)
  }

  byte(byte: number): void {
    this.#reserve(1)[this.length++] = byte
  }

  /** `value` must be a safe integer. */
  integer(value: number): void {
    const bytes = this.#reserve(INTEGER_BYTES_MAX)
    if (value < 0) bytes[this.length++] = MINUS
    const digits = digitCountOf(Math.abs(value))
    putDigits(bytes, this.length, digits, Math.abs(value))
    this.length += digits
  }

  /**
   * Appends `source[from, to)` as a string, if it is plain text: valid UTF-8 without control characters other than tab,
   * line feed and carriage return. Otherwise it writes nothing, and returns false.
   */
  tryString(source: Uint8Array, from: number, to: number): boolean {
    const bytes = this.#reserve(2 * (to - from) + 2)
    const escapes = ESCAPES
    let at = this.length
    let seen = 0
    bytes[at++] = QUOTE
    for (let i = from; i < to; i++) {
      const byte = source[i]!
      const escape = escapes[byte]!
      seen |= byte
      if (escape === 0) bytes[at++] = byte
      else if (escape === BINARY) return false
      else {
        bytes[at++] = BACKSLASH
        bytes[at++] = escape
      }
    }
    if (seen >= 0x80 && !isUtf8(source.subarray(from, to))) return false
    bytes[at++] = QUOTE
    this.length = at
    return true
  }

  /** Appends `source[from, to)` as a string in base64. */
  base64(source: Uint8Array, from: number, to: number): void {
    const text = Buffer.from(source.buffer, source.byteOffset + from, to - from).toString('base64')
    this.byte(QUOTE)
    this.length += this.#reserve(text.length).write(text, this.length, 'latin1')
    this.byte(QUOTE)
  }

  /** A view of what was written, which is valid until `length` is lowered. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.length)
  }

  /** Returns a copy of what was written, and starts again. */
  take(): Buffer {
    const taken = Buffer.allocUnsafe(this.length)
    this.#bytes.copy(taken, 0, 0, this.length)
    this.length = 0
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#bytes = Buffer.alloc(0)
    return taken
  }

  #reserve(count: number): Buffer {
    if (this.length + count > this.#bytes.length) this.#grow(count)
    return this.#bytes
  }

  #grow(count: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.max(CAPACITY_BYTES, 2 * this.#bytes.length, this.length + count + 1024))
    this.#bytes.copy(grown, 0, 0, this.length)
    this.#bytes = grown
  }
}

/** `value` must be a safe integer that is not negative. */
export function digitCountOf(value: number): number {
  let digits = 1
  for (let limit = 10; value >= limit; limit *= 10) digits++
  return digits
}

/** Writes the last `digits` decimal digits of `value` at `at`. */
export function putDigits(bytes: Uint8Array, at: number, digits: number, value: number): void {
  // Eight digits at a time, because the division of small integers is several times faster.
  const high = Math.floor(value / 1e8)
  let rest = (value - high * 1e8) | 0
  for (let i = 1; i <= digits; i++) {
    const tens = (rest / 10) | 0
    bytes[at + digits - i] = ZERO + rest - 10 * tens
    rest = i === 8 ? high | 0 : tens
  }
}
