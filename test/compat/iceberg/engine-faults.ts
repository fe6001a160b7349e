// The engines' own faults, which the comparisons leave out. Each also shows on a table that PyIceberg has written, and
// docs/reference/iceberg-columns.md warns of it. Spark is compared without exceptions.

import type { EngineName } from '../../../harness/iceberg/engine.ts'
import { type Filter, positionOf, type Row } from '../../../harness/iceberg/rows.ts'

const CONTAINERS_OF_STRUCTS = new Set(['records', 'map_of_records', 'points', 'by_name', 'an_array', 'items'])

/** PyIceberg returns a null list or map of structs as an empty one. */
export function withoutFalseEmpties(engine: EngineName, actual: readonly Row[], expected: readonly Row[]): Row[] {
  const byPosition = new Map(expected.map((row) => [positionOf(row), row]))
  return actual.map((row) => {
    const isFalse = (name: string): boolean =>
      engine === 'PyIceberg' &&
      CONTAINERS_OF_STRUCTS.has(name) &&
      Object.keys(row[name]!).length === 0 &&
      byPosition.get(positionOf(row))?.[name] === undefined
    return Object.fromEntries(Object.entries(row).filter(([name]) => !isFalse(name)))
  })
}

/** DuckDB looks for a time before 1970 in the following day's partition. */
export const prunesWrongDay = (engine: EngineName, { column, operator, value }: Filter): boolean =>
  engine === 'DuckDB' && column.join() === '_kafka_timestamp' && operator === '=' && value === 'instant:-2000'

/**
 * Whether the engine mishandles the filter while files from before a widening exist. It casts the value to the file's narrower type:
 * a double is rounded to a float, and a large decimal makes PyIceberg fail.
 */
export function failsOnNarrowerFiles(engine: EngineName, { column, value }: Filter): boolean {
  if (column.join() === 'ratio' && value === 'float:0.1') return engine !== 'Spark'
  return engine === 'PyIceberg' && column.join() === 'price' && value === 'decimal:1234567890123456789012345.67'
}
