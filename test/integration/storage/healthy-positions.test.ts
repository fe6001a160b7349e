// A position that is not proved to lie among lost records stays where it is, and a running member goes on (law R17).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Coordinator } from '#clients/client/coordinator.ts'
import { TransactionRequests } from '#clients/client/transactions/transaction-requests.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { acceptAllDataLoss, acceptLossAtStartup } from '#node/server/testing/lost-disks.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { commit, committed, membersOf, restart, WAIT_MS, withDoomedRecords } from './doomed-records.ts'

const NEW = ['new 2', 'new 3', 'new 4']

test('a first commit stays if its member did not read the topic at the loss, also with a new coordinator', async () => {
  for (const restarts of [false, true]) {
    const { cluster, client, rollBack } = await withDoomedRecords()
    await cluster.create('orders')
    const { joined, commitAs } = membersOf(cluster, client)
    const [replaced, ofOtherTopic] = [await joined('replaced'), await joined('other topic', ['orders'])]
    await rollBack()
    await cluster.writeEach('audit', NEW)
    await cluster.settle(replaced.leave())
    const members = { replaced: await joined('replaced'), new: await joined('new'), 'other topic': ofOtherTopic }
    if (restarts) await restart(cluster)
    for (const [groupId, member] of Object.entries(members)) {
      await commitAs(member, groupId)
      await commitAs(member, groupId)
      assert.equal(await committed(cluster, client, groupId), 5, groupId)
      member.stop()
    }
    replaced.stop()
  }
})

test('a member that joined between two losses goes back to the second', async () => {
  const { cluster, client, rollBack, snapshot } = await withDoomedRecords()
  const { joined, commitAs } = membersOf(cluster, client)
  const first = await joined('first')
  await rollBack()
  await cluster.writeEach('audit', ['new 2'])
  const between = await joined('between')
  await rollBack(snapshot())
  await cluster.writeEach('audit', ['new 3', 'new 4'])
  await restart(cluster)
  await commitAs(first, 'first')
  await commitAs(between, 'between')
  assert.deepEqual([await committed(cluster, client, 'first'), await committed(cluster, client, 'between')], [2, 3])
  for (const member of [first, between]) member.stop()
})

test("a transaction's first offset stays if its leader epoch shows that the consumer knows of the loss", async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const { joined } = membersOf(cluster, client)
  const member = await joined('copier')
  await rollBack()
  await cluster.writeEach('audit', NEW)
  const transactionalId = 'copier'
  const requests = new TransactionRequests(client, { transactionalId, timeoutMs: WAIT_MS })
  const identity = await cluster.settle(requests.init(WAIT_MS), WAIT_MS)
  await cluster.settle(requests.addOffsets(identity, 'copier'), WAIT_MS)
  const { generationId: generationIdOrMemberEpoch, memberId } = member.committer
  const partitions = [{ partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: epoch(), committedMetadata: '' }]
  const request = { transactionalId, ...identity, groupId: 'copier', generationIdOrMemberEpoch, memberId }
  const coordinator = await cluster.connect(cluster.leaderOf('__consumer_offsets')!)
  await cluster.settle(
    coordinator.send(APIS.TxnOffsetCommit, 3, { ...request, topics: [{ name: 'audit', partitions }] }),
  )
  await cluster.settle(
    requests.end(1, identity, true, () => undefined),
    WAIT_MS,
  )
  await cluster.pass(500)
  assert.equal(await committed(cluster, client, 'copier'), 5)
  member.stop()
})

test("a tool's commit with another cluster's leader epoch stays, unless the group has read lost records in it", async () => {
  const { cluster, client, epoch, rollBack } = await withDoomedRecords()
  const lostEpoch = epoch()
  for (const groupId of ['moved', 'stale']) await commit(cluster, client, groupId, 4, lostEpoch)
  await rollBack()
  await cluster.writeEach('audit', NEW)
  for (const id of cluster.ids) cluster.host(id).skewMs = 3_600_000
  await restart(cluster)
  const commits = [
    ['new', lostEpoch, 5],
    ['moved', lostEpoch + 6, 5],
    ['stale', lostEpoch, 2],
  ] as const
  const tool = cluster.client(cluster.simulation.host('tool').boot(), { clientId: 'adminclient-1' })
  assert.equal(await commit(cluster, client, 'moved', 5, lostEpoch + 6), ErrorCode.OFFSET_OUT_OF_RANGE)
  for (const [groupId, leaderEpoch, expected] of commits) {
    assert.equal(await commit(cluster, tool, groupId, 5, leaderEpoch), ErrorCode.NONE)
    assert.equal(await committed(cluster, client, groupId), expected, groupId)
  }
})

test('a member whose group is missing, as in a restored cluster or after a rollback, is told to join again', async () => {
  const { cluster, client, rollBack } = await withDoomedRecords()
  const member = { groupId: 'lost', memberId: 'a', memberEpoch: 3 }
  const topics = [{ name: 'audit', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
  const ask = () =>
    new Coordinator(client, 'lost').call({ timeoutMs: WAIT_MS }, async (connection) => {
      const commitRequest = { ...member, generationIdOrMemberEpoch: 3, topics }
      const responses = [
        await connection.request(consumerGroupHeartbeat, () => member),
        await connection.request(APIS.ShareGroupHeartbeat, () => member),
        await connection.request(APIS.StreamsGroupHeartbeat, () => member),
        (await connection.request(offsetCommit, () => commitRequest, { versionMax: 9 })).topics[0]!.partitions[0]!,
      ]
      return new Set(responses.map(({ errorCode }) => errorCode))
    })
  await commit(cluster, client, 'other', 1)
  // Only the commit gets Kafka's error, which ends no consumer.
  const errors = new Set([ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.GROUP_ID_NOT_FOUND])
  assert.deepEqual(await cluster.settle(ask(), WAIT_MS), errors)
  await rollBack()
  await committed(cluster, client, 'other')
  assert.deepEqual(await cluster.settle(ask(), WAIT_MS), new Set([ErrorCode.UNKNOWN_MEMBER_ID]))
})

test('a rollback of one of two replicas moves no position and removes no member, until both are rolled back', async () => {
  const { cluster, client, rollBack, warned } = await withDoomedRecords([1, 2])
  const { joined, commitAs } = membersOf(cluster, client)
  const [running, silent] = [await joined('running'), await joined('silent')]
  await commitAs(running, 'running', 4)
  const reverts = [1, 2].map((id) => snapshotDisk(cluster, id))
  await rollBack()
  await cluster.writeEach('audit', ['new 4', 'new 5'])
  await cluster.pass(1_000)
  for (const offset of [5, 6]) {
    await commitAs(running, 'running', offset)
    await commitAs(silent, 'silent', offset)
  }
  assert.equal(await commit(cluster, client, 'tool', 6, 1), ErrorCode.NONE)
  const offsets = async () => {
    const found = []
    for (const groupId of ['running', 'silent', 'tool']) found.push(await committed(cluster, client, groupId))
    return found
  }
  assert.deepEqual([await offsets(), warned()], [[6, 6, 6], []])
  for (const member of [running, silent]) member.stop()

  for (const [i, revert] of reverts.entries()) {
    revert()
    declareRollback(cluster, i + 1)
  }
  void cluster.begin(1, 2)
  await acceptLossAtStartup(cluster, cluster.node(3).losses)
  await acceptAllDataLoss(cluster, 3)
  await cluster.writeEach('audit', ['newer 4', 'newer 5', 'newer 6'])
  assert.deepEqual(await offsets(), [4, 4, 4])
})
