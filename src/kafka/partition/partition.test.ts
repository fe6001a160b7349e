// The partition on a test double of its log, which can delay commits, lose leadership, report unknown outcomes and be truncated.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '#foundation/base/brand.ts'
import { ATTEMPTS_HEADER } from '#foundation/base/features/queue-terms.ts'
import { DELIVER_AT_HEADER, REPEAT_HEADERS, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { setTimestamps } from '#foundation/records/rewrite.ts'
import {
  fetchRequestAt,
  errorOf,
  expectAccepted,
  idempotentProducerFields,
  produceExpectingError,
  fetchedRecordValues,
} from './testing/partition-requests.ts'
import { batchOf, createPartitionFixture, NOW_MS, acksAllProduceRequest } from './testing/fixture.ts'

test('produced records become readable once committed, not before', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  const first = expectAccepted(partition, batchOf(['a', 'b']))
  const second = expectAccepted(partition, batchOf(['c']))
  assert.deepEqual([first.baseOffset, second.baseOffset], [0, 2])
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0))), [])
  log.commit(asOffset(2))
  assert.equal(await first.completed, ErrorCode.NONE)
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0))), ['0:a', '1:b'])
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(1))), ['0:a', '1:b'])
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(2))), [])
  log.commit()
  assert.equal(await second.completed, ErrorCode.NONE)
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(2))), ['2:c'])
})

test('a fetch returns complete batches: at least one, and more only within the byte limit', async () => {
  const { partition } = createPartitionFixture()
  const one = batchOf(['a'])
  await expectAccepted(partition, one).completed
  await expectAccepted(partition, batchOf(['b'])).completed
  const size = one.length
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0, { maxBytes: 1 }))), ['0:a'])
  assert.deepEqual(
    await fetchedRecordValues(partition.fetch(fetchRequestAt(0, { maxBytes: 1, minOneBatch: false }))),
    [],
  )
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0, { maxBytes: 2 * size - 1 }))), ['0:a'])
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0, { maxBytes: 2 * size }))), [
    '0:a',
    '1:b',
  ])
})

test('a fetch from files that the node may not open gets a retriable error', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'])).completed
  log.read = () => {
    throw new DiskError('EACCES', 'open', 'segment')
  }
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(0))), ErrorCode.KAFKA_STORAGE_ERROR)
})

test('losing the majority or leadership gives an unknown outcome, never success or "not written"', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  const waiting = expectAccepted(partition, batchOf(['a']))
  log.failWaiting()
  assert.equal(await waiting.completed, ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND)
  const deposed = expectAccepted(partition, batchOf(['b']))
  log.loseLeadership()
  assert.equal(await deposed.completed, ErrorCode.REQUEST_TIMED_OUT)
  assert.equal(produceExpectingError(partition, batchOf(['c'])), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(0))), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

test('a full disk, too few replicas, and bad batches are refused with their own errors', () => {
  const { log, partition } = createPartitionFixture({ config: { 'min.insync.replicas': 2 } })
  log.voters = [1, 2, 3].map(asNodeId)
  assert.equal(produceExpectingError(partition, batchOf(['a'])), ErrorCode.NOT_ENOUGH_REPLICAS)
  assert.equal(partition.produce({ ...acksAllProduceRequest(batchOf(['a'])), acks: 1 }).kind, 'accepted')
  log.refuseWith = 'storage-full'
  const full = produceExpectingError(partition, batchOf(['a']), { inSyncReplicas: 2 })
  assert.equal(full, ErrorCode.KAFKA_STORAGE_ERROR)
  log.refuseWith = undefined
  const damaged = batchOf(['a'])
  damaged[damaged.length - 1]! ^= 1
  assert.equal(produceExpectingError(partition, damaged, { acks: 1 }), ErrorCode.CORRUPT_MESSAGE)
  assert.equal(produceExpectingError(partition, null, { acks: 1 }), ErrorCode.INVALID_RECORD)
  const transactional = batchOf(['a'], { ...idempotentProducerFields(0), transactional: true })
  assert.equal(produceExpectingError(partition, transactional, { acks: 1 }), ErrorCode.NOT_ENOUGH_REPLICAS)
})

test('min.insync.replicas is capped at the number of replicas', async () => {
  const { log, partition } = createPartitionFixture({ config: { 'min.insync.replicas': 3 } })
  assert.equal(await expectAccepted(partition, batchOf(['a'])).completed, ErrorCode.NONE)
  log.voters = [1, 2].map(asNodeId)
  assert.equal(produceExpectingError(partition, batchOf(['b'])), ErrorCode.NOT_ENOUGH_REPLICAS)
  const both = partition.produce({ ...acksAllProduceRequest(batchOf(['b'])), inSyncReplicas: 2 })
  assert.ok(both.kind === 'accepted')
  // With two replicas a majority is both of them, so no acknowledgements are needed beyond the commit.
  assert.equal(both.voters, undefined)
})

test('with acks=all, a min.insync.replicas above the majority needs that many copies', () => {
  const copies = (minInSync: number, acks: number): number | undefined => {
    const { log, partition } = createPartitionFixture({ config: { 'min.insync.replicas': minInSync } })
    log.voters = [1, 2, 3, 4, 5].map(asNodeId)
    const result = partition.produce({ ...acksAllProduceRequest(batchOf(['a'])), acks, inSyncReplicas: 5 })
    assert.ok(result.kind === 'accepted')
    return result.voters
  }
  assert.deepEqual([copies(3, -1), copies(4, -1), copies(9, -1), copies(4, 1)], [undefined, 4, 5, undefined])
})

test('a header is refused only where it would promise something that the topic does not do', () => {
  const isAccepted = (options: Parameters<typeof createPartitionFixture>[0], name: string): boolean => {
    const headers = [{ key: Buffer.from(name), value: Buffer.from('many') }]
    const batch = buildBatch([{ key: null, value: null, timestampMs: NOW_MS, headers }])
    return createPartitionFixture(options).partition.produce(acksAllProduceRequest(batch)).kind === 'accepted'
  }
  const topics = [{}, { config: { 'chronik.queue.enable': true } }, { topic: scheduleTopicOf('jobs') }]
  const acceptedBy = (name: string): boolean[] => topics.map((topic) => isAccepted(topic, name))
  assert.deepEqual(acceptedBy(ATTEMPTS_HEADER), [true, false, true])
  assert.deepEqual(acceptedBy(REPEAT_HEADERS.everyMs), [true, false, false])
  assert.deepEqual(acceptedBy(DELIVER_AT_HEADER), [true, false, false])
  assert.deepEqual(acceptedBy(`${DELIVER_AT_HEADER}-home`), [true, true, true])
})

test('a batch is stored with the true maximum timestamp of its records, on which retention relies', () => {
  const { log, partition } = createPartitionFixture()
  const understated = batchOf(['a', 'b'], { timestampsMs: [2000, 1000] })
  setTimestamps(understated, 0, { type: 'CreateTime', maxTimestampMs: 1000 })
  expectAccepted(partition, understated)
  assert.equal(log.segments()[0]?.maxTimestampMs, 2000)
  // A schedule topic may store another batch than it was sent.
  const admit = () => batchOf(['c'], { timestampsMs: [4000] })
  partition.schedules = { appliedTo: asOffset(0), admit, rewritesOf: () => undefined, close: () => {} }
  expectAccepted(partition, batchOf(['c'], { timestampsMs: [3000] }))
  assert.equal(log.segments()[0]?.maxTimestampMs, 4000)
})

test('message sizes and timestamps are validated against the topic config', () => {
  const { partition } = createPartitionFixture({ config: { 'max.message.bytes': 100 } })
  assert.equal(produceExpectingError(partition, batchOf(['x'.repeat(100)])), ErrorCode.MESSAGE_TOO_LARGE)
  const late = batchOf(['a', 'b'], { timestampsMs: [NOW_MS, NOW_MS + 3_600_001] })
  const result = partition.produce(acksAllProduceRequest(late))
  assert.ok(result.kind === 'refused')
  assert.equal(result.error, ErrorCode.INVALID_TIMESTAMP)
  assert.deepEqual(
    result.recordErrors.map((error) => error.index),
    [1],
  )
})

test('a batch that does not fit into a frame between nodes is refused, whatever the topic allows', () => {
  const { partition } = createPartitionFixture({ config: { 'max.message.bytes': 2 ** 31 - 1 } })
  const huge = batchOf(['x'.repeat(120 << 20)])
  assert.equal(produceExpectingError(partition, huge), ErrorCode.MESSAGE_TOO_LARGE)
})

test('with CreateTime, the response has no log append time', () => {
  const { partition } = createPartitionFixture()
  assert.equal(expectAccepted(partition, batchOf(['a'])).logAppendTimeMs, -1)
})

test("LogAppendTime sets the broker's time and a correct CRC", async () => {
  const { partition } = createPartitionFixture({ config: { 'message.timestamp.type': 'LogAppendTime' } })
  const result = expectAccepted(partition, batchOf(['a'], { timestampsMs: [123] }))
  assert.equal(result.logAppendTimeMs, NOW_MS)
  await result.completed
  const { records } = await partition.fetch(fetchRequestAt(0))
  const [chunk] = records?.chunks ?? []
  assert.ok(chunk !== undefined)
  assert.deepEqual(
    [...recordsOf(chunk, 0)].map((record) => record.timestampMs),
    [NOW_MS],
  )
  const found = await partition.listOffset({ timestampMs: NOW_MS, currentLeaderEpoch: -1 })
  assert.deepEqual([found.offset, found.timestampMs], [0, NOW_MS])
})

test('a batch is stored bit for bit, except for its base offset and leader epoch', async () => {
  const { partition } = createPartitionFixture()
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
    const sent = batchOf(['some', 'values'], { codec })
    const copy = sent.slice()
    const { baseOffset, completed } = expectAccepted(partition, sent)
    await completed
    const { records } = await partition.fetch(fetchRequestAt(baseOffset))
    const stored = records?.chunks[0]
    assert.ok(stored !== undefined)
    const unstamped = [...header.batchPositionsIn(copy)].length === 1 ? copy : assert.fail()
    assert.deepEqual(
      Buffer.from(stored.subarray(header.MAGIC_FIELD_POS)),
      Buffer.from(unstamped.subarray(header.MAGIC_FIELD_POS)),
    )
  }
})

test('a duplicate returns the original offset once the original is committed', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  const original = expectAccepted(partition, batchOf(['a', 'b'], idempotentProducerFields(0)))
  const duplicate = expectAccepted(partition, batchOf(['a', 'b'], idempotentProducerFields(0)))
  assert.equal(duplicate.baseOffset, original.baseOffset)
  assert.equal(log.logEnd.offset, 2)
  let answered = false
  void duplicate.completed.then(() => (answered = true))
  await Promise.resolve()
  await Promise.resolve()
  assert.equal(answered, false)
  log.commit()
  assert.equal(await duplicate.completed, ErrorCode.NONE)
  assert.equal(await original.completed, ErrorCode.NONE)
})

test("a duplicate returns the original's log append time", () => {
  const { clock, partition } = createPartitionFixture({ config: { 'message.timestamp.type': 'LogAppendTime' } })
  const timeOf = (): number => {
    const result = partition.produce(acksAllProduceRequest(batchOf(['a'], idempotentProducerFields(0))))
    assert.ok(result.kind === 'accepted')
    return result.logAppendTimeMs
  }
  assert.equal(timeOf(), NOW_MS)
  clock.stall(5_000)
  assert.equal(timeOf(), NOW_MS)
})

test('a duplicate of a batch with an unknown outcome has an unknown outcome too', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  const duplicate = expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  log.loseLeadership()
  assert.equal(await duplicate.completed, ErrorCode.REQUEST_TIMED_OUT)
})

test('gaps, old epochs and new epochs that do not start at 0 are refused', async () => {
  const { partition } = createPartitionFixture()
  expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  const outOfOrder = ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
  assert.equal(produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(2))), outOfOrder)
  assert.equal(produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(1, 1))), outOfOrder)
  expectAccepted(partition, batchOf(['b'], idempotentProducerFields(0, 1)))
  assert.equal(
    produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(1, 0))),
    ErrorCode.INVALID_PRODUCER_EPOCH,
  )
})

test("during a leadership transfer, all of a producer's in-flight batches get the same error", () => {
  const { log, partition } = createPartitionFixture()
  expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  log.handsOver = true
  assert.equal(
    produceExpectingError(partition, batchOf(['b'], idempotentProducerFields(1))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  assert.equal(
    produceExpectingError(partition, batchOf(['c'], idempotentProducerFields(2))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  log.handsOver = false
  expectAccepted(partition, batchOf(['b'], idempotentProducerFields(1)))
})

test('waiting readers are woken by commits, elections and closing the partition', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  let wakes = 0
  const listener = { onProgress: () => wakes++ }
  const placed = partition.addListener(listener)
  expectAccepted(partition, batchOf(['a']))
  assert.equal(wakes, 0)
  log.commit()
  assert.equal(wakes, 1)
  log.loseLeadership()
  assert.equal(wakes, 2)
  log.close()
  assert.ok(wakes > 2)
  const before = wakes
  partition.removeListener(placed)
  partition.close()
  assert.equal(wakes, before)
})

test('only an established leader reports an offset as out of range', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'])).completed
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(2))), ErrorCode.OFFSET_OUT_OF_RANGE)
  log.loseLeadership()
  log.lead({ established: false })
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(2))), ErrorCode.OFFSET_NOT_AVAILABLE)
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0))), ['0:a'])
  log.commit()
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(2))), ErrorCode.OFFSET_OUT_OF_RANGE)
})

test('leader epochs fence clients, and a diverged client learns the point of divergence', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a', 'b'])).completed
  log.loseLeadership()
  log.lead()
  await expectAccepted(partition, batchOf(['c'])).completed
  const epoch = log.role.epoch
  assert.equal(epoch, 3)
  const fenced = partition.fetch(fetchRequestAt(0, { currentLeaderEpoch: 1 }))
  assert.equal(await errorOf(fenced), ErrorCode.FENCED_LEADER_EPOCH)
  const unknown = partition.fetch(fetchRequestAt(0, { currentLeaderEpoch: 4 }))
  assert.equal(await errorOf(unknown), ErrorCode.UNKNOWN_LEADER_EPOCH)
  const split = await partition.fetch(fetchRequestAt(3, { currentLeaderEpoch: 3, lastFetchedEpoch: 1 }))
  assert.deepEqual(split.diverging, { epoch: 1, endOffset: 2 })
  const absent = await partition.fetch(fetchRequestAt(2, { lastFetchedEpoch: 2 }))
  assert.deepEqual(absent.diverging, { epoch: 1, endOffset: 2 })
  const same = partition.fetch(fetchRequestAt(2, { currentLeaderEpoch: 3, lastFetchedEpoch: 1 }))
  assert.deepEqual(await fetchedRecordValues(same), ['2:c'])
  const end = await partition.endOfEpoch({ leaderEpoch: 1, currentLeaderEpoch: 3 })
  assert.deepEqual(end, { error: 0, leaderEpoch: 1, endOffset: 2 })
  const last = await partition.endOfEpoch({ leaderEpoch: 3, currentLeaderEpoch: 3 })
  assert.equal(last.endOffset, 3)
  const none = await partition.endOfEpoch({ leaderEpoch: 9, currentLeaderEpoch: 3 })
  assert.equal(none.endOffset, -1)
  const ofKafka = await partition.endOfEpoch({ leaderEpoch: 0, currentLeaderEpoch: 3 })
  assert.deepEqual(ofKafka, { error: 0, leaderEpoch: 0, endOffset: 3 })
  const before = partition.fetch(fetchRequestAt(2, { currentLeaderEpoch: 3, lastFetchedEpoch: 0 }))
  assert.deepEqual(await fetchedRecordValues(before), ['2:c'])
})

test('ListOffsets: latest, earliest, by timestamp and max timestamp, all below the high watermark', async () => {
  const { log, partition } = createPartitionFixture()
  const times = (...timestampsMs: number[]) => ({ timestampsMs })
  await expectAccepted(partition, batchOf(['a', 'b'], times(1000, 3000))).completed
  await expectAccepted(partition, batchOf(['c', 'd'], { ...times(2000, 2500), codec: 'gzip' })).completed
  log.autoCommit = false
  expectAccepted(partition, batchOf(['e'], times(9000)))
  const offsetAt = async (timestampMs: number) => {
    const answer = await partition.listOffset({ timestampMs, currentLeaderEpoch: -1 })
    assert.equal(answer.error, ErrorCode.NONE)
    return [answer.offset, answer.timestampMs]
  }
  assert.deepEqual(await offsetAt(-1), [4, -1])
  assert.deepEqual(await offsetAt(-2), [0, -1])
  assert.deepEqual(await offsetAt(-4), [0, -1])
  assert.deepEqual(await offsetAt(-5), [-1, -1])
  assert.deepEqual(await offsetAt(-6), [-1, -1])
  assert.deepEqual(await offsetAt(-3), [1, 3000])
  assert.deepEqual(await offsetAt(0), [0, 1000])
  assert.deepEqual(await offsetAt(1001), [1, 3000])
  assert.deepEqual(await offsetAt(3001), [-1, -1])
  log.commit()
  assert.deepEqual(await offsetAt(3001), [4, 9000])
  assert.deepEqual(await offsetAt(-3), [4, 9000])
  await partition.deleteRecords(1)
  assert.deepEqual(await offsetAt(-2), [1, -1])
  assert.deepEqual(await offsetAt(0), [1, 3000])
})

test('the max timestamp belongs to a record that is still readable', async () => {
  const { partition } = createPartitionFixture()
  const largest = async () => {
    const answer = await partition.listOffset({ timestampMs: -3, currentLeaderEpoch: -1 })
    return [answer.offset, answer.timestampMs]
  }
  const timestampsMs = [9000, 1000, 2500, 2000, 2500]
  await expectAccepted(partition, batchOf(['a', 'b', 'c', 'd', 'e'], { timestampsMs })).completed
  assert.deepEqual(await largest(), [0, 9000])
  await partition.deleteRecords(1)
  assert.deepEqual(await largest(), [2, 2500])
  await partition.deleteRecords(5)
  assert.deepEqual(await largest(), [-1, -1])
})

test('the latest offset needs confirmed leadership and a committed leader epoch', async () => {
  const { log, partition } = createPartitionFixture()
  const latest = () => partition.listOffset({ timestampMs: -1, currentLeaderEpoch: -1 })
  log.barrier = { kind: 'unknown', reason: 'quorum-lost' }
  assert.equal((await latest()).error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  log.barrier = { kind: 'committed' }
  assert.equal((await latest()).error, ErrorCode.NONE)
  log.loseLeadership()
  assert.equal((await latest()).error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  log.lead({ established: false })
  assert.equal((await latest()).error, ErrorCode.OFFSET_NOT_AVAILABLE)
})

test('records are deleted up to the high watermark at most', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a', 'b'])).completed
  log.autoCommit = false
  expectAccepted(partition, batchOf(['c']))
  assert.equal((await partition.deleteRecords(3)).error, ErrorCode.OFFSET_OUT_OF_RANGE)
  assert.equal((await partition.deleteRecords(-2)).error, ErrorCode.OFFSET_OUT_OF_RANGE)
  assert.deepEqual(await partition.deleteRecords(1), { error: 0, logStart: 1 })
  assert.deepEqual(await partition.deleteRecords(0), { error: 0, logStart: 1 })
  assert.deepEqual(await partition.deleteRecords(-1), { error: 0, logStart: 2 })
  assert.equal(await errorOf(partition.fetch(fetchRequestAt(1))), ErrorCode.OFFSET_OUT_OF_RANGE)
  log.loseLeadership()
  assert.equal((await partition.deleteRecords(-1)).error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

test('retention also deletes records without a timestamp, and their age survives a leader change', async () => {
  const { log, clock, partition } = createPartitionFixture({ config: { 'retention.ms': 1000 } })
  await expectAccepted(partition, batchOf(['a'], { timestampsMs: [-1] })).completed
  log.loseLeadership()
  assert.equal(await partition.applyRetention(), false)
  clock.stall(1001)
  log.lead()
  assert.equal(await partition.applyRetention(), true)
  assert.equal(log.logStart, 1)
})

test('without a cleanup policy everything is kept, and records can still be deleted', async () => {
  const { log, clock, partition } = createPartitionFixture({ config: { 'retention.ms': 1000, 'cleanup.policy': [] } })
  await expectAccepted(partition, batchOf(['a', 'b'])).completed
  clock.stall(1001)
  assert.equal(await partition.applyRetention(), false)
  assert.deepEqual([partition.isCompacted, log.logStart], [false, 0])
  assert.deepEqual(await partition.deleteRecords(1), { error: 0, logStart: 1 })
})

test('retention that is raised while a check runs keeps the records', async () => {
  const { log, clock, partition } = createPartitionFixture({ config: { 'retention.ms': 1000 } })
  await expectAccepted(partition, batchOf(['a'])).completed
  clock.stall(1001)
  partition.producers.ensureSnapshotCovers = () => {
    partition.config = { ...partition.config, 'retention.ms': -1 }
    return Promise.resolve(true)
  }
  assert.equal(await partition.applyRetention(), false)
  assert.equal(log.logStart, 0)
})

test('retention moves the log start of an established leader only', async () => {
  const { log, clock, partition } = createPartitionFixture({ config: { 'retention.ms': 1000 } })
  await expectAccepted(partition, batchOf(['a'])).completed
  clock.stall(1001)
  log.loseLeadership()
  assert.equal(await partition.applyRetention(), false)
  log.lead({ established: false })
  assert.equal(await partition.applyRetention(), false)
  log.commit()
  assert.equal(await partition.applyRetention(), true)
  assert.equal(log.logStart, 1)
})
