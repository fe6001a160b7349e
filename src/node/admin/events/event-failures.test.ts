import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { failureOfEvents } from './event-failures.ts'

function statusOf(...reasons: ProduceError[]): number {
  const events = reasons.map((_, i) => ({ line: i + 1, key: null, value: new Uint8Array(), headers: [] }))
  const results = reasons.map((reason) => ({ status: 'rejected', reason }) as const)
  return failureOfEvents(events, results).status
}

test('an unknown outcome decides the status, and then a refusal that may pass', () => {
  const invalid = new ProduceError('refused', 'invalid', 'INVALID_RECORD')
  const full = new ProduceError('refused', 'the buffer is full')
  const unknown = new ProduceError('unknown', 'no response')
  assert.deepEqual([statusOf(invalid), statusOf(invalid, full), statusOf(invalid, full, unknown)], [400, 503, 504])
})
