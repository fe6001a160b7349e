// Tests that a partition assignment is formatted as ranges and truncated when long.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assignmentText } from './assignment.ts'

const of = (topic: string, ...list: number[]) => list.map((partition) => ({ topic, partition }))

test('partitions are joined into ranges, and long lists are cut', () => {
  assert.equal(assignmentText([]), 'none')
  assert.equal(assignmentText([...of('b', 1), ...of('a', 10, 2, 0, 1)]), 'a 0–2, 10; b 1')
  const even = Array.from({ length: 500 }, (_, i) => 2 * i)
  assert.equal(assignmentText(of('a', ...even)), 'a 0, 2, 4, 6, 8, 10, 12, 14, …')
  assert.match(assignmentText(even.flatMap((i) => of(`t${i}`, 0))), /^(t\d+ 0; ){5}and 495 more$/)
})
