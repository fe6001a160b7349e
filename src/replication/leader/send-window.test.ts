// The accounting of appends in flight to one follower.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SendWindow } from './send-window.ts'
import { at } from '../testing/fake-log.ts'

const MIB = 1 << 20

test('an acknowledgement frees the appends up to its position, and counts the throttled bytes', () => {
  const window = new SendWindow()
  const held = new Set([1, 3])
  for (const offset of [1, 2, 3]) {
    const permit = { maxBytes: MIB, sent: () => {}, release: () => assert.ok(held.delete(offset)) }
    window.add(at(2, offset), 100 * offset, held.has(offset) ? permit : undefined)
  }
  assert.deepEqual([window.acknowledge(at(2, 2)), [...held]], [100, [3]])
  window.clear()
  assert.deepEqual([held.size, window.acknowledge(at(2, 3))], [0, 0])
})

test('a window is full at 8 MiB, each time that it is filled', () => {
  const window = new SendWindow()
  for (const offset of [10, 20]) {
    window.add(at(2, offset - 1), 8 * MIB - 1, undefined)
    assert.equal(window.isFull, false)
    window.add(at(2, offset), 1, undefined)
    assert.equal(window.isFull, true)
    window.acknowledge(at(2, offset))
    assert.equal(window.isFull, false)
  }
})
