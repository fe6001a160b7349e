// Tests a log whose local start offset is above its log start offset.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { StoreError, type Store, type StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG, SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'

const LARGE = SMALL_STORE_OPTIONS.directBytesMin + 500
const UNCACHED = { tailCacheBytes: 1 }

/** Creates six one-record segments in two epochs, and releases the first three, with one snapshot from before and one from after. */
async function begunLater(world: StoreTestMachine): Promise<{ store: Store; log: StoredLog }> {
  const store = await world.open(UNCACHED)
  const log = createTestLog(store, 'a', { ...SMALL_LOG_CONFIG, segmentBytes: 100 })
  for (let at = 0; at < 6; at++) {
    if (at === 2) log.startEpoch(position(2, 0).epoch)
    appendTestBatch(log, LARGE, 1000 + at)
  }
  for (const at of [position(1, 1), position(2, 4)]) {
    await world.do(log.snapshots.save(at, Buffer.from(`${at.offset}`)))
  }
  log.release(asOffset(3))
  await world.do(store.close())
  return reopened(world)
}

async function reopened(world: StoreTestMachine): Promise<{ store: Store; log: StoredLog }> {
  const store = await world.open(UNCACHED)
  return { store, log: existingLog(store) }
}

const read = async (world: StoreTestMachine, log: StoredLog, from: number) =>
  world.do((async () => log.read({ from: asOffset(from), below: log.end.offset, maxBytes: 1 }))())

const fails = (code: string) => (error: unknown) => error instanceof StoreError && error.code === code

test('a log keeps epochs from its log start offset, and data from its local start offset', async () => {
  const world = new StoreTestMachine()
  const { log } = await begunLater(world)
  assert.deepEqual([log.logStart, log.localStart, log.end], [0, 3, position(2, 6)])
  assert.equal(log.damage, undefined)
  assert.deepEqual(
    [0, 1, 2, 5].map((offset) => log.epochs.epochAt(asOffset(offset))),
    [1, 1, 2, 2],
  )
  assert.equal((await read(world, log, 3)).next, 4)
  await assert.rejects(read(world, log, 2), fails('not-local'))
  assert.deepEqual(
    log.segments().map(({ baseOffset }) => baseOffset),
    [3, 4, 5],
  )
  assert.equal(await world.do(log.seekTimestamp(0, log.end.offset)), 3)
  const { held } = await world.do(log.snapshots.survey())
  assert.deepEqual(held, [position(2, 4)], 'one from which the log can go on here')
})

test('a released log accepts appends and compaction, but no truncation below its local start', async () => {
  const world = new StoreTestMachine()
  const { store, log } = await begunLater(world)
  appendTestBatch(log)
  assert.throws(() => log.truncate(position(2, 2)), /below the local start/)
  assert.equal(await world.do(log.rewriteSegments({ from: asOffset(0), to: asOffset(4) })), undefined)
  const rewriter = await world.do(log.rewriteSegments({ from: asOffset(3), to: asOffset(5) }))
  const kept = [await read(world, log, 3), await read(world, log, 4)]
  await world.do(rewriter!.write(Buffer.concat(kept.flatMap(({ chunks }) => chunks))))
  assert.equal(await world.do(rewriter!.commit({ tombstonesRemovedBelow: asOffset(0) })), true)
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = await reopened(world)
  assert.deepEqual([again.log.logStart, again.log.localStart, again.log.end.offset], [0, 3, 7])
  assert.equal((await read(world, again.log, 4)).next, 5)
})

test('the log start advances independently, and pulls the local start along once it passes it', async () => {
  const world = new StoreTestMachine()
  const { store, log } = await begunLater(world)
  const starts = (): number[] => [log.logStart, log.localStart]
  log.advanceLogStart(asOffset(2))
  assert.deepEqual(starts(), [2, 3])
  await assert.rejects(read(world, log, 1), fails('offset-out-of-range'))
  await assert.rejects(read(world, log, 2), fails('not-local'))
  log.advanceLogStart(asOffset(5))
  assert.deepEqual(starts(), [5, 5])
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = await reopened(world)
  assert.deepEqual([again.log.logStart, again.log.localStart], [5, 5])
})

test('an install sets both start offsets at once, even below their previous values', async () => {
  const world = new StoreTestMachine()
  const { store, log } = await begunLater(world)
  log.install({ logStart: asOffset(1), epochs: log.epochs.entries.slice(0, 1) })
  assert.deepEqual([log.logStart, log.localStart, log.end], [1, 1, position(1, 1)])
  appendTestBatch(log)
  assert.equal((await read(world, log, 1)).next, 2)
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = await reopened(world)
  assert.deepEqual([again.log.logStart, again.log.localStart], [1, 1])
})
