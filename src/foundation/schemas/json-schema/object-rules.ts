// The compatibility rules for JSON objects. An object's content model is open if it allows any undeclared property,
// closed if it allows none, and otherwise partially open.
//
// Each rule reports objects that the writer's schema allows and the reader's rejects. `writers` are the writer's
// subschemas that all apply to the same value. `conjuncts` lists such subschemas, through `$ref` and `allOf`.

import { type ExactJson, ExactJsonObject } from '../exact-json.ts'
import type { SchemaDifference } from '../schema.ts'
import { readArrayKeyword, readObjectKeyword, escapeJsonPointerKey } from './keywords.ts'
import { minMaxDifferences, jsonDifference, type ReaderAndWriterSchemas, keywordValues } from './rules.ts'

export function objectDifferences(input: ReaderAndWriterSchemas): SchemaDifference[] {
  const { reader, writers } = input
  return [
    ...declaredProperties(input),
    ...undeclaredProperties(input),
    ...requiredProperties(input),
    ...dependencies(input),
    ...minMaxDifferences(input, 'Properties'),
    ...input.compare('/propertyNames', reader.get('propertyNames') ?? true, [
      new ExactJsonObject([['type', 'string']]),
      ...keywordValues(writers, 'propertyNames'),
    ]),
  ]
}

const namesIn = (schemas: readonly ExactJsonObject[], keyword: string): Set<string> =>
  new Set(schemas.flatMap((schema) => [...readObjectKeyword(schema, keyword).keys()]))

/**
 * Returns the subschemas of `schema` that apply to the property `name`. If a `patternProperties` pattern cannot be
 * evaluated, the subschemas that might apply are included only if `assume` is true.
 */
function schemasFor(
  input: ReaderAndWriterSchemas,
  schema: ExactJsonObject,
  name: string,
  assume: boolean,
): ExactJson[] {
  const declared = readObjectKeyword(schema, 'properties').get(name)
  const found = declared === undefined ? [] : [declared]
  let isAdditional = declared === undefined
  for (const [pattern, subschema] of readObjectKeyword(schema, 'patternProperties')) {
    const matches = input.matches(pattern, name)
    if (matches ?? assume) found.push(subschema)
    if (matches ?? !assume) isAdditional = false
  }
  return isAdditional ? [...found, ...keywordValues([schema], 'additionalProperties')] : found
}

function declaredProperties(input: ReaderAndWriterSchemas): SchemaDifference[] {
  const { reader, writers } = input
  const [read, written] = [namesIn([reader], 'properties'), namesIn(writers, 'properties')]
  const branches = ['anyOf', 'oneOf'].flatMap((keyword) => readArrayKeyword(reader, keyword))
  const evaluated = reader.has('unevaluatedProperties')
    ? namesIn(input.conjuncts([reader, ...branches]), 'properties')
    : read
  return [...new Set([...read, ...written])].flatMap((name) => {
    input.budget.spend(writers.length)
    const path = `/properties/${escapeJsonPointerKey(name)}`
    const ours = schemasFor(input, reader, name, true)
    if (ours.length === 0 && !evaluated.has(name)) ours.push(...keywordValues([reader], 'unevaluatedProperties'))
    const theirs = writers.flatMap((writer) => schemasFor(input, writer, name, false))
    if (theirs.length === 0) theirs.push(...keywordValues(writers, 'unevaluatedProperties'))
    const found = ours.flatMap((schema) => input.compare(path, schema, theirs))
    const [first] = found
    if (first === undefined || (read.has(name) && written.has(name))) return found
    if (!read.has(name)) {
      return ours.includes(false)
        ? jsonDifference(
            'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
            path,
            'the writer has this property, and the reader allows no undeclared ones',
          )
        : jsonDifference('PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL', path, first.description)
    }
    if (!theirs.every((schema) => schema === true || input.same(schema, new ExactJsonObject()))) {
      return jsonDifference('PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL', path, first.description)
    }
    if (input.isLenient) return []
    return jsonDifference(
      'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
      path,
      'the writer allows any value for this undeclared property, and the reader restricts it; ' +
        'use "additionalProperties": false, or the compatibility policy LENIENT ' +
        '(send {"compatibilityPolicy": "LENIENT"} to the registry with PUT /config/{subject})',
    )
  })
}

/**
 * Compares `patternProperties` and `additionalProperties`. Patterns are matched by their text, and different patterns
 * are assumed to overlap.
 */
function undeclaredProperties(input: ReaderAndWriterSchemas): SchemaDifference[] {
  const { reader, writers } = input
  const restKeyword = reader.has('additionalProperties') ? 'additionalProperties' : 'unevaluatedProperties'
  const rest = reader.get(restKeyword) ?? true
  const additional = keywordValues(writers, 'additionalProperties')
  const writtenRest = additional.length > 0 ? additional : keywordValues(writers, 'unevaluatedProperties')
  const read = readObjectKeyword(reader, 'patternProperties')
  const written = writers.flatMap((writer) => [...readObjectKeyword(writer, 'patternProperties')])
  const pathOf = (pattern: string): string => `/patternProperties/${escapeJsonPointerKey(pattern)}`
  const patterns = [...read].flatMap(([pattern, schema]) => {
    input.budget.spend(written.length)
    const same = written.filter(([other]) => other === pattern).map(([, theirs]) => theirs)
    const alternatives = same.length > 0 ? [same] : [writtenRest, ...written.map(([, theirs]) => [theirs])]
    return alternatives.flatMap((theirs) => input.compare(pathOf(pattern), schema, theirs))
  })
  const dropped = written.flatMap(([pattern, theirs]) =>
    read.has(pattern) ? [] : input.compare(pathOf(pattern), rest, [theirs]),
  )
  const [first] = input.compare('', rest, writtenRest)
  if (first === undefined) return [...patterns, ...dropped]
  const narrowed =
    rest === false
      ? jsonDifference(
          'ADDITIONAL_PROPERTIES_REMOVED',
          `/${restKeyword}`,
          'the writer allows undeclared properties, and the reader does not',
        )
      : jsonDifference('ADDITIONAL_PROPERTIES_NARROWED', `/${restKeyword}${first.path}`, first.description)
  return [...patterns, ...dropped, ...narrowed]
}

/**
 * Reports properties that the reader requires and the writer may omit. As in Confluent's registry, properties with a
 * default are exempt.
 */
function requiredProperties(input: ReaderAndWriterSchemas): SchemaDifference[] {
  const written = new Set(input.writers.flatMap((writer) => readArrayKeyword(writer, 'required')))
  return readArrayKeyword(input.reader, 'required').flatMap((name) => {
    if (typeof name !== 'string' || written.has(name)) return []
    const property = readObjectKeyword(input.reader, 'properties').get(name) ?? true
    if (input.conjuncts([property]).some((schema) => schema.has('default'))) return []
    const description = 'the reader requires this property and has no default for it, and the writer may omit it'
    return jsonDifference('REQUIRED_ATTRIBUTE_ADDED', `/properties/${escapeJsonPointerKey(name)}`, description)
  })
}

const DEPENDENCY_KEYWORDS = ['dependencies', 'dependentRequired', 'dependentSchemas']

function dependencies(input: ReaderAndWriterSchemas): SchemaDifference[] {
  const { reader, writers } = input
  const required = new Set(writers.flatMap((writer) => readArrayKeyword(writer, 'required')))
  return DEPENDENCY_KEYWORDS.flatMap((keyword) =>
    [...readObjectKeyword(reader, keyword)].flatMap(([name, dependency]) => {
      input.budget.spend(writers.length)
      const path = `/${keyword}/${escapeJsonPointerKey(name)}`
      const theirs = writers
        .flatMap((writer) => DEPENDENCY_KEYWORDS.map((each) => readObjectKeyword(writer, each).get(name)))
        .filter((each) => each !== undefined)
      if (!Array.isArray(dependency)) {
        const schemas = theirs.filter((each) => !Array.isArray(each))
        // Dependencies apply only to objects, so add `type: object` to the writer's side. As in Confluent's registry,
        // skip this if the writer's dependency declares another type.
        const isOfOtherType = keywordValues(input.conjuncts(schemas), 'type').some(
          (type) => ![type].flat().includes('object'),
        )
        const object = isOfOtherType ? [] : [new ExactJsonObject([['type', 'object']])]
        return input.compare(path, dependency, [...object, ...schemas])
      }
      const implied = new Set(theirs.flat())
      const missing = dependency.filter((other) => !implied.has(other) && !required.has(other))
      if (missing.length === 0) return []
      const rule = theirs.length === 0 ? 'DEPENDENCY_ARRAY_ADDED' : 'DEPENDENCY_ARRAY_EXTENDED'
      return jsonDifference(
        rule,
        path,
        `with this property the reader requires ${missing.join(', ')}, and the writer does not`,
      )
    }),
  )
}
