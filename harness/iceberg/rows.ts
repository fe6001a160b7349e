// Compares the rows that an engine returns with those that a producer reported, and derives filters from the latter.

import { isDeepStrictEqual } from 'node:util'

/**
 * A value as `cells.py` spells it: a scalar is `kind:text`, such as `int:1`, and a struct omits its null fields. An expected value may
 * also be `json:text`, for any text with the same JSON, or `like:pattern`, for text that matches.
 */
export type Cell = null | boolean | string | readonly Cell[] | Row
export interface Row {
  readonly [name: string]: Cell
}

export interface Filter {
  /** The path to a field, through structs. */
  readonly column: readonly string[]
  readonly operator: '=' | '<' | '>=' | 'IS NULL'
  readonly value?: string | boolean
}

const isStruct = (cell: Cell | undefined): cell is Row =>
  typeof cell === 'object' && cell !== null && !Array.isArray(cell)
const textOf = (cell: string): string => cell.slice(cell.indexOf(':') + 1)

export const partitionOf = (row: Row): number => Number(textOf(row['_kafka_partition'] as string))
export const offsetOf = (row: Row): number => Number(textOf(row['_kafka_offset'] as string))
export const positionOf = (row: Row): string => `${partitionOf(row)}@${offsetOf(row)}`

/** Describes each row that is missing, duplicated or unexpected, and each value that differs. */
export function differencesOfRows(actual: readonly Row[], expected: readonly Row[]): string[] {
  const byPosition = Map.groupBy(actual, positionOf)
  const differences = expected.flatMap((row) => {
    const position = positionOf(row)
    const found = byPosition.get(position) ?? []
    byPosition.delete(position)
    if (found.length === 1) return differencesOfCells(found[0], row, position)
    return [`${position} has ${found.length} rows`]
  })
  return [...differences, ...[...byPosition.keys()].map((position) => `${position} is no committed record`)]
}

function differencesOfCells(actual: Cell | undefined, expected: Cell | undefined, where: string): string[] {
  if (isStruct(actual) && isStruct(expected)) {
    const names = Object.keys({ ...expected, ...actual })
    return names.flatMap((name) => differencesOfCells(actual[name], expected[name], `${where}.${name}`))
  }
  if (Array.isArray(actual) && Array.isArray(expected) && actual.length === expected.length) {
    return expected.flatMap((item: Cell, i) => differencesOfCells(actual[i] as Cell, item, `${where}[${i}]`))
  }
  const show = (cell: Cell | undefined): string => JSON.stringify(cell ?? null).slice(0, 300)
  return isSameScalar(actual, expected) ? [] : [`${where} is ${show(actual)}, not ${show(expected)}`]
}

function isSameScalar(actual: Cell | undefined, expected: Cell | undefined): boolean {
  if (typeof actual === 'string' && actual.startsWith('text:') && typeof expected === 'string') {
    if (expected.startsWith('like:')) return new RegExp(textOf(expected)).test(textOf(actual))
    if (expected.startsWith('json:')) return isDeepStrictEqual(parseExactly(actual), parseExactly(expected))
  }
  return actual === expected
}

/** Keeps all digits of large integers. */
function parseExactly(cell: string): unknown {
  const revive = (_: string, value: unknown, context?: { source?: string }): unknown =>
    typeof value === 'number' && /^-?\d{16,}$/.test(context?.source ?? '') ? BigInt(context!.source!) : value
  return JSON.parse(textOf(cell), revive)
}

const cellAt = (row: Row, column: readonly string[]): Cell | undefined =>
  column.reduce<Cell | undefined>((cell, name) => (isStruct(cell) ? cell[name] : undefined), row)

/** A key that orders the values of one column, or undefined for a value that filters do not use. */
function sortKeyOf(cell: Cell | undefined): bigint | number | string | undefined {
  if (typeof cell === 'boolean') return Number(cell)
  if (typeof cell !== 'string') return undefined
  if (/^(int|date|instant|local):/.test(cell)) return BigInt(textOf(cell))
  if (/^(text|bytes):/.test(cell)) return textOf(cell)
  // Engines disagree on how NaN and the two zeros compare.
  const number = /^(float|decimal):/.test(cell) ? Number(textOf(cell)) : 0
  return Number.isFinite(number) && number !== 0 ? number : undefined
}

/** `read.py` can't spell a time after the year 9999. */
const hasLiteral = (cell: Cell | undefined): boolean =>
  sortKeyOf(cell) !== undefined &&
  !(typeof cell === 'string' && cell.startsWith('instant:') && Number(textOf(cell)) / 1000 >= Date.UTC(10_000, 0))

function scalarColumnsOf(row: Row, parent: readonly string[] = []): (readonly string[])[] {
  return Object.entries(row).flatMap(([name, cell]) => {
    if (name.startsWith('key:')) return [] // an entry of a map
    if (isStruct(cell)) return scalarColumnsOf(cell, [...parent, name])
    return hasLiteral(cell) ? [[...parent, name]] : []
  })
}

/**
 * The filters that wrong statistics would answer wrongly: each scalar column's lowest value, highest value and nulls. Ranges of
 * the records' timestamps test the pruning of partitions.
 */
export function filtersFor(rows: readonly Row[]): Filter[] {
  const columns = new Map(rows.flatMap((row) => scalarColumnsOf(row)).map((column) => [column.join('\n'), column]))
  return [...columns.values()].flatMap((column): Filter[] => {
    const cells = rows.map((row) => cellAt(row, column)).filter(hasLiteral)
    const values = [...new Set(cells as (string | boolean)[])].sort((a, b) => (sortKeyOf(a)! < sortKeyOf(b)! ? -1 : 1))
    const extremes = [...new Set([values[0]!, values.at(-1)!])]
    const cuts =
      column[0] === '_kafka_timestamp' ? [values[1], values.at(-2)].filter((value) => value !== undefined) : []
    return [
      ...extremes.map((value): Filter => ({ column, operator: '=', value })),
      ...cuts.flatMap((value) => (['<', '>='] as const).map((operator) => ({ column, operator, value }))),
      { column, operator: 'IS NULL' },
    ]
  })
}

export function isSelected(row: Row, { column, operator, value }: Filter): boolean {
  const cell = cellAt(row, column) ?? null
  if (operator === 'IS NULL') return cell === null
  if (operator === '=') return cell === value
  return cell !== null && sortKeyOf(cell)! < sortKeyOf(value)! === (operator === '<')
}
