// The interface through which a table uses a registry schema, whatever its format.

import type { ColumnBuffer, FieldBuffers } from './buffer.ts'
import type { Shape } from './shape.ts'

/** Copies a payload's fields to a row of the buffers, and checks the rest of it. Throws InvalidRecordError or MisfitError. */
export type RowReader = (payload: Uint8Array, row: number) => void

/** A payload is what follows the schema id. */
export interface ValueFormat {
  /** Adds the schema's fields to the shape. `messages` holds the Protobuf messages that the sample uses. */
  describe(root: Shape, messages: ReadonlySet<string>): void
  /** For Protobuf, returns the full name of the payload's message. Throws InvalidRecordError. */
  messageOf?(payload: Uint8Array): string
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
