// Tests the scrub of one store: what it finds, its schedule and rate, and restarts.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { asLogId, asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { IDENTITY_FILE } from '../directory/identity.ts'
import { readFileIfExists, writeFileAtomically } from '../files.ts'
import { encodeTxnIndexCheckpoint } from '../indexes/txnindex-checkpoint.ts'
import { CHECKPOINT_FILE, CHECKPOINT_HEADER_BYTES } from '../journal/checkpoint.ts'
import { SNAPSHOT_HEADER_BYTES } from '../log/snapshots.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'
import type { ScrubSettings } from './scrub-schedule.ts'
import { decodeScrubState, encodeScrubState } from './scrub-state.ts'
import { Scrubber } from './scrubber.ts'

const SEGMENT = '/data/logs/a.1/00000000000000000000'
const BATCH_BYTES = 1061

/** A log of three segments, and its scrubber. */
async function scrubbed(given: Partial<ScrubSettings> = {}, takeSnapshot = () => {}) {
  const world = new StoreTestMachine()
  const settings = () => ({ intervalMs: undefined, bytesPerSecondMax: 1e8, ...given })
  const open = async () => {
    const store = await world.open()
    return { store, scrubber: new Scrubber({ env: world.env, target: store.scrubTarget, settings, takeSnapshot }) }
  }
  const { store, scrubber } = await open()
  const log = createTestLog(store)
  for (let i = 0; i < 40; i++) appendTestBatch(log, 1000, 1000 + i)
  await world.pass(500)
  const finish = async () => {
    await world.simulation.run({
      until: () => scrubber.report!.running === null,
      untilMs: world.simulation.nowMs + 600_000,
    })
    return scrubber.report!.last!.findings.map(({ file }) => `/data/${file}`)
  }
  const pass = () => world.do(scrubber.request()).then(finish)
  const rot = (path: string, at: number): void => {
    const file = world.host.files.file(path, 'open')
    file.sync(file.mark())
    file.rot(at, 0)
  }
  return { world, store, scrubber, log, open, pass, finish, rot }
}

for (const [field, at] of Object.entries({
  'base offset': 7,
  length: 11,
  'leader epoch': 15,
  magic: 16,
  records: 500,
})) {
  test(`a flipped bit in a batch's ${field} is found although the page cache hides it`, async () => {
    const { log, pass, rot } = await scrubbed()
    rot(`${SEGMENT}.log`, 2 * BATCH_BYTES + at)
    assert.deepEqual(await pass(), [`${SEGMENT}.log`])
    assert.deepEqual(log.damage, { from: 2, to: 3 })
  })
}

test('the active segment is verified, also a batch that is larger than one read', async () => {
  const { world, log, pass, rot } = await scrubbed()
  appendTestBatch(log, 600_000)
  await world.pass(500)
  assert.deepEqual(await pass(), [])
  rot(SEGMENT.replace(/00$/, '40.log'), 590_000)
  await pass()
  assert.deepEqual(log.damage, { from: 40, to: 41 })
})

test('damaged indexes and journal headers are written again', async () => {
  const { store, pass, rot } = await scrubbed()
  const places = [
    [`${SEGMENT}.index`, 15],
    [`${SEGMENT}.index`, 8],
    [`${SEGMENT}.timeindex`, 7],
    [`/data/journal/${store.scrubTarget.journal.active!.name}`, 20],
  ] as const
  for (const [path, at] of places) {
    rot(path, at)
    assert.deepEqual([await pass(), await pass()], [[path], []])
  }
})

test('a damaged checkpoint or identity file is written again', async () => {
  const { world, scrubber, pass } = await scrubbed()
  const damages: [name: string, damage: (bytes: Buffer) => void][] = [
    [CHECKPOINT_FILE, (bytes) => bytes.fill(0, 0, 4)], // the magic number
    [CHECKPOINT_FILE, (bytes) => bytes.fill(0, 4, 6)], // the version
    [CHECKPOINT_FILE, (bytes) => bytes.fill(1, 4, 6)],
    [CHECKPOINT_FILE, (bytes) => bytes.fill(7, CHECKPOINT_HEADER_BYTES)],
    [IDENTITY_FILE, (bytes) => bytes.write('"version":9', bytes.indexOf('"version":'))],
  ]
  for (const [name, damage] of damages) {
    const bytes = Buffer.from((await world.do(readFileIfExists(world.env.disk, `/data/${name}`)))!)
    damage(bytes)
    await world.do(writeFileAtomically(world.env.disk, '/data', name, bytes))
    assert.deepEqual([await pass(), scrubber.unrepairedFiles], [[`/data/${name}`], []])
  }
})

test('a pass does not read the journal, so it waits for a new checkpoint', async () => {
  const { world, scrubber, finish } = await scrubbed()
  world.disk.holds = ({ operation, path }) => operation === 'rename' && path === `/data/${CHECKPOINT_FILE}`
  await world.do(scrubber.request())
  await world.pass(3_000)
  assert.equal(scrubber.report!.last, null)
  world.disk.release()
  assert.deepEqual(await finish(), [])
})

test('a journal header counts as written again only once it is synced', async () => {
  const { world, store } = await scrubbed()
  const { journal, rewriteJournalHeader } = store.scrubTarget
  world.disk.holds = ({ operation }) => operation === 'sync'
  const rewritten = rewriteJournalHeader(journal.active!)
  assert.equal(await world.settles(rewritten), false)
  world.disk.release()
  await world.do(rewritten)
})

test('the process exits if a journal header or a checkpoint cannot be written again', async () => {
  for (const [path, message] of [
    [/journal\//, /^the journal could not be written/],
    [/checkpoint/, /^storage failed/],
  ] as const) {
    const { world, store, scrubber, rot } = await scrubbed()
    rot(`/data/journal/${store.scrubTarget.journal.active!.name}`, 20)
    world.host.faults.add({ operation: 'write', path, code: 'EIO' })
    void scrubber.request()
    await world.pass(3_000)
    assert.match(world.host.fatals.join(), message)
  }
})

test('a damaged snapshot is deleted only once a later one is intact and settled', async () => {
  let requests = 0
  const { world, store, scrubber, log, pass, rot } = await scrubbed({}, () => void requests++)
  const save = (offset: number) => world.do(log.snapshots.save(position(1, offset), Uint8Array.of(offset)))
  await save(2)
  await save(4)
  log.snapshots.settled(position(1, 4))
  const { logs, snapshotsOf } = store.scrubTarget
  const path = snapshotsOf([...logs.values()][0]!)!.pathOf(position(1, 4))
  const exists = async () => (await world.bytesOf(path)) !== undefined
  rot(path, SNAPSHOT_HEADER_BYTES)
  assert.deepEqual([await pass(), await exists(), requests > 0], [[path], true, true])
  requests = 0
  await save(6)
  assert.deepEqual([await pass(), await exists(), requests], [[path], true, 0])
  log.snapshots.settled(position(1, 6))
  assert.deepEqual([await pass(), await exists(), scrubber.unrepairedFiles], [[path], false, []])
})

test('a transaction index is discarded only if one of its files fails its checksum', async () => {
  const { world, log, pass, rot } = await scrubbed()
  const [base, bytes] = [asOffset(0), Uint8Array.of(1, 2, 3)]
  const offsets = { base, lastMarker: base, firstOffsetMin: base, lastStableOffset: base }
  const files = [{ ...offsets, length: bytes.length, crc: crc32c(bytes) }]
  const checkpoint = encodeTxnIndexCheckpoint({ at: log.end, open: new Map(), files })
  const { generation } = log.txnIndex
  await world.do(log.txnIndex.save({ generation, changed: [{ base, bytes }], kept: [base], checkpoint }))
  assert.deepEqual([await pass(), log.txnIndex.generation], [[], generation])
  rot(`${SEGMENT}.txnindex`, 1)
  assert.deepEqual([await pass(), log.txnIndex.generation], [[`${SEGMENT}.txnindex`], generation + 1])
})

test('a damaged transaction index is discarded once its log is repaired, within the same pass', async () => {
  const { world, scrubber, log, finish, rot } = await scrubbed()
  const intact = (await world.read(log)).subarray(2 * BATCH_BYTES, 3 * BATCH_BYTES)
  const index = '/data/logs/a.1/txnindex.checkpoint'
  await world.do(writeFileAtomically(world.env.disk, '/data/logs/a.1', 'txnindex.checkpoint', Uint8Array.of(1, 2)))
  rot(`${SEGMENT}.log`, 2 * BATCH_BYTES + 500)
  await world.do(scrubber.request())
  await world.pass(3_000)
  await world.do(log.repair(intact, summarizeBatches(intact)))
  const { generation } = log.txnIndex
  assert.deepEqual(await finish(), [`${SEGMENT}.log`, index])
  assert.deepEqual([scrubber.unrepairedFiles, log.txnIndex.generation], [[], generation + 1])
})

test('an outage of the disk is waited for, but a file that stays unreadable is damage', async () => {
  const { world, scrubber, log, pass, finish } = await scrubbed()
  await pass()
  const recover = world.host.faults.add({ operation: 'read', code: 'EIO' })
  await world.do(scrubber.request())
  await world.pass(120_000)
  recover()
  assert.deepEqual(await finish(), [])
  world.host.faults.add({ operation: 'read', path: /0{20}\.log/, code: 'EIO' })
  assert.deepEqual([await pass(), log.isUnreadable], [[`${SEGMENT}.log`], true])
})

test('a journal header that stays unreadable is not written, because that write would fail too', async () => {
  const { world, store, scrubber, pass } = await scrubbed()
  const path = `/data/journal/${store.scrubTarget.journal.active!.name}`
  for (const operation of ['read', 'write'] as const) {
    world.host.faults.add({ operation, path: new RegExp(path), code: 'EIO' })
  }
  assert.deepEqual([await pass(), scrubber.unrepairedFiles.map((file) => file.path)], [[path], [path]])
})

test('truncation, retention and deletion at any moment of a pass are no findings', async () => {
  for (let delayMs = 0; delayMs < 600; delayMs += 40) {
    const { world, store, scrubber, log, finish } = await scrubbed({ bytesPerSecondMax: 1e6 })
    await world.do(scrubber.request())
    await world.pass(delayMs)
    log.truncate(position(1, 20))
    for (let i = 0; i < 30; i++) appendTestBatch(log, 700)
    await world.pass(20)
    log.advanceLogStart(asOffset(17))
    await world.pass(40)
    assert.equal(log.damage, undefined)
    store.drop(asLogId('a'))
    assert.deepEqual(await finish(), [])
  }
})

test('a slow scheduled pass ends although the node keeps restarting, and its damage is found again', async () => {
  const { world, open, rot } = await scrubbed({ intervalMs: 10_000, bytesPerSecondMax: 65_536 })
  rot(`${SEGMENT}.log`, 100)
  let restarts = 0
  for (let isDone = false; !isDone; restarts++) {
    assert.ok(restarts < 12)
    world.host.kill()
    const { store, scrubber } = await open()
    await world.pass(3_000)
    isDone = scrubber.report!.last !== null
    if (isDone) assert.deepEqual(existingLog(store).damage, { from: 0, to: 1 })
  }
  assert.ok(restarts > 2)

  world.host.kill()
  const { scrubber } = await open()
  const files = () => [...scrubber.damage()].map(({ file }) => file)
  const beforeVerifying = scrubber.load().then(files)
  await world.pass(3_000)
  assert.equal(files().length, 1)
  assert.deepEqual(await beforeVerifying, files())
})

test('version 1 of the state file can be read, and a corrupt one is ignored', () => {
  const fixture = readFileSync(join(import.meta.dirname, 'fixtures/scrub-v1.json'))
  const state = decodeScrubState(fixture)!
  assert.deepEqual(state.running?.cursor, { incarnation: 3, offset: 40, position: 900 })
  assert.deepEqual(Buffer.from(encodeScrubState(state)), fixture)
  assert.equal(decodeScrubState(Buffer.from(fixture.toString().replace('900', '901'))), undefined)
})
