// Tests that one CRC computation over several batches finds exactly what a computation per batch finds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { findWrongCrc } from './batch-crcs.ts'
import { batchPositionsIn, CRC_FIELD_POS } from './batch-header.ts'
import { buildBatch } from './build.ts'

const runOf = (values: readonly Uint8Array[]): Buffer =>
  Buffer.concat(values.map((value) => buildBatch([{ key: null, value, timestampMs: 1 }])))

test('intact batches pass, and their bytes are restored', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 400, size: 'max' }), { minLength: 1 }), (values) => {
      const run = runOf(values)
      assert.equal(findWrongCrc(run), undefined)
      assert.deepEqual(run, runOf(values))
    }),
  )
})

test('every flipped bit in a CRC or in the bytes that it covers is found in its batch', () => {
  const intact = runOf([0, 150, 3, 40].map((bytes) => new Uint8Array(bytes)))
  const starts = [...batchPositionsIn(intact)]
  for (const [i, start] of starts.entries()) {
    for (let bit = 8 * (start + CRC_FIELD_POS); bit < 8 * (starts[i + 1] ?? intact.length); bit++) {
      const run = Buffer.from(intact)
      run[bit >> 3]! ^= 1 << (bit & 7)
      assert.equal(findWrongCrc(run), start, `bit ${bit}`)
      run[bit >> 3]! ^= 1 << (bit & 7)
      assert.ok(run.equals(intact))
    }
  }
})

test('the same error in two equal batches does not cancel', () => {
  const value = new Uint8Array(10)
  const size = runOf([value]).length
  for (let at = CRC_FIELD_POS; at < size; at++) {
    const run = runOf([value, value, value])
    run[size + at]! ^= 1
    run[2 * size + at]! ^= 1
    assert.equal(findWrongCrc(run), size)
  }
})
