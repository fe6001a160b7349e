// A restore takes the cut without being asked only if that is plainly right.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecopyPart } from '#side-processes/backup/chunk-index.ts'
import { offsetInRestoredLog } from '#side-processes/backup/held-back-offsets.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { CutBackup } from '#side-processes/backup/testing/cut-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { markerBatch, rangeOfBatches, recordBatch } from '#side-processes/cluster-reader/testing/transactions.ts'
import { collectAsync } from '#side-processes/backup/testing/written-backup.ts'
import { testRecordRange, TOPIC_ID } from '#side-processes/cluster-reader/testing/ranges.ts'
import { RESTORED_PRODUCER_ID_MIN } from '#foundation/base/producer-id-leap.ts'
import { chooseCut, type CutRequest, cutWarningsOf } from './cut-choice.ts'

const transaction = (from: number, options = {}) =>
  rangeOfBatches(from, [recordBatch(1), markerBatch(1, from)], options)

const ALL: CutRequest = { mode: undefined, topicIds: new Set([TOPIC_ID]), earlierCuts: [] }

async function choose(view: PointInTimeBackupView, request: Partial<CutRequest> = {}) {
  const choice = await chooseCut(view, await view.metadata(), { ...ALL, ...request })
  const { cut, mayTear, refusals } = choice
  const outcome = refusals.length > 0 ? 'refused' : (cut?.cut.positions[0]?.offset ?? (mayTear ? 'may tear' : 'no cut'))
  return { outcome, id: cut?.id ?? '', text: [...cutWarningsOf(choice), ...refusals].join('\n') }
}

async function withCut(): Promise<CutBackup> {
  const backup = new CutBackup()
  backup.take(transaction(0))
  backup.take(testRecordRange(0, 2, { partition: 1 }))
  backup.cut(1, { inputs: [{ topicId: TOPIC_ID, partition: 1 }] })
  await backup.write()
  return backup
}

test('without a cut, only transactions of a cluster that takes cuts need a choice', async () => {
  const plain = new CutBackup()
  plain.take(testRecordRange(0, 2))
  plain.cut(1)
  assert.equal((await choose(await plain.write(), { mode: 'cut' })).outcome, 'no cut')
  for (const expectsCuts of [false, true]) {
    const backup = new CutBackup(undefined, { expectsCuts })
    backup.take(transaction(0))
    const view = await backup.write()
    assert.equal((await choose(view)).outcome, expectsCuts ? 'refused' : 'may tear')
    assert.match(
      (await choose(view)).text,
      expectsCuts ? /Read ACL on __consumer_offsets/ : /^without a consistent cut/,
    )
    assert.equal((await choose(view, { mode: 'cut' })).outcome, 'refused')
    assert.equal((await choose(view, { mode: 'latest' })).outcome, 'may tear')
    assert.equal((await choose(view, { topicIds: new Set(['another topic']) })).outcome, 'no cut')
  }
})

test('an old cut needs a choice if transactions followed it', async () => {
  const backup = await withCut()
  await backup.time.advance(58_000)
  assert.equal((await choose(await backup.write())).outcome, 1)
  assert.equal((await choose(await backup.write())).outcome, 'no cut')
  backup.take(transaction(2))
  const view = await backup.write()
  const refused = await choose(view)
  assert.equal(refused.outcome, 'refused')
  assert.match(refused.text, /cut is 62 s older .*\nchoose: --transactions cut .* --transactions latest/)
  assert.equal((await choose(view, { topicIds: new Set(['a plain topic']) })).outcome, 'no cut')
  const chosen = await choose(view, { mode: 'cut' })
  assert.deepEqual([chosen.outcome, chosen.text], [1, 'the last consistent cut is 62 s older than the last records'])
})

test('a partition that has no record since its log start offset at the cut is restored empty', async () => {
  const restoredWith = async (logStartAtCut: number) => {
    const backup = new CutBackup()
    backup.take(transaction(0))
    backup.take(testRecordRange(0, 2, { partition: 1, logStart: logStartAtCut }))
    backup.cut(1)
    backup.take(testRecordRange(9, 9, { partition: 1, missed: 7, logStart: 9 }), 2)
    const view = await backup.write()
    const { cut } = await chooseCut(view, await view.metadata(), { ...ALL, mode: 'cut' })
    const logs = await view.withCut(cut!).partitions(new Set([TOPIC_ID]))
    const log = [...logs.values()].find(({ partition }) => partition === 1)!
    const offsets = [1, 2, 5].map((offset) =>
      offsetInRestoredLog({ partition: 1, offset, leaderEpoch: -1, metadata: null }, { ...log, end: log.next }),
    )
    return { start: log.logStart, end: log.next, offsets }
  }
  // Offset 1 was out of range at the cut too.
  assert.deepEqual(await restoredWith(2), { start: 9, end: 9, offsets: [1, 9, 9] })
  assert.deepEqual(await restoredWith(1), { start: 1, end: 9, offsets: [1, 2, 5] })
})

test('missing records after the cut need a choice, unless they were all in aborted transactions', async () => {
  const purged = transaction(9, { missed: 5, logStart: 9 })
  const cases = {
    'a purged repartition topic': [[purged], 1],
    'a partition with plain records too': [[purged, testRecordRange(11, 12, { logStart: 9 })], 'refused'],
    'deleted input': [[testRecordRange(5, 6, { partition: 1, missed: 3, logStart: 5 })], 'refused'],
    'compaction, which may have removed the only plain records': [[{ ...transaction(5), from: 4 }], 'refused'],
    'a loss': [[transaction(0)], 'refused'],
  } as const
  for (const [name, [ranges, expected]] of Object.entries(cases)) {
    const backup = await withCut()
    for (const range of [transaction(2), ...ranges]) backup.take(range)
    const view = await backup.write()
    const { outcome, text } = await choose(view)
    assert.deepEqual([outcome, /records of orders-\d were deleted/.test(text)], [expected, expected !== 1], name)
    assert.equal((await choose(view, { mode: 'cut' })).outcome, 1, name)
  }
})

test('records that were missed around the cut need a choice if transactions may have used them', async () => {
  const plain = (from: number, missed = 0) => testRecordRange(from, from + 1, { partition: 1, missed, logStart: from })
  const purged = (from: number) => testRecordRange(from, from, { partition: 1, missed: 3, logStart: from })
  const compacted = { ...testRecordRange(3, 4, { partition: 1, logStart: 1 }), from: 2 }
  const cases = {
    'behind a plain record': [[plain(0)], [plain(4, 3)], true],
    'a second gap, before the first transaction': [[purged(3)], [purged(6), transaction(6, { partition: 1 })], true],
    'a loss': [[plain(0)], [plain(0)], true],
    'a recopy': [[plain(0)], [{ ...plain(0), recopyPart: RecopyPart.FIRST }], false],
    'a purge after the cut was stored': [
      [transaction(0, { partition: 1 })],
      [transaction(2, { partition: 1 }), purged(7)],
      false,
    ],
    'a gap before the cut': [[plain(0), plain(4, 3)], [plain(5)], false],
    'an old gap, and compaction': [[purged(1), plain(1)], [compacted], false],
  } as const
  for (const [name, [before, since, isDoubtful]] of Object.entries(cases)) {
    const backup = new CutBackup()
    backup.cut(0)
    for (const range of [transaction(0), ...before]) backup.take(range)
    await backup.write()
    await backup.time.advance(1000)
    backup.cut(1)
    backup.take(since[0])
    await backup.write()
    for (const range of since.slice(1)) backup.take(range)
    const view = await backup.write()
    const { outcome, text } = await choose(view)
    assert.deepEqual(
      [outcome, /around the cut, records of orders-1/.test(text)],
      [isDoubtful ? 'refused' : 1, isDoubtful],
      name,
    )
    assert.equal((await choose(view, { mode: 'cut' })).outcome, 1, name)
  }
})

test('compaction around the cut needs a choice if it may have removed the markers of a transaction', async () => {
  const backup = new CutBackup()
  backup.cut(0)
  backup.take(transaction(0))
  backup.take(testRecordRange(1, 2, { partition: 1, missed: 1, logStart: 1 }))
  await backup.write()
  await backup.time.advance(1000)
  backup.cut(1)
  backup.take({ ...testRecordRange(3, 4, { partition: 1, logStart: 1 }), from: 2 })
  const view = await backup.write()
  const refusalsWith = async (configs: Record<string, string>) => {
    const { topicsById } = await view.metadata()
    const topic = { ...topicsById.get(TOPIC_ID)!, configs: new Map(Object.entries(configs)) }
    return (await chooseCut(view, { topicsById: topicsById.with(TOPIC_ID, topic) }, ALL)).refusals.join()
  }
  assert.equal(await refusalsWith({ 'cleanup.policy': 'compact' }), '')
  assert.match(
    await refusalsWith({ 'cleanup.policy': 'compact', 'delete.retention.ms': '100' }),
    /around the cut, records of orders-1 .*--transactions cut/,
  )
})

test('a resumed restore keeps the cut of its first run', async () => {
  const backup = await withCut()
  const { id } = await choose(await backup.write())
  backup.take(transaction(2))
  backup.cut(3)
  const view = await backup.write()
  assert.equal((await choose(view)).outcome, 3)
  assert.deepEqual(await choose(view, { earlierCuts: [id] }), { outcome: 1, id, text: '' })
  assert.equal((await choose(view, { earlierCuts: [''] })).outcome, 'may tear')
  assert.equal((await choose(view, { earlierCuts: ['of another copy'] })).outcome, 'refused')
  assert.match((await choose(view, { earlierCuts: [id], mode: 'latest' })).text, /at another cut/)
})

test('a topic whose last commits came from elsewhere is named as not covered', async () => {
  const backup = await withCut()
  backup.take(rangeOfBatches(2, [markerBatch(RESTORED_PRODUCER_ID_MIN + 1, 0)]))
  const { outcome, text } = await choose(await backup.write())
  assert.deepEqual([outcome, /a link or a restore was writing to orders/.test(text)], [1, true])
})

test('the backed-up cluster gets every commit back if the rest of a transaction stays in it', async () => {
  const backup = await withCut()
  backup.take(transaction(2))
  assert.equal((await choose(await backup.write(), { isSameCluster: true })).outcome, 1)
  backup.cut(3, { inputs: [{ topicId: 'AAAAAAAAAAAAAAAAAAAAAw', partition: 0 }] })
  backup.take(transaction(4))
  const view = await backup.write()
  const { outcome, text } = await choose(view, { isSameCluster: true })
  assert.deepEqual([outcome, /the cut is not used/.test(text)], ['may tear', true])
  assert.equal((await choose(view, { isSameCluster: true, mode: 'cut' })).outcome, 3)
  assert.equal((await choose(view)).outcome, 3)
})

test('a damaged cut stops only a restore that needs it, and a verification finds it', async () => {
  for (const part of ['body', 'offsets'] as const) {
    const store = new MemoryStore()
    const backup = new CutBackup(store)
    backup.take(transaction(0))
    backup.cut(1)
    const view = await backup.write()
    const [chunk] = await collectAsync(view.chunks())
    const { at } = part === 'body' ? chunk!.index.cut!.body : chunk!.index.cutOffsets!
    store.objects.get(chunk!.object)![at]! ^= 1
    assert.match((await choose(view)).text, /is corrupt.*an earlier --at/)
    assert.equal((await choose(view, { mode: 'latest' })).outcome, 'may tear')
    assert.equal((await choose(view, { topicIds: new Set(['a plain topic']) })).outcome, 'no cut')
    assert.match((await verifyBackup(store, view, {})).problems.join(), /its cut is damaged/)
  }
})
