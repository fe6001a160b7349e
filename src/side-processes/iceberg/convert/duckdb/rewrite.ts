// Rewrites one Iceberg data file with DuckDB, in one of three ways: it erases the rows of some keys, removes or moves
// the rows at some offsets, or decodes the raw values in `_kafka_value` again. A checksum then verifies the new file. A
// moved row is kept under the negative partition `-(movedBy + partition)`, because the topic has lost its record.

import type { DuckDBBlobValue, DuckDBListValue, DuckDBStructValue, DuckDBValue } from '@duckdb/node-api'
import { quoteIdentifier } from '#side-processes/query/sql-text.ts'
import type { IcebergField, IcebergSchema, IcebergType } from '../../table/schema.ts'
import { KEY_FIELDS_SOURCE, parseOrigin } from '../columns/column-origin.ts'
import { writtenFields } from '../columns/written-fields.ts'
import { convertAgain, type StoredRecord } from '../convert-again.ts'
import {
  CONVERT_BYTES_TARGET,
  type Converter,
  type RewriteRequest,
  type Rewritten,
  type RowChange,
} from '../converter.ts'
import { isConformingParquet } from '../parquet/conform.ts'
import { alignFieldNames } from '../parquet/field-names.ts'
import { Remarks } from '../remarks.ts'
import { isDayOutOfRange } from '../rows/days.ts'
import type { FileJob } from './file-job.ts'
import { rowChecksumOf } from './merge.ts'
import { columnAlias, parquetSource } from './parquet.ts'

/** The part of `_kafka_error` that is about the record's timestamp (`row-chunk.ts`). */
const TIMESTAMP_ERROR = String.raw`^(the timestamp -?\d+ does not fit _kafka_timestamp)(?:; )?`
/** The errors of rows whose value must not be decoded (`batch-records.ts`). */
const FAULT = '^(the batch with the offsets|the record has more than) '
/** What a record takes on the heap apart from its bytes. */
const RECORD_BYTES = 300

/** A table's columns in queries. */
function columnsOf(schema: IcebergSchema) {
  const { kafka, value } = writtenFields(schema)
  const field = (name: string): IcebergField => kafka.find((column) => column.name === `_kafka_${name}`)!
  return { fields: [...kafka, ...value], decoded: value, field, alias: (name: string) => columnAlias(field(name)) }
}

type Input = RewriteRequest & { readonly path: string }

export async function rewriteFile(job: FileJob, request: RewriteRequest, converter: Converter): Promise<Rewritten> {
  const input = { ...request, path: await job.download(request.file) }
  await alignFieldNames(job.scratch.disk, [input.path], {
    fields: columnsOf(request.schema).fields,
    isExhaustive: true,
  })
  const { change } = request
  if (change.kind === 'offsets') return changeOffsets(job, input, change)
  return change.kind === 'erase' ? erase(job, input, change.keys) : decode(job, input, { ...change, converter })
}

async function erase(
  job: FileJob,
  { path, schema, day, recordCount }: Input,
  keys: ReadonlySet<string>,
): Promise<Rewritten> {
  const { connection } = job
  const { fields, alias } = columnsOf(schema)
  await connection.run("CREATE TABLE erased AS SELECT unhex(unnest(string_split($1, ','))) AS key", [[...keys].join()])
  const rows = (join: string): string =>
    `${parquetSource([path], fields)} ${join} JOIN erased ON ${alias('key')} = erased.key`
  const found = await connection.runAndReadAll(
    `SELECT ${alias('partition')}, ${alias('offset')}, lower(hex(${alias('key')})), ${alias('error')} IS NOT NULL FROM ${rows('SEMI')}`,
  )
  const cells = found.getRows() as [number, bigint, string, boolean][]
  const result = {
    schema,
    remarks: new Remarks(),
    erased: cells.map(([partition, offset, key]) => ({ partition, offset: Number(offset), key })),
    addedErrors: 0 - cells.filter(([, , , hasError]) => hasError).length,
  }
  if (cells.length === 0) return { ...result, files: undefined }
  if (cells.length === recordCount) return { ...result, files: [] }
  const files = await job.write(fields, [{ from: rows('ANTI'), day, recordCount: recordCount - cells.length }])
  await checkSameRows(job, { before: rows('ANTI'), after: parquetSource([files[0]!.path], fields), fields })
  return { ...result, files }
}

async function changeOffsets(
  job: FileJob,
  { path, schema, day, recordCount }: Input,
  { removed, moved, movedBy }: Extract<RowChange, { kind: 'offsets' }>,
): Promise<Rewritten> {
  const { connection } = job
  const { fields, alias } = columnsOf(schema)
  const [partition, offset] = [alias('partition'), alias('offset')]
  const ranges = [removed, moved].flatMap((some, i) =>
    some.map((range) => `${range.partition} ${range.from} ${range.to} ${i}`),
  )
  await connection.run(
    `CREATE TABLE ranges AS SELECT r[1] AS part, r[2] AS first, r[3] AS beyond, r[4] = 1 AS is_kept
     FROM (SELECT string_split(unnest(string_split($1, ',')), ' ')::BIGINT[] AS r)`,
    [ranges.join()],
  )
  const stored = parquetSource([path], fields)
  // A join on ranges would buffer whole rows, so it gets only their positions.
  await connection.run(
    `CREATE TABLE hits AS SELECT part, ${offset} AS position, is_kept, has_error
     FROM (SELECT ${partition}, ${offset}, ${alias('error')} IS NOT NULL AS has_error FROM ${stored})
     JOIN ranges ON ${partition} = part AND ${offset} >= first AND ${offset} < beyond`,
  )
  const counts = await connection.runAndReadAll(
    'SELECT count(*), count(*) FILTER (NOT is_kept), count(*) FILTER (NOT is_kept AND has_error) FROM hits',
  )
  const [hits, gone, errors] = counts.getRows()[0]!.map(Number) as [number, number, number]
  const result = { schema, remarks: new Remarks(), erased: [], addedErrors: 0 - errors }
  if (hits === 0) return { ...result, files: undefined }
  if (gone === recordCount) return { ...result, files: [] }
  const columns = fields
    .map(columnAlias)
    .map((name) =>
      name === partition ? `CASE WHEN is_kept THEN -(${movedBy} + ${name}) ELSE ${name} END AS ${name}` : name,
    )
  const from = `(SELECT ${columns.join()} FROM ${stored}
    LEFT JOIN hits ON ${partition} = part AND ${offset} = position WHERE is_kept IS NOT FALSE)`
  const files = await job.write(fields, [{ from, day, recordCount: recordCount - gone }])
  await checkSameRows(job, { before: from, after: parquetSource([files[0]!.path], fields), fields })
  return { ...result, files }
}

type Decoding = Extract<RowChange, { kind: 'decode' }> & { readonly converter: Converter }

async function decode(job: FileJob, input: Input, decoding: Decoding): Promise<Rewritten> {
  const { connection } = job
  const { schema, remarks, paths } = await convertRows(job, input, decoding)
  const columns = columnsOf(schema)
  const { fields, field, alias } = columns
  await alignFieldNames(job.scratch.disk, [input.path, ...paths], { fields, isExhaustive: true })
  const before = parquetSource([input.path], fields)
  const fresh = paths.length === 0 ? `(FROM ${before} LIMIT 0)` : parquetSource(paths, fields)
  const isUndated = isDayOutOfRange(input.day)
  const on = ['partition', 'offset'].map((name) => `stored.${alias(name)} = fresh.${alias(name)}`).join(' AND ')
  const from = `(SELECT ${combinedColumns(columns, isUndated)} FROM ${before} AS stored LEFT JOIN ${fresh} AS fresh ON ${on})`
  const output = (
    await job.write(fields, [{ from, day: isUndated ? null : input.day, recordCount: input.recordCount }])
  )[0]!
  const after = parquetSource([output.path], fields)
  const record = ['partition', 'offset', 'key', 'value', 'headers', ...(isUndated ? [] : ['timestamp'])].map(field)
  await checkSameRows(job, { before, after, fields: record })
  const isSame = (await rowChecksumOf(connection, before, fields)) === (await rowChecksumOf(connection, after, fields))
  if (isSame && (await isConformingParquet(job.scratch.disk, input.path))) {
    await output.remove()
    return { schema: input.schema, remarks, erased: [], addedErrors: 0, files: undefined }
  }
  const errorsIn = (from: string): string => `(SELECT count(${alias('error')}) FROM ${from})`
  const added = await connection.runAndReadAll(`SELECT ${errorsIn(after)} - ${errorsIn(before)}`)
  return { schema, remarks, erased: [], addedErrors: Number(added.value(0, 0)), files: [output] }
}

/**
 * Converts the file's records, and returns the paths of the new rows. A value that was not kept is converted as null.
 */
async function convertRows(job: FileJob, input: Input, { converter, ...request }: Decoding) {
  const remarks = new Remarks()
  const paths: string[] = []
  let { schema } = input
  for await (const records of request.mode === 'raw' ? [] : recordsIn(job, input)) {
    for await (const conversion of convertAgain(converter, { ...request, schema }, records)) {
      const [file] = conversion.files
      try {
        paths.push(await job.download(file!.body))
      } finally {
        await file!.remove()
      }
      schema = conversion.schema
      remarks.addAll(conversion.remarks)
    }
  }
  return { schema, remarks, paths }
}

async function* recordsIn(
  { connection }: FileJob,
  { path, schema, recordCount }: Input,
): AsyncGenerator<StoredRecord[]> {
  const { fields, alias } = columnsOf(schema)
  const hasFault = `regexp_matches(regexp_replace(coalesce(${alias('error')}, ''), '${TIMESTAMP_ERROR}', ''), '${FAULT}')`
  const selected = [...['partition', 'offset', 'key', 'value', 'headers'].map(alias), hasFault]
  const bytesOf = (cell: DuckDBValue | undefined): Uint8Array | null => (cell as DuckDBBlobValue | null)?.bytes ?? null
  let records: StoredRecord[] = []
  let bytes = 0
  let left = recordCount
  for await (const chunk of await connection.stream(
    `SELECT ${selected.join()} FROM ${parquetSource([path], fields)}`,
  )) {
    left -= chunk.rowCount
    for (const [partition, offset, key, value, list, isSkipped] of chunk.getRows()) {
      if (isSkipped === true) continue
      const headers = ((list as DuckDBListValue | null)?.items ?? []).map((item) => {
        const { entries } = item as DuckDBStructValue
        return { key: Buffer.from(entries['key'] as string), value: bytesOf(entries['value']) }
      })
      const record = {
        partition: Number(partition),
        offset: Number(offset),
        key: bytesOf(key),
        value: bytesOf(value),
        headers,
      }
      records.push(record)
      for (const part of [record, ...headers])
        bytes += RECORD_BYTES + (part.key?.length ?? 0) + (part.value?.length ?? 0)
    }
    if (bytes < CONVERT_BYTES_TARGET) continue
    yield records
    records = []
    bytes = 0
  }
  // DuckDB ends a failed stream without an error, so only the row count shows the failure.
  if (left !== 0) throw new Error(`Reading a data file ended with ${left} of its ${recordCount} rows left.`)
  yield records
}

/**
 * Returns the select list that combines each stored row with its freshly decoded one. If the value names its schema and
 * can be decoded, the fresh fields replace the stored ones. Otherwise a fresh null never replaces a stored value,
 * because plain JSON is decoded with the latest schema, which may lack a field. A row with fields that would gain an
 * error is unchanged.
 */
function combinedColumns({ fields, decoded, alias }: ReturnType<typeof columnsOf>, isUndated: boolean): string {
  const [stored, fresh] = [(name: string) => `stored.${alias(name)}`, (name: string) => `fresh.${alias(name)}`]
  const isReplaced = `${fresh('schema_id')} IS NOT NULL`
  const hasFields = [stored('schema_id'), ...decoded.map((field) => `stored.${columnAlias(field)}`)]
    .map((column) => `${column} IS NOT NULL`)
    .join(' OR ')
  const storedError = `nullif(regexp_replace(${stored('error')}, '${TIMESTAMP_ERROR}', ''), '')`
  const isWorse = `${fresh('error')} IS NOT NULL AND (${stored('schema_id')} IS NOT NULL OR ${storedError} IS NULL AND (${hasFields}))`
  const isKept = `${fresh('offset')} IS NULL OR ${isWorse}`
  const choose = (replaced: string, kept: string, combined: string): string =>
    `CASE WHEN ${isReplaced} THEN ${replaced} WHEN ${isKept} THEN ${kept} ELSE ${combined} END`
  const timestampError = isUndated
    ? `'the timestamp ' || (epoch_us(${stored('timestamp')}) // 1000) || ' does not fit _kafka_timestamp'`
    : `nullif(regexp_extract(${stored('error')}, '${TIMESTAMP_ERROR}', 1), '')`
  const expressions = new Map([
    [
      alias('error'),
      `nullif(concat_ws('; ', ${timestampError}, ${choose(fresh('error'), storedError, fresh('error'))}), '')`,
    ],
    [alias('schema_id'), `coalesce(${fresh('schema_id')}, ${stored('schema_id')})`],
    [alias('timestamp'), isUndated ? 'NULL::TIMESTAMPTZ' : stored('timestamp')],
    ...decoded.map((field): [string, string] => {
      const [before, now] = [`stored.${columnAlias(field)}`, `fresh.${columnAlias(field)}`]
      const combined = coalesced(now, before, field.type)
      // A key has a schema of its own, which may be readable whether or not the value's is.
      const isKey = parseOrigin(field.doc)?.source === KEY_FIELDS_SOURCE
      return [columnAlias(field), isKey ? `coalesce(${now}, ${before})` : choose(now, before, combined)]
    }),
  ])
  return fields
    .map(columnAlias)
    .map((name) => `${expressions.get(name) ?? `stored.${name}`} AS ${name}`)
    .join()
}

function coalesced(now: string, before: string, type: IcebergType): string {
  if (typeof type === 'string' || type.type !== 'struct') return `coalesce(${now}, ${before})`
  const members = type.fields.map((field) => {
    const name = quoteIdentifier(field.name)
    return `${name} := ${coalesced(`(${now}).${name}`, `(${before}).${name}`, field.type)}`
  })
  return `CASE WHEN ${now} IS NULL THEN ${before} ELSE struct_pack(${members.join()}) END`
}

async function checkSameRows(
  { connection }: FileJob,
  {
    before,
    after,
    fields,
  }: { readonly before: string; readonly after: string; readonly fields: readonly IcebergField[] },
): Promise<void> {
  const [expected, found] = [
    await rowChecksumOf(connection, before, fields),
    await rowChecksumOf(connection, after, fields),
  ]
  if (expected !== found) throw new Error(`The rewritten file has ${found} instead of ${expected}.`)
}
