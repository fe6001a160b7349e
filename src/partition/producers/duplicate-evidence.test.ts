// Comparisons with a batch that compaction or the leader of a schedule topic has changed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '../../records/build.ts'
import { filterBatch } from '../../records/filter.ts'
import { ReplicatedLogDouble } from '../../replicated-log/testing/double.ts'
import { compareWithLog } from './duplicate-evidence.ts'
import { ProducerState } from './producer-state.ts'

const batchOf = (values: readonly (string | null)[], header = 'sent'): Uint8Array =>
  buildBatch(
    values.map((value) => ({
      key: Buffer.from('k'),
      value: value === null ? null : Buffer.from(value),
      headers: [{ key: Buffer.from(header), value: null }],
      timestampMs: 1,
    })),
    { producer: { producerId: 1, producerEpoch: 0, baseSequence: 0 } },
  )

function compare(batch: Uint8Array, stored: Uint8Array, isSchedule = false) {
  const [log, state] = [new ReplicatedLogDouble(), new ProducerState()]
  log.append(stored)
  state.observe(stored, 0, 0)
  return compareWithLog(log, { batch, listed: state.get(1)!.batches[0]!, isSchedule })
}

test('the records that compaction has left are compared by their offsets', async () => {
  const stored = filterBatch(batchOf(['a', 'b', 'c']), 0, ({ offset }) => offset === 1).batch!
  assert.equal(await compare(batchOf(['a', 'b', 'c']), stored), 'same')
  assert.equal(await compare(batchOf(['b', 'a', 'c']), stored), 'different')
  assert.equal(await compare(batchOf(['a', 'b', 'c'], 'else'), stored), 'different')
})

test('a schedule may have other headers, or have been dropped as a duplicate job', async () => {
  const stored = batchOf([null, 'b'], 'resolved')
  assert.equal(await compare(batchOf(['a', 'b']), stored, true), 'same')
  assert.equal(await compare(batchOf(['a', 'c']), stored, true), 'different')
  assert.equal(await compare(batchOf(['a']), batchOf([null]), true), 'same')
})
