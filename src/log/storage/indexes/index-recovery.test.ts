// The index files of an active segment after a crash: offset entries are used and checked, and time entries are rebuilt.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { int32At, putInt32 } from '#foundation/records/batch-header.ts'
import type { StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'

const BATCHES = 560
const PAYLOAD_BYTES = 4000
const BATCH_BYTES = PAYLOAD_BYTES + 61
const INDEX = '/data/logs/a.1/00000000000000000000.index'
/** The greatest timestamp is near the start, where a scan of the segment's end would miss it. */
const timestampOf = (offset: number): number => (offset === 7 ? 9000 : 1000 + offset)

async function appendMany(world: StoreTestMachine, log: StoredLog): Promise<Uint8Array[]> {
  const batches = []
  for (let i = 0; i < BATCHES; i++) {
    batches.push(appendTestBatch(log, PAYLOAD_BYTES, timestampOf(log.end.offset)))
    if (i % 20 === 19) await world.do(log.settled())
  }
  await world.pass(200)
  return batches
}

/** The options of a build that does not trim an offset index before it truncates the segment. */
const UNTRIMMED = { levels: { min: FeatureLevel.TRIMMED_INDEXES - 1, max: FeatureLevel.TRIMMED_INDEXES - 1 } }

async function crashed(options = {}) {
  const world = new StoreTestMachine()
  const log = createTestLog(await world.open(options), 'a', { ...SMALL_LOG_CONFIG, segmentBytes: 1 << 30 })
  const batches = await appendMany(world, log)
  world.host.kill()
  return { world, batches }
}

async function batchAt(world: StoreTestMachine, log: StoredLog, offset: number): Promise<Uint8Array> {
  const request = { from: asOffset(offset), below: asOffset(offset + 1), maxBytes: 1 }
  const { chunks } = await world.do(Promise.resolve(log.read(request)))
  return new Uint8Array(Buffer.concat(chunks))
}

const segmentReads = ({ disk }: StoreTestMachine): number =>
  disk.calls.filter(({ operation, path }) => operation === 'read' && path.endsWith('.log')).length

test('the first read after a crash scans only the end of the segment, also after a second crash', async () => {
  const { world, batches } = await crashed()
  for (let crash = 1; crash <= 2; crash++) {
    const log = existingLog(await world.open())
    const offset = batches.length - 100
    assert.deepEqual(await batchAt(world, log, offset), batches[offset])
    // A full scan would take 35 reads for each run of batches.
    assert.ok(segmentReads(world) < 12, `${segmentReads(world)} reads`)
    batches.push(...(await appendMany(world, log)))
    world.host.kill()
  }
})

test("a read from a segment's start, or within one index interval, loads no index", async () => {
  const { world, batches } = await crashed()
  const store = await world.open()
  const small = createTestLog(store, 'small', { ...SMALL_LOG_CONFIG, indexIntervalBytes: 4096 })
  const smallBatches = [appendTestBatch(small), appendTestBatch(small)]
  await world.do(store.close())
  const reopened = await world.open()
  const indexOpens = (): number =>
    world.disk.calls.filter(({ operation, path }) => operation === 'open' && path.endsWith('index')).length
  const before = indexOpens()
  assert.deepEqual(await batchAt(world, existingLog(reopened, 'a'), 0), batches[0])
  assert.deepEqual(await batchAt(world, existingLog(reopened, 'small'), 1), smallBatches[1])
  assert.equal(indexOpens(), before)
  assert.deepEqual(await batchAt(world, existingLog(reopened, 'a'), 100), batches[100])
  assert.ok(indexOpens() > before)
})

test('an offset index that an older version may have left stale is deleted, durably', async () => {
  const { world, batches } = await crashed(UNTRIMMED)
  // Plant a stale index entry, which older versions could leave because they truncated the segment before its index.
  const file = await world.do(world.env.disk.open(INDEX, 'write'))
  await world.do(file.sync())
  await world.do(world.env.disk.syncDirectory('/data/logs/a.1'))
  assert.ok((await world.do(file.size())) > 0)
  await world.open()
  world.host.powerCut('lose')
  const log = existingLog(await world.open())
  assert.equal(await world.bytesOf(INDEX), undefined)
  assert.deepEqual(await batchAt(world, log, 500), batches[500])
})

test('a search by timestamp after a crash covers the whole segment, also after a later clean stop', async () => {
  for (const isRestarted of [false, true]) {
    const { world } = await crashed()
    let store = await world.open()
    await batchAt(world, existingLog(store), 500)
    if (isRestarted) {
      await world.do(store.close())
      store = await world.open()
    }
    const seek = () => world.do(existingLog(store).seekTimestamp(5000, asOffset(BATCHES)))
    assert.equal(await seek(), 7)
    assert.equal(await seek(), 7)
  }
})

test('wrong offset entries never give a wrong batch', async () => {
  for (const [shift, entries] of [
    [1, 1000],
    [BATCH_BYTES, 1000],
    [-1, 300],
  ] as const) {
    const { world, batches } = await crashed()
    const file = await world.do(world.env.disk.open(INDEX, 'write'))
    const bytes = new Uint8Array(Math.min(8 * entries, await world.do(file.size())))
    await world.do(file.read(bytes, 0))
    for (let at = 4; at < bytes.length; at += 8) putInt32(bytes, at, int32At(bytes, at) + shift)
    await world.do(file.write([bytes], 0))
    const log = existingLog(await world.open())
    for (const offset of [550, 200, 3]) {
      assert.deepEqual(await batchAt(world, log, offset), batches[offset])
    }
    assert.equal(log.damage, undefined)
  }
})

test('reads keep their index while one scan rebuilds the time index', async () => {
  const { world } = await crashed()
  const log = existingLog(await world.open())
  await batchAt(world, log, 500)
  const below = asOffset(BATCHES)
  const requests = [400, 410, 420, 430].flatMap((offset) => [
    log.seekTimestamp(5000, below),
    Promise.resolve(log.read({ from: asOffset(offset), below, maxBytes: 1 })),
  ])
  await world.do(Promise.all(requests))
  assert.ok(segmentReads(world) < 2 * 35, `${segmentReads(world)} reads`)
})

test('a clean stop saves an index that has no time entries', async () => {
  const { world } = await crashed()
  const store = await world.open()
  await batchAt(world, existingLog(store), 500)
  await world.do(store.close())
  assert.equal(await world.bytesOf(INDEX), 8 * (BATCHES - 1))
})

test('no index entry survives its truncated batch, whenever the power fails during a truncation', async () => {
  for (const isLoaded of [false, true]) {
    for (let step = 0, hasFailed = true; hasFailed; step++) {
      const world = new StoreTestMachine(step)
      const store = await world.open()
      const written = createTestLog(store)
      for (let i = 0; i < 10; i++) appendTestBatch(written, 1000)
      await world.do(written.settled())
      await world.do(store.close())
      const log = existingLog(await world.open())
      if (isLoaded) await batchAt(world, log, 8)
      log.truncate(position(1, 4))
      let steps = 0
      world.host.onDiskStep = () => {
        if (steps++ === step) world.host.powerCut('mix')
      }
      await world.pass(1000)
      world.host.onDiskStep = undefined
      hasFailed = !world.host.alive
      world.host.kill()
      const { end } = existingLog(await world.open())
      world.host.powerCut('lose')
      const entries = ((await world.bytesOf(INDEX)) ?? 0) / 8
      assert.ok(entries < end.offset, `step ${step}: ${entries} entries for ${end.offset} batches`)
    }
  }
})

test('a store opens only once the deletion of indexes that may be stale is durable', async () => {
  const world = new StoreTestMachine()
  appendTestBatch(createTestLog(await world.open(UNTRIMMED)), 10_000)
  await world.pass(500)
  world.host.kill()
  world.disk.holds = ({ operation, path }) => operation === 'syncDirectory' && path === '/data/logs/a.1'
  const opening = world.opening()
  assert.equal(await world.settles(opening), false)
  world.disk.release()
  await world.do(opening)
})
