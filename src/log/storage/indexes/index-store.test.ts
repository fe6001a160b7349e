// Tests when a segment's index counts as complete, and that a complete index causes no I/O.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { summarizeBatches, type BatchSummary } from '#foundation/records/batch-header.ts'
import { FileCache } from '../segments/file-cache.ts'
import { IndexStore } from './index-store.ts'
import { STORE_DEFAULTS } from '../options.ts'
import { testBatch } from '../testing/batches.ts'
import { StoreTestMachine } from '../testing/world.ts'

const BATCHES = 6

/** Creates a segment of equally sized batches, and an index that covers the first `covered` of them. */
async function segmentOf(covered: number, intervalBytes = 1) {
  const world = new StoreTestMachine()
  const { disk, log } = world.env
  const parts: Uint8Array[] = []
  for (let i = 0; i < BATCHES; i++) parts.push(testBatch({ baseOffset: i, epoch: 1 }))
  const batches: BatchSummary[] = parts.flatMap((part) => [...summarizeBatches(part)])
  await world.do(disk.makeDirectory('/a'))
  const file = await world.do(disk.open('/a/00000000000000000000.log', 'create'))
  await world.do(file.write(parts, 0))
  // A file cache of size 0 reopens the file for every access, so the test can observe each one.
  const indexes = new IndexStore(disk, new FileCache(disk, 0), log, STORE_DEFAULTS)
  const segment = { directory: '/a', base: asOffset(0), intervalBytes }
  const size = parts[0]!.length
  indexes.onWritten({ ...segment, bytes: size * covered }, 0, batches.slice(0, covered))
  const calls = world.disk.calls.length
  const whole = { ...segment, bytes: size * BATCHES }
  return {
    world,
    indexes,
    whole,
    size,
    batches,
    callsSince: () => world.disk.calls.slice(calls).map(({ operation }) => operation),
  }
}

test('an incomplete index is extended to the end of its segment, and a complete one is left alone', async () => {
  for (const covered of [1, 3, BATCHES]) {
    const { world, indexes, whole, callsSince } = await segmentOf(covered)
    const index = await world.do(indexes.ensure(whole, 'times'))
    assert.equal(index.coveredTo, whole.bytes)
    assert.equal(index.entries, BATCHES - 1)
    assert.equal(callsSince().length === 0, covered === BATCHES)
  }
})

test('an incomplete index is sealed only if scanning is allowed', async () => {
  const { world, indexes, whole, callsSince } = await segmentOf(3)
  assert.equal(await world.do(indexes.seal(whole, { scan: false })), false)
  assert.deepEqual(callsSince(), [])
  assert.equal(await world.do(indexes.seal(whole, { scan: true })), true)
})

test('an index that grows while it is being saved is not sealed', async () => {
  const { world, indexes, whole, size, batches } = await segmentOf(3, 1 << 20)
  world.disk.holds = ({ operation }) => operation === 'truncate'
  const sealing = indexes.seal({ ...whole, bytes: 3 * size }, { scan: false })
  await world.pass(100)
  assert.equal(world.disk.held, 1)
  indexes.onWritten({ ...whole, bytes: 4 * size }, 3 * size, batches.slice(3, 4))
  world.disk.release()
  assert.equal(await world.do(sealing), false)
})

test('entries that are truncated during a save do not remain in the files', async () => {
  const { world, indexes, whole, size, batches } = await segmentOf(BATCHES)
  const paths = ['index', 'timeindex'].map((kind) => `/a/00000000000000000000.${kind}`)
  world.disk.holds = ({ operation, path }) => operation === 'write' && path === paths[0]
  const sealing = indexes.seal(whole, { scan: false })
  await world.pass(100)
  assert.equal(world.disk.held, 1)
  const truncating = indexes.truncate('/a', whole.base, 2 * size)
  // The replacement batches have different offsets and later timestamps.
  const others = batches
    .slice(2, 5)
    .map((batch, i) => ({ ...batch, lastOffset: asOffset(batch.lastOffset + 10 * (i + 1)), maxTimestampMs: 5000 + i }))
  world.disk.release()
  await world.do(sealing)
  await world.do(truncating)
  await world.do(indexes.ensure({ ...whole, bytes: 2 * size }, 'times'))
  const bytes = 5 * size
  indexes.onWritten({ ...whole, bytes }, 2 * size, others)
  assert.equal(await world.do(indexes.seal({ ...whole, bytes }, { scan: false })), true)
  const index = await world.do(indexes.ensure({ ...whole, bytes }, 'times'))
  assert.equal(await world.bytesOf(paths[0]!), index.entries * 8)
  assert.equal(await world.bytesOf(paths[1]!), index.timeEntries * 12)
  const file = await world.do(world.env.disk.open(paths[0]!, 'read'))
  const read = new Uint8Array(index.entries * 8)
  await world.do(file.read(read, 0))
  index.writtenOffsets = 0
  assert.deepEqual(read, index.pendingOffsets())
})

test('a lagging index asks for a catch-up only when a write crosses a multiple of the save interval', async () => {
  const { indexes, whole, batches } = await segmentOf(1)
  const { indexSaveBytes } = STORE_DEFAULTS
  const isDue = (bytes: number) => indexes.onWritten({ ...whole, bytes }, bytes - 10, batches)
  assert.deepEqual(
    [-10, 0, 10].map((by) => isDue(indexSaveBytes + by)),
    [false, true, false],
  )
})

test('an evicted index is dropped entirely if its segment is not being written', async () => {
  const { world, whole, batches, callsSince } = await segmentOf(1)
  const { disk, log } = world.env
  const limits = { ...STORE_DEFAULTS, indexEntriesMax: BATCHES }
  const indexes = new IndexStore(disk, new FileCache(disk, 0), log, limits)
  await world.do(indexes.ensure(whole, 'times'))
  indexes.onWritten({ ...whole, directory: '/b' }, 0, batches)
  assert.equal(await world.do(indexes.seal(whole, { scan: false })), false)
  assert.ok(!callsSince().includes('write'))
})
