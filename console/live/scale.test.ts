import assert from 'node:assert/strict'
import { test } from 'node:test'
import { yAxisScale } from './scale.ts'

/** Fifteen minutes of values, one every five seconds. */
function quarter(valueAt: (second: number) => number | null) {
  const times = Array.from({ length: 180 }, (_, i) => 1_000 + i * 5)
  return { times, lines: [times.map((time) => valueAt(time - 1_000))] }
}

test('a traffic spike is shown in full while it lasts, and does not flatten the curves afterwards', () => {
  const load = (from: number, to: number) =>
    yAxisScale(quarter((second) => (second >= from && second < to ? 1_000 : 10 + (second % 3))))
  assert.deepEqual(load(800, 900), { top: 1_000, peak: undefined })
  const { top, peak } = load(300, 600)
  assert.ok(top < 50)
  assert.equal(peak, 1_000)
})

test('intermittent traffic keeps its scale, and an idle chart has a scale too', () => {
  const bursts = quarter((second) => (second % 300 < 60 ? 100 : 0))
  assert.deepEqual(yAxisScale(bursts), { top: 100, peak: undefined })
  assert.equal(yAxisScale(quarter(() => null)).top, 1)
  assert.equal(yAxisScale({ times: [], lines: [] }).top, 1)
})
