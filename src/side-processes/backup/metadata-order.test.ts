// When a backup takes metadata that is older than its own.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MetadataOrder, ROLLED_BACK_AFTER_MS as WAIT_MS } from './metadata-order.ts'

test('older metadata counts only if nothing else has arrived for a while', () => {
  const order = new MetadataOrder()
  const takes = (offset: number, nowMs: number): boolean => order.replaces({ offset, known: 10 }, nowMs)
  assert.deepEqual([takes(11, 0), takes(9, 0), takes(10, 1), takes(9, WAIT_MS)], [true, false, false, false])
  order.onFailure()
  assert.deepEqual([takes(9, 2 * WAIT_MS), takes(8, 3 * WAIT_MS - 1), takes(9, 3 * WAIT_MS)], [false, false, true])
})
