// Proves that a merged file has the rows of its inputs.

import type { DuckDBConnection } from '@duckdb/node-api'
import type { IcebergField } from '../../table/schema.ts'
import { columnAlias, parquetSource } from './parquet.ts'

export interface MergeJob {
  readonly fields: readonly IcebergField[]
  readonly inputs: readonly string[]
  readonly output: string
}

/** Throws unless the output has the rows of the inputs. */
export async function checkMerged(connection: DuckDBConnection, { fields, inputs, output }: MergeJob): Promise<void> {
  const before = await checksumOf(connection, inputs, fields)
  const after = await checksumOf(connection, [output], fields)
  if (before !== after) throw new Error(`The merged file has ${after}, but its inputs have ${before}.`)
}

/** The sum does not depend on the order of the rows. Unlike XOR, it notices a row that occurs twice. */
async function checksumOf(
  connection: DuckDBConnection,
  paths: readonly string[],
  fields: readonly IcebergField[],
): Promise<string> {
  // DuckDB gives a null the same hash as an empty list, and as a struct of nulls.
  const nested = fields.filter(({ type }) => typeof type !== 'string').map((field) => `${columnAlias(field)} IS NULL`)
  const result = await connection.runAndReadAll(
    `SELECT count(*), sum(hash(${[...fields.map(columnAlias), ...nested].join()})) FROM ${parquetSource(paths, fields)}`,
  )
  const [count, sum] = result.getRows()[0] as [bigint, bigint]
  return `${count} rows with the checksum ${sum}`
}
