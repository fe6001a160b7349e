// Format compatibility of share state records. The fixtures must never change. Each was written by running this file with
// `CHRONIK_WRITE_FIXTURE=NAME node --test`.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeLedger, encodeLedger } from '../limits/limit-formats.ts'
import { exportShareState, importShareState } from './copied-state.ts'
import { PackedBatches } from './packed-batches.ts'
import { mergeStateBatches, mergeTotals, NO_DELIVERY_TOTALS, RETRY_NOW_MS } from './share-state.ts'
import { decodeShareStateRecord, encodeShareStateRecord, type ShareStateRecord } from './state-records.ts'

const id = { groupId: 'workers', topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 3 }
const batch = (firstOffset: number, lastOffset: number, deliveryState: number, retryAtMs = 0) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount: 2,
  retryAtMs,
  ownWaitMs: 0,
  error: '',
})
const update = {
  snapshotEpoch: 1,
  leaderEpoch: 5,
  startOffset: 10,
  deliveryCompleteCount: 3,
  stateBatches: [batch(10, 11, 0, 1_700_000_060_000), batch(12, 13, 2), batch(14, 14, 3), batch(20, 20, 4)],
  totals: {
    redelivered: 9,
    archived: 2,
    deadLettered: 1,
    skippedBelow: 0,
    uncopiedBelow: 0,
    failedBelow: 0,
    failureDigest: 0,
  },
  locks: [],
}
const times = { createTimestamp: 1_700_000_000_000, writeTimestamp: 1_700_000_001_000 }
const RECORDS: readonly ShareStateRecord[] = [
  {
    id,
    type: 'snapshot',
    value: { ...update, ...times, stateEpoch: 7, stateBatches: PackedBatches.of(update.stateBatches) },
  },
  { id, type: 'update', value: update },
  { id, type: 'tombstone' },
]

const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
const unpacked = (record: ShareStateRecord | undefined) =>
  record?.type === 'snapshot'
    ? { ...record, value: { ...record.value, stateBatches: [...record.value.stateBatches] } }
    : record

function checkFixture(name: string, written: unknown): void {
  const file = join(import.meta.dirname, 'fixtures', `${name}-v0.json`)
  if (process.env['CHRONIK_WRITE_FIXTURE']?.split(',').includes(name) === true) {
    writeFileSync(file, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  assert.deepEqual(written, JSON.parse(readFileSync(file, 'utf8')))
}

function checkRecords(name: string, records: readonly ShareStateRecord[]): void {
  const written = records.map(encodeShareStateRecord)
  checkFixture(
    name,
    written.map(({ key, value }) => [hex(key), hex(value)]),
  )
  assert.deepEqual(written.map(decodeShareStateRecord).map(unpacked), records.map(unpacked))
}

test('the record formats of feature level 10 are unchanged', () => checkRecords('share-state', RECORDS))

const ofQueue = {
  ...update,
  stateBatches: [
    { ...batch(10, 11, 0, 1_700_086_400_000), ownWaitMs: 86_400_000 },
    { ...batch(12, 12, 3), error: 'défaut' },
  ],
  totals: { ...update.totals, skippedBelow: 4, uncopiedBelow: 7 },
  locks: [
    {
      firstOffset: 13,
      lastOffset: 14,
      leaderEpoch: 5,
      memberId: 'm',
      deliveryCount: 1,
      attempts: 9,
      backoff: 'fixed:5',
    },
  ],
}
const many = Array.from({ length: 130 }, (_, i) => batch(20 + 3 * i, 21 + 3 * i, 2))
const large = {
  ...ofQueue,
  ...times,
  stateEpoch: 7,
  stateBatches: PackedBatches.of([...ofQueue.stateBatches, ...many]),
}

test('the record formats of feature level 22 are unchanged', () => {
  const snapshot = { id, type: 'snapshot', value: large } as const
  checkRecords('share-queues', [snapshot, { id, type: 'update', value: ofQueue }])
})

test('the ledger of feature level 25 is unchanged', () => {
  const report = { partition: 1, leaderEpoch: 2, gate: 3, sequence: 4, used: 5, running: 6, permits: 7, probes: 8 }
  const stored = {
    holders: [{ ...report, limiter: { max: 9, durationMs: 10 }, reportedAtMs: 11, waitingSinceMs: 12, probedAtMs: 13 }],
    windows: [{ isOfTopic: true, durationMs: 14, neededAtMs: 15, deliveries: [{ atMs: 16, count: 17 }] }],
    orphans: [{ untilMs: 18, count: 19 }],
  }
  const ledger = new Uint8Array(encodeLedger(stored))
  const snapshot = { ...update, ...times, stateEpoch: 7, stateBatches: PackedBatches.EMPTY, ledger }
  const records: ShareStateRecord[] = [
    { id, type: 'snapshot', value: snapshot },
    { id, type: 'update', value: { ...update, ledger } },
  ]
  checkRecords('share-limits', records)
  assert.deepEqual(decodeLedger(ledger), stored)
})

test('the bound on failures of feature level 25 is unchanged', () => {
  const value = { ...update, totals: { ...update.totals, failedBelow: 8 } }
  checkRecords('share-failures', [{ id, type: 'update', value }])
})

test('the failure history of feature level 26 is unchanged, and is copied without the counters', () => {
  const history = { failedBelow: 8, failureDigest: 2 ** 49 }
  const totals = { ...update.totals, ...history }
  checkRecords('share-history', [{ id, type: 'update', value: { ...update, totals } }])
  const copied = exportShareState({ stateBatches: PackedBatches.EMPTY, totals })
  checkFixture('share-history-copy', hex(copied.data))
  assert.deepEqual(importShareState(copied, 10)!.totals, { ...NO_DELIVERY_TOTALS, ...history })
  assert.equal(importShareState(copied, 6)!.totals.failedBelow, 6)
  const ofLevel25 = { stateBatches: PackedBatches.EMPTY, totals: { ...totals, failureDigest: 0 } }
  assert.equal(exportShareState(ofLevel25).data.length, 0)
})

test('the digest of the latest update counts, in whichever order updates arrive', () => {
  const inOrder = [
    [1, 0],
    [1, 90],
    [2, 30],
  ].map(([archived, failureDigest]) => ({ ...NO_DELIVERY_TOTALS, archived: archived!, failureDigest: failureDigest! }))
  for (const [i, earlier] of inOrder.entries()) {
    for (const later of inOrder.slice(i))
      assert.deepEqual([mergeTotals(earlier, later), mergeTotals(later, earlier)], [later, later])
  }
})

test('a copied state keeps its format, ends with the copied log, and owes no dead letter', () => {
  const { data } = exportShareState(large)
  checkFixture('share-copy', hex(data))
  const { stateBatches, totals } = importShareState({ data, endOffset: 21 }, 11)!
  assert.deepEqual(
    [...stateBatches],
    [{ ...ofQueue.stateBatches[0], firstOffset: 11 }, { ...batch(12, 12, 0), deliveryCount: 1 }, batch(20, 20, 2)],
  )
  assert.partialDeepStrictEqual(totals, { skippedBelow: 4, uncopiedBelow: 7 })
  assert.equal(importShareState({ data: data.subarray(0, 50), endOffset: 21 }, 11), undefined)
})

test('overlapping state batches are rejected', () => {
  const value = { ...update, stateBatches: [batch(10, 12, 0), batch(12, 13, 2)] }
  assert.throws(() => decodeShareStateRecord(encodeShareStateRecord({ id, type: 'update', value })), ProtocolError)
})

test('the era of a reset of feature level 27 is unchanged', () => {
  checkRecords('share-checked-era', [
    { id, type: 'snapshot', value: { ...large, checkedEra: 3, stateBatches: PackedBatches.EMPTY } },
  ])
})

test('the ancestry of feature level 31 is unchanged', () => {
  const ancestry = [
    { era: 0, startOffset: 0 },
    { era: 10, startOffset: 2 ** 40 },
  ]
  checkRecords('share-ancestry', [
    { id, type: 'snapshot', value: { ...large, checkedEra: 10, ancestry, stateBatches: PackedBatches.EMPTY } },
  ])
})

test('the cancelled jobs of feature level 38 are unchanged, and are copied as far as the log', () => {
  const cancelled = { offsets: [4, 20], forgottenBelow: 3 }
  const snapshot = { ...large, cancelled, stateBatches: PackedBatches.of([batch(20, 20, 4)]) }
  checkRecords('share-cancelled', [
    { id, type: 'snapshot', value: snapshot },
    { id, type: 'update', value: { ...update, cancelled } },
  ])
  const copied = exportShareState(snapshot)
  checkFixture('share-cancelled-copy', hex(copied.data))
  assert.deepEqual(importShareState(copied, 10)!.cancelled, cancelled)
  assert.deepEqual(importShareState({ ...copied, endOffset: 15 }, 10)!.cancelled, { ...cancelled, offsets: [4] })
})

test('the completing and failing jobs of feature level 38 are unchanged, and a copy has no unpublished outcome', () => {
  const pending = [
    { ...batch(20, 20, 5), deliveryCount: 2, error: '{"é":1}' },
    { ...batch(21, 22, 6), error: 'no' },
  ]
  const many = Array.from({ length: 129 }, (_, i) => ({ ...batch(i, i, 5), error: `${i}` }))
  const snapshot = { ...large, stateBatches: PackedBatches.of(pending) }
  checkRecords('share-outcomes', [
    { id, type: 'snapshot', value: snapshot },
    { id, type: 'snapshot', value: { ...large, stateBatches: PackedBatches.of(many) } },
    { id, type: 'update', value: { ...update, stateBatches: pending } },
  ])
  assert.deepEqual(
    Array.from(importShareState(exportShareState(snapshot), 10)!.stateBatches, (copy) => [
      copy.deliveryState,
      copy.error,
    ]),
    [
      [0, ''],
      [4, ''],
    ],
  )
})

test('the ended back-off of feature level 39 is unchanged, and still replaces the wait of its delivery', () => {
  const waiting = { ...batch(10, 10, 0, 1_700_086_400_000), ownWaitMs: 86_400_000, error: 'busy' }
  const ended = [{ ...waiting, retryAtMs: RETRY_NOW_MS }]
  checkRecords('share-retry-now', [
    { id, type: 'snapshot', value: { ...large, stateBatches: PackedBatches.of(ended) } },
    { id, type: 'update', value: { ...update, stateBatches: ended } },
  ])
  assert.deepEqual(mergeStateBatches([waiting], ended, 10), ended)
})
