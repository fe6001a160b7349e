// Groups' positions after a rollback has removed records of their partition (law R17): the cases that the simulation's
// `positions` profile lacks.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import type { LeaderEpoch, LogId } from '#foundation/base/brand.ts'
import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import type { Truncation } from '#clients/client/reader/truncation.ts'
import { findShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { TestStreamsMember } from '#clients/client/testing/streams-member.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { LogEraReader } from '#log/replication/loss/log-eras.ts'
import { LossTerms } from '#node/admin/loss-terms.ts'
import { acceptAllDataLoss, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { commit, committed, membersOf, PARTITION, restart, WAIT_MS, withDoomedRecords } from './doomed-records.ts'

test("a streams group's members are removed, and its offset moves back to the loss offset", async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  const member = new TestStreamsMember(client, 'app', ['audit'])
  await cluster.settle(member.awaitTasks(), WAIT_MS)
  await cluster.settle(member.commit('audit', 4))
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  await cluster.pass(3_000)
  await assert.rejects(cluster.settle(member.commit('audit', 5)), { error: 'UNKNOWN_MEMBER_ID' })
  assert.equal(await committed(cluster, client, 'app'), 2)
})

test('a consumer outside its group cannot commit a position among the lost records', async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const lostEpoch = epoch()
  assert.equal(await commit(cluster, client, 'assigned', 4), ErrorCode.NONE)
  await rollBack()
  assert.equal(await commit(cluster, client, 'assigned', 4), ErrorCode.OFFSET_OUT_OF_RANGE)
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  assert.equal(await committed(cluster, client, 'assigned'), 2)
  assert.equal(await commit(cluster, client, 'assigned', 4, lostEpoch), ErrorCode.NONE)
  assert.equal(await committed(cluster, client, 'assigned'), 2, 'the epoch gives the position away')
  assert.equal(await commit(cluster, client, 'assigned', 1, lostEpoch), ErrorCode.NONE)
  assert.equal(await committed(cluster, client, 'assigned'), 1, 'a position below the cut is valid')
  assert.equal(await commit(cluster, client, 'assigned', 4), ErrorCode.NONE)
  assert.equal(await committed(cluster, client, 'assigned'), 4, 'a reset stays')
})

test('a consumer outside its group that commits its way across the loss offset in the lost epoch goes back to it', async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const lostEpoch = epoch()
  await commit(cluster, client, 'assigned', 1, lostEpoch)
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  for (const offset of [2, 4]) {
    assert.equal(await commit(cluster, client, 'assigned', offset, lostEpoch), ErrorCode.NONE)
    assert.equal(await committed(cluster, client, 'assigned'), 2)
  }
})

test('a commit below the loss offset does not excuse a later one among the lost records', async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const olderEpoch = epoch()
  await commit(cluster, client, 'assigned', 1, olderEpoch)
  await restart(cluster)
  await cluster.writeEach('audit', ['doomed 4'])
  const lostEpoch = epoch()
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  assert.equal(await commit(cluster, client, 'assigned', 2, olderEpoch), ErrorCode.NONE)
  assert.equal(await commit(cluster, client, 'assigned', 5, lostEpoch), ErrorCode.OFFSET_OUT_OF_RANGE)
})

test("a group's first commit from outside it goes back to the loss offset, unless its consumer began after the loss", async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  const restarted = cluster.client(cluster.simulation.host('restarted').boot())
  assert.equal(await commit(cluster, client, 'stale', 4), ErrorCode.NONE)
  await cluster.pass(1_000)
  assert.equal(await commit(cluster, client, 'stale', 5), ErrorCode.OFFSET_OUT_OF_RANGE)
  await committed(cluster, restarted, 'new')
  await commit(cluster, restarted, 'new', 4)
  await commit(cluster, client, 'with epoch', 4, epoch())
  for (const [groupId, offset] of Object.entries({ stale: 2, new: 4, 'with epoch': 4 }))
    assert.equal(await committed(cluster, restarted, groupId), offset, groupId)
})

test('a transaction cannot commit an offset outside its group until a consumer has fetched it after the loss', async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  await commit(cluster, client, 'committed', 4)
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  for (const groupId of ['committed', 'first']) {
    const transact = async (): Promise<void> => {
      const producer = new TransactionalProducer(client, { transactionalId: groupId })
      await producer.init()
      await producer.begin()
      await producer.sendOffsets(groupId, [{ ...PARTITION, offset: 5 }])
      await producer.commit()
    }
    await cluster.settle(fetchAllGroupOffsets(client), WAIT_MS)
    await assert.rejects(cluster.settle(transact(), WAIT_MS), /ILLEGAL_GENERATION/)
    await committed(cluster, client, groupId)
    await cluster.settle(transact(), WAIT_MS)
    await cluster.pass(500)
    assert.equal(await committed(cluster, client, groupId), 5)
  }
})

test("a mend waits for an open transaction's offset, and then applies to it", async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  const producer = new TransactionalProducer(client, { transactionalId: 'pipeline' })
  await cluster.settle(producer.init().then(() => producer.begin()))
  for (const [groupId, pending] of [
    ['below', 2],
    ['beyond', 4],
  ] as const) {
    assert.equal(await commit(cluster, client, groupId, 1), ErrorCode.NONE)
    await cluster.settle(producer.sendOffsets(groupId, [{ ...PARTITION, offset: pending }]))
  }
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  assert.equal(await committed(cluster, client, 'below'), 1)
  await cluster.settle(producer.commit(), WAIT_MS)
  await cluster.pass(500)
  assert.deepEqual([await committed(cluster, client, 'below'), await committed(cluster, client, 'beyond')], [2, 2])
})

test('our consumer goes back to the loss offset after each rollback to one snapshot, although the log has regrown', async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const truncations: Truncation[] = []
  const consumer = new Consumer(client, { onTruncation: (truncation) => truncations.push(truncation) })
  consumer.assign([{ ...PARTITION, from: 'beginning' }])
  const receive = async (count: number): Promise<string[]> => {
    const values: string[] = []
    for (let polls = 0; polls < 20 && values.length < count; polls++) {
      values.push(...(await cluster.settle(consumer.poll(500))).map(({ value }) => Buffer.from(value!).toString()))
    }
    return values
  }
  assert.equal((await receive(4)).length, 4)
  for (const round of [1, 2, 3]) {
    await rollBack()
    assert.equal(Math.floor(epoch() / 1_000_000), 9 + round)
    const values = [2, 3, 4].map((offset) => `round ${round}: ${offset}`)
    await cluster.writeEach('audit', values)
    assert.deepEqual(await receive(3), values)
  }
  assert.deepEqual(
    truncations.map(({ from, to }) => [from, to]),
    [
      [4, 2],
      [5, 2],
      [5, 2],
    ],
  )
  consumer.close()
})

/** Lets the next loss begin an untracked era, as releases before 0.7.0 did. Their logs still hold such eras. */
const withUntrackedEras = (t: TestContext) =>
  t.mock.method(LossTerms.prototype, 'choose', (lowest: ReadonlyMap<LogId, LeaderEpoch>) => Promise.resolve(lowest))

test('an untracked era moves only the offsets whose leader epoch proves the loss', async (t) => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  withUntrackedEras(t)
  assert.equal(await commit(cluster, client, 'with epoch', 4, epoch()), ErrorCode.NONE)
  await rollBack()
  assert.equal(epoch(), 1_000_001)
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  assert.equal(await commit(cluster, client, 'without', 5), ErrorCode.NONE)
  await restart(cluster)
  assert.deepEqual(
    [await committed(cluster, client, 'with epoch'), await committed(cluster, client, 'without')],
    [2, 5],
  )
})

test('a rollback does not begin an untracked era again', async (t) => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const untracked = withUntrackedEras(t)
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  assert.equal(await commit(cluster, client, 'with epoch', 5, epoch()), ErrorCode.NONE)
  assert.equal(await commit(cluster, client, 'without', 5), ErrorCode.NONE)
  untracked.mock.restore()
  await restart(cluster)
  await cluster.pass(1_000)
  await rollBack()
  assert.deepEqual(
    [await committed(cluster, client, 'with epoch'), await committed(cluster, client, 'without')],
    [2, 2],
  )
})

test("a member's first commit is moved back also by a coordinator that took over after the loss", async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  const { joined, commitAs } = membersOf(cluster, client)
  const older = await joined('older')
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  await restart(cluster)
  const newer = await joined('newer')
  await commitAs(older, 'older')
  await commitAs(newer, 'newer')
  assert.deepEqual([await committed(cluster, client, 'older'), await committed(cluster, client, 'newer')], [2, 5])
  await assert.rejects(commitAs(older, 'older'), { error: 'UNKNOWN_MEMBER_ID' })
  for (const member of [older, newer]) member.stop()
})

test('a member that resets itself to the log end after the loss, as kafkajs does, continues at the loss offset', async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  const { joined, commitAs } = membersOf(cluster, client)
  const member = await joined('readers')
  await rollBack()
  await cluster.writeEach('audit', ['new 2'])
  await commitAs(member, 'readers', -1)
  assert.equal(await committed(cluster, client, 'readers'), 2)
  member.stop()
})

test("a member's first commit is moved back after a second loss that the same node has accepted", async () => {
  const cluster = SimCluster.off({ config: { 'offsets.topic.num.partitions': '1' } })
  await cluster.boot(...cluster.ids)
  const loseDisk = async (id: number): Promise<string[]> => {
    await replaceDisks(cluster, id)
    await cluster.boot(id)
    return acceptAllDataLoss(cluster, 1)
  }
  await cluster.create('earlier', { assignments: [[3]] })
  await cluster.writeEach('earlier', ['lost 0'])
  assert.deepEqual(await loseDisk(3), ['earlier-0'])
  await cluster.pass(10_000)
  await cluster.create('audit', { assignments: [[2]] })
  await cluster.writeEach('audit', ['lost 0', 'lost 1', 'lost 2', 'lost 3', 'lost 4'])
  const client = cluster.client()
  const { joined, commitAs } = membersOf(cluster, client)
  const member = await joined('readers')
  assert.deepEqual(await loseDisk(2), ['audit-0'])
  await commitAs(member, 'readers')
  assert.equal(await committed(cluster, client, 'readers'), 0)
  member.stop()
})

test('an offset whose loss offset is not known yet is never taken for a missing one', async (t) => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  assert.equal(await commit(cluster, client, 'stopped', 4), ErrorCode.NONE)
  t.mock.method(LogEraReader.prototype, 'read', () => Promise.resolve(new Map()))
  await rollBack()
  const coordinator = await cluster.connect(cluster.leaderOf('__consumer_offsets')!)
  const request = { groupId: 'stopped', topics: [{ name: 'audit', partitionIndexes: [0] }] }
  const errorsIn = async (version: number) => {
    const { errorCode, topics } = await cluster.settle(coordinator.send(offsetFetch, version, request), WAIT_MS)
    return [errorCode, topics[0]?.partitions[0]?.errorCode]
  }
  assert.deepEqual(await errorsIn(7), [ErrorCode.NONE, ErrorCode.UNSTABLE_OFFSET_COMMIT])
  const failed: (string | null)[] = []
  await cluster.settle(fetchAllGroupOffsets(client, { onFailure: (groupId) => failed.push(groupId) }), WAIT_MS)
  assert.deepEqual(
    { olderClient: await errorsIn(6), backup: failed },
    { olderClient: [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, undefined], backup: ['stopped'] },
  )
})

test('a stale commit from outside a group is refused, and a node names each group whose commit it must accept without proof', async () => {
  const { cluster, client, epoch, rollBack, warned } = await withDoomedRecords()
  const { joined, commitAs } = membersOf(cluster, client)
  for (const groupId of ['assigned', 'reset', 'with-epoch', 'rewound', 'pipeline'])
    await commit(cluster, client, groupId, 4)
  assert.deepEqual(warned(), [])
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  const newer = await joined('newer')
  await commitAs(newer, 'newer')
  await commit(cluster, client, 'with-epoch', 5, epoch())
  await commit(cluster, client, 'rewound', 1)
  const { NONE, OFFSET_OUT_OF_RANGE: REFUSED } = ErrorCode
  const restarted = cluster.client(cluster.simulation.host('restarted').boot())
  assert.equal(await committed(cluster, restarted, 'assigned'), 2)
  for (const [offset, error] of [
    [5, REFUSED],
    [2, NONE],
    [5, REFUSED],
  ] as const)
    assert.equal(await commit(cluster, client, 'assigned', offset), error, `the stale consumer commits ${offset}`)
  assert.equal(await commit(cluster, restarted, 'assigned', 3), NONE)
  const tool = cluster.client(cluster.simulation.host('tool').boot(), { clientId: 'adminclient-1' })
  assert.equal(await commit(cluster, tool, 'reset', 5), NONE)
  assert.deepEqual([await committed(cluster, tool, 'assigned'), await committed(cluster, tool, 'reset')], [3, 5])
  const rejoined = await joined('pipeline')
  const producer = new TransactionalProducer(client, { transactionalId: 'pipeline' })
  await cluster.settle(producer.init().then(() => producer.begin()))
  await cluster.settle(producer.sendOffsets('pipeline', [{ ...PARTITION, offset: 5 }]), WAIT_MS)
  await cluster.settle(producer.commit(), WAIT_MS)
  assert.deepEqual(warned(), ['pipeline'])
  for (const member of [newer, rejoined]) member.stop()
})

test("hours after the loss, an earlier member's first commit is moved back", async () => {
  const { cluster, client, rollBack, warned } = await withDoomedRecords()
  const { joined, commitAs } = membersOf(cluster, client)
  const silent = await joined('silent')
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  for (const id of cluster.ids) cluster.host(id).skewMs = 2 * 3_600_000
  await restart(cluster)
  await commitAs(silent, 'silent')
  assert.deepEqual([await committed(cluster, client, 'silent'), warned()], [2, []])
  silent.stop()
})

test('after a newer snapshot, positions go back to where the older one ended', async () => {
  const { cluster, client, rollBack, snapshot } = await withDoomedRecords()
  const newer = snapshot()
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  await commit(cluster, client, 'readers', 5)
  await cluster.settle(resetShareOffsets(client, 'workers', [{ ...PARTITION, offset: 5 }]), WAIT_MS)
  await cluster.pass(1_000)
  await rollBack(newer)
  await cluster.pass(1_000)
  const [share] = await cluster.settle(findShareOffsets(client, 'workers'), WAIT_MS)
  assert.deepEqual([await committed(cluster, client, 'readers'), share?.startOffset], [2, 2])
})

test('after a newer snapshot, a node names a group that has read since the older one without committing', async () => {
  const { cluster, client, rollBack, snapshot, warned } = await withDoomedRecords()
  const newer = snapshot()
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3'])
  const { joined, commitAs } = membersOf(cluster, client)
  const [silent, committing] = [await joined('silent'), await joined('committing')]
  await commitAs(committing, 'committing', 4)
  await cluster.pass(1_000)
  await rollBack(newer)
  await commitAs(silent, 'silent', 4)
  await cluster.pass(1_000)
  assert.equal(await committed(cluster, client, 'committing'), 2)
  assert.deepEqual(warned(), ['silent'])
  for (const member of [silent, committing]) member.stop()
})

test("after a newer snapshot, a consumer outside its group can't resume at the latest loss offset", async () => {
  const { cluster, client, epoch, rollBack, snapshot } = await withDoomedRecords()
  const newer = snapshot()
  await commit(cluster, client, 'lagging', 1, epoch())
  await rollBack()
  await cluster.writeEach('audit', ['new 2', 'new 3', 'new 4'])
  await commit(cluster, client, 'assigned', 5, epoch())
  await cluster.pass(1_000)
  await rollBack(newer)
  await cluster.writeEach('audit', ['newer 4'])
  assert.equal(await commit(cluster, client, 'assigned', 5, epoch()), ErrorCode.OFFSET_OUT_OF_RANGE)
  assert.equal(await commit(cluster, client, 'lagging', 5, epoch()), ErrorCode.NONE)
  assert.equal(await committed(cluster, client, 'assigned'), 2)
})
