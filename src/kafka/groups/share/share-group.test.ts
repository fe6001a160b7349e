// Share groups on their coordinator: membership, and the state of their partitions through failures of either coordinator.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { validateShareHeartbeat } from './heartbeat.ts'
import { alterShareOffsets, deleteShareOffsets } from './offsets.ts'
import { ShareGroupRig } from './testing/share-group-rig.ts'

const NO_STATE = [undefined, undefined, undefined, undefined] as const

test('the first member gets a short heartbeat interval, and its partitions once their state is initialized', async () => {
  const g = new ShareGroupRig()
  const joined = await g.heartbeat('a')
  assert.deepEqual([joined.assignment, joined.heartbeatIntervalMs], [{ topicPartitions: [] }, 200])
  assert.deepEqual(g.startOffsets('t'), [-1, -1, -1, -1])
  const assigned = await g.heartbeat('a')
  assert.deepEqual(assigned.assignment?.topicPartitions[0]?.partitions, [0, 1, 2, 3])
  assert.equal(assigned.heartbeatIntervalMs, 5_000)
  const end = g.rig.log.logEnd.offset
  assert.equal((await g.heartbeat('a')).assignment, null)
  assert.equal(g.rig.log.logEnd.offset, end)
  // Repeat the heartbeat with the previous epoch, as if the response had been lost.
  assert.deepEqual(await g.heartbeat('a', { epoch: joined.memberEpoch }), assigned)
})

test('members share the partitions, leave, and expire, also under a new coordinator', async () => {
  const first = new ShareGroupRig()
  assert.deepEqual(await first.converge('a', 'b', 'c'), ['t-0 t-1', 't-2', 't-3'])
  const described = await first.describe()
  const g = await first.failOver()
  assert.deepEqual(await g.describe(), described)
  await g.heartbeat('c', { epoch: -1 })
  assert.deepEqual(await g.converge('a', 'b'), ['t-0 t-1', 't-2 t-3'])
  await g.rig.time.advance(40_000)
  await g.heartbeat('a')
  await g.rig.time.advance(5_000)
  assert.equal((await g.heartbeat('b')).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
  assert.deepEqual(await g.converge('a'), ['t-0 t-1 t-2 t-3'])
  // A share group does not expire after its members are gone.
  await g.rig.time.advance(1_300_000)
  assert.equal((await g.describe()).groupState, 'Empty')
})

test('a dropped topic is taken from the member at once, before the next assignment', async () => {
  const g = new ShareGroupRig()
  await g.heartbeat('a')
  await g.heartbeat('a')
  assert.deepEqual((await g.heartbeat('a', { topics: ['u'] })).assignment, { topicPartitions: [] })
  assert.deepEqual(await g.converge('a'), ['u-0'])
})

test('a member keeps its rack until it joins again without one', async () => {
  const g = new ShareGroupRig()
  await g.heartbeat('a', { rackId: 'r' })
  await g.heartbeat('a')
  assert.equal((await g.describe()).members[0]?.rackId, 'r')
  await g.heartbeat('a', { epoch: 0 })
  assert.equal((await g.describe()).members[0]?.rackId, null)
})

test('wrong epochs, too many members and other group types are rejected', async () => {
  const g = new ShareGroupRig({ configs: { 'group.share.max.size': '1' } })
  assert.equal((await g.heartbeat('a', { epoch: 1 })).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
  await g.converge('a')
  assert.equal((await g.heartbeat('a', { epoch: 99 })).errorCode, ErrorCode.FENCED_MEMBER_EPOCH)
  assert.equal((await g.heartbeat('b')).errorCode, ErrorCode.GROUP_MAX_SIZE_REACHED)
  assert.equal((await g.heartbeat('a', { epoch: 0 })).errorCode, ErrorCode.NONE)
  assert.equal(await g.rig.commitOne(1), ErrorCode.GROUP_ID_NOT_FOUND)
  assert.equal(await g.rig.fetchOne(), -1)
  assert.deepEqual((await g.rig.list({ typesFilter: ['Share'] })).groups, [
    { groupId: 'g', protocolType: 'share', groupState: 'Stable', groupType: 'share' },
  ])
  const classic = new ShareGroupRig()
  await classic.rig.time.settle()
  await classic.rig.commitOne(1)
  assert.equal((await classic.heartbeat('a')).errorCode, ErrorCode.GROUP_ID_NOT_FOUND)
  assert.equal(await classic.alter('t', [1]), ErrorCode.GROUP_ID_NOT_FOUND)
})

test('malformed heartbeats', () => {
  const valid = { groupId: 'g', memberId: 'm', memberEpoch: 0, rackId: null, subscribedTopicNames: ['t'] }
  assert.equal(validateShareHeartbeat(valid, 1), undefined)
  for (const change of [
    { groupId: ' ' },
    { groupId: 'é'.repeat(501) },
    { memberId: '' },
    { memberId: 'm'.repeat(37) },
    { rackId: '' },
    { memberEpoch: -2 },
    { subscribedTopicNames: null },
    { subscribedTopicNames: ['t', 'u'] },
    { subscribedTopicNames: ['t'.repeat(250)] },
  ]) {
    assert.notEqual(validateShareHeartbeat({ ...valid, ...change }, 1), undefined)
  }
  const subscribedTopicNames = Array<string>(5_000).fill('t'.repeat(249))
  assert.match(validateShareHeartbeat({ ...valid, subscribedTopicNames }, 5_000) ?? '', /bytes/)
})

test('an added partition starts at offset 0, and a topic that is created again is a new topic', async () => {
  const g = new ShareGroupRig()
  await g.converge('a')
  g.rig.topics.set('t', 5)
  g.rig.topicsVersion++
  assert.deepEqual(await g.converge('a'), ['t-0 t-1 t-2 t-3 t-4'])
  assert.deepEqual(g.startOffsets('t'), [-1, -1, -1, -1, 0])
  g.rig.deleteTopic('t')
  assert.deepEqual((await g.heartbeat('a')).assignment, { topicPartitions: [] })
  g.rig.recreated.set('t', 1)
  g.rig.topics.set('t', 2)
  g.rig.topicsVersion++
  assert.deepEqual(await g.converge('a'), ['t-0 t-1'])
  assert.deepEqual(g.startOffsets('t'), [-1, -1])
})

test('a coordinator with stale metadata does not treat a topic as deleted', async () => {
  const first = new ShareGroupRig()
  await first.alter('t', [5, 6, 7, 8])
  await first.converge('a')
  first.rig.coordinator.close()
  const { time, logs } = first.rig
  const g = new ShareGroupRig({ time, logs, topics: new Map() }, first.port)
  g.rig.metadataCaughtUp = () => Promise.resolve(false)
  await time.advance(2_000)
  assert.equal((await g.heartbeat('a', { epoch: 0 })).assignment?.topicPartitions.length, 1)
  g.rig.topics.set('t', 4)
  g.rig.topicsVersion++
  g.rig.metadataCaughtUp = () => Promise.resolve(true)
  await g.converge('a')
  assert.deepEqual(g.startOffsets('t'), [5, 6, 7, 8])
})

test('no partition is assigned while its initialization fails, and it is retried', async () => {
  const g = new ShareGroupRig()
  g.port.fails = 'before'
  assert.deepEqual(await g.converge('a'), [''])
  g.port.fails = undefined
  await g.rig.time.advance(10_000)
  assert.deepEqual(await g.converge('a'), ['t-0 t-1 t-2 t-3'])
  assert.deepEqual(g.startOffsets('t'), [-1, -1, -1, -1])
})

test('offsets are set for a new or empty group, and for a restore', async () => {
  const g = new ShareGroupRig()
  assert.equal(await g.alter('t', [5, 6, 7, 8]), 0)
  await g.converge('a')
  assert.equal(await g.alter('t', [1]), ErrorCode.NON_EMPTY_GROUP)
  assert.equal(await g.deleteOffsets('t'), ErrorCode.NON_EMPTY_GROUP)
  assert.deepEqual(g.startOffsets('t'), [5, 6, 7, 8])
  assert.equal(await g.alter('t', [2], true), 0)
  assert.deepEqual(g.startOffsets('t'), [2, 6, 7, 8])
})

test('a reset with an unknown outcome never falls back to share.auto.offset.reset', async () => {
  const first = new ShareGroupRig()
  first.port.fails = 'after'
  assert.equal(await first.alter('t', [5, 6, 7, 8]), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  first.port.fails = undefined
  const g = await first.failOver()
  g.port.fails = 'before'
  assert.equal(await g.alter('t', [1]), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  g.port.fails = undefined
  assert.deepEqual(await g.converge('a'), ['t-0 t-1 t-2 t-3'])
  assert.deepEqual(g.startOffsets('t'), [5, 6, 7, 8])
})

test('an interrupted deletion is completed by the next coordinator, but not over a later reset', async () => {
  const first = new ShareGroupRig()
  await first.alter('t', [5, 6, 7, 8])
  assert.equal(await first.deleteOffsets('u'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  first.port.fails = 'before'
  assert.equal(await first.deleteOffsets('t'), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  first.port.fails = undefined
  const g = await first.failOver()
  assert.deepEqual(g.startOffsets('t'), NO_STATE)
  await g.alter('t', [5, 6, 7, 8])
  g.port.fails = 'before'
  await g.deleteOffsets('t')
  g.port.fails = undefined
  assert.equal(await g.alter('t', [1]), 0)
  await g.rig.time.advance(20_000)
  assert.deepEqual(g.startOffsets('t'), [1, undefined, undefined, undefined])
})

test('DeleteGroups deletes the state first, and admits no member meanwhile', async () => {
  const g = new ShareGroupRig()
  await g.converge('a')
  assert.deepEqual(await g.rig.delete('g'), [ErrorCode.NON_EMPTY_GROUP])
  await g.heartbeat('a', { epoch: -1 })
  g.port.fails = 'before'
  assert.deepEqual(await g.rig.delete('g'), [ErrorCode.COORDINATOR_NOT_AVAILABLE])
  await g.rig.time.settle()
  const release = g.port.hold()
  g.port.fails = undefined
  const deleted = g.rig.delete('g')
  assert.equal((await g.heartbeat('b')).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  release()
  assert.deepEqual(await deleted, [0])
  assert.deepEqual(g.startOffsets('t'), NO_STATE)
  assert.deepEqual((await (await g.failOver()).rig.list()).groups, [])
})

test('state that a deleted group of the same id left behind is replaced', async () => {
  const g = new ShareGroupRig()
  g.port.states.set(`${g.rig.idOf('t')}-1`, { stateEpoch: 50, startOffset: 9, createTimestamp: 0 })
  assert.deepEqual(await g.converge('a'), ['t-0 t-1 t-2 t-3'])
  assert.deepEqual(g.startOffsets('t'), [-1, -1, -1, -1])
})

test("a deposed coordinator's late call does not affect a later group with the same id", async () => {
  for (const late of ['deletion', 'reset']) {
    const first = new ShareGroupRig()
    for (let i = 0; i < 3; i++) await first.alter('t', [5, 6, 7, 8])
    const release = first.port.hold()
    const { host } = first.rig.coordinator.route('g').coordinatorPartition!
    const topics = [{ topicName: 't', topicId: first.rig.idOf('t'), startOffsets: new Map([[0, 9]]) }]
    const lateCall =
      late === 'reset'
        ? alterShareOffsets(host, 'g', topics, { isOfRestore: false })
        : deleteShareOffsets(host, 'g', topics)
    await first.rig.time.settle()
    const g = await first.failOver()
    assert.deepEqual(await g.rig.delete('g'), [0])
    assert.equal(await g.alter('t', [1, 2, 3, 4]), 0)
    release()
    await lateCall
    assert.deepEqual(g.startOffsets('t'), [1, 2, 3, 4], late)
  }
})
