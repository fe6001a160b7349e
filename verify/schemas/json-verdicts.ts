// Tests "compatible" verdicts on random JSON Schemas with Ajv: the reader must accept every random value that the writer accepts.
// Our own validator must agree with Ajv on those values.
// The schemas leave out `oneOf` and `default`, for which the rules are deliberately looser.

import assert from 'node:assert/strict'
import { Prng } from '#foundation/env/sim/prng.ts'
import { createAjv } from '#foundation/schemas/json-schema/ajv.ts'
import { jsonSchemaDifferences } from '#foundation/schemas/json-schema/compatibility.ts'
import { loadJsonSchema } from '#foundation/schemas/json-schema/load.ts'
import { compileValidator } from '#foundation/schemas/json-schema/validator.ts'

const NAMES = ['a', 'b', 'xa']
const SCALARS = [null, true, false, 0, 1, 2, 3, 1.5, -1, '', 'a', 'xa', 'abc']
const TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']
const BOUNDS =
  'minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength minItems maxItems minProperties maxProperties'.split(
    ' ',
  )
const ajv = createAjv(7)

/** Returns whether the seed's two schemas differ and are compatible. Throws if Ajv finds a value that contradicts the verdict. */
export function checkJsonSchemaVerdict(seed: number): boolean {
  const random = new Prng(`json verdicts ${seed}`)
  const original = randomSchema(random, 0)
  const pair = [original, changed(original, random)].map((schema) => JSON.stringify(schema))
  const [reader = '', writer = ''] = random.chance(0.5) ? pair : pair.toReversed()
  const load = (text: string) => loadJsonSchema({ type: 'JSON', text, references: [] }, false)
  if (reader === writer || jsonSchemaDifferences(load(reader), load(writer), false).length > 0) return false
  const compile = (text: string) => ajv.removeSchema().compile(JSON.parse(text) as object)
  const [reads, writes] = [compile(reader), compile(writer)]
  const ours = compileValidator(load(writer))
  for (let i = 0; i < 300; i++) {
    const value = randomValue(random, 0)
    assert.equal(ours(value) === undefined, writes(value), `schema ${writer}\nvalue ${JSON.stringify(value)}`)
    assert(!writes(value) || reads(value), `reader ${reader}\nwriter ${writer}\nvalue ${JSON.stringify(value)}`)
  }
  return true
}

function randomSchema(random: Prng, depth: number): object {
  return Object.fromEntries(
    Array.from({ length: depth > 2 ? 0 : 1 + random.below(3) }, () => randomKeyword(random, depth)),
  )
}

function randomKeyword(random: Prng, depth: number): [string, unknown] {
  const schema = (): unknown => (random.chance(0.2) ? random.chance(0.3) : randomSchema(random, depth + 1))
  const some = <T>(items: readonly T[]): T[] => [...new Set([random.pick(items), random.pick(items)])]
  const makers: (() => [string, unknown])[] = [
    () => ['type', some(TYPES)],
    () => ['enum', some(SCALARS)],
    () => [random.pick(BOUNDS), random.below(3)],
    () =>
      random.pick<[string, unknown]>([
        ['multipleOf', 1 + random.below(3)],
        ['pattern', '^x'],
        ['uniqueItems', true],
      ]),
    () => ['required', some(NAMES)],
    () => ['properties', Object.fromEntries(some(NAMES).map((name) => [name, schema()]))],
    () => ['patternProperties', { [random.pick(['^x', 'a$'])]: schema() }],
    () => ['dependencies', { a: random.chance(0.5) ? some(NAMES) : schema() }],
    () => [random.pick(['additionalProperties', 'additionalItems', 'items', 'not', 'propertyNames']), schema()],
    () => [random.pick(['anyOf', 'allOf', 'items']), [schema(), schema()]],
  ]
  return random.pick(makers)()
}

/** A copy with one keyword removed, replaced or added, at any depth. */
function changed(schema: object, random: Prng): object {
  const copy = structuredClone(schema) as Record<string, unknown>
  const places = [copy]
  for (const place of places) {
    for (const [keyword, value] of Object.entries(place)) {
      const inner: unknown[] = /^(properties|patternProperties|dependencies)$/.test(keyword)
        ? Object.values(value as object)
        : [value].flat()
      places.push(
        ...(inner.filter((each) => each instanceof Object && !Array.isArray(each)) as Record<string, unknown>[]),
      )
    }
  }
  const place = random.pick(places)
  if (random.chance(0.6)) delete place[random.pick([...Object.keys(place), 'type'])]
  if (random.chance(0.6)) Object.assign(place, Object.fromEntries([randomKeyword(random, 1)]))
  return copy
}

function randomValue(random: Prng, depth: number): unknown {
  if (depth > 2 || random.chance(0.3 + 0.2 * depth)) return random.pick(SCALARS)
  const items = Array.from({ length: random.below(4) }, () => randomValue(random, depth + 1))
  return random.chance(0.4) ? items : Object.fromEntries(items.map((item) => [random.pick([...NAMES, 'x', 'c']), item]))
}
