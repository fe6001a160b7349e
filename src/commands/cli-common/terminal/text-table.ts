// Formats a table for the terminal, with columns sized to fit and numbers right-aligned.

import displayWidth from 'fast-string-width'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'

const PRINTABLE_ASCII = /^[ -~]*$/

export type TextTableCell = string | number

export function textTable(head: readonly string[], rows: readonly (readonly TextTableCell[])[]): string {
  // Escape control characters, because clients choose group names, user names and client ids.
  const cells = rows.map((row) => row.map((cell) => escapeControlCharacters(String(cell))))
  const numeric = head.map((_, column) => rows.length > 0 && rows.every((row) => typeof row[column] === 'number'))
  return `${alignTableRows([head, ...cells], (column) => numeric[column] === true).join('\n')}\n`
}

/** Aligns rows as a table, two spaces apart. By default, every column but the first is right-aligned. */
export function alignTableRows(
  rows: readonly (readonly string[])[],
  isRightAligned = (column: number): boolean => column > 0,
): string[] {
  const cellWidths = rows.map((row) =>
    row.map((cell) => (PRINTABLE_ASCII.test(cell) ? cell.length : displayWidth(cell))),
  )
  const widths = (rows[0] ?? []).map((_, column) => cellWidths.reduce((max, row) => Math.max(max, row[column] ?? 0), 0))
  return rows.map((row, i) =>
    row
      .map((cell, column) => {
        const padding = ' '.repeat(Math.max(0, (widths[column] ?? 0) - cellWidths[i]![column]!))
        return isRightAligned(column) ? padding + cell : cell + padding
      })
      .join('  ')
      .trimEnd(),
  )
}
