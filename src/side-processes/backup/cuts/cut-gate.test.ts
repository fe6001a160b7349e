// A cut enters the backup only behind all its records, and a reader finds it with what followed it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import type { PointInTimeBackupView } from '../open-backup.ts'
import { CutBackup, offsetsAt } from '../testing/cut-backup.ts'
import { cutAt, markerBatch, rangeOfBatches, recordBatch } from '#side-processes/cluster-reader/testing/transactions.ts'
import { testRecordRange, TOPIC_ID } from '#side-processes/cluster-reader/testing/ranges.ts'
import { findCut } from './find-cut.ts'
import { piecesOf } from '../testing/pieces.ts'

const FILLER = fillerBatch(asOffset(0), asOffset(0), asLeaderEpoch(3))
const INPUT = { topicId: TOPIC_ID, partition: 1 }

const endOf = async (view: PointInTimeBackupView) => (await findCut(view)).cut?.cut.positions[0]?.offset

/** Partition 0 has one transaction, and partition 1 two plain records. */
async function begun(): Promise<CutBackup> {
  const backup = new CutBackup()
  backup.take(rangeOfBatches(0, [recordBatch(1), markerBatch(1, 0)]))
  backup.take(testRecordRange(0, 2, { partition: 1 }))
  backup.cut(1)
  await backup.write()
  return backup
}

test('a cut waits for every partition, and a partial one only for those that are not stale', async () => {
  const backup = await begun()
  backup.cut(10)
  backup.cut(20)
  assert.equal(await endOf(await backup.write(9)), 1)
  assert.equal(await endOf(await backup.write(10)), 10)
  const stale = await backup.write(10, 20)
  assert.deepEqual([await endOf(stale), await endOf(stale.withLatestOffsets())], [10, 20])
  assert.equal((await findCut(stale.withLatestOffsets())).cut?.isPartial, true)
  assert.equal(await endOf(await backup.write(20)), 20)
  backup.cut(30)
  backup.gate.release({ allMs: 20, currentMs: 30 })
  assert.equal(await endOf((await backup.write(25)).withLatestOffsets()), 20, 'the stale partition is catching up')
})

test('a backup that always lags keeps its oldest cut, unless the cluster went back', async () => {
  const backup = await begun()
  for (let end = 10; end < 100; end++) backup.cut(end)
  assert.equal(await endOf(await backup.write(50)), 10)
  backup.cut(100, { cut: cutAt(5) })
  assert.equal(await endOf(await backup.write(99)), 10)
})

test('a cut is dropped if records that it needs may be missing', async () => {
  const skipped = rangeOfBatches(5, [recordBatch(1)], { missed: 3, logStart: 5 })
  const skippedInput = testRecordRange(5, 6, { partition: 1, missed: 3, logStart: 5 })
  const endAt = (end: number) => ({ ends: new Map([[fetchPositionKey(skipped), end]]) })
  const cases = {
    'deleted records': [skipped, 9, {}, 1],
    'deleted records that were written after the closing': [skipped, 10, {}, 10],
    'deleted records from the end at the closing on': [skipped, 9, endAt(2), 10],
    'deleted records across that end': [skipped, 9, endAt(3), 1],
    'a filler': [rangeOfBatches(2, [FILLER]), 9, {}, 1],
    'lost records': [rangeOfBatches(0, [recordBatch(1)]), 10, {}, 1],
    'deleted input': [skippedInput, 9, { inputs: [INPUT] }, 1],
    'deleted records that no transaction touches': [skippedInput, 9, {}, 10],
  } as const
  for (const [name, [range, readUpToMs, overrides, expected]] of Object.entries(cases)) {
    const backup = await begun()
    backup.cut(10, overrides)
    backup.take(range, readUpToMs)
    assert.equal(await endOf(await backup.write()), expected, name)
    assert.equal(backup.gate.dropped?.count, expected === 1 ? 1 : undefined, name)
  }
})

for (const [what, plainRecords] of [
  ['nothing', 0],
  ['a plain record', 1],
] as const) {
  test(`the first gap of an unread partition drops a cut if ${what} follows it, and a later gap does not`, async () => {
    const backup = new CutBackup()
    const missUpTo = (offset: number, readUpToMs: number, following = 0) =>
      backup.take(
        testRecordRange(offset, offset + following, { partition: 1, missed: 2, logStart: offset }),
        readUpToMs,
      )
    backup.take(rangeOfBatches(0, [recordBatch(1), markerBatch(1, 0)]))
    missUpTo(2, 0)
    backup.cut(1)
    await backup.write()
    backup.cut(10)
    missUpTo(4, 9, plainRecords)
    assert.equal(await endOf(await backup.write()), 1)
    assert.equal(backup.gate.dropped?.count, 1)
    backup.cut(20)
    missUpTo(6 + plainRecords, 19)
    assert.equal(await endOf(await backup.write()), 20, 'no transaction has consumed the partition')
    backup.cut(30, { inputs: [INPUT] })
    missUpTo(8 + plainRecords, 29)
    assert.equal(await endOf(await backup.write()), 20)
  })
}

test('a view at the cut has the log start offsets from before it', async () => {
  const backup = await begun()
  backup.take(testRecordRange(2, 2, { partition: 1, logStart: 1 }))
  backup.cut(10)
  backup.take(testRecordRange(2, 4, { partition: 1, logStart: 3 }))
  await backup.write()
  backup.take(rangeOfBatches(2, [recordBatch(1)], { logStart: 2 }))
  backup.take(testRecordRange(4, 4, { partition: 1, logStart: 4 }))
  const view = await backup.write()
  const startsOf = async (one: PointInTimeBackupView) =>
    Array.from((await piecesOf(one, 'all')).values(), ({ logStart, pieces }) => [logStart, pieces[0]?.from])
  assert.deepEqual(await startsOf(view), [
    [2, 2],
    [4, undefined],
  ])
  assert.deepEqual(await startsOf(view.withCut((await findCut(view)).cut!)), [
    [0, 0],
    [1, 0],
  ])
})

test('an unchanged cut causes no chunk, and its offsets are stored once', async () => {
  const backup = await begun()
  const isNews = (closedMs: number, overrides = {}): boolean => {
    backup.cut(1, { closedMs, ...overrides })
    backup.gate.release({ allMs: Infinity, currentMs: Infinity })
    return backup.gate.isNews
  }
  assert.equal(isNews(2), false)
  assert.equal(isNews(3, { cut: cutAt(2) }), true)
  backup.take(testRecordRange(2, 2, { partition: 1, logStart: 1 }))
  assert.equal(isNews(4), true)
  await backup.write()
  assert.equal(isNews(5, { offsets: offsetsAt(99) }), true)
  const view = await backup.write()
  for await (const { index } of view.chunks()) {
    assert.equal(index.cutOffsets?.crc === index.offsets?.crc, index.writtenMs === view.atMs)
    if (index.writtenMs === view.atMs) assert.deepEqual(index.cutOffsets, index.offsets)
  }
})
