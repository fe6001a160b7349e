import assert from 'node:assert/strict'
import { test } from 'node:test'
import { axisTicks } from './scale.ts'

test('the axis begins at zero and ends at a round tick at or above the peak', () => {
  assert.deepEqual(axisTicks(12, 22_000), [0, 10_000, 20_000, 30_000])
  assert.deepEqual(axisTicks(100, 100), [0, 50, 100])
  assert.deepEqual(axisTicks(-30, 45), [-40, -20, 0, 20, 40, 60])
  assert.deepEqual(axisTicks(-3, -1), [-3, -2, -1, 0])
})

test('an idle chart has an axis, and whole numbers get no ticks between them', () => {
  assert.deepEqual(axisTicks(0, 0), [0, 1])
  assert.deepEqual(axisTicks(0, 1, 1), [0, 1])
  assert.deepEqual(axisTicks(0, 1), [0, 0.5, 1])
})

test('a few finite ticks cover values of every magnitude', () => {
  const magnitudes = Array.from({ length: 61 }, (_, i) => [1, 1.01, 3.7, 9.99].map((n) => n * 10 ** (i - 30))).flat()
  for (const most of [...magnitudes, Number.MIN_VALUE, Number.MAX_VALUE]) {
    for (const least of [0, -most]) {
      const ticks = axisTicks(least, most)
      const covers = ticks[0]! <= least * (1 - 1e-12) && ticks.at(-1)! >= most * (1 - 1e-12)
      assert.ok(covers && ticks.length <= 6 && ticks.every(Number.isFinite), `${least} to ${most}: ${ticks.join()}`)
    }
  }
})
