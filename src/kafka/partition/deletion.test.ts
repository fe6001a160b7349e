// Which topics let DeleteRecords or compaction remove their records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'
import { expectAccepted } from './testing/partition-requests.ts'
import { dataBatch, markerBatch } from './testing/transactional.ts'

const COMPACTED: Partial<TopicConfigs> = { 'cleanup.policy': ['compact'] }
const PROTECTED = { 'chronik.deletion.protection': true }
const RESTORING = { 'chronik.restoring': true }

/** Four records, of which the first two are only in tiered storage. The config takes effect afterwards. */
async function written(config: Partial<TopicConfigs> = {}) {
  const { log, partition } = createPartitionFixture()
  for (const value of 'abcd') {
    await expectAccepted(partition, batchOf([value])).completed
    log.roll()
  }
  assert.ok(await log.release(asOffset(2)))
  partition.config = { ...partition.config, ...config }
  return { log, partition }
}

async function deleting(offset: number, config: Partial<TopicConfigs>): Promise<number[]> {
  const { log, partition } = await written(config)
  return [(await partition.deleteRecords(offset)).error, log.logStart]
}

test('a compact-only topic refuses DeleteRecords, except for records that are only in tiered storage', async () => {
  assert.deepEqual(await deleting(3, COMPACTED), [ErrorCode.POLICY_VIOLATION, 0])
  assert.deepEqual(await deleting(0, COMPACTED), [ErrorCode.POLICY_VIOLATION, 0])
  assert.deepEqual(await deleting(2, COMPACTED), [ErrorCode.NONE, 2])
  assert.deepEqual(await deleting(3, { 'cleanup.policy': ['compact', 'delete'] }), [ErrorCode.NONE, 3])
})

test('a protected topic refuses DeleteRecords', async () => {
  for (const offset of [2, -1]) assert.deepEqual(await deleting(offset, PROTECTED), [ErrorCode.POLICY_VIOLATION, 0])
})

test('a restore may set the log start offset of a compacted or protected topic', async () => {
  assert.deepEqual(await deleting(3, { ...COMPACTED, ...PROTECTED, ...RESTORING }), [ErrorCode.NONE, 3])
})

test('the log start moves only after producer state is saved, which a request that moves nothing does not need', async () => {
  const { log, partition } = await written()
  await partition.deleteRecords(1)
  partition.producers.ensureSnapshotCovers = () => Promise.resolve(false)
  assert.deepEqual([(await partition.deleteRecords(2)).error, log.logStart], [ErrorCode.KAFKA_STORAGE_ERROR, 1])
  assert.deepEqual(await partition.deleteRecords(1), { error: ErrorCode.NONE, logStart: 1 })
})

test('markers are deleted only after a snapshot is saved, even if no producer is remembered', async () => {
  const { log, partition } = createPartitionFixture()
  for (const batch of [dataBatch(1, 'aborted'), markerBatch(1, false)]) log.append(batch)
  log.commit()
  partition.producers.state.forgetBelow(log.logEnd.offset)
  assert.equal(partition.producers.state.size, 0)
  log.snapshots.save = () => Promise.resolve(false)
  assert.deepEqual([(await partition.deleteRecords(2)).error, log.logStart], [ErrorCode.KAFKA_STORAGE_ERROR, 0])
})

test('the leader warns when records of an open transaction are deleted', async () => {
  const { log, logger, partition } = createPartitionFixture()
  for (const batch of [batchOf(['plain']), dataBatch(1, 'open')]) log.append(batch)
  log.commit()
  await partition.deleteRecords(1)
  assert.equal(logger.messages.length, 0)
  await partition.deleteRecords(2)
  assert.match(logger.messages.join(), /records of an open transaction were deleted/)
})

test('R10: a repeated DeleteRecords does not succeed while only the leader has the log start offset', async () => {
  const { log, partition } = await written()
  await log.advanceLogStart(asOffset(3))
  log.advanceLogStart = () => Promise.resolve({ kind: 'unknown', reason: 'leadership-lost' })
  assert.deepEqual(await partition.deleteRecords(3), { error: ErrorCode.REQUEST_TIMED_OUT, logStart: -1 })
})

test('only a compacted topic is due for compaction, and not during a restore', async () => {
  const isDue = async (config: Partial<TopicConfigs>) =>
    (await (await written(config)).partition.compactionDueBytes()) > 0
  assert.deepEqual(
    [await isDue(COMPACTED), await isDue({}), await isDue({ ...COMPACTED, ...RESTORING })],
    [true, false, false],
  )
})

test('a full disk seals the active segment for compaction, while the topic is compacted', async () => {
  for (const policy of ['compact', 'delete'] as const) {
    const { log, partition } = await written()
    for (let i = 0; i < 2; i++) await expectAccepted(partition, batchOf(['x'.repeat(2 ** 19)])).completed
    partition.config = { ...partition.config, ...COMPACTED }
    await partition.compactionDueBytes()
    partition.config = { ...partition.config, 'cleanup.policy': [policy] }
    let isSealed = false
    log.roll = () => void (isSealed = true)
    await partition.freeDiskSpace()
    assert.equal(isSealed, policy === 'compact')
  }
})
