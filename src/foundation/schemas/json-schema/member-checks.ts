// The keywords that judge the members of an object or the items of an array.

import type { ExactJson } from '../exact-json.ts'
import { type Check, type CompiledSchema, violation, violationWithin, type SchemaSite } from './checks.ts'
import { readObjectKeyword } from './keywords.ts'
import { readCount } from './value-checks.ts'
import { isJsonObject } from './values.ts'

export function memberChecks(site: SchemaSite): (Check | undefined)[] {
  return [
    requiredCheck(site.keywords.get('required'), (name) => `must have required property '${name}'`),
    propertiesCheck(site),
    propertyNamesCheck(site),
    ...dependencyChecks(site),
    itemsCheck(site),
    containsCheck(site),
  ]
}

/** Compiles a keyword that takes the members or items that others left, with a clearer reason for `false`. */
function compileRest({ keywords, compile }: SchemaSite, keyword: string, what: string): CompiledSchema | undefined {
  const failed = violation(`must NOT have ${what}`)
  return keywords.get(keyword) === false ? { check: () => failed } : compile(keywords.get(keyword))
}

function requiredCheck(required: ExactJson | undefined, reasonOf: (name: string) => string): Check | undefined {
  if (!Array.isArray(required)) return undefined
  const names = required.filter((name) => typeof name === 'string')
  return (value) => {
    if (!isJsonObject(value)) return undefined
    for (const name of names) if (!Object.hasOwn(value, name)) return violation(reasonOf(name))
    return undefined
  }
}

function propertiesCheck(site: SchemaSite): Check | undefined {
  const { keywords, compile, pattern } = site
  const named = new Map([...readObjectKeyword(keywords, 'properties')].map(([name, each]) => [name, compile(each)]))
  const patterned = [...readObjectKeyword(keywords, 'patternProperties')].map(([text, each]) => ({
    names: pattern(text),
    schema: compile(each),
  }))
  const additional = compileRest(site, 'additionalProperties', 'additional properties')
  if (named.size === 0 && patterned.length === 0 && additional === undefined) return undefined
  return (value, evaluated) => {
    if (!isJsonObject(value)) return undefined
    for (const name in value) {
      const member = value[name]
      const declared = named.get(name)
      let isCovered = declared !== undefined || named.has(name)
      let failed = declared?.check(member, undefined)
      for (const { names, schema } of patterned) {
        if (!names.test(name)) continue
        isCovered = true
        failed ??= schema?.check(member, undefined)
      }
      if (!isCovered) failed = additional?.check(member, undefined)
      if (failed !== undefined) return violationWithin(name, failed)
      if (isCovered || additional !== undefined) evaluated?.add(name)
    }
    return undefined
  }
}

function propertyNamesCheck({ keywords, compile }: SchemaSite): Check | undefined {
  const schema = compile(keywords.get('propertyNames'))
  if (schema === undefined) return undefined
  return (value) => {
    if (!isJsonObject(value)) return undefined
    for (const name in value) {
      const failed = schema.check(name, undefined)
      if (failed !== undefined) return violationWithin(name, violation(`its name ${failed.reason}`))
    }
    return undefined
  }
}

function dependencyChecks({ keywords, compile }: SchemaSite): Check[] {
  return ['dependencies', 'dependentRequired', 'dependentSchemas'].flatMap((keyword) =>
    [...readObjectKeyword(keywords, keyword)].map(([name, needed]): Check => {
      const check = requiredCheck(needed, (other) => `must have property ${other} when property ${name} is present`)
      const schema = check === undefined ? compile(needed) : { check }
      return (value, evaluated) =>
        isJsonObject(value) && Object.hasOwn(value, name) ? schema?.check(value, evaluated) : undefined
    }),
  )
}

/** Before draft 2020-12, a tuple is an array in `items`, and `additionalItems` takes the rest. */
function itemsCheck(site: SchemaSite): Check | undefined {
  const { keywords, compile } = site
  const isOldTuple = Array.isArray(keywords.get('items'))
  const declared = keywords.get(isOldTuple ? 'items' : 'prefixItems')
  const tuple = Array.isArray(declared) ? declared.map(compile) : []
  const rest = compileRest(site, isOldTuple ? 'additionalItems' : 'items', `more than ${tuple.length} items`)
  if (tuple.length === 0 && rest === undefined) return undefined
  return (value, evaluated) => {
    if (!Array.isArray(value)) return undefined
    const count = rest === undefined ? Math.min(tuple.length, value.length) : value.length
    for (let i = 0; i < count; i++) {
      const failed = (i < tuple.length ? tuple[i] : rest)?.check(value[i], undefined)
      if (failed !== undefined) return violationWithin(i, failed)
      evaluated?.add(i)
    }
    return undefined
  }
}

function containsCheck({ keywords, compile, draft }: SchemaSite): Check | undefined {
  const schema = compile(keywords.get('contains'))
  if (schema === undefined) return undefined
  const [min, max] = [readCount(keywords, 'minContains') ?? 1, readCount(keywords, 'maxContains') ?? Infinity]
  const failed = violation(
    `must contain at least ${min}${max === Infinity ? '' : ` and no more than ${max}`} valid item(s)`,
  )
  return (value, evaluated) => {
    if (!Array.isArray(value)) return undefined
    let count = 0
    for (let i = 0; i < value.length; i++) {
      if (schema.check(value[i], undefined) !== undefined) continue
      count++
      if (draft >= 2020) evaluated?.add(i)
    }
    return count < min || count > max ? failed : undefined
  }
}

/** Adds `unevaluatedProperties` and `unevaluatedItems` to `others`, the check of the schema's other keywords. */
export function withUnevaluated(site: SchemaSite, others: Check): Check {
  const ofMembers = compileRest(site, 'unevaluatedProperties', 'unevaluated properties')
  const ofItems = compileRest(site, 'unevaluatedItems', 'unevaluated items')
  if (ofMembers === undefined && ofItems === undefined) return others
  return (value, outer) => {
    const schema = Array.isArray(value) ? ofItems : isJsonObject(value) ? ofMembers : undefined
    if (schema === undefined) return others(value, outer)
    const evaluated = new Set<string | number>()
    const failed = others(value, evaluated)
    if (failed !== undefined) return failed
    for (const [key, member] of Array.isArray(value) ? value.entries() : Object.entries(value as object)) {
      const left = evaluated.has(key) ? undefined : schema.check(member, undefined)
      if (left !== undefined) return violationWithin(key, left)
      outer?.add(key)
    }
    return undefined
  }
}
