// JSON Schema records. The payload is JSON text, so the schema matters only for checking and encoding.

import { isUtf8 } from 'node:buffer'
import { InvalidSchemaError } from '../errors.ts'
import { printExactJson } from '../exact-json.ts'
import {
  InvalidRecordError,
  parseRecordJson,
  type RecordCodec,
  type RecordProblem,
  recordProblem,
} from '../records/codec.ts'
import type { ReferencedSchema, SchemaWithReferences } from '../schema.ts'
import { createAjv } from './ajv.ts'
import { fieldKindsOf } from './field-kinds.ts'
import { alternativesOf, loadJsonSchema } from './load.ts'
import { compileValidator, type JsonValidator } from './validator.ts'
import { parseJsonValue } from './values.ts'

export function jsonSchemaCodec(source: SchemaWithReferences): RecordCodec {
  const graph = loadJsonSchema(source, true)
  const objects = alternativesOf(graph, [graph.root])
  let compiled: JsonValidator | InvalidSchemaError | undefined
  const validator = (): JsonValidator | InvalidSchemaError => (compiled ??= compile(source))
  const checkText = (text: string): RecordProblem | undefined => {
    const validate = validator()
    if (validate instanceof InvalidSchemaError) throw validate
    try {
      const failed = validate(parseJsonValue(text))
      return failed && recordProblem(failed.reason, failed.path)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      return recordProblem(error.message)
    }
  }
  return {
    decode: (payload) => ({ json: printExactJson(parseRecordJson(textOf(payload))) }),
    encode(value) {
      const text = printExactJson(value)
      const problem = checkText(text)
      if (problem !== undefined) throw new InvalidRecordError(problem.reason, problem.path)
      return Buffer.from(text)
    },
    check: (payload) => (isUtf8(payload) ? checkText(textOf(payload)) : recordProblem('invalid JSON: not UTF-8')),
    whyUncheckable() {
      const validate = validator()
      return validate instanceof InvalidSchemaError ? validate.message : undefined
    },
    fieldKinds: (name) => fieldKindsOf(graph, objects, name),
  }
}

/** Skips a byte order mark, as the parsers of Java and Python do. */
function textOf(payload: Uint8Array): string {
  const start = payload[0] === 0xef && payload[1] === 0xbb && payload[2] === 0xbf ? 3 : 0
  return Buffer.from(payload.buffer, payload.byteOffset + start, payload.length - start).toString()
}

function compile(source: SchemaWithReferences): JsonValidator | InvalidSchemaError {
  try {
    const references = [...source.references, ...metaSchemasUsedBy(source)]
    return compileValidator(loadJsonSchema({ ...source, references }, true, 'of the root'))
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error
    return new InvalidSchemaError(`records cannot be validated against this schema: ${error.message}`)
  }
}

/** A schema may refer to the drafts' meta-schemas without listing them as references. Ajv has copies of them. */
function metaSchemasUsedBy({ text, references }: SchemaWithReferences): ReferencedSchema[] {
  const texts = [text, ...references.map((reference) => reference.text)]
  if (!texts.some((each) => /"\$ref"\s*:\s*"https?:\/\/json-schema\.org\//.test(each))) return []
  return ([4, 7, 2019, 2020] as const).flatMap((draft) =>
    Object.entries(createAjv(draft).schemas).map(([name, meta]) => ({ name, text: JSON.stringify(meta?.schema) })),
  )
}
