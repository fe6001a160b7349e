// The journal's files stay small while a node has little load, and reach their full size when it needs that.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OpenStoreOptions } from '../open-store.ts'
import { STORE_DEFAULTS } from '../options.ts'
import type { Store, StoredLog } from '../store.ts'
import { appendTestBatch, createTestLog, existingLog, StoreTestMachine } from '../testing/world.ts'
import { LIGHT_LOAD } from './load-gauge.ts'

const KIB = 1024
const SMALL = 16 * KIB
const FULL = 256 * KIB
const OPTIONS = {
  journalFirstFileBytes: 4 * KIB,
  journalSmallFileBytes: SMALL,
  journalFileBytes: FULL,
  journalBytesMax: 16 * FULL,
  freeBytesMin: 8 * FULL,
  directBytesMin: 8 * KIB,
  writebackBytes: 8 * KIB,
  probeMs: 1000,
} satisfies Partial<OpenStoreOptions>

async function opened(options: Partial<OpenStoreOptions> = {}) {
  const world = new StoreTestMachine()
  const store = await world.open({ ...OPTIONS, ...options })
  const log = createTestLog(store)
  await world.pass(2000)
  return { world, store, log }
}

async function appendSlowly(world: StoreTestMachine, log: StoredLog, count: number, bytes = 1000) {
  const sent: Uint8Array[] = []
  for (let i = 0; i < count; i++) {
    sent.push(appendTestBatch(log, bytes))
    await world.pass(500)
  }
  return sent
}

const isFullSize = (store: Store): boolean => store.stats().journalBytes >= 2 * FULL

test('the journals of three idle nodes take less than 20 MB', async () => {
  const { store } = await opened(STORE_DEFAULTS)
  assert.ok(3 * store.stats().journalBytes < 20e6, `${store.stats().journalBytes} bytes`)
})

test('a light load reuses a few small files, also after a power cut', async () => {
  const { world, log } = await opened()
  const sent = await appendSlowly(world, log, 100)
  world.host.powerCut('lose')
  const again = await world.open(OPTIONS)
  sent.push(...(await appendSlowly(world, existingLog(again), 50)))
  assert.ok(again.stats().journalBytes <= 5 * SMALL, `${again.stats().journalBytes} bytes`)
  assert.deepEqual(await world.read(existingLog(again)), Buffer.concat(sent))
})

test('a burst does not wait for the full-size files that it causes', async () => {
  const { world, store, log } = await opened()
  const heldFrom = '/data/journal/000006.journal'
  world.disk.holds = ({ path }) => path.endsWith('.journal') && path >= heldFrom
  for (let i = 0; i < 30; i++) {
    appendTestBatch(log, 1000)
    await world.pass(20)
    assert.equal(log.durable.offset, i + 1)
  }
  assert.ok(store.stats().journalBytes < FULL / 2)
  world.disk.release()
  await world.pass(1000)
  assert.ok(isFullSize(store))
})

test('a node that holds more records than a full-size file gets such files, although they bypass the journal', async () => {
  const { world, store, log } = await opened()
  await appendSlowly(world, log, 3, FULL / 4)
  assert.ok(!isFullSize(store))
  await appendSlowly(world, log, 4, FULL / 4)
  assert.ok(isFullSize(store))
})

test('a node with many logs gets full-size files', async () => {
  const { world, store } = await opened()
  const createSlowly = async (from: number, to: number): Promise<void> => {
    for (let i = from; i < to; i++) {
      createTestLog(store, `log-${i}`)
      if (i % 25 === 0) await world.pass(1000)
    }
    await world.pass(1000)
  }
  await createSlowly(1, LIGHT_LOAD.logsMax)
  assert.ok(!isFullSize(store))
  await createSlowly(0, 1)
  assert.ok(isFullSize(store))
})

test('full-size files are allocated before the disk is nearly full', async () => {
  const { world, store, log } = await opened()
  const { files } = world.host
  files.capacityBytes = files.usedBytes + (LIGHT_LOAD.reservesMin - 1) * OPTIONS.freeBytesMin
  await appendSlowly(world, log, 3)
  assert.ok(isFullSize(store))
})

test('appends go on beyond the limit of the small files while a segment write hangs', async () => {
  const { world, log } = await opened({ dirtyBytesMax: 4 * FULL })
  world.disk.holds = ({ path }) => path.endsWith('.log')
  await appendSlowly(world, log, 130, 2000)
  assert.equal(log.durable.offset, 130)
})

test('with small files on a disk that another program has filled, a log can still be deleted', async () => {
  const { world, store, log } = await opened()
  await appendSlowly(world, log, 20)
  const { files } = world.host
  const usedBytes = (files.capacityBytes = files.usedBytes)
  await world.pass(2000)
  log.saveHardState({ term: 2, votedFor: undefined, suspect: false })
  await world.do(store.flush())
  await world.pass(2000)
  assert.ok(store.full)
  store.drop(log.id)
  await world.do(store.flush())
  await world.pass(2000)
  assert.ok(files.usedBytes < usedBytes - 15_000)
})
