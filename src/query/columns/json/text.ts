// Stores keys, values and headers as searchable text. Many JSON writers escape characters that need no escape, so a search for
// "Müller" would miss `M\u00fcller`.

import type { ColumnBuffer } from '../buffer.ts'
import { BACKSLASH, isJson, JsonCursor, OPEN_BRACE, OPEN_BRACKET, QUOTE, utf8Text } from './cursor.ts'

const ESCAPE = /\\(?:u[dD][89abAB]..\\u[dD][c-fC-F]..|u....|.)/g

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
