import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import { BATCH_HEADER_BYTES, type BatchSummary } from '#foundation/records/batch-header.ts'
import type { LogReadResult } from '../store.ts'
import { LogTail } from './log-tail.ts'
import { tailAppendBytes } from './tail-append.ts'
import { TailCache } from './tail-cache.ts'

const HOST = { poisonsReleasedMemory: true }

type Step =
  | { readonly kind: 'append'; readonly counts: readonly number[] }
  | { readonly kind: 'clean'; readonly share: number }
  | { readonly kind: 'let-go' | 'forget' | 'give-back'; readonly share: number }
  | { readonly kind: 'truncate'; readonly share: number }
  | { readonly kind: 'read'; readonly share: number; readonly maxBytes: number }

const share = fc.double({ min: 0, max: 1, noNaN: true })
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .array(
        fc.oneof(
          { weight: 4, arbitrary: fc.integer({ min: 1, max: 4 }) },
          { weight: 1, arbitrary: fc.integer({ min: 8_100, max: 8_200 }) },
        ),
        { minLength: 1, maxLength: 4 },
      )
      .map((counts) => ({ kind: 'append' as const, counts })),
  },
  { weight: 2, arbitrary: share.map((value) => ({ kind: 'clean' as const, share: value })) },
  { weight: 1, arbitrary: share.map((value) => ({ kind: 'truncate' as const, share: value })) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('let-go', 'forget', 'give-back'), share }) },
  {
    weight: 3,
    arbitrary: fc
      .tuple(share, fc.nat(1000))
      .map(([value, maxBytes]) => ({ kind: 'read' as const, share: value, maxBytes })),
  },
)

interface ModelBatch extends BatchSummary {
  readonly data: Uint8Array
}

/** One log in the cache, paired with a plain array of its batches as the model. */
class Pair {
  readonly tail: LogTail
  batches: ModelBatch[] = []
  /** Everything below this offset is in a segment file. */
  cleanTo = 0
  /** Appends that are not in a segment yet. Their bytes must stay intact, because disk writes may still reference them. */
  written: { readonly end: number; readonly kept: Uint8Array; readonly was: Buffer }[] = []
  /** Truncated appends, which writes may reference indefinitely. */
  readonly abandoned: Pair['written'] = []
  readonly lent: { readonly read: LogReadResult; readonly was: Buffer }[] = []
  #fill = 0

  constructor(cache: TailCache) {
    this.tail = new LogTail(cache)
  }

  get end(): number {
    return (this.batches.at(-1)?.lastOffset ?? -1) + 1
  }

  append(counts: readonly number[]): Uint8Array {
    const added = counts.map((count): ModelBatch => {
      const baseOffset = asOffset(this.end)
      const bytes = BATCH_HEADER_BYTES + count
      const data = new Uint8Array(bytes).fill(++this.#fill)
      const view = new DataView(data.buffer)
      view.setBigInt64(0, BigInt(baseOffset)) // only the batch fields that a tail reads
      view.setInt32(8, bytes - 12)
      view.setInt32(23, count - 1)
      view.setBigInt64(35, BigInt(count))
      const batch = { baseOffset, lastOffset: asOffset(baseOffset + count - 1), bytes, maxTimestampMs: count, data }
      this.batches.push(batch)
      return batch
    })
    const was = Buffer.concat(added.map((batch) => batch.data))
    const kept = tailAppendBytes(this.tail.append(new Uint8Array(was), added))
    this.written.push({ end: this.end, kept, was })
    return kept
  }

  clean(to: number, how: 'markClean' | 'markCleanWithoutReuse'): void {
    this.cleanTo = Math.max(this.cleanTo, to)
    this.written = this.written.filter(({ end }) => end > this.cleanTo)
    this.tail[how](asOffset(this.cleanTo))
  }

  forget(to: number): void {
    const offset = Math.min(to, this.cleanTo)
    this.tail.forget(asOffset(offset))
    assert.ok((this.tail.start ?? Infinity) >= offset)
  }

  giveBack(part: number): void {
    const [one] = this.lent.splice(Math.floor(part * this.lent.length), 1)
    if (one !== undefined) assert.ok(one.was.equals(Buffer.concat(one.read.chunks)))
    one?.read.release?.()
  }

  checkUnchanged(): void {
    for (const { kept, was } of [...this.written, ...this.abandoned]) assert.ok(was.equals(kept))
    while (this.lent.length > 0) this.giveBack(0)
  }

  border(part: number): number {
    const borders = [0, ...this.batches.map((batch) => batch.lastOffset + 1)]
    return borders[Math.min(borders.length - 1, Math.floor(part * borders.length))]!
  }

  truncate(to: number): void {
    this.batches = this.batches.filter((batch) => batch.baseOffset < to)
    this.cleanTo = Math.min(this.cleanTo, to)
    this.abandoned.push(...this.written.filter(({ end }) => end > to))
    this.written = this.written.filter(({ end }) => end <= to)
    this.tail.truncate(asOffset(to))
  }

  read(from: number, maxBytes: number): void {
    const request = { from: asOffset(from), below: asOffset(this.end), maxBytes }
    const answer = this.tail.read(request)
    if (answer === undefined) {
      assert.ok(from < this.cleanTo, `offset ${from} is in no file, nor in memory`)
      return
    }
    const expected: Uint8Array[] = []
    let bytes = 0
    for (const batch of this.batches.filter((each) => each.lastOffset >= from)) {
      if (expected.length > 0 && bytes + batch.bytes > maxBytes) break
      expected.push(batch.data)
      bytes += batch.bytes
    }
    assert.deepEqual(Buffer.concat(answer.chunks), Buffer.concat(expected))
    assert.equal(answer.bytes, bytes)
    this.lent.push({ read: answer, was: Buffer.concat(expected) })
  }
}

test('reads match appends, referenced bytes stay intact, only clean data is evicted, and the size limit holds', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(2), step), { maxLength: 120, size: 'max' }),
      fc.nat(60_000),
      (steps, bound) => {
        const cache = new TailCache(HOST, bound)
        const pairs = [new Pair(cache), new Pair(cache), new Pair(cache)]
        for (const [which, each] of steps) {
          const pair = pairs[which]!
          if (each.kind === 'append') pair.append(each.counts)
          else if (each.kind === 'truncate') pair.truncate(pair.border(each.share))
          else if (each.kind === 'clean') pair.clean(pair.border(each.share), 'markClean')
          else if (each.kind === 'let-go') pair.clean(pair.border(each.share), 'markCleanWithoutReuse')
          else if (each.kind === 'forget') pair.forget(pair.border(each.share))
          else if (each.kind === 'give-back') pair.giveBack(each.share)
          else if (each.kind === 'read' && pair.end > 0) {
            pair.read(Math.min(pair.end - 1, Math.floor(each.share * pair.end)), each.maxBytes)
          }
          assert.ok(cache.bytes - cache.heldBytes <= bound)
        }
        for (const pair of pairs) pair.checkUnchanged()
        for (const pair of pairs) pair.tail.clear()
        assert.equal(cache.bytes, 0, 'what is gone is not counted')
      },
    ),
    { numRuns: 300 },
  )
})

test('small appends share chunks, and cost little more than their bytes once they are clean', () => {
  const cache = new TailCache(HOST, 1 << 20)
  const pair = new Pair(cache)
  for (let i = 0; i < 2_000; i++) pair.append([1])
  const bytes = pair.batches.reduce((sum, batch) => sum + batch.bytes, 0)
  assert.ok(cache.bytes > 4 * bytes, 'each of them has objects until it is in a segment')
  pair.tail.markClean(asOffset(1_999))
  assert.ok(cache.heldBytes > 0, 'the last one is not clean')
  pair.tail.markClean(asOffset(2_000))
  assert.ok(cache.bytes < 1.2 * bytes, `${cache.bytes} bytes for ${bytes}`)
  for (const from of [0, 1, 777, 1_998, 1_999, 778, 776]) pair.read(from, 5_000)
})

test('a quiet log reserves no memory for future appends', () => {
  const cache = new TailCache(HOST, 0)
  const pair = new Pair(cache)
  for (let i = 0; i < 2_000; i++) pair.append([1])
  pair.tail.markClean(asOffset(pair.end))
  pair.append([1])
  pair.tail.markClean(asOffset(pair.end))
  pair.append([1])
  assert.ok(cache.bytes < 2_000, `${cache.bytes} bytes`)
})

test('memory is reused once it is evicted and its last reader has released it', () => {
  const pair = new Pair(new TailCache(HOST, 0))
  const appendOne = () => pair.append([8_000]).buffer
  const first = appendOne()
  const request = { from: asOffset(0), below: asOffset(pair.end), maxBytes: 1 }
  const [one, other] = [pair.tail.read(request)!, pair.tail.read(request)!]
  pair.tail.markClean(asOffset(pair.end))
  one.release!()
  one.release!()
  const second = appendOne()
  assert.notEqual(second, first)
  other.release!()
  assert.equal(appendOne(), first)
  pair.tail.markClean(asOffset(pair.end - 8_000))
  assert.equal(appendOne(), second)
})

test('a multi-megabyte append is not copied, and its memory is not reused', () => {
  const cache = new TailCache(HOST, 0)
  const pair = new Pair(cache)
  const { buffer, length } = pair.append([3 << 20])
  pair.read(0, 1)
  assert.equal(buffer.byteLength, length)
  pair.tail.markClean(asOffset(pair.end))
  assert.notEqual(cache.poolFor(length).take(length).buffer, buffer)
})

test('small dirty tails displace clean batches from up to 3/4 of the cache, and large appends displace none', () => {
  const cache = new TailCache(HOST, 400_000)
  const [clean, held] = [new Pair(cache), new Pair(cache)]
  const cleanQuarters = (): number => Math.ceil((cache.bytes - cache.heldBytes) / 100_000)
  for (let i = 0; i < 20; i++) clean.append([30_000])
  clean.tail.markClean(asOffset(clean.end))
  held.append([500_000])
  assert.equal(cleanQuarters(), 4)
  held.tail.clear()
  for (let i = 0; i < 20; i++) held.append([30_000])
  assert.equal(cleanQuarters(), 1)
})
