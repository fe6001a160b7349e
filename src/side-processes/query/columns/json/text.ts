// Stores keys, values and headers as searchable text. Many JSON writers escape characters that need no escape, so a
// search for "Müller" would miss `M\u00fcller`.

import { isUtf8 } from 'node:buffer'
import type { ColumnBuffer } from '../buffer.ts'
import { HIGH_BITS } from '../words.ts'
import { BACKSLASH, codeUnitAt, firstJsonByte, isJson, LETTER_U, OPEN_BRACE, OPEN_BRACKET, QUOTE } from './cursor.ts'

const SLASH = 0x2f
const HEX_DIGITS = Buffer.from('0123456789ABCDEF')
/** Binary formats have a control character in their first bytes, or are no UTF-8. */
const CONTROL_BYTES_CHECKED = 32
const RESPELLED = Buffer.allocUnsafeSlow(64 * 1024)

/** `plain` text is searchable as it is. `escaped` text has escapes that it may not need. */
export type TextKind = 'plain' | 'escaped' | 'binary'

/** `words` is a view of `bytes`. */
export function textKindOf(bytes: Uint8Array, words: DataView, start: number, end: number): TextKind {
  let bits = 0
  let backslashes = 0
  let controls = 0
  let at = start
  for (const headEnd = Math.min(end, start + CONTROL_BYTES_CHECKED); at + 4 <= headEnd; at += 4) {
    const word = words.getInt32(at, true)
    bits |= word
    backslashes |= backslashBits(word)
    controls |= controlBits(word)
  }
  for (; at + 8 <= end; at += 8) {
    const first = words.getInt32(at, true)
    const second = words.getInt32(at + 4, true)
    bits |= first | second
    backslashes |= backslashBits(first) | backslashBits(second)
  }
  for (; at < end; at++) {
    const word = bytes[at]! | 0x20202000
    bits |= word
    backslashes |= backslashBits(word)
    controls |= controlBits(word)
  }
  if ((controls & HIGH_BITS) !== 0 && beginsWithControls(bytes, start, end)) return 'binary'
  if ((bits & HIGH_BITS) !== 0 && !isUtf8(new Uint8Array(words.buffer, words.byteOffset + start, end - start)))
    return 'binary'
  return (backslashes & HIGH_BITS) !== 0 && hasUnicodeOrSlashEscape(bytes, start, end) ? 'escaped' : 'plain'
}

/** Has a bit of `HIGH_BITS` if the word has a backslash. */
const backslashBits = (word: number): number => (((word ^ 0x5c5c5c5c) - 0x01010101) | 0) & ~word

/** Likewise for a byte below a space. */
const controlBits = (word: number): number => ((word - 0x20202020) | 0) & ~word

function beginsWithControls(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = Math.min(end, start + CONTROL_BYTES_CHECKED) - 1; at >= start; at--) {
    const byte = bytes[at]!
    // Text may have tabs, line breaks and the escape sequences of colours.
    if (byte < 0x20 && byte !== 0x09 && byte !== 0x0a && byte !== 0x0d && byte !== 0x1b) return true
  }
  return false
}

/**
 * Like `setSearchableText`, but writes a byte that is not UTF-8 as `\xNN`. With U+FFFD, different bytes would be equal.
 */
export function setEscapedText(buffer: ColumnBuffer, row: number, bytes: Uint8Array): void {
  if (isUtf8(bytes)) return setSearchableText(buffer, row, bytes)
  const text = Buffer.allocUnsafe(4 * bytes.length)
  let length = 0
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at]!
    const end = at + (byte < 0xc2 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4)
    if (byte < 0x80 || (byte >= 0xc2 && (bytes[at + 1] ?? 0) >> 6 === 2 && isUtf8(bytes.subarray(at, end)))) {
      while (at < end) text[length++] = bytes[at++]!
      continue
    }
    text[length++] = BACKSLASH
    text[length++] = 0x78
    text[length++] = HEX_DIGITS[byte >> 4]!
    text[length++] = HEX_DIGITS[byte & 15]!
    at++
  }
  buffer.setBytes(row, text, 0, length)
}

/**
 * Sets the row to the bytes as text. If they are JSON, its strings are spelled as `JSON.stringify` would spell them.
 */
export function setSearchableText(
  buffer: ColumnBuffer,
  row: number,
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): void {
  if (
    !hasUnicodeOrSlashEscape(bytes, start, end) ||
    !mayHoldJsonString(bytes, start, end) ||
    !isJson(bytes, start, end)
  )
    return buffer.setBytes(row, bytes, start, end)
  // No escape gets longer.
  const text = end - start <= RESPELLED.length ? RESPELLED : Buffer.allocUnsafe(end - start)
  buffer.setBytes(row, text, 0, respell(bytes, start, end, text))
}

/** Copies valid JSON to `text`, and returns its length there. */
function respell(bytes: Uint8Array, start: number, end: number, text: Buffer): number {
  let length = 0
  for (let at = start; at < end;) {
    const byte = bytes[at++]!
    if (byte !== BACKSLASH) {
      text[length++] = byte
      continue
    }
    const letter = bytes[at++]!
    if (letter !== LETTER_U) {
      if (letter !== SLASH) text[length++] = BACKSLASH
      text[length++] = letter
      continue
    }
    let point = codeUnitAt(bytes, at)
    at += 4
    const low =
      point >> 10 === 0x36 && bytes[at] === BACKSLASH && bytes[at + 1] === LETTER_U && codeUnitAt(bytes, at + 2)
    if (low !== false && low >> 10 === 0x37) {
      point = 0x10000 + ((point & 0x3ff) << 10) + (low & 0x3ff)
      at += 6
    }
    length = writeCodePoint(text, length, point)
  }
  return length
}

/** Returns the position after it. */
function writeCodePoint(text: Buffer, at: number, point: number): number {
  if (point < 0x20 || point === QUOTE || point === BACKSLASH || point >> 11 === 0x1b)
    return at + text.write(JSON.stringify(String.fromCharCode(point)).slice(1, -1), at)
  const following = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3
  text[at++] = following === 0 ? point : (0xff80 >> following) | (point >> (6 * following))
  for (let shift = 6 * following - 6; shift >= 0; shift -= 6) text[at++] = 0x80 | ((point >> shift) & 0x3f)
  return at
}

function hasUnicodeOrSlashEscape(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end - 1; at++) {
    if (bytes[at] === BACKSLASH && (bytes[++at] === LETTER_U || bytes[at] === SLASH)) return true
  }
  return false
}

function mayHoldJsonString(bytes: Uint8Array, start: number, end: number): boolean {
  const first = firstJsonByte(bytes, start, end)
  return first === OPEN_BRACE || first === OPEN_BRACKET || first === QUOTE
}
