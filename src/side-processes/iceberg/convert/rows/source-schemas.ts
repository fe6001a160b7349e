// Finds the schema of each key or value while record batches are converted into Iceberg rows, and the fields that the
// schema declares. A schema comes from the registry, from the command's options, or from an envelope: Kafka Connect's
// JSON with `schema` and `payload`.

import { envelopeFormats, formatOf } from '#side-processes/query/columns/record-schemas.ts'
import { Shape } from '#side-processes/query/columns/shape.ts'
import { type Column, COLUMN_LIMITS } from '#side-processes/query/columns/types.ts'
import { NO_FIELDS, type ValueFormat } from '#side-processes/query/columns/value-format.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import { AvroEvolution, AvroVersions } from '#foundation/schemas/avro/evolution.ts'
import { InvalidSchemaError, SchemaTooComplexError } from '#foundation/schemas/errors.ts'
import { InvalidRecordError } from '#foundation/schemas/records/codec.ts'
import { type FramedSchemaId, type RecordPart, schemaIdText } from '#foundation/schemas/records/framing.ts'
import { type RecordSchema, versionsAfter } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { schemaTextLength } from '#foundation/schemas/worker.ts'
import { tableFieldsOf, withoutDefaulted } from '../columns/table-fields.ts'

/**
 * At this many schemas, a conversion ends and leaves the remaining records to the next. So the limit never makes a
 * record undecodable.
 */
const LOOK_UPS_MAX = COLUMN_LIMITS.schemasMax
const SCHEMA_CHARACTERS_MAX = 4 * 1024 * 1024
/** Bounds the search for Avro defaults, which compares each version with all later ones. */
const DEFAULTED_VERSIONS_MAX = 32
const FIRST_MESSAGE = Uint8Array.of(0)

/** One schema, or one message of a Protobuf schema. */
export interface SourceSchema {
  readonly format: ValueFormat
  /** The registry's id, if the values name one. */
  readonly id: number | undefined
  readonly fields: readonly Column[]
  /** True if rows must keep the value's bytes, because the schema id and the fields can't reproduce it. */
  readonly needsBytes: boolean
  /** True if the topic is made for several types of records, so that rows should name theirs. */
  readonly isOneOfSeveral: boolean
  /** Names the schema, if nothing shows that the values were written with it. */
  readonly unproven: string | undefined
  /**
   * Returns the fields of the latest earlier Avro versions, each with the defaults that it has gained up to this one.
   */
  readonly earlierWithDefaults: () => Column[][]
}

/** A value's schema as the record names it. Undefined for a value that names none. */
type Named = FramedSchemaId | undefined

interface Found {
  readonly format: ValueFormat
  readonly check: (payload: Uint8Array, row: number) => void
  /** The versions of its subject that precede it. Undefined for the schema of an envelope. */
  readonly earlier: readonly SchemaWithReferences[] | undefined
  /** Undefined for the schema of an envelope. */
  readonly schema?: SchemaWithReferences
  /** Whether its subject is named after the record. */
  readonly hasOtherSubject?: boolean
  /** By Protobuf message. */
  readonly described: Map<string | undefined, SourceSchema | string>
}

const keyOf = (named: Named): number | string => (named === undefined ? '' : 'id' in named ? named.id : named.guid)

function foundOf(format: ValueFormat, earlier: Found['earlier']): Found {
  return { format, earlier, check: format.reader(NO_FIELDS, () => {}), described: new Map() }
}

export class SourceSchemas {
  readonly #subject: string
  readonly #part: RecordPart
  readonly #registry: SchemaSource
  readonly #found = new Map<number | string, Found | string>()
  readonly #envelopes = envelopeFormats()
  readonly #ofEnvelopes = new Map<ValueFormat, Found>()
  readonly #versions = new Map<string, Promise<readonly SchemaWithReferences[]>>()
  readonly #avroVersions = new AvroVersions()
  #characters = 0
  #unknownIds = 0

  constructor(topic: string, part: RecordPart, registry: SchemaSource) {
    this.#subject = `${topic}-${part}`
    this.#part = part
    this.#registry = registry
  }

  get isFull(): boolean {
    return this.#found.size + this.#ofEnvelopes.size >= LOOK_UPS_MAX || this.#characters >= SCHEMA_CHARACTERS_MAX
  }

  /** The number of ids that have no usable schema. */
  get unknownIds(): number {
    return this.#unknownIds
  }

  has(named: Named): boolean {
    return this.#found.has(keyOf(named))
  }

  /** Rejects if the registry does. */
  async lookUp(named: Named): Promise<void> {
    const schema = await (named === undefined ? this.#unnamedSchema() : this.#registry.byId(named, this.#subject))
    const found = typeof schema === 'string' ? schema : await this.#load(schema)
    if (typeof found === 'string' && named !== undefined) this.#unknownIds++
    this.#found.set(keyOf(named), found)
  }

  /**
   * Returns the schema of a payload after `lookUp`, or the reason why it is undecodable. A schema is first returned for
   * a payload that is valid for it, so bytes that only look like a schema id add no columns.
   */
  of(named: Named, payload: Uint8Array): SourceSchema | string {
    const known = this.#found.get(keyOf(named))!
    const found = typeof known === 'string' && named === undefined ? (this.#ofEnvelope(payload) ?? known) : known
    if (typeof found === 'string') return found
    try {
      const message = found.format.messageOf?.(payload)
      return (
        found.described.get(message) ??
        found.described.getOrInsertComputed(message, () => {
          found.check(payload, 0)
          return describe(found, named, message)
        })
      )
    } catch (error) {
      if (error instanceof InvalidRecordError) return error.message
      throw error
    }
  }

  #ofEnvelope(payload: Uint8Array): Found | undefined {
    const format = this.#envelopes.of(payload)
    return format && this.#ofEnvelopes.getOrInsertComputed(format, () => foundOf(format, undefined))
  }

  async #load(schema: RecordSchema): Promise<Found | string> {
    this.#characters += schemaTextLength(schema)
    const { subject = this.#subject } = schema
    // Protobuf has no units, aliases or later defaults.
    const hasHistory = this.#part === 'value' && schema.type !== 'PROTOBUF'
    const versions = hasHistory ? await this.#versionsOf(subject, true) : []
    const later = versionsAfter(schema, versions)
    const format = formatOf(schema, { evolution: this.#avroVersions.evolution(later), isKey: this.#part === 'key' })
    const earlier = later.length === versions.length ? versions : versions.slice(0, -later.length - 1)
    return typeof format === 'string'
      ? format
      : { ...foundOf(format, earlier), schema, hasOtherSubject: !subject.endsWith(`-${this.#part}`) }
  }

  #versionsOf(subject: string, mayBeStale: boolean): Promise<readonly SchemaWithReferences[]> {
    if (!mayBeStale) this.#versions.delete(subject)
    return this.#versions.getOrInsertComputed(subject, () => this.#registry.versions(subject, { mayBeStale }))
  }

  async #unnamedSchema(): Promise<RecordSchema | string> {
    const missing = `the value names no schema, and the subject ${this.#subject} has no JSON Schema`
    // An unframed schema is one that the user gave for keys or values without a schema id.
    const unframed = await this.#registry.unframed?.(this.#subject)
    if (unframed !== undefined || this.#part === 'key') return unframed ?? missing
    return (await this.#versionsOf(this.#subject, false)).findLast(({ type }) => type === 'JSON') ?? missing
  }
}

function describe(
  { format, earlier, schema, hasOtherSubject }: Found,
  named: Named,
  message: string | undefined,
): SourceSchema | string {
  const shape = shapeOf(format, message)
  if (typeof shape === 'string') return shape
  let earlierFields: Column[][] | undefined
  const fields = tableFieldsOf(shape.columns(), {
    isJson: format.isJson,
    earlier: earlier && (() => (earlierFields ??= earlier.map((schema) => columnsOf(schema)))),
  })
  const id = named !== undefined && 'id' in named ? named.id : undefined
  const isOneOfSchema = format.hasRootUnion || message !== firstMessageOf(format)
  // The kept bytes tell a default from a value that was written.
  const isInDoubt = format.warning !== undefined || withoutDefaulted(fields) !== fields
  const isAmbiguous = id === undefined || isOneOfSchema
  return {
    format,
    id,
    fields,
    isOneOfSeveral: isOneOfSchema || hasOtherSubject === true,
    unproven: format.warning !== undefined && named !== undefined ? schemaIdText(named) : undefined,
    earlierWithDefaults: () => (schema?.type === 'AVRO' ? withDefaults(earlier ?? [], schema) : []),
    needsBytes: format.isJson || isAmbiguous || isInDoubt || shape.hasOmittedFields || fields.length === 0,
  }
}

function shapeOf(format: ValueFormat, message: string | undefined): Shape | string {
  const shape = new Shape()
  try {
    format.describe(shape, new Set(message === undefined ? [] : [message]))
    return shape
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
    return `the schema cannot be used: ${error.message}`
  }
}

function withDefaults(earlier: readonly SchemaWithReferences[], schema: SchemaWithReferences): Column[][] {
  const avro = new AvroVersions()
  return earlier
    .filter(({ type }) => type === 'AVRO')
    .slice(-DEFAULTED_VERSIONS_MAX)
    .map((version, i, all) => columnsOf(version, avro.evolution([...all.slice(i + 1), schema])))
    .map((columns) => tableFieldsOf(columns, { isJson: false, earlier: () => [] }))
}

/** A version that cannot be used has written no rows with fields. */
function columnsOf(schema: SchemaWithReferences, evolution = new AvroEvolution()): Column[] {
  const format = formatOf(schema, { evolution })
  const shape = typeof format === 'string' ? format : shapeOf(format, undefined)
  return typeof shape === 'string' ? [] : shape.columns()
}

function firstMessageOf(format: ValueFormat): string | undefined {
  try {
    return format.messageOf?.(FIRST_MESSAGE)
  } catch (error) {
    if (error instanceof InvalidRecordError) return undefined
    throw error
  }
}
