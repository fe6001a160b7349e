// Compaction's key-to-offset map: every key maps to its own latest offset.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { asOffset } from '../../base/brand.ts'
import { KeyOffsetMap } from './key-offsets.ts'

test('every key maps to the offset that was set last', () => {
  const bytes = fc.uint8Array({ maxLength: 40 })
  // Similar keys, with lengths around the threshold at which keys are hashed instead of stored directly.
  const alike = fc.tuple(fc.constantFrom(0, 1, 14, 15, 16, 17, 32), fc.nat(2)).map(([length, end]) => {
    const key = new Uint8Array(length)
    if (length > 0) key[length - 1] = end
    return key
  })
  fc.assert(
    fc.property(fc.array(fc.oneof(bytes, alike), { maxLength: 300 }), (keys) => {
      const table = new KeyOffsetMap()
      const wanted = new Map<string, number>()
      for (const [offset, key] of keys.entries()) {
        table.set(key, asOffset(offset))
        wanted.set(Buffer.from(key).toString('hex'), offset)
      }
      assert.equal(table.size, wanted.size)
      for (const [key, offset] of wanted) {
        assert.equal(table.get(Buffer.from(key, 'hex')), offset)
      }
      assert.equal(table.get(Buffer.from('nobody has written this one')), undefined)
    }),
  )
})

test('a hundred thousand keys that differ in a few digits', () => {
  const table = new KeyOffsetMap()
  const keyOf = (i: number): Buffer => Buffer.from(`customer-${i}`)
  for (let i = 0; i < 100_000; i++) table.set(keyOf(i), asOffset(i))
  assert.equal(table.size, 100_000)
  for (let i = 0; i < 100_000; i++) assert.equal(table.get(keyOf(i)), i)
  assert.equal(table.get(keyOf(100_000)), undefined)
})
