// Tests the sort order of table rows.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sorted } from './order.ts'

const itself = (value: string | number | null): string | number | null => value

test('numbers sort numerically, names sort naturally, and unknown values come last', () => {
  assert.deepEqual(sorted([10, null, 9], itself, false), [9, 10, null])
  assert.deepEqual(sorted([10, null, 9], itself, true), [10, 9, null])
  assert.deepEqual(sorted(['b', 'a10', 'a9'], itself, false), ['a9', 'a10', 'b'])
})
