// Tests that formatted numbers are short and always have a unit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatTimeAgo, bytes, bytesPerSecond, count, duration, pluralize, milliseconds, perSecond } from './format.ts'

test('numbers have three significant digits and a unit', () => {
  const sizes = [0, 999, 1000, 1234, 999_499, 999_500, 12_345_678, 3.4e15, 5e18]
  assert.deepEqual(sizes.map(bytes), [
    '0 B',
    '999 B',
    '1 kB',
    '1.23 kB',
    '999 kB',
    '1 MB',
    '12.3 MB',
    '3.4 PB',
    '5,000 PB',
  ])
  assert.equal(bytesPerSecond(2500), '2.5 kB/s')
  assert.equal(perSecond(2500), '2.5 k/s')
  assert.equal(perSecond(25), '25/s')
  assert.equal(count(1_234_567), '1,234,567')
})

test('an unknown value is not shown as zero', () => {
  for (const format of [bytes, bytesPerSecond, perSecond, count, milliseconds]) {
    assert.equal(format(null), '–')
    assert.equal(format(undefined), '–')
  }
})

test('durations use their two largest units', () => {
  assert.equal(milliseconds(0.84), '0.84 ms')
  assert.equal(milliseconds(2300), '2.3 s')
  const seconds = [3.21, 59, 61, 3600, 3725, 90_000, 86_400 * 3 + 59]
  assert.deepEqual(
    seconds.map((second) => duration(second * 1000)),
    ['3.21 s', '59 s', '1 min 1 s', '1 h', '1 h 2 min', '1 d 1 h', '3 d'],
  )
  assert.equal(formatTimeAgo(1000, 2000), 'just now')
  assert.equal(formatTimeAgo(0, 125_000), '2 min ago')
  assert.equal(formatTimeAgo(0, 30_000), '30 s ago')
  assert.deepEqual([pluralize(1, 'topic'), pluralize(1500, 'topic')], ['1 topic', '1,500 topics'])
})
