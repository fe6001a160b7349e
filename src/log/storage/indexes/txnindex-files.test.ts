// Tests storage support for transactions: the aborted-transaction index files, and markers on a full disk.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { assignBatchOffsetsAndEpoch, summarizeBatches } from '#foundation/records/batch-header.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { ByteWriter } from '../byte-io.ts'
import type { StoredLog } from '../store.ts'
import { SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'
import { decodeTxnIndexCheckpoint, encodeTxnIndexCheckpoint } from './txnindex-checkpoint.ts'

const update = (base: number) => ({
  generation: 0,
  changed: [{ base: asOffset(base), bytes: Uint8Array.of(base) }],
  kept: [asOffset(base)],
  checkpoint: Uint8Array.of(base),
})

test('the checkpoint survives a power cut but not an install, and the files are deleted with their log', async () => {
  const world = new StoreTestMachine()
  const names = () =>
    world.host.files.files().flatMap(({ path }) => (path.includes('txnindex') ? [path.split('/').at(-1)] : []))
  const first = await world.open()
  appendTestBatch(createTestLog(first))
  await world.do(first.flush())
  for (const base of [1, 2]) assert.ok(await world.do(existingLog(first).txnIndex.save(update(base))))
  assert.deepEqual(names().toSorted(), ['00000000000000000002.txnindex', 'txnindex.checkpoint'])
  world.host.powerCut('lose')
  const log = existingLog(await world.open())
  assert.deepEqual(await world.do(log.txnIndex.readCheckpoint()), Uint8Array.of(2))
  log.install({ logStart: asOffset(0), epochs: log.epochs.entries.slice() })
  const stale = log.txnIndex.save(update(3))
  await world.do(log.settled())
  assert.equal(await world.do(stale), false)
  world.host.powerCut('lose')
  const store = await world.open()
  assert.equal(await world.do(existingLog(store).txnIndex.readCheckpoint()), undefined)
  store.drop(asLogId('a'))
  await world.do(store.close())
  assert.deepEqual(names(), [])
})

test('a dropped log keeps its folder until a slow index or snapshot write has ended', async () => {
  const writes = {
    txnindex: (log: StoredLog) => log.txnIndex.save(update(1)),
    snapshot: (log: StoredLog) => log.snapshots.save(log.end, Uint8Array.of(1)),
  }
  for (const [name, write] of Object.entries(writes)) {
    const world = new StoreTestMachine()
    const store = await world.open()
    appendTestBatch(createTestLog(store))
    await world.do(store.flush())
    world.disk.holds = ({ path }) => path.includes(name)
    const written = write(existingLog(store))
    store.drop(asLogId('a'))
    await world.do(store.flush())
    await world.pass(1000)
    assert.equal(world.disk.held, 1)
    world.disk.release()
    assert.equal(await world.do(written), true, name)
    await world.do(store.close())
    assert.deepEqual(await world.do(world.env.disk.list('/data/logs')), [], name)
  }
})

test('a repair deletes the checkpoint', async () => {
  const world = new StoreTestMachine()
  const first = await world.open({ tailCacheBytes: 1 })
  const created = createTestLog(first)
  const sent = Array.from({ length: 3 }, () => appendTestBatch(created, SMALL_STORE_OPTIONS.directBytesMin + 500))
  await world.do(created.txnIndex.save(update(1)))
  await world.do(first.close())
  const file = await world.do(world.env.disk.open('/data/logs/a.1/00000000000000000000.log', 'write'))
  await world.do(file.write([new Uint8Array(100)], sent[0]!.length + 500))
  await world.do(file.close())
  const log = existingLog(await world.open({ tailCacheBytes: 1 }))
  const request = { from: asOffset(1), below: log.end.offset, maxBytes: 1 }
  await assert.rejects(world.do((async () => log.read(request))()))
  assert.ok(await world.do(log.txnIndex.readCheckpoint()))
  assert.equal(await world.do(log.repair(sent[1]!, summarizeBatches(sent[1]!))), 2)
  assert.equal(await world.do(log.txnIndex.readCheckpoint()), undefined)
})

test('a marker is accepted when producers are refused for lack of space', async () => {
  const world = new StoreTestMachine()
  world.host.files.capacityBytes = 800_000
  const store = await world.open({ freeBytesMin: 200_000 })
  const log = createTestLog(store)
  await assert.rejects(async () => {
    for (;;) await world.do(Promise.resolve(appendTestBatch(log, 5000)).then(() => log.settled()))
  }, /disk is full/)
  const marker = buildMarker({ producerId: 1, producerEpoch: 0, committed: false, coordinatorEpoch: 1 }, 1000)
  assert.throws(() => appendTestBatch(log, 1), /disk is full/)
  log.append(marker, assignBatchOffsetsAndEpoch(marker, log.end.offset, log.end.epoch))
  await world.do(log.settled())
  assert.deepEqual(log.durable, log.end)
})

test('the process exits before an install takes effect if the checkpoint cannot be durably deleted', async () => {
  const world = new StoreTestMachine()
  const store = await world.open()
  const log = createTestLog(store)
  await world.do(store.flush())
  assert.ok(await world.do(log.txnIndex.save(update(1))))
  world.disk.holds = ({ operation }) => operation === 'syncDirectory'
  log.install({ logStart: asOffset(0), epochs: log.epochs.entries.slice() })
  assert.equal(await world.settles(log.settled()), false)
  world.host.faults.add({ operation: 'syncDirectory', path: /logs/, code: 'EIO' })
  world.disk.release()
  await world.pass(1000)
  assert.match(JSON.stringify(world.host.fatals), /an index file could not be deleted/)
})

test('a checkpoint with a wrong checksum, magic number or version is not used', () => {
  const checkpoint = { at: position(1, 9), open: new Map([[7, asOffset(3)]]), files: [] }
  const bytes = encodeTxnIndexCheckpoint(checkpoint)
  const flipped = (at: number) => bytes.map((byte, index) => (index === at ? byte ^ 0x40 : byte))
  const withRightChecksum = (changed: Uint8Array) => {
    const out = new ByteWriter()
    out.u32(crc32c(changed.subarray(0, -4)))
    return Buffer.concat([changed.subarray(0, -4), out.view()])
  }
  assert.deepEqual(decodeTxnIndexCheckpoint(withRightChecksum(bytes)), checkpoint)
  for (let at = 0; at < bytes.length; at++) assert.equal(decodeTxnIndexCheckpoint(flipped(at)), undefined)
  for (const at of [0, 5]) assert.equal(decodeTxnIndexCheckpoint(withRightChecksum(flipped(at))), undefined)
})
