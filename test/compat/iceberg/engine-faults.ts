// The engines' own faults, which the comparisons leave out. Those of PyIceberg, DuckDB and Daft also show on a table that PyIceberg has
// written. docs/reference/sql-columns.md warns of each. Spark and Polars are compared without exceptions.

import type { EngineName } from '../../../harness/iceberg/engine.ts'
import { type Cell, type Filter, positionOf, type Row } from '../../../harness/iceberg/rows.ts'

const CONTAINERS_OF_STRUCTS = new Set(['records', 'map_of_records', 'points', 'by_name', 'an_array', 'items'])

const membersOf = (cell: Cell | undefined): [string, Cell][] | undefined =>
  typeof cell === 'object' && cell !== null ? Object.entries(cell) : undefined
const isEmpty = (cell: Cell): boolean => membersOf(cell)?.every(([, member]) => isEmpty(member)) === true

/** Where a null is expected, replaces an empty list, map or struct by null. */
function withNullsOf(actual: Cell, expected: Cell | undefined): Cell {
  if ((expected ?? null) === null && isEmpty(actual)) return null
  const others = new Map(membersOf(expected))
  const members = membersOf(actual)?.map(([name, member]) => [name, withNullsOf(member, others.get(name))] as const)
  if (members === undefined) return actual
  if (Array.isArray(actual)) return members.map(([, member]) => member)
  return Object.fromEntries(members.filter(([name, member]) => member !== null || others.has(name)))
}

/** PyIceberg returns a null list or map of structs as an empty one. ClickHouse's types have no null list, map or struct at all. */
export function withoutFalseEmpties(engine: EngineName, actual: readonly Row[], expected: readonly Row[]): Row[] {
  const byPosition = new Map(expected.map((row) => [positionOf(row), row]))
  if (engine === 'ClickHouse') return actual.map((row) => withNullsOf(row, byPosition.get(positionOf(row))) as Row)
  return actual.map((row) => {
    const isFalse = (name: string): boolean =>
      engine === 'PyIceberg' &&
      CONTAINERS_OF_STRUCTS.has(name) &&
      Object.keys(row[name]!).length === 0 &&
      byPosition.get(positionOf(row))?.[name] === undefined
    return Object.fromEntries(Object.entries(row).filter(([name]) => !isFalse(name)))
  })
}

const ADDED_NESTED_FIELDS = new Set(['nested.note', 'nested.note_v1', 'nested.note_v2', 'nested.zip'])

/** Daft and ClickHouse fail on a filter for a nested field while a file lacks that field. */
export const failsOnOlderStructs = (engine: EngineName, { column }: Filter): boolean =>
  (engine === 'Daft' || engine === 'ClickHouse') && ADDED_NESTED_FIELDS.has(column.join('.'))

/** DuckDB and ClickHouse look for a time before 1970 in the wrong day's partition, and ClickHouse also for one in the year 9999. */
export function prunesWrongDay(engine: EngineName, { column, value }: Filter): boolean {
  if (column.join() !== '_kafka_timestamp' || typeof value !== 'string') return false
  if (engine === 'ClickHouse') return value.startsWith('instant:-') || value === 'instant:253402000000000000'
  return engine === 'DuckDB' && value === 'instant:-2000'
}

/**
 * Whether the engine mishandles the filter while files from before a widening exist. It casts the value to the file's narrower type:
 * a double is rounded to a float, and a large decimal makes PyIceberg fail.
 */
export function failsOnNarrowerFiles(engine: EngineName, { column, value }: Filter): boolean {
  if (column.join() === 'ratio' && value === 'float:0.1') return engine === 'PyIceberg' || engine === 'DuckDB'
  return engine === 'PyIceberg' && column.join() === 'price' && value === 'decimal:1234567890123456789012345.67'
}
