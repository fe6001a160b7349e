// Tests that JSON objects are found in any layout.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { type JsonText, JsonObjectSplitter } from './json-values.ts'

function cut(text: string): JsonText[] {
  const values = new JsonObjectSplitter()
  const found = text.split('\n').flatMap((line, i) => (line.trim() === '' ? [] : values.take(line.trim(), i + 1)))
  values.end()
  return found
}

test('finds the same objects one per line, in an array, or spread over several lines', async () => {
  const object = fc.dictionary(fc.string(), fc.jsonValue())
  await fc.assert(
    fc.property(fc.array(object, { minLength: 1, maxLength: 6 }), (objects) => {
      const lines = objects.map((one) => JSON.stringify(one))
      for (const text of [
        lines.join('\n'),
        lines.join('\n\n'),
        lines.join(',\n'),
        lines.join(''),
        JSON.stringify(objects),
        JSON.stringify(objects, undefined, 2),
        `[\n${lines.join(',\n')}\n]\n`,
        `${lines.join('\n,')}`,
        objects.map((one) => JSON.stringify(one, undefined, '\t')).join('\n'),
      ]) {
        const found = cut(text).map((value): unknown => JSON.parse(value.text))
        assert.deepEqual(found, JSON.parse(JSON.stringify(objects)), text)
      }
    }),
  )
})

test('each object has its line number, and malformed text is returned at its position', () => {
  assert.deepEqual(
    cut('[\n  {\n    "a": 1\n  },\n  {"b": "}"}\n]').map(({ line }) => line),
    [2, 5],
  )
  // With one object per line, a malformed line does not swallow the following ones.
  assert.deepEqual(cut('{"a":1}\n{"b":\n{"c":1}')[1], { line: 2, text: '{"b":' })
  assert.deepEqual(cut('{"a":"cut\n{"b":1}'), [
    { line: 1, text: '{"a":"cut' },
    { line: 2, text: '{"b":1}' },
  ])
  assert.deepEqual(cut('[1, 2]'), [{ line: 1, text: '1, 2]' }])
  assert.deepEqual(cut('{"a":1}}'), [
    { line: 1, text: '{"a":1}' },
    { line: 1, text: '}' },
  ])
  assert.throws(() => cut('[{"a":1},\n{"b":1},'), /the JSON array is never closed/)
  assert.throws(() => cut('\n{"a":\n{"b":1}'), /line 2: the JSON value that begins here is never closed/)
})

test('handles long strings', () => {
  for (const content of ['x'.repeat(1e7), '"\n\\'.repeat(1e6)]) {
    const text = JSON.stringify({ value: content })
    assert.deepEqual(cut(text), [{ line: 1, text }])
  }
})
