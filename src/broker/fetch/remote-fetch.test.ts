// A fetch some of whose partitions are read from the object store: it holds up no other, and passes over nothing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ObjectStoreError } from '../../objects/object-store.ts'
import type { FetchAnswer } from '../../partition/fetch.ts'
import { produced } from '../../partition/testing/asking.ts'
import { batchOf, fixture } from '../../partition/testing/fixture.ts'
import { FakeRemoteLog } from '../../partition/testing/fake-remote-log.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { ReplicatedLogDouble } from '../../replicated-log/testing/double.ts'
import { fetchOf } from '../testing/fetch-of.ts'

const VALUE_BYTES = 500
const BATCH_BYTES = batchOf(['x'.repeat(VALUE_BYTES)]).length

/** Of ten batches; `older`: the first eight are only there. */
async function partitionOf(where: 'here' | 'older', valueBytes = VALUE_BYTES) {
  const log = new ReplicatedLogDouble()
  const writer = fixture({ log }).partition
  for (let i = 0; i < 10; i++) {
    await produced(writer, batchOf(['x'.repeat(valueBytes)])).completed
  }
  if (where === 'here') return { log, older: undefined, partition: writer }
  const older = new FakeRemoteLog(log, log.highWatermark)
  assert.ok(await log.release(older.end))
  const { partition } = fixture({ log, older })
  return { log, older, partition }
}

const fetched = (...given: Parameters<typeof fetchOf>) => fetchOf(...given).fetch.run()

const batches = (answers: readonly FetchAnswer[]): number[] =>
  answers.map(({ records }) => Math.round((records?.bytes ?? 0) / BATCH_BYTES))

test('a partition whose records are on their way holds up no other, and has its turn once they are here', async (t) => {
  const [old, here] = [await partitionOf('older'), await partitionOf('here')]
  const bucket = Promise.withResolvers<void>()
  old.older!.bucket = bucket.promise
  const partitions = [old.partition, here.partition]
  const first = await fetched(t, partitions)
  assert.deepEqual(batches(first), [0, 10])
  assert.deepEqual([first[0]!.error, first[0]!.highWatermark], [ErrorCode.NONE, 10])
  // They are in the cache, and the other partition has enough, as always.
  bucket.resolve()
  assert.deepEqual(batches(await fetched(t, partitions)), [10, 10])
})

test('where nothing else is there, the fetch waits for them, and for no longer than it may', async (t) => {
  const { older, partition } = await partitionOf('older')
  const bucket = Promise.withResolvers<void>()
  older!.bucket = bucket.promise
  const waiting = fetched(t, [partition], { maxWaitMs: 0 })
  assert.deepEqual(batches(await fetched(t, [partition], { remoteWaitMs: 1 })), [0])
  bucket.resolve()
  assert.deepEqual(batches(await waiting), [10])
})

test('what is written meanwhile elsewhere ends the wait', async (t) => {
  const { older, partition } = await partitionOf('older')
  older!.bucket = new Promise(() => {})
  const tailed = fixture().partition
  const waiting = fetched(t, [partition, tailed])
  await new Promise(setImmediate)
  await produced(tailed, batchOf(['x'.repeat(VALUE_BYTES)])).completed
  assert.deepEqual(batches(await waiting), [0, 1])
})

test('a store that fails is told as an error that clients ask again for', async (t) => {
  const { older, partition } = await partitionOf('older')
  older!.failure = new ObjectStoreError('unavailable', 'it is down')
  const [found] = await fetched(t, [partition])
  assert.equal(found!.error, ErrorCode.KAFKA_STORAGE_ERROR)
})

test('limits hold over both, and neither takes the bytes of the other', async (t) => {
  const all = [
    await partitionOf('older'),
    await partitionOf('older'),
    await partitionOf('here'),
    await partitionOf('here'),
  ]
  const partitions = all.map(({ partition }) => partition)
  const found = await fetched(t, partitions, { maxBytes: 10 * BATCH_BYTES })
  assert.deepEqual(batches(found), [5, 0, 5, 0])
  assert.equal(all[1]!.older!.reads, 0)
})

test('a batch that is larger than all limits comes all the same', async (t) => {
  const { partition } = await partitionOf('older', 50_000)
  const [found] = await fetched(t, [partition], { maxBytes: 1 })
  assert.equal(found!.records?.next, 1)
})
