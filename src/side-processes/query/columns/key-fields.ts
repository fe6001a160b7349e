// The column `_kafka_key_fields`: a struct of the decoded key, which a topic has if its keys have a schema. `KeySample`
// derives its type from the records that a query samples before it runs, and `KeyFieldsWriter` fills it.

import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import type { ColumnBuffer } from './buffer.ts'
import type { RecordSchemas } from './record-schemas.ts'
import type { CurrentRecord } from './current-record.ts'
import { SchemaSample } from './schema-sample.ts'
import { Shape } from './shape.ts'
import type { Column } from './types.ts'
import { NO_FIELDS, type RowReader, type ValueFormat } from './value-format.ts'

export const KEY_FIELDS_COLUMN = '_kafka_key_fields'

/**
 * Binary keys can look like another schema id in every record. After this many, a sample or conversion looks up no
 * further id.
 */
export const UNKNOWN_KEY_IDS_MAX = 8

/**
 * A binary key, such as a big-endian long, can look like a schema id. So a key has fields only if its schema is the
 * topic's.
 */
export const givesKeyFields = (format: ValueFormat | string | undefined): format is ValueFormat =>
  typeof format === 'object' && format.warning === undefined

export const keyFieldsColumn = (fields: readonly Column[]): Column => ({
  name: KEY_FIELDS_COLUMN,
  source: KEY_FIELDS_COLUMN,
  type: { kind: 'STRUCT', fields },
})

export class KeySample {
  readonly #schemas: RecordSchemas
  readonly #sample = new SchemaSample()
  readonly #valid = new WeakSet<ValueFormat>()

  constructor(schemas: RecordSchemas) {
    this.#schemas = schemas
  }

  add(record: CurrentRecord): void {
    if (this.#schemas.unknownIds >= UNKNOWN_KEY_IDS_MAX) return
    const { format, payload } = this.#schemas.of(record) ?? {}
    if (!givesKeyFields(format)) return
    if (!this.#valid.has(format) && !tryRead(format.reader(NO_FIELDS, ignore), payload!, 0)) return
    this.#valid.add(format)
    this.#sample.add(format, payload!)
  }

  /** Returns undefined if no sampled key has fields. */
  column(): Column | undefined {
    const shape = new Shape()
    this.#sample.describe(shape)
    const fields = shape.columns()
    return fields.length === 0 ? undefined : keyFieldsColumn(fields)
  }
}

export class KeyFieldsWriter {
  readonly #buffer: ColumnBuffer
  readonly #readers = new WeakMap<ValueFormat, RowReader>()

  constructor(buffer: ColumnBuffer) {
    this.#buffer = buffer
  }

  /** For a key that is not null, and has no fields. */
  skip(row: number): void {
    this.#buffer.setNull(row)
    this.#buffer.reportAltered('key')
  }

  /**
   * A key that does not decode is no error, and leaves the row NULL. Throws MisfitError if a field does not fit its
   * column's type.
   */
  write(row: number, format: ValueFormat, payload: Uint8Array): void {
    const buffer = this.#buffer
    let read = this.#readers.get(format)
    if (read === undefined) this.#readers.set(format, (read = format.reader(buffer.fields(), ignore)))
    buffer.valid[row] = 1
    if (!tryRead(read, payload, row)) this.skip(row)
  }
}

function ignore(): void {}

function tryRead(read: RowReader, payload: Uint8Array, row: number): boolean {
  try {
    read(payload, row)
    return true
  } catch (error) {
    if (error instanceof InvalidRecordError) return false
    throw error
  }
}
