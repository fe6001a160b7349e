// The JSON kinds of a top-level field, by which a CSV cell is converted.

import { type ExactJson, ExactJsonObject } from '../exact-json.ts'
import { type JsonKind, jsonKindOf } from '../records/codec.ts'
import { SCHEMA_LIMITS } from '../limits.ts'
import { readArrayKeyword, readObjectKeyword } from './keywords.ts'
import { alternativesOf, type JsonSchemaGraph } from './load.ts'

const KINDS: readonly JsonKind[] = ['null', 'boolean', 'number', 'string', 'array', 'object']

/**
 * `objects` are the alternatives of the root. The `type` and `enum` of a declared field decide. Without them, the cell
 * stays text if it may, and only otherwise do `const` and `additionalProperties` count.
 */
export function fieldKindsOf(
  graph: JsonSchemaGraph,
  objects: readonly ExactJsonObject[],
  name: string,
): readonly JsonKind[] | undefined {
  const declaredIn = (object: ExactJsonObject) => readObjectKeyword(object, 'properties').get(name)
  const schemaIn = (object: ExactJsonObject): ExactJson =>
    declaredIn(object) ?? (object.has('patternProperties') || (object.get('additionalProperties') ?? true))
  const declared = alternativesOf(
    graph,
    objects.map((object) => declaredIn(object) ?? true),
  ).flatMap(listedKinds)
  if (declared.length > 0) return declared
  const excludesText = exclusionTest(
    graph,
    (schema) => ownKinds(schema).length > 0 && !ownKinds(schema).includes('string'),
  )
  if (!exclusionTest(graph, (object) => excludesText(schemaIn(object)))(graph.root)) return undefined
  const kinds = alternativesOf(graph, objects.map(schemaIn)).flatMap(ownKinds)
  return kinds.length === 0 ? undefined : kinds
}

function listedKinds(schema: ExactJsonObject): JsonKind[] {
  const types = [schema.get('type')].flat().map((type) => (type === 'integer' ? 'number' : type))
  return [...KINDS.filter((kind) => types.includes(kind)), ...readArrayKeyword(schema, 'enum').map(jsonKindOf)]
}

function ownKinds(schema: ExactJsonObject): JsonKind[] {
  const constant = schema.get('const')
  return constant === undefined ? listedKinds(schema) : [jsonKindOf(constant)]
}

/** Returns a test of whether every way to meet a schema includes one that `excludes` holds for. In doubt, it is false. */
function exclusionTest(
  { refs }: JsonSchemaGraph,
  excludes: (schema: ExactJsonObject) => boolean,
): (schema: ExactJson) => boolean {
  const known = new Map<ExactJsonObject, boolean>()
  const test = (schema: ExactJson, depth: number): boolean => {
    if (!(schema instanceof ExactJsonObject) || depth > SCHEMA_LIMITS.depthMax) return schema === false
    return known.getOrInsertComputed(schema, () => {
      // This ends a loop of references.
      known.set(schema, false)
      const inner = (each: ExactJson): boolean => test(each, depth + 1)
      const conjuncts = [...(refs.get(schema)?.targets ?? []), ...readArrayKeyword(schema, 'allOf')]
      const choices = ['anyOf', 'oneOf'].map((keyword) => readArrayKeyword(schema, keyword))
      return excludes(schema) || conjuncts.some(inner) || choices.some((each) => each.length > 0 && each.every(inner))
    })
  }
  return (schema) => test(schema, 0)
}
