// Tests the search for the next record behind empty batches. A consumer skips every offset that the search passes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { assignBatchOffsetsAndEpoch, RECORD_COUNT_FIELD_POS } from '#foundation/records/batch-header.ts'
import type { ReadRequest } from '#log/storage/store.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { findNextNonEmptyBatch } from './records-ahead.ts'
import { batchOf } from './testing/fixture.ts'

/** Searches a log that returns one batch for each read, and that was believed to end at offset 10. */
function searchIn(batches: readonly ('empty' | 'record')[]): Promise<number> {
  let reads = 0
  const read = ({ from }: ReadRequest) => {
    assert.ok(reads++ <= batches.length, 'the search repeats a read')
    if (from >= batches.length) return { chunks: [], bytes: 0, next: from }
    const batch = batchOf(['a'])
    assignBatchOffsetsAndEpoch(batch, from, asLeaderEpoch(1))
    if (batches[from] === 'empty') batch.fill(0, RECORD_COUNT_FIELD_POS, RECORD_COUNT_FIELD_POS + 4)
    return { chunks: [batch], bytes: batch.length, next: asOffset(from + 1) }
  }
  const log = { localStart: new ReplicatedLogDouble().localStart, read }
  return findNextNonEmptyBatch({ log, older: undefined }, asOffset(0), () => asOffset(10))
}

test('the search passes empty batches over several reads', async () => {
  assert.equal(await searchIn(['empty', 'empty', 'record']), 2)
})

test('the search stops where a truncated log now ends, and not at its earlier end', async () => {
  assert.equal(await searchIn(['empty', 'empty']), 2)
})
