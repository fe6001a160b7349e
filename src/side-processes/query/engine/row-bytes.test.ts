import assert from 'node:assert/strict'
import { test } from 'node:test'
import { jsonBytesOf } from './row-bytes.ts'

test('the counted size is that of the JSON', () => {
  const characters = Array.from({ length: 0x100 }, (_, code) => String.fromCharCode(code))
  for (const row of [[], [null], ['', null, '€\u2028😀'], characters, ...characters.map((character) => [character])]) {
    assert.equal(jsonBytesOf(row), Buffer.byteLength(JSON.stringify(row)), JSON.stringify(row))
  }
})
