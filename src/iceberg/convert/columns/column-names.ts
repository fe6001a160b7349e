// Chooses a new column's name, which every engine must be able to tell from its siblings and from its own columns.

import type { Column } from '../../../query/columns/types.ts'
import { isRecordSource } from './column-origin.ts'

/** Iceberg's and Spark's metadata columns. Spark refuses every query on a table that has one of these names. */
const RESERVED_AT_TOP_LEVEL: ReadonlySet<string> = new Set([
  '_change_ordinal',
  '_change_type',
  '_commit_snapshot_id',
  '_deleted',
  '_file',
  '_last_updated_sequence_number',
  '_metadata',
  '_partition',
  '_pos',
  '_row_id',
  '_spec_id',
])
/** It has a meaning in DuckDB's FIELD_IDS option. */
const FIELD_ID_KEY = '__duckdb_field_id'

/** Some letters, such as ß and ς, equal others only in upper case. */
const foldCase = (name: string): string => name.toUpperCase().toLowerCase()

export interface NameContext {
  /** The names of the struct's columns. */
  readonly taken: readonly string[]
  /** The fields of the source's struct, which keep their own names where they can. */
  readonly siblings: readonly Column[]
  /** The number of columns that hold earlier types of this field. */
  readonly predecessors: number
  readonly isTopLevel: boolean
}

/** Dots are replaced like all punctuation, because Iceberg cannot tell a column `a.b` from the field `b` of a struct `a`. */
export function newColumnName(field: Column, { taken, siblings, predecessors, isTopLevel }: NameContext): string {
  if (isRecordSource(field.source) && !taken.some((name) => foldCase(name) === field.name)) return field.name
  const plain = field.source.replace(/[^\p{L}\p{M}\p{N}_]/gu, '_')
  const base = predecessors > 0 ? `${plain}_v${predecessors + 1}` : plain
  // Of names that differ only in case, SQL has left one unchanged. That one wins here too.
  const rivals = siblings.filter((other) => other !== field && other.name === other.source).map(({ name }) => name)
  const used = new Set([...taken, ...rivals, '', FIELD_ID_KEY].map(foldCase))
  const isReserved = isTopLevel && (RESERVED_AT_TOP_LEVEL.has(foldCase(base)) || foldCase(base).startsWith('_kafka_'))
  let name = isReserved ? `${base}_1` : base
  for (let suffix = 1; used.has(foldCase(name)); suffix++) name = `${base}_${suffix}`
  return name
}
