import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as z from 'zod/mini'
import type { HttpRequest } from '#foundation/env/http.ts'
import { parseRequestBody } from './input.ts'

const schema = z.strictObject({ configs: z.record(z.string(), z.string()) })
const parse = (body: string): unknown => parseRequestBody(schema, { body } as HttpRequest)

test('a field named __proto__ is refused, whichever of its characters is escaped', () => {
  const name = '__proto__'
  const escaped = Array.from(
    name,
    (letter, i) => `${name.slice(0, i)}\\u00${letter.charCodeAt(0).toString(16)}${name.slice(i + 1)}`,
  )
  for (const spelling of [name, ...escaped]) {
    assert.throws(() => parse(`{"configs":{"${spelling}":"a"}}`), /there is no field __proto__/)
  }
  assert.deepEqual(parse('{"configs":{"a":"__proto__"}}'), { configs: { a: '__proto__' } })
})
