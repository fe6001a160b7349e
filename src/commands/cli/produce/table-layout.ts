// Finds where a CSV table begins and ends, since spreadsheets put titles above tables and totals below. A wrong guess
// would drop or add a record, so ambiguous input is rejected with its line number and the option that resolves the
// ambiguity.

import { Failure } from '#foundation/base/failure.ts'
import type { CsvRow } from './csv.ts'

/** The maximum number of title rows. More rows above a header are probably data. */
const TITLE_ROWS_MAX = 3

const filled = ({ cells }: CsvRow): readonly string[] => cells.filter((cell) => cell !== '')
export const isBlankRow = ({ cells }: CsvRow): boolean => cells.every((cell) => cell === '')

/** A comment, or the fence of a Markdown code block. */
const isComment = ({ cells }: CsvRow): boolean => cells.length === 1 && /^(# |```)/.test(cells[0]!)

/** Whether a cell looks numeric. Dates, times and currency amounts count as numeric. */
const isNumeric = (cell: string): boolean => /^[^\p{L}\d]*\d[^\p{L}]*$/u.test(cell)

/** The columns that hold only numbers, up to the first empty row after the data. */
export function numericColumns(rows: readonly CsvRow[]): readonly number[] {
  const data = rows.slice(
    Math.max(
      0,
      rows.findIndex((row) => !isBlankRow(row)),
    ),
  )
  const end = data.findIndex(isBlankRow)
  const block = (end < 0 ? data : data.slice(0, end)).filter((row) => !isSum(row))
  return (block[0]?.cells ?? []).flatMap((_, i) => {
    const cells = block.map((row) => row.cells[i] ?? '').filter((cell) => cell !== '')
    return cells.length > 0 && cells.every(isNumeric) ? [i] : []
  })
}

/** Whether the row looks like a header: it has no numeric cells, and has text in every otherwise numeric column. */
const namesNumbers = (row: CsvRow, numeric: readonly number[]): boolean =>
  numeric.length > 0 && numeric.every((i) => (row.cells[i] ?? '') !== '') && !filled(row).some(isNumeric)

/**
 * Throws `Failure` if another row could also be the header. `isProse` returns true for a row that looks like a sentence
 * because its commas are followed by spaces.
 */
export function checkHeader(header: CsvRow, rows: readonly CsvRow[], isProse: (row: CsvRow) => boolean): void {
  const at = rows.indexOf(header)
  const below = rows.slice(at + 1)
  const title = rows.slice(0, at).filter((row) => !isBlankRow(row))
  if (title[0] !== undefined && !isTitle(title, header, rows, isProse)) {
    throw ambiguous(title[0], header)
  }
  const next = below.find((row) => !isBlankRow(row))
  const uncommented = below.find((row) => !isBlankRow(row) && !isComment(row))
  if (isComment(header) && uncommented !== undefined) throw ambiguous(header, uncommented)
  if (next === undefined || filled(next).some(isNumeric)) return
  // Check whether `header` is really a title as wide as the table, and the next row is the real header.
  const rest = below.slice(below.indexOf(next) + 1)
  const isSetOff = next !== below[0] && rest[0] !== undefined && !isBlankRow(rest[0])
  const isFull = filled(next).length >= filled(header).length
  const isTyped = namesNumbers(next, numericColumns(rest))
  if ((isSetOff && isFull) || (isProse(header) && !isProse(next) && isTyped)) {
    throw ambiguous(header, next)
  }
}

function isTitle(
  title: readonly CsvRow[],
  header: CsvRow,
  rows: readonly CsvRow[],
  isProse: (row: CsvRow) => boolean,
): boolean {
  const at = rows.indexOf(header)
  const body = rows.slice(at + 1).filter((row) => !isBlankRow(row))
  if (body.filter(({ cells }) => cells.length > 1).length * 2 <= body.length) return false
  const wide = title.filter((row) => filled(row).length > 1 && !isProse(row))
  if (title.length > TITLE_ROWS_MAX || wide.length > 1) return false
  // Spreadsheets pad a title row with delimiters to the table's width. Unpadded rows may instead be data of a
  // single-column file.
  const isPadded = title.every(({ cells }) => cells.length >= header.cells.length)
  if (!isPadded && isProse(header)) return false
  return (
    isBlankRow(rows[at - 1]!) || namesNumbers(header, numericColumns(body)) || (isPadded && filled(header).length >= 3)
  )
}

function ambiguous(first: CsvRow, second: CsvRow): Failure {
  const quoting =
    filled(second).length > filled(first).length && first.cells.length > 1
      ? ' (then name every column, and quote values that contain the delimiter)'
      : ''
  return new Failure(
    `line ${second.line}: the header is ambiguous. If line ${first.line} (${csvRowPreview(first)}) is the header, add --header-line ` +
      `${first.line}${quoting}. If line ${second.line} (${csvRowPreview(second)}) is, add --header-line ${second.line}, ` +
      `which skips the lines above it`,
  )
}

export const csvRowPreview = (row: CsvRow): string => JSON.stringify(filled(row).join(' | ').slice(0, 40))

const SUM = /^(grand |sub-?)?(totals?|sum|summe|gesamt|insgesamt|somme|suma|totale|totaal|summa|итого|合计|合計):?$/i

const isSum = (row: CsvRow): boolean => row.cells.includes('') && SUM.test(filled(row)[0] ?? '')

/**
 * Whether `row` looks like units (`kg`, `EUR`) below the header: mostly empty, without digits, and followed by a full
 * row.
 */
export function isUnitsRow(row: CsvRow, next: CsvRow): boolean {
  const units = filled(row)
  return units.every((cell) => !/\d/.test(cell)) && units.length * 2 <= filled(next).length
}

export interface TableShape {
  readonly header: CsvRow
  readonly numeric: readonly number[]
}

/**
 * Throws `Failure` if the table may have ended before this row. `afterGap` is true if an empty row separates it from
 * earlier data.
 */
export function checkIsDataRow(row: CsvRow, shape: TableShape, afterGap: boolean): void {
  const doubt = doubtAbout(row, shape, afterGap)
  if (doubt === undefined) return
  throw new Failure(
    `line ${row.line}: the end of the table is ambiguous: ${csvRowPreview(row)} ${doubt}. ` +
      `Add --last-line ${row.line - 1} to stop before it, or --last-line end to send every row`,
  )
}

function doubtAbout(row: CsvRow, shape: TableShape, afterGap: boolean): string | undefined {
  const { header, numeric } = shape
  const first = row.cells.find((cell) => cell !== '')
  if (first === header.cells.find((cell) => cell !== '') && filled(header).join('\0') === filled(row).join('\0')) {
    return 'repeats the header'
  }
  if (isSum(row)) return 'looks like a row of totals'
  if (afterGap && namesNumbers(row, numeric)) return 'looks like a note or another header'
  if ((row.cells.length > 1 && !afterGap) || filled(header).length === 1) return undefined
  if (row.cells.length === 1) return 'has no delimiter, so it may be a note or part of another row'
  const cells = filled(row)
  return cells.length === 1 && !cells.some(isNumeric) ? 'looks like a note' : undefined
}
