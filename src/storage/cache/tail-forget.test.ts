// What compaction wrote anew is forgotten in memory, however many chunks there are.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '../../base/brand.ts'
import { summarizeBatches } from '../../records/batch-header.ts'
import { testBatch } from '../testing/batches.ts'
import { LogTail } from './log-tail.ts'
import { TailCache } from './tail-cache.ts'

test('every clean chunk below the offset is forgotten, however many there are', () => {
  const tail = new LogTail(new TailCache(1 << 30))
  const count = 200
  for (let i = 0; i < count; i++) {
    // Several share a chunk, and the offset lies inside of one.
    const batch = testBatch({ baseOffset: i, epoch: 1, payloadBytes: 10_000 })
    tail.append(batch, [...summarizeBatches(batch)])
  }
  tail.markClean(asOffset(count))
  tail.forget(asOffset(count - 11))
  assert.equal(tail.start, count - 11)
})
