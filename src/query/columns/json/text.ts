// Stores keys, values and headers as searchable text. Many JSON writers escape characters that need no escape, so a search for
// "Müller" would miss `M\u00fcller`.

import { isUtf8 } from 'node:buffer'
import type { ColumnBuffer } from '../buffer.ts'
import { BACKSLASH, isJson, JsonCursor, OPEN_BRACE, OPEN_BRACKET, QUOTE, utf8Text } from './cursor.ts'

const ESCAPE = /\\(?:u[dD][89abAB]..\\u[dD][c-fC-F]..|u....|.)/g
/** In bytes read as Latin-1: what looks like a UTF-8 sequence, or else one byte beyond ASCII. */
const BEYOND_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g

/** Like `setSearchableText`, but writes a byte that is not UTF-8 as `\xNN`. With U+FFFD, binary keys would be grouped together. */
export function setKeyText(buffer: ColumnBuffer, row: number, key: Uint8Array): void {
  if (isUtf8(key)) return setSearchableText(buffer, row, key)
  const spell = (sequence: string): string => {
    const bytes = Buffer.from(sequence, 'latin1')
    return isUtf8(bytes) ? bytes.toString() : bytes.toString('hex').toUpperCase().replace(/../g, '\\x$&')
  }
  buffer.setText(row, Buffer.from(key).toString('latin1').replace(BEYOND_ASCII, spell))
}

/** Sets the row to the bytes as text. If they are JSON, its strings are spelled as `JSON.stringify` would spell them. */
export function setSearchableText(buffer: ColumnBuffer, row: number, bytes: Uint8Array): void {
  if (!hasUnicodeOrSlashEscape(bytes) || !mayHoldJsonString(bytes) || !isJson(bytes)) {
    return buffer.setBytes(row, bytes, 0, bytes.length)
  }
  const respell = (escape: string): string => JSON.stringify(JSON.parse(`"${escape}"`)).slice(1, -1)
  buffer.setText(row, utf8Text(bytes).replace(ESCAPE, respell))
}

function hasUnicodeOrSlashEscape(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(BACKSLASH); at >= 0; at = bytes.indexOf(BACKSLASH, at + 2)) {
    if (bytes[at + 1] === 0x75 || bytes[at + 1] === 0x2f) return true
  }
  return false
}

function mayHoldJsonString(bytes: Uint8Array): boolean {
  const first = new JsonCursor().start(bytes).peek()
  return first === OPEN_BRACE || first === OPEN_BRACKET || first === QUOTE
}
