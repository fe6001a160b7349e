// Formats a query's rows as a table for people to read. No cell is ever shortened.

import displayWidth from 'fast-string-width'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { Cell, ResultColumn, Row } from '#side-processes/query/query.ts'
import { jsonInOneLine, type ResultFormatter } from './result-formats.ts'

/**
 * Rows are held back until there are this many, or this many characters, so that the columns can be sized to fit them.
 */
const PAGE_ROWS = 1000
const PAGE_CHARACTERS = 1 << 20
/** A wider cell pushes the rest of its own row aside, rather than widening every row. */
const COLUMN_WIDTH_MAX = 80
const GAP = '  '

export class ResultTable implements ResultFormatter {
  readonly #columns: readonly ResultColumn[]
  readonly #names: readonly string[]
  readonly #terminalColumns: number | undefined
  /** Only grows, so that later pages stay aligned wherever their cells fit. */
  readonly #widths: number[]
  #page: string[][] = []
  #pageCharacters = 0
  /**
   * Chosen with the first page. `records` has a line for each cell, and is for results that the terminal is too narrow
   * for.
   */
  #layout: 'table' | 'records' | undefined
  #recordCount = 0

  constructor(columns: readonly ResultColumn[], terminalColumns: number | undefined) {
    this.#columns = columns
    this.#names = columns.map(({ name }) => escapeControlCharacters(name))
    this.#terminalColumns = terminalColumns
    this.#widths = this.#names.map((name) => Math.min(COLUMN_WIDTH_MAX, displayWidth(name)))
  }

  add(rows: readonly Row[]): string {
    for (const row of rows) {
      const cells = row.map((cell, i) => cellInOneLine(this.#columns[i]!, cell))
      for (const [i, cell] of cells.entries()) {
        this.#widths[i] = Math.max(this.#widths[i]!, widthUpToMax(cell))
        this.#pageCharacters += cell.length
      }
      this.#page.push(cells)
    }
    return this.#page.length >= PAGE_ROWS || this.#pageCharacters >= PAGE_CHARACTERS ? this.flush() : ''
  }

  flush(): string {
    const page = this.#page
    const isFirst = this.#layout === undefined
    this.#layout ??= page.length === 0 || this.#fits() ? 'table' : 'records'
    this.#page = []
    this.#pageCharacters = 0
    if (this.#layout === 'records') return page.map((cells) => this.#record(cells)).join('')
    return (isFirst ? [this.#names, ...page] : page).map((cells) => this.#line(cells)).join('')
  }

  /** The last column may wrap, because that leaves the others aligned. */
  #fits(): boolean {
    const lastStart = this.#widths.slice(0, -1).reduce((sum, width) => sum + width + GAP.length, 0)
    return lastStart + Math.min(this.#widths.at(-1) ?? 0, 20) <= (this.#terminalColumns ?? Infinity)
  }

  #line(cells: readonly string[]): string {
    const padded = cells.map((cell, i) => {
      const padding = ' '.repeat(this.#widths[i]! - widthUpToMax(cell))
      if (this.#columns[i]!.kind === 'number') return padding + cell
      return i === cells.length - 1 ? cell : cell + padding
    })
    return `${padded.join(GAP)}\n`
  }

  #record(cells: readonly string[]): string {
    const width = Math.max(...this.#names.map(widthUpToMax))
    const lines = this.#names.map((name, i) => `${name}${' '.repeat(width - widthUpToMax(name))}${GAP}${cells[i]}\n`)
    return `-- row ${++this.#recordCount}\n${lines.join('')}`
  }
}

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

export function cellInOneLine({ kind }: ResultColumn, cell: Cell): string {
  if (cell === null) return 'NULL'
  const text =
    kind === 'json' ? jsonInOneLine(cell) : cell.replaceAll(/[\n\r\t]/g, (character) => SHORT_ESCAPES[character]!)
  return escapeControlCharacters(text)
}

const widthUpToMax = (text: string): number =>
  Math.min(COLUMN_WIDTH_MAX, displayWidth(text.slice(0, 4 * COLUMN_WIDTH_MAX)))
