// Tests that the table of clients' traffic stays within its memory, and keeps the busiest clients.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { flowTableBytesMaxOf, MEMORY_BUDGET_BYTES_MIN } from '#foundation/base/memory-budget.ts'
import { rateSlotAt } from '#foundation/base/metrics/rate-counter.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ANONYMOUS, HTTP_TOKEN_PRINCIPAL, userPrincipal } from '#foundation/security/identity/principal.ts'
import { CLIENT_ID_LENGTH_MAX, FlowTable } from './flow-table.ts'

function openTable(bytesMax: number) {
  const time = new FakeClock()
  const table = new FlowTable(time, bytesMax)
  const add = (clientId: string, bytes: number, records = 1, principal = ANONYMOUS): void => {
    table.add({ principal, clientId }, 'orders', rateSlotAt(time.monotonicMs()), bytes, records)
    assert.ok(table.usedBytes <= bytesMax)
  }
  const amountOf = (clientId: string) =>
    table.flows.find((flow) => flow.clientId === clientId)?.counter.inWindow(time.monotonicMs())
  return { time, table, add, amountOf }
}

test('churning client ids stay within the limit, and the busiest by bytes and by records keep exact sums', async () => {
  assert.deepEqual([MEMORY_BUDGET_BYTES_MIN, 2 ** 40].map(flowTableBytesMaxOf), [2 << 20, 8 << 20])
  const { time, table, add, amountOf } = openTable(2 << 20)
  for (let i = 0; i < 20_000; i++) {
    add(`job-${i}`, 1_000, 100)
    if (i % 1000 > 0) continue
    add('large', 50_000, 1)
    add('many', 100, 5_000)
  }
  assert.ok(table.flows.length < 2_500)
  assert.deepEqual([amountOf('large')?.bytes, amountOf('many')?.records, table.isComplete], [1_000_000, 100_000, false])

  await time.advance(12_000)
  for (let i = 0; i < 1_600; i++) add(`later-${i}`, 1)
  assert.ok(table.isComplete, 'idle flows make room without a loss')
})

test('a busy newcomer with small requests displaces flows that were larger when it began', () => {
  const { add, amountOf } = openTable(100_000)
  for (let i = 0; i < 100; i++) add(`early-${i}`, 1_000, 1_000)
  for (let i = 0; i < 5_000; i++) {
    add(`job-${i}`, 1, 1)
    add('newcomer', 5, 5)
  }
  assert.ok(amountOf('newcomer')!.bytes > 0.9 * 25_000)
})

test('principals are kept apart, and a long client id is cut', () => {
  const { table, add } = openTable(100_000)
  for (const principal of [ANONYMOUS, userPrincipal('http'), HTTP_TOKEN_PRINCIPAL, ANONYMOUS]) {
    add('a'.repeat(30_000), 1, 1, principal)
  }
  assert.deepEqual(
    table.flows.map(({ clientId }) => clientId.length),
    Array(3).fill(CLIENT_ID_LENGTH_MAX),
  )
})
