import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { PAGE_CACHE_MS, PageCache, type UnreadBatches } from './page-cache.ts'
import { RecordRef } from './record-ref.ts'

const unreadOf = (batch: Uint8Array): UnreadBatches => ({ leaderEpoch: 0, head: undefined, batches: [batch], next: 1 })
const entryOf = (...batches: Uint8Array[]) => new Map(batches.map(unreadOf).entries())

test('an entry is taken once, and expires', async () => {
  const time = new FakeClock()
  const cache = new PageCache(time, 100_000)
  for (const key of ['a', 'b']) cache.put(key, entryOf(new Uint8Array(10)))
  assert.deepEqual([cache.take('a')?.size, cache.take('a')], [1, undefined])
  await time.advance(PAGE_CACHE_MS)
  assert.deepEqual([cache.bytes, cache.take('b')], [0, undefined])
})

test('the limit counts whole responses and decompressed batches, and evicts the oldest entries', () => {
  const cache = new PageCache(new FakeClock(), 100_000)
  const response = new Uint8Array(40_000)
  for (const key of ['a', 'b', 'c']) cache.put(key, entryOf(response.subarray(0, 10), response.subarray(10, 20)))
  assert.deepEqual(
    ['a', 'b', 'c'].map((key) => cache.take(key)?.size),
    [undefined, 2, 2],
  )
  const packed = buildBatch([{ key: null, value: Buffer.alloc(200_000), timestampMs: 1 }], { codec: 'gzip' })
  const opened = { ...unreadOf(packed), head: RecordRef.firstIn(packed, 0, 0), batches: [] }
  cache.put(
    'd',
    new Map([
      [0, opened],
      [1, unreadOf(response)],
    ]),
  )
  assert.deepEqual([...cache.take('d')!.keys()], [1])
})
