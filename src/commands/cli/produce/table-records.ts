// Turns a CSV table into records: each row becomes a JSON object keyed by column name. A title above the header is
// skipped with a warning, and ambiguous input is rejected.

import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { CsvParser, type CsvRow } from './csv.ts'
import { Failure } from '#foundation/base/failure.ts'
import { type RecordDefaults, encodeKeyAndValueFormats } from '../record-text.ts'
import {
  isUnitsRow,
  checkHeader,
  checkIsDataRow,
  isBlankRow,
  numericColumns,
  csvRowPreview,
  type TableShape,
} from './table-layout.ts'
import { type DecimalMark, DecimalMarkCheck, withDecimalPoint } from './table-numbers.ts'

export interface CsvInputFormat extends RecordDefaults {
  /** The name of the column that holds the record keys. */
  readonly keyColumn: string | undefined
  /** If undefined, the delimiter is detected. */
  readonly delimiter: string | undefined
  /** The header's line number, counted from 1. If absent, the header is detected. */
  readonly headerLine?: number | undefined
  /**
   * Every row up to this line, which may be Infinity, is data. If absent, a row that looks like a footer is rejected.
   */
  readonly lastLine?: number | undefined
  /** With a comma, numbers are stored with a decimal point. If absent, a number with two meanings is rejected. */
  readonly decimalMark?: DecimalMark | undefined
}

/**
 * Prints a note about the input. A warning means that input was skipped or may be misread, and is printed even with
 * `--quiet`.
 */
export type InputNoticePrinter = (text: string, kind?: 'warning') => void

interface Line {
  readonly line: number
  readonly text: string
}

interface Column {
  readonly name: string
  readonly index: number
  /** What precedes the column's value in a record: a brace or a comma, and the name. */
  readonly jsonBefore: string
}

const DELIMITERS = ['\t', ';', ',', '|']
/** A delimiter that does not occur in text, so that each line is a single cell. */
const NO_DELIMITER = '\0'

/** The number of lines from which the header and the delimiter are detected. */
const LINES_LOOKED_AT = 30

/** Matches the first line with which Excel declares the delimiter, such as `sep=;`. */
const SEPARATOR_LINE = /^"?sep=(.)"?$/i

export class CsvRecordReader {
  readonly #format: CsvInputFormat
  readonly #remark: InputNoticePrinter
  /** Buffers the first lines until the delimiter and header are known. Undefined afterwards. */
  #head: Line[] | undefined = []
  #rows = new CsvParser(',')
  #columns: readonly Column[] = []
  #named: ReadonlySet<number> = new Set()
  /** The number of columns before the first without a name. */
  #namedWidth = 0
  #key: Column | undefined
  #shape: TableShape | undefined
  #decimalMarks: DecimalMarkCheck | undefined
  /** The last row: none yet, data, or an empty row after data. */
  #previous: 'none' | 'data' | 'gap' = 'none'

  constructor(format: CsvInputFormat, remark: InputNoticePrinter) {
    this.#format = format
    this.#remark = remark
  }

  /** Returns the records that this line (counted from 1) completes. Throws `Failure`. */
  take(text: string, line: number): readonly ProducerRecord[] {
    const { headerLine = 1, lastLine = Infinity } = this.#format
    if (line > lastLine || (line < headerLine && !(line === 1 && SEPARATOR_LINE.test(text)))) return []
    if (this.#head === undefined) return this.#recordsOf([this.#rows.push(text, line)])
    this.#head.push({ line, text })
    return this.#head.length < LINES_LOOKED_AT ? [] : this.#begin()
  }

  /** Returns any records still buffered at the end of the input. Throws `Failure`. */
  end(): readonly ProducerRecord[] {
    const records = this.#head === undefined ? [] : this.#begin()
    this.#rows.end()
    return records
  }

  #begin(): readonly ProducerRecord[] {
    const lines = this.#head ?? []
    this.#head = undefined
    const [named, delimiter] = delimiterOf(lines, this.#format.delimiter)
    const table = lines.slice(named ? 1 : 0)
    const { headerLine } = this.#format
    const { header, rows } =
      headerLine === undefined ? this.#detect(table, delimiter) : this.#headerAt(headerLine, table, delimiter)
    if (header === undefined) return []
    this.#columns = columnsOf(header)
    this.#named = new Set(this.#columns.map(({ index }) => index))
    this.#namedWidth = [...header.cells, ''].indexOf('')
    this.#key = this.#keyColumn(header)
    if (this.#format.decimalMark === undefined)
      this.#decimalMarks = new DecimalMarkCheck(this.#rows.delimiter, this.#columns)
    const names = this.#columns.map(({ name }) => name).join(', ')
    const at = rows.indexOf(header)
    for (const row of rows.slice(0, at).filter((row) => !isBlankRow(row))) {
      this.#remark(`skipped line ${row.line} as a title: ${csvRowPreview(row)}`, 'warning')
    }
    this.#remark(`line ${header.line} is the header: ${names}`)
    const below = rows.slice(at + 1)
    this.#shape = { header, numeric: numericColumns(below) }
    const [first, second] = below.filter((row) => !isBlankRow(row))
    if (first !== undefined && second !== undefined && isUnitsRow(first, second)) {
      this.#remark(`line ${first.line} looks like a row of units, but is sent as a record`, 'warning')
    }
    return this.#recordsOf(below)
  }

  #detect(lines: readonly Line[], delimiter: string) {
    let rows = this.#read(lines, delimiter)
    let header = headerOf(rows)
    const above = rows.slice(0, header && rows.indexOf(header))
    const isColumn = above.length > 0 && above.every((row) => row.cells.length === 1 && !isBlankRow(row))
    // A single column of numbers like 1,50 must not be read as a two-column table with a title.
    const isDecimal = delimiter === ',' && isColumn && header?.cells.every((cell) => /^\d+$/.test(cell))
    // If the header has one cell, the table has one column, so parse it again without a delimiter.
    const isSingle = this.#format.delimiter === undefined && header?.cells.length === 1 && above.every(isBlankRow)
    if (isDecimal === true || isSingle) {
      rows = this.#read(lines, NO_DELIMITER)
      header = headerOf(rows)
    }
    if (header === undefined) return { header, rows }
    if (isData(header)) {
      throw new Failure(
        `line ${header.line}: expected column names, but found ${csvRowPreview(header)}; ` +
          "add a header line, or give the header's line number with --header-line",
      )
    }
    checkHeader(
      header,
      rows,
      (row) => delimiter === ',' && /, [^"]/.test(lines.find(({ line }) => line === row.line)!.text),
    )
    return { header, rows }
  }

  #headerAt(line: number, lines: readonly Line[], delimiter: string) {
    const isOneColumn = this.#format.delimiter === undefined && lines[0]?.text.includes(delimiter) === false
    // An odd number of quotes means that a quoted column name continues on the next line.
    const isOpen = (lines[0]?.text.split('"').length ?? 1) % 2 === 0
    const rows = this.#read(lines, isOneColumn && !isOpen ? NO_DELIMITER : delimiter)
    const [header] = rows
    if (header !== undefined && !isBlankRow(header)) return { header, rows }
    throw new Failure(`--header-line: line ${line} is empty or beyond the end of the input`)
  }

  #read(lines: readonly Line[], delimiter: string) {
    this.#rows = new CsvParser(delimiter)
    return lines.flatMap(({ text, line }) => this.#rows.push(text, line) ?? [])
  }

  #keyColumn({ line }: CsvRow): Column | undefined {
    const { keyColumn } = this.#format
    if (keyColumn === undefined) return undefined
    const wanted = keyColumn.trim()
    const exact = this.#columns.find(({ name }) => name === wanted)
    const alike = this.#columns.filter(({ name }) => name.toLowerCase() === wanted.toLowerCase())
    const column = exact ?? (alike.length === 1 ? alike[0] : undefined)
    if (column !== undefined) return column
    const names = this.#columns.map(({ name }) => name).join(', ')
    throw new Failure(`--key-column: there is no column ${keyColumn}; the header in line ${line} has ${names}`)
  }

  #recordsOf(rows: readonly (CsvRow | undefined)[]): readonly ProducerRecord[] {
    const records: ProducerRecord[] = []
    for (const row of rows) {
      if (row === undefined) continue
      if (isBlankRow(row)) {
        if (this.#previous === 'data') this.#previous = 'gap'
        continue
      }
      if (this.#format.lastLine === undefined && this.#shape !== undefined) {
        checkIsDataRow(row, this.#shape, this.#previous === 'gap')
      }
      this.#previous = 'data'
      this.#decimalMarks?.add(row)
      records.push(encodeKeyAndValueFormats(this.#recordOf(row), row.line, this.#format))
    }
    this.#decimalMarks?.check()
    return records
  }

  #recordOf(row: CsvRow): ProducerRecord {
    const { topic, partition, headers, decimalMark } = this.#format
    const stray = row.cells.length <= this.#namedWidth ? undefined : strayOf(row, this.#named)
    if (stray !== undefined) throw unnamed(stray)
    const key = this.#key === undefined ? undefined : unwrapped(row.cells[this.#key.index] ?? '')
    if (this.#key !== undefined && key === '') {
      throw new Failure(`line ${row.line}: the key column ${this.#key.name} is empty`)
    }
    // Build the JSON by hand, because an object would reorder numeric column names to the front.
    let json = ''
    for (const { jsonBefore, index } of this.#columns) {
      const cell = row.cells[index] ?? ''
      json += jsonBefore + JSON.stringify(unwrapped(decimalMark === ',' ? withDecimalPoint(cell) : cell))
    }
    return {
      topic,
      partition,
      key: key === undefined ? null : Buffer.from(key),
      value: Buffer.from(`${json}}`),
      headers,
    }
  }
}

/** Unwraps `="007"`, which stops Excel from reading text as a number. */
function unwrapped(cell: string): string {
  return cell.startsWith('="') ? (/^="([^"]*)"$/.exec(cell)?.[1] ?? cell) : cell
}

// Detecting the delimiter and the header from the first lines

/** Returns whether the first line declares the delimiter, as Excel's `sep=;` does, and the delimiter to use. */
function delimiterOf(
  lines: readonly { readonly text: string }[],
  requested: string | undefined,
): readonly [named: boolean, delimiter: string] {
  const named = SEPARATOR_LINE.exec(lines[0]?.text ?? '')?.[1]
  if (requested !== undefined || named !== undefined) return [named !== undefined, requested ?? named ?? ',']
  const fits = DELIMITERS.map((delimiter) => ({ delimiter, fit: delimiterScore(lines, delimiter) }))
  return [false, fits.reduce((best, candidate) => (candidate.fit > best.fit ? candidate : best)).delimiter]
}

/**
 * Scores a delimiter: the number of lines in rows of the most common width (above one cell), minus the number of other
 * lines.
 */
function delimiterScore(lines: readonly { readonly text: string }[], delimiter: string): number {
  const rows = new CsvParser(delimiter)
  const counts = new Map<number, number>()
  let others = 0
  for (const [i, { text }] of lines.entries()) {
    try {
      const row = rows.push(text, i)
      if (row === undefined) continue
      const { length: width } = row.cells
      const lineCount = i + 1 - row.line
      if (width === 1) others += lineCount
      else counts.set(width, (counts.get(width) ?? 0) + lineCount)
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      // After a quoting error, count all remaining lines against this delimiter.
      others += lines.length - i
      break
    }
  }
  const all = [...counts.values()]
  const most = Math.max(0, ...all)
  return 2 * most - all.reduce((sum, count) => sum + count, others)
}

/**
 * Finds the header: the first row that has a name for every column used by later rows. `checkHeader` then decides
 * whether the rows above it are a title.
 */
function headerOf(rows: readonly CsvRow[]): CsvRow | undefined {
  for (const [i, row] of rows.entries()) {
    if (isBlankRow(row)) continue
    const named = new Set(row.cells.flatMap((cell, index) => (cell === '' ? [] : [index])))
    const below = rows.slice(i + 1)
    const at = below.findIndex((other) => strayOf(other, named) !== undefined)
    const stray = at < 0 ? undefined : strayOf(below[at]!, named)
    if (stray === undefined) return row
    if (named.size > 1 && !below.slice(0, at).some(isBlankRow)) throw unnamed(stray)
  }
  return undefined
}

/** Whether a candidate header looks like data: its first cell is a number, or any cell is a decimal such as 1,50. */
function isData({ cells }: CsvRow): boolean {
  const names = cells.filter((cell) => cell !== '')
  return /^[\d.,+-]+$/.test(names[0] ?? '') || names.some((name) => /^[+-]?\d+[.,]\d+$/.test(name))
}

function columnsOf(header: CsvRow): readonly Column[] {
  const { cells, line } = header
  const columns = cells.flatMap((cell, index) =>
    cell === '' ? [] : [{ name: cell.trim().replaceAll(/\s+/g, ' '), index }],
  )
  const names = new Set<string>()
  for (const { name } of columns) {
    if (names.has(name)) throw new Failure(`line ${line}: two columns are named ${name}`)
    names.add(name)
  }
  return columns.map((column, i) => ({
    ...column,
    jsonBefore: `${i === 0 ? '{' : ','}${JSON.stringify(column.name)}:`,
  }))
}

interface Stray {
  readonly line: number
  readonly column: number
  readonly cell: string
}

/** Returns the row's first non-empty cell that is in a column without a name. */
function strayOf({ cells, line }: CsvRow, named: ReadonlySet<number>): Stray | undefined {
  const index = cells.findIndex((cell, i) => cell !== '' && !named.has(i))
  return index < 0 ? undefined : { line, column: index + 1, cell: cells[index]! }
}

function unnamed({ line, column, cell }: Stray): Failure {
  return new Failure(
    `line ${line}: ${JSON.stringify(cell.slice(0, 20))} is in column ${column}, which has no name in the header; ` +
      `name the column, or quote the value`,
  )
}
