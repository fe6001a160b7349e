// A partition's producer state across truncations, restarts, deletions and corruption.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { soleVoterOf, standaloneLogHost } from '#log/replicated-log/testing/standalone.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { MemoryStore } from '#log/storage/testing/memory-store.ts'
import { StoreError } from '#log/storage/store.ts'
import { encodeProducerSnapshot } from './producer-snapshot.ts'
import { ProducerState } from './producer-state.ts'
import {
  fetchRequestAt,
  awaitCommitErrorCode,
  expectAccepted,
  idempotentProducerFields,
  produceExpectingError,
  fetchedRecordValues,
} from '../testing/partition-requests.ts'
import { batchOf, createPartitionFixture, NOW_MS, acksAllProduceRequest } from '../testing/fixture.ts'

test('producer state rolls back with the log', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  log.autoCommit = false
  expectAccepted(partition, batchOf(['b'], idempotentProducerFields(1)))
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(1) })
  assert.equal(partition.producers.isLoaded, false)
  assert.equal(partition.producers.loadedForMs(), undefined, 'no producer may count as idle during the rebuild')
  await partition.producers.settled()
  log.autoCommit = true
  log.lead()
  const again = expectAccepted(partition, batchOf(['b'], idempotentProducerFields(1)))
  assert.equal(again.baseOffset, 1)
  assert.equal(await again.completed, ErrorCode.NONE)
  assert.deepEqual(await fetchedRecordValues(partition.fetch(fetchRequestAt(0))), ['0:a', '1:b'])
})

test('the retry of a batch that is no longer cached waits for the commit, like other duplicates', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  for (let i = 0; i < 6; i++) expectAccepted(partition, batchOf([`${i}`], idempotentProducerFields(i)))
  const again = partition.produce(acksAllProduceRequest(batchOf(['0'], idempotentProducerFields(0))))
  assert.ok(again.kind === 'accepted')
  assert.equal(again.baseOffset, undefined)
  assert.equal(log.logEnd.offset, 6)
  let outcome: ErrorCode | undefined
  const completing = awaitCommitErrorCode(partition, again).then((error) => (outcome = error))
  await new Promise((resolve) => setImmediate(resolve))
  assert.equal(outcome, undefined)
  log.commit()
  assert.equal(await completing, ErrorCode.NONE)
})

test('producer state follows batches that another leader appended', async () => {
  const { log, partition } = createPartitionFixture({ log: new ReplicatedLogDouble({ follower: true }) })
  const foreign = batchOf(['a', 'b'], idempotentProducerFields(0))
  assignBatchOffsetsAndEpoch(foreign, asOffset(0), asLeaderEpoch(1))
  log.replicate(foreign, asLeaderEpoch(1))
  log.lead()
  const duplicate = expectAccepted(partition, batchOf(['a', 'b'], idempotentProducerFields(0)))
  assert.equal(duplicate.baseOffset, 0)
  assert.equal(await duplicate.completed, ErrorCode.NONE)
  assert.equal(expectAccepted(partition, batchOf(['c'], idempotentProducerFields(2))).baseOffset, 2)
})

test('a restart rebuilds producer state from a snapshot and what came after it', async () => {
  const { log, partition } = createPartitionFixture()
  const filler = 'x'.repeat(900_000)
  let sequence = 0
  for (let i = 0; i < 20; i++) {
    await expectAccepted(partition, batchOf([filler], idempotentProducerFields(sequence++))).completed
  }
  const snapshot = await log.snapshots.latest(log.logEnd.offset)
  assert.ok(snapshot !== undefined && snapshot.at.offset >= 15 && snapshot.at.offset < 20)
  const restarted = createPartitionFixture({ log }).partition
  assert.equal(
    produceExpectingError(restarted, batchOf(['y'], idempotentProducerFields(sequence))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  await restarted.producers.settled()
  const duplicate = expectAccepted(restarted, batchOf([filler], idempotentProducerFields(sequence - 3)))
  assert.equal(duplicate.baseOffset, sequence - 3)
  assert.equal(expectAccepted(restarted, batchOf(['y'], idempotentProducerFields(sequence))).baseOffset, sequence)
})

test('the retry of a batch from before a snapshot returns its original log append time', async () => {
  const config = { 'message.timestamp.type': 'LogAppendTime' } as const
  const { log, partition } = createPartitionFixture({ config })
  const original = expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0)))
  await original.completed
  assert.equal(original.logAppendTimeMs, NOW_MS)
  await log.snapshots.save(log.logEnd, encodeProducerSnapshot(partition.producers.state))
  const { partition: restarted, clock } = createPartitionFixture({ log, config })
  clock.stall(1000)
  await restarted.producers.settled()
  const retry = expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(0)))
  assert.deepEqual([retry.baseOffset, retry.logAppendTimeMs], [0, NOW_MS])
})

test('without a usable snapshot the whole log is replayed', async () => {
  const { log, partition } = createPartitionFixture()
  for (let i = 0; i < 7; i++) await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(i))).completed
  await log.snapshots.save(log.logEnd, Uint8Array.of(9, 9, 9))
  const { partition: restarted, logger } = createPartitionFixture({ log })
  await restarted.producers.settled()
  assert.deepEqual(logger.messages, ['a corrupt producer snapshot was skipped'])
  assert.equal(expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(6))).baseOffset, 6)
  assert.equal(expectAccepted(restarted, batchOf(['b'], idempotentProducerFields(7))).baseOffset, 7)
})

test('producer state is rebuilt once the damaged data is readable again', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  partition.close()
  const { partition: again, clock } = createPartitionFixture({ log })
  const { read } = log
  log.read = () => {
    throw new StoreError('corrupt', 'a flipped bit')
  }
  await again.producers.settled()
  clock.stall(2_000)
  await again.producers.settled()
  assert.equal(
    produceExpectingError(again, batchOf(['a'], idempotentProducerFields(0))),
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
  )
  log.read = read
  clock.stall(2_000)
  await again.producers.settled()
  assert.equal(expectAccepted(again, batchOf(['a'], idempotentProducerFields(0))).baseOffset, 0)
})

test('the log start can move past damage once a committed snapshot at or after it exists', async () => {
  const log = new ReplicatedLogDouble({ follower: true })
  for (let i = 0; i < 4; i++) {
    const batch = batchOf(['a'], idempotentProducerFields(i))
    assignBatchOffsetsAndEpoch(batch, asOffset(i), asLeaderEpoch(1))
    log.replicate(batch, asLeaderEpoch(1))
  }
  log.commit()
  log.voters = [1, 2, 3].map(asNodeId)
  const { read } = log
  log.read = (request) => {
    if (request.from < 3) throw new StoreError('corrupt', 'offsets 0 … 3 are damaged')
    return read.call(log, request)
  }
  const { partition: again, clock } = createPartitionFixture({ log })
  let isMoved = false
  const moved = log.beforeLogStart(asOffset(2))?.then(() => (isMoved = true))
  const nobody = encodeProducerSnapshot(new ProducerState())
  const saveAt = async (offset: number): Promise<void> => {
    await log.snapshots.adopt({ epoch: asLeaderEpoch(1), offset: asOffset(offset) }, nobody)
    again.producers.onSnapshot()
    for (let turns = 0; turns < 3; turns++) await new Promise((resolve) => setImmediate(resolve))
  }
  await saveAt(1)
  assert.ok(!isMoved)
  await saveAt(2)
  await moved
  assert.ok(isMoved)
  assert.equal(log.beforeLogStart(asOffset(2)), undefined)
  // The rest is still damaged, so idempotent producers cannot write until it is repaired.
  assert.ok(!again.producers.isLoaded)
  log.read = read
  clock.stall(2_000)
  await again.producers.settled()
  assert.ok(again.producers.isLoaded)
})

test('a deletion interrupted by shutdown keeps the records, and with them the producer state', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  const deleting = partition.deleteRecords(-1)
  partition.close()
  assert.equal((await deleting).error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(log.logStart, 0)
})

test('the log start does not move once producer state can no longer be saved', async () => {
  const store = new MemoryStore()
  const host = standaloneLogHost(store)
  const opened = await host.open({
    id: asLogId('t-0'),
    directory: 't-0',
    config: { segmentBytes: 1e6, segmentMs: 1e9, indexIntervalBytes: 4096 },
    voters: soleVoterOf(store),
  })
  const { partition } = createPartitionFixture({ log: opened })
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  partition.close()
  void opened.advanceLogStart(asOffset(1))
  await new Promise((resolve) => setImmediate(resolve))
  assert.equal(opened.logStart, 0)
})

test('producers do not expire because the clock jumps forward', async () => {
  const { log, clock, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  clock.jump(10_000)
  partition.producers.expire(5_000)
  assert.equal(expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).baseOffset, 0)
  clock.stall(10_000)
  partition.producers.expire(5_000)
  assert.equal(expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).baseOffset, log.highWatermark)
})

for (const lastSeenMs of [0, 2 * Date.UTC(2030, 0)]) {
  const when = new Date(lastSeenMs).getUTCFullYear()
  test(`a retry is recognised after a restart although the clock said ${when} before; later it expires`, async () => {
    const { log, partition } = createPartitionFixture()
    await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
    for (const entry of partition.producers.state.entries()) entry.lastSeenMs = lastSeenMs
    await log.snapshots.save(log.logEnd, encodeProducerSnapshot(partition.producers.state))
    const { partition: restarted, clock } = createPartitionFixture({ log })
    await restarted.producers.settled()
    clock.stall(60_000)
    restarted.producers.expire(86_400_000)
    assert.equal(expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(0))).baseOffset, 0)
    clock.stall(86_400_000)
    restarted.producers.expire(86_400_000)
    assert.equal(restarted.producers.state.size, 0)
  })
}

test('a retry is recognised after its records were deleted and the node restarted', async () => {
  const { log, partition } = createPartitionFixture()
  for (let i = 0; i < 3; i++) await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(i))).completed
  await expectAccepted(partition, batchOf(['other'])).completed
  assert.deepEqual(await partition.deleteRecords(-1), { error: ErrorCode.NONE, logStart: 4 })
  const { partition: restarted } = createPartitionFixture({ log })
  await restarted.producers.settled()
  assert.equal(expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(2))).baseOffset, 2)
  assert.equal(log.logEnd.offset, 4)
  assert.equal(expectAccepted(restarted, batchOf(['b'], idempotentProducerFields(3))).baseOffset, 4)
})

test('an idle partition gets a snapshot, a busy one does not', async () => {
  const { log, partition } = createPartitionFixture()
  const latest = async () => (await log.snapshots.latest(log.logEnd.offset))?.at.offset
  const append = () => expectAccepted(partition, batchOf(['x'.repeat(700_000)])).completed
  await append()
  partition.producers.snapshotIfIdle()
  await append()
  assert.equal(partition.checkpoint(), false)
  assert.equal(await latest(), undefined)
  assert.equal(partition.checkpoint(), true)
  assert.equal(await latest(), 2)
  partition.producers.snapshotIfIdle()
  await append()
  partition.producers.snapshotIfIdle()
  partition.producers.snapshotIfIdle()
  assert.equal(await latest(), 2)
})

test("the group coordinator's log also gets snapshots, so that a restart replays little of it", async () => {
  const { log } = createPartitionFixture()
  const latest = async () => (await log.snapshots.latest(log.logEnd.offset))?.at.offset
  const batch = batchOf(['offset'])
  for (const count of [9_999, 1]) {
    assert.equal(await latest(), undefined)
    for (let i = 0; i < count; i++) log.append(batch.slice())
  }
  assert.equal(await latest(), 10_000)
})

test('a node limits its concurrent rebuilds', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  const rebuilds = new Limiter(1)
  let release = (): void => {}
  rebuilds.run(() => (release = () => rebuilds.release()))
  const { partition: restarted } = createPartitionFixture({ log, rebuilds })
  await Promise.resolve()
  assert.equal(restarted.producers.isLoaded, false)
  release()
  await restarted.producers.settled()
  assert.equal(expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(0))).baseOffset, 0)
})

for (const step of ['snapshot', 'log'] as const) {
  test(`a rebuild that a truncation has overtaken while it read the ${step} loads nothing`, async () => {
    const { log, partition } = createPartitionFixture()
    await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
    const image = encodeProducerSnapshot(partition.producers.state)
    await log.snapshots.save(log.logEnd, image)
    log.autoCommit = false
    expectAccepted(partition, batchOf(['lost'], idempotentProducerFields(1)))
    partition.close()
    log.loseLeadership()
    const waiting: (() => void)[] = []
    const delayed = async <T>(result: T): Promise<Awaited<T>> => {
      await new Promise<void>((resolve) => waiting.push(resolve))
      return await result
    }
    const [survey, read] = [log.snapshots.survey.bind(log.snapshots), log.read.bind(log)]
    if (step === 'snapshot') log.snapshots.survey = () => delayed(survey())
    else (log as ReplicatedLog).read = (request) => delayed(read(request))
    const rebuilds = new Limiter(1)
    const { partition: restarted } = createPartitionFixture({ log, rebuilds })
    await new Promise((resolve) => setImmediate(resolve))
    assert.equal(waiting.length, 1)
    // Another partition's rebuild comes before the second one.
    rebuilds.run(() => {})
    log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(1) })
    log.snapshots.survey = survey
    log.read = read
    waiting[0]!()
    await new Promise((resolve) => setImmediate(resolve))
    assert.equal(restarted.producers.isLoaded, false)
    rebuilds.release()
    await restarted.producers.settled()
    log.lead()
    assert.equal(expectAccepted(restarted, batchOf(['b'], idempotentProducerFields(1))).baseOffset, 1)
  })
}

/** A follower with two batches of the producer, the first committed. Snapshots become durable only when `written` is called. */
function followerWithSlowDisk() {
  const log = new ReplicatedLogDouble({ follower: true })
  const { partition } = createPartitionFixture({ log })
  const replicate = (offset: number, epoch: number, batch: Uint8Array): void => {
    assignBatchOffsetsAndEpoch(batch, asOffset(offset), asLeaderEpoch(epoch))
    log.replicate(batch, asLeaderEpoch(epoch))
  }
  replicate(0, 1, batchOf(['a'], idempotentProducerFields(0)))
  log.commit()
  // As in the real store, if snapshots arrive faster than they are written, only the last one is kept.
  const { save } = log.snapshots
  let waiting: Parameters<typeof save> | undefined
  const written = Promise.withResolvers<boolean>()
  log.snapshots.save = (...snapshot) => {
    waiting = snapshot
    return written.promise
  }
  const write = async (): Promise<void> => {
    log.snapshots.save = save
    written.resolve(waiting === undefined || (await save(...waiting)))
    for (let turns = 0; turns < 3; turns++) await new Promise((resolve) => setImmediate(resolve))
  }
  return { log, partition, replicate, write }
}

/** The log start moves past the producer's first batch, the node restarts, and the producer sends it again. */
async function retryAfterRestart(log: ReplicatedLogDouble): Promise<number> {
  await log.beforeLogStart(asOffset(1))
  log.lead()
  await log.advanceLogStart(asOffset(1))
  const { partition: restarted } = createPartitionFixture({ log })
  await restarted.producers.settled()
  return expectAccepted(restarted, batchOf(['a'], idempotentProducerFields(0))).baseOffset
}

test('the log start waits for a new snapshot if the log was truncated while one was written', async () => {
  const { log, replicate, write } = followerWithSlowDisk()
  replicate(1, 1, batchOf(['lost']))
  void log.beforeLogStart(asOffset(1))
  await new Promise((resolve) => setImmediate(resolve))
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(1) })
  replicate(1, 2, batchOf(['other']))
  log.commit()
  await write()
  assert.equal(await retryAfterRestart(log), 0)
})

test('the log start waits for the commit of a snapshot that superseded the one it requested', async () => {
  const { log, partition, replicate, write } = followerWithSlowDisk()
  let isMoved = false
  void log.beforeLogStart(asOffset(1))?.then(() => (isMoved = true))
  await new Promise((resolve) => setImmediate(resolve))
  replicate(1, 1, batchOf(['lost']))
  partition.producers.snapshotWanted()
  await write()
  assert.ok(!isMoved)
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(1) })
  assert.equal(await retryAfterRestart(log), 0)
})

test('a deletion interrupted by a leader change leaves no valid snapshot', async () => {
  const { log, partition, replicate, write } = followerWithSlowDisk()
  log.autoCommit = false
  log.lead()
  expectAccepted(partition, batchOf(['lost']))
  const deleting = partition.deleteRecords(1)
  await new Promise((resolve) => setImmediate(resolve))
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(2), offset: asOffset(1) })
  replicate(1, 4, batchOf(['other']))
  log.commit()
  await write()
  assert.equal((await deleting).error, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal(await retryAfterRestart(log), 0)
})

test('the log start moves once the disk has space again, even without appends', async () => {
  const store = new MemoryStore()
  const log = await standaloneLogHost(store).open({
    id: asLogId('t-0'),
    directory: 't-0',
    config: { segmentBytes: 1e6, segmentMs: 1e9, indexIntervalBytes: 4096 },
    voters: soleVoterOf(store),
  })
  const { partition } = createPartitionFixture({ log })
  for (let i = 0; i < 3; i++) await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(i))).completed
  const { snapshots } = log
  const save = snapshots.save.bind(snapshots)
  let isFull = true
  snapshots.save = (position, bytes) => (isFull ? Promise.resolve(false) : save(position, bytes))
  let isMoved = false
  void log.advanceLogStart(asOffset(2)).then(() => (isMoved = true))
  const turns = async (): Promise<void> => {
    for (let i = 0; i < 20; i++) await new Promise((resolve) => setImmediate(resolve))
  }
  await turns()
  assert.ok(!isMoved)
  isFull = false
  partition.producers.snapshotIfIdle()
  await turns()
  assert.ok(isMoved)
  assert.equal(log.logStart, 2)
})

test('log reads for moving the log start share the concurrency limit of rebuilds', async () => {
  const rebuilds = new Limiter(1)
  let reading = 0
  let most = 0
  const deletions: Promise<{ readonly error: ErrorCode }>[] = []
  for (let i = 0; i < 5; i++) {
    const { log, partition } = createPartitionFixture({ rebuilds })
    await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
    // Simulate load, under which some batch is always uncommitted.
    log.autoCommit = false
    expectAccepted(partition, batchOf(['b'], idempotentProducerFields(1)))
    const read = log.read.bind(log)
    log.read = ((...request: Parameters<typeof read>) => {
      most = Math.max(most, ++reading)
      return new Promise((resolve) => setImmediate(resolve)).then(() => {
        reading--
        return read(...request)
      })
    }) as unknown as typeof read
    deletions.push(partition.deleteRecords(1))
  }
  for (const { error } of await Promise.all(deletions)) assert.equal(error, ErrorCode.NONE)
  assert.equal(most, 1)
})

test('a deletion writes one snapshot', async () => {
  const { log, partition } = createPartitionFixture()
  await expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).completed
  const save = log.snapshots.save.bind(log.snapshots)
  let saved = 0
  log.snapshots.save = (...snapshot) => {
    saved++
    return save(...snapshot)
  }
  assert.equal((await partition.deleteRecords(1)).error, ErrorCode.NONE)
  assert.equal(saved, 1)
})
