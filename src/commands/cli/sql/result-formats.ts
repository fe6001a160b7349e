// Formats a query's rows as JSON lines or CSV. No format lets a control character of a record reach a terminal.

import { csvTextCell, csvVerbatimCell, isFormula } from '#foundation/base/text/csv-cell.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { Cell, ResultColumn, Row } from '#side-processes/query/query.ts'
import { cellAsJson, distinctNames } from '#side-processes/query/sql-text.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { sanitizeForTerminal } from '#commands/cli-common/terminal/terminal-text.ts'

/** Turns the rows of one result into text, whose control characters are escaped. */
export interface ResultFormatter {
  /** Returns the text to print now. The formatter may hold rows back. */
  add(rows: readonly Row[]): string
  /** Returns the text of the rows that were held back. More rows may follow. */
  flush(): string
  /** Says how the printed text differs from the values, if it does. */
  warnings?(): string[]
}

export interface ResultFormatOptions {
  readonly json?: boolean
  readonly csv?: boolean
  readonly verbatim?: boolean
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

export const csvFormat: ResultFormat = (columns) => csvFormatter(columns, { marksText: true, escapesControls: true })

export function formatOfOptions(options: ResultFormatOptions, isTerminal: boolean): ResultFormat | undefined {
  if (options.verbatim !== true)
    return options.json === true ? jsonLinesFormat : options.csv === true ? csvFormat : undefined
  if (options.csv !== true) throw usageError('--verbatim needs --csv; --json and --output never alter a value')
  return (columns) => csvFormatter(columns, { marksText: false, escapesControls: isTerminal })
}

function csvFormatter(
  columns: readonly ResultColumn[],
  { marksText, escapesControls }: { readonly marksText: boolean; readonly escapesControls: boolean },
): ResultFormatter {
  const marked = { count: 0, column: '' }
  let escapedLines = 0
  const write = (column: Pick<ResultColumn, 'name' | 'kind'>, cell: Cell): string => {
    if (!marksText || cell === null || !isFormula(cell)) return csvVerbatimCell(column, cell)
    if (marked.count++ === 0) marked.column = column.name
    return csvTextCell(cell)
  }
  const line = (cells: readonly string[]): string => {
    const text = cells.join()
    // A carriage return is harmless before a line feed, so text with Windows line endings stays as it is.
    const printed = escapesControls ? text.split('\r\n').map(sanitizeForTerminal).join('\r\n') : text
    if (printed !== text) escapedLines++
    return `${printed}\n`
  }
  let header = line(columns.map(({ name }) => write({ name, kind: 'text' }, name)))
  const add = (rows: readonly Row[]): string => {
    const text = header + rows.map((row) => line(row.map((cell, i) => write(columns[i]!, cell)))).join('')
    header = ''
    return text
  }
  const warnings = (): string[] => {
    const remedy = marksText ? '--verbatim prints values unaltered' : 'they stay unaltered in a pipe or a file'
    const column = JSON.stringify(marked.column)
    const apostrophes =
      `${plural(marked.count, 'value')} got a leading apostrophe, so that no spreadsheet runs a formula, ` +
      `first in the column ${column}`
    return [
      ...(marked.count === 0 ? [] : [`${apostrophes}; ${remedy}`]),
      ...(escapedLines === 0 ? [] : [`control characters were escaped in ${plural(escapedLines, 'row')}; ${remedy}`]),
    ]
  }
  return { add, flush: () => add([]), warnings }
}
