// Parses lines of CSV into rows of cells, both as spreadsheets write them (RFC 4180) and as people type them.

import { Failure } from '#foundation/base/failure.ts'

export interface CsvRow {
  /** The line on which the row begins, counted from 1. */
  readonly line: number
  readonly cells: readonly string[]
}

/** A quoted cell may contain line breaks. One that grows to this many characters is assumed to be an unclosed quote. */
const CELL_LENGTH_MAX = 16 * 1024 * 1024
const OPENING_QUOTE = /[^\S\t]*"/y
/** No character between these two is white space or a quote. */
const [QUOTE, DELETE] = [0x22, 0x7f]

export class CsvParser {
  readonly delimiter: string
  #cells: string[] = []
  /** The text so far of a quoted cell that continues on the next line. */
  #open: string | undefined
  #openedAt = 0
  #line = 0

  constructor(delimiter: string) {
    this.delimiter = delimiter
  }

  /** Returns the row that ends on this line (counted from 1), or undefined inside a quoted cell. Throws `Failure`. */
  push(text: string, line: number): CsvRow | undefined {
    if (this.#open === undefined) this.#line = line
    let at = 0
    if (this.#open !== undefined) {
      const before = `${this.#open}\n`
      this.#open = undefined
      at = this.#quoted(text, 0, before, line)
    }
    while (at <= text.length && this.#open === undefined) at = this.#cell(text, at, line)
    if (this.#open !== undefined) return undefined
    const row = { line: this.#line, cells: this.#cells }
    this.#cells = []
    return row
  }

  /** Throws if a quoted cell is still open. */
  end(): void {
    if (this.#open !== undefined) throw this.#neverClosed()
  }

  /** Parses the cell that begins at `at`, and returns the index at which the next cell would begin. */
  #cell(text: string, at: number, line: number): number {
    const first = text.charCodeAt(at)
    const isPlain = first > QUOTE && first < DELETE
    OPENING_QUOTE.lastIndex = at
    if (!isPlain && OPENING_QUOTE.test(text)) {
      this.#openedAt = line
      return this.#quoted(text, OPENING_QUOTE.lastIndex, '', line)
    }
    const next = text.indexOf(this.delimiter, at)
    const end = next < 0 ? text.length : next
    // A quote inside an unquoted cell is literal, as in 5" pipes.
    this.#cells.push(text.slice(at, end).trim())
    return end + this.delimiter.length
  }

  /** Like `#cell`, for a quoted cell. `from` is the index after the opening quote. */
  #quoted(text: string, from: number, before: string, line: number): number {
    let cell = before
    for (let at = from; ;) {
      const quote = text.indexOf('"', at)
      if (quote < 0) {
        this.#open = cell + text.slice(at)
        if (this.#open.length > CELL_LENGTH_MAX) throw this.#neverClosed()
        return text.length
      }
      cell += text.slice(at, quote)
      at = quote + 1
      if (text[at] !== '"') return this.#closed(text, at, cell, line)
      cell += '"'
      at++
    }
  }

  #closed(text: string, at: number, cell: string, line: number): number {
    const next = text.indexOf(this.delimiter, at)
    const end = next < 0 ? text.length : next
    const rest = text.slice(at, end).trim()
    if (rest !== '') {
      const column = this.#cells.length + 1
      throw new Failure(
        `line ${line}: in column ${column}, ${JSON.stringify(rest.slice(0, 20))} follows the closing quote; ` +
          'write a quote inside a quoted value as ""',
      )
    }
    this.#cells.push(cell)
    return end + this.delimiter.length
  }

  #neverClosed(): Failure {
    return new Failure(`line ${this.#openedAt}: the opening quote is never closed`)
  }
}
