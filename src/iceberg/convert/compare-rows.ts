// Compares a table's rows with the rows that the log's records yield today.

import type { Converter, ConvertRequest, RowDigest } from './converter.ts'

const FILES_MAX = 100

/** The runs must be of one partition, in order. The rows are then in the order of their offsets. */
export async function* expectedRows(
  converter: Converter,
  request: Omit<ConvertRequest, 'filesMax' | 'isForComparison'>,
): AsyncIterable<readonly RowDigest[]> {
  for (let { runs } = request; runs.length > 0;) {
    const { files, rest } = await converter.convert({ ...request, runs, filesMax: FILES_MAX, isForComparison: true })
    try {
      yield* converter.readRows({ schema: request.schema, files: files.map(({ body }) => body) })
    } finally {
      for (const file of files) await file.remove()
    }
    runs = rest === undefined ? [] : [rest.run, ...runs.slice(rest.index + 1)]
  }
}

/**
 * Whether both rows must have the same fields. Otherwise the stored row has the value's bytes, and may have been written in another
 * mode, or with another version of the subject's JSON Schema. Only the fields that are null in neither row can then be compared.
 */
export const comparesAllFields = (stored: RowDigest, expected: RowDigest): boolean =>
  stored.value === null || (stored.schemaId !== null && expected.schemaId !== null)

/** Names the columns in which two rows of one record differ. */
export function rowDifference(stored: RowDigest, expected: RowDigest): string | undefined {
  const isOnlyInFields = stored.value === null && stored.schemaId !== null
  const comparesFields = comparesAllFields(stored, expected)
  const columns = [
    stored.timestamp !== expected.timestamp && '_kafka_timestamp',
    stored.key !== expected.key && '_kafka_key',
    !isOnlyInFields && stored.value !== expected.value && '_kafka_value',
    stored.headers !== expected.headers && '_kafka_headers',
    comparesFields && stored.schemaId !== expected.schemaId && '_kafka_schema_id',
    stored.fields !== expected.fields && (comparesFields || scalarsConflict(stored, expected)) && "the value's fields",
  ].filter((column) => column !== false)
  return columns.length > 0 ? columns.join(', ') : undefined
}

function scalarsConflict(stored: RowDigest, expected: RowDigest): boolean {
  const others = expected.scalars.split(',')
  return stored.scalars.split(',').some((digest, i) => digest !== '' && others[i] !== '' && digest !== others[i])
}
