// Breaks each ordering rule of the committer from outside, and expects the assertion of that rule to end the process.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asOffset } from '#foundation/base/brand.ts'
import { Log } from '../log/log.ts'
import { SegmentWriter } from '../segments/segment-writer.ts'
import type { Store, StoredHardState } from '../store.ts'
import { SMALL_LOG_CONFIG, SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'
import { CommitGroup } from './commit-group.ts'
import { JournalWriter } from './journal-writer.ts'

const A = asLogId('a')
const LARGE = SMALL_STORE_OPTIONS.directBytesMin
const HARD_STATE: StoredHardState = { term: 7, votedFor: undefined, suspect: false, floor: position(6, 0) }
const INSTALL = { logStart: asOffset(5), epochs: [{ epoch: asLeaderEpoch(3), start: asOffset(5) }] }

/** Returns a store with one log, which holds two durable records. */
async function started(): Promise<{ world: StoreTestMachine; store: Store; log: Log }> {
  const world = new StoreTestMachine()
  const store = await world.open()
  const log = createTestLog(store)
  assert.ok(log instanceof Log)
  appendTestBatch(log)
  appendTestBatch(log)
  await world.do(store.flush())
  return { world, store, log }
}

async function assertFires(world: StoreTestMachine, message: string): Promise<void> {
  world.simulation.defects.expect(new RegExp(message))
  await world.pass(1_000)
  assert.deepEqual(
    world.host.fatals.map((fatal) => fatal.split('AssertionError: ')[1]),
    [message],
  )
}

test('order: a barrier that overtakes an append', async () => {
  const { world, log } = await started()
  appendTestBatch(log)
  void log.settled()
  for (const op of log.queue.takeAll().toReversed()) log.queue.push(op)
  await assertFires(world, 'a change is journaled out of the order of acceptance')
})

test('order: an append that overtakes a new log start offset', async () => {
  const { world, log } = await started()
  log.advanceLogStart(asOffset(1))
  appendTestBatch(log)
  log.queue.shift()
  await assertFires(world, 'a change is journaled out of the order of acceptance')
})

test('order: a direct write that overtakes an epoch start', async () => {
  const { world, log } = await started()
  log.startEpoch(asLeaderEpoch(2))
  appendTestBatch(log, LARGE)
  log.queue.shift()
  await assertFires(world, 'an append is written out of the order of acceptance')
})

test('state: an append that is in the frame, but not applied', async (t) => {
  const { world, log } = await started()
  t.mock.method(log.state, 'append', () => {})
  appendTestBatch(log)
  await assertFires(world, 'a change is in a frame, but not applied to the state')
})

test('state: an epoch start that is in the frame, but not applied', async (t) => {
  const { world, log } = await started()
  t.mock.method(log.state, 'apply', () => {})
  log.startEpoch(asLeaderEpoch(2))
  await assertFires(world, 'a change is in a frame, but not applied to the state')
})

test('state: a group commit that does not wait for its fsync', async (t) => {
  const { world, log } = await started()
  const commit = t.mock.method(JournalWriter.prototype, 'commit', async function (this: JournalWriter, frame) {
    commit.mock.restore()
    void this.commit(frame)
  } satisfies JournalWriter['commit'])
  appendTestBatch(log)
  await assertFires(world, 'a group commit is reported before its fsync')
  assert.deepEqual(log.durable, position(1, 2))
})

test('large appends: an extent whose segment write has not finished', async (t) => {
  const { world, log } = await started()
  t.mock.method(SegmentWriter.prototype, 'write', async () => {})
  appendTestBatch(log, LARGE)
  await assertFires(world, 'an extent is recorded before its bytes are durable in the segment')
})

test('large appends: a later change that does not wait for the direct write', async (t) => {
  const { world, log } = await started()
  world.disk.holds = ({ path }) => path.endsWith('.log')
  appendTestBatch(log, LARGE)
  await world.pass(10)
  t.mock.getter(log.files, 'isDirect', () => false)
  log.startEpoch(asLeaderEpoch(2))
  await assertFires(world, 'a change is journaled before the extents of an earlier direct write')
})

test('large appends: a direct write that does not wait for the extents of the previous one', async (t) => {
  const { world, log } = await started()
  t.mock.getter(log.files, 'written', () => undefined)
  appendTestBatch(log, LARGE)
  await world.pass(10)
  appendTestBatch(log, LARGE)
  await assertFires(world, 'a direct write begins before the extents of the previous one are journaled')
})

test('truncation: a frame that ends before the entries that follow the truncation', async () => {
  const { world, log } = await started()
  log.truncate(position(1, 1))
  log.startEpoch(asLeaderEpoch(2))
  log.queue.push(log.queue.takeAll()[0]!)
  await assertFires(world, 'a truncation is journaled without the changes that were accepted after it')
})

test('truncation: an install that waits for the aborted index may follow in a later frame', async () => {
  const { world, store } = await started()
  await world.do(store.close())
  const log = existingLog(await world.open())
  world.disk.holds = ({ operation }) => operation === 'unlink'
  log.truncate(position(1, 1))
  log.startEpoch(asLeaderEpoch(2))
  log.install(INSTALL)
  await world.pass(100)
  assert.ok(log instanceof Log)
  assert.deepEqual(log.state.end, position(2, 1))
  world.disk.release()
  await world.do(log.settled())
  assert.deepEqual(log.durable, position(3, 5))
})

test('floor: an install without the floor that was saved before it', async () => {
  const { world, log } = await started()
  log.saveHardState(HARD_STATE)
  log.install(INSTALL)
  log.queue.takeHardState()
  await assertFires(world, 'an install is journaled before its floor')
})

test('floor: an install with only an older floor', async () => {
  const { world, store, log } = await started()
  log.saveHardState(HARD_STATE)
  await world.do(store.flush())
  log.saveHardState({ ...HARD_STATE, floor: position(6, 1) })
  log.install(INSTALL)
  log.queue.takeHardState()
  await assertFires(world, 'an install is journaled before its floor')
})

test('tombstone: a drop without its tombstone record', async (t) => {
  const { world, store } = await started()
  // The first record of a drop is its tombstone.
  t.mock.method(CommitGroup.prototype, 'add', () => {}, { times: 1 })
  store.drop(A, HARD_STATE)
  await assertFires(world, 'a drop is journaled without its tombstone')
})

for (const source of ['stored', 'given']) {
  test(`tombstone: a creation without the hard state of the ${source} tombstone`, async () => {
    const { world, store } = await started()
    const [stored, given] = source === 'stored' ? [HARD_STATE, undefined] : [undefined, HARD_STATE]
    store.drop(A, stored)
    await world.do(store.flush())
    const log = store.create(A, { directory: 'a', config: SMALL_LOG_CONFIG, tombstone: given })
    assert.ok(log instanceof Log)
    log.queue.takeHardState()
    await assertFires(world, 'a creation is journaled without the hard state of its tombstone')
  })
}

test('tombstone: a creation that ignores the stored tombstone', async (t) => {
  const { world, store } = await started()
  store.drop(A, HARD_STATE)
  await world.do(store.flush())
  t.mock.method(store.tombstones, 'get', () => undefined)
  store.create(A, { directory: 'a', config: SMALL_LOG_CONFIG })
  await assertFires(world, 'a creation is journaled without the hard state of its tombstone')
})
