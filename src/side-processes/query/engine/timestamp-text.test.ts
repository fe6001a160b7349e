import assert from 'node:assert/strict'
import { test } from 'node:test'
import { timestampText } from './timestamp-text.ts'

test('a timestamp reads as that of a Date, with more digits only if it needs them', () => {
  const daily = Array.from({ length: 3000 }, (_, i) => 946_000_000_000 + i * 86_399_999)
  const wide = Array.from({ length: 3000 }, (_, i) => (i - 1500) * 5_759_999_999_993)
  for (const ms of [...daily, ...wide, -1, Date.UTC(2100, 1, 28, 24), Date.UTC(2400, 1, 29)]) {
    assert.equal(timestampText(BigInt(ms) * 1_000_000n), new Date(ms).toISOString())
  }
  assert.deepEqual([1000n, -1n].map(timestampText), ['1970-01-01T00:00:00.000001Z', '1969-12-31T23:59:59.999999999Z'])
})
