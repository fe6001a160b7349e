// What idempotent producers are told while batches of theirs are missing: refused here, lost with a leadership, or refused elsewhere.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '../../base/brand.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { stampBatches } from '../../records/batch-header.ts'
import { produced, producer, refusal } from '../testing/asking.ts'
import { batchOf, fixture, request } from '../testing/fixture.ts'

test('a producer without state goes on anywhere, but not past a batch of its own that was refused or lost', async () => {
  const { log, clock, partition } = fixture()
  const early = (sequence: number): number => refusal(partition, batchOf(['b'], producer(sequence)))
  const tooFew = { inSyncReplicas: 0 }
  assert.equal(refusal(partition, batchOf(['a'], producer(7)), tooFew), ErrorCode.NOT_ENOUGH_REPLICAS)
  // Sent before the answer came: taken now, it would be before the other for ever.
  assert.equal(early(8), ErrorCode.NOT_ENOUGH_REPLICAS)
  clock.stall(31_000)
  assert.equal(early(8), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  log.autoCommit = false
  assert.equal(produced(partition, batchOf(['a'], producer(7))).baseOffset, 0)
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(0) })
  log.lead()
  await partition.producers.settled()
  assert.equal(early(8), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(31_000)
  assert.equal(produced(partition, batchOf(['a'], producer(7))).baseOffset, 0)
  assert.equal(produced(partition, batchOf(['b'], producer(8))).baseOffset, 1)
  // A new epoch has nothing to wait for.
  assert.equal(produced(partition, batchOf(['c'], producer(0, 1))).baseOffset, 2)
})

test('what follows a refused batch is refused alike, until that is in the log, is given up, or 30 s have passed', () => {
  const { log, clock, partition } = fixture()
  const send = (sequence: number, epoch = 0): number | undefined => {
    const result = partition.produce(request(batchOf(['a'], producer(sequence, epoch))))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(0), undefined)
  log.refuseWith = 'storage-full'
  assert.equal(send(1), ErrorCode.KAFKA_STORAGE_ERROR)
  log.refuseWith = undefined
  assert.deepEqual([send(2), send(3)], Array(2).fill(ErrorCode.KAFKA_STORAGE_ERROR))
  // A retry of what is there says nothing of the others.
  assert.equal(send(0), undefined)
  // The first comes again; a new one overtakes the others.
  assert.equal(send(1), undefined)
  assert.equal(send(4), ErrorCode.KAFKA_STORAGE_ERROR)
  assert.deepEqual([send(2), send(3), send(4)], [undefined, undefined, undefined])
  // Nothing was refused that could come before.
  assert.equal(send(7), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  log.refuseWith = 'not-leader'
  assert.equal(send(5), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  log.refuseWith = undefined
  clock.stall(30_000)
  assert.equal(send(6), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(1)
  assert.equal(send(6), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(send(0, 1), undefined)
})

test('sequences that begin anew wait as others do', () => {
  const { log, partition } = fixture()
  const last = 2 ** 31 - 1
  const send = (sequence: number): number | undefined => {
    const result = partition.produce(request(batchOf(['a'], producer(sequence))))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(last - 1), undefined)
  log.refuseWith = 'storage-full'
  assert.equal(send(last), ErrorCode.KAFKA_STORAGE_ERROR)
  log.refuseWith = undefined
  assert.equal(send(0), ErrorCode.KAFKA_STORAGE_ERROR)
  assert.deepEqual([send(last), send(0), send(1)], [undefined, undefined, undefined])
})

test('what a former leader refused is waited for, though what follows comes first', () => {
  const { log, clock, partition } = fixture()
  const send = (sequence: number, producerId = 7): number | undefined => {
    const stamp = { producerId, producerEpoch: 0, baseSequence: sequence }
    const batch = batchOf(['a'], { producer: stamp })
    const result = partition.produce(request(batch))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(0), undefined)
  log.loseLeadership()
  log.lead()
  // Another node refused 1 to 3, and 0 of a producer that is new here.
  assert.deepEqual([send(4), send(5)], Array(2).fill(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  assert.equal(send(1, 8), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.deepEqual([send(1), send(0, 8)], [undefined, undefined])
  assert.equal(send(4), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.deepEqual(
    [2, 3, 4, 5].map((sequence) => send(sequence)),
    Array(4).fill(undefined),
  )
  assert.equal(send(1, 8), undefined)
  // However late that is, and after whatever was refused long ago.
  clock.stall(3_600_000)
  assert.equal(send(7), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(3_000)
  assert.equal(send(7), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  // It never came: its producer has to begin anew.
  clock.stall(1)
  assert.equal(send(7), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test('a producer that rested until it was forgotten goes on at once, another without state after 30 s', () => {
  const { log, clock, partition } = fixture()
  produced(partition, batchOf(['a'], producer(0)))
  log.loseLeadership()
  log.lead()
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // Though not past what another node has just refused.
  assert.equal(refusal(partition, batchOf(['c'], producer(2))), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(produced(partition, batchOf(['b'], producer(1))).baseOffset, 1)
  const stamp = { producerId: 6, producerEpoch: 0, baseSequence: 3 }
  const other = () => batchOf(['c'], { producer: stamp })
  assert.equal(refusal(partition, other()), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(30_001)
  assert.equal(produced(partition, other()).baseOffset, 2)
})

test('a producer that rested until it was forgotten goes on at once after a restart, too', async () => {
  const { log, clock, partition } = fixture()
  await produced(partition, batchOf(['a'], producer(0))).completed
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // From now on a snapshot is all that tells of it.
  assert.equal((await partition.deleteRecords(-1)).error, ErrorCode.NONE)
  log.loseLeadership()
  partition.close()
  const { partition: next } = fixture({ log })
  log.lead()
  await next.producers.settled()
  assert.equal(refusal(next, batchOf(['c'], producer(2))), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(produced(next, batchOf(['b'], producer(1))).baseOffset, 1)
})

test('however many producers without state come at once, each is taken in the end', () => {
  const { log, clock, partition } = fixture()
  log.loseLeadership()
  log.lead()
  const batches = Array.from({ length: 10_010 }, (_, producerId) =>
    batchOf(['a'], { producer: { producerId, producerEpoch: 0, baseSequence: 3 } }),
  )
  const takenPerRound = Array.from({ length: 6 }, () => {
    const waiting = batches.splice(0)
    for (const batch of waiting) {
      if (partition.produce(request(batch)).kind === 'refused') batches.push(batch)
    }
    clock.stall(15_001)
    return waiting.length - batches.length
  })
  assert.deepEqual(takenPerRound, [0, 0, 10_000, 0, 10, 0])
})

test('a new epoch of a producer that was forgotten begins at 0, wherever the one before had come to', () => {
  const { log, clock, partition } = fixture()
  for (let sequence = 0; sequence < 9; sequence++) {
    produced(partition, batchOf(['a'], producer(sequence)))
  }
  log.loseLeadership()
  log.lead()
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // Another node refused 0 to 2.
  const third = () => batchOf(['b'], producer(3, 1))
  assert.equal(refusal(partition, third()), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(produced(partition, batchOf(['b'], producer(0, 1))).baseOffset, 9)
})

test('what was refused here and taken by another leader is not missing', async () => {
  const { log, partition } = fixture()
  const batch = batchOf(['a'], producer(5))
  assert.equal(refusal(partition, batch, { inSyncReplicas: 0 }), ErrorCode.NOT_ENOUGH_REPLICAS)
  log.loseLeadership()
  stampBatches(batch, asOffset(0), asLeaderEpoch(2))
  log.replicate(batch, asLeaderEpoch(2))
  log.lead()
  partition.producers.expire(0)
  assert.equal(produced(partition, batchOf(['b'], producer(6))).baseOffset, 1)
})
