// Rewrites data files as one, and proves that the result has the same rows.

import type { DuckDBConnection } from '@duckdb/node-api'
import type { IcebergField } from '../../table/schema.ts'
import { checkFieldIds, columnAlias, parquetSource, writeParquet } from './parquet.ts'

export interface MergeJob {
  readonly fields: readonly IcebergField[]
  readonly inputs: readonly string[]
  readonly output: string
}

export async function mergeParquet(connection: DuckDBConnection, { fields, inputs, output }: MergeJob): Promise<void> {
  await checkFieldIds(connection, inputs, { fields, isExhaustive: true })
  await writeParquet(connection, { from: parquetSource(inputs, fields), fields, path: output })
  await checkMerged(connection, { fields, inputs, output })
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
