// Tests the scrub of one store: what it finds, its schedule and rate, and restarts.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { asLogId, asOffset } from '../../base/brand.ts'
import { summarizeBatches } from '../../records/batch-header.ts'
import { writeFileAtomically } from '../files.ts'
import { appendTestBatch, createTestLog, existingLog, position, StoreTestMachine } from '../testing/world.ts'
import type { ScrubSettings } from './scrub-schedule.ts'
import { decodeScrubState, encodeScrubState } from './scrub-state.ts'
import { Scrubber } from './scrubber.ts'

const SEGMENT = '/data/logs/a.1/00000000000000000000'
const BATCH_BYTES = 1061

/** A log of three segments, and its scrubber. */
async function scrubbed(given: Partial<ScrubSettings> = {}) {
  const world = new StoreTestMachine()
  const settings = () => ({ intervalMs: undefined, bytesPerSecondMax: 1e8, ...given })
  const open = async () => {
    const store = await world.openAtLevel()
    return {
      store,
      scrubber: new Scrubber({ env: world.env, target: store.scrubTarget, settings, takeSnapshot: () => {} }),
    }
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
