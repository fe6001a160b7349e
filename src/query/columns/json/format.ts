// Columns from a JSON Schema. The schema supplies the types, but records are not validated against it.

import { type ExactJson, ExactJsonNumber, ExactJsonObject } from '../../../schemas/exact-json.ts'
import { readArrayKeyword, readObjectKeyword } from '../../../schemas/json-schema/keywords.ts'
import { alternativesOf, type JsonSchemaGraph, loadJsonSchema } from '../../../schemas/json-schema/load.ts'
import { InvalidRecordError } from '../../../schemas/records/codec.ts'
import type { SchemaWithReferences } from '../../../schemas/schema.ts'
import type { Shape } from '../shape.ts'
import type { ScalarColumnKind } from '../types.ts'
import type { ValueFormat } from '../value-format.ts'
import { isJson, JsonCursor, OPEN_BRACE } from './cursor.ts'
import { jsonObjectReader } from './read.ts'
import { setSearchableText } from './text.ts'

const SCALARS: ReadonlyMap<ExactJson | undefined, ScalarColumnKind> = new Map([
  ['boolean', 'BOOLEAN'],
  ['integer', 'BIGINT'],
  ['number', 'DOUBLE'],
  ['string', 'VARCHAR'],
])

export function jsonSchemaColumns(source: SchemaWithReferences): ValueFormat {
  const graph = loadJsonSchema(source, true)
  return {
    isJson: true,
    hasRootUnion: false,
    describe(root) {
      const schemas = alternativesOf(graph, [graph.root])
      describeProperties(graph, schemas, root, [schemas])
    },
    reader(fields) {
      const cursor = new JsonCursor()
      const read = jsonObjectReader(fields)
      return (payload, row) => {
        if (cursor.start(payload).peek() === OPEN_BRACE) read(cursor, row)
        else cursor.skipValue()
        cursor.finish()
      }
    },
    setText(buffer, row, payload) {
      if (!isJson(payload)) throw new InvalidRecordError('invalid JSON')
      setSearchableText(buffer, row, payload)
    },
  }
}

/** The schemas of each enclosing value. */
type Ancestors = readonly (readonly ExactJsonObject[])[]

function describe(graph: JsonSchemaGraph, declared: readonly ExactJson[], shape: Shape, ancestors: Ancestors): void {
  const schemas = alternativesOf(graph, declared)
  const isRecursive = ancestors.some((outer) => schemas.some((one) => hasChildren(one) && outer.includes(one)))
  if (isRecursive) return shape.addScalar({ kind: 'JSON' })
  const inner = [...ancestors, schemas]
  const types = new Set(schemas.flatMap((schema) => [schema.get('type')].flat()))
  for (const type of types) {
    const kind = SCALARS.get(type)
    if (kind !== undefined) shape.addScalar({ kind })
  }
  for (const schema of schemas) {
    for (const value of [...readArrayKeyword(schema, 'enum'), schema.get('const') ?? null]) describeValue(value, shape)
  }
  if (types.has('object')) shape.addStruct()
  describeProperties(graph, schemas, shape, inner)
  if (!types.has('array')) return
  const items = schemas.flatMap((schema) => [schema.get('items') ?? true, schema.get('prefixItems') ?? true].flat())
  const element = shape.element('LIST')
  if (element !== undefined) describe(graph, items, element, inner)
}

function describeProperties(
  graph: JsonSchemaGraph,
  schemas: readonly ExactJsonObject[],
  shape: Shape,
  ancestors: Ancestors,
): void {
  const properties = schemas.flatMap((schema) => [...readObjectKeyword(schema, 'properties')])
  for (const [name, entries] of Map.groupBy(properties, ([key]) => key)) {
    const field = shape.field(name)
    const declared = entries.map(([, schema]) => schema)
    if (field !== undefined) describe(graph, declared, field, ancestors)
  }
  // A nested object whose keys are data has no fixed fields, whatever the sample shows.
  const isMap = (schema: ExactJsonObject): boolean =>
    schema.has('patternProperties') || schema.get('additionalProperties') instanceof ExactJsonObject
  if (properties.length === 0 && schemas.some(isMap)) shape.addScalar({ kind: 'JSON' })
}

function describeValue(value: ExactJson, shape: Shape): void {
  if (value instanceof ExactJsonNumber) shape.addNumber(value.text)
  else if (typeof value === 'string') shape.addScalar({ kind: 'VARCHAR' })
  else if (value !== null) shape.addScalar({ kind: typeof value === 'boolean' ? 'BOOLEAN' : 'JSON' })
}

const hasChildren = (schema: ExactJsonObject): boolean =>
  schema.has('properties') || schema.has('items') || schema.has('prefixItems')
