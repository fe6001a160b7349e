// Keeps a CSV cell such as 1.200 from being stored if it may mean 1200. SQL and schemas would read it as 1.2, and only
// the import sees the delimiter and the rest of the table, which tell the two meanings apart.

import { Failure } from '#foundation/base/failure.ts'
import type { CsvRow } from './csv.ts'

export type DecimalMark = '.' | ','

const AMBIGUOUS = /^[-+]?[1-9]\d{0,2}\.\d{3}$/
const SMALL_INTEGER = /^[-+]?\d{1,3}$/
/** A currency or a unit may surround a number. */
const surrounded = (number: string): RegExp => new RegExp(String.raw`^[^\d.,]{0,5}(?:${number})[^\d.,]{0,5}$`)
/** Matches all that the patterns below match, so that one test dismisses a cell of text. */
const MAY_BE_NUMBER = surrounded(String.raw`[\d.,][\d.,\s]*`)
const WITH_DECIMAL_POINT = surrounded(String.raw`(?:\d{1,3}(?:,\d{3})+|\d*)\.\d+`)
/** `1,200` is left out, because its comma may group digits. */
const WITH_DECIMAL_COMMA = surrounded(
  String.raw`\d+,(?:\d\d?|\d{4,})|(?:0|\d{4,}),\d+|\d{1,3}(?:[.\s]\d{3})+,\d+|\d{1,3}(?:\.\d{3}){2}`,
)
const GROUPED = surrounded(String.raw`[1-9]\d{0,2}\.\d{3}`)
const CONVERTIBLE = /^[-+]?(?:[1-9]\d{0,2}(?:[.\s]\d{3})+|\d+)(?:,\d+)?$/

/** For a table with decimal commas: `1.200,50` becomes `1200.50`. A cell that is no number stays as it is. */
export const withDecimalPoint = (cell: string): string =>
  CONVERTIBLE.test(cell) ? cell.replaceAll(/[.\s]/g, '').replace(',', '.') : cell

interface ColumnEvidence {
  /** The first cell with two meanings. */
  ambiguous?: { readonly line: number; readonly cell: string }
  hasDecimalPoint?: true
  hasSmallInteger?: true
}

export class DecimalMarkCheck {
  readonly #delimiter: string
  readonly #columns: readonly (ColumnEvidence & { readonly name: string; readonly index: number })[]
  #hasDecimalComma = false

  constructor(delimiter: string, columns: readonly { readonly name: string; readonly index: number }[]) {
    this.#delimiter = delimiter
    this.#columns = columns.map((column) => ({ ...column }))
  }

  add({ cells, line }: CsvRow): void {
    for (const column of this.#columns) {
      const cell = cells[column.index] ?? ''
      if (column.hasDecimalPoint) continue
      if (!cell.includes('.') && !cell.includes(',')) {
        if (!column.hasSmallInteger && cell.length <= 4 && SMALL_INTEGER.test(cell)) column.hasSmallInteger = true
      } else if (!MAY_BE_NUMBER.test(cell)) continue
      else if (AMBIGUOUS.test(cell)) column.ambiguous ??= { line, cell }
      else if (WITH_DECIMAL_POINT.test(cell) && !GROUPED.test(cell)) column.hasDecimalPoint = true
      else this.#hasDecimalComma ||= WITH_DECIMAL_COMMA.test(cell)
    }
  }

  /** Throws `Failure` if a cell of the rows so far may group its digits with a point. */
  check(): void {
    const doubtful = this.#columns.find((column) => column.ambiguous !== undefined && this.#mayBeGrouped(column))
    if (doubtful === undefined) return
    const { line, cell } = doubtful.ambiguous!
    throw new Failure(
      `line ${line}: ${cell} in column ${doubtful.name} may mean ${withDecimalPoint(cell)} or ${Number(cell)}. ` +
        'If the table has decimal commas, add --decimal-mark , which stores 1.200,50 as 1200.50. ' +
        'Otherwise add --decimal-mark . which stores every cell as it is',
    )
  }

  #mayBeGrouped(column: ColumnEvidence): boolean {
    if (column.hasDecimalPoint) return false
    const hasDecimalPoint = this.#columns.some((other) => other.hasDecimalPoint)
    if (this.#delimiter === ',') return this.#hasDecimalComma && !hasDecimalPoint
    if (this.#hasDecimalComma || hasDecimalPoint) return this.#hasDecimalComma
    // Spreadsheets use semicolons where the comma is the decimal mark. One that wrote 1.2 as 1.200 would write 950.000.
    return this.#delimiter === ';' || column.hasSmallInteger === true
  }
}
