// Formats a query's rows as JSON lines or CSV. No format lets a control character of a record reach the terminal.

import { csvResultCell, csvTextCell } from '../../base/csv-cell.ts'
import type { Cell, ResultColumn, Row } from '../../query/query.ts'
import { cellAsJson, distinctNames } from '../../query/sql-text.ts'
import { sanitizeForTerminal } from '../terminal/terminal-text.ts'

/** Turns the rows of one result into text, whose control characters are escaped. */
export interface ResultFormatter {
  /** Returns the text to print now. The formatter may hold rows back. */
  add(rows: readonly Row[]): string
  /** Returns the text of the rows that were held back. More rows may follow. */
  flush(): string
}

export type ResultFormat = (columns: readonly ResultColumn[]) => ResultFormatter

/** JSON that a producer has pretty-printed has line breaks, but only between its tokens. */
export const jsonInOneLine = (json: string): string => json.replaceAll(/[\t\r\n][\t\r\n ]*/g, ' ')

export const jsonLinesFormat: ResultFormat = (columns) => {
  const keys = distinctNames(columns).map((name) => `${JSON.stringify(name)}:`)
  const member = (cell: Cell, i: number): string => {
    const { kind } = columns[i]!
    return keys[i]! + (kind === 'json' && cell !== null ? jsonInOneLine(cell) : cellAsJson(kind, cell))
  }
  return {
    add: (rows) => sanitizeForTerminal(rows.map((row) => `{${row.map(member).join()}}\n`).join('')),
    flush: () => '',
  }
}

export const csvFormat: ResultFormat = (columns) => {
  // A carriage return is harmless before a line feed, so text with Windows line endings stays as it is.
  const line = (cells: readonly string[]): string =>
    `${cells.join().split('\r\n').map(sanitizeForTerminal).join('\r\n')}\n`
  let header = line(columns.map(({ name }) => csvTextCell(name)))
  const add = (rows: readonly Row[]): string => {
    const text = header + rows.map((row) => line(row.map((cell, i) => csvResultCell(columns[i]!, cell)))).join('')
    header = ''
    return text
  }
  return { add, flush: () => add([]) }
}
