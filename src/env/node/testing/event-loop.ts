// Waiting on the real event loop, for tests that run outside the simulation.

import assert from 'node:assert/strict'
import { setImmediate, setTimeout } from 'node:timers/promises'

export async function nextTurns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await setImmediate()
}

/** Polls `condition` in real time, and fails after `withinMs`. */
export async function eventually(condition: () => boolean | Promise<boolean>, withinMs = 10_000): Promise<void> {
  const deadline = performance.now() + withinMs
  while (!(await condition())) {
    assert.ok(performance.now() < deadline, `the condition did not hold within ${withinMs} ms`)
    await setTimeout(10)
  }
}
