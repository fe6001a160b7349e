// The compatibility rules for JSON arrays.

import { type ExactJson, ExactNumber, ExactObject } from '../exact-json.ts'
import type { SchemaDifference } from '../schema.ts'
import { listAt } from './keywords.ts'
import { boundDifferences, jsonDifference, type RuleInput, unchangedKeywords, valuesAt } from './rules.ts'

interface Items {
  readonly tupleKeyword: string
  readonly tuple: readonly ExactJson[]
  readonly restKeyword: string
  /** For the items after the tuple. */
  readonly rest: ExactJson
}

/** Draft 2020-12 has `prefixItems` and `items` where earlier drafts have `items` and `additionalItems`. */
function itemsOf(schema: ExactObject, withUnevaluated: boolean): Items {
  const isOldTuple = Array.isArray(schema.get('items'))
  const tupleKeyword = isOldTuple ? 'items' : 'prefixItems'
  const own = isOldTuple ? 'additionalItems' : 'items'
  const restKeyword = schema.has(own) || !withUnevaluated ? own : 'unevaluatedItems'
  return { tupleKeyword, tuple: listAt(schema, tupleKeyword), restKeyword, rest: schema.get(restKeyword) ?? true }
}

export function arrayDifferences(input: RuleInput): SchemaDifference[] {
  const { reader, writers } = input
  const read = itemsOf(reader, true)
  // What other schemas evaluate is exempt from `unevaluatedItems`, so it is a known constraint only where there are none.
  const written = writers.map((writer) => itemsOf(writer, writers.length === 1))
  const length = written.reduce((max, { tuple }) => Math.max(max, tuple.length), read.tuple.length)
  const positions = Array.from({ length }, (_, i) => {
    const path = `/${read.tupleKeyword}/${i}`
    const theirs = written.map(({ tuple, rest }) => tuple[i] ?? rest)
    const found = input.compare(path, read.tuple[i] ?? read.rest, theirs)
    if (found.length === 0) return found
    if (i >= read.tuple.length && read.rest === false) {
      return jsonDifference(
        'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL',
        path,
        'the reader allows no item at this position',
      )
    }
    if (!written.every(({ tuple, rest }) => i >= tuple.length && rest === true)) return found
    return jsonDifference(
      'ITEM_ADDED_TO_OPEN_CONTENT_MODEL',
      path,
      'the reader restricts this item, and the writer allows any value',
    )
  })
  const restPath = `/${read.restKeyword}`
  const rest = input.compare(
    restPath,
    read.rest,
    written.map((items) => items.rest),
  )
  const isUniqueAdded = reader.get('uniqueItems') === true && !valuesAt(writers, 'uniqueItems').includes(true)
  return [
    ...positions.flat(),
    ...(rest.length > 0 && read.rest === false ? additionalItemsRemoved(restPath) : rest),
    ...(isUniqueAdded
      ? jsonDifference(
          'UNIQUE_ITEMS_ADDED',
          '/uniqueItems',
          'the writer allows duplicate items, and the reader does not',
        )
      : []),
    ...boundDifferences(input, 'Items'),
    ...containsDifferences(input),
    ...additionalItemsWithoutTuple(input),
  ]
}

/** The counts are compared only for the same `contains`. */
function containsDifferences(input: RuleInput): SchemaDifference[] {
  const { reader } = input
  const changed = unchangedKeywords(input, ['contains'])
  if (changed.length > 0 || !reader.has('contains')) return changed
  const withDefault = (schema: ExactObject): ExactObject =>
    new ExactObject([['minContains', new ExactNumber('1')], ...schema])
  const writers = input.writers
    .filter((writer) => input.same(reader.get('contains'), writer.get('contains')))
    .map(withDefault)
  return boundDifferences({ ...input, reader: withDefault(reader), writers }, 'Contains')
}

/** Validators ignore `additionalItems` without `items`. Confluent's registry compares it all the same, so a change fails in both. */
function additionalItemsWithoutTuple(input: RuleInput): SchemaDifference[] {
  const { reader, writers } = input
  if ([reader, ...writers].some((one) => one.has('items') || one.has('prefixItems'))) return []
  const read = reader.get('additionalItems') ?? true
  const found = input.compare('/additionalItems', read, valuesAt(writers, 'additionalItems'))
  return found.length > 0 && read === false ? additionalItemsRemoved('/additionalItems') : found
}

function additionalItemsRemoved(path: string): SchemaDifference[] {
  const description = 'the writer allows additional items, and the reader does not'
  return jsonDifference('ADDITIONAL_ITEMS_REMOVED', path, description)
}
