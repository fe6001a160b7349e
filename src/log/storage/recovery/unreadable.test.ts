// Tests that a read error is not corruption, and that a repair counts only once it has been read back (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import type { FaultyOperation } from '#foundation/env/sim/sim-disk-faults.ts'
import { MAGIC_FIELD_POS, summarizeBatches } from '#foundation/records/batch-header.ts'
import { type StoredLog, UnreadableError } from '../store.ts'
import { SMALL_STORE_OPTIONS } from '../testing/batches.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'
import { UNREADABLE_LOST_MS } from './unreadable.ts'

const FILE = '/data/logs/a.1/00000000000000000000.log'

/** A reopened log of three batches, none of which is in memory. */
async function storedLog() {
  const world = new StoreTestMachine()
  const first = await world.open({ tailCacheBytes: 1 })
  const created = createTestLog(first)
  const sent = Array.from({ length: 3 }, () => appendTestBatch(created, SMALL_STORE_OPTIONS.directBytesMin + 500))
  await world.do(first.close())
  world.host.kill()
  const store = await world.open({ tailCacheBytes: 1 })
  const log = existingLog(store)
  const fail = (operation: FaultyOperation, path = /\.log$/) => world.host.faults.add({ operation, path, code: 'EIO' })
  const repair = () => {
    const bytes = Buffer.concat(sent.slice(log.damage!.from, log.damage!.to))
    return world.do(log.repair(bytes, summarizeBatches(bytes)))
  }
  const overwrite = async (path: string, at: number) => {
    const file = await world.do(world.env.disk.open(path, 'write'))
    await world.do(file.write([Uint8Array.of(77)], at))
    await world.do(file.close())
  }
  return { world, store, log, sent, fail, repair, overwrite }
}

for (const operation of ['read', 'open'] as const) {
  test(`a failed ${operation} is damage only until the segment has been read again`, async () => {
    const { world, log, sent, fail } = await storedLog()
    const recover = fail(operation)
    await assert.rejects(world.read(log), UnreadableError)
    await world.do(log.reread())
    assert.deepEqual([log.damage, log.isUnreadable], [{ from: 0, to: 3 }, true])
    recover()
    await world.do(log.reread())
    assert.deepEqual([log.damage, log.isUnreadable], [undefined, false])
    assert.deepEqual(await world.read(log), Buffer.concat(sent))
  })
}

test('corruption that an outage has hidden remains damage', async () => {
  const { world, log, sent, fail, overwrite } = await storedLog()
  await overwrite(FILE, sent[0]!.length + MAGIC_FIELD_POS)
  const recover = fail('read')
  await assert.rejects(world.read(log), UnreadableError)
  recover()
  await world.do(log.reread())
  assert.deepEqual([log.damage, log.isUnreadable], [{ from: 1, to: 2 }, false])
})

test('a second read that overlaps a truncation proves nothing, and the next one does', async () => {
  const { world, log, fail } = await storedLog()
  const recover = fail('read')
  await assert.rejects(world.read(log), UnreadableError)
  recover()
  appendTestBatch(log)
  world.disk.holds = ({ operation }) => operation === 'read'
  const rereading = log.reread()
  await world.pass(10)
  // Let the failed read be repeated, and stall the scan that follows it.
  world.disk.begin(() => true)
  await world.pass(10)
  log.truncate(position(1, 3))
  world.disk.release()
  await world.do(rereading)
  assert.deepEqual(log.damage, { from: 0, to: 3 })
  await world.do(log.settled())
  await world.do(log.reread())
  assert.equal(log.damage, undefined)
})

test('a repair counts once its file has been read back', async () => {
  const { world, log, sent, fail, repair } = await storedLog()
  const recover = fail('read')
  const recoverNewFiles = fail('read', /\.swap$/)
  await assert.rejects(world.read(log), UnreadableError)
  await assert.rejects(repair(), UnreadableError)
  assert.deepEqual(log.damage, { from: 0, to: 3 })
  assert.deepEqual(
    world.host.files.files().filter(({ path }) => path.endsWith('.swap')),
    [],
  )
  recoverNewFiles()
  assert.equal(await repair(), 3)
  recover()
  assert.deepEqual(await world.read(log), Buffer.concat(sent))
})

test('a repair that reads back other bytes leaves the old file in place', async () => {
  const { world, log, sent, fail, overwrite } = await storedLog()
  const recover = fail('read')
  await assert.rejects(world.read(log), UnreadableError)
  await world.do(log.repair(sent[0]!, summarizeBatches(sent[0]!)))
  await overwrite(world.host.files.files().find(({ path }) => path.endsWith('.swap'))!.path, MAGIC_FIELD_POS)
  const rest = Buffer.concat(sent.slice(1))
  await assert.rejects(world.do(log.repair(rest, summarizeBatches(rest))), /returned other bytes/)
  recover()
  await world.do(log.reread())
  assert.deepEqual(await world.read(log), Buffer.concat(sent))
})

test('a repair is read back from the disk, not from the page cache', async () => {
  const { world, log, sent, overwrite, repair } = await storedLog()
  await overwrite(FILE, sent[0]!.length + MAGIC_FIELD_POS)
  await assert.rejects(world.read(log), /are damaged/)
  world.disk.holds = ({ operation }) => operation === 'syncDirectory'
  const repairing = assert.rejects(log.repair(sent[1]!, summarizeBatches(sent[1]!)), /returned other bytes/)
  const swap = () => world.host.files.files().find(({ path }) => path.endsWith('.swap'))
  for (await world.pass(100); swap() === undefined; await world.pass(100)) world.disk.begin(() => true)
  swap()!.file.rot(100, 0)
  world.disk.release()
  await world.do(repairing)
  assert.equal(await repair(), 2)
})

test('an unfinished repair is abandoned when the old bytes can be read again', async () => {
  const { world, log, sent, fail } = await storedLog()
  const recover = fail('read')
  await assert.rejects(world.read(log), UnreadableError)
  await world.do(log.repair(sent[0]!, summarizeBatches(sent[0]!)))
  recover()
  await world.do(log.reread())
  await world.pass(100)
  assert.deepEqual(
    world.host.files.files().filter(({ path }) => path.endsWith('.swap')),
    [],
  )
})

test('a truncation during an outage waits, and keeps the records before its offset', async () => {
  const { world, store, log, sent, fail } = await storedLog()
  const recover = fail('read')
  log.truncate(position(1, 2))
  await world.pass(UNREADABLE_LOST_MS - 10_000)
  recover()
  await world.do(store.flush())
  await world.do(log.reread())
  assert.equal(log.damage, undefined)
  assert.deepEqual(await world.read(log), Buffer.concat(sent.slice(0, 2)))
})

test('a truncation within bytes that stay unreadable removes nothing, however long that takes', async () => {
  const { world, store, log, sent, fail } = await storedLog()
  const recover = fail('read')
  log.truncate(position(1, 2))
  await world.pass(2 * UNREADABLE_LOST_MS)
  recover()
  await world.do(store.flush())
  await world.do(log.reread())
  assert.deepEqual(await world.read(log), Buffer.concat(sent.slice(0, 2)))
})

test('a truncation that waits for a bad sector does not make the disk seem stalled', async () => {
  const { world, store, log, fail } = await storedLog()
  fail('read')
  log.truncate(position(1, 2))
  const other = createTestLog(store, 'other')
  appendTestBatch(other, 100)
  await world.do(store.probe())
  assert.equal(other.durable.offset, 1)
  let isFlushed = false
  void store.flush().then(() => (isFlushed = true))
  await world.pass(5_000)
  assert.equal(isFlushed, false)
})

test('a truncation within a bad sector goes ahead once another replica has supplied the records before it', async () => {
  const { world, log, sent, fail, repair } = await storedLog()
  const recover = fail('read')
  log.truncate(position(1, 2))
  await world.pass(10_000)
  assert.equal(await repair(), 0)
  await world.do(log.settled())
  assert.equal(await repair(), 2)
  recover()
  assert.deepEqual(await world.read(log), Buffer.concat(sent.slice(0, 2)))
})

for (const [what, remove] of Object.entries<(log: StoredLog) => void>({
  'a later truncation': (log) => log.truncate(position(1, 0)),
  'the log start': (log) => log.advanceLogStart(asOffset(2)),
})) {
  test(`a truncation stops waiting for unreadable records that ${what} has removed`, async () => {
    const { world, store, log, fail } = await storedLog()
    fail('read')
    log.truncate(position(1, 2))
    await world.pass(1_000)
    remove(log)
    await world.do(store.flush())
    assert.deepEqual([log.damage, log.durable], [undefined, log.end])
  })
}

test('the store survives an outage in which it can neither measure free space nor list a dropped log', async () => {
  const { world, store, log, fail } = await storedLog()
  const ends = [fail('freeBytes', /data/), fail('list', /logs/)]
  await world.pass(10_000)
  store.drop(log.id)
  await world.do(store.flush())
  await world.pass(1_000)
  for (const end of ends) end()
  const other = createTestLog(store, 'b')
  appendTestBatch(other)
  await world.do(other.settled())
})

test('an unreadable transaction index is not reported as missing', async () => {
  const { world, log, fail } = await storedLog()
  fail('open', /txnindex/)
  await assert.rejects(world.do(log.txnIndex.readCheckpoint()), UnreadableError)
  await assert.rejects(world.do(log.txnIndex.readFile(asOffset(0))), UnreadableError)
})

test('a repair that fails to copy the rest of its segment widens the damage', async () => {
  const { world, log, sent, fail, repair, overwrite } = await storedLog()
  await overwrite(FILE, sent[0]!.length + MAGIC_FIELD_POS)
  await assert.rejects(world.read(log), /are damaged/)
  const recover = fail('read')
  await assert.rejects(repair(), UnreadableError)
  assert.deepEqual(log.damage, { from: 0, to: 3 })
  await repair()
  recover()
  assert.deepEqual(await world.read(log), Buffer.concat(sent))
})

test('a reread that ends after the store has closed leaves no file open', async () => {
  const { world, store, log, fail } = await storedLog()
  const recover = fail('read')
  await assert.rejects(world.read(log), UnreadableError)
  recover()
  world.disk.holds = ({ operation, path }) => operation === 'read' && path === FILE
  const rereading = log.reread()
  await world.pass(100)
  await world.do(store.close())
  world.disk.release()
  await world.do(rereading)
  assert.equal(store.stats().openFiles, 0)
})

test('a survey of snapshots waits for its listing, and tells a failed read from corruption', async () => {
  const { world, log, fail } = await storedLog()
  const at = position(1, 3)
  assert.ok(await world.do(log.snapshots.save(at, Uint8Array.of(1))))
  fail('read', /\.snapshot$/)
  const recover = fail('list', /logs/)
  const surveying = log.snapshots.survey()
  await world.pass(60_000)
  recover()
  const listing = await world.do(surveying)
  assert.deepEqual([listing.held, listing.isUnreadable], [[at], false])
  assert.deepEqual([await world.do(listing.read(at)), listing.isUnreadable], [undefined, true])
})
