// Tests when a coordinator runs the passes that move groups' positions back to a loss offset (law R17 in docs/laws.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, type LeaderEpoch } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { MendingLoop } from './position-mending.ts'

/** A loop whose passes run until the test ends them. */
function createLoop() {
  const time = new FakeClock()
  const passes: ((isComplete: boolean) => void)[] = []
  const retries: (() => void)[] = []
  const partition = {
    serving: asLeaderEpoch(1) as LeaderEpoch | undefined,
    after: (_delayMs: number, run: () => void) => void retries.push(run),
  }
  const loop = new MendingLoop({ env: time, partition, mend: () => new Promise((resolve) => passes.push(resolve)) })
  const request = (): Promise<void> => {
    loop.request()
    return time.settle()
  }
  const endPass = (outcome: 'complete' | 'incomplete'): Promise<void> => {
    passes.at(-1)!(outcome === 'complete')
    return time.settle()
  }
  return { time, loop, partition, passes, retries, request, endPass }
}

test('requests share a pass that has not begun, and a request during a pass gets another one after it', async () => {
  const { loop, passes, retries, request, endPass } = createLoop()
  loop.request()
  await request()
  await endPass('complete')
  assert.equal(passes.length, 1)
  await request()
  await request()
  assert.equal(passes.length, 2)
  await endPass('complete')
  assert.equal(passes.length, 3)
  await endPass('complete')
  assert.deepEqual([passes.length, retries.length], [3, 0])
})

test('R17: a reader of positions waits for every pass that has been requested', async () => {
  const { time, loop, request, endPass } = createLoop()
  const isIdle = (): boolean => loop.settled === undefined
  assert.ok(isIdle())
  await request()
  await request()
  await endPass('complete')
  let hasSettled = false
  void loop.settled!.then(() => (hasSettled = true))
  await time.settle()
  assert.equal(hasSettled, false)
  await endPass('complete')
  assert.deepEqual([hasSettled, isIdle()], [true, true])
})

test('R17: incomplete passes are repeated, with one retry pending at a time, until one is complete', async () => {
  const { time, passes, retries, request, endPass } = createLoop()
  for (let i = 0; i < 2; i++) {
    await request()
    await endPass('incomplete')
  }
  for (const outcome of ['incomplete', 'complete'] as const) {
    assert.equal(retries.length, 1)
    retries.pop()!()
    await time.settle()
    await endPass(outcome)
  }
  assert.deepEqual([passes.length, retries.length], [4, 0])
})

test('a coordinator that is elected again does not count on a retry that its resignation has cancelled', async () => {
  const { partition, passes, retries, request, endPass } = createLoop()
  await request()
  await endPass('incomplete')
  partition.serving = undefined
  retries.length = 0
  await request()
  assert.equal(passes.length, 1)
  partition.serving = asLeaderEpoch(2)
  await request()
  await endPass('incomplete')
  assert.equal(retries.length, 1)
})
