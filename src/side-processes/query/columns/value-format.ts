// The interface through which SQL queries and Iceberg tables use an Avro, Protobuf or JSON schema: it describes the
// schema's fields, and decodes payloads into column buffers.

import type { AvroEvolution } from '#foundation/schemas/avro/evolution.ts'
import type { ColumnBuffer, FieldBuffers } from './buffer.ts'
import type { LogicalFields } from './json/read.ts'
import type { ProtoFieldNames } from './protobuf/field-names.ts'
import type { Shape } from './shape.ts'

/**
 * Copies a payload's fields to a row of the buffers, and validates the rest of it. Throws InvalidRecordError, or
 * MisfitError if a value does not fit its column's type.
 */
export type RowReader = (payload: Uint8Array, row: number) => void

export interface ValueFormatOptions {
  /** What the later versions of the schema's subject say about its records. */
  readonly evolution?: AvroEvolution
  /** Default: each field has only its own name. */
  readonly protoFieldNames?: ProtoFieldNames
  /** A key that is a single Avro value has one field, `key`. */
  readonly isKey?: boolean
}

/** A payload is what follows the schema id. */
export interface ValueFormat {
  /**
   * Adds the schema's fields to the shape, from which column types are derived. `messages` holds the Protobuf messages
   * that the sampled records use.
   */
  describe(root: Shape, messages: ReadonlySet<string>): void
  /** For Protobuf, returns the full name of the payload's message. Throws InvalidRecordError. */
  messageOf?(payload: Uint8Array): string
  /** Returns the full name of a valid payload's Avro type or Protobuf message, or the title of its JSON Schema. */
  nameOf(payload: Uint8Array): string | undefined
  /** Set if the records may have been written with another schema than this one. */
  readonly warning?: string | undefined
  /** For JSON, the fields with a logical type that their values don't show, such as a decimal in base64. */
  readonly logical?: LogicalFields | undefined
  /** True if the payloads are JSON. They may then have fields that the schema does not declare. */
  readonly isJson: boolean
  /** True if a payload is one of several records, and its fields do not tell which. */
  readonly hasRootUnion: boolean
  /** `warn` receives the reason why a record's fields may be wrong. */
  reader(fields: FieldBuffers, warn: (reason: string) => void): RowReader
  /** Sets the row to the payload as JSON text. Throws InvalidRecordError. */
  setText(buffer: ColumnBuffer, row: number, payload: Uint8Array): void
}

/** A reader of these fields only checks a payload. */
export const NO_FIELDS: FieldBuffers = { byName: new Map(), onUnknown: () => {} }
