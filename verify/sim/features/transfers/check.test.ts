import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formatTopicPartition } from '../../client/client.ts'
import type { CommittedRecord } from '../../cluster/committed-log.ts'
import type { RecoveredPartition } from '../../world/recovery.ts'
import { findPipelineFault } from './check.ts'

const committed = (value: string): CommittedRecord[] => [
  { offset: 0, endedAt: 1, key: null, value: Buffer.from(value), headers: [], fate: 'commit' },
]

/** One order, and the transaction that has split it. */
const SOURCE: Record<string, CommittedRecord[]> = {
  'orders-0': committed('order-0'),
  'transfers-0': committed('split split/0 0'),
  'transfers-1': committed('split split/0 0'),
}

const PRESENT = { start: 0, end: 2, visible: new Set([0]) }
const ABORTED = { start: 0, end: 2, visible: new Set<number>() }
const TRIMMED = { ...ABORTED, start: 2 }
const EMPTIED = { ...TRIMMED, emptyFrom: 0 }

function faultWith(first: RecoveredPartition, second: RecoveredPartition, splitResumesAt = 0) {
  const recovered: Record<string, RecoveredPartition> = { 'transfers-0': first, 'transfers-1': second }
  return findPipelineFault((place) => SOURCE[formatTopicPartition(place)] ?? [], {
    partitionOf: (place) => Promise.resolve(recovered[formatTopicPartition(place)] ?? PRESENT),
    offsetOf: ({ name }) => Promise.resolve(name === 'split' ? splitResumesAt : 0),
  })
}

test('a record that was deleted before the cut needs the rest of its transaction', async () => {
  assert.equal(await faultWith(TRIMMED, ABORTED), 'transaction split/0 is torn: it lacks transfers-1@0')
})

test('the records of a partition that is restored empty are absent, and so must be their transactions', async () => {
  assert.equal(await faultWith(EMPTIED, ABORTED), undefined)
  assert.equal(await faultWith(EMPTIED, PRESENT), 'transaction split/0 is torn: it lacks transfers-0@0')
  assert.equal(await faultWith(EMPTIED, EMPTIED, 1), 'split resumes at 1, and skips orders-0@0')
})
