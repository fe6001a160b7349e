import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { idempotencyKeyOf } from './idempotency-key.ts'
import type { LogRecord } from './read.ts'

function recordOf(headers: Record<string, string>, changes: Partial<LogRecord> = {}): LogRecord {
  return {
    offset: asOffset(17),
    timestampMs: 1_800_000_000_000,
    key: Buffer.from('ada'),
    value: Buffer.from('1'),
    headers: Object.entries(headers).map(([name, text]) => ({ key: Buffer.from(name), value: Buffer.from(text) })),
    ...changes,
  }
}

const COPY = { 'chronik-schedule-id': 'a', 'chronik-schedule-source': 'q-scheduled/0/5', 'chronik-schedule-due': '9' }
const OCCURRENCE = { ...COPY, 'chronik-repeat-count': '1' }
const LATER = { offset: asOffset(18), timestampMs: 1_800_000_000_001 }

test('the keys that applications have stored stay valid', () => {
  assert.deepEqual(
    [{ trace: 't' }, COPY, OCCURRENCE, { 'chronik-origin': '0/1/2' }].map((headers) =>
      idempotencyKeyOf(3, recordOf(headers)),
    ),
    [
      '48088dde02cc9018c63b22ef79577c60',
      '3a80ef003cc1477bb135702c9b6ef6d4',
      'c1d56a69005e11f03419dadd297fd11d',
      '83b6c18a87514c84384adc185b83631d',
    ],
  )
})

test('jobs that differ in one part have different keys', () => {
  const records = [
    ...[{}, { offset: LATER.offset }, { timestampMs: 0 }, { key: null }, { value: null }].map((c) => recordOf({}, c)),
    recordOf({}, { key: Buffer.from('ad'), value: Buffer.from('a1') }),
    ...[{ trace: 't' }, { trace: 'u' }, COPY, OCCURRENCE].map((headers) => recordOf(headers)),
    recordOf(COPY, { value: Buffer.from('2') }),
    recordOf({ ...COPY, 'chronik-schedule-source': 'q-scheduled/0/6' }),
    ...[COPY, OCCURRENCE].flatMap((headers) => [
      recordOf({ ...headers, 'chronik-schedule-id': 'b' }),
      recordOf({ ...headers, 'chronik-schedule-due': '10' }),
    ]),
  ]
  const keys = [idempotencyKeyOf(1, records[0]!), ...records.map((record) => idempotencyKeyOf(0, record))]
  assert.equal(new Set(keys).size, keys.length)
})

test('the copies of one due time have one key', () => {
  const renamed = recordOf({ ...COPY, 'chronik-schedule-source': 'other-scheduled/0/5' }, LATER)
  assert.equal(idempotencyKeyOf(1, renamed), idempotencyKeyOf(0, recordOf(COPY)))
  const rewritten = { ...OCCURRENCE, 'chronik-schedule-source': 'q-scheduled/0/6', 'chronik-repeat-count': '2' }
  assert.equal(
    idempotencyKeyOf(0, recordOf(rewritten, { ...LATER, value: Buffer.from('2') })),
    idempotencyKeyOf(0, recordOf(OCCURRENCE)),
  )
})
