// Tests the concurrency limit and the order of catch-up reads.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CatchUpReadScheduler } from './disk-reads.ts'

test('two reads run at once, the replica furthest behind is next, and a failed read frees its slot', async () => {
  const reads = new CatchUpReadScheduler()
  const begun: number[] = []
  const ends = new Map<number, { end: () => void; fail: () => void }>()
  const read = (behind: number) =>
    reads.run(behind, () => {
      begun.push(behind)
      return new Promise<number>((resolve, reject) => {
        ends.set(behind, { end: () => resolve(behind), fail: () => reject(new Error('bad')) })
      })
    })
  const results = [1, 2, 3, 5, 4].map(read)
  const settled = Promise.allSettled(results)
  assert.deepEqual(begun, [1, 2])
  ends.get(1)!.fail()
  await assert.rejects(results[0]!, /bad/)
  await new Promise(setImmediate)
  assert.deepEqual(begun, [1, 2, 5])
  for (const behind of [2, 5, 4, 3]) {
    ends.get(behind)!.end()
    await new Promise(setImmediate)
  }
  assert.deepEqual(begun, [1, 2, 5, 4, 3])
  assert.equal((await settled).filter(({ status }) => status === 'fulfilled').length, 4)
})

test('a replica with little lag does not wait until all others have caught up', async () => {
  const reads = new CatchUpReadScheduler()
  let others = 0
  let isDone = false
  const catchUp = async (behind: number): Promise<void> => {
    for (let left = behind; left > 0 && !isDone; left--) {
      await reads.run(left, () => new Promise((resolve) => setImmediate(resolve)))
      others++
    }
  }
  const far = Array.from({ length: 8 }, () => catchUp(1_000))
  await reads.run(1, () => Promise.resolve())
  isDone = true
  await Promise.all(far)
  assert.ok(others < 100, `${others} reads of others came first`)
})
