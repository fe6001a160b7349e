// The module's shared types: a schema with its references, compatibility levels, and the results of parsing and
// checking.

export const SCHEMA_TYPES = ['AVRO', 'PROTOBUF', 'JSON'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/**
 * Whether Protobuf schema text is a base64 FileDescriptorProto. `.proto` source never matches, because it contains
 * semicolons or braces.
 */
export const isProtoDescriptor = (text: string): boolean => /^[A-Za-z0-9+/]+={0,2}$/.test(text.trim())

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number]

/**
 * A referenced schema. `name` is the reference's name: an Avro full name, a Protobuf import path, or a JSON Schema
 * `$ref` URI.
 */
export interface ReferencedSchema {
  readonly name: string
  readonly text: string
}

export interface SchemaWithReferences {
  readonly type: SchemaType
  /** For Protobuf, either `.proto` text or a base64 FileDescriptorProto. */
  readonly text: string
  /** All direct and indirect references, without duplicates, in dependency order. */
  readonly references: readonly ReferencedSchema[]
}

export interface CanonicalSchema {
  /**
   * The text to store and compare. Whitespace and Protobuf comments do not affect it; for Protobuf it is always
   * `.proto` text.
   */
  readonly text: string
  /** The text to store and compare under `normalize=true`. */
  readonly normalized: string
}

export interface CompatibilityCheck {
  readonly schema: SchemaWithReferences
  /**
   * The earlier versions, oldest first. Unless the level is transitive, only the last is compared, and the caller may
   * omit the others.
   */
  readonly earlier: readonly { readonly version: number; readonly schema: SchemaWithReferences }[]
  readonly level: CompatibilityLevel
  /**
   * Confluent's `compatibilityPolicy`. LENIENT lets a JSON Schema add and remove optional properties of an open object.
   */
  readonly policy?: 'STRICT' | 'LENIENT'
}

/** One reason why a reader's schema cannot read what a writer's schema wrote. */
export interface SchemaDifference {
  /** A stable code, such as READER_FIELD_MISSING_DEFAULT_VALUE. */
  readonly rule: string
  /** The field concerned, such as `Order.customer.email` or `#/properties/email`. */
  readonly path: string
  readonly description: string
}

export interface Incompatibility extends SchemaDifference {
  /** The earlier version that the schema conflicts with. */
  readonly version: number
  /**
   * BACKWARD: the new schema cannot read that version's data. FORWARD: that version cannot read the new schema's data.
   */
  readonly direction: 'BACKWARD' | 'FORWARD'
  /** A one-line message for the user that combines the other fields. */
  readonly message: string
}

export interface SchemaProblem {
  /**
   * `invalid`: the schema is malformed or exceeds a limit of size, depth or references. `exhausted`: the work exceeded
   * its limit of time or memory. `busy`: the queue is full, or the node is short of CPU time or is stopping; the caller
   * may retry.
   */
  readonly kind: 'invalid' | 'exhausted' | 'busy'
  /** The full error message, including the line and column if they are known. */
  readonly message: string
  /** The line and column are 1-based. */
  readonly line?: number
  readonly column?: number
}

export type SchemaResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly problem: SchemaProblem }

export interface SchemaParseOptions {
  /**
   * Accept what other registries accept, such as an Avro default of the wrong type. Used for imports and lookups.
   * Defaults to false.
   */
  readonly lenient?: boolean
}

/** Parses and compares schemas off the event loop. A promise rejects only on a bug. */
export interface SchemaFormats {
  parse(schema: SchemaWithReferences, options?: SchemaParseOptions): Promise<SchemaResult<CanonicalSchema>>
  /** Returns the conflicts with the newest incompatible version, or an empty list if the schema is compatible. */
  check(check: CompatibilityCheck): Promise<SchemaResult<readonly Incompatibility[]>>
  /**
   * Renders the schema in an output `format` of the REST API: `serialized` (Protobuf only: a base64 FileDescriptorProto
   * named `fileName`, or "default") or `resolved` (Avro only: references are inlined). The internal format `comparable`
   * gives the same text for equivalent schemas, and is never stored. Any other format returns the text unchanged.
   */
  render(schema: SchemaWithReferences, format: string, fileName?: string): Promise<SchemaResult<string>>
  /** Returns why no record can be checked against the schema, or null. */
  whyUncheckable(schema: SchemaWithReferences): Promise<SchemaResult<string | null>>
  /** Ends the worker thread. Pending and later calls return `busy`. */
  close(): Promise<void>
}
