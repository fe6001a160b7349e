// Records are appended only on proof that the log continues the copy.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { filterBatch } from '#foundation/records/filter.ts'
import { RecopyPart } from './chunk-index.ts'
import { ContinuousPartition, type Discontinuity, type TopicCleanup } from './continuity.ts'
import type { BackupPosition } from './positions.ts'
import { testRecordRange, TOPIC_ID } from '#side-processes/cluster-reader/testing/ranges.ts'
import { lackingTombstonesText, TopicCleanups } from './topic-cleanup.ts'

const batch = (from: number, to: number): Uint8Array => testRecordRange(from, to).batches
const { lastCrc } = testRecordRange(0, 3)
const COPIED: BackupPosition = {
  next: 3,
  lastEpoch: 3,
  logStart: 0,
  lastCrc,
  anchor: { offset: 0, crc: lastCrc },
  recopy: null,
}
const UNCOMPARABLE: BackupPosition = { ...COPIED, anchor: null, lastCrc: 0 }

function follow(position?: BackupPosition, cleanup: Partial<TopicCleanup> = {}) {
  const reports: Discontinuity[] = []
  let nowMs = 0
  let suspendedMs = 0
  const partition = new ContinuousPartition({ topic: 'orders', topicId: TOPIC_ID, partition: 0 }, position, 0, {
    nowMs: () => nowMs + suspendedMs,
    monotonicMs: () => nowMs,
    cleanupOf: () => ({ isCompacted: true, isTiered: false, deleteRetentionMs: 1000, ...cleanup }),
    report: (_, what) => void reports.push(what),
  })
  const take = (batches: readonly Uint8Array[], highWatermark: number, { afterMs = 1, logStart = 0 } = {}) => {
    const response = { place: partition.place(3), errorCode: 0, isOther: false, bytes: Buffer.concat(batches) }
    return partition.take({ ...response, highWatermark, logStart }, (nowMs += afterMs))
  }
  return { partition, reports, take, suspend: (ms: number) => void (suspendedMs += ms) }
}

test('after a reconnect, only an unchanged anchor continues the copy, and only a proven difference is a loss', () => {
  const thinned = (whole: Uint8Array): Uint8Array => filterBatch(whole, 0, ({ offset }) => offset > 1).batch!
  const logs = [
    [[batch(0, 3), batch(3, 5)], []],
    [[batch(0, 3), batch(4, 5)], ['compacted']],
    [[batch(3, 5)], ['compacted']],
    [[thinned(batch(0, 3))], ['compacted']],
    [[thinned(batch(0, 5))], ['lost']],
    [[batch(0, 2), batch(2, 3)], ['lost']],
  ] as const
  for (const [batches, expected] of logs) {
    const { partition, reports, take } = follow(COPIED)
    take([], 3)
    assert.deepEqual([partition.place(3).offset, partition.upToMs], [0, 0])
    assert.equal(take(batches, 5)?.from, expected.length === 0 ? 3 : undefined)
    assert.deepEqual(reports, expected)
  }
})

test('an anchor is not compared if it was deleted, or in an idle tiered partition', () => {
  const trimmed = follow(COPIED)
  trimmed.take([batch(3, 5)], 5)
  trimmed.partition.outOfRange(3)
  assert.deepEqual([trimmed.take([batch(3, 5)], 5, { logStart: 3 })?.to, trimmed.reports], [5, []])
  const { partition, take } = follow(COPIED, { isTiered: true })
  take([], 3)
  assert.deepEqual([partition.place(3).offset, partition.upToMs], [3, 1])
})

test('of the partitions that an earlier version copied, only the compacted ones are copied again', () => {
  for (const isCompacted of [false, true]) {
    const { reports, take } = follow({ ...COPIED, anchor: null }, { isCompacted })
    take([], 3)
    take([batch(0, 3)], 3)
    assert.deepEqual(reports, isCompacted ? ['compacted'] : [])
  }
})

test('a hole is accepted within half of delete.retention.ms, unless a reconnect precedes its replacement', () => {
  for (const afterMs of [499, 500]) {
    const { partition, reports, take } = follow()
    take([batch(0, 3)], 3)
    assert.equal(take([batch(4, 5)], 6, { afterMs })?.to, afterMs < 500 ? 5 : undefined)
    partition.reconnected()
    take([batch(5, 6)], 6)
    assert.deepEqual(reports, ['compacted'])
  }
})

test('a slow recopy is proven by a second one that agrees, and is marked after three that do not', () => {
  for (const firstOffsets of [
    [0, 0],
    [0, 1, 2],
  ]) {
    const { partition, take } = follow(UNCOMPARABLE)
    take([], 9)
    const ends = firstOffsets.map((offset) => {
      assert.equal(take([batch(offset, offset + 1)], 9)?.recopyPart, RecopyPart.FIRST)
      assert.equal(partition.upToMs, 0)
      const { recopy, isUnproven } = take([batch(8, 9)], 9, { afterMs: 600 })!
      return recopy ? 'again' : isUnproven
    })
    assert.deepEqual(ends, firstOffsets.length === 2 ? ['again', false] : ['again', 'again', true])
    assert.ok(partition.upToMs > 0)
  }
})

test('the last batch that version 0.4.0 copied proves a loss in a compacted partition', () => {
  const { reports, take } = follow({ ...COPIED, anchor: null })
  take([batch(3, 4)], 4)
  take([batch(2, 3), batch(3, 4)], 4)
  assert.deepEqual(reports, ['lost'])
})

test('a recopy that ends below the replaced records is a loss, whether or not it is proven', () => {
  for (const afterMs of [1, 600]) {
    const { reports, take } = follow({ ...UNCOMPARABLE, next: 9 })
    take([], 9)
    take([batch(0, 2)], 9)
    take([batch(3, 4)], 4, { afterMs })
    assert.deepEqual(reports, ['compacted', 'lost'])
  }
})

test('two recopies that agree prove nothing if a rollback may have followed the holes', () => {
  const { partition, take } = follow(UNCOMPARABLE)
  take([], 9)
  for (const attempt of [1, 2]) {
    take([batch(0, 1), batch(2, 3)], 9)
    partition.reconnected()
    take([batch(3, 9)], 9)
    assert.equal(take([batch(2, 3), batch(3, 9)], 9)?.recopy?.attempt, attempt)
  }
})

test('after a suspend of the host, a hole is accepted only once a later fetch has caught up', () => {
  for (const fetches of [0, 1, 2]) {
    const { reports, take, suspend } = follow()
    take([batch(0, 3)], 3)
    suspend(5000)
    for (let i = 0; i < fetches; i++) take([], 3)
    take([batch(4, 5)], 5)
    assert.deepEqual(reports, fetches < 2 ? ['compacted'] : [])
  }
})

test('an unknown delete.retention.ms can leave a fast recopy unproven, so the message names the ACL', () => {
  const { reports, take } = follow(undefined, { deleteRetentionMs: undefined })
  for (const offset of [0, 1, 2, 3]) {
    take([batch(offset, offset + 1)], 9)
    take([batch(8, 9)], 9)
  }
  assert.equal(reports.at(-1), 'unproven')
  assert.match(lackingTombstonesText('orders'), /DescribeConfigs ACL/)
})

test('after a restore, a hole is trusted only once the backup has caught up since', () => {
  const metadataOf = (isRestoring: boolean) => {
    const configs = new Map([['chronik.restoring', String(isRestoring)]])
    const topic = { id: TOPIC_ID, name: 'orders', isInternal: false, partitions: [], configs }
    return { ...EMPTY_METADATA, topicsById: EMPTY_METADATA.topicsById.with(TOPIC_ID, topic) }
  }
  for (const [before, after, caughtUpMs, expected] of [
    [metadataOf(false), metadataOf(false), 5, []],
    [metadataOf(true), metadataOf(false), 5, ['compacted']],
    [metadataOf(true), metadataOf(false), 15, []],
  ] as const) {
    const cleanups = new TopicCleanups()
    cleanups.takeMetadata(before, 0)
    cleanups.takeMetadata(after, 10)
    const { reports, take } = follow(undefined, cleanups.of(TOPIC_ID, new Map([['delete.retention.ms', '1000']])))
    take([batch(0, 3)], 3, { afterMs: caughtUpMs })
    take([batch(4, 5)], 5, { afterMs: 20 })
    assert.deepEqual(reports, expected)
  }
})
