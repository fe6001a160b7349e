// Compares a table's rows with the rows that the log's records yield today.

import type { ObjectBody } from '../../objects/object-store.ts'
import type { Converter, ConvertRequest, RowDigest } from './converter.ts'
import { isDayOutOfRange } from './rows/days.ts'

/** The runs must be of one partition, in order. The rows are then in the order of their offsets. */
export async function* expectedRows(
  converter: Converter,
  request: Omit<ConvertRequest, 'filesMax' | 'isForComparison'>,
  signal?: AbortSignal,
): AsyncIterable<readonly RowDigest[]> {
  for (let { runs } = request; runs.length > 0;) {
    signal?.throwIfAborted()
    const conversion = await converter.convert({
      ...request,
      runs,
      filesMax: Infinity,
      scatteredAbove: 1,
      isForComparison: true,
    })
    const { scattered, rest } = conversion
    const files = scattered === undefined ? conversion.files : [scattered]
    try {
      yield* converter.readRows({ schema: request.schema, files: files.map(({ body }) => interruptible(body, signal)) })
    } finally {
      for (const file of files) await file.remove()
    }
    runs = rest === undefined ? [] : [rest.run, ...runs.slice(rest.index + 1)]
  }
}

const interruptible = (body: ObjectBody, signal: AbortSignal | undefined): ObjectBody => ({
  bytes: body.bytes,
  read: async (range) => {
    signal?.throwIfAborted()
    return body.read(range)
  },
})

/**
 * Whether both rows must have the same fields. Otherwise the stored row has the value's bytes, and may have been written in another
 * mode, or with another version of the subject's JSON Schema; or it has a date beyond the year 9999, as Chronik 0.3 stored them. Only
 * the fields that are null in neither row can then be compared.
 */
export const comparesAllFields = (stored: RowDigest, expected: RowDigest): boolean =>
  (stored.value === null || (stored.schemaId !== null && expected.schemaId !== null)) &&
  !(expected.hasError && expected.schemaId !== null && !stored.hasError)

/** Names the columns in which two rows of one record differ. */
export function rowDifference(stored: RowDigest, expected: RowDigest): string | undefined {
  const isOnlyInFields = stored.value === null && stored.schemaId !== null
  const comparesFields = comparesAllFields(stored, expected)
  // Plain JSON is exempt, because its subject may have had no schema, or another one, when the row was written.
  const isWronglyUndecoded = stored.hasError && !expected.hasError && expected.schemaId !== null
  const columns = [
    isWronglyUndecoded && '_kafka_error, although the record can be decoded',
    stored.timestamp !== expected.timestamp &&
      !(isDayOutOfRange(stored.day) && expected.day === null) &&
      '_kafka_timestamp',
    stored.key !== expected.key && '_kafka_key',
    !isOnlyInFields && stored.value !== expected.value && '_kafka_value',
    stored.headers !== expected.headers && '_kafka_headers',
    comparesFields && stored.schemaId !== expected.schemaId && '_kafka_schema_id',
    ((comparesFields && stored.fields !== expected.fields && !mayHaveDefaults(stored, expected)) ||
      scalarsConflict(stored, expected)) &&
      "the value's fields",
  ].filter((column) => column !== false)
  return columns.length > 0 ? columns.join(', ') : undefined
}

/** Whether the row was made from this record. A value that was not kept is compared by its fields, if the record can be decoded. */
export function isSameRecord(stored: RowDigest, expected: RowDigest): boolean {
  const isOnlyInFields = stored.value === null && stored.schemaId !== null
  const isDecoded = expected.schemaId !== null && !expected.hasError
  return (
    (stored.timestamp === expected.timestamp || (isDayOutOfRange(stored.day) && expected.day === null)) &&
    stored.key === expected.key &&
    stored.headers === expected.headers &&
    (isOnlyInFields ? expected.value !== null : stored.value === expected.value) &&
    !(isOnlyInFields && isDecoded && (stored.schemaId !== expected.schemaId || scalarsConflict(stored, expected)))
  )
}

/** A row keeps its bytes if it has the defaults of later schemas. It then has all of the record's own values, and more. */
function mayHaveDefaults(stored: RowDigest, expected: RowDigest): boolean {
  const own = stored.scalars.split(',')
  return stored.value !== null && expected.scalars.split(',').every((digest, i) => digest === '' || digest === own[i])
}

function scalarsConflict(stored: RowDigest, expected: RowDigest): boolean {
  const others = expected.scalars.split(',')
  return stored.scalars.split(',').some((digest, i) => digest !== '' && others[i] !== '' && digest !== others[i])
}
