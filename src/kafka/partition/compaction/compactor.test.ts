// When a replica is compacted: the dirty ratio, its saved progress, and retaining tombstones that another replica needs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLocalLogStartOffset, asOffset, type Offset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { batchPositionsIn } from '#foundation/records/batch-header.ts'
import { isExpiryFillerAt } from '#foundation/records/filler.ts'
import { deleteHorizonAt } from '#foundation/records/filter.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { type SegmentRange, type StoredLog, StoreError } from '#log/storage/store.ts'
import { compactOnce, type CompactionResult } from './compaction.ts'
import { Compactor } from './compactor.ts'
import {
  append,
  COMPACTION_NOW,
  CompactionTestMachine,
  sealSegments,
  paddedRecordValue,
} from '../testing/compactable.ts'
import type { CleanerFiles } from '#log/storage/derived-state.ts'

const CONFIG = {
  'delete.retention.ms': 1000,
  'max.compaction.lag.ms': Number.MAX_SAFE_INTEGER,
  'min.cleanable.dirty.ratio': 0.5,
  'min.compaction.lag.ms': 0,
  'segment.bytes': 600,
}

interface Rig {
  readonly machine: CompactionTestMachine
  readonly log: StoredLog
  readonly replica: {
    highWatermark: Offset
    released: Offset
    tombstonesKeptFrom: Offset
    cleanerFiles: CleanerFiles
    copyBytesMax: number
  }
  readonly compactor: Compactor
  readonly clock: FakeClock
  run(changed?: Partial<typeof CONFIG>): Promise<CompactionResult | undefined>
}

async function rig(machine = new CompactionTestMachine()): Promise<Rig> {
  const log = await machine.open()
  const replica = {
    highWatermark: log.end.offset,
    cleanerFiles: log.cleanerFiles,
    txnIndex: log.txnIndex,
    released: asOffset(0),
    tombstonesKeptFrom: asOffset(1_000_000),
    get logStart() {
      return log.logStart
    },
    get localStart() {
      return asLocalLogStartOffset(Math.max(replica.released, log.localStart))
    },
    segments: () => log.segments(),
    roll: () => log.roll(),
    read: log.read.bind(log),
    copyBytesMax: Infinity,
    async rewriteSegments(range: SegmentRange) {
      const rewriter = (await log.rewriteSegments(range))!
      const writeCopy = rewriter.write.bind(rewriter)
      rewriter.write = (bytes): Promise<void> =>
        bytes.length > replica.copyBytesMax ? Promise.reject(new StoreError('storage-full', 'full')) : writeCopy(bytes)
      return rewriter
    },
  }
  const clock = new FakeClock({ nowMs: COMPACTION_NOW })
  const env = { clock, log: new FakeLogger() }
  const compactor = new Compactor(replica, env, {
    get cleanableEnd() {
      return replica.highWatermark
    },
    abortedIn: () => [],
    isRemembered: () => false,
    sequencesNeededFrom: () => undefined,
    onCompacted: () => {},
  })
  const run = (changed: Partial<typeof CONFIG> = {}) =>
    machine.do(compactor.run({ ...CONFIG, ...changed }, () => Promise.resolve()))
  return { machine, log, replica, compactor, clock, run }
}

async function write({ machine, log, replica }: Rig, count: number): Promise<void> {
  for (let i = 0; i < count; i++) append(log, [{ key: `k${i % 3}`, value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  replica.highWatermark = log.end.offset
}

/** Cuts the power once the checkpoint is written. */
async function restart({ machine }: Rig): Promise<Rig> {
  await machine.simulation.run({ untilMs: machine.simulation.nowMs + 1_000 })
  machine.host.powerCut('lose')
  return rig(machine)
}

test('a restart leaves a clean log alone until its tombstones are due, also after retention', async () => {
  let world = await rig()
  await write(world, 9)
  append(world.log, [{ key: 'gone', value: null }])
  await write(world, 9)
  await world.run()
  world = await restart(world)
  assert.equal(await world.run(), undefined)
  world.log.advanceLogStart(world.log.segments()[0]!.endOffset)
  await world.machine.settle()
  await world.run()
  world = await restart(world)
  assert.equal(await world.run(), undefined)
  world.clock.stall(CONFIG['delete.retention.ms'] + 1)
  await world.run()
  assert.equal(world.log.tombstonesRemovedBelow, 12)
})

test('a checkpoint does not count for segments that changed without it, as under an older version', async () => {
  const changes: ((world: Rig) => unknown)[] = [
    ({ log }) => log.truncate({ epoch: log.end.epoch, offset: log.segments()[0]!.endOffset }),
    ({ log }) => log.install({ logStart: asOffset(0), epochs: [...log.epochs.entries] }),
    ({ log, machine }) =>
      machine.do(compactOnce(log, { upTo: log.end.offset, now: 0, deleteRetentionMs: 0, segmentBytes: 1e6 })),
  ]
  for (const change of changes) {
    const world = await rig()
    await write(world, 12)
    await world.run()
    assert.ok(await world.log.cleanerFiles.loadCheckpoint())
    await change(world)
    await write(world, 12)
    const { machine, log } = await restart(world)
    assert.equal(await machine.do(log.cleanerFiles.loadCheckpoint()), undefined)
  }
})

test('a repair makes the log dirty, and ends a running pass', async () => {
  const world = await rig()
  await write(world, 12)
  const repair = () => world.log.txnIndex.discard()
  assert.equal((await world.machine.do(world.compactor.run(CONFIG, repair)))?.kind, 'interrupted')
  await world.run()
  await repair()
  assert.equal((await world.run())?.kind, 'compacted')
})

test('a disk without room for scratch files is compacted in several passes', async () => {
  const world = await rig()
  const { machine, log, replica, compactor } = world
  replica.cleanerFiles.openScratch = () => Promise.reject(new StoreError('storage-full', 'the disk is full'))
  for (let i = 0; i < 30; i++)
    append(
      log,
      Array.from({ length: 40 }, (_, j) => ({ key: `${i % 20} ${j}`, value: 'v' })),
    )
  await write(world, 0)
  const run = () => machine.do(compactor.run(CONFIG, () => Promise.resolve(), undefined, undefined, 20_000))
  assert.equal((await run())?.kind, 'interrupted')
  const kept: number[] = []
  for (let result = await run(); result?.kind === 'compacted'; result = await run()) kept.push(result.kept)
  assert.deepEqual([kept.length > 1, kept.at(-1)], [true, 801])
})

/** The first segment has the key `gone`, and a live record that does not fit into the free space. */
async function rigWithFullDisk(): Promise<Rig> {
  const world = await rig()
  append(world.log, [
    { key: 'gone', value: 'old' },
    { key: 'cold', value: 'x'.repeat(2_000) },
  ])
  await world.machine.settle()
  append(world.log, [{ key: 'gone', value: null, timestampMs: 1 }])
  world.replica.copyBytesMax = 1_500
  return world
}

async function bytesOf({ machine, log }: Rig): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  for (let from = asOffset(0); from < log.end.offset;) {
    const read = await machine.do((async () => log.read({ from, below: log.end.offset, maxBytes: 1e6 }))())
    chunks.push(Buffer.concat(read.chunks))
    from = read.next
  }
  return Buffer.concat(chunks)
}

async function keysOf(world: Rig): Promise<string[]> {
  return Array.from(dataRecordsIn(await bytesOf(world)), ({ key }) => Buffer.from(key!).toString())
}

/** How many batches have a delete horizon. */
async function horizonsOf(world: Rig): Promise<number> {
  const bytes = await bytesOf(world)
  return [...batchPositionsIn(bytes)].filter((at) => deleteHorizonAt(bytes, at) !== undefined).length
}

test('a segment that does not fit on the disk is skipped, and its tombstones neither go nor age', async () => {
  const world = await rigWithFullDisk()
  await write(world, 30)
  // The first pass tries to merge all segments.
  for (let i = 0; i < 3; i++) {
    assert.equal((await world.run({ 'segment.bytes': 1e6 }))?.kind, 'interrupted')
    world.clock.stall(2 * CONFIG['delete.retention.ms'])
  }
  const rest = ['k0', 'k1', 'k2', 'last', 'active']
  assert.deepEqual(await keysOf(world), ['gone', 'cold', 'gone', ...rest])
  world.replica.copyBytesMax = Infinity
  assert.equal((await world.run())?.kind, 'compacted')
  assert.deepEqual(await keysOf(world), ['cold', 'gone', ...rest])
  await write(world, 1)
  assert.equal(await world.run({ 'min.cleanable.dirty.ratio': 1 }), undefined, 'the dirty ratio applies again')
})

test('passes without scratch files get past a skipped segment, and return to it', async () => {
  const world = await rigWithFullDisk()
  const { machine, log, replica, compactor } = world
  replica.cleanerFiles.openScratch = () => Promise.reject(new StoreError('storage-full', 'the disk is full'))
  for (let i = 0; i < 30; i++) {
    append(
      log,
      Array.from({ length: 40 }, (_, j) => ({ key: `${i % 20} ${j}`, value: 'v' })),
    )
  }
  await write(world, 0)
  const run = () => machine.do(compactor.run(CONFIG, () => Promise.resolve(), undefined, undefined, 20_000))
  for (let i = 0; i < 8; i++) await run()
  assert.equal((await keysOf(world)).length, 805)
  assert.equal(await horizonsOf(world), 0, 'a tombstone does not age while its deleted value can be read')
  replica.copyBytesMax = Infinity
  for (let i = 0; i < 12; i++) await run()
  assert.equal((await keysOf(world))[0], 'cold')
})

test('a log rests after a pass that could free nothing', async () => {
  const world = await rigWithFullDisk()
  await write(world, 0)
  const readsLog = async (): Promise<boolean> => {
    const result = await world.machine.do(world.compactor.run(CONFIG, async () => world.clock.stall(60_000)))
    assert.ok(result?.kind === 'interrupted')
    return result.io.readBytes > 0
  }
  assert.deepEqual([await readsLog(), await readsLog(), await readsLog()], [true, true, false])
  world.clock.stall(600_000)
  assert.ok(await readsLog())
})

test('a full disk makes the active segment due, at any dirty ratio', async () => {
  const world = await rig()
  await write(world, 3)
  await world.run()
  append(
    world.log,
    ['x'.repeat(2 ** 20), 'new'].map((value) => ({ key: 'hot', value })),
  )
  await world.machine.settle()
  world.replica.highWatermark = world.log.end.offset
  assert.equal(await world.run({ 'min.cleanable.dirty.ratio': 1 }), undefined)
  world.compactor.onDiskFull()
  await world.machine.settle()
  await world.run({ 'min.cleanable.dirty.ratio': 1 })
  assert.deepEqual((await keysOf(world)).slice(-2), ['active', 'hot'])
})

test('nothing is replaced once compaction is no longer wanted', async () => {
  const world = await rig()
  await write(world, 30)
  const before = world.log.segments()
  let isWanted = true
  const pause = async (): Promise<void> => void (isWanted = false)
  const result = await world.machine.do(world.compactor.run(CONFIG, pause, () => isWanted))
  assert.equal(result?.kind, 'interrupted')
  assert.deepEqual(world.log.segments(), before)
})

test('records that a table still needs are neither removed nor used to supersede others', async () => {
  const world = await rig()
  await write(world, 30)
  const [first, second] = world.log.segments()
  const run = (end: number) =>
    world.machine.do(
      world.compactor.run(
        CONFIG,
        () => Promise.resolve(),
        undefined,
        (due) => asOffset(Math.min(due, end)),
      ),
    )
  assert.equal(await run(0), undefined)
  const result = await run(second!.endOffset - 1)
  assert.deepEqual(result?.kind === 'compacted' && [result.cleanedTo, result.kept], [
    first!.endOffset,
    Math.min(3, first!.endOffset),
  ])
  assert.deepEqual(world.log.segments()[1], second)
})

test('compaction waits until enough of the sealed, committed segments is dirty', async () => {
  const world = await rig()
  await write(world, 20)
  const { replica } = world
  replica.highWatermark = asOffset(0)
  assert.equal(await world.run(), undefined)
  replica.highWatermark = world.log.end.offset
  assert.equal((await world.run())?.kind, 'compacted')
  assert.equal(await world.run({ 'min.cleanable.dirty.ratio': 0 }), undefined)
  await write(world, 20)
  assert.equal((await world.run())?.kind, 'compacted')
})

test('a dirty ratio below one half is not enough', async () => {
  const world = await rig()
  // Use distinct keys, so that compaction removes nothing.
  for (let i = 0; i < 40; i++) append(world.log, [{ key: `unique ${i}`, value: paddedRecordValue(i) }])
  await sealSegments(world.machine, world.log)
  world.replica.highWatermark = world.log.end.offset
  assert.equal((await world.run())?.kind, 'compacted')
  await write(world, 3)
  assert.equal(await world.run(), undefined)
})

test('a log that was truncated below the compacted range counts as dirty', async () => {
  const world = await rig()
  await write(world, 20)
  assert.equal((await world.run())?.kind, 'compacted')
  world.compactor.onTruncated(world.log.end.offset)
  assert.equal(await world.run(), undefined)
  world.compactor.onTruncated(asOffset(3))
  assert.equal((await world.run())?.kind, 'compacted')
})

test('segments are not replaced if the log is truncated during compaction', async () => {
  const world = await rig()
  await write(world, 20)
  const { machine, compactor } = world
  let reads = 0
  const running = compactor.run(CONFIG, async () => {
    if (++reads === 1) compactor.onTruncated(asOffset(0))
  })
  assert.equal((await machine.do(running))?.kind, 'interrupted')
})

/** Runs the pass that gives the tombstones a delete horizon, and another one after that horizon. */
async function compactPastHorizon(world: Rig): Promise<void> {
  assert.equal((await world.run())?.kind, 'compacted')
  world.clock.stall(CONFIG['delete.retention.ms'] + 1)
  await write(world, 6)
  assert.equal((await world.run({ 'min.cleanable.dirty.ratio': 0 }))?.kind, 'compacted')
}

test('tombstones that another replica needs stay', async () => {
  for (const keptFrom of [0, 1, 2]) {
    const world = await rig()
    world.replica.tombstonesKeptFrom = asOffset(keptFrom)
    append(world.log, [{ key: 'k0', value: null, timestampMs: 1 }])
    append(world.log, [{ key: 'gone', value: null, timestampMs: 1 }])
    await write(world, 6)
    await compactPastHorizon(world)
    assert.equal(world.log.tombstonesRemovedBelow, keptFrom < 2 ? 0 : 2)
  }
})

test('tombstones stay while tiered storage may hold the values that they delete', async () => {
  for (const released of [0, 1]) {
    const world = await rig()
    append(world.log, [{ key: 'gone', value: paddedRecordValue(1), timestampMs: 1 }])
    append(world.log, [{ key: 'gone', value: null, timestampMs: 1 }])
    await write(world, 6)
    world.replica.released = asOffset(released)
    await compactPastHorizon(world)
    assert.equal(world.log.tombstonesRemovedBelow, released === 0 ? 2 : 0)
  }
})

test('recent records are not compacted, and exceeding the maximum compaction lag triggers compaction', async () => {
  const world = await rig()
  for (let i = 0; i < 40; i++) {
    append(world.log, [{ key: `unique ${i}`, value: paddedRecordValue(i), timestampMs: COMPACTION_NOW - 500 }])
  }
  await sealSegments(world.machine, world.log)
  world.replica.highWatermark = world.log.end.offset
  assert.equal(await world.run({ 'min.compaction.lag.ms': 501 }), undefined)
  assert.equal((await world.run({ 'min.compaction.lag.ms': 499 }))?.kind, 'compacted')
  append(world.log, [{ key: 'one', value: paddedRecordValue(1), timestampMs: COMPACTION_NOW - 100 }])
  await sealSegments(world.machine, world.log)
  world.replica.highWatermark = world.log.end.offset
  assert.equal(await world.run(), undefined)
  assert.equal(await world.run({ 'max.compaction.lag.ms': 1_000 }), undefined)
  assert.equal((await world.run({ 'max.compaction.lag.ms': 50 }))?.kind, 'compacted')
})

test('a tombstone of any age is removed delete.retention.ms after the first compaction that saw it', async () => {
  const world = await rig()
  const { machine, log, clock } = world
  append(log, [
    { key: 'gone', value: null, timestampMs: 1 },
    { key: 'kept', value: 'text', timestampMs: 70_000 },
  ])
  await write(world, 9)
  const left = async (): Promise<[key: string, timestampMs: number][]> => {
    const read = await machine.do((async () => log.read({ from: asOffset(0), below: asOffset(2), maxBytes: 1 }))())
    return read.chunks.flatMap((chunk) =>
      [...dataRecordsIn(chunk)].map(({ key, timestampMs }): [string, number] => [
        Buffer.from(key ?? []).toString(),
        timestampMs,
      ]),
    )
  }
  const both = [
    ['gone', 1],
    ['kept', 70_000],
  ]
  assert.equal((await world.run())?.kind, 'compacted')
  assert.deepEqual(await left(), both)
  clock.stall(CONFIG['delete.retention.ms'])
  assert.equal(await world.run(), undefined)
  clock.stall(1)
  assert.equal((await world.run())?.kind, 'compacted')
  assert.deepEqual(await left(), [['kept', 70_000]])
  clock.stall(100 * 60_000)
  assert.equal(await world.run(), undefined)
})

test('a tombstone at the log end stays until a record follows it, and does not keep an idle log due', async () => {
  const world = await rig()
  const { machine, log, replica, clock } = world
  await write(world, 6)
  append(log, [
    { key: 'k0', value: null },
    { key: 'k1', value: null },
  ])
  const end = (replica.highWatermark = log.end.offset)
  await sealSegments(machine, log)
  await world.run()
  clock.stall(2 * CONFIG['delete.retention.ms'])
  assert.equal((await world.run())?.kind, 'compacted')
  assert.equal(log.tombstonesRemovedBelow, end - 1)
  clock.stall(3_600_000)
  assert.equal(await world.run(), undefined)
  for (let i = 0; i < 20; i++) append(log, [{ key: 'k2', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  replica.highWatermark = log.end.offset
  await world.run()
  assert.equal(log.tombstonesRemovedBelow, end)
})

test('an expiry filler outlasts later passes', async () => {
  const world = await rig()
  const { machine, log } = world
  append(log, [{ key: 'k0', value: 'v' }], { producer: { producerId: 1, producerEpoch: 0, baseSequence: 0 } })
  for (let pass = 0; pass < 3; pass++) {
    await write(world, 3)
    await world.run({ 'min.cleanable.dirty.ratio': 0, 'segment.bytes': 1e6 })
    const read = await machine.do((async () => log.read({ from: asOffset(0), below: log.end.offset, maxBytes: 1e6 }))())
    assert.ok(isExpiryFillerAt(read.chunks[0]!, 0))
  }
})
