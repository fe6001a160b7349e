// Tests that corrupt bytes which a pending truncation will remove are not reported as damage, and block no reader.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { MAGIC_FIELD_POS } from '#foundation/records/batch-header.ts'
import type { StoredLog } from '../store.ts'
import { SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import {
  appendTestBatch,
  createTestLog,
  type DiskCall,
  existingLog,
  position,
  StoreTestMachine,
} from '../testing/world.ts'

const LARGE = SMALL_STORE_OPTIONS.directBytesMin + 500
const FILE = '/data/logs/a.1/00000000000000000000.log'

/** Corrupts the magic byte of the batch at offset `bad`. */
async function damage(world: StoreTestMachine, batches: readonly Uint8Array[], bad: number): Promise<void> {
  const file = await world.do(world.env.disk.open(FILE, 'write'))
  const at = batches.slice(0, bad).reduce((sum, batch) => sum + batch.length, 0)
  await world.do(file.write([Uint8Array.of(77)], at + MAGIC_FIELD_POS))
  await world.do(file.close())
}

/** Creates an unindexed segment of five batches, one of them corrupt. */
async function damagedAt(bad: number): Promise<{ world: StoreTestMachine; log: StoredLog }> {
  const world = new StoreTestMachine()
  const store = await world.open({ tailCacheBytes: 1 })
  const log = createTestLog(store)
  const batches = Array.from({ length: 5 }, (_, i) => appendTestBatch(log, LARGE, 1000 + i))
  await world.do(store.close())
  world.host.kill()
  for (const kind of ['index', 'timeindex']) {
    await world.do(world.env.disk.unlink(FILE.replace(/log$/, kind)))
  }
  await damage(world, batches, bad)
  return { world, log: existingLog(await world.open({ tailCacheBytes: 1 })) }
}

/**
 * Truncates to offset 2 and appends new data, while a stalled segment write keeps the truncation out of the journal.
 */
async function truncateAtTwo(world: StoreTestMachine, log: StoredLog): Promise<void> {
  world.disk.holds = ({ operation, path }) => operation === 'write' && path === FILE
  appendTestBatch(log, LARGE)
  await world.pass(10)
  assert.equal(world.disk.held, 1)
  log.truncate(position(1, 2))
  log.startEpoch(asLeaderEpoch(2))
  for (let i = 0; i < 3; i++) appendTestBatch(log)
}

for (const bad of [2, 3, 4]) {
  test(`corruption at offset ${bad} of a log truncated to 2 does not affect the replacement data`, async () => {
    const { world, log } = await damagedAt(bad)
    const told: unknown[] = []
    log.onDamage((damage) => told.push(damage))
    await truncateAtTwo(world, log)
    const request = { from: asOffset(0), below: log.end.offset, maxBytes: 100_000 }
    const { next } = await world.do(Promise.resolve(log.read(request)))
    assert.equal(next, 2)
    assert.equal(await world.do(log.seekTimestamp(1000, log.end.offset)), 0)
    world.disk.release()
    await world.pass(100)
    assert.equal((await world.read(log)).length > 0, true)
    assert.deepEqual([told, log.damage], [[], undefined])
  })
}

test('a corrupt header just above the requested range does not affect the read', async () => {
  const world = new StoreTestMachine()
  const store = await world.open({ tailCacheBytes: 1 })
  const log = createTestLog(store)
  const batches = Array.from({ length: 5 }, () => appendTestBatch(log, LARGE))
  await world.do(store.flush())
  await damage(world, batches, 2)
  const request = { from: asOffset(0), below: asOffset(2), maxBytes: 100_000 }
  const { next } = await world.do(Promise.resolve(log.read(request)))
  assert.equal(next, 2)
  assert.equal(log.damage, undefined)
})

test('data that is truncated and rewritten during a damage scan is not reported as damage', async () => {
  for (const larger of [-300, 0, 300]) {
    const { world, log } = await damagedAt(3)
    const told: unknown[] = []
    log.onDamage((damage) => told.push(damage))
    await truncateAtTwo(world, log)
    const isWrite = (call: DiskCall): boolean => call.operation === 'write' && call.path === FILE
    let reads = 0
    // Stall the third read of the file. The first two belong to the lookup that finds the corrupt batch.
    world.disk.holds = (call) => isWrite(call) || (call.operation === 'read' && call.path === FILE && ++reads === 3)
    const seeking = log.seekTimestamp(1004, log.end.offset)
    await world.pass(100)
    assert.equal(world.disk.held, 2)
    world.disk.begin(isWrite)
    world.disk.holds = () => false
    for (let i = 0; i < 4; i++) appendTestBatch(log, LARGE + larger)
    await world.pass(1000)
    world.disk.release()
    assert.equal(await world.do(seeking), undefined)
    assert.deepEqual([told, log.damage], [[], undefined])
  }
})

test('corruption below the log start offset does not block a timestamp lookup', async () => {
  const { log, world } = await damagedAt(1)
  log.advanceLogStart(asOffset(3))
  for (let times = 0; times < 2; times++) {
    assert.equal(await world.do(log.seekTimestamp(1004, log.end.offset)), 4)
    assert.equal(await world.do(log.seekTimestamp(0, log.end.offset)), 3)
  }
  assert.equal(log.damage, undefined)
})

test('a timestamp lookup that races with a truncation continues in the rest of the file', async () => {
  for (const held of [1, 2, 3]) {
    const { world, log } = await damagedAt(3)
    await truncateAtTwo(world, log)
    const isWrite = (call: DiskCall): boolean => call.operation === 'write' && call.path === FILE
    let reads = 0
    world.disk.holds = (call) => call.operation === 'read' && call.path === FILE && ++reads === held
    const seeking = log.seekTimestamp(1004, log.end.offset)
    await world.pass(10)
    assert.equal(world.disk.held, 2)
    world.disk.begin(isWrite)
    await world.pass(10)
    world.disk.release()
    assert.equal(await world.do(seeking), undefined)
    assert.equal(log.damage, undefined)
  }
})
