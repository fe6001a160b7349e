// The SQL that writes, reads and describes Parquet files with Iceberg's field ids.

import type { DuckDBConnection } from '@duckdb/node-api'
import { quoteIdentifier, quoteString } from '#side-processes/query/sql-text.ts'
import { typeText } from '#side-processes/query/columns/types.ts'
import type { IcebergField, IcebergType } from '../../table/schema.ts'
import { storedTypeOf } from '../columns/iceberg-types.ts'
import type { ColumnStats } from '../converter.ts'

/** Uncompressed. A reader or writer holds about one row group in memory. */
const ROW_GROUP_BYTES = 32 * 1024 * 1024
/** As in Iceberg's default, which keeps manifests small. */
const STATS_COLUMNS_MAX = 100

const AS_INTEGER: ReadonlyMap<IcebergType, (value: string) => string> = new Map([
  ['int', (value: string) => `${value}::BIGINT`],
  ['long', (value: string) => value],
  ['date', (value: string) => `${value} - DATE '1970-01-01'`],
  ['timestamp', (value: string) => `epoch_us(${value})`],
  ['timestamptz', (value: string) => `epoch_us(${value})`],
] as const)

/** The name of a top-level column in queries, so that no field's name can collide with one of DuckDB's. */
export const columnAlias = ({ id }: IcebergField): string => `c${id}`

/** `from` is an SQL table expression whose columns are named by `columnAlias`. */
export async function writeParquet(
  connection: DuckDBConnection,
  { from, fields, path }: { readonly from: string; readonly fields: readonly IcebergField[]; readonly path: string },
): Promise<void> {
  const columns = fields.map((field) => `${columnAlias(field)} AS ${quoteIdentifier(field.name)}`)
  const options = [
    'FORMAT parquet',
    'COMPRESSION zstd',
    'COMPRESSION_LEVEL 1',
    `ROW_GROUP_SIZE_BYTES ${ROW_GROUP_BYTES}`,
    // DuckDB 1.5 misreads the Bloom filter of a binary column, so `WHERE _kafka_key = …` would silently miss rows.
    'WRITE_BLOOM_FILTER false',
    `FIELD_IDS {${fieldIdEntries(fields).join()}}`,
  ]
  await connection.run(`COPY (SELECT ${columns.join()} FROM ${from}) TO ${quoteString(path)} (${options.join()})`)
}

/** A list's element and a map's key and value count as fields. */
export function parquetChildrenOf(type: IcebergType): readonly Omit<IcebergField, 'required'>[] {
  if (typeof type === 'string') return []
  if (type.type === 'struct') return type.fields
  if (type.type === 'list') return [{ id: type['element-id'], name: 'element', type: type.element }]
  return [
    { id: type['key-id'], name: 'key', type: type.key },
    { id: type['value-id'], name: 'value', type: type.value },
  ]
}

function fieldIdEntries(fields: readonly Omit<IcebergField, 'required'>[]): string[] {
  return fields.map(({ id, name, type }) => {
    const entries = [`__duckdb_field_id: ${id}`, ...fieldIdEntries(parquetChildrenOf(type))]
    return `${quoteString(name)}: ${entries.length === 1 ? id : `{${entries.join()}}`}`
  })
}

function sqlTypeOf(type: IcebergType): string {
  if (typeof type === 'string') return typeText(storedTypeOf(type))
  if (type.type === 'list') return `${sqlTypeOf(type.element)}[]`
  if (type.type === 'map') return `MAP(VARCHAR, ${sqlTypeOf(type.value)})`
  return `STRUCT(${type.fields.map((field) => `${quoteIdentifier(field.name)} ${sqlTypeOf(field.type)}`).join()})`
}

/**
 * Returns a table expression with the fields under their aliases. It matches by id, widens, and has nulls for what a
 * file lacks. A file of an earlier schema needs `alignFieldNames` first.
 */
export function parquetSource(paths: readonly string[], fields: readonly IcebergField[]): string {
  const schema = fields.map(
    (field) =>
      `${field.id}: {name: '${columnAlias(field)}', type: ${quoteString(sqlTypeOf(field.type))}, default_value: NULL}`,
  )
  return `read_parquet([${paths.map(quoteString).join()}], schema = MAP {${schema.join()}}, hive_partitioning = false)`
}

export interface ParquetDescription {
  readonly recordCount: number
  readonly columns: readonly ColumnStats[]
}

/**
 * Reads the counts and bounds back from the files, so that they describe what they really hold. An empty file has no
 * entry.
 */
export async function describeParquet(
  connection: DuckDBConnection,
  paths: readonly string[],
  fields: readonly IcebergField[],
): Promise<Map<string, ParquetDescription>> {
  const described = fields.filter(({ type }) => AS_INTEGER.has(type)).slice(0, STATS_COLUMNS_MAX)
  const aggregates = described.flatMap((field) => {
    const [column, asInteger] = [columnAlias(field), AS_INTEGER.get(field.type)!]
    return [`count(${column})`, asInteger(`min(${column})`), asInteger(`max(${column})`)]
  })
  const result = await connection.runAndReadAll(
    `SELECT file_index, count(*), ${aggregates.join()} FROM ${parquetSource(paths, described)} GROUP BY file_index`,
  )
  return new Map(
    (result.getRows() as bigint[][]).map(([index, count, ...cells]) => {
      const columns = described.map(({ id: fieldId }, i): ColumnStats => {
        const [values, lower, upper] = cells.slice(3 * i, 3 * i + 3) as [bigint, bigint, bigint]
        const nullCount = Number(count! - values)
        return values === 0n ? { fieldId, nullCount } : { fieldId, nullCount, lower, upper }
      })
      return [paths[Number(index)]!, { recordCount: Number(count), columns }]
    }),
  )
}
