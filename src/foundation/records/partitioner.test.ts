// Tests the partitioner's hash against the values in Kafka's `UtilsTest`, and tests sticky partitioning.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { murmur2, partitionOfKey, StickyPartitioner } from './partitioner.ts'

test("murmur2 matches Kafka's values", () => {
  const hash = (text: string): number => murmur2(new TextEncoder().encode(text))
  assert.equal(hash('21'), -973932308)
  assert.equal(hash('foobar'), -790332482)
  assert.equal(hash('a-little-bit-long-string'), -985981536)
  assert.equal(hash('a-little-bit-longer-string'), -1486304829)
  assert.equal(hash('lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8'), -58897971)
  assert.equal(hash('abc'), 479470107)
})

test('a negative hash still maps to a valid partition', () => {
  for (const key of ['21', 'foobar', 'abc', '']) {
    const partition = partitionOfKey(new TextEncoder().encode(key), 7)
    assert.ok(partition >= 0 && partition < 7)
  }
})

test('the sticky partition is kept until its batch is done, and unavailable partitions are avoided', () => {
  const sticky = new StickyPartitioner(new Simulation(1).host('a').boot().random)
  const choose = (hasLeader: (partition: number) => boolean = () => true) => sticky.choose('t', 50, hasLeader)
  const first = choose()
  assert.equal(choose(), first)
  assert.equal(
    choose(() => false),
    first,
  )
  assert.notEqual(
    choose((partition) => partition !== first),
    first,
  )
  const chosen = new Set<number>()
  for (let i = 0; i < 20; i++) {
    sticky.leave(
      't',
      choose((partition) => partition < 3),
    )
    chosen.add(choose())
  }
  assert.ok(chosen.size > 5)
})
