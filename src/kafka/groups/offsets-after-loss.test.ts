import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mendedEntry, offsetAfterLosses } from './offsets-after-loss.ts'
import { decodeGroupRecord, encodeGroupRecord, LINKED_OFFSET_EPOCH, type OffsetEntry } from './group-records.ts'

const COMMITTED: OffsetEntry = {
  offset: 100,
  leaderEpoch: -1,
  metadata: 'm',
  commitTimestampMs: 7,
  expireTimestampMs: -1,
  topicId: 'AAECAwQFBgcICQoLDA0ODw',
}
const LOG_ERAS = {
  eraStarts: [
    { era: 0, isTracked: false, startOffset: 0 },
    { era: 1, isTracked: false, startOffset: 20 },
    { era: 4, isTracked: true, startOffset: 50 },
    { era: 6, isTracked: true, startOffset: 70 },
  ],
  logStart: 0,
  logEnd: 200,
}
const MEND = { nowMs: 9, hasMembers: false }
const offsetOf = (fields: Partial<OffsetEntry>, logStart = 0): number =>
  offsetAfterLosses({ ...COMMITTED, ...fields }, { ...LOG_ERAS, logStart })

test('an offset goes back to the first loss offset that it is proved to predate', () => {
  assert.equal(offsetOf({ leaderEpoch: 3 }), 20)
  assert.equal(offsetOf({}), 50, 'it may have been committed in the untracked era')
  assert.equal(offsetOf({ leaderEpoch: 0 }), 50, 'epoch 0 comes from Kafka')
  assert.equal(offsetOf({ checkedEra: 4 }), 70)
  assert.equal(offsetOf({ checkedEra: 4, leaderEpoch: 6_100_001 }), 70, 'its consumer has read on across the cut')
  assert.equal(offsetOf({ checkedEra: 6 }), 100)
  assert.equal(offsetOf({ offset: 30 }), 30)
})

test('an offset stops at the log start offset, and is never moved forward to it', () => {
  assert.deepEqual([offsetOf({}, 60), offsetOf({}, 150)], [60, 100])
})

test('a mended offset that a link has copied still counts as copied', () => {
  assert.equal(
    mendedEntry({ ...COMMITTED, leaderEpoch: LINKED_OFFSET_EPOCH }, LOG_ERAS, MEND).leaderEpoch,
    LINKED_OFFSET_EPOCH,
  )
})

test('a mended offset keeps its expiry time, and its format without an ancestry is unchanged', () => {
  const { ancestry: _, ...entry } = mendedEntry({ ...COMMITTED, expireTimestampMs: 8 }, LOG_ERAS, MEND)
  const record = { type: 'offset', group: 'g', topic: 't', partition: 1, entry } as const
  const encoded = encodeGroupRecord(record)
  assert.equal(
    Buffer.from(encoded.value!).toString('hex'),
    '00040000000000000032ffffffff026d0000000000000007040010000102030405060708090a0b0c0d0e0f' +
      '904e0400000006914e080000000000000009924e080000000000000008',
  )
  assert.deepEqual(decodeGroupRecord(encoded), record)
})

test('the format of a mended offset of feature level 31 is unchanged', () => {
  const entry = mendedEntry({ ...COMMITTED, leaderEpoch: 3 }, LOG_ERAS, MEND)
  assert.deepEqual([entry.droppedEpoch, entry.ancestry?.map(({ startOffset }) => startOffset)], [3, [0, 20, 50, 70]])
  const record = { type: 'offset', group: 'g', topic: 't', partition: 1, entry } as const
  const encoded = encodeGroupRecord(record)
  assert.equal(
    Buffer.from(encoded.value!).toString('hex'),
    '00040000000000000014ffffffff026d0000000000000007050010000102030405060708090a0b0c0d0e0f904e0400000006914e080000000000000009' +
      '934e350500000000000000000000000000000000010000000000000014000000000400000000000000320000000006000000000000004600944e0400000003',
  )
  assert.deepEqual(decodeGroupRecord(encoded), record)
})
