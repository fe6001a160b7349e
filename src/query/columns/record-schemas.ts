// Finds the schemas that a topic's keys or values name, and limits how many are looked up.

import { InvalidSchemaError, SchemaTooComplexError } from '../../schemas/errors.ts'
import { type FramedSchemaId, schemaIdText } from '../../schemas/records/framing.ts'
import type { SchemaType, SchemaWithReferences } from '../../schemas/schema.ts'
import { QueryError } from '../result.ts'
import { avroColumns } from './avro/format.ts'
import { jsonSchemaColumns } from './json/format.ts'
import { protobufColumns } from './protobuf/format.ts'
import { COLUMN_LIMITS } from './types.ts'
import type { ValueFormat } from './value-format.ts'

/** Returns the schema, or the reason why there is none. What it throws fails the query. */
export type SchemaLookUp = (schemaId: FramedSchemaId, subject: string) => SchemaWithReferences | string

const FORMATS: Readonly<Record<SchemaType, (schema: SchemaWithReferences) => ValueFormat>> = {
  AVRO: avroColumns,
  PROTOBUF: protobufColumns,
  JSON: jsonSchemaColumns,
}

/** Returns the schema's format, or the reason why the schema cannot be used. */
export function formatOf(schema: SchemaWithReferences): ValueFormat | string {
  try {
    return FORMATS[schema.type](schema)
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
    return `the schema cannot be used: ${error.message}`
  }
}

export class RecordSchemas {
  readonly #subject: string
  readonly #lookUp: SchemaLookUp
  readonly #byId = new Map<number | string, ValueFormat | string>()
  #unknown = 0
  #characters = 0

  constructor(subject: string, lookUp: SchemaLookUp) {
    this.#subject = subject
    this.#lookUp = lookUp
  }

  /** Returns the schema's format, or the reason why records with this id are undecodable. */
  get(schemaId: FramedSchemaId): ValueFormat | string {
    const key = 'id' in schemaId ? schemaId.id : schemaId.guid
    let format = this.#byId.get(key)
    if (format !== undefined) return format
    // Binary data can look like a different schema id in every record.
    if (this.#unknown >= COLUMN_LIMITS.unknownSchemasMax) {
      return `the schema with ${schemaIdText(schemaId)} was not looked up, because ${this.#unknown} other ids were unknown`
    }
    const schema = this.#lookUp(schemaId, this.#subject)
    if (typeof schema === 'string') this.#unknown++
    else this.#charge(schema)
    format = typeof schema === 'string' ? schema : formatOf(schema)
    this.#byId.set(key, format)
    return format
  }

  #charge({ text, references }: SchemaWithReferences): void {
    const { schemasMax, schemaCharactersMax } = COLUMN_LIMITS
    this.#characters += references.reduce((sum, reference) => sum + reference.text.length, text.length)
    if (this.#byId.size - this.#unknown < schemasMax && this.#characters <= schemaCharactersMax) return
    throw new QueryError(
      'query-failed',
      `The records name more than ${schemasMax} schemas, or more than ${schemaCharactersMax / 2 ** 20} MiB of schemas, ` +
        `for ${this.#subject}. Query a smaller range of offsets or time.`,
    )
  }
}
