// Tests the on-disk state of membership changes (law R7): configurations, floors and tombstones. The bytes in this file are fixtures
// of feature level 12, and must never change. The fuzzer in `verify/storage` checks the same state under crashes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { ByteReader, ByteWriter } from '../byte-io.ts'
import { decodeCheckpoint, encodeCheckpoint } from '../journal/checkpoint.ts'
import { logsInJournal } from '../recovery/damaged-logs.ts'
import { dumpCheckpoint } from '../dump.ts'
import { readWholeFile } from '../files.ts'
import { decodeJournalRecord, encodeJournalRecord, type JournalRecord } from '../journal/journal-record.ts'
import { JournalDamageError, type StoredHardState } from '../store.ts'
import { SMALL_LOG_CONFIG } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, DIRECTORY, existingLog, position, StoreTestMachine } from '../testing/world.ts'

const voters = (...nodes: number[]): Voter[] =>
  nodes.map((node) => ({ nodeId: asNodeId(node), directoryId: `d${node}` }))
const JOINT = new VoterSet(voters(1), voters(2, 1))
const A = asLogId('a')
const TOMBSTONE: StoredHardState = { term: 7, votedFor: asNodeId(3), suspect: false, floor: position(6, 0) }
const EPOCHS = [
  { epoch: asLeaderEpoch(1), start: asOffset(0) },
  { epoch: asLeaderEpoch(2), start: asOffset(5), voters: JOINT },
  { epoch: asLeaderEpoch(3), start: asOffset(5), voters: JOINT },
]

const RECORDS: readonly JournalRecord[] = [
  { type: 'hard-state', incarnation: 1, hardState: { ...TOMBSTONE, suspect: true } },
  { type: 'install', incarnation: 1, logStart: asOffset(5), tombstonesRemovedBelow: asOffset(9), epochs: EPOCHS },
  { type: 'epoch-start', incarnation: 1, epoch: asLeaderEpoch(4), start: asOffset(5), voters: JOINT.final },
  { type: 'tombstone', incarnation: 2, hardState: TOMBSTONE },
]

const RECORD_BYTES = Buffer.from(
  '1000000000000000010000000000000007000000000000000303000000060000000000000000120000000000' +
    '0000010000000000000005000000000000000500000000000000090000000300000001000000000000000000' +
    '0000000200000000000000050201000000000000000100026431020000000000000002000264320000000000' +
    '0000010002643100000003000000000000000500110000000000000001000000040000000000000005010200' +
    '0000000000000200026432000000000000000100026431130000000000000002000000000000000700000000' +
    '0000000302000000060000000000000000',
  'hex',
)

const CHECKPOINT_BYTES = Buffer.from(
  '43484350000400000000013cfc9a54b400000001000000020000000000000003000000040000000000000005' +
    '000000000000000600000000000000030000000100000000000000010001610003612e310000000000004000' +
    '000000003b9aca00000000000000020000000000000000000000000700000000000000030300000006000000' +
    '0000000000000000000000000500000000000000050000000000000009000000000000000000000004000000' +
    '0100000000000000000000000002000000000000000502010000000000000001000264310200000000000000' +
    '0200026432000000000000000100026431000000030000000000000005000000000400000000000000050102' +
    '0000000000000002000264320000000000000001000264310000000000000000000000010001620000000000' +
    '000007000000000000000302000000060000000000000000',
  'hex',
)

test('the encoding of journal records with voters, floors and tombstones is unchanged', () => {
  const input = new ByteReader(RECORD_BYTES)
  assert.deepEqual(
    RECORDS.map(() => decodeJournalRecord(input)),
    RECORDS,
  )
  const out = new ByteWriter()
  for (const record of RECORDS) encodeJournalRecord(out, record)
  assert.deepEqual(out.view(), RECORD_BYTES)
})

test('the encoding of a version 4 checkpoint is unchanged', () => {
  assert.deepEqual([...dumpCheckpoint(CHECKPOINT_BYTES)].slice(1), [
    'log a  folder a.1  term 7  vote 3  floor 6@0  SUSPECT  descriptor of 0 bytes  offsets 5..5',
    '  epochs 1@0 2@5 (voters 1 -> 2,1) 3@5 (voters 1 -> 2,1) 4@5 (voters 2,1)',
    'tombstone b  term 7  vote 3  floor 6@0',
  ])
  assert.deepEqual(encodeCheckpoint(decodeCheckpoint(CHECKPOINT_BYTES)), CHECKPOINT_BYTES)
})

async function checkpointVersion(world: StoreTestMachine): Promise<number | undefined> {
  return (await world.do(readWholeFile(world.env.disk, `${DIRECTORY}/checkpoint`)))[5]
}

test('the feature level may be raised concurrently, and never decreases', async () => {
  const world = new StoreTestMachine()
  const store = await world.open()
  const { min, max } = SUPPORTED_FEATURE_LEVELS
  await world.do(Promise.all([max, min, max].map((level) => store.raiseLevel(level))))
  world.host.powerCut()
  assert.equal((await world.open()).level, max)
})

test('a replica is created from the stricter of its tombstone and the given one', async () => {
  const world = new StoreTestMachine()
  let store = await world.open()
  createTestLog(store)
  store.drop(A, TOMBSTONE)
  await world.do(store.close())
  store = await world.open()
  const tombstone = { ...TOMBSTONE, term: 6, floor: position(6, 4) }
  store.create(A, { directory: 'a', config: SMALL_LOG_CONFIG, tombstone })
  await world.do(store.flush())
  world.host.powerCut()
  store = await world.open()
  assert.deepEqual(existingLog(store).hardState, { ...TOMBSTONE, floor: position(6, 4) })
  assert.equal(store.tombstones.size, 0)
})

test('a removed tombstone is gone, whether its drop was journaled or not', async () => {
  for (const isJournaled of [true, false]) {
    const world = new StoreTestMachine()
    const store = await world.open()
    createTestLog(store)
    store.drop(A, TOMBSTONE)
    if (isJournaled) await world.do(store.flush())
    store.removeTombstone(A)
    await world.do(store.close())
    assert.equal(await checkpointVersion(world), 2)
    assert.equal((await world.open()).tombstones.size, 0)
  }
})

test('the latest voters are recovered from the journal if the checkpoint is damaged', async () => {
  const world = new StoreTestMachine()
  const store = await world.open()
  const log = createTestLog(store)
  log.startEpoch(asLeaderEpoch(2), JOINT)
  appendTestBatch(log)
  log.startEpoch(asLeaderEpoch(3), JOINT.final)
  await world.do(store.flush())
  world.host.kill()
  await world.do(world.env.disk.unlink(`${DIRECTORY}/checkpoint`))
  const damage = await world.open().catch((error: unknown) => error)
  assert.ok(damage instanceof JournalDamageError)
  assert.deepEqual(
    damage.logs.map((each) => each.voters?.toString()),
    ['2,1'],
  )
})

test('the voters of the highest epoch are reported, in whatever order the journal files are read', async () => {
  const world = new StoreTestMachine()
  for (const [epoch, set] of [
    [2, JOINT],
    [3, JOINT.final],
  ] as const) {
    const store = await world.open()
    const log = store.get(A) ?? createTestLog(store)
    log.startEpoch(asLeaderEpoch(epoch), set)
    appendTestBatch(log)
    await world.do(store.flush())
    world.host.kill()
  }
  const { disk } = world
  const journal = `${DIRECTORY}/journal`
  const files = await world.do(disk.list(journal))
  for (const order of [files, files.toReversed()]) {
    disk.list = () => Promise.resolve(order)
    const [log] = await world.do(logsInJournal(disk, journal, []))
    assert.equal(String(log?.voters), '2,1')
  }
})
