// Reads Iceberg data files as row digests (hashes of each row's columns), for comparing a table with its topic. The
// digests are sorted by partition and offset on disk, so that memory does not grow with the table.

import type { DuckDBConnection } from '@duckdb/node-api'
import type { Disk } from '#foundation/env/disk.ts'
import { quoteIdentifier } from '#side-processes/query/sql-text.ts'
import type { IcebergField, IcebergType } from '../../table/schema.ts'
import { isRecordSource, parseOrigin } from '../columns/column-origin.ts'
import type { WrittenFields } from '../columns/written-fields.ts'
import type { RowDigest } from '../converter.ts'
import { alignFieldNames } from '../parquet/field-names.ts'
import { dayOfMicroseconds } from '../rows/days.ts'
import { DUCKDB_MEMORY_LIMIT } from './database.ts'
import { columnAlias, parquetSource } from './parquet.ts'

/** Beyond this, the digests that are waiting and the sort spill to disk. */
const SORT_MEMORY = '128MiB'

type DigestRow = [
  number | null,
  bigint | null,
  bigint | null,
  bigint,
  bigint,
  bigint | null,
  number | null,
  boolean,
  bigint,
  string,
]

/**
 * Digests the values' text, because DuckDB's `hash` is the same for values that SQL takes as equal, such as 0 and -0.
 */
const digestOf = (fields: readonly IcebergField[]): string =>
  `md5_number_lower([${fields.map((field) => `${columnAlias(field)}::VARCHAR`).join()}]::VARCHAR)`

/** Returns an expression for each scalar field. Inside a list, it is null if the field is null in all elements. */
function scalarDigests(value: string, type: IcebergType, depth: number): string[] {
  if (typeof type === 'string') return [`CASE WHEN ${value} IS NOT NULL THEN hash(${value}) >> 32 END`]
  if (type.type === 'map') return []
  if (type.type === 'struct') {
    return type.fields.flatMap((field) => scalarDigests(`(${value}).${quoteIdentifier(field.name)}`, field.type, depth))
  }
  return scalarDigests(`e${depth}`, type.element, depth + 1).map(
    (digest) => `list_sum(list_transform(${value}, lambda e${depth}, i${depth}: (${digest}) * i${depth}))`,
  )
}

export class DigestTable {
  readonly #connection: DuckDBConnection
  readonly #fields: readonly IcebergField[]
  readonly #select: string
  #isEmpty = true

  constructor(connection: DuckDBConnection, { kafka, value: valueFields }: WrittenFields) {
    this.#connection = connection
    this.#fields = [...kafka, ...valueFields]
    const column = (name: string): IcebergField => kafka.find((field) => field.name === `_kafka_${name}`)!
    const alias = (name: string): string => columnAlias(column(name))
    const scalars = valueFields.flatMap((field) => scalarDigests(columnAlias(field), field.type, 0))
    this.#select = [
      `${alias('partition')} AS part`,
      `${alias('offset')} AS position`,
      `epoch_us(${alias('timestamp')})`,
      digestOf([column('key')]),
      digestOf([column('headers')]),
      `md5_number_lower(${alias('value')})`,
      alias('schema_id'),
      `${alias('error')} IS NOT NULL`,
      // Older rows lack the key's fields and the schema's name, so those are only among the scalars.
      digestOf(valueFields.filter(({ doc }) => !isRecordSource(parseOrigin(doc)?.source))),
      `concat_ws(',', ${["''", ...scalars.map((digest) => `coalesce((${digest})::VARCHAR, '')`)].join()})`,
    ].join()
  }

  async add(disk: Disk, path: string): Promise<void> {
    await alignFieldNames(disk, [path], { fields: this.#fields, isExhaustive: false })
    // DuckDB 2.0 fails internally if it reads only some fields of a struct that the file lacks.
    await this.#connection.run("SET disabled_optimizers = 'unused_columns'")
    const into = this.#isEmpty ? 'CREATE TABLE digests AS' : 'INSERT INTO digests'
    await this.#connection.run(`${into} SELECT ${this.#select} FROM ${parquetSource([path], this.#fields)}`)
    this.#isEmpty = false
    // Lowering the limit evicts the digests. It can't stay low, because a file may hold a very large record.
    await this.#connection.run(`SET memory_limit = '${SORT_MEMORY}'; SET memory_limit = '${DUCKDB_MEMORY_LIMIT}'`)
  }

  async *sorted(): AsyncIterable<readonly RowDigest[]> {
    await this.#connection.run(`SET memory_limit = '${SORT_MEMORY}'`)
    const count = (await this.#connection.runAndReadAll('SELECT count(*) FROM digests')).value(0, 0) as bigint
    let left = Number(count)
    for await (const chunk of await this.#connection.stream(
      'FROM digests ORDER BY part NULLS FIRST, position NULLS FIRST',
    )) {
      left -= chunk.rowCount
      yield (chunk.getRows() as DigestRow[]).map(rowDigestOf)
    }
    // DuckDB ends a failed stream without an error, so only the row count shows the failure.
    if (left !== 0) throw new Error(`Sorting the table's rows failed with ${left} rows left. Is the scratch disk full?`)
  }
}

/** Only a row that somebody else inserted can lack a partition or an offset. */
function rowDigestOf([
  partition,
  offset,
  timestamp,
  key,
  headers,
  value,
  schemaId,
  hasError,
  fields,
  scalars,
]: DigestRow): RowDigest {
  return {
    partition: partition ?? -1,
    offset: Number(offset ?? -1),
    day: timestamp === null ? null : dayOfMicroseconds(timestamp),
    timestamp: String(timestamp),
    key: String(key),
    headers: String(headers),
    value: value === null ? null : String(value),
    schemaId,
    hasError,
    fields: String(fields),
    scalars,
  }
}
