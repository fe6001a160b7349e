// Splits scattered rows into one Iceberg data file for each day. Scattered rows span many days, as in a backfill, and
// have been collected in temporary files so that each day gets one file instead of many small ones.

import { writtenFields } from '../columns/written-fields.ts'
import type { ScratchFile, SplitRequest } from '../converter.ts'
import { alignFieldNames } from '../parquet/field-names.ts'
import { recordCountsOf } from '../rows/scattered-rows.ts'
import type { FileJob } from './file-job.ts'
import { columnAlias, parquetSource } from './parquet.ts'

export async function splitFiles(job: FileJob, { schema, files }: SplitRequest): Promise<ScratchFile[]> {
  const { kafka, value } = writtenFields(schema)
  const fields = [...kafka, ...value]
  const timestamp = columnAlias(kafka.find(({ name }) => name === '_kafka_timestamp')!)
  const inputs: string[] = []
  for (const { body } of files) inputs.push(await job.download(body))
  await alignFieldNames(job.scratch.disk, inputs, { fields, isExhaustive: true })
  // DuckDB's own partitioned COPY keeps buffers for all days at once. In a sorted table, each day's rows lie together.
  await job.connection.run(
    `CREATE TABLE scattered AS SELECT *, ${timestamp}::TIMESTAMP::DATE - DATE '1970-01-01' AS day
     FROM ${parquetSource(inputs, fields)} ORDER BY day`,
  )
  const days = Array.from(recordCountsOf(files), ([day, recordCount]) => ({
    day,
    recordCount,
    from: `scattered WHERE day ${day === null ? 'IS NULL' : `= ${day}`}`,
  }))
  return job.write(fields, days)
}
