// Format compatibility of share state records. The fixture must never change. It was written by running this file with
// `CHRONIK_WRITE_FIXTURE=share-state node --test`.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ProtocolError } from '../../protocol/errors.ts'
import { decodeShareStateRecord, encodeShareStateRecord, type ShareStateRecord } from './state-records.ts'

const FIXTURE = join(import.meta.dirname, 'fixtures', 'share-state-v0.json')
const id = { groupId: 'workers', topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 3 }
const batch = (firstOffset: number, lastOffset: number, deliveryState: number, retryAtMs = 0) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount: 2,
  retryAtMs,
})
const update = {
  snapshotEpoch: 1,
  leaderEpoch: 5,
  startOffset: 10,
  deliveryCompleteCount: 3,
  stateBatches: [batch(10, 11, 0, 1_700_000_060_000), batch(12, 13, 2), batch(14, 14, 3), batch(20, 20, 4)],
  totals: { redelivered: 9, archived: 2, deadLettered: 1 },
}
const times = { createTimestamp: 1_700_000_000_000, writeTimestamp: 1_700_000_001_000 }
const RECORDS: readonly ShareStateRecord[] = [
  { id, type: 'snapshot', value: { ...update, ...times, stateEpoch: 7 } },
  { id, type: 'update', value: update },
  { id, type: 'tombstone' },
]

test('the record formats of feature level 10 are unchanged', () => {
  const written = RECORDS.map(encodeShareStateRecord).map(({ key, value }) =>
    [key, value].map((bytes) => bytes && Buffer.from(bytes).toString('hex')),
  )
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'share-state') {
    writeFileSync(FIXTURE, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  const fixture = JSON.parse(readFileSync(FIXTURE, 'utf8')) as [string, string | null][]
  const read = fixture.map(([key, value]) =>
    decodeShareStateRecord({ key: Buffer.from(key, 'hex'), value: value === null ? null : Buffer.from(value, 'hex') }),
  )
  assert.deepEqual(read, RECORDS)
  assert.deepEqual(written, fixture)
})

test('overlapping state batches are rejected', () => {
  const value = { ...update, stateBatches: [batch(10, 12, 0), batch(12, 13, 2)] }
  assert.throws(() => decodeShareStateRecord(encodeShareStateRecord({ id, type: 'update', value })), ProtocolError)
})
