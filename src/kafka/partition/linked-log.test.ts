// What a cluster link may write to a partition, when its writes are acknowledged, and what others may do meanwhile.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import {
  initialPartitionLink,
  LinkPhase,
  LOG_END_QUERY_SENTINEL,
  type TopicLink,
} from '#foundation/base/features/topic-link.ts'
import { nextTurns } from '#foundation/env/node/testing/event-loop.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { assignBatchOffsetsAndEpoch } from '#foundation/records/batch-header.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import type { LinkedWrite } from './linked-log.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'
import { expectAccepted, idempotentProducerFields, produceExpectingError } from './testing/partition-requests.ts'
import { dataBatch, markerBatch, readCommitted } from './testing/transactional.ts'

const SOURCE_EPOCH = asLeaderEpoch(9)
const LINK: TopicLink = {
  sourceClusterId: 'source',
  sourceTopicId: 'AAAAAAAAAAAAAAAAAAAAAg',
  generation: 1,
  sequence: 0,
  phase: LinkPhase.linked,
  createdAtMs: 0,
  reportedAtMs: 0,
  leaseMs: 0,
  caughtUpAtMs: -1,
  partitions: new Map(),
}

const gapOf = (offsets: number): Uint8Array => fillerBatch(asOffset(0), asOffset(offsets - 1), SOURCE_EPOCH)

/** `metadata.known` is this node's view of the link. It becomes `metadata.latest` when the node catches up. */
function linked() {
  const metadata = { known: LINK, latest: LINK, isReachable: true, hasTimedOut: false }
  const fixture = createPartitionFixture({ link: () => metadata.known, config: { 'retention.ms': 1000 } })
  const catchUp = async (): Promise<boolean> => {
    if (metadata.isReachable) metadata.known = metadata.latest
    return metadata.isReachable
  }
  /** Without batches, it queries the log end or seals the log. */
  const write = (batches: Uint8Array[], changes: Partial<LinkedWrite> = {}) => {
    const { at = fixture.log.logEnd.offset } = changes
    const records = batches.length === 0 ? null : Buffer.concat(batches)
    if (records !== null) assignBatchOffsetsAndEpoch(records, asOffset(at), SOURCE_EPOCH)
    const request = { generation: 1, at, logStart: 0, records, ...changes }
    return fixture.partition.linked.write(request, catchUp, () => metadata.hasTimedOut)
  }
  const change = (changes: Partial<TopicLink>): void => {
    metadata.known = metadata.latest = { ...metadata.latest, ...changes }
  }
  return { ...fixture, metadata, write, change }
}

test('batches are appended once, intact, and only at the log end', async () => {
  const { partition, write } = linked()
  assert.equal((await write([batchOf(['a', 'b'])])).end, 2)
  const repeated = await write([batchOf(['a', 'b'])], { at: 0 })
  assert.deepEqual([repeated.errorCode, repeated.end], [ErrorCode.NONE, 2])
  assert.equal((await write([batchOf(['d'])], { at: 3 })).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)
  assert.equal((await write([], { records: batchOf(['misplaced']) })).errorCode, ErrorCode.INVALID_RECORD)
  assert.deepEqual(await readCommitted(partition), ['a', 'b'])
})

test("the source's log start is adopted up to the log end, and only after the commit", async () => {
  const { log, write } = linked()
  assert.equal((await write([batchOf(['a'])], { logStart: 7 })).logStart, 1)
  await write([batchOf(['b'])])
  log.autoCommit = false
  const uncommitted = write([batchOf(['c'])], { logStart: 2 })
  await nextTurns(1)
  log.failWaiting()
  assert.deepEqual([(await uncommitted).errorCode, log.logStart], [ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, 1])
})

test('R10: a repeated write does not succeed while only the leader has the log start offset', async () => {
  const { log, write } = linked()
  await write([batchOf(['a']), batchOf(['b'])])
  await log.advanceLogStart(asOffset(2))
  log.advanceLogStart = () => Promise.resolve({ kind: 'unknown', reason: 'leadership-lost' })
  const errorWith = async (logStart: number) => (await write([], { logStart })).errorCode
  for (const logStart of [1, 2]) assert.equal(await errorWith(logStart), ErrorCode.REQUEST_TIMED_OUT)
  assert.equal(await errorWith(0), ErrorCode.NONE, "a failover's query of the log end does not wait")
})

test('R9: only a confirmed leader that is not handing over reports the log end', async () => {
  const { log, write } = linked()
  await write([batchOf(['a'])])
  log.handsOver = true
  assert.equal((await write([])).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  log.handsOver = false
  log.barrier = { kind: 'unknown', reason: 'leadership-lost' }
  assert.equal((await write([])).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  assert.equal((await write([batchOf(['a'])], { at: 0 })).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

test('a write is dropped if it times out, or if the leader epoch changes, while it waits', async () => {
  const { log, metadata, write } = linked()
  const overtaken = write([batchOf(['a'])])
  log.lead()
  assert.equal((await overtaken).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  metadata.hasTimedOut = true
  assert.deepEqual([(await write([batchOf(['a'])])).errorCode, log.logEnd.offset], [ErrorCode.REQUEST_TIMED_OUT, 0])
})

test('a newer generation makes the leader refresh its metadata, and fences the older one', async () => {
  const { metadata, write } = linked()
  await write([batchOf(['a'])])
  metadata.latest = { ...LINK, generation: 2 }
  assert.equal((await write([], { generation: 2 })).end, 1)
  assert.equal((await write([batchOf(['b'])])).errorCode, ErrorCode.FENCED_STATE_EPOCH)
})

test('a leader accepts no write in a new epoch until it has refreshed its metadata', async () => {
  const { log, metadata, write } = linked()
  await write([batchOf(['a'])])
  Object.assign(metadata, { latest: { ...LINK, generation: 2 }, isReachable: false })
  log.lead()
  assert.equal((await write([batchOf(['b'])])).errorCode, ErrorCode.REQUEST_TIMED_OUT)
  metadata.isReachable = true
  assert.equal((await write([batchOf(['b'])])).errorCode, ErrorCode.FENCED_STATE_EPOCH)
})

test('promotion ends the copying, and sealing aborts the open transactions that the source has not committed', async () => {
  const { partition, write, change } = linked()
  await write([dataBatch(1, 'aborted'), dataBatch(2, 'committed'), dataBatch(3, 'of another epoch')])
  change({ phase: LinkPhase.promoting })
  assert.equal((await write([batchOf(['late'])])).errorCode, ErrorCode.FENCED_STATE_EPOCH)
  assert.equal((await write([], { at: LOG_END_QUERY_SENTINEL })).end, 3)
  const commits = [
    { producerId: 2, producerEpoch: 1 },
    { producerId: 3, producerEpoch: 2 },
  ]
  assert.equal((await write([], { commits })).end, 6)
  assert.deepEqual(await readCommitted(partition), ['committed'])
  change({ phase: LinkPhase.promoted })
  assert.equal((await write([])).errorCode, ErrorCode.FENCED_STATE_EPOCH)
})

test('open transactions are aborted only in offsets that the source has deleted', async () => {
  const openAfter = async (next: Uint8Array, logStart: number): Promise<number[]> => {
    const { partition, write } = linked()
    await write([dataBatch(1, 'a'), dataBatch(2, 'b'), dataBatch(3, 'c')])
    const { end } = await write([next], { logStart })
    return [partition.producers.state.transactionIndex.openCount, end]
  }
  assert.deepEqual(await openAfter(gapOf(5), 8), [0, 8])
  assert.deepEqual(await openAfter(gapOf(5), 4), [2, 8], 'the rest of the gap was only compacted')
  assert.deepEqual(await openAfter(gapOf(5), 3), [3, 8])
  assert.deepEqual(await openAfter(gapOf(2), 8), [1, 5], 'a marker needs an offset')
})

test('a write ends before a deleted gap only if the gap would abort records that are not deleted yet', async () => {
  const startAndEndAfter = async (first: Uint8Array): Promise<number[]> => {
    const { logStart, end } = await linked().write([first, gapOf(3), batchOf(['b'])], { logStart: 4 })
    return [logStart, end]
  }
  assert.deepEqual(await startAndEndAfter(dataBatch(1, 'open')), [1, 1])
  assert.deepEqual(await startAndEndAfter(batchOf(['plain'])), [4, 5])
})

test('a batch that the log start offset divides is copied, and aborts no transaction', async () => {
  const { partition, write } = linked()
  await write([dataBatch(1, 'a')])
  await write([batchOf(['b', 'c']), markerBatch(1, true)], { logStart: 2 })
  assert.deepEqual(await readCommitted(partition, 2), ['b', 'c'])
})

test('until the promotion ends, neither DeleteRecords nor retention deletes anything', async () => {
  const { log, clock, partition, write, change } = linked()
  await write([batchOf(['a'])])
  clock.stall(1001)
  for (const phase of [LinkPhase.linked, LinkPhase.promoting]) {
    change({ phase })
    assert.equal((await partition.deleteRecords(1)).error, ErrorCode.POLICY_VIOLATION)
    assert.deepEqual([await partition.applyRetention(), log.logStart], [false, 0])
  }
  change({ phase: LinkPhase.promoted })
  assert.deepEqual([await partition.applyRetention(), log.logStart], [true, 1])
})

test('producers are refused until the promotion ends, and their retries keep their order', () => {
  const { partition, change } = linked()
  const batchAt = (sequence: number) => batchOf(['a'], idempotentProducerFields(sequence))
  assert.equal(produceExpectingError(partition, batchAt(0)), ErrorCode.POLICY_VIOLATION)
  change({ phase: LinkPhase.promoting })
  for (const records of [null, batchAt(0).subarray(0, 52), batchAt(1)]) {
    assert.equal(produceExpectingError(partition, records), ErrorCode.NOT_ENOUGH_REPLICAS)
  }
  change({ phase: LinkPhase.promoted })
  assert.equal(produceExpectingError(partition, batchAt(2)), ErrorCode.NOT_ENOUGH_REPLICAS)
  for (const sequence of [1, 2]) expectAccepted(partition, batchAt(sequence))
})

test("after the promotion, no batch counts as a duplicate of a source producer's batch", async () => {
  const { partition, write, change } = linked()
  await write([batchOf(['a'], idempotentProducerFields(0))])
  change({ phase: LinkPhase.promoted, partitions: new Map([[0, { ...initialPartitionLink(0), end: 1 }]]) })
  const send = (): number => expectAccepted(partition, batchOf(['a'], idempotentProducerFields(0))).baseOffset
  assert.deepEqual([send(), send()], [1, 1])
})
