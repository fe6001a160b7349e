// Tests the step sequences that make data durable. Each step must complete before the next starts, and the last before success is
// reported. The tests spell out each sequence, and check that nothing is reported if any one step hangs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { BulkWrites } from '../segments/bulk-writes.ts'
import { FileCache } from '../segments/file-cache.ts'
import { writeFileAtomically } from '../files.ts'
import { IndexStore } from '../indexes/index-store.ts'
import { STORE_DEFAULTS } from '../options.ts'
import { planSegmentWrites, SegmentWriter } from '../segments/segment-writer.ts'
import { newTailAppend, type TailAppend } from '../cache/tail-append.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import type { StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG, testBatch } from '../testing/batches.ts'
import {
  appendTestBatch,
  createTestLog,
  existingLog,
  isDurabilityStep,
  position,
  StoreTestMachine,
} from '../testing/world.ts'

interface Scenario {
  readonly name: string
  /** Sets up the scenario, and returns the function that starts it. */
  readonly prepare: (world: StoreTestMachine) => Promise<() => Promise<unknown>>
  /** The required disk operations, in order. */
  readonly steps: readonly string[]
}

const LOG_FILE = '00000000000000000000'
const whole = (name: string): string[] => [`sync /data/${name}.tmp`, `rename /data/${name}`, 'syncDirectory /data']
const CHECKPOINT = whole('checkpoint')
const INDEX_TRIM = [
  `truncate /data/logs/a.1/${LOG_FILE}.index`,
  `sync /data/logs/a.1/${LOG_FILE}.index`,
  'syncDirectory /data/logs/a.1',
]

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'a new directory',
    prepare: async (world) => () => world.opening(),
    steps: [
      ...CHECKPOINT,
      'syncDirectory /',
      'sync /data/chronik.json.tmp',
      'rename /data/chronik.json',
      'syncDirectory /data',
      // The remaining steps are those of any store startup.
      'syncDirectory /data',
      'syncDirectory /data/journal',
      ...CHECKPOINT,
      'sync /data/journal/000001.journal',
      'syncDirectory /data/journal',
      'sync /data/journal/000002.journal',
      'syncDirectory /data/journal',
    ],
  },
  {
    name: 'a start after a kill, with a segment that is longer than it counts',
    prepare: async (world) => {
      const store = await world.open()
      const log = createTestLog(store)
      appendTestBatch(log, 3000)
      await world.do(store.flush())
      appendTestBatch(log, 50)
      await world.do(store.flush())
      world.host.kill()
      const file = await world.do(world.disk.open(`/data/logs/a.1/${LOG_FILE}.log`, 'write'))
      await world.do(file.write([new Uint8Array(100)], 3061))
      world.host.kill()
      return () => world.opening()
    },
    steps: [
      'syncDirectory /data',
      'syncDirectory /data/journal',
      'sync /data/journal/000001.journal',
      'syncDirectory /data/logs/a.1',
      `truncate /data/logs/a.1/${LOG_FILE}.log`,
      ...CHECKPOINT,
    ],
  },
  {
    name: 'the first large append to a log',
    prepare: async (world) => {
      const store = await world.open()
      const log = createTestLog(store)
      await world.do(store.flush())
      await world.pass(100)
      return () => {
        appendTestBatch(log, 3000)
        return store.flush()
      }
    },
    steps: [
      'syncDirectory /data/logs',
      `sync /data/logs/a.1/${LOG_FILE}.log`,
      'syncDirectory /data/logs/a.1',
      'sync /data/journal/000001.journal',
    ],
  },
  {
    name: 'the next large append',
    prepare: async (world) => {
      const store = await world.open()
      const log = createTestLog(store)
      appendTestBatch(log, 3000)
      await world.do(store.flush())
      return () => {
        appendTestBatch(log, 3000)
        return store.flush()
      }
    },
    steps: [`sync /data/logs/a.1/${LOG_FILE}.log`, 'sync /data/journal/000001.journal'],
  },
  {
    name: 'a segment in place of what an earlier attempt left',
    prepare: async (world) => {
      const { disk } = world
      await world.do(disk.makeDirectory('/logs/a'))
      const left = await world.do(disk.open(`/logs/a/${LOG_FILE}.log`, 'create'))
      await world.do(left.write([new Uint8Array(9000)], 0))
      const writer = new SegmentWriter(disk, new FileCache(disk, 4), '/logs', new BulkWrites(new FakeClock()))
      await world.do(writer.ensureDirectory('/logs/a'))
      return () => writer.write('/logs/a', planSegmentWrites(undefined, [piece()], SMALL_LOG_CONFIG))
    },
    steps: [`truncate /logs/a/${LOG_FILE}.log`, `sync /logs/a/${LOG_FILE}.log`, 'syncDirectory /logs/a'],
  },
  {
    name: 'what a write left on a full disk, when it is taken back',
    prepare: async (world) => {
      const { disk } = world
      await world.do(disk.makeDirectory('/logs'))
      const writer = new SegmentWriter(disk, new FileCache(disk, 4), '/logs', new BulkWrites(new FakeClock()))
      const parts = planSegmentWrites(undefined, [piece()], SMALL_LOG_CONFIG)
      await world.do(writer.write('/logs/a', parts))
      return () => writer.truncateFailedWrite('/logs/a', parts)
    },
    steps: [`truncate /logs/a/${LOG_FILE}.log`],
  },
  {
    name: 'the indexes of a segment that takes no more',
    prepare: async (world) => {
      const { disk } = world
      await world.do(disk.makeDirectory('/a'))
      const indexes = new IndexStore(disk, new FileCache(disk, 4), world.env.log, STORE_DEFAULTS)
      const { bytes, memory } = piece()
      const batches = summarizeBatches(memory)
      const segment = { directory: '/a', base: asOffset(0), intervalBytes: 1, bytes }
      indexes.onWritten(segment, 0, batches)
      return async () => assert.ok(await indexes.seal(segment, { scan: false }))
    },
    steps: [
      `truncate /a/${LOG_FILE}.index`,
      `truncate /a/${LOG_FILE}.timeindex`,
      `sync /a/${LOG_FILE}.index`,
      `sync /a/${LOG_FILE}.timeindex`,
      'syncDirectory /a',
    ],
  },
  {
    name: 'a segment that is truncated',
    prepare: async (world) => {
      await closedSegment(world)
      const { disk, log } = world.env
      const indexes = new IndexStore(disk, new FileCache(disk, 4), log, STORE_DEFAULTS)
      return () => indexes.truncate('/data/logs/a.1', asOffset(0), 100)
    },
    steps: [...INDEX_TRIM, `truncate /data/logs/a.1/${LOG_FILE}.log`],
  },
  ...(['long', 'short'] as const).map((length) => ({
    name: `a start that finds a segment too ${length}`,
    prepare: async (world: StoreTestMachine) => {
      const file = await closedSegment(world)
      await world.do(file.truncate(length === 'long' ? 5000 : 2000))
      return () => world.opening()
    },
    steps: [
      'syncDirectory /data',
      'syncDirectory /data/journal',
      'sync /data/journal/000001.journal',
      ...INDEX_TRIM,
      ...(length === 'long' ? [`truncate /data/logs/a.1/${LOG_FILE}.log`] : []),
      ...CHECKPOINT,
    ],
  })),
  {
    name: 'a snapshot',
    prepare: async (world) => {
      const store = await world.open()
      const log = createTestLog(store)
      await world.do(store.flush())
      await world.pass(100)
      return () => log.snapshots.save(position(1, 0), Buffer.from('snapshot'))
    },
    steps: [
      'syncDirectory /data/logs',
      `sync /data/logs/a.1/${LOG_FILE}-1.snapshot.tmp`,
      `rename /data/logs/a.1/${LOG_FILE}-1.snapshot`,
      'syncDirectory /data/logs/a.1',
    ],
  },
  {
    name: 'a file in place of what a crash left of it',
    prepare: async (world) => {
      const { disk } = world
      const left = await world.do(disk.open('/x.tmp', 'create'))
      await world.do(left.write([new Uint8Array(100)], 0))
      return () => writeFileAtomically(disk, '', 'x', Buffer.from('short'))
    },
    steps: ['truncate /x.tmp', 'sync /x.tmp', 'rename /x', 'syncDirectory '],
  },
  {
    name: 'a segment that is repaired',
    prepare: async (world) => {
      const log = await shortenedLog(world)
      return () => repair(log)
    },
    steps: [
      'syncDirectory /data/logs',
      `sync /data/logs/a.1/${LOG_FILE}.1.swap`,
      'syncDirectory /data/logs/a.1',
      // The aborted-transaction index is discarded before the segment is replaced.
      'syncDirectory /data/logs/a.1',
      'sync /data/journal/000001.journal',
      `rename /data/logs/a.1/${LOG_FILE}.log`,
      'syncDirectory /data/logs/a.1',
    ],
  },
  {
    name: 'a start that finds a repaired segment not yet in its place',
    prepare: async (world) => {
      const log = await shortenedLog(world)
      world.disk.holds = ({ operation }) => operation === 'rename'
      assert.equal(await world.settles(repair(log)), false)
      world.host.kill()
      return () => world.opening()
    },
    steps: [
      'syncDirectory /data',
      'syncDirectory /data/journal',
      'sync /data/journal/000001.journal',
      `rename /data/logs/a.1/${LOG_FILE}.log`,
      'syncDirectory /data/logs/a.1',
      ...CHECKPOINT,
    ],
  },
  {
    name: 'a new disk that takes the place of a lost one',
    prepare: async (world) => {
      const store = await world.open()
      return () => store.replaceLostDirectory('lost+1.new', ['other+1.x'])
    },
    steps: [...whole('suspect.json'), ...whole('replaced.json'), ...whole('chronik.json')],
  },
  {
    name: 'a directory that is whole again',
    prepare: async (world) => {
      const store = await world.open({ idleWritebackMs: 100_000 })
      await world.do(store.replaceLostDirectory('lost+1.new', []))
      const log = createTestLog(store)
      await world.do(store.flush())
      await world.pass(100)
      appendTestBatch(log, 50)
      return () => store.trust()
    },
    steps: ['sync /data/journal/000001.journal', 'syncDirectory /data'],
  },
  {
    name: 'a damaged journal that is set aside',
    prepare: async (world) => {
      appendTestBatch(createTestLog(await world.open()), 50)
      await world.pass(100)
      world.host.kill()
      await world.do(world.disk.unlink('/data/checkpoint'))
      return () => world.opening({ onJournalDamage: () => undefined })
    },
    steps: [
      'syncDirectory /data',
      'syncDirectory /data/journal',
      ...whole('suspect.json'),
      'rename /data/damaged.1/journal',
      'rename /data/damaged.1/logs',
      'rename /data/damaged.1/checkpoint',
      'syncDirectory /data/damaged.1',
      'syncDirectory /data',
      ...CHECKPOINT,
      ...whole('suspect.json'),
      // The remaining steps are those of any store startup.
      'syncDirectory /data',
      'syncDirectory /data/journal',
      ...CHECKPOINT,
      'sync /data/journal/000001.journal',
      'syncDirectory /data/journal',
      'sync /data/journal/000002.journal',
      'syncDirectory /data/journal',
    ],
  },
  {
    name: 'a clean stop',
    prepare: async (world) => {
      const store = await world.open({ idleWritebackMs: 100_000 })
      appendTestBatch(createTestLog(store), 3000)
      await world.do(store.flush())
      return () => store.close()
    },
    steps: [
      `truncate /data/logs/a.1/${LOG_FILE}.index`,
      `truncate /data/logs/a.1/${LOG_FILE}.timeindex`,
      `sync /data/logs/a.1/${LOG_FILE}.index`,
      `sync /data/logs/a.1/${LOG_FILE}.timeindex`,
      'syncDirectory /data/logs/a.1',
      ...CHECKPOINT,
    ],
  },
]

function piece(): TailAppend {
  const data = testBatch({ baseOffset: 0, epoch: 1, payloadBytes: 3000 })
  return newTailAppend({ base: asOffset(0), end: asOffset(1), bytes: data.length, maxTimestampMs: 1000 }, data, 0)
}

/** The only segment file of a store that was closed. */
async function closedSegment(world: StoreTestMachine) {
  const store = await world.open()
  appendTestBatch(createTestLog(store), 3000)
  await world.do(store.close())
  world.host.kill()
  return world.do(world.disk.open(`/data/logs/a.1/${LOG_FILE}.log`, 'write'))
}

/** A log whose only segment lost its end. */
async function shortenedLog(world: StoreTestMachine): Promise<StoredLog> {
  const file = await closedSegment(world)
  await world.do(file.truncate(2000))
  world.host.kill()
  const log = existingLog(await world.open())
  assert.deepEqual(log.damage, { from: 0, to: 1 })
  return log
}

function repair(log: StoredLog): Promise<unknown> {
  const batch = testBatch({ baseOffset: 0, epoch: 1, payloadBytes: 3000, seed: 1000 })
  return log.repair(batch, summarizeBatches(batch))
}

for (const { name, prepare, steps } of SCENARIOS) {
  test(`${name}: each step is done and waited for`, async () => {
    const world = new StoreTestMachine()
    const begin = await prepare(world)
    const before = world.disk.steps.length
    await world.do(begin())
    assert.deepEqual(world.disk.steps.slice(before), steps)
    for (const [i, step] of steps.entries()) {
      const other = new StoreTestMachine()
      const beginOther = await prepare(other)
      let left = i
      other.disk.holds = (call) => isDurabilityStep(call) && left-- === 0
      assert.equal(await other.settles(beginOther()), false, `not waited for: ${step}`)
      assert.equal(other.disk.steps.at(-1), step, 'nothing is done before it has come to an end')
    }
  })
}

test('a partial file left by a crash does not leak into its replacement', async () => {
  const world = new StoreTestMachine()
  const { disk } = world
  const left = await world.do(disk.open('/x.tmp', 'create'))
  await world.do(left.write([new Uint8Array(100)], 0))
  await world.do(writeFileAtomically(disk, '', 'x', Buffer.from('short')))
  assert.equal(await world.bytesOf('/x'), 5)
})

test('a journal file is safe to use even if a killed process never fsynced its directory entry', async () => {
  const world = new StoreTestMachine()
  // Let the first call succeed, because the store's startup needs it.
  let times = 0
  world.disk.holds = ({ operation, path }) => operation === 'syncDirectory' && path === '/data/journal' && times++ > 0
  void world.opening()
  await world.pass(1000)
  assert.equal(world.disk.held, 1)
  world.host.kill()
  const store = await world.open()
  const bytes = appendTestBatch(createTestLog(store), 50)
  await world.do(store.flush())
  world.host.powerCut('lose')
  const again = existingLog(await world.open())
  assert.deepEqual(await world.read(again), Buffer.from(bytes))
})
