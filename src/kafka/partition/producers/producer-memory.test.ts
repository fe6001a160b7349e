// Producer state under a small memory budget: no retry is ever appended twice (law R12).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { Partition } from '../partition.ts'
import { acksAllProduceRequest, batchOf, createPartitionFixture } from '../testing/fixture.ts'
import { expectAccepted, produceExpectingError } from '../testing/partition-requests.ts'
import { addToTransactionAt, dataBatch, markerBatch, sendBatch } from '../testing/transactional.ts'
import type { ProducerMemoryOptions } from './producer-memory.ts'
import { encodeProducerSnapshot } from './producer-snapshot.ts'

const IDLE_MS = 60_000
const DAY_MS = 86_400_000
/** Holds 3 unpacked entries and about 450 packed ones. */
const SMALL = { bytesMax: 8_000, idleMsMin: IDLE_MS }

const batch = (producerId: number, baseSequence = 0, producerEpoch = 0): Uint8Array =>
  batchOf(['v'], { producer: { producerId, producerEpoch, baseSequence } })

function flood(partition: Partition, firstId: number, count: number): void {
  for (let id = firstId; id < firstId + count; id++) expectAccepted(partition, batch(id))
}

/** Adds producers until the leader refuses one, and returns its id. */
function fill(partition: Partition, firstId: number, batches = 1): number {
  for (let id = firstId; ; id++) {
    if (partition.produce(acksAllProduceRequest(batch(id))).kind === 'refused') return id
    for (let sequence = 1; sequence < batches; sequence++) expectAccepted(partition, batch(id, sequence))
  }
}

function createFollower(memory: Partial<ProducerMemoryOptions>) {
  const log = new ReplicatedLogDouble({ follower: true })
  const replicate = (bytes: Uint8Array): void => {
    assignBatchOffsetsAndEpoch(bytes, log.logEnd.offset, asLeaderEpoch(1))
    log.replicate(bytes, asLeaderEpoch(1))
  }
  return { ...createPartitionFixture({ log, memory }), replicate }
}

async function restart(log: ReplicatedLogDouble, options: Parameters<typeof createPartitionFixture>[0] = {}) {
  const restarted = createPartitionFixture({ ...options, log })
  await restarted.partition.producers.settled()
  return restarted
}

async function saveSnapshot({ log, producers }: Partition): Promise<number | undefined> {
  const bytes = encodeProducerSnapshot(producers.state)
  await log.snapshots.save(log.logEnd, bytes)
  return bytes[0]
}

test('a packed producer is deduplicated as before, also after a restart', async () => {
  const { log, partition, memory } = createPartitionFixture({ memory: SMALL })
  for (let sequence = 0; sequence < 7; sequence++) expectAccepted(partition, batch(1, sequence))
  flood(partition, 100, 200)
  assert.ok(partition.producers.state.packed.get(1) !== undefined)
  assert.equal(memory.pressure(), 0)
  assert.equal(partition.produce(acksAllProduceRequest(batch(1, 0))).kind, 'accepted')
  assert.equal(await saveSnapshot(partition), 4)
  const restarted = (await restart(log, { memory: SMALL })).partition
  assert.equal(restarted.producers.state.size, 201)
  assert.equal(expectAccepted(restarted, batch(1, 4)).baseOffset, 4)
  assert.equal(expectAccepted(restarted, batch(150)).baseOffset, 57)
  assert.equal(produceExpectingError(restarted, batch(1, 9)), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
  assert.equal(expectAccepted(restarted, batch(1, 7)).baseOffset, 207)
})

test('a leader throttles and then refuses new producers, and evicts none that wrote recently', () => {
  const { partition, memory } = createPartitionFixture({ memory: SMALL })
  let id = 1_000
  const throttle = { admitsProducer: () => false }
  while (partition.produce({ ...acksAllProduceRequest(batch(id)), throttle }).kind === 'accepted') id++
  assert.equal(memory.pressure(), 1)
  // A pipelined batch must not overtake the throttled one.
  assert.equal(produceExpectingError(partition, batch(id, 1)), ErrorCode.REQUEST_TIMED_OUT)
  const refused = fill(partition, id)
  assert.ok(refused > id)
  assert.equal(produceExpectingError(partition, batch(refused)), ErrorCode.REQUEST_TIMED_OUT)
  assert.equal(partition.producers.state.size, refused - 1_000)
  assert.equal(expectAccepted(partition, batch(1_000)).baseOffset, 0)
  expectAccepted(partition, batch(1_000, 1))
})

test('an evicted idle producer continues, but its retry is refused until it expires, also after a restart', async () => {
  const { log, partition, memory, clock } = createPartitionFixture({ memory: SMALL })
  for (const sequence of [0, 1]) expectAccepted(partition, batch(1, sequence))
  const refused = fill(partition, 1_000)
  clock.stall(IDLE_MS - 1_000)
  assert.equal(memory.pressure(), 1)
  clock.stall(1_000)
  for (let i = 0; i < 10; i++) memory.pressure()
  assert.ok(memory.pressure() <= 0.5)
  expectAccepted(partition, batch(refused))
  const { state } = partition.producers
  assert.deepEqual([state.get(1)?.producerId, state.get(1_000), state.get(1_001)], [1, undefined, undefined])
  assert.ok(state.remembers(1_000, asOffset(2)))
  expectAccepted(partition, batch(1_001, 1))
  expectAccepted(partition, batch(1_002, 0, 1))
  await saveSnapshot(partition)
  for (const leader of [{ partition, clock }, await restart(log)]) {
    leader.clock.stall(DAY_MS - 1)
    leader.partition.producers.expire(DAY_MS)
    for (const id of [1_000, 1_001]) {
      assert.equal(produceExpectingError(leader.partition, batch(id)), ErrorCode.REQUEST_TIMED_OUT)
    }
  }
  clock.stall(1)
  partition.producers.expire(DAY_MS)
  assert.ok(state.evicted.isEmpty)
})

test('idle producers are kept while their share is less than 80% full', () => {
  const { partition, memory, clock } = createPartitionFixture({ memory: SMALL })
  flood(partition, 1_000, 200)
  clock.stall(IDLE_MS)
  assert.deepEqual([memory.pressure(), partition.producers.state.size], [0, 200])
})

test('an idle producer with several batches is kept, and one whose transaction has ended expires early', () => {
  const forgotten = new Set<string>()
  const { log, partition, memory, clock, replicate } = createFollower({
    ...SMALL,
    onForgotten: (kind) => forgotten.add(kind),
  })
  for (const bytes of [dataBatch(2, 'open'), dataBatch(3, 'ended'), markerBatch(3, true)]) replicate(bytes)
  log.lead()
  fill(partition, 1_000, 2)
  clock.stall(IDLE_MS)
  assert.equal(memory.pressure(), 1)
  assert.deepEqual([...forgotten], ['transactional'])
  assert.deepEqual(
    [2, 3, 1_000].map((id) => partition.producers.state.get(id)?.producerId),
    [2, undefined, 1_000],
  )
})

test('a follower evicts within the limit of its node or partition, and as leader refuses what may be a retry', () => {
  for (const limits of [SMALL, { partitionBytesMax: SMALL.bytesMax }]) {
    const { log, partition, memory, clock, replicate } = createFollower(limits)
    const kept = (): unknown[] => [1, 2, 3].map((id) => partition.producers.state.get(id)?.producerId)
    for (const bytes of [batch(1), batch(1, 1), dataBatch(2, 'open'), dataBatch(3, 'ended'), markerBatch(3, true)]) {
      replicate(bytes)
    }
    for (let id = 1_000; id < 1_700; id++) replicate(batch(id))
    assert.deepEqual(kept(), [1, 2, 3])
    for (let id = 2_000; id < 2_400; id++) for (const sequence of [0, 1]) replicate(batch(id, sequence))
    assert.deepEqual(kept(), [undefined, 2, 3])
    assert.ok(memory.bytes <= SMALL.bytesMax)
    replicate(batch(1, 2))
    log.lead()
    clock.stall(DAY_MS - 1)
    partition.producers.expire(DAY_MS)
    const { offset } = log.logEnd
    for (const retry of [batch(1, 1), batch(1_000), batch(2_000, 1)]) {
      assert.equal(produceExpectingError(partition, retry), ErrorCode.REQUEST_TIMED_OUT)
    }
    assert.equal(expectAccepted(partition, batch(1, 2)).baseOffset, offset - 1)
    assert.equal(expectAccepted(partition, batch(1, 3)).baseOffset, offset)
  }
})

test('a transactional producer is not refused because its id lies between evicted ones', () => {
  const { log, partition } = createPartitionFixture()
  partition.producers.state.evicted.restore([{ firstId: 0, lastId: 2, producerEpochMax: 5, evictedMs: 0 }])
  assert.equal(produceExpectingError(partition, batch(2)), ErrorCode.REQUEST_TIMED_OUT)
  assert.equal(sendBatch(partition, dataBatch(1, 'v'), addToTransactionAt(partition, 0)), ErrorCode.NONE)
  assert.equal(sendBatch(partition, dataBatch(1, 'v')), ErrorCode.NONE)
  assert.equal(log.logEnd.offset, 1)
})

test('a log or an old snapshot with too many producers loads within the budget, and closing frees it', async () => {
  const { log, partition } = createPartitionFixture()
  flood(partition, 1_000, 1_000)
  for (const fromSnapshot of [false, true]) {
    if (fromSnapshot) await saveSnapshot(partition)
    const { partition: restarted, memory } = await restart(log, { memory: SMALL })
    assert.ok(memory.bytes > 0 && memory.bytes <= SMALL.bytesMax)
    assert.equal(produceExpectingError(restarted, batch(1_000)), ErrorCode.REQUEST_TIMED_OUT)
    assert.equal(expectAccepted(restarted, batch(1_999)).baseOffset, 999)
    restarted.close()
    assert.equal(memory.bytes, 0)
  }
})

test('a share that has lent memory admits fewer producers, but never shrinks below those that it has', () => {
  const whole = createPartitionFixture({ memory: SMALL })
  const count = fill(whole.partition, 0)
  const lender = createPartitionFixture({ memory: SMALL })
  lender.memory.resize(SMALL.bytesMax / 2)
  assert.ok(fill(lender.partition, 0) < 0.6 * count)
  const { bytes } = whole.memory
  whole.memory.resize(SMALL.bytesMax / 2)
  assert.deepEqual([whole.memory.pressure(), whole.memory.bytes], [1, bytes])
})
