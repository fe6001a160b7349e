// Producer state under a small memory budget: no retry is ever appended twice (law R12).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '../../base/brand.ts'
import { FeatureLevel } from '../../base/format-level.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { assignBatchOffsetsAndEpoch } from '../../records/batch-header.ts'
import { ReplicatedLogDouble } from '../../replicated-log/testing/double.ts'
import type { Partition } from '../partition.ts'
import { acksAllProduceRequest, batchOf, createPartitionFixture } from '../testing/fixture.ts'
import { expectAccepted, produceExpectingError } from '../testing/partition-requests.ts'
import { dataBatch, markerBatch } from '../testing/transactional.ts'
import { encodeProducerSnapshot } from './producer-snapshot.ts'

const WINDOW_MS = 60_000
/** Holds 3 unpacked entries and about 450 packed ones. */
const SMALL = { bytesMax: 8_000, retryWindowMs: WINDOW_MS }

const batch = (producerId: number, baseSequence = 0, producerEpoch = 0): Uint8Array =>
  batchOf(['v'], { producer: { producerId, producerEpoch, baseSequence } })

function flood(partition: Partition, firstId: number, count: number): void {
  for (let id = firstId; id < firstId + count; id++) expectAccepted(partition, batch(id))
}

async function restart(log: ReplicatedLogDouble, options: Parameters<typeof createPartitionFixture>[0] = {}) {
  const restarted = createPartitionFixture({ ...options, log })
  await restarted.partition.producers.settled()
  return restarted
}

async function saveSnapshot({ log, producers }: Partition, level: number): Promise<number | undefined> {
  const bytes = encodeProducerSnapshot(producers.state, level)
  await log.snapshots.save(log.logEnd, bytes)
  return bytes[0]
}

test('a packed producer is deduplicated as before, also after a restart from either snapshot format', async () => {
  for (const level of [FeatureLevel.PACKED_PRODUCERS, FeatureLevel.PACKED_PRODUCERS - 1]) {
    const { log, partition, memory } = createPartitionFixture({ memory: SMALL, level })
    for (let sequence = 0; sequence < 7; sequence++) expectAccepted(partition, batch(1, sequence))
    flood(partition, 100, 200)
    assert.ok(partition.producers.state.packed.get(1) !== undefined)
    assert.equal(memory.pressure(), 0)
    assert.equal(partition.produce(acksAllProduceRequest(batch(1, 0))).kind, 'accepted')
    assert.equal(await saveSnapshot(partition, level), level === FeatureLevel.PACKED_PRODUCERS ? 4 : 2)
    const restarted = (await restart(log, { memory: SMALL, level })).partition
    assert.equal(restarted.producers.state.size, 201)
    assert.equal(expectAccepted(restarted, batch(1, 4)).baseOffset, 4)
    assert.equal(expectAccepted(restarted, batch(150)).baseOffset, 57)
    assert.equal(produceExpectingError(restarted, batch(1, 9)), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    assert.equal(expectAccepted(restarted, batch(1, 7)).baseOffset, 207)
  }
})

test('under pressure, only producers that have been idle for the retry window expire', () => {
  const counts = { expired: 0, evicted: 0 }
  const { partition, memory, clock } = createPartitionFixture({
    memory: { ...SMALL, onExpired: (n) => (counts.expired += n), onEvicted: (n) => (counts.evicted += n) },
  })
  flood(partition, 1_000, 200)
  clock.stall(WINDOW_MS - 1_000)
  flood(partition, 2_000, 250)
  assert.ok(memory.pressure() > 0)
  assert.deepEqual(counts, { expired: 0, evicted: 0 })
  clock.stall(1_000)
  for (let i = 0; i < 10; i++) memory.pressure()
  assert.equal(memory.pressure(), 0)
  const { state } = partition.producers
  assert.deepEqual([counts.expired, counts.evicted], [450 - state.size, 0])
  assert.equal(state.get(1_000), undefined)
  for (let id = 2_000; id < 2_250; id++) assert.ok(state.get(id) !== undefined)
})

test('the batches of an evicted producer are refused for the retry window, also after a restart', async () => {
  const { log, partition, memory } = createPartitionFixture({ memory: SMALL })
  for (let id = 1_000; id < 2_000; id++) {
    expectAccepted(partition, batch(id))
    assert.ok(memory.bytes <= SMALL.bytesMax)
  }
  assert.equal(memory.pressure() > 0.5, true)
  await saveSnapshot(partition, FeatureLevel.PACKED_PRODUCERS)
  const { partition: restarted, clock } = await restart(log, { memory: { retryWindowMs: WINDOW_MS } })
  for (const leader of [partition, restarted]) {
    for (let id = 1_003; id < 2_000; id++) leader.produce(acksAllProduceRequest(batch(id)))
    assert.equal(log.logEnd.offset, 1_000)
    assert.equal(produceExpectingError(leader, batch(1_000)), ErrorCode.REQUEST_TIMED_OUT)
    assert.ok(leader.producers.state.remembers(1_000, asOffset(0)))
  }
  // A new epoch, and an id outside the evicted range, can't be a retry.
  expectAccepted(restarted, batch(1_001, 0, 1))
  expectAccepted(restarted, batch(7))
  clock.stall(WINDOW_MS - 1)
  assert.equal(produceExpectingError(restarted, batch(1_002, 1)), ErrorCode.REQUEST_TIMED_OUT)
  clock.stall(1)
  expectAccepted(restarted, batch(1_002, 1))
})

test('a follower with a smaller budget refuses a retry that precedes what it knows of the producer', () => {
  const log = new ReplicatedLogDouble({ follower: true })
  const { partition, memory } = createPartitionFixture({ log, memory: SMALL })
  const replicate = (bytes: Uint8Array): void => {
    assignBatchOffsetsAndEpoch(bytes, log.logEnd.offset, asLeaderEpoch(1))
    log.replicate(bytes, asLeaderEpoch(1))
  }
  for (const bytes of [batch(1), dataBatch(2, 'open'), dataBatch(3, 'ended'), markerBatch(3, true)]) replicate(bytes)
  for (let id = 1_000; id < 1_700; id++) replicate(batch(id))
  const { state } = partition.producers
  assert.deepEqual(
    [1, 2, 3].map((id) => state.get(id)?.producerId),
    [undefined, 2, 3],
  )
  assert.ok(memory.bytes <= SMALL.bytesMax)
  replicate(batch(1, 1))
  log.lead()
  assert.equal(produceExpectingError(partition, batch(1, 0)), ErrorCode.REQUEST_TIMED_OUT)
  assert.equal(expectAccepted(partition, batch(1, 1)).baseOffset, 704)
  assert.equal(expectAccepted(partition, batch(1, 2)).baseOffset, 705)
})

test('a log or an old snapshot with too many producers loads within the budget, and closing frees it', async () => {
  const { log, partition } = createPartitionFixture()
  flood(partition, 1_000, 1_000)
  for (const fromSnapshot of [false, true]) {
    if (fromSnapshot) await saveSnapshot(partition, FeatureLevel.PRODUCERS_APPEND_TIMES)
    const { partition: restarted, memory } = await restart(log, { memory: SMALL })
    assert.ok(memory.bytes > 0 && memory.bytes <= SMALL.bytesMax)
    assert.equal(produceExpectingError(restarted, batch(1_000)), ErrorCode.REQUEST_TIMED_OUT)
    assert.equal(expectAccepted(restarted, batch(1_999)).baseOffset, 999)
    restarted.close()
    assert.equal(memory.bytes, 0)
  }
})

test('below the feature level nothing is evicted', () => {
  const { partition, memory } = createPartitionFixture({ memory: SMALL, level: FeatureLevel.PACKED_PRODUCERS - 1 })
  flood(partition, 1_000, 1_000)
  assert.deepEqual([partition.producers.state.size, memory.pressure()], [1_000, 1])
})
