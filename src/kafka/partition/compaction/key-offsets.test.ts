// Exactly the records whose key has a later record are marked, whatever the memory limit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { KeyOffsets } from './key-offsets.ts'
import { Mark, OffsetMarks } from './offset-marks.ts'
import { SpillLists } from './spill-lists.ts'
import type { CleanerScratchFile } from '#log/storage/derived-state.ts'

async function openScratch(): Promise<CleanerScratchFile> {
  const blocks = new Map<number, Uint8Array>()
  return {
    async write(chunks, start) {
      let position = start
      for (const chunk of chunks) {
        blocks.set(position, chunk.slice())
        position += chunk.length
      }
    },
    read: async (into, position) => into.set(blocks.get(position)!),
    abandon: async () => blocks.clear(),
  }
}

/** Gives each key a batch of `stride` offsets. Returns the number of spilled bytes. */
async function checkMarks(keys: readonly Uint8Array[], bytesMax: number, stride: number): Promise<number> {
  const lists = new SpillLists(bytesMax, openScratch)
  const marks = new OffsetMarks(lists)
  const onSuperseded = (offset: number) => marks.add(Mark.SUPERSEDED, offset)
  const table = new KeyOffsets({ bytesMax, expectedKeys: keys.length, lists, onSuperseded })
  for (const [i, key] of keys.entries()) {
    marks.cover(i * stride, (i + 1) * stride, 1)
    table.add(Buffer.concat([Buffer.of(i), key, Buffer.of(i)]), 1, key.length, i * stride, false)
    if (lists.isFull) await lists.spill()
  }
  await table.finish(() => lists.spill())
  const names = keys.map((key) => Buffer.from(key).toString('hex'))
  const newest = new Map(names.map((name, i) => [name, i]))
  for (const [i, name] of names.entries()) {
    const loading = marks.seek(i * stride)
    if (loading !== undefined) await loading
    assert.equal(marks.count(Mark.SUPERSEDED, i * stride), newest.get(name) === i ? 0 : 1)
  }
  return lists.spilledBytes
}

test('every record but the last of its key is marked, also beyond offset 2^32', async () => {
  const bytes = fc.uint8Array({ maxLength: 40 })
  // Similar keys, with lengths around the threshold at which keys are hashed instead of stored directly.
  const alike = fc.tuple(fc.constantFrom(0, 1, 14, 15, 16, 17, 32), fc.nat(2)).map(([length, end]) => {
    const key = new Uint8Array(length)
    if (length > 0) key[length - 1] = end
    return key
  })
  const keys = fc.array(fc.oneof(bytes, alike), { maxLength: 300, size: 'max' })
  await fc.assert(
    fc.property(
      keys,
      fc.constantFrom(1, 1e3, 1e6),
      fc.constantFrom(1, 2 ** 30 + 1),
      async (given, bytesMax, stride) => void (await checkMarks(given, bytesMax, stride)),
    ),
    { numRuns: 40 },
  )
})

test('a hundred times more keys than fit are spilled less than twice each', async () => {
  const keys = Array.from({ length: 70_000 }, (_, i) => Buffer.from(`customer-${i % 60_000}`))
  assert.ok((await checkMarks(keys, 20_000, 1)) < 2 * 24 * keys.length)
})
