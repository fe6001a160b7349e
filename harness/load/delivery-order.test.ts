import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DeliveryOrder } from './delivery-order.ts'

/** Member a receives the offsets 0 to 3 and commits 2. Then b is assigned the partition, and `member` receives `offset`. */
function problemsOf(member: string, offset: number): string[] {
  const problems: string[] = []
  const order = new DeliveryOrder((text) => problems.push(text))
  order.assigned('a', [])
  for (const earlier of [0, 1, 2, 3]) order.received('a', { partition: 0, offset: earlier })
  order.assigned('b', [2])
  order.received(member, { partition: 0, offset })
  return problems
}

test('within an assignment, offsets are consecutive', () => {
  assert.deepEqual(problemsOf('a', 4), [])
  assert.deepEqual(problemsOf('a', 5), ['a skipped from offset 4 to 5 in partition 0'])
  assert.deepEqual(problemsOf('a', 3), ['a went back from offset 4 to 3 in partition 0'])
})

test('a new owner starts between the committed offset and the first record that nobody has received', () => {
  for (const offset of [2, 3, 4]) assert.deepEqual(problemsOf('b', offset), [])
  assert.deepEqual(problemsOf('b', 5), ['b skipped from offset 4 to 5 in partition 0'])
  assert.deepEqual(problemsOf('b', 1), ['b went back from offset 2 to 1 in partition 0'])
})
