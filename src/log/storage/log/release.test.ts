// Tests releasing local data that tiered storage holds (law R10). The release must be durable before any file is deleted, despite
// concurrent changes and power cuts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { CHECKPOINT_FILE, decodeCheckpoint } from '../journal/checkpoint.ts'
import { readWholeFile } from '../files.ts'
import { StoreError, type Store, type StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG, SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, DIRECTORY, existingLog, position, StoreTestMachine } from '../testing/world.ts'

const LARGE = SMALL_STORE_OPTIONS.directBytesMin + 500
const UNCACHED = { tailCacheBytes: 1 }
const logFile = (base: number): string => `/data/logs/a.1/${String(base).padStart(20, '0')}.log`

/** Creates six batches in segments (one each, unless a size is given), and a seventh that is only in the journal. */
async function sixAndOne(
  world: StoreTestMachine,
  segmentBytes = 100,
): Promise<{ store: Store; log: StoredLog; sent: Uint8Array[] }> {
  const store = await world.open(UNCACHED)
  const log = createTestLog(store, 'a', { ...SMALL_LOG_CONFIG, segmentBytes })
  const sent: Uint8Array[] = []
  for (let i = 0; i < 6; i++) {
    if (i === 2) log.startEpoch(asLeaderEpoch(2))
    sent.push(appendTestBatch(log, LARGE))
    await world.do(store.flush())
  }
  sent.push(appendTestBatch(log, 40))
  await world.do(store.flush())
  return { store, log, sent }
}

const readOne = (world: StoreTestMachine, log: StoredLog, from: number): Promise<unknown> =>
  world.do((async () => log.read({ from: asOffset(from), below: log.end.offset, maxBytes: 1 }))())

const segmentFiles = (world: StoreTestMachine): number =>
  world.host.files.files().filter(({ path }) => path.endsWith('.log')).length

const startsOf = (log: StoredLog): number[] => [log.logStart, log.localStart]

test('a power cut at any step of a release leaves the log either complete or fully released', async () => {
  for (const to of [1, 5]) {
    for (let step = 0; ; step++) {
      const world = new StoreTestMachine(step + 1)
      const { store, log, sent } = await sixAndOne(world)
      log.release(asOffset(to))
      assert.deepEqual(startsOf(log), [0, to])
      const failed = await world.cutAt(step, store.flush())
      const again = existingLog(await world.open(UNCACHED))
      const begin = again.localStart
      assert.ok(begin === to || (failed && begin === 0), `step ${step}: begins at ${begin}`)
      assert.equal(again.logStart, 0)
      assert.equal(again.damage, undefined)
      assert.equal(segmentFiles(world), 6 - begin)
      assert.deepEqual(await world.read(again, asOffset(again.localStart)), Buffer.concat(sent.slice(begin)))
      assert.deepEqual(
        again.epochs.entries.map(({ epoch, start }) => [epoch, start]),
        [
          [1, 0],
          [2, 2],
        ],
      )
      if (!failed) break
    }
  }
})

test('no file is deleted before the release is durable', async () => {
  const world = new StoreTestMachine()
  const { log } = await sixAndOne(world)
  world.disk.holds = ({ operation, path }) => operation === 'sync' && path.includes('/journal/')
  const before = world.disk.calls.length
  log.release(asOffset(4))
  await world.pass(1000)
  assert.equal(world.disk.held, 1)
  const unlinked = () =>
    world.disk.calls.slice(before).flatMap(({ operation, path }) => {
      return operation === 'unlink' && path.endsWith('.log') ? [path] : []
    })
  assert.deepEqual(unlinked(), [])
  world.disk.release()
  await world.pass(1000)
  assert.deepEqual(unlinked(), [0, 1, 2, 3].map(logFile))
})

test('changes accepted before and after a release keep their order', async () => {
  for (const [what, change] of [
    ['a truncation before', (log) => (log.truncate(position(2, 5)), log.release(asOffset(4)))],
    ['a truncation after', (log) => (log.release(asOffset(4)), log.truncate(position(2, 5)))],
    ['a log start before', (log) => (log.advanceLogStart(asOffset(2)), log.release(asOffset(4)))],
    ['appends before', (log) => (appendTestBatch(log, LARGE), log.release(asOffset(4)))],
    ['it twice', (log) => (log.release(asOffset(4)), log.release(asOffset(3)))],
  ] as const satisfies readonly (readonly [string, (log: StoredLog) => unknown])[]) {
    const world = new StoreTestMachine()
    const { store, log, sent } = await sixAndOne(world)
    change(log)
    const { end } = log
    await world.do(store.flush())
    world.host.powerCut('lose')
    const again = existingLog(await world.open(UNCACHED))
    assert.deepEqual([again.localStart, again.end], [4, end], what)
    const bytes = await world.read(again, asOffset(again.localStart))
    assert.deepEqual(bytes.subarray(0, sent[4]!.length), Buffer.from(sent[4]!), what)
  }
})

test('a pending release does not affect a log that is installed meanwhile', async () => {
  const world = new StoreTestMachine()
  const { store, log } = await sixAndOne(world)
  log.release(asOffset(4))
  log.install({ logStart: asOffset(1), epochs: log.epochs.entries.slice(0, 1) })
  assert.deepEqual(startsOf(log), [1, 1])
  const fresh = appendTestBatch(log)
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = existingLog(await world.open(UNCACHED))
  assert.deepEqual(startsOf(again), [1, 1])
  assert.deepEqual(await world.read(again), Buffer.from(fresh))
})

test('a rewrite of segments that are released meanwhile is discarded', async () => {
  const world = new StoreTestMachine()
  const { store, log, sent } = await sixAndOne(world)
  const rewriter = await world.do(log.rewriteSegments({ from: asOffset(2), to: asOffset(4) }))
  await world.do(rewriter!.write(Buffer.concat(sent.slice(2, 4))))
  log.release(asOffset(3))
  assert.equal(await world.do(rewriter!.commit({ tombstonesRemovedBelow: asOffset(0) })), false)
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = existingLog(await world.open(UNCACHED))
  assert.deepEqual(startsOf(again), [0, 3])
  assert.deepEqual(await world.read(again, asOffset(again.localStart)), Buffer.concat(sent.slice(3)))
})

async function harm(world: StoreTestMachine, base: number, at: number): Promise<void> {
  const file = await world.do(world.env.disk.open(logFile(base), 'write'))
  await world.do(file.write([new Uint8Array(LARGE)], at))
  await world.do(file.sync())
  await world.do(file.close())
}

const isCorrupt = (error: unknown): boolean => error instanceof StoreError && error.code === 'corrupt'

test('a release clears the damage below it', async () => {
  const world = new StoreTestMachine()
  const { log, sent } = await sixAndOne(world)
  await harm(world, 2, 100)
  await assert.rejects(readOne(world, log, 2), isCorrupt)
  assert.deepEqual(log.damage, { from: 2, to: 3 })
  log.release(asOffset(3))
  assert.equal(log.damage, undefined)
  assert.deepEqual(await world.read(log, asOffset(log.localStart)), Buffer.concat(sent.slice(3)))
})

test('after a release inside a segment, repairing the damage above it suffices, and data below is never read', async () => {
  const world = new StoreTestMachine()
  const { store, log, sent } = await sixAndOne(world, 10 * LARGE)
  assert.equal(log.segments().length, 1)
  await harm(world, 0, sent[0]!.length + 100)
  await assert.rejects(readOne(world, log, 1), isCorrupt)
  assert.deepEqual(log.damage, { from: 1, to: 3 })
  log.release(asOffset(2))
  assert.deepEqual([startsOf(log), log.damage], [[0, 2], { from: 1, to: 3 }])
  assert.equal(await world.do(log.repair(sent[2]!, summarizeBatches(sent[2]!))), 3)
  assert.equal(log.damage, undefined)
  await world.do(store.close())
  const bytes = await world.do(readWholeFile(world.env.disk, `${DIRECTORY}/${CHECKPOINT_FILE}`))
  const [state] = decodeCheckpoint(bytes).state.logs.values()
  assert.deepEqual([bytes[5], state?.segments[0]?.baseOffset, state?.localStart], [3, 0, 2])
  const again = existingLog(await world.open(UNCACHED))
  assert.deepEqual(startsOf(again), [0, 2])
  assert.deepEqual(await world.read(again, asOffset(again.localStart)), Buffer.concat(sent.slice(2)))
  await assert.rejects(readOne(world, again, 1), { code: 'not-local' })
})

test('an install atomically sets a local start offset above the log start offset', async () => {
  for (let step = 0; ; step++) {
    const world = new StoreTestMachine(step + 1)
    const { store, log, sent } = await sixAndOne(world)
    const epochs = [...log.epochs.entries, { epoch: asLeaderEpoch(7), start: asOffset(40) }]
    log.install({ logStart: asOffset(1), begin: asOffset(50), epochs })
    assert.deepEqual([startsOf(log), log.end], [[1, 50], position(7, 50)])
    const fresh = appendTestBatch(log)
    const failed = await world.cutAt(step, store.flush())
    const again = existingLog(await world.open(UNCACHED))
    const isNew = again.end.epoch === 7
    assert.ok(isNew || failed, `step ${step}`)
    assert.deepEqual(startsOf(again), isNew ? [1, 50] : [0, 0])
    assert.equal(again.epochs.entries.length, isNew ? 3 : 2)
    const here = await world.read(again, asOffset(again.localStart))
    const whole = isNew && again.end.offset === 50 ? Buffer.alloc(0) : Buffer.from(fresh)
    assert.deepEqual(here, isNew ? whole : Buffer.concat(sent))
    if (!failed) return
  }
})

test('a release reaches at most the log end', async () => {
  const world = new StoreTestMachine()
  const store = await world.open()
  const log = createTestLog(store)
  appendTestBatch(log)
  assert.throws(() => log.release(asOffset(2)), /above the end/)
  log.release(asOffset(1))
  assert.deepEqual([startsOf(log), log.end], [[0, 1], position(1, 1)])
})
