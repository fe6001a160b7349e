// Finds the schemas of a topic's keys or values for a query, and limits how many are looked up. Each schema is compiled
// into a format, which decodes payloads into columns. It comes from the registry, from the user, or from an envelope:
// Kafka Connect's JSON with `schema` and `payload`.

import { AvroVersions } from '#foundation/schemas/avro/evolution.ts'
import { InvalidSchemaError, SchemaTooComplexError } from '#foundation/schemas/errors.ts'
import {
  type FramedSchemaId,
  frameOf,
  frameAt,
  mayBeSchemaIdHeader,
  type RecordPart,
  schemaIdText,
} from '#foundation/schemas/records/framing.ts'
import { type RecordSchema, versionsAfter } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaType, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { QueryError } from '../result.ts'
import { avroColumns } from './avro/format.ts'
import type { FieldBuffers } from './buffer.ts'
import { AddedFields } from './connect/added-fields.ts'
import { ConnectEnvelopes } from './connect/envelope.ts'
import { jsonSchemaColumns } from './json/format.ts'
import { ProtoVersions } from './protobuf/field-names.ts'
import { protobufColumns } from './protobuf/format.ts'
import type { CurrentRecord } from './current-record.ts'
import { COLUMN_LIMITS } from './types.ts'
import type { ValueFormatOptions, ValueFormat } from './value-format.ts'

export interface SchemaLookUps {
  /** Returns the schema, or the reason why there is none. What it throws fails the query. */
  readonly schemaById: (schemaId: FramedSchemaId, subject: string) => RecordSchema | string
  /** Returns the versions, oldest first, of a subject that `schemaById` has named. */
  readonly versionsOf?: ((subject: string) => readonly SchemaWithReferences[]) | undefined
  /** The schemas that the user gave for keys and values without a schema id. */
  readonly unframed?: { readonly [Part in RecordPart]?: RecordSchema } | undefined
}

export interface SchemaPayload {
  /** Or the reason why the payload is undecodable. */
  readonly format: ValueFormat | string
  readonly payload: Uint8Array
  readonly schemaId?: FramedSchemaId
  /** True if the schema is part of the payload, which is then readable JSON as it is. */
  readonly isEnvelope?: boolean
}

const FORMATS: Readonly<Record<SchemaType, (schema: RecordSchema, options: ValueFormatOptions) => ValueFormat>> = {
  AVRO: avroColumns,
  PROTOBUF: protobufColumns,
  JSON: jsonSchemaColumns,
}

/** Returns the schema's format, or the reason why the schema cannot be used. */
export function formatOf(schema: RecordSchema, options: ValueFormatOptions = {}): ValueFormat | string {
  try {
    return { ...FORMATS[schema.type](schema, options), warning: schema.warning }
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
    return `the schema cannot be used: ${error.message}`
  }
}

/** Finds the formats of Kafka Connect's envelopes. One whose schema is unusable is plain JSON. */
export function envelopeFormats(addedFields?: AddedFields): ConnectEnvelopes<ValueFormat | undefined> {
  return new ConnectEnvelopes((schema, original) => {
    const format = formatOf(schema)
    if (typeof format === 'string') return undefined
    addedFields?.add(original)
    // No data is missing if the envelope's own schema has no column.
    const withSchema = (fields: FieldBuffers): FieldBuffers => ({
      ...fields,
      byName: new Map([['schema', null], ...fields.byName]),
    })
    return { ...format, reader: (fields, warn) => format.reader(withSchema(fields), warn) }
  })
}

export class RecordSchemas {
  readonly addedFields: AddedFields = new AddedFields()
  readonly #part: RecordPart
  readonly #subject: string
  readonly #lookUps: SchemaLookUps
  readonly #unframed: ValueFormat | string | undefined
  readonly #envelopes = envelopeFormats(this.addedFields)
  readonly #byId = new Map<number | string, ValueFormat | string>()
  readonly #versions = new Map<string, readonly SchemaWithReferences[]>()
  readonly #avroVersions = new AvroVersions()
  readonly #protoVersions = new ProtoVersions()
  #unknown = 0
  #characters = 0

  constructor(topic: string, part: RecordPart, lookUps: SchemaLookUps) {
    const unframed = lookUps.unframed?.[part]
    this.#part = part
    this.#subject = `${topic}-${part}`
    this.#lookUps = lookUps
    this.#unframed = unframed && formatOf(unframed)
  }

  get unknownIds(): number {
    return this.#unknown
  }

  /** Returns undefined if the record's key or value is null or has no schema. */
  of(record: CurrentRecord): SchemaPayload | undefined {
    const { cursor } = record
    const { bytes } = cursor
    const at = this.#part === 'key' ? cursor.keyAt : cursor.valueAt
    const length = this.#part === 'key' ? cursor.keyBytes : cursor.valueBytes
    if (length < 0) return undefined
    const mayHaveHeader = cursor.headerCount > 0 && this.#mayHaveIdHeader(record)
    const frame = mayHaveHeader ? frameOf(record, this.#part) : frameAt(bytes, at, at + length)
    if (frame !== undefined)
      return { format: this.#get(frame.schemaId), payload: frame.payload, schemaId: frame.schemaId }
    if (this.#unframed !== undefined) return { format: this.#unframed, payload: bytes.subarray(at, at + length) }
    const format = this.#envelopes.of(bytes, at, at + length)
    return format && { format, payload: bytes.subarray(at, at + length), isEnvelope: true }
  }

  #mayHaveIdHeader(record: CurrentRecord): boolean {
    const { bytes, headerCount } = record.cursor
    const parts = record.headerParts()
    for (let i = 0; i < 4 * headerCount; i += 4) {
      if (mayBeSchemaIdHeader(bytes, parts[i]!, parts[i + 1]!, this.#part)) return true
    }
    return false
  }

  #get(schemaId: FramedSchemaId): ValueFormat | string {
    const key = 'id' in schemaId ? schemaId.id : schemaId.guid
    let format = this.#byId.get(key)
    if (format !== undefined) return format
    // Binary data can look like a different schema id in every record.
    if (this.#unknown >= COLUMN_LIMITS.unknownSchemasMax) {
      return `the schema with ${schemaIdText(schemaId)} was not looked up, because ${this.#unknown} other ids were unknown`
    }
    const schema = this.#lookUps.schemaById(schemaId, this.#subject)
    if (typeof schema === 'string') this.#unknown++
    else this.#charge(schema)
    format = typeof schema === 'string' ? schema : formatOf(schema, this.#optionsFor(schema))
    this.#byId.set(key, format)
    return format
  }

  #optionsFor(schema: RecordSchema): ValueFormatOptions {
    const { versionsOf } = this.#lookUps
    if (this.#part === 'key') return { isKey: true }
    if (versionsOf === undefined || schema.type === 'JSON') return {}
    const { subject = this.#subject } = schema
    const versions = this.#versions.getOrInsertComputed(subject, () => versionsOf(subject))
    const later = versionsAfter(schema, versions)
    return schema.type === 'AVRO'
      ? { evolution: this.#avroVersions.evolution(later) }
      : { protoFieldNames: this.#protoVersions.fieldNames(versions, later) }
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
