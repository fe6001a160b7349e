import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { histogramBucketIndex, BYTES_BUCKETS, SECONDS_BUCKETS } from './buckets.ts'
import { Histogram } from './histogram.ts'

test('bucket bounds ascend, and the exposed bounds are round numbers', () => {
  for (const { bounds, shown } of [SECONDS_BUCKETS, BYTES_BUCKETS]) {
    assert.ok(bounds.every((bound, i) => i === 0 || bound > bounds[i - 1]!))
    assert.equal(shown.at(-1), bounds.length - 1)
    assert.ok(shown.length < 30)
  }
  const told = SECONDS_BUCKETS.shown.map((i) => String(SECONDS_BUCKETS.bounds[i]))
  assert.deepEqual(told.slice(0, 5), ['0.00001', '0.000025', '0.00005', '0.0001', '0.00025'])
})

test('a value lies in the first bucket whose bound is not below it', async () => {
  await fc.assert(
    fc.property(fc.double({ min: 0, max: 200, noNaN: true }), (value) => {
      const wanted = SECONDS_BUCKETS.bounds.findIndex((bound) => bound >= value)
      assert.equal(histogramBucketIndex(SECONDS_BUCKETS, value), wanted < 0 ? SECONDS_BUCKETS.bounds.length : wanted)
    }),
  )
  assert.equal(SECONDS_BUCKETS.bounds[histogramBucketIndex(SECONDS_BUCKETS, 0.25)], 0.25)
})

test('the difference of two snapshots gives the observations between them', () => {
  const histogram = new Histogram(SECONDS_BUCKETS)
  histogram.observe(5)
  const before = histogram.snapshot()
  for (let i = 1; i <= 100; i++) histogram.observe(i / 1000)
  const between = histogram.snapshot().since(before)
  assert.equal(between.count, 100)
  assert.ok(Math.abs(between.sum - 5.05) < 1e-9)
  assert.equal(between.quantile(0.5), 0.05)
  assert.equal(between.quantile(0.99), 0.1)
  assert.equal(between.plus(before).quantile(1), 5)
  assert.equal(before.since(before).quantile(0.5), undefined)
  histogram.observe(1_000)
  assert.equal(histogram.snapshot().quantile(1), Infinity)
})
