// Tests index operations that race with truncations, segment rolls and evictions.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import type { StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG } from '../testing/batches.ts'
import {
  appendTestBatch,
  createTestLog,
  type DiskCall,
  existingLog,
  position,
  StoreTestMachine,
} from '../testing/world.ts'

const FILE = '/data/logs/a.1/00000000000000000000'
const LARGE_LOG = { ...SMALL_LOG_CONFIG, segmentBytes: 1 << 30, segmentMs: Number.MAX_SAFE_INTEGER }
const BATCH_BYTES = 1061

const isSegmentRead = ({ operation, path }: DiskCall) => operation === 'read' && path.endsWith('.log')
const read = async (log: StoredLog, offset: number) =>
  log.read({ from: asOffset(offset), below: asOffset(offset + 1), maxBytes: 1 })
const savedEntries = async (world: StoreTestMachine) => ((await world.bytesOf(`${FILE}.index`)) ?? 0) / 8

/** Every batch but a segment's first gets an index entry. */
async function fill(world: StoreTestMachine, log: StoredLog, batches: number, baseMs = 1000) {
  for (let i = 1; i <= batches; i++) {
    appendTestBatch(log, BATCH_BYTES - 61, baseMs + log.end.offset)
    if (i % 10 === 0) await world.do(log.settled())
  }
  await world.pass(200)
}

async function crashedWith(batches: number) {
  const world = new StoreTestMachine()
  await fill(world, createTestLog(await world.open(), 'a', LARGE_LOG), batches)
  world.host.kill()
  return world
}

test('a scan that ends during a truncation saves no entry for the truncated batches', async () => {
  const world = await crashedWith(10)
  const log = existingLog(await world.open({ indexSaveBytes: 10 * BATCH_BYTES + 1 }))
  const { disk } = world
  disk.holds = isSegmentRead
  // This write starts a background scan that completes the index and then saves it.
  await fill(world, log, 1)
  assert.equal(disk.held, 1)
  disk.holds = ({ operation }) => operation === 'syncDirectory'
  log.truncate(position(1, 4))
  await world.pass(100)
  disk.begin(isSegmentRead)
  await world.pass(100)
  disk.release()
  await world.pass(200)
  assert.equal(await world.bytesOf(`${FILE}.log`), 4 * BATCH_BYTES)
  assert.ok((await savedEntries(world)) < 4)
})

for (const kind of ['log', 'timeindex']) {
  test(`a read of the .${kind} file that outlasts a truncation hides no later timestamp`, async () => {
    const world = new StoreTestMachine()
    const store = await world.open()
    await fill(world, createTestLog(store, 'a', LARGE_LOG), 10)
    await world.do(store.close())
    const { disk } = world
    const open = disk.open.bind(disk)
    const completion = Promise.withResolvers<void>()
    let reads = 0
    disk.open = async (path, ...rest) => {
      const file = await open(path, ...rest)
      if (path !== `${FILE}.${kind}`) return file
      const lateRead = async (target: Uint8Array, at: number) => {
        const bytes = await file.read(target, at)
        if (reads++ === 0) await completion.promise
        return bytes
      }
      return { ...file, read: lateRead }
    }
    if (kind === 'log') await world.do(disk.unlink(`${FILE}.index`))
    const log = existingLog(await world.open())
    const reading = read(log, 2)
    await world.pass(50)
    assert.equal(reads, 1)
    log.truncate(position(1, 4))
    await world.pass(300)
    completion.resolve()
    await world.do(reading)
    await fill(world, log, 30, 5000)
    assert.equal(await world.do(log.seekTimestamp(5000, log.end.offset)), 4)
  })
}

for (const when of ['before', 'after']) {
  test(`a lookup that starts ${when} the file is truncated survives a rebuild for the old length`, async () => {
    const world = await crashedWith(560)
    const log = existingLog(await world.open())
    await world.do(read(log, 500))
    const { disk } = world
    disk.holds = isSegmentRead
    const first = log.seekTimestamp(1100, log.end.offset)
    await world.pass(20)
    disk.holds = ({ operation }) => when === 'before' && operation === 'sync'
    log.truncate(position(1, 550))
    await world.pass(500)
    const second = log.seekTimestamp(1100, log.end.offset)
    disk.holds = () => false
    disk.begin((call) => !isSegmentRead(call))
    await world.pass(500)
    disk.release()
    assert.deepEqual(await world.do(Promise.all([first, second])), [100, 100])
  })
}

for (const event of ['restart', 'truncation']) {
  test(`the index file keeps growing after a ${event}, although nobody reads`, async () => {
    const world = new StoreTestMachine()
    const options = { indexSaveBytes: 30 * BATCH_BYTES }
    const store = await world.open(options)
    let log = createTestLog(store, 'a', LARGE_LOG)
    await fill(world, log, 20)
    if (event === 'restart') {
      await world.do(store.close())
      log = existingLog(await world.open(options))
    } else log.truncate(position(1, 18))
    await fill(world, log, 20)
    const calls = world.disk.calls.length
    await fill(world, log, 200)
    assert.ok((await savedEntries(world)) > 200)
    assert.deepEqual(world.disk.calls.slice(calls).filter(isSegmentRead), [])
  })
}

test('a seal that completes before the journal commit still takes effect', async () => {
  const world = new StoreTestMachine()
  const store = await world.open()
  const [log, other] = [createTestLog(store), createTestLog(store, 'b')]
  await fill(world, log, 10)
  world.disk.holds = ({ operation, path }) => operation === 'sync' && path.endsWith('.journal')
  appendTestBatch(other, 10)
  for (let i = 0; i < 10; i++) appendTestBatch(log, 1000, 2000 + i)
  await world.pass(300)
  const sealedBytes = await world.bytesOf(`${FILE}.timeindex`)
  assert.ok(sealedBytes)
  world.disk.release()
  await world.do(store.close())
  await world.open()
  assert.equal(await world.bytesOf(`${FILE}.timeindex`), sealedBytes)
})

test('writes alone evict indexes, whose files are still completed without a scan', async () => {
  const world = new StoreTestMachine()
  const store = await world.open({ indexEntriesMax: 50, indexSaveBytes: 30 * BATCH_BYTES })
  const config = { ...SMALL_LOG_CONFIG, segmentBytes: 200 * BATCH_BYTES }
  const logs = ['a', 'b', 'c'].map((id) => createTestLog(store, id, config))
  for (let round = 0; round < 15; round++) for (const log of logs) await fill(world, log, 10)
  const { calls } = world.disk
  for (const log of logs.slice(1)) {
    assert.equal(await world.do(log.seekTimestamp(1100, log.end.offset)), 100)
  }
  assert.ok(calls.some(({ operation, path }) => operation === 'read' && path.endsWith('.index')))
  await fill(world, logs[0]!, 60)
  assert.ok(!calls.some((call) => isSegmentRead(call) && call.path.startsWith(FILE)))
  await world.do(store.close())
  await world.open()
  assert.equal(await savedEntries(world), 199)
  assert.equal(await world.bytesOf(`${FILE}.timeindex`), 199 * 12)
})

test('recovery trims the index of a segment file that is too short', async () => {
  const world = await crashedWith(560)
  const file = await world.do(world.disk.open(`${FILE}.log`, 'write'))
  await world.do(file.truncate(100 * BATCH_BYTES))
  await world.open()
  assert.equal(await savedEntries(world), 99)
})

test('indexes that fall behind together are each loaded once, and survive reads that evict them', async () => {
  const world = new StoreTestMachine()
  const options = { indexEntriesMax: 50, indexSaveBytes: 50 * BATCH_BYTES }
  const ids = ['a', 'b', 'c', 'd']
  let store = await world.open(options)
  for (const id of ids) await fill(world, createTestLog(store, id, LARGE_LOG), 40)
  await world.do(store.close())
  store = await world.open(options)
  const logs = ids.map((id) => existingLog(store, id))
  const calls = world.disk.calls.length
  for (let round = 0; round < 15; round++) {
    for (const log of logs) for (let i = 0; i < 10; i++) appendTestBatch(log, 1000, 1000 + log.end.offset)
    await world.pass(200)
  }
  const reads = world.disk.calls.slice(calls).filter(({ operation }) => operation === 'read')
  assert.equal(reads.filter(({ path }) => path.endsWith('.index')).length, ids.length)
  for (const log of logs) await world.do(read(log, 100))
  await world.do(store.close())
  await world.open()
  assert.equal(await world.bytesOf(`${FILE}.timeindex`), 189 * 12)
})

test('a shutdown does not wait for the end of a catch-up', async () => {
  const world = await crashedWith(400)
  const store = await world.open({ indexSaveBytes: 1 })
  world.disk.holds = isSegmentRead
  await fill(world, existingLog(store), 1)
  const closing = store.close()
  world.disk.release()
  await world.do(closing)
  assert.equal(world.disk.calls.filter(isSegmentRead).length, 1)
})

test('a catch-up scan that hit corruption is not repeated', async () => {
  const world = await crashedWith(10)
  const file = await world.do(world.disk.open(`${FILE}.log`, 'write'))
  await world.do(file.write([new Uint8Array(61)], 5 * BATCH_BYTES))
  const log = existingLog(await world.open({ indexSaveBytes: 1 }))
  for (let i = 0; i < 5; i++) await fill(world, log, 1)
  assert.equal(world.disk.calls.filter(isSegmentRead).length, 1)
})
