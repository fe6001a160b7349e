import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { BULK_WRITES, BulkWrites } from './bulk-writes.ts'

const CHUNKS = [700_001, 3, 2_500_000, 90_000].map((bytes, i) => Buffer.alloc(bytes, `chunk ${i}`))
const WHOLE = Buffer.concat(CHUNKS)

/** Writes four files at once, checks their contents, and returns the most bytes that were at the disk together. */
async function peakOf(bulk: BulkWrites): Promise<number> {
  let [atDisk, peak] = [0, 0]
  const write = async (position: number) => {
    const stored = Buffer.alloc(position + WHOLE.length)
    const writeDurably = async (chunks: readonly Uint8Array[], at: number) => {
      const bytes = Buffer.concat(chunks)
      peak = Math.max(peak, (atDisk += bytes.length))
      await new Promise(setImmediate)
      stored.set(bytes, at)
      atDisk -= bytes.length
    }
    await bulk.write({ writeDurably }, CHUNKS, position)
    assert.ok(stored.subarray(position).equals(WHOLE))
  }
  await Promise.all([0, 1, 5_000, 77].map(write))
  return peak
}

test('segment writes are bounded only while the journal takes small appends', async () => {
  const time = new FakeClock()
  const bulk = new BulkWrites(time)
  bulk.onJournaled([{ data: new Uint8Array(100_000) }], 0.1)
  assert.equal(await peakOf(bulk), 4 * WHOLE.length)
  bulk.onJournaled([{ data: new Uint8Array(100) }], 5)
  assert.equal(await peakOf(bulk), 3 * WHOLE.length, 'a slow fsync is spread over more bytes')
  bulk.onJournaled([{ data: new Uint8Array(100) }], 0.1)
  assert.ok((await peakOf(bulk)) <= BULK_WRITES.bytesAtOnce)
  time.stall(2_000)
  assert.equal(await peakOf(bulk), 4 * WHOLE.length)
})

test('a failed write frees its part of the limit, and a part above a lowered limit still starts', async () => {
  const bulk = new BulkWrites(new FakeClock())
  bulk.onJournaled([{ data: new Uint8Array(100) }], 5)
  const full = { writeDurably: () => Promise.reject(new Error('ENOSPC')) }
  const failed = Promise.allSettled([1, 2, 3, 4, 5].map(() => bulk.write(full, CHUNKS, 0)))
  const peak = peakOf(bulk)
  bulk.onJournaled([{ data: new Uint8Array(100) }], 0.1)
  assert.ok((await failed).every(({ status }) => status === 'rejected'))
  assert.equal(await peak, 2 * WHOLE.length)
})

test('one hung write does not stop the others, even if it exceeds a lowered limit', async () => {
  const time = new FakeClock()
  const bulk = new BulkWrites(time)
  bulk.onJournaled([{ data: new Uint8Array(100) }], 5)
  void bulk.write({ writeDurably: () => new Promise(() => {}) }, CHUNKS, 0)
  bulk.onJournaled([{ data: new Uint8Array(100) }], 0.1)
  let isWritten = false
  void bulk.write({ writeDurably: () => Promise.resolve() }, CHUNKS, 0).then(() => (isWritten = true))
  await time.advance(1_000)
  assert.ok(isWritten)
})
