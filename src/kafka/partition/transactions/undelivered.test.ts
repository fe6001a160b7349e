// The count of markers and aborted records that lag leaves out. It must never include a record that a consumer gets.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { StoreError } from '#log/storage/store.ts'
import { batchOf, createPartitionFixture } from '../testing/fixture.ts'
import { dataBatch, markerBatch } from '../testing/transactional.ts'

function committed(batches: readonly Uint8Array[]) {
  const { log, partition } = createPartitionFixture()
  for (const batch of batches) log.append(batch)
  log.commit()
  const countFrom = (from: number) => partition.countUndelivered(asOffset(from), log.highWatermark)
  const failReads = (error: Error): void => {
    log.read = () => {
      throw error
    }
  }
  return { countFrom, failReads }
}

test("only the offsets from the consumer's position to the LSO are counted", async () => {
  const aborted = [dataBatch(1, 'aborted'), dataBatch(1, 'aborted', 1), markerBatch(1, false)]
  const { countFrom } = committed([...aborted, dataBatch(2, 'open'), dataBatch(2, 'open', 1)])
  assert.deepEqual(await Promise.all([0, 1, 2, 3, 4, 5].map(countFrom)), [3, 2, 1, 0, 0, 0])
})

test('a log without transactions is not read', async () => {
  const { countFrom, failReads } = committed([batchOf(['plain'])])
  failReads(new Error('it was read'))
  assert.equal(await countFrom(0), 0)
})

test('if the log cannot be read, only the offsets after the last record are counted', async () => {
  const transaction = (id: number) => [dataBatch(id, 'committed'), markerBatch(id, true)]
  const { countFrom, failReads } = committed([1, 2].flatMap(transaction))
  assert.equal(await countFrom(0), 2)
  for (const error of [new StoreError('corrupt', 'a flipped bit'), new DiskError('EACCES', 'open', 'segment')]) {
    failReads(error)
    assert.equal(await countFrom(0), 1)
  }
  failReads(new TypeError('a bug'))
  await assert.rejects(countFrom(0), TypeError)
})
