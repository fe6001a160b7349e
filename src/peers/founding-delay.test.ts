// Tests how long a founder listens for an existing cluster before it may found a new one (law R6).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../env/testing/fake-clock.ts'
import { FoundingDelay } from './founding-delay.ts'

for (const { founders, delayMs } of [
  { founders: 1, delayMs: 2_000 },
  { founders: 3, delayMs: 1_000 },
]) {
  test(`R6: a founder of a ${founders}-node cluster listens for ${delayMs} ms, even if no node connects`, async () => {
    const clock = new FakeClock()
    const delay = new FoundingDelay(clock, founders)
    await clock.advance(delayMs - 1)
    assert.equal(delay.isOver, false)
    await clock.advance(1)
    assert.equal(delay.isOver, true)
  })
}
