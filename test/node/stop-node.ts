// Stops a real node for tests that must pass on a busy machine.

import assert from 'node:assert/strict'
import type { Program } from '../../harness/program.ts'

/**
 * Asserts that the signal makes the node shut down without an error. A node gives itself 1.8 s for that, and exits early if it is
 * starved for longer. test/timing/stop.test.ts asserts that it is in time.
 */
export async function stopNode(node: Program, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  const exit = await node.stop(signal)
  const isLate = /chronik: shutdown did not finish within \d+ ms/.test(node.stderr)
  assert.deepEqual(exit, { code: 0, signal: null }, node.output)
  if (!isLate) assert.match(node.stderr, /chronik: stopped\n/)
}
