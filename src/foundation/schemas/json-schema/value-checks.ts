// The keywords that judge a value without a subschema: its type, its bounds and its size.

import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonNumber, type ExactJsonObject, printExactJson } from '../exact-json.ts'
import { type Check, type Violation, violation, type SchemaSite } from './checks.ts'
import { compareNumbers, isJsonNumber, isWholeNumber, multipleTest, parseJsonNumber } from './numbers.ts'
import { isJsonObject, JsonValueSet, jsonValueOf } from './values.ts'

const TYPE_TESTS: ReadonlyMap<ExactJson, (value: unknown) => boolean> = new Map([
  ['null', (value: unknown) => value === null],
  ['boolean', (value: unknown) => typeof value === 'boolean'],
  ['string', (value: unknown) => typeof value === 'string'],
  ['number', isJsonNumber],
  ['integer', isWholeNumber],
  ['array', Array.isArray],
  ['object', isJsonObject],
])

export function valueChecks({ keywords, pattern }: SchemaSite): (Check | undefined)[] {
  const [allowed, constant, text] = [keywords.get('enum'), keywords.get('const'), keywords.get('pattern')]
  return [
    typeCheck(keywords.get('type')),
    Array.isArray(allowed) ? memberCheck(allowed, 'must be equal to one of the allowed values') : undefined,
    constant === undefined ? undefined : memberCheck([constant], 'must be equal to constant'),
    ...boundChecks(keywords, 'minimum', 'exclusiveMinimum', '>'),
    ...boundChecks(keywords, 'maximum', 'exclusiveMaximum', '<'),
    multipleCheck(keywords.get('multipleOf')),
    sizeCheck(keywords, 'Length', 'characters', (value) => (typeof value === 'string' ? codePoints(value) : undefined)),
    sizeCheck(keywords, 'Items', 'items', (value) => (Array.isArray(value) ? value.length : undefined)),
    sizeCheck(keywords, 'Properties', 'properties', (value) =>
      isJsonObject(value) ? Object.keys(value).length : undefined,
    ),
    typeof text === 'string' ? patternCheck(text, pattern) : undefined,
    keywords.get('uniqueItems') === true ? uniqueCheck : undefined,
  ]
}

export function readCount(keywords: ExactJsonObject, keyword: string): number | undefined {
  const count = keywords.get(keyword)
  return count instanceof ExactJsonNumber ? Number(count.text) : undefined
}

function typeCheck(type: ExactJson | undefined): Check | undefined {
  const names = type === undefined ? [] : Array.isArray(type) ? type : [type]
  const tests = names.map((name) => {
    const test = TYPE_TESTS.get(name)
    if (test === undefined) throw new InvalidSchemaError(`unknown type ${printExactJson(name).slice(0, 100)}`)
    return test
  })
  const [first, second] = tests
  if (first === undefined) return undefined
  const failed: Violation = {
    ...violation(`must be ${names.filter((name) => typeof name === 'string').join()}`),
    isWrongType: true,
  }
  if (second === undefined) return (value) => (first(value) ? undefined : failed)
  return (value) => (tests.some((test) => test(value)) ? undefined : failed)
}

function memberCheck(allowed: readonly ExactJson[], reason: string): Check {
  const set = new JsonValueSet()
  for (const each of allowed) set.add(jsonValueOf(each))
  const failed = violation(reason)
  return (value) => (set.has(value) ? undefined : failed)
}

/** In draft 4, the exclusive keyword is a boolean that changes the other one. */
function boundChecks(keywords: ExactJsonObject, inclusive: string, exclusive: string, side: '<' | '>'): Check[] {
  const direction = side === '>' ? 1 : -1
  return [inclusive, exclusive].flatMap((keyword): Check[] => {
    const json = keywords.get(keyword)
    if (!(json instanceof ExactJsonNumber)) return []
    const bound = parseJsonNumber(json.text)
    const isStrict = keyword === exclusive || keywords.get(exclusive) === true
    const failed = violation(`must be ${side}${isStrict ? '' : '='} ${json.text}`)
    return [
      (value) => {
        const order = isJsonNumber(value) ? direction * compareNumbers(value, bound) : 1
        return order > 0 || (order === 0 && !isStrict) ? undefined : failed
      },
    ]
  })
}

function multipleCheck(json: ExactJson | undefined): Check | undefined {
  if (!(json instanceof ExactJsonNumber)) return undefined
  const divisor = parseJsonNumber(json.text)
  if (compareNumbers(divisor, 0) <= 0) throw new InvalidSchemaError('"multipleOf" must be greater than 0')
  const [isMultiple, failed] = [multipleTest(divisor), violation(`must be multiple of ${json.text}`)]
  return (value) => (!isJsonNumber(value) || isMultiple(value) ? undefined : failed)
}

function sizeCheck(
  keywords: ExactJsonObject,
  suffix: string,
  unit: string,
  sizeOf: (value: unknown) => number | undefined,
): Check | undefined {
  const [min, max] = [readCount(keywords, `min${suffix}`) ?? 0, readCount(keywords, `max${suffix}`) ?? Infinity]
  if (min === 0 && max === Infinity) return undefined
  const [tooFew, tooMany] = [`fewer than ${min}`, `more than ${max}`].map((text) =>
    violation(`must NOT have ${text} ${unit}`),
  )
  return (value) => {
    const size = sizeOf(value)
    return size === undefined ? undefined : size < min ? tooFew : size > max ? tooMany : undefined
  }
}

function codePoints(text: string): number {
  let count = 0
  for (let at = 0; at < text.length; count++) at += text.codePointAt(at)! > 0xff_ff ? 2 : 1
  return count
}

function patternCheck(text: string, compile: SchemaSite['pattern']): Check {
  const [pattern, failed] = [compile(text), violation(`must match pattern ${quoteExcerpt(text)}`)]
  return (value) => (typeof value !== 'string' || pattern.test(value) ? undefined : failed)
}

const uniqueCheck: Check = (value) => {
  if (!Array.isArray(value) || value.length < 2) return undefined
  const seen = new JsonValueSet()
  const index = value.findIndex((item) => !seen.add(item))
  return index < 0 ? undefined : violation(`must NOT have duplicate items (item ${index} repeats an earlier one)`)
}
