// Tests that indenting JSON changes only the whitespace between tokens.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { indentedJson, jsonPieces } from './pretty-json.ts'

test('numbers, escapes, duplicate keys and the order of keys stay as written', () => {
  const text = '{"id":1234567890123456789,"2":1.0,"1":1e400,"id":-0,"s":"\\u0041\\"\\\\","e":[{}]}'
  assert.equal(indentedJson(text)?.replace(/\s/g, ''), text)
})

test('the layout is that of JSON.stringify', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 4 })), (value) => {
      assert.equal(indentedJson(JSON.stringify(value, null, '\t')), JSON.stringify(value, null, 2))
    }),
  )
})

test('input that cannot be indented is left to be shown as text', () => {
  for (const text of ['{"a":', '12', '\ufeff{}', `${'['.repeat(5000)}${']'.repeat(5000)}`]) {
    assert.equal(indentedJson(text), undefined)
  }
})

test('the coloured pieces keep every character', () => {
  const json = String.raw`{"id": 9007199254740993, "a\":": ["<b>: 1", 1.0, null], "cut`
  const pieces = jsonPieces(json)
  assert.equal(pieces.map(({ text }) => text).join(''), json)
  assert.deepEqual(
    pieces.flatMap((piece) => ('kind' in piece ? `${piece.kind} ${piece.text}` : [])),
    [
      'name "id"',
      'literal 9007199254740993',
      'name "a\\":"',
      'string "<b>: 1"',
      'literal 1.0',
      'literal null',
      'string "cut',
    ],
  )
})
