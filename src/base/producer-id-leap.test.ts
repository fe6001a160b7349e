import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstProducerId, isBeforeLeap } from './producer-id-leap.ts'

test("producer ids skip past another cluster's ids once, and blocks allocated earlier are discarded", () => {
  const [block, other] = [5_000, 70_000]
  assert.equal(firstProducerId(block, 0), block)
  const first = firstProducerId(block, other)
  assert.ok(first > other + 1e9)
  assert.ok(isBeforeLeap(block, first))
  assert.equal(firstProducerId(first + 1_000, other), first + 1_000)
  assert.ok(!isBeforeLeap(first + 1_000, first + 50_000))
})
