import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nextProducerIdBlockStart, isProducerIdBlockStale } from './producer-id-leap.ts'

test("producer ids skip past another cluster's ids once, and blocks allocated earlier are discarded", () => {
  const [block, other] = [5_000, 70_000]
  assert.equal(nextProducerIdBlockStart(block, 0), block)
  const first = nextProducerIdBlockStart(block, other)
  assert.ok(first > other + 1e9)
  assert.ok(isProducerIdBlockStale(block, first))
  assert.equal(nextProducerIdBlockStart(first + 1_000, other), first + 1_000)
  assert.ok(!isProducerIdBlockStale(first + 1_000, first + 50_000))
})
