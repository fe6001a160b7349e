// The history excuses a missing record only where a trim or retention was allowed to delete it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Retention, TopicHistory } from './topic-history.ts'

const FOREVER: Retention = { ms: -1, bytes: -1 }
const valueAt = (offset: number): string => `record ${offset}`.padEnd(872)

/** Records of 1,000 bytes with their overhead, at offsets 0 to 4, acknowledged at 0, 1,000, … 4,000 ms. */
function historyWith(retention: Retention): TopicHistory {
  const history = new TopicHistory(1)
  history.retentionRequested(retention, 0)
  for (let offset = 0; offset < 5; offset++) {
    const [value, atMs] = [valueAt(offset), offset * 1_000]
    history.sent(0, value.length, atMs)
    history.acknowledged(0, { value, offset, atMs, timestampMs: atMs })
  }
  return history
}

/** The offsets that an empty partition would be missing at that time. */
const owed = (history: TopicHistory, atMs: number): number[] =>
  history.missing(0, new Map(), { upToMs: Infinity, atMs }).map(({ offset }) => offset)

test('a record is required until it is trimmed, or exceeds the retention time or size', () => {
  const trimmed = historyWith(FOREVER)
  trimmed.trimRequested(0, 2, 5_000)
  assert.deepEqual(owed(trimmed, 4_999), [0, 1, 2, 3, 4])
  assert.deepEqual(owed(trimmed, 5_000), [2, 3, 4])
  assert.deepEqual(owed(historyWith({ ms: 3_000, bytes: -1 }), 4_999), [2, 3, 4])
  assert.deepEqual(owed(historyWith({ ms: -1, bytes: 2_000 }), 5_000), [3, 4])
})

test("a different value at a record's offset is never excused", () => {
  const history = historyWith({ ms: 1, bytes: -1 })
  const missing = history.missing(0, new Map([[1, 'other']]), { upToMs: Infinity, atMs: 9_000 })
  assert.deepEqual(
    missing.map(({ offset }) => offset),
    [1],
  )
})

test('a retention stops excusing records soon after a longer one was acknowledged, and only then', () => {
  const history = historyWith({ ms: 5_000, bytes: -1 })
  const acknowledged = history.retentionRequested(FOREVER, 4_000)
  assert.deepEqual(owed(history, 60_000), [])
  acknowledged(4_000)
  assert.deepEqual(owed(history, 60_000), [2, 3, 4])
})

test('a restored topic must hold what the backup had, whatever was done to the source later', () => {
  const source = historyWith(FOREVER)
  source.trimRequested(0, 1, 2_000)
  source.trimRequested(0, 5, 4_500)
  source.retentionRequested({ ms: 1, bytes: -1 }, 4_500)
  const restored = new TopicHistory(1)
  restored.inherit(source, { upToMs: 2_500, atMs: 4_000 })
  assert.deepEqual(owed(restored, 60_000), [1, 2])
})
