// Counts the size of a row as JSON without building that, which may not fit in a query's memory.

import type { Row } from '../query.ts'

/** The bytes that JSON adds to each character up to the backslash. */
const ESCAPE_BYTES = Uint8Array.from(
  { length: 0x5d },
  (_, code) => JSON.stringify(String.fromCharCode(code)).length - 3,
)

/** DuckDB's text has no lone surrogates, which JSON would escape too. */
export function jsonBytesOf(row: Row): number {
  let bytes = '[]'.length + Math.max(0, row.length - 1)
  for (const cell of row) {
    if (cell === null) {
      bytes += 'null'.length
      continue
    }
    bytes += '""'.length + Buffer.byteLength(cell)
    for (let at = 0; at < cell.length; at++) {
      const code = cell.charCodeAt(at)
      if (code < ESCAPE_BYTES.length) bytes += ESCAPE_BYTES[code]!
    }
  }
  return bytes
}
