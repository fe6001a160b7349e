import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { failureOfEvents } from './event-failures.ts'

const statusOf = (...reasons: ProduceError[]): number => failureOf(...reasons).status

function failureOf(...reasons: ProduceError[]) {
  const events = reasons.map((_, i) => ({ line: i + 1 }))
  return failureOfEvents(events, reasons)
}

test('an unknown outcome decides the status, and then a refusal that may pass', () => {
  const invalid = new ProduceError('refused', 'invalid', 'INVALID_RECORD')
  const full = new ProduceError('refused', 'the buffer is full')
  const unknown = new ProduceError('unknown', 'no response')
  assert.deepEqual([statusOf(invalid), statusOf(invalid, full), statusOf(invalid, full, unknown)], [400, 503, 504])
})

test('only an unknown outcome is 504, and its text says so', () => {
  for (const error of ['REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS'] as const) {
    const refused = failureOf(new ProduceError('refused', 'late', error))
    assert.deepEqual([refused.status, refused.message], [503, 'line 1: late (not written); 0 of 1 events were stored'])
    const unknown = failureOf(new ProduceError('unknown', 'late', error))
    assert.equal(unknown.status, 504)
    assert.match(unknown.message, /the outcome is unknown.* 0 of 1 events were stored, and 1 more may have been$/)
  }
})
