import assert from 'node:assert/strict'
import { test } from 'node:test'
import { graceMsFor, stallGraceMsFor } from './grace.ts'

const once = (longestMs: number) => ({ longestMs, repeatedMs: 0 })

test('each full thousand replicas add 50 ms', () => {
  assert.deepEqual([0, 999, 1_000, 5_999].map(graceMsFor), [0, 0, 50, 250])
})

test("a node's own stall extends the wait by at most a second for each thousand replicas, and by at most 5 s", () => {
  assert.equal(stallGraceMsFor(999, once(4_000)), 0)
  assert.equal(stallGraceMsFor(5_000, once(0)), 0)
  assert.equal(stallGraceMsFor(5_000, once(4_000)), 4_000)
  assert.equal(stallGraceMsFor(2_000, once(4_000)), 2_000)
  assert.equal(stallGraceMsFor(50_000, once(600_000)), 5_000)
})

test('in a large cluster, a repeated stall extends the wait of a node with few replicas too', () => {
  const twice = { longestMs: 600_000, repeatedMs: 3_000 }
  assert.equal(stallGraceMsFor(10, twice), 0)
  assert.equal(stallGraceMsFor(10, once(600_000), true), 0)
  assert.equal(stallGraceMsFor(10, twice, true), 3_000)
  assert.equal(stallGraceMsFor(4_000, twice, true), 4_000)
  assert.equal(stallGraceMsFor(10, { ...twice, repeatedMs: 9_000 }, true), 5_000)
})
