// Reads from the bucket return exactly what the log had, for any sizes and any store behavior.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { StoreError } from '#log/storage/store.ts'
import { contentOf, TierReadHarness } from '../testing/read-harness.ts'
import type { TestBatchSpec } from '../testing/tiered-log.ts'

const END = asOffset(Number.MAX_SAFE_INTEGER)

const plan = (given: Partial<TestBatchSpec> = {}): TestBatchSpec => ({
  records: 3,
  valueBytes: 300,
  timestampMs: 1000,
  ...given,
})

/** `count` segments of ten batches, each of about 1 KiB. */
function filled(count: number, options: ConstructorParameters<typeof TierReadHarness>[0] = {}) {
  const world = new TierReadHarness(options)
  for (let i = 0; i < count; i++) {
    for (let j = 0; j < 10; j++) world.log.append(plan({ timestampMs: 1000 + i * 10 + j }))
    world.log.copy()
  }
  return world
}

async function readAll(world: TierReadHarness, maxBytes: number, older = world.older) {
  const parts: Buffer[] = []
  for (let from = asOffset(0); from < world.log.state!.end.offset;) {
    const read = await world.do(Promise.resolve(older.read({ from, below: END, maxBytes })))
    assert.ok(read.next > from)
    parts.push(Buffer.from(contentOf(read)))
    read.release?.()
    from = read.next
  }
  return Buffer.concat(parts)
}

const everything = (world: TierReadHarness): Buffer => Buffer.concat(world.log.batches.map(({ content }) => content))

test("a read at any offset returns the log's complete batches, starting with the one that contains it", async () => {
  const batch = fc.record({
    records: fc.integer({ min: 1, max: 5 }),
    valueBytes: fc.oneof(fc.integer({ min: 0, max: 500 }), fc.integer({ min: 0, max: 30_000 })),
    timestampMs: fc.integer({ min: 0, max: 50 }),
    elected: fc.boolean(),
  })
  const segments = fc.array(fc.array(batch, { minLength: 1, maxLength: 30 }), { minLength: 1, maxLength: 5 })
  const reads = fc.array(
    fc.record({
      at: fc.double({ min: 0, max: 0.999, noNaN: true }),
      below: fc.double({ min: 0, max: 1.5, noNaN: true }),
      maxBytes: fc.oneof(fc.integer({ min: 0, max: 2000 }), fc.integer({ min: 0, max: 200_000 })),
    }),
    { minLength: 1, maxLength: 12 },
  )
  const run = async (
    seed: number,
    partBytes: number,
    given: TestBatchSpec[][],
    asked: { at: number; below: number; maxBytes: number }[],
  ) => {
    const world = new TierReadHarness({ seed, partBytes })
    const { log } = world
    for (const plans of given) {
      for (const each of plans) log.append(each)
      log.copy()
    }
    for (const { at, below, maxBytes } of asked) {
      const from = asOffset(Math.floor(at * log.end))
      const border = asOffset(Math.max(from + 1, Math.floor(below * log.end)))
      const read = await world.do(Promise.resolve(world.older.read({ from, below: border, maxBytes })))
      const first = log.batches.findIndex(({ lastOffset }) => lastOffset >= from)
      const last = log.batches.findIndex(({ lastOffset }) => lastOffset === read.next - 1)
      assert.ok(last >= first, 'at least one batch, and all of it')
      const expected = log.batches.slice(first, last + 1)
      assert.ok(expected.every(({ baseOffset }) => baseOffset < border))
      assert.ok(expected.length === 1 || read.bytes <= Math.max(maxBytes, 0))
      assert.deepEqual(contentOf(read), Buffer.concat(expected.map(({ content }) => content)))
    }
  }
  await fc.assert(fc.property(fc.nat(), fc.constantFrom(1024, 4096, 65_536), segments, reads, run), { numRuns: 60 })
})

test('a sequential reader gets every record once, for any cache size', async () => {
  for (const [memory, disk] of [
    [16, 0],
    [16, 32],
    [64, 256],
  ] as const) {
    const config = { 'chronik.object.cache.memory.bytes': memory * 1024, 'chronik.object.cache.bytes': disk * 1024 }
    const world = filled(20, { config })
    world.takes(() => 20)
    assert.deepEqual(await readAll(world, 2500), everything(world))
  }
})

test('a read costs one request per part and one for the manifest, and none for an unneeded index', async () => {
  const world = filled(4, { partBytes: 4096 })
  assert.deepEqual(await readAll(world, 1500), everything(world))
  const parts = world.log.segments.map(({ bytes }) => Math.round(bytes / 4096))
  assert.equal(world.requests, 1 + parts.reduce((sum, count) => sum + count, 0))
  const before = world.requests
  await world.do(Promise.resolve(world.older.read({ from: asOffset(100), below: END, maxBytes: 1 })))
  assert.ok(world.requests <= before + 2, 'an index, and perhaps a part')
})

test('a lookup by offset or time deep in a segment fetches only its index and the data there', async () => {
  const world = new TierReadHarness({
    partBytes: 64 * 1024,
    config: { 'chronik.object.cache.memory.bytes': 1024 * 1024 },
  })
  for (let i = 0; i < 1000; i++) {
    world.log.append(plan({ records: 1, valueBytes: 3000, timestampMs: Math.max(5, i - 900) }))
  }
  world.log.copy()
  const read = (from: number) =>
    world.do(Promise.resolve(world.older.read({ from: asOffset(from), below: END, maxBytes: 1 })))
  assert.equal((await read(800)).next, 801)
  assert.ok(world.requests <= 5, `${world.requests} requests`)
  assert.equal(await world.do(world.older.seekTimestamp(50, END)), 950)
  assert.ok(world.requests <= 9, `${world.requests} requests`)
})

test('a sequential reader does not wait for each part', async () => {
  const world = filled(40)
  world.takes(() => 100)
  const began = world.simulation.nowMs
  await readAll(world, 4096)
  const parts = world.requests
  const tookMs = world.simulation.nowMs - began
  assert.ok(tookMs < (parts * 100) / 3, `${tookMs} ms for ${parts} requests of 100 ms`)
})

test('concurrent readers of the same range share requests', async () => {
  const world = filled(10)
  world.takes(() => 50)
  const readers = [world.older, world.older, world.recordsOf(world.log)]
  const all = await world.do(
    Promise.all(
      readers.map(async (older) => {
        const parts: Buffer[] = []
        for (let from = asOffset(0); from < world.log.end;) {
          const read = await older.read({ from, below: END, maxBytes: 3000 })
          parts.push(Buffer.from(contentOf(read)))
          from = read.next
        }
        return Buffer.concat(parts)
      }),
    ),
  )
  for (const one of all) assert.deepEqual(one, everything(world))
  const names = world.objects.calls.length
  const parts = world.log.segments.reduce((sum, { bytes }) => sum + Math.round(bytes / 4096), 0)
  assert.equal(names, 1 + parts)
})

test('store errors are reported as such, and are not cached', async () => {
  const world = filled(3)
  const read = () => world.do(Promise.resolve(world.older.read({ from: asOffset(0), below: END, maxBytes: 10 })))
  for (const code of ['unavailable', 'refused', 'corrupt', 'not-found'] as const) {
    world.objects.plan = () => ({ when: 'before', code })
    await assert.rejects(read(), (error) => error instanceof ObjectStoreError && error.code === code)
  }
  world.objects.plan = () => undefined
  assert.equal((await read()).next, 3)
})

test('truncated or corrupt responses are fetched again, and never returned to the reader', async () => {
  const world = filled(8)
  const { get } = world.objects
  const spoilt = new Set<string>()
  world.objects.get = async (name, range) => {
    const content = await get.call(world.objects, name, range)
    const key = `${name} ${range?.from}`
    if (!name.endsWith('.log') || range?.from === 4096 || spoilt.has(key)) return content
    spoilt.add(key)
    if (spoilt.size % 2 === 1) return content.subarray(0, content.length - 10)
    content[content.length >> 1]! ^= 1
    return content
  }
  assert.deepEqual(await readAll(world, 2000), everything(world))
  assert.equal(spoilt.size, 8)
  const anew = filled(1)
  anew.objects.get = async (name, range) => {
    const content = await get.call(anew.objects, name, range)
    if (name.endsWith('.log')) content[70]! ^= 1
    return content
  }
  await assert.rejects(readAll(anew, 1 << 20), { code: 'corrupt' })
})

test('records of a lost history are not returned, although their objects exist', async () => {
  const world = filled(2)
  const { log } = world
  const [, lost] = log.segments
  assert.equal(
    (await world.do(Promise.resolve(world.older.read({ from: asOffset(30), below: END, maxBytes: 1 })))).next,
    33,
  )
  // A new leader has overwritten the log from offset 30 on, while the metadata still names the old manifest.
  log.epochs.truncate({ epoch: log.epochs.last, offset: asOffset(30) })
  log.batches.splice(10)
  log.elect()
  for (let i = 0; i < 10; i++) log.append(plan({ valueBytes: 299 }))
  const read = () => world.do(Promise.resolve(world.older.read({ from: asOffset(30), below: END, maxBytes: 1 << 20 })))
  await assert.rejects(read(), { code: 'corrupt' })
  log.decide(log.segments.slice(0, 1))
  await assert.rejects(read(), (error) => error instanceof StoreError && error.code === 'offset-out-of-range')
  log.copy()
  assert.ok(log.segments.at(-1)!.records !== lost!.records)
  const first = log.batches.slice(10)
  assert.deepEqual(contentOf(await read()), Buffer.concat(first.map(({ content }) => content)))
})

test('a missing object makes the reader retry with the current manifest', async () => {
  const world = filled(3)
  const { log, objects } = world
  const read = (from: number) =>
    world.do(Promise.resolve(world.older.read({ from: asOffset(from), below: END, maxBytes: 1 })))
  await read(40)
  // The same records are uploaded again under other names.
  const before = log.segments
  const moved = before.map((segment) => ({
    ...segment,
    records: segment.records.replace('.log', '9.log'),
    extras: segment.extras.replace('.extras', '9.extras'),
  }))
  const old = log.state!.manifest
  for (const [i, { records, extras }] of moved.entries()) {
    objects.objects.set(records, objects.objects.get(before[i]!.records)!)
    objects.objects.set(extras, objects.objects.get(before[i]!.extras)!)
  }
  log.decide(moved)
  for (const { records, extras } of before) {
    objects.objects.delete(records)
    objects.objects.delete(extras)
  }
  objects.objects.delete(old)
  assert.equal((await read(75)).next, 78)
})

test('the first record at or after a time is found among all segments', async () => {
  const world = filled(5)
  const seek = (timestampMs: number, below = END) => world.do(world.older.seekTimestamp(timestampMs, below))
  assert.equal(await seek(0), 0)
  assert.equal(await seek(1023), (20 + 3) * 3)
  assert.equal(await seek(1049), 49 * 3)
  assert.equal(await seek(1050), undefined)
  assert.equal(await seek(1023, asOffset(60)), undefined)
  assert.equal(await world.do(world.older.maxTimestampMs()), 1049)
  const two = await world.do(world.older.oldest(({ endOffset }) => endOffset <= 60))
  assert.deepEqual(
    two.map(({ baseOffset }) => baseOffset),
    [0, 30],
  )
})

test('a partition without a tier state has no tiered records', async () => {
  const world = new TierReadHarness()
  assert.equal(await world.older.seekTimestamp(0, END), undefined)
  assert.equal(await world.older.maxTimestampMs(), -1)
  assert.deepEqual(await world.older.oldest(() => true), [])
  await assert.rejects(async () => world.older.read({ from: asOffset(0), below: END, maxBytes: 1 }), {
    code: 'offset-out-of-range',
  })
})

/** Sets up a bucket with thirty records, of which the log has since lost the last fifteen. */
function halfLost() {
  const world = filled(1)
  const { log } = world
  const [segment] = log.segments
  const before = new EpochTable(log.epochs.entries)
  log.lose(asOffset(15))
  const truncated = { ...segment!, to: asOffset(15) }
  return { world, log, segment: segment!, before, truncated }
}

test('records that the log lost are neither read nor found, although their object still contains them', async () => {
  const { world, log, truncated } = halfLost()
  log.decide([truncated])
  for (let i = 0; i < 8; i++) log.append(plan({ records: 2, timestampMs: 1000 + 2 * i }))
  log.copy()
  for (const maxBytes of [1, 2500, 100_000]) {
    assert.deepEqual(await readAll(world, maxBytes), everything(world))
  }
  // A lost record at offset 18 has this timestamp too, and must be skipped.
  assert.equal(await world.do(world.older.seekTimestamp(1006, END)), 21)
})

test("the same leader's manifest from before it dropped the lost records is not used", async () => {
  const { world, log, segment, before, truncated } = halfLost()
  log.decide([segment], before)
  const read = await world.do(Promise.resolve(world.older.read({ from: asOffset(0), below: END, maxBytes: 1 })))
  assert.equal(read.next, 3)
  log.decide([truncated])
  for (let i = 0; i < 10; i++) log.append(plan({ timestampMs: 5000 }))
  const oldest = await world.do(world.older.oldest(() => true))
  assert.deepEqual(
    oldest.map(({ endOffset }) => endOffset),
    [15],
  )
  assert.equal(await world.do(world.older.seekTimestamp(1006, END)), undefined)
})

test('a range is verified only as far as the store currently has all of its objects', async () => {
  const world = filled(3)
  const { objects } = world.objects
  const { manifest, end } = world.log.state!
  const verified = () => world.do(world.older.verifiedUpTo(asOffset(0), end.offset))
  const [, second] = await world.do(world.older.oldest(() => true))
  const [extras, records] = [...objects.keys()]
    .filter((name) => name.includes(`/${String(second!.baseOffset).padStart(20, '0')}-`))
    .toSorted() as [string, string]
  const whole = objects.get(records)!
  const damages = [
    [manifest, undefined, 0],
    [extras, undefined, second!.baseOffset],
    [records, undefined, second!.baseOffset],
    [records, whole.subarray(0, -1), second!.baseOffset],
    [records, Buffer.concat([whole, Buffer.of(0)]), second!.baseOffset],
  ] as const
  for (const [name, content, upTo] of damages) {
    assert.equal(await verified(), end.offset)
    const stored = objects.get(name)!
    if (content === undefined) objects.delete(name)
    else objects.set(name, content)
    assert.equal(await verified(), upTo, name)
    objects.set(name, stored)
  }
  world.isFenced = true
  assert.equal(await verified(), 0)
  world.isFenced = false
  world.objects.plan = () => ({ when: 'before', code: 'unavailable' })
  assert.equal(await verified(), 0)
})
