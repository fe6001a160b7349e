// The keywords that apply subschemas to the value itself.

import {
  type Check,
  type CompiledSchema,
  type Evaluated,
  type Violation,
  violation,
  type SchemaSite,
} from './checks.ts'
import { readArrayKeyword } from './keywords.ts'

export function logicChecks(site: SchemaSite): (Check | undefined)[] {
  const { keywords, compile } = site
  const listed = (keyword: string) => readArrayKeyword(keywords, keyword).flatMap((each) => compile(each) ?? [])
  const excluded = compile(keywords.get('not'))
  const matchesExcluded = violation('must NOT be valid against the schema in "not"')
  return [
    ...listed('allOf').map(
      (schema): Check =>
        (value, evaluated) =>
          schema.check(value, evaluated),
    ),
    alternativesCheck(listed('anyOf'), false),
    alternativesCheck(listed('oneOf'), true),
    excluded && ((value) => (excluded.check(value, undefined) === undefined ? matchesExcluded : undefined)),
    conditionCheck(site),
  ]
}

/** Applies a schema that may fail without failing the value. What a failed one has evaluated does not count. */
function attempt(schema: CompiledSchema, value: unknown, evaluated: Evaluated | undefined): Violation | undefined {
  if (evaluated === undefined) return schema.check(value, undefined)
  const own: Evaluated = new Set()
  const failed = schema.check(value, own)
  if (failed === undefined) for (const key of own) evaluated.add(key)
  return failed
}

function alternativesCheck(schemas: readonly CompiledSchema[], isExclusive: boolean): Check | undefined {
  if (schemas.length === 0) return undefined
  const mismatch = violation(isExclusive ? 'must match exactly one schema in oneOf' : 'must match a schema in anyOf')
  return (value, evaluated) => {
    let matches = 0
    // If only one alternative has the value's type, as with an optional field, its violation says the most.
    let closest: Violation | undefined
    for (const schema of schemas) {
      const failed = attempt(schema, value, evaluated)
      if (failed === undefined) {
        if (++matches > 1 && isExclusive) return mismatch
        if (!isExclusive && evaluated === undefined) break
      } else if (failed.isWrongType !== true) closest = closest === undefined ? failed : mismatch
    }
    return matches > 0 ? undefined : (closest ?? mismatch)
  }
}

function conditionCheck({ keywords, compile }: SchemaSite): Check | undefined {
  const condition = compile(keywords.get('if'))
  if (condition === undefined) return undefined
  const [consequence, alternative] = [compile(keywords.get('then')), compile(keywords.get('else'))]
  return (value, evaluated) =>
    (attempt(condition, value, evaluated) === undefined ? consequence : alternative)?.check(value, evaluated)
}
