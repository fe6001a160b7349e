// What each schema format implements. `Parsed` is the format's own model of a schema with its references.

import type {
  CanonicalSchema,
  CompatibilityCheck,
  SchemaDifference,
  SchemaParseOptions,
  SchemaSource,
} from './schema.ts'

/** The methods throw InvalidSchemaError and TooComplexError. */
export interface SchemaFormat<Parsed> {
  parse(source: SchemaSource, options: SchemaParseOptions): Parsed
  canonical(schema: Parsed): CanonicalSchema
  /** Why `reader` cannot read everything that `writer` can write. */
  differences(pair: {
    readonly reader: Parsed
    readonly writer: Parsed
    readonly policy: CompatibilityCheck['policy']
  }): SchemaDifference[]
  /** Undefined if `format` does not apply to this type of schema. */
  render?(schema: Parsed, format: string, fileName: string): string | undefined
}
