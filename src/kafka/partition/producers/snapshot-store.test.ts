// Producer snapshots that are ahead of the log, damaged or not durable, and the states from which none may be saved.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import { StoreError } from '#log/storage/store.ts'
import { batchOf, createPartitionFixture, NOW_MS } from '../testing/fixture.ts'
import { expectAccepted, idempotentProducerFields } from '../testing/partition-requests.ts'
import { dataBatch } from '../testing/transactional.ts'
import { encodeProducerSnapshot } from './producer-snapshot.ts'
import { ProducerState } from './producer-state.ts'
import { readBatchesUnlessDeleted } from './snapshot-store.ts'

const DAY_MS = 86_400_000

const batchAt = (sequence: number): Uint8Array => batchOf(['a'], idempotentProducerFields(sequence))

/** A committed log with these batches, and a snapshot of their state. */
function logOf(batches: readonly Uint8Array[], seenMs = 0) {
  const [log, state] = [new ReplicatedLogDouble(), new ProducerState()]
  for (const batch of batches) {
    log.append(batch)
    state.observe(batch, 0, seenMs)
  }
  log.commit()
  return { log, snapshot: encodeProducerSnapshot(state) }
}

async function mayMoveStart(log: ReplicatedLogDouble, offset: number): Promise<boolean> {
  const allowed = Promise.resolve(log.beforeLogStart(asOffset(offset))).then(() => true)
  return Promise.race([allowed, nextTurns(3).then(() => false)])
}

test("a replica loads the leader's snapshot once its log has reached it, and its log start may move meanwhile", async () => {
  const { log: leader, snapshot } = logOf([0, 1, 2, 3].map(batchAt))
  const log = new ReplicatedLogDouble({ follower: true })
  log.voters = [1, 2, 3].map(asNodeId)
  const replicate = (offset: number): void => {
    const batch = batchAt(offset)
    assignBatchOffsetsAndEpoch(batch, asOffset(offset), asLeaderEpoch(1))
    log.replicate(batch, asLeaderEpoch(1))
    log.commit()
  }
  for (const offset of [0, 1]) replicate(offset)
  log.observe({ allowsRelease: () => true })
  assert.ok(await log.release(asOffset(1)))
  await log.snapshots.adopt(leader.logEnd, snapshot)
  const { partition } = createPartitionFixture({ log })
  assert.equal(await mayMoveStart(log, 2), true)
  for (const offset of [2, 3]) {
    assert.equal(partition.producers.isLoaded, false)
    replicate(offset)
    await partition.producers.settled()
  }
  log.lead()
  assert.equal(expectAccepted(partition, batchAt(0)).baseOffset, 0)
})

test("after losing its snapshot a replica waits for the leader's, and only a sole one goes on without", async () => {
  for (const hasLeader of [true, false]) {
    const { log } = logOf([0, 1].map(batchAt))
    if (hasLeader) log.voters = [1, 2, 3].map(asNodeId)
    log.needSnapshot = () => hasLeader
    await log.snapshots.save(log.logEnd, Uint8Array.of(9, 9, 9))
    await log.advanceLogStart(asOffset(1))
    const { partition, logger } = createPartitionFixture({ log })
    await partition.producers.settled()
    assert.match(logger.messages.at(-1) ?? '', /lost the idempotent producer state/)
    assert.equal(partition.producers.isLoaded, !hasLeader)
    assert.equal(await mayMoveStart(log, 2), !hasLeader)
  }
})

test('a snapshot of an earlier process permits a deletion only after it was made durable', async () => {
  const { log, snapshot } = logOf([batchAt(0)])
  await log.snapshots.save(log.logEnd, snapshot)
  const { producers } = createPartitionFixture({ log }).partition
  for (const isDurable of [false, false, true]) {
    log.snapshots.save = () => Promise.resolve(isDurable)
    assert.equal(await producers.ensureSnapshotCovers(asOffset(1)), isDurable)
  }
})

test('if the committed records cannot be read, the log start waits for a snapshot at the log end', async () => {
  for (const error of [new StoreError('corrupt', 'a flipped bit'), new DiskError('EACCES', 'open', 'segment')]) {
    const { log } = createPartitionFixture()
    log.autoCommit = false
    for (const sequence of [0, 1]) log.append(batchAt(sequence))
    log.commit(asOffset(1))
    log.read = () => {
      throw error
    }
    assert.equal(await mayMoveStart(log, 1), false)
    log.commit()
    assert.equal(await mayMoveStart(log, 1), true)
  }
})

test('a bug in the replay for a snapshot is not taken for damage', async () => {
  const { log, partition } = createPartitionFixture()
  log.autoCommit = false
  for (const sequence of [0, 1]) log.append(batchAt(sequence))
  log.commit(asOffset(1))
  log.read = () => {
    throw new TypeError('a bug')
  }
  await assert.rejects(partition.producers.ensureSnapshotCovers(asOffset(1)), TypeError)
})

test('no snapshot is saved of a state that is being rebuilt, or that has stopped following the log', async () => {
  const rebuilds = new Limiter(1)
  rebuilds.run(() => {})
  const { log, partition } = createPartitionFixture({ rebuilds })
  log.autoCommit = false
  for (const batch of [batchOf(['x'.repeat(2 ** 20)]), batchAt(0)]) log.append(batch)
  log.loseLeadership()
  log.truncate({ epoch: asLeaderEpoch(1), offset: asOffset(1) })
  const closed = createPartitionFixture().partition
  closed.close()
  closed.log.append(batchAt(0))
  for (const each of [partition, closed]) {
    for (let i = 0; i < 2; i++) each.producers.snapshotIfIdle()
    each.producers.snapshotWanted()
    assert.equal(await each.log.snapshots.latest(asOffset(1)), undefined)
  }
})

test('no producer expires soon after a rebuild, however long the process has run', async () => {
  const { log, snapshot } = logOf([batchAt(0)])
  await log.snapshots.save(log.logEnd, snapshot)
  const { partition, clock } = createPartitionFixture({ log })
  clock.stall(DAY_MS)
  await partition.producers.settled()
  const sizeAfter = (ms: number): number => {
    clock.stall(ms)
    partition.producers.expire(DAY_MS)
    return partition.producers.state.size
  }
  assert.deepEqual([sizeAfter(3_599_999), sizeAfter(1)], [1, 0])
})

test('an open transaction keeps its age through a snapshot, unless it began in the future', async () => {
  for (const ageMs of [5_000, -5_000]) {
    const { log, snapshot } = logOf([dataBatch(1, 'open')], NOW_MS - ageMs)
    await log.snapshots.save(log.logEnd, snapshot)
    const { producers } = createPartitionFixture({ log }).partition
    await producers.settled()
    assert.equal(producers.oldestTransactionAgeMs, Math.max(0, ageMs))
  }
})

test('a replay skips only records that have really left the disk', async () => {
  const { log } = logOf([0, 1, 2].map(batchAt))
  await log.advanceLogStart(asOffset(1))
  log.observe({ allowsRelease: () => true })
  assert.ok(await log.release(asOffset(2)))
  const readFrom = (from: number) => readBatchesUnlessDeleted(log, asOffset(from), asOffset(3))
  assert.deepEqual([await readFrom(0), await readFrom(1), (await readFrom(2))?.next], [undefined, undefined, 3])
  for (const [from, error] of [
    [2, new StoreError('not-local', 'although it is')],
    [1, new StoreError('corrupt', 'a flipped bit')],
    [1, Object.assign(new Error('not from the store'), { code: 'not-local' })],
  ] as const) {
    log.read = () => {
      throw error
    }
    await assert.rejects(readFrom(from), error)
  }
})
