// Chooses the name of a new Iceberg column. The name must differ from its siblings' and from the query engines'
// metadata columns, ignoring case. A column's `source` is the name of the record field that it holds. Chronik stores
// that name in the column's `doc`, from which `parseOrigin` reads it. A *record source* stands for something other than
// a field of the value: the key's fields, or the name of the value's schema.

import type { Column } from '#side-processes/query/columns/types.ts'
import type { IcebergField } from '../../table/schema.ts'
import { isKafkaColumn } from '../base-schema.ts'
import { isRecordSource, parseOrigin } from './column-origin.ts'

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

const withoutPunctuation = (source: string): string => source.replace(/[^\p{L}\p{M}\p{N}_]/gu, '_')

export interface NameContext {
  /** The names of the struct's columns. */
  readonly taken: readonly string[]
  /** The fields of the source's struct, which keep their own names where they can. */
  readonly siblings: readonly Column[]
  /** Counts from 1 among the columns of a field that has several. */
  readonly version: number | undefined
  readonly isTopLevel: boolean
}

/**
 * Dots are replaced like all punctuation, because Iceberg cannot tell a column `a.b` from the field `b` of a struct
 * `a`.
 */
export function newColumnName(field: Column, { taken, siblings, version, isTopLevel }: NameContext): string {
  if (isRecordSource(field.source) && !taken.some((name) => foldCase(name) === field.name)) return field.name
  const plain = withoutPunctuation(field.source)
  const base = version === undefined ? plain : `${plain}_v${version}`
  // Of fields whose names differ only in case, `chronik sql` leaves one without a suffix. The same field keeps its name
  // here.
  const rivals = siblings.filter((other) => other !== field && other.name === other.source).map(({ name }) => name)
  const used = new Set([...taken, ...rivals, '', FIELD_ID_KEY].map(foldCase))
  const isReserved = isTopLevel && (RESERVED_AT_TOP_LEVEL.has(foldCase(base)) || foldCase(base).startsWith('_kafka_'))
  let name = isReserved ? `${base}_1` : base
  for (let suffix = 1; used.has(foldCase(name)); suffix++) name = `${base}_${suffix}`
  return name
}

/** Whether the column still has a name that Chronik may have given it. */
function hasChosenName(column: IcebergField): boolean {
  const source = parseOrigin(column.doc)?.source
  if (source === undefined) return isKafkaColumn(column)
  if (isRecordSource(source)) return column.name.startsWith('_kafka_')
  const plain = withoutPunctuation(source)
  return column.name.startsWith(plain) && /^(_v\d+)?(_\d+)?$/.test(column.name.slice(plain.length))
}

/** Whether a query would take the column for the only one of its field. A name that the owner chose does not count. */
export function lacksVersion(column: IcebergField): boolean {
  const plain = withoutPunctuation(parseOrigin(column.doc)!.source)
  return hasChosenName(column) && !column.name.startsWith(`${plain}_v`)
}

/**
 * If the column has a suffix because the table's owner has given its name to one of its `siblings`, returns that one.
 */
export function shadowingColumnOf(column: IcebergField, siblings: readonly IcebergField[]): IcebergField | undefined {
  const wanted = /^(.*)_\d+$/.exec(column.name)?.[1]
  const source = parseOrigin(column.doc)?.source
  if (source === undefined || wanted !== withoutPunctuation(source)) return undefined
  return siblings.find((other) => foldCase(other.name) === foldCase(wanted) && !hasChosenName(other))
}
