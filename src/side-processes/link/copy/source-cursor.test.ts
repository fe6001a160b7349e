// Tests responses that only Apache Kafka sends, and the order in which epochs and batches are written.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import * as header from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { SourceCursor } from './source-cursor.ts'
import { WriteQueue } from './write-queue.ts'

function batchAt(offset: number, epoch = 3): Uint8Array {
  const record = { key: null, value: null, timestampMs: 1 }
  const batch = buildBatch([record, record])
  header.setBatchOffsetAndEpoch(batch, 0, asOffset(offset), asLeaderEpoch(epoch))
  return batch
}

function resumed() {
  const epochs = [
    { epoch: 3, startOffset: 0 },
    { epoch: 4, startOffset: 10 },
  ]
  const queue = new WriteQueue(10, { epochs, anchor: null })
  const cursor = new SourceCursor(queue, 'id')
  const take = (batches: Uint8Array[], logStart = 0) => {
    const place = { topicId: 'id', partition: 0, leaderEpoch: 5, ...cursor.position }
    cursor.take({ place, errorCode: 0, highWatermark: 99, logStart, isOther: false, bytes: Buffer.concat(batches) }, 0)
  }
  const written = () => queue.nextWrite(Infinity).parts.map((part) => header.nextOffsetAt(part, 0))
  return { queue, cursor, take, written }
}

test('a batch waits until its epoch is stored; a gap is filled, and a truncated batch left out', () => {
  const { queue, cursor, take, written } = resumed()
  assert.deepEqual(cursor.position, { offset: 10, lastEpoch: 3 })
  take([batchAt(10)])
  assert.deepEqual(written(), [])
  const reported = queue.epochsToStore
  take([batchAt(20, 5), batchAt(22, 5).subarray(0, 65)])
  queue.markStored(reported)
  assert.deepEqual(written(), [12])
  queue.markStored(queue.epochsToStore)
  assert.deepEqual(written(), [12, 20, 22])
  assert.deepEqual(cursor.position, { offset: 22, lastEpoch: 5 })
})

test('records that one leader has deleted are read from a leader that still has them', () => {
  const { cursor, take } = resumed()
  cursor.outOfRange({ logStart: 30, epoch: 3 }, 0)
  assert.equal(cursor.position.offset, 30)
  take([batchAt(30)], 5)
  assert.deepEqual([cursor.position.offset, cursor.missed], [10, 0])
})

test('a deposed leader with a shorter log does not stop the partition, but a new leader with one does', () => {
  const { cursor } = resumed()
  assert.deepEqual([cursor.outOfRange({ logStart: 0, epoch: 2 }, 0), cursor.problem], [false, undefined])
  cursor.outOfRange({ logStart: 0, epoch: 4 }, 0)
  assert.match(cursor.problem!, /no longer reaches offset 10/)
})

test('an old record format, an overlapping batch and a wrong CRC are not copied', () => {
  for (const [batch, problem] of [
    [batchAt(10).with(header.MAGIC_FIELD_POS, 1).subarray(0, 34), /format v1/],
    [batchAt(9), /diverged/],
  ] as const) {
    const { queue, cursor, take } = resumed()
    take([batch])
    assert.match(cursor.problem!, problem)
    assert.equal(queue.next, 10)
  }
  assert.throws(() => resumed().take([batchAt(10).with(-1, 1)]), BadBatchError)
})

test('an anchor is lost if compaction has removed it, or if the log start passes it during an interruption', () => {
  const anchor = { offset: 8, crc: header.crcAt(batchAt(8), 0), recordCount: 2 }
  const lostAnchorAfter = (...responses: { readonly bytes: Uint8Array; readonly logStart: number }[]) => {
    const cursor = new SourceCursor(new WriteQueue(10, { epochs: [], anchor }), ZERO_UUID)
    for (const response of responses) {
      const place = { topicId: ZERO_UUID, partition: 0, leaderEpoch: 5, ...cursor.position }
      cursor.take({ place, errorCode: 0, highWatermark: 99, isOther: false, ...response }, 0)
      cursor.interrupt()
    }
    return cursor.lostAnchor
  }
  const same = { bytes: batchAt(8), logStart: 0 }
  assert.equal(lostAnchorAfter(same), null)
  assert.equal(lostAnchorAfter({ bytes: batchAt(12), logStart: 0 }), anchor)
  assert.equal(lostAnchorAfter(same, { bytes: batchAt(10), logStart: 9 }), anchor)
})
