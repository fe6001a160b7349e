// The errors for idempotent producers while earlier batches are missing: rejected here, lost in a leader change, or rejected elsewhere.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import type { PeerCondition } from '#log/replicated-log/replicated-log.ts'
import { expectAccepted, idempotentProducerFields, produceExpectingError } from '../testing/partition-requests.ts'
import { batchOf, configWith, createPartitionFixture, NOW_MS, acksAllProduceRequest } from '../testing/fixture.ts'
import { MissingBatchTracker } from './missing-batches.ts'

test('a producer without state may start at any sequence, but not skip a rejected or lost batch', async () => {
  const { log, clock, partition } = createPartitionFixture()
  const early = (sequence: number): number =>
    produceExpectingError(partition, batchOf(['b'], idempotentProducerFields(sequence)))
  const tooFew = { inSyncReplicas: 0 }
  assert.equal(
    produceExpectingError(partition, batchOf(['a'], idempotentProducerFields(7)), tooFew),
    ErrorCode.NOT_ENOUGH_REPLICAS,
  )
  // This batch was sent before the producer saw the error. Accepting it would put it ahead of the rejected batch.
  assert.equal(early(8), ErrorCode.NOT_ENOUGH_REPLICAS)
  clock.stall(31_000)
  assert.equal(early(8), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  log.autoCommit = false
  assert.equal(expectAccepted(partition, batchOf(['a'], idempotentProducerFields(7))).baseOffset, 0)
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(0) })
  log.lead()
  await partition.producers.settled()
  assert.equal(early(8), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(31_000)
  assert.equal(expectAccepted(partition, batchOf(['a'], idempotentProducerFields(7))).baseOffset, 0)
  assert.equal(expectAccepted(partition, batchOf(['b'], idempotentProducerFields(8))).baseOffset, 1)
  assert.equal(expectAccepted(partition, batchOf(['c'], idempotentProducerFields(0, 1))).baseOffset, 2)
})

test('batches after a rejected one get the same error until it is appended or abandoned, or 30 s have passed', () => {
  const { log, clock, partition } = createPartitionFixture()
  const send = (sequence: number, epoch = 0): number | undefined => {
    const result = partition.produce(acksAllProduceRequest(batchOf(['a'], idempotentProducerFields(sequence, epoch))))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(0), undefined)
  log.refuseWith = 'storage-full'
  assert.equal(send(1), ErrorCode.KAFKA_STORAGE_ERROR)
  log.refuseWith = undefined
  assert.deepEqual([send(2), send(3)], Array(2).fill(ErrorCode.KAFKA_STORAGE_ERROR))
  // A duplicate of a stored batch must not change which batches are considered missing.
  assert.equal(send(0), undefined)
  // The first batch is retried, and a new one overtakes the others.
  assert.equal(send(1), undefined)
  assert.equal(send(4), ErrorCode.KAFKA_STORAGE_ERROR)
  assert.deepEqual([send(2), send(3), send(4)], [undefined, undefined, undefined])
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

test('batches wait in the same way across a sequence wraparound', () => {
  const { log, partition } = createPartitionFixture()
  const last = 2 ** 31 - 1
  const send = (sequence: number): number | undefined => {
    const result = partition.produce(acksAllProduceRequest(batchOf(['a'], idempotentProducerFields(sequence))))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(last - 1), undefined)
  log.refuseWith = 'storage-full'
  assert.equal(send(last), ErrorCode.KAFKA_STORAGE_ERROR)
  log.refuseWith = undefined
  assert.equal(send(0), ErrorCode.KAFKA_STORAGE_ERROR)
  assert.deepEqual([send(last), send(0), send(1)], [undefined, undefined, undefined])
})

test('a batch that a former leader rejected is awaited even if its successors arrive first', () => {
  const { log, clock, partition } = createPartitionFixture()
  const send = (sequence: number, producerId = 7): number | undefined => {
    const stamp = { producerId, producerEpoch: 0, baseSequence: sequence }
    const batch = batchOf(['a'], { producer: stamp })
    const result = partition.produce(acksAllProduceRequest(batch))
    return result.kind === 'refused' ? result.error : undefined
  }
  assert.equal(send(0), undefined)
  log.loseLeadership()
  log.lead()
  // Another node rejected sequences 1 to 3, and sequence 0 of a producer that is new here.
  assert.deepEqual([send(4), send(5)], Array(2).fill(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  assert.equal(send(1, 8), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.deepEqual([send(1), send(0, 8)], [undefined, undefined])
  assert.equal(send(4), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.deepEqual(
    [2, 3, 4, 5].map((sequence) => send(sequence)),
    Array(4).fill(undefined),
  )
  assert.equal(send(1, 8), undefined)
  clock.stall(3_600_000)
  assert.equal(send(7), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(3_000)
  assert.equal(send(7), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  // The missing batch never came, so its producer has to start a new epoch.
  clock.stall(1)
  assert.equal(send(7), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
})

test('an expired producer continues at once; another producer without state only after a wait', () => {
  const { log, clock, partition } = createPartitionFixture()
  expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  log.loseLeadership()
  log.lead()
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // An expired producer still may not skip a sequence, because another node may just have rejected that batch.
  assert.equal(
    produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(2))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  assert.equal(expectAccepted(partition, batchOf(['b'], idempotentProducerFields(1))).baseOffset, 1)
  const stamp = { producerId: 6, producerEpoch: 0, baseSequence: 3 }
  const other = () => batchOf(['c'], { producer: stamp })
  assert.equal(produceExpectingError(partition, other()), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  clock.stall(30_001)
  assert.equal(expectAccepted(partition, other()).baseOffset, 2)
})

for (const [peers, ledForSeconds, waitSeconds] of [
  ['none', 0, 30],
  ['none', 31, 0],
  ['responsive', 10, 20],
  ['responsive', 29, 3],
  ['responsive', 800, 3],
  ['responsive', 901, 0],
  ['silent', 800, 30],
  ['silent', 901, 3],
] as const) {
  test(`a producer without state waits ${waitSeconds} s for a leader of ${ledForSeconds} s whose peers are: ${peers}`, () => {
    const { log, clock, partition } = createPartitionFixture()
    clock.stall(3_600_000)
    log.loseLeadership()
    log.lead()
    clock.stall(ledForSeconds * 1_000)
    const host = { peerCondition: () => peers }
    const send = (sequence: number) =>
      partition.produce({ ...acksAllProduceRequest(batchOf(['a'], idempotentProducerFields(sequence))), host })
    let seconds = 0
    for (; seconds < 60 && send(3).kind === 'refused'; seconds++) clock.stall(1_001)
    assert.equal(seconds, waitSeconds)
    assert.deepEqual([send(3).kind, log.logEnd.offset], ['accepted', 1], 'a retry is deduplicated')
    assert.equal(send(2).kind, 'refused', 'a skipped batch is not taken for a duplicate')
  })
}

test('an expired producer also continues at once after a restart', async () => {
  const { log, clock, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // From now on the producer is recorded only in a snapshot.
  assert.equal((await partition.deleteRecords(-1)).error, ErrorCode.NONE)
  log.loseLeadership()
  partition.close()
  const { partition: next } = createPartitionFixture({ log })
  log.lead()
  await next.producers.settled()
  assert.equal(
    produceExpectingError(next, batchOf(['c'], idempotentProducerFields(2))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  assert.equal(expectAccepted(next, batchOf(['b'], idempotentProducerFields(1))).baseOffset, 1)
})

test('however many producers without state arrive at once, each is eventually accepted', () => {
  const { log, clock, partition } = createPartitionFixture()
  log.loseLeadership()
  log.lead()
  const batches = Array.from({ length: 10_010 }, (_, producerId) =>
    batchOf(['a'], { producer: { producerId, producerEpoch: 0, baseSequence: 3 } }),
  )
  const takenPerRound = Array.from({ length: 6 }, () => {
    const waiting = batches.splice(0)
    for (const batch of waiting) {
      if (partition.produce(acksAllProduceRequest(batch)).kind === 'refused') batches.push(batch)
    }
    clock.stall(15_001)
    return waiting.length - batches.length
  })
  assert.deepEqual(takenPerRound, [0, 0, 10_000, 0, 10, 0])
})

test("a new epoch of an expired producer starts at 0, whatever the previous epoch's sequence", () => {
  const { log, clock, partition } = createPartitionFixture()
  for (let sequence = 0; sequence < 9; sequence++) {
    expectAccepted(partition, batchOf(['a'], idempotentProducerFields(sequence)))
  }
  log.loseLeadership()
  log.lead()
  clock.stall(90_000_000)
  partition.producers.expire(86_400_000)
  // Another node rejected sequences 0 to 2.
  const third = () => batchOf(['b'], idempotentProducerFields(3, 1))
  assert.equal(produceExpectingError(partition, third()), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(expectAccepted(partition, batchOf(['b'], idempotentProducerFields(0, 1))).baseOffset, 9)
})

test('a batch that was rejected here but accepted by another leader is not missing', async () => {
  const { log, partition } = createPartitionFixture()
  const batch = batchOf(['a'], idempotentProducerFields(5))
  assert.equal(produceExpectingError(partition, batch, { inSyncReplicas: 0 }), ErrorCode.NOT_ENOUGH_REPLICAS)
  log.loseLeadership()
  assignBatchOffsetsAndEpoch(batch, asOffset(0), asLeaderEpoch(2))
  log.replicate(batch, asLeaderEpoch(2))
  log.lead()
  partition.producers.expire(0)
  assert.equal(expectAccepted(partition, batchOf(['b'], idempotentProducerFields(6))).baseOffset, 1)
})

test('after a leader change, a producer without state waits for a gap at any sequence', () => {
  const { log, partition } = createPartitionFixture()
  log.loseLeadership()
  log.lead()
  const batch = batchOf(['a'], idempotentProducerFields(2 ** 30 + 1))
  assert.equal(produceExpectingError(partition, batch), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

test('partitions share the slots for missing batches, and a batch without one is not skipped', () => {
  const { clock, memory, partition } = createPartitionFixture()
  const batch = (producerId: number, baseSequence: number) =>
    batchOf(['a'], { producer: { producerId, producerEpoch: 0, baseSequence } })
  memory.missingBatchSlots.free = 4
  for (let id = 0; id < 30; id++) produceExpectingError(partition, batch(id, 0), { inSyncReplicas: 0 })
  assert.equal(memory.missingBatchSlots.free, 0)
  assert.equal(produceExpectingError(partition, batch(29, 1)), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  for (const id of [0, 29]) expectAccepted(partition, batch(id, 0))
  assert.equal(memory.missingBatchSlots.free, 1)
  clock.stall(601_000)
  partition.producers.expire(86_400_000)
  assert.equal(memory.missingBatchSlots.free, 4)
  for (let id = 30; id < 60; id++) produceExpectingError(partition, batch(id, 0), { inSyncReplicas: 0 })
  partition.close()
  assert.equal(memory.missingBatchSlots.free, 4)
})

for (const [what, written, rejected, waitMs, outcome] of [
  ['its successor', [0], 2, 3_000, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER],
  ['that batch', [0], 1, 30_000, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER],
  ['the successor from a producer without state', [], 2, 30_000, undefined],
] as const) {
  test(`each new leader waits in full for a missing batch, although it rejected ${what} long ago`, () => {
    const { log, clock, partition } = createPartitionFixture()
    const send = (sequence: number): number | undefined => {
      const result = partition.produce(acksAllProduceRequest(batchOf(['a'], idempotentProducerFields(sequence))))
      return result.kind === 'refused' ? result.error : undefined
    }
    for (const sequence of written) assert.equal(send(sequence), undefined)
    log.loseLeadership()
    assert.equal(send(rejected), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    for (let epochs = 0; epochs < 2; epochs++) {
      log.loseLeadership()
      log.lead()
      for (const ms of [60_000, waitMs]) {
        clock.stall(ms)
        assert.equal(send(2), ErrorCode.NOT_LEADER_OR_FOLLOWER)
      }
    }
    clock.stall(1)
    assert.equal(send(2), outcome)
  })
}

const batchAt = (sequence: number, producerEpoch = 0): Uint8Array =>
  batchOf(['a'], idempotentProducerFields(sequence, producerEpoch))

test('a rejected batch is not skipped because its producer abandoned an earlier one long ago', () => {
  const { clock, partition } = createPartitionFixture()
  produceExpectingError(partition, batchAt(3), { inSyncReplicas: 0 })
  clock.stall(600_001)
  produceExpectingError(partition, batchAt(7), { inSyncReplicas: 0 })
  assert.equal(produceExpectingError(partition, batchAt(8)), ErrorCode.NOT_ENOUGH_REPLICAS)
  assert.equal(expectAccepted(partition, batchAt(7)).baseOffset, 0)
})

test('a missing batch holds back no batch of another producer epoch', () => {
  const { partition } = createPartitionFixture()
  produceExpectingError(partition, batchAt(3), { inSyncReplicas: 0 })
  assert.equal(expectAccepted(partition, batchAt(4, 1)).baseOffset, 0)
})

const corrupted = (batch: Uint8Array): Uint8Array => batch.with(-1, batch.at(-1)! ^ 1)

for (const [what, batch, error, successorError] of [
  ['ends if its retry is invalid', batchAt(3), 'INVALID_RECORD', 'OUT_OF_ORDER_SEQUENCE_NUMBER'],
  ['goes on if its retry is corrupted in transit', corrupted(batchAt(3)), 'CORRUPT_MESSAGE', 'NOT_ENOUGH_REPLICAS'],
  ['goes on if a later batch is invalid', batchAt(5), 'INVALID_RECORD', 'NOT_ENOUGH_REPLICAS'],
  ['goes on if a batch of another epoch is invalid', batchAt(3, 1), 'INVALID_RECORD', 'NOT_ENOUGH_REPLICAS'],
] as const) {
  test(`the wait for a rejected batch ${what}`, () => {
    const { partition } = createPartitionFixture()
    produceExpectingError(partition, batchAt(3), { inSyncReplicas: 0 })
    // These records have no key, so they are invalid while the topic is compacted.
    partition.config = configWith({ 'cleanup.policy': ['compact'] })
    assert.equal(produceExpectingError(partition, batch), ErrorCode[error])
    partition.config = configWith()
    assert.equal(produceExpectingError(partition, batchAt(4)), ErrorCode[successorError])
  })
}

test('a batch that was rejected before the partition was open is not skipped', () => {
  const { memory, partition } = createPartitionFixture()
  const missing = new MissingBatchTracker(memory.missingBatchSlots)
  const error = ErrorCode.NOT_LEADER_OR_FOLLOWER
  missing.add(5, { producerEpoch: 0, sequence: 0, error, sinceMs: NOW_MS, ledEpoch: undefined })
  partition.producers.sequences.adopt(missing)
  assert.equal(produceExpectingError(partition, batchAt(1)), error)
  for (const sequence of [0, 1]) assert.equal(expectAccepted(partition, batchAt(sequence)).baseOffset, sequence)
})

test('the wait for a batch that a silent peer may hold goes on when that peer wakes', () => {
  const { log, clock, partition } = createPartitionFixture()
  log.loseLeadership()
  log.lead()
  const sendAfter = (ms: number, peers: PeerCondition): string => {
    clock.stall(ms)
    return partition.produce({ ...acksAllProduceRequest(batchAt(3)), host: { peerCondition: () => peers } }).kind
  }
  assert.deepEqual(
    [sendAfter(60_000, 'silent'), sendAfter(30_000, 'responsive'), sendAfter(1, 'responsive')],
    ['refused', 'refused', 'accepted'],
  )
})

test('a first leader with silent peers may have been replaced, so it reports a gap as retriable', () => {
  const { partition } = createPartitionFixture()
  const afterGap = (peers: PeerCondition): number =>
    produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(2)), {
      host: { peerCondition: () => peers },
    })
  expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  assert.equal(afterGap('responsive'), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(afterGap('silent'), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})
