import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LostFailures } from './lost-failures.ts'

test('the newest dead letters vouch for the jobs since the last failure without one', () => {
  // The jobs failed in this order.
  const letters = [10, 30, 20, 40].map((offset, count) => ({ offset, count, below: [0, 11, 31, 31][count]! }))
  const belowWith = (kept: number[], { failedBelow = 41, hasHeader = true } = {}): number => {
    const lost = new LostFailures()
    for (const { offset, ...earlier } of letters)
      if (kept.includes(offset)) lost.noteLetter(offset, hasHeader ? earlier : undefined)
    return lost.below({ archived: 4, failedBelow })
  }
  assert.deepEqual(
    [[10, 30, 20, 40], [30, 20, 40], [20, 40], [10, 30, 40], [10, 30, 20], []].map((kept) => belowWith(kept)),
    [0, 11, 31, 31, 41, 41],
  )
  assert.equal(belowWith([30, 20, 40], { hasHeader: false }), 41)
  assert.equal(belowWith([30, 20, 40], { hasHeader: false, failedBelow: 0 }), Infinity)
})
