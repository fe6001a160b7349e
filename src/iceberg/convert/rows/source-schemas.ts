// Finds the schema of each value of one conversion, and the fields that the schema declares.

import { getOrInsert } from '../../../base/get-or-insert.ts'
import { formatOf } from '../../../query/columns/record-schemas.ts'
import { Shape } from '../../../query/columns/shape.ts'
import { type Column, COLUMN_LIMITS } from '../../../query/columns/types.ts'
import { NO_FIELDS, type ValueFormat } from '../../../query/columns/value-format.ts'
import type { SchemaSource } from '../../../query/query.ts'
import { InvalidSchemaError, SchemaTooComplexError } from '../../../schemas/errors.ts'
import { InvalidRecordError } from '../../../schemas/records/codec.ts'
import type { FramedSchemaId } from '../../../schemas/records/framing.ts'
import type { SchemaWithReferences } from '../../../schemas/schema.ts'
import { schemaTextLength } from '../../../schemas/worker.ts'
import { withUntypedAsJson } from '../columns/match-fields.ts'

/** A conversion ends before a value that would need more. So no record is undecodable because of what came before it. */
const LOOK_UPS_MAX = COLUMN_LIMITS.schemasMax
const SCHEMA_CHARACTERS_MAX = 4 * 1024 * 1024
const FIRST_MESSAGE = Uint8Array.of(0)

/** One schema, or one message of a Protobuf schema. */
export interface SourceSchema {
  readonly format: ValueFormat
  /** The registry's id, if the values name one. */
  readonly id: number | undefined
  readonly fields: readonly Column[]
  /** True if the id and the fields never determine the value. */
  readonly needsBytes: boolean
}

/** A value's schema as the record names it. Undefined for a value that names none. */
type Named = FramedSchemaId | undefined

interface Found {
  readonly format: ValueFormat
  readonly check: (payload: Uint8Array, row: number) => void
  /** By Protobuf message. */
  readonly described: Map<string | undefined, SourceSchema | string>
}

const keyOf = (named: Named): number | string => (named === undefined ? '' : 'id' in named ? named.id : named.guid)

export class SourceSchemas {
  readonly #subject: string
  readonly #registry: SchemaSource
  readonly #found = new Map<number | string, Found | string>()
  #characters = 0

  constructor(topic: string, registry: SchemaSource) {
    this.#subject = `${topic}-value`
    this.#registry = registry
  }

  get isFull(): boolean {
    return this.#found.size >= LOOK_UPS_MAX || this.#characters >= SCHEMA_CHARACTERS_MAX
  }

  has(named: Named): boolean {
    return this.#found.has(keyOf(named))
  }

  /** Rejects if the registry does. */
  async lookUp(named: Named): Promise<void> {
    const schema = await (named === undefined ? this.#latestJsonSchema() : this.#registry.byId(named, this.#subject))
    if (typeof schema !== 'string') this.#characters += schemaTextLength(schema)
    const format = typeof schema === 'string' ? schema : formatOf(schema)
    this.#found.set(
      keyOf(named),
      typeof format === 'string' ? format : { format, check: format.reader(NO_FIELDS, () => {}), described: new Map() },
    )
  }

  /**
   * Returns the schema of a payload after `lookUp`, or the reason why it is undecodable. A schema is first returned for a payload that
   * is valid for it, so bytes that only look like a schema id add no columns.
   */
  of(named: Named, payload: Uint8Array): SourceSchema | string {
    const found = this.#found.get(keyOf(named))!
    if (typeof found === 'string') return found
    try {
      const message = found.format.messageOf?.(payload)
      return (
        found.described.get(message) ??
        getOrInsert(found.described, message, () => {
          found.check(payload, 0)
          return describe(found.format, named, message)
        })
      )
    } catch (error) {
      if (error instanceof InvalidRecordError) return error.message
      throw error
    }
  }

  async #latestJsonSchema(): Promise<SchemaWithReferences | string> {
    const versions = await this.#registry.versions(this.#subject)
    const missing = `the value names no schema, and the subject ${this.#subject} has no JSON Schema`
    return versions.findLast(({ type }) => type === 'JSON') ?? missing
  }
}

function describe(format: ValueFormat, named: Named, message: string | undefined): SourceSchema | string {
  const shape = new Shape()
  try {
    format.describe(shape, new Set(message === undefined ? [] : [message]))
  } catch (error) {
    if (!(error instanceof InvalidSchemaError || error instanceof SchemaTooComplexError)) throw error
    return `the schema cannot be used: ${error.message}`
  }
  const id = named !== undefined && 'id' in named ? named.id : undefined
  const fields = format.isJson ? withUntypedAsJson(shape.columns()) : shape.columns()
  const isAmbiguous = id === undefined || format.hasRootUnion || message !== firstMessageOf(format)
  return {
    format,
    id,
    fields,
    needsBytes: format.isJson || isAmbiguous || shape.hasOmittedFields || fields.length === 0,
  }
}

function firstMessageOf(format: ValueFormat): string | undefined {
  try {
    return format.messageOf?.(FIRST_MESSAGE)
  } catch (error) {
    if (error instanceof InvalidRecordError) return undefined
    throw error
  }
}
