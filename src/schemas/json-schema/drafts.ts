// Detects the draft of a JSON Schema, and creates the Ajv validator for it.

import { createRequire } from 'node:module'
import { Ajv, type AnySchemaObject, type Options } from 'ajv'
import { Ajv2019 } from 'ajv/dist/2019.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import draft04 from 'ajv-draft-04'
import { type ExactJson, ExactJsonObject } from '../exact-json.ts'

const META_SCHEMAS = {
  4: 'http://json-schema.org/draft-04/schema',
  6: 'http://json-schema.org/draft-06/schema',
  7: 'http://json-schema.org/draft-07/schema',
  2019: 'https://json-schema.org/draft/2019-09/schema',
  2020: 'https://json-schema.org/draft/2020-12/schema',
} as const

export type JsonSchemaDraft = keyof typeof META_SCHEMAS

export function draftOfUri(uri: string): JsonSchemaDraft | undefined {
  const match = /^https?:\/\/json-schema\.org\/draft(?:-0([467])|\/(2019|2020)-\d\d)\/schema(?:#|$)/.exec(uri)
  return match === null ? undefined : (Number(match[1] ?? match[2]) as JsonSchemaDraft)
}

/** Draft 7 unless `$schema` names another, as in Confluent's registry. */
export function draftOf(root: ExactJson): JsonSchemaDraft {
  const uri = root instanceof ExactJsonObject ? root.get('$schema') : undefined
  return (typeof uri === 'string' ? draftOfUri(uri) : undefined) ?? 7
}

export function metaSchemaUri(draft: JsonSchemaDraft): string {
  return META_SCHEMAS[draft]
}

/**
 * Creates a validator that never fetches anything, because it has no `loadSchema`. `format` is treated as an annotation and not
 * validated.
 */
export function createAjv(draft: JsonSchemaDraft): Ajv {
  const options: Options = {
    strict: false,
    logger: false,
    validateFormats: false,
    validateSchema: false,
    ownProperties: true,
  }
  if (draft === 4) return new draft04.default(options)
  if (draft > 7) return draft === 2019 ? new Ajv2019(options) : new Ajv2020(options)
  const draft06 = createRequire(import.meta.url)('ajv/dist/refs/json-schema-draft-06.json') as AnySchemaObject
  return new Ajv(options).addMetaSchema(draft06)
}
