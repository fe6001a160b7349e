// Which lags count as growing when records arrive in batches.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addToTrend, discountDeleted, isGrowing, newTrend } from './lag-trend.ts'

/** `step` returns the records that are written and read in each minute. */
function growingMinutes(lag: number, minutes: number, step: (minute: number) => [number, number]): number[] {
  let end = lag
  const trend = newTrend(0, lag, end)
  return Array.from({ length: minutes }, (_, index) => index + 1).filter((minute) => {
    const [written, read] = step(minute)
    addToTrend(trend, minute * 60_000, (lag += written - read), (end += written))
    return isGrowing(trend)
  })
}

test('a slow group is behind from its second hourly batch on, wherever in the hour the trend began', () => {
  for (let first = 1; first < 60; first++) {
    const growing = growingMinutes(9_000, 300, (minute) => [minute % 60 === first ? 6_000 : 0, 50])
    const late = growing.filter((minute) => minute >= first + 60)
    assert.equal(late.length, 300 - first - 59, `the first batch is in minute ${first}`)
  }
})

test('one burst after a calm hour is no growth', () => {
  const step = (minute: number): [number, number] =>
    minute === 70 ? [50_000, 1_000] : [1_000, minute === 1 ? 1_001 : minute < 70 ? 1_000 : 3_000]
  assert.deepEqual(growingMinutes(100, 90, step), [])
})

test('deleted records are no progress', () => {
  const trend = { ...newTrend(0, 9_000, 9_000), higherPeaks: 2, floorLag: 6_000, untilMs: 7_200_000 }
  discountDeleted(trend, 5_000)
  addToTrend(trend, 60_000, 3_950, 9_000)
  assert.ok(isGrowing(trend))
})
