// Merges Iceberg data files into one, and checks by row count and checksum that the result has the same rows.

import type { DuckDBConnection } from '@duckdb/node-api'
import { assert } from '#foundation/base/assert.ts'
import type { IcebergField } from '../../table/schema.ts'
import { writtenFields } from '../columns/written-fields.ts'
import type { MergeRequest, ScratchFile } from '../converter.ts'
import { alignFieldNames } from '../parquet/field-names.ts'
import type { FileJob } from './file-job.ts'
import { columnAlias, parquetSource } from './parquet.ts'

export interface MergeJob {
  readonly fields: readonly IcebergField[]
  readonly inputs: readonly string[]
  readonly output: string
}

export async function mergeFiles(
  job: FileJob,
  { schema, files, day, recordCount }: MergeRequest,
): Promise<ScratchFile> {
  assert(files.length > 0, 'a merge has inputs')
  const { kafka, value } = writtenFields(schema)
  const fields = [...kafka, ...value]
  const inputs: string[] = []
  for (const file of files) inputs.push(await job.download(file))
  await alignFieldNames(job.scratch.disk, inputs, { fields, isExhaustive: true })
  const [file] = await job.write(fields, [{ from: parquetSource(inputs, fields), day, recordCount }])
  await checkMerged(job.connection, { fields, inputs, output: file!.path })
  return file!
}

/** Throws unless the output has the rows of the inputs. */
export async function checkMerged(connection: DuckDBConnection, { fields, inputs, output }: MergeJob): Promise<void> {
  const before = await rowChecksumOf(connection, parquetSource(inputs, fields), fields)
  const after = await rowChecksumOf(connection, parquetSource([output], fields), fields)
  if (before !== after) throw new Error(`The merged file has ${after}, but its inputs have ${before}.`)
}

/** The sum does not depend on the order of the rows. Unlike XOR, it notices a row that occurs twice. */
export async function rowChecksumOf(
  connection: DuckDBConnection,
  from: string,
  fields: readonly IcebergField[],
): Promise<string> {
  // DuckDB gives a null the same hash as an empty list, and as a struct of nulls.
  const nested = fields.filter(({ type }) => typeof type !== 'string').map((field) => `${columnAlias(field)} IS NULL`)
  const result = await connection.runAndReadAll(
    `SELECT count(*), sum(hash(${[...fields.map(columnAlias), ...nested].join()})) FROM ${from}`,
  )
  const [count, sum] = result.getRows()[0] as [bigint, bigint]
  return `${count} rows with the checksum ${sum}`
}
