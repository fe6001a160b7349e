import assert from 'node:assert/strict'
import { test } from 'node:test'
import { divideMemory, MEMORY_BUDGET_BYTES_MIN, MemoryBudget } from './memory-budget.ts'

const MIB = 1024 * 1024

test('the shares are positive and never exceed the budget', () => {
  for (let bytes = MEMORY_BUDGET_BYTES_MIN; bytes < 2 ** 40; bytes = Math.floor(bytes * 1.3)) {
    const shares = Object.values(divideMemory(bytes))
    assert.ok(shares.every((share) => Number.isInteger(share) && share >= MIB))
    assert.ok(shares.reduce((sum, share) => sum + share) <= bytes, `${bytes}`)
  }
})

test('the shares on the heap fit into half of a small heap limit, and the others stay', () => {
  const shares = divideMemory(16_384 * MIB, 512 * MIB)
  const { connections, decodedRequests, fetchSessions, producerState, groupState, transactionState } = shares
  assert.ok(
    connections +
      decodedRequests +
      fetchSessions +
      producerState +
      groupState +
      shares.groupMembers +
      transactionState <=
      256 * MIB,
  )
  assert.equal(shares.responses, divideMemory(16_384 * MIB).responses)
})

test('the use of a share is the sum over its users', () => {
  const budget = new MemoryBudget(512 * MIB)
  budget.track('groupState', () => 3)
  budget.track('groupState', () => 4)
  assert.deepEqual([...budget.usage()], [['groupState', 7]])
})
