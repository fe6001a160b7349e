// Which batch may begin a transaction, and which marker may end one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset } from '#foundation/base/brand.ts'
import { firstEpochOfNextEra } from '#foundation/base/era.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { batchOf, configWith, createPartitionFixture, acksAllProduceRequest } from '../testing/fixture.ts'
import {
  dataBatch,
  writeCommitMarkerAt,
  fetchCommitted,
  addToTransactionAt,
  readCommitted,
  sendBatch,
} from '../testing/transactional.ts'

const { NONE, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode

test('only the first batch of a transaction needs a join, and only a committed marker moves the LSO', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  assert.equal(sendBatch(partition, dataBatch(1, 'a')), NOT_ENOUGH_REPLICAS)
  assert.equal(sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 10)), NONE)
  assert.equal(sendBatch(partition, dataBatch(1, 'b', 1)), NONE)
  const plain = batchOf(['c'], { producer: { producerId: 1, producerEpoch: 0, baseSequence: 2 } })
  assert.equal(sendBatch(partition, plain), ErrorCode.INVALID_TXN_STATE)
  const ended = writeCommitMarkerAt(partition, 11)
  log.commit(asOffset(2))
  assert.equal(partition.lastStableOffset, 0)
  log.commit()
  assert.equal(await ended, NONE)
  assert.deepEqual(await readCommitted(partition), ['a', 'b'])
  assert.equal(sendBatch(partition, dataBatch(1, 'late', 2)), NOT_ENOUGH_REPLICAS)
})

test('the coordinator is not asked again while the transaction is open in the same producer epoch', () => {
  const { partition } = createPartitionFixture()
  sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 10))
  const asks = (producerEpoch: number): boolean =>
    partition.transactions.beginJoin({ producerId: 1, producerEpoch }) !== undefined
  assert.deepEqual([asks(0), asks(1)], [false, true])
})

test("a join is invalidated by its own marker or a leader change, but not by the previous transaction's marker", async () => {
  const { log, partition } = createPartitionFixture()
  const overtaken = addToTransactionAt(partition, 10)
  await writeCommitMarkerAt(partition, 11)
  await writeCommitMarkerAt(partition, 5)
  assert.equal(sendBatch(partition, dataBatch(1, 'a'), overtaken), NOT_ENOUGH_REPLICAS)
  const ofOldLeader = addToTransactionAt(partition, 20)
  log.lead()
  assert.equal(sendBatch(partition, dataBatch(1, 'a'), ofOldLeader), NOT_ENOUGH_REPLICAS)
  const next = addToTransactionAt(partition, 30, 1)
  await writeCommitMarkerAt(partition, 21, { producerEpoch: 1, transactionVersion: 2 })
  assert.equal(sendBatch(partition, dataBatch(1, 'a', 0, 1), next), NONE)
})

for (const [what, marker, expected] of [
  ['of transaction version 1', {}, []],
  ['of a later epoch', { transactionVersion: 2, producerEpoch: 2 }, []],
  ['of its own epoch', { transactionVersion: 2, producerEpoch: 1 }, ['before']],
] as const) {
  test(`after an accepted loss, a commit ${what} ${expected.length > 0 ? 'ends' : 'does not adopt'} an open transaction`, async () => {
    const { log, logger, partition } = createPartitionFixture()
    sendBatch(partition, dataBatch(1, 'before'), addToTransactionAt(partition, 10))
    log.lead({ epoch: firstEpochOfNextEra(log.role.epoch) })
    assert.equal(sendBatch(partition, dataBatch(1, 'after', 1)), ErrorCode.INVALID_TXN_STATE)
    assert.equal(await writeCommitMarkerAt(partition, 21, marker), NONE)
    assert.deepEqual(await readCommitted(partition), expected)
    assert.equal(logger.lines.length, 1 - expected.length)

    assert.equal(sendBatch(partition, dataBatch(1, 'a', 0, 3), addToTransactionAt(partition, 30, 3)), NONE)
    log.lead()
    assert.equal(sendBatch(partition, dataBatch(1, 'b', 1, 3)), NONE)
    await writeCommitMarkerAt(partition, 31, { producerEpoch: 3 })
    assert.deepEqual(await readCommitted(partition), [...expected, 'a', 'b'])
  })
}

test("a commit of records from before a loss in the coordinator's log is logged", async () => {
  const { log, logger, partition } = createPartitionFixture()
  sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 10))
  await writeCommitMarkerAt(partition, 5, {
    position: { coordinatorEpoch: firstEpochOfNextEra(log.role.epoch), offset: 5 },
  })
  assert.match(JSON.stringify(logger.lines), /may include aborted records/)
})

test('a late marker does not end the next transaction', async () => {
  const { log, partition } = createPartitionFixture()
  await writeCommitMarkerAt(partition, 11, { position: { coordinatorEpoch: 1, offset: 11 } })
  sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 20))
  const fenced = ErrorCode.TRANSACTION_COORDINATOR_FENCED
  assert.equal(await writeCommitMarkerAt(partition, 11), fenced)
  assert.equal(await writeCommitMarkerAt(partition, 21, { transactionVersion: 2 }), ErrorCode.INVALID_PRODUCER_EPOCH)
  log.lead()
  assert.equal(await writeCommitMarkerAt(partition, 11, { leaderEpoch: 1 }), ErrorCode.FENCED_LEADER_EPOCH)
  assert.equal(await writeCommitMarkerAt(partition, 0, { position: { coordinatorEpoch: 0, offset: 99 } }), fenced)
  assert.equal(partition.transactions.unendedTransactions().length, 1)
  assert.equal(await writeCommitMarkerAt(partition, 21, { producerEpoch: 1, committed: false }), NONE)
  assert.equal(sendBatch(partition, dataBatch(1, 'zombie', 1)), ErrorCode.INVALID_PRODUCER_EPOCH)
})

test('a join admits only a batch of its own producer and epoch', () => {
  const { partition } = createPartitionFixture()
  const join = addToTransactionAt(partition, 10)
  assert.equal(sendBatch(partition, dataBatch(1, 'a', 0, 1), join), NOT_ENOUGH_REPLICAS)
  assert.equal(sendBatch(partition, dataBatch(2, 'a'), join), NOT_ENOUGH_REPLICAS)
  assert.equal(sendBatch(partition, dataBatch(1, 'a'), join), NONE)
})

test("a marker of an earlier producer epoch does not end a later epoch's transaction", async () => {
  const { log, partition } = createPartitionFixture()
  sendBatch(partition, dataBatch(1, 'a', 0, 1), addToTransactionAt(partition, 10, 1))
  assert.equal(await writeCommitMarkerAt(partition, 11), ErrorCode.INVALID_PRODUCER_EPOCH)
  assert.equal(log.logEnd.offset, 1)
})

test('the retries of an uncommitted marker wait for it, but a new coordinator writes its own', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 10))
  const results: ErrorCode[] = []
  for (const coordinatorEpoch of [1, 1, 1, 2, 2]) {
    const ended = writeCommitMarkerAt(partition, 11, { position: { coordinatorEpoch, offset: 11 } })
    void ended.then((error) => results.push(error))
  }
  assert.equal(log.logEnd.offset, 3)
  for (const [offset, answered] of [
    [1, 0],
    [2, 3],
    [3, 5],
  ] as const) {
    log.commit(asOffset(offset))
    await new Promise((resolve) => setImmediate(resolve))
    assert.deepEqual(results, Array(answered).fill(NONE))
  }
})

test('a sequence from before the marker is no duplicate, and later batches do not overtake a failed join', async () => {
  const { partition } = createPartitionFixture()
  const failed = { kind: 'refused', error: NOT_ENOUGH_REPLICAS, message: null } as const
  assert.equal(sendBatch(partition, dataBatch(1, 'a'), failed), NOT_ENOUGH_REPLICAS)
  assert.equal(sendBatch(partition, dataBatch(1, 'b', 1), addToTransactionAt(partition, 10)), NOT_ENOUGH_REPLICAS)
  for (let i = 0; i < 7; i++) {
    const join = i === 0 ? addToTransactionAt(partition, 10) : undefined
    assert.equal(sendBatch(partition, dataBatch(1, 'a', i), join), NONE)
  }
  await writeCommitMarkerAt(partition, 11, { committed: false })
  for (const sequence of [0, 6]) {
    const error = sendBatch(partition, dataBatch(1, 'new', sequence), addToTransactionAt(partition, 20))
    assert.equal(error, OUT_OF_ORDER_SEQUENCE_NUMBER)
  }
  assert.equal(sendBatch(partition, dataBatch(1, 'new', 7), addToTransactionAt(partition, 20)), NONE)
})

test('an expired producer may continue at any sequence after a marker, but only at 0 in version 2', async () => {
  const { partition } = createPartitionFixture()
  await writeCommitMarkerAt(partition, 1)
  const sent = { ...acksAllProduceRequest(dataBatch(1, 'a', 9)), join: addToTransactionAt(partition, 2) }
  assert.equal(partition.produce({ ...sent, hasEpochPerTransaction: true }).kind, 'refused')
  assert.equal(partition.produce(sent).kind, 'accepted')
})

test('an orphan is aborted only if unchanged since it was listed, and a later epoch never adopts its records', async () => {
  const { clock, partition } = createPartitionFixture()
  const { transactions, producers } = partition
  sendBatch(partition, dataBatch(1, 'a'), addToTransactionAt(partition, 10))
  clock.stall(7_200_000)
  producers.expire(1000)
  assert.equal(producers.oldestTransactionAgeMs, 7_200_000)
  const [listed] = transactions.unendedTransactions()
  assert.equal(sendBatch(partition, dataBatch(1, 'b', 1)), NONE)
  assert.equal(await transactions.abortOrphan(listed!), ErrorCode.INVALID_TXN_STATE)
  assert.equal(await transactions.abortOrphan(transactions.unendedTransactions()[0]!), NONE)
  sendBatch(partition, dataBatch(1, 'c', 2), addToTransactionAt(partition, 20))
  sendBatch(partition, dataBatch(1, 'd', 0, 1), addToTransactionAt(partition, 30, 1))
  await writeCommitMarkerAt(partition, 31, { producerEpoch: 1 })
  assert.deepEqual(await readCommitted(partition), ['d'])
})

test('a restore may leave a transaction open, and no marker is written until it is over', async () => {
  const { partition } = createPartitionFixture({ config: { 'chronik.restoring': true } })
  assert.equal(partition.restore({ records: dataBatch(1, 'a'), at: 0 }).kind, 'accepted')
  const [open] = partition.transactions.unendedTransactions()
  assert.equal(await partition.transactions.abortOrphan(open!), NOT_ENOUGH_REPLICAS)
  partition.config = configWith()
  assert.equal(await partition.transactions.abortOrphan(open!), NONE)
  assert.equal(partition.lastStableOffset, 2)
  assert.deepEqual(await readCommitted(partition), [])
})

test('a second restore keeps a restored transaction apart from the next one of its producer', async () => {
  const restoring = () => createPartitionFixture({ config: { 'chronik.restoring': true } }).partition
  for (const values of [['new'], []]) {
    const [first, second] = [restoring(), restoring()]
    first.restore({ records: dataBatch(1, 'orphan'), at: 0 })
    first.config = configWith()
    for (const value of values) sendBatch(first, dataBatch(1, value), addToTransactionAt(first, 10))
    assert.equal(await writeCommitMarkerAt(first, 11), NONE)
    for (const open of first.transactions.unendedTransactions()) {
      await first.transactions.abortOrphan(open)
    }
    await first.stable.load()
    const records = Buffer.concat((await fetchCommitted(first, 0)).records!.chunks)
    assert.equal(second.restore({ records, at: 0 }).kind, 'accepted')
    assert.deepEqual([await readCommitted(first), await readCommitted(second)], [values, values])
  }
})
