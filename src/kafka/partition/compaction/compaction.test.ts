// Compaction on a real store. The newest record of each key stays at its offset, across restarts and power cuts, and a value that a
// tombstone deleted never reappears.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { deleteHorizonAt } from '#foundation/records/filter.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { type StoredLog, StoreError, type StoreErrorCode } from '#log/storage/store.ts'
import type { CompactionOptions } from './pass.ts'
import {
  append,
  appendMarker,
  COMPACTION_NOW,
  CompactionTestMachine,
  sealSegments,
  paddedRecordValue,
} from '../testing/compactable.ts'
import { compactOnce, groupSegments, type CompactionResult } from './compaction.ts'
import type { CleanerScratchFile } from '#log/storage/derived-state.ts'

const NOW = COMPACTION_NOW

interface Found {
  readonly offset: number
  readonly key: string
  readonly value: string | null
}

/** Returns all records, and checks that the batches cover every offset. */
async function contents(machine: CompactionTestMachine, log: StoredLog): Promise<Found[]> {
  const found: Found[] = []
  let next: number = log.logStart
  for (let from = log.logStart; from < log.end.offset;) {
    const read = await machine.do((async () => log.read({ from, below: log.end.offset, maxBytes: 1 }))())
    for (const chunk of read.chunks) {
      for (const at of header.batchPositionsIn(chunk)) {
        assert.ok(header.baseOffsetAt(chunk, at) <= next)
        next = header.nextOffsetAt(chunk, at)
        for (const { offset, key, value } of recordsOf(chunk, at)) {
          if (offset < log.logStart) continue
          const text = value === null ? null : Buffer.from(value).toString()
          found.push({ offset, key: Buffer.from(key ?? []).toString(), value: text })
        }
      }
    }
    from = read.next
  }
  assert.equal(next, log.end.offset)
  return found
}

const latest = (found: readonly Found[]): Map<string, string> => {
  const map = new Map<string, string>()
  for (const { key, value } of found) {
    if (value === null) map.delete(key)
    else map.set(key, value)
  }
  return map
}

function compact(
  machine: CompactionTestMachine,
  log: StoredLog,
  options: Partial<CompactionOptions> = {},
): Promise<CompactionResult> {
  return machine.do(
    compactOnce(log, { upTo: log.end.offset, now: NOW, deleteRetentionMs: 1000, segmentBytes: 600, ...options }),
  )
}

test('the newest record of each key stays at its offset', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 20; i++) append(log, [{ key: `k${i % 3}`, value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const before = await contents(machine, log)
  const result = await compact(machine, log)
  assert.ok(result.kind === 'compacted')
  assert.equal(result.cleanedTo, result.sealedTo)
  assert.ok(result.bytesAfter < result.bytesBefore / 2)
  const after = await contents(machine, log)
  assert.deepEqual(
    after.map(({ offset }) => offset),
    [17, 18, 19, 20, 21],
  )
  assert.deepEqual(latest(after), latest(before))
  const again = await compact(machine, log)
  assert.ok(again.kind === 'compacted' && again.records === again.kept)
  machine.host.powerCut('lose')
  assert.deepEqual(await contents(machine, await machine.open()), after)
})

test('an idle log and uncommitted records are left alone', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  assert.deepEqual(await compact(machine, log), { kind: 'nothing' })
  for (let i = 0; i < 12; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const sealed = log.segments().slice(0, -1)
  const upTo = asOffset(sealed[1]!.endOffset + 1)
  const result = await compact(machine, log, { upTo })
  assert.ok(result.kind === 'compacted')
  assert.equal(result.sealedTo, sealed[1]!.endOffset)
  const after = await contents(machine, log)
  const kept = after.filter(({ key }) => key === 'k').map(({ offset }) => offset)
  assert.deepEqual(kept, [...Array(12).keys()].slice(sealed[1]!.endOffset - 1))
})

test('a tombstone deletes older values, stays for delete.retention.ms, and its removal is journaled', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  append(log, [{ key: 'old', value: paddedRecordValue(1) }])
  append(log, [{ key: 'young', value: paddedRecordValue(2) }])
  append(log, [{ key: 'bound', value: paddedRecordValue(3) }])
  for (const key of ['old', 'young', 'bound']) append(log, [{ key, value: null, timestampMs: 5 }])
  await sealSegments(machine, log)
  const tombstonesAfter = async (options: Partial<CompactionOptions>): Promise<string[]> => {
    await compact(machine, log, options)
    return (await contents(machine, log)).filter(({ value }) => value === null).map(({ key }) => key)
  }
  for (const now of [NOW, NOW + 1000]) assert.deepEqual(await tombstonesAfter({ now }), ['old', 'young', 'bound'])
  assert.deepEqual(await tombstonesAfter({ now: NOW + 1001, tombstonesUpTo: asOffset(5) }), ['bound'])
  assert.equal(log.tombstonesRemovedBelow, 5)
  assert.deepEqual(await tombstonesAfter({ now: NOW + 1001 }), [])
  assert.equal(log.tombstonesRemovedBelow, 6)
  machine.host.powerCut('lose')
  const again = await machine.open()
  assert.equal(again.tombstonesRemovedBelow, 6)
  assert.deepEqual([...latest(await contents(machine, again)).keys()], ['last', 'active'])
})

test('the last batches of a producer keep their sequences', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  const producer = (baseSequence: number) => ({ producerId: 4, producerEpoch: 0, baseSequence })
  for (let i = 0; i < 7; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }], { producer: producer(i) })
  append(log, [{ key: 'u', value: paddedRecordValue(2) }])
  append(log, [{ key: null, value: paddedRecordValue(3) }])
  append(log, [{ key: 't', value: paddedRecordValue(4) }])
  append(log, [{ key: 'k', value: paddedRecordValue(5) }])
  await sealSegments(machine, log)
  await compact(machine, log)
  const offsets = (await contents(machine, log)).map(({ offset }) => offset)
  assert.deepEqual(offsets, [7, 9, 10, 11, 12])
  const chunks: Uint8Array[] = []
  for (let from = asOffset(0); from < 7;) {
    const request = { from, below: asOffset(7), maxBytes: 1e6 }
    const read = await machine.do((async () => log.read(request))())
    chunks.push(...read.chunks)
    from = read.next
  }
  const bytes = Buffer.concat(chunks)
  const batches = [...header.batchPositionsIn(bytes)].map((at) => [
    header.baseOffsetAt(bytes, at),
    header.producerIdAt(bytes, at),
    header.lastSequenceAt(bytes, at),
    header.recordCountAt(bytes, at),
  ])
  assert.deepEqual(batches, [[0, -1, -1, 0], ...[2, 3, 4, 5, 6].map((sequence) => [sequence, 4, sequence, 0])])
})

test('a filler stays within one epoch, and a single one covers everything below the log start', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  append(
    log,
    Array.from({ length: 4 }, (_, i) => ({ key: 'k', value: paddedRecordValue(i) })),
  )
  for (let i = 4; i < 6; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  log.startEpoch(asLeaderEpoch(2))
  for (let i = 6; i < 9; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  log.advanceLogStart(asOffset(2))
  await machine.settle()
  const result = await compact(machine, log, { segmentBytes: 10_000 })
  assert.equal(result.kind, 'compacted')
  const read = await machine.do((async () => log.read({ from: asOffset(2), below: asOffset(9), maxBytes: 1e6 }))())
  const bytes = Buffer.concat(read.chunks)
  const batches = [...header.batchPositionsIn(bytes)].map((at) => [
    header.baseOffsetAt(bytes, at),
    header.lastOffsetAt(bytes, at),
    header.leaderEpochAt(bytes, at),
    header.recordCountAt(bytes, at),
  ])
  assert.deepEqual(batches, [
    [2, 5, 1, 0],
    [6, 7, 2, 0],
    [8, 8, 2, 1],
  ])
})

test('with little memory and disk space, compaction takes more passes and gives the same result', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 60; i++) {
    append(log, [{ key: `k${i % 7}`, value: i % 9 === 0 ? null : paddedRecordValue(i), timestampMs: 1 }])
  }
  await sealSegments(machine, log)
  const wanted = latest(await contents(machine, log))
  let dirtyFrom: Offset | undefined
  let calls = 0
  for (;;) {
    const result = await compact(machine, log, {
      now: NOW + 1001 * calls,
      memoryBytesMax: 100,
      isDiskShort: true,
      ...(dirtyFrom === undefined ? {} : { dirtyFrom }),
    })
    assert.ok(result.kind === 'compacted')
    calls++
    assert.deepEqual(latest(await contents(machine, log)), wanted)
    if (result.cleanedTo === result.sealedTo) break
    assert.ok(result.cleanedTo > (dirtyFrom ?? 0))
    dirtyFrom = result.cleanedTo
  }
  assert.ok(calls > 3)
  const after = await contents(machine, log)
  assert.equal(after.filter(({ value: text }) => text !== null).length, wanted.size)
})

test('an interrupted compaction does no harm', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 30; i++) append(log, [{ key: `k${i % 5}`, value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const wanted = latest(await contents(machine, log))
  let calls = 0
  const stopped = await compact(machine, log, { isCurrent: () => ++calls < 3 })
  assert.equal(stopped.kind, 'interrupted')
  assert.deepEqual(latest(await contents(machine, log)), wanted)
  let pauses = 0
  const ending = compact(machine, log, {
    pause: () => (++pauses < 4 ? Promise.resolve() : Promise.reject(new Error('the end'))),
  })
  await assert.rejects(ending, /the end/)
  const advanced = compactOnce(log, {
    upTo: log.end.offset,
    now: NOW,
    deleteRetentionMs: 0,
    segmentBytes: 600,
    pause: async () => {
      if (log.logStart === 0) log.advanceLogStart(asOffset(25))
    },
  })
  assert.equal((await machine.do(advanced)).kind, 'interrupted')
  assert.ok(!machine.host.files.files().some(({ path }) => path.endsWith('.swap')))
})

test('a power cut at any step leaves each key its newest value, and no other', async () => {
  let through = false
  const stride = process.env['EXHAUSTIVE_TESTS'] === undefined ? 29 : 11
  for (let step = 0; !through; step += stride) {
    const machine = new CompactionTestMachine(step)
    const log = await machine.open()
    for (let i = 0; i < 24; i++) {
      const tombstone = i % 6 === 5
      append(log, [{ key: `k${i % 6}`, value: tombstone ? null : paddedRecordValue(i), timestampMs: 1 }])
      append(log, [{ key: `gone${i % 4}`, value: i < 16 ? paddedRecordValue(i) : null, timestampMs: 1 }])
    }
    await sealSegments(machine, log)
    const wanted = latest(await contents(machine, log))
    let taken = 0
    machine.host.onDiskStep = () => {
      if (taken++ === step) machine.host.powerCut('mix')
    }
    const options = { upTo: log.end.offset, now: NOW, deleteRetentionMs: 1, segmentBytes: 2000, memoryBytesMax: 400 }
    // The first pass gives the tombstones a delete horizon, and the second removes them.
    void compactOnce(log, options)
      .then(() => compactOnce(log, { ...options, now: NOW + 2 }))
      .then(() => (through = true))
    await machine.simulation.run({
      until: () => through || !machine.host.alive,
      untilMs: machine.simulation.nowMs + 5000,
    })
    machine.host.onDiskStep = undefined
    machine.host.powerCut('mix')
    const again = await machine.open()
    assert.ok(!machine.host.files.files().some(({ path }) => path.endsWith('.swap')))
    assert.deepEqual(latest(await contents(machine, again)), wanted, `step ${step}`)
    assert.equal((await compact(machine, again, { now: NOW + 2, deleteRetentionMs: 1 })).kind, 'compacted')
    assert.deepEqual(latest(await contents(machine, again)), wanted)
  }
})

test('any history compacts to its latest values', async () => {
  const entry = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'd'),
    value: fc.option(fc.string({ maxLength: 120 }), { nil: null }),
    timestampMs: fc.constantFrom(0, NOW - 500, NOW),
  })
  await fc.assert(
    fc.property(
      fc.array(fc.array(entry, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 25 }),
      fc.constantFrom('none' as const, 'lz4' as const),
      fc.constantFrom(1, 1e6),
      fc.nat(60),
      async (batches, codec, memoryBytesMax, cleanTo) => {
        const machine = new CompactionTestMachine()
        const log = await machine.open()
        for (const entries of batches) append(log, entries, { codec })
        await sealSegments(machine, log)
        const before = await contents(machine, log)
        // Even a false belief in what is clean must lose no value, and revive none.
        await compact(machine, log, { memoryBytesMax, dirtyFrom: asOffset(cleanTo) })
        assert.deepEqual(latest(await contents(machine, log)), latest(before))
        await compact(machine, log, { memoryBytesMax })
        const after = await contents(machine, log)
        assert.deepEqual(latest(after), latest(before))
        const keys = after.map(({ key }) => key)
        assert.equal(new Set(keys).size, keys.length)
        for (const one of after) assert.ok(before.some(({ offset }) => offset === one.offset))
        machine.host.kill()
      },
    ),
    { numRuns: 30 },
  )
})

test('a tombstone takes its older values with it, although they were believed to be clean', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  append(log, [{ key: 'gone', value: 'old' }])
  append(log, [{ key: 'gone', value: null, timestampMs: 1 }])
  await sealSegments(machine, log)
  await compact(machine, log, { dirtyFrom: asOffset(2) })
  assert.deepEqual((await contents(machine, log))[0], { offset: 0, key: 'gone', value: 'old' })
  await compact(machine, log, { dirtyFrom: asOffset(2), now: NOW + 1001 })
  assert.deepEqual(
    (await contents(machine, log)).map(({ key }) => key),
    ['last', 'active'],
  )
})

test('one pass reads a log twice however many keys it has, and writes only the segments that change', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 30; i++)
    append(
      log,
      Array.from({ length: 40 }, (_, j) => ({ key: `${i} ${j}`, value: 'v' })),
    )
  await sealSegments(machine, log)
  const first = await compact(machine, log, { memoryBytesMax: 4_000 })
  assert.ok(first.kind === 'compacted' && first.io.writtenBytes > 0)
  assert.deepEqual([first.cleanedTo, first.io.readBytes], [first.sealedTo, 2 * first.bytesBefore])
  append(log, [{ key: '7 7', value: 'x'.repeat(700) }])
  append(log, [{ key: 'newest', value: 'v' }])
  await machine.settle()
  const second = await compact(machine, log, { memoryBytesMax: 4_000, dirtyFrom: first.cleanedTo })
  assert.ok(second.kind === 'compacted')
  assert.deepEqual([second.records - second.kept, second.io.writtenBytes], [1, log.segments()[7]!.bytes])
})

test('a corrupt scratch file ends the pass before it removes anything', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 30; i++) append(log, [{ key: `k${i % 15}`, value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const before = await contents(machine, log)
  const { cleanerFiles } = log
  const openScratch = async (): Promise<CleanerScratchFile> => {
    const file = await cleanerFiles.openScratch()
    return { ...file, read: (into, at) => file.read(into, at).then(() => void (into[into.length - 4]! ^= 1)) }
  }
  Object.defineProperty(log, 'cleanerFiles', { value: { ...cleanerFiles, openScratch } })
  const result = await compact(machine, log, { memoryBytesMax: 1 })
  assert.match(result.kind === 'interrupted' ? result.why : '', /scratch file/)
  assert.deepEqual(await contents(machine, log), before)
  assert.ok(!machine.host.files.files().some(({ path }) => path.endsWith('.swap')))
})

test('a tombstone stays under the largest delete.retention.ms', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  append(log, [{ key: 'gone', value: null }])
  await sealSegments(machine, log)
  for (const now of [NOW, NOW + 1]) await compact(machine, log, { now, deleteRetentionMs: 2 ** 63 })
  assert.deepEqual((await contents(machine, log))[0], { offset: 0, key: 'gone', value: null })
})

test('a pass goes on if retention deletes segments that it has scanned but not rewritten', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 12; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const [first, second] = log.segments()
  const rewriteSegments = log.rewriteSegments.bind(log)
  log.rewriteSegments = async (range) => {
    const rewriter = (await rewriteSegments(range))!
    const abandon = rewriter.abandon.bind(rewriter)
    if (range.to === first!.endOffset)
      rewriter.abandon = () => abandon().then(() => log.advanceLogStart(second!.endOffset))
    return rewriter
  }
  assert.equal((await compact(machine, log)).kind, 'compacted')
  assert.equal(log.logStart, second!.endOffset)
  assert.deepEqual(
    (await contents(machine, log)).map(({ offset }) => offset),
    [11, 12, 13],
  )
})

/** Makes every rewrite of the log's first segment fail. */
function failFirstSegment(log: StoredLog, code: StoreErrorCode): void {
  const rewriteSegments = log.rewriteSegments.bind(log)
  log.rewriteSegments = (range) =>
    range.from === 0 ? Promise.reject(new StoreError(code, code)) : rewriteSegments(range)
}

test('only a full disk makes a pass skip a segment, and any other failure ends it', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  for (let i = 0; i < 6; i++) append(log, [{ key: 'k', value: paddedRecordValue(i) }])
  await sealSegments(machine, log)
  const before = log.segments()
  failFirstSegment(log, 'corrupt')
  const result = await compact(machine, log)
  assert.deepEqual(result.kind === 'interrupted' && [result.why, result.skipped], ['corrupt', undefined])
  assert.deepEqual(log.segments(), before)
})

test('an abort marker gets no delete horizon while its records are in a skipped segment', async () => {
  const machine = new CompactionTestMachine()
  const log = await machine.open()
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  append(log, [{ key: 'aborted', value: 'x'.repeat(700) }], { producer, transactional: true })
  await machine.settle()
  appendMarker(log, 1, false)
  appendMarker(log, 2, true)
  await sealSegments(machine, log)
  failFirstSegment(log, 'storage-full')
  const aborted = [{ producerId: 1, firstOffset: asOffset(0), lastOffset: asOffset(1) }]
  const transactions = { abortedIn: () => aborted, isRemembered: () => false }
  assert.equal((await compact(machine, log, { transactions })).kind, 'interrupted')
  const read = await machine.do((async () => log.read({ from: asOffset(1), below: asOffset(2), maxBytes: 1 }))())
  assert.ok(header.isControlAt(read.chunks[0]!, 0))
  assert.equal(deleteHorizonAt(read.chunks[0]!, 0), undefined)
})

test('adjacent segments are merged as long as they fit in one', () => {
  const segment = (base: number, end: number, bytes: number) => ({
    baseOffset: asOffset(base),
    endOffset: asOffset(end),
    bytes,
    maxTimestampMs: 0,
  })
  const sizes = (...bytes: number[]) =>
    groupSegments(
      bytes.map((one, i) => segment(i, i + 1, one)),
      1e9,
    ).map(({ length }) => length)
  assert.deepEqual(sizes(9e6, 2e6, 1e3, 10), [1, 1, 2])
  assert.deepEqual(sizes(9e6, 5e6, 4e6), [3])
  const far = 0x8000_0100
  const segments = [
    segment(0, 10, 60),
    segment(10, 20, 40),
    segment(20, 30, 1),
    segment(30, far, 1),
    segment(far, far + 5, 200),
  ]
  assert.deepEqual(
    groupSegments(segments, 100).map((group) => group.map(({ baseOffset }) => baseOffset)),
    [[0, 10], [20], [30], [far]].map((group) => group.map((base) => asOffset(base))),
  )
})
