// Streams groups on one coordinator: statuses, changes of role, static members, commits and migration.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { SAMPLE_STREAMS_JOIN, sampleSubtopology, StreamsRig } from '../testing/streams-rig.ts'

const WITH_STANDBY = { configs: { 'group.streams.num.standby.replicas': '1' } }
const UNCHANGED = { activeTasks: null, standbyTasks: null, warmupTasks: null }
const LEAVE = { memberEpoch: -1 }

test('a member that missed the withdrawal of a task it has not started yet is told again', async () => {
  const rig = await StreamsRig.open()
  const [a, b, c] = [rig.thread('a'), rig.thread('b'), rig.thread('c')]
  await rig.stabilize(a, b)
  await b.beat(LEAVE)
  // The thread is given the second task, but is slow to start it.
  const granted = await a.send(UNCHANGED)
  assert.equal(granted.activeTasks![0]!.partitions.length, 2)
  a.epoch = granted.memberEpoch
  await c.beat()
  assert.deepEqual((await a.send(UNCHANGED)).activeTasks, a.active)
  // That response is lost, and so is the next one. Each retry reports the thread's one task.
  assert.deepEqual((await a.send()).activeTasks, a.active)
  assert.deepEqual((await a.send()).activeTasks, a.active)
  await a.beat()
  assert.equal((await a.send()).activeTasks, null)
})

test('a group has tasks only while its topics are in order', async () => {
  const rig = await StreamsRig.open({ topics: new Map() })
  const a = rig.thread('a')
  const observe = async () => {
    await rig.stabilize(a)
    return [(await rig.describeStreams()).groupState, a.tasks, a.intervalMs, ...a.statuses]
  }
  assert.deepEqual(await observe(), ['NotReady', '', 5_000, 'MISSING_SOURCE_TOPICS'])
  rig.setTopic('t', 2)
  assert.deepEqual(await observe(), ['NotReady', '', 100, 'MISSING_INTERNAL_TOPICS'])
  rig.setTopic('store', 2)
  assert.deepEqual(await observe(), ['Stable', '0_0 0_1', 5_000])
  rig.setTopic('t', 3)
  assert.deepEqual(await observe(), ['NotReady', '', 5_000, 'INCORRECTLY_PARTITIONED_TOPICS'])
})

test('a new coordinator with old metadata revokes nothing, even if a member joins', async () => {
  const rig = await StreamsRig.open()
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  await rig.stabilize(a)
  rig.metadataCaughtUp = () => Promise.resolve(false)
  rig.topics.delete('store')
  await rig.failOver()
  await rig.stabilize(a, b)
  assert.deepEqual([a.tasks, ...a.statuses], ['0_0 0_1', 'ASSIGNMENT_DELAYED'])
  rig.setTopic('store', 2)
  await rig.stabilize(a, b)
  assert.deepEqual([a.tasks, b.tasks], ['0_0', '0_1'])
})

test('the first member starts the initial delay, and members come back when it ends', async () => {
  const rig = await StreamsRig.open({ configs: { 'group.streams.initial.rebalance.delay.ms': '3000' } })
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  await a.beat()
  await rig.time.advance(1_000)
  await b.beat()
  assert.deepEqual(
    [a.epoch, a.tasks, a.intervalMs, b.intervalMs, ...b.statuses],
    [1, '', 3_000, 2_000, 'ASSIGNMENT_DELAYED'],
  )
  await rig.time.advance(2_000)
  await a.beat()
  assert.deepEqual([a.tasks, a.statuses], ['0_0', []])
})

test('the first topology stays, even in an empty group, and an older one is stale', async () => {
  const rig = await StreamsRig.open()
  const [a, b] = [rig.thread('a', { topology: { ...SAMPLE_STREAMS_JOIN.topology, epoch: 1 } }), rig.thread('b')]
  await rig.stabilize(a, b)
  assert.deepEqual([a.statuses, b.statuses], [[], ['STALE_TOPOLOGY']])
  for (const thread of [a, b]) await thread.beat(LEAVE)
  await rig.failOver()
  const topology = { epoch: 1, subtopologies: [sampleSubtopology({ sourceTopics: ['t'] })] }
  assert.match((await a.send({ topology })).errorMessage!, /new application.id/)
  assert.deepEqual(await rig.delete('g'), [ErrorCode.NONE])
  assert.equal(await a.beat({ topology }), 'NONE')
})

test('tasks change their role in place, and a changed standby count takes effect', async () => {
  const rig = await StreamsRig.open(WITH_STANDBY)
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  for (const thread of [a, b, a, b]) await thread.beat()
  assert.deepEqual([a.tasks, b.tasks], ['0_0 (0_1)', '(0_0)'])
  await rig.stabilize(a, b)
  assert.equal(b.tasks, '0_1 (0_0)')
  await a.beat(LEAVE)
  await b.beat()
  assert.equal(b.tasks, '0_0 0_1')
  await rig.stabilize(a, b)
  rig.groupConfigs.set('streams.num.standby.replicas', '0')
  await rig.stabilize(a, b)
  assert.deepEqual([a.tasks, b.tasks], ['0_1', '0_0'])
})

test('an assignment is repeated until it is reported, and a member that does not revoke is removed', async () => {
  const rig = await StreamsRig.open()
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  await a.beat()
  assert.deepEqual((await a.send(UNCHANGED)).activeTasks, a.active)
  await a.beat()
  assert.equal((await a.send(UNCHANGED)).activeTasks, null)
  await b.beat()
  await a.send()
  await rig.time.advance(20_001)
  assert.equal(await a.beat(), 'UNKNOWN_MEMBER_ID')
  await b.beat()
  assert.equal(b.tasks, '0_0 0_1')
})

test('a static member returns without a rebalance, unless its process id has changed', async () => {
  const rig = await StreamsRig.open(WITH_STANDBY)
  const instance = { instanceId: 'i' }
  const [a, returned, moved] = [rig.thread('a', instance), rig.thread('a2', instance), rig.thread('b2', instance)]
  const b = rig.thread('b')
  await rig.stabilize(a, b)
  assert.equal(await returned.beat(), 'UNRELEASED_INSTANCE_ID')
  await a.beat({ memberEpoch: -2 })
  await returned.beat()
  assert.deepEqual([returned.tasks, returned.epoch], ['0_0 (0_1)', b.epoch])
  await returned.beat({ memberEpoch: -2 })
  await moved.beat()
  assert.deepEqual([moved.tasks, moved.epoch], ['', b.epoch + 1])
  await rig.stabilize(moved, b)
  assert.deepEqual([moved.tasks, b.tasks], ['0_0', '0_1'])
})

test('a commit with an older epoch needs the active task since that epoch', async () => {
  const rig = await StreamsRig.open(WITH_STANDBY)
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  await a.beat()
  const older = a.epoch
  await rig.stabilize(a, b)
  await rig.failOver()
  assert.deepEqual([await a.commit(0, older), await a.commit(1, older)], ['NONE', 'STALE_MEMBER_EPOCH'])
  await b.beat(LEAVE)
  await a.beat()
  assert.deepEqual([await a.commit(1), await a.commit(1, older)], ['NONE', 'STALE_MEMBER_EPOCH'])
  assert.equal(await rig.deleteOffsets({ t: [0], store: [0] }), 't-0 GROUP_SUBSCRIBED_TO_TOPIC, store-0 NONE')
  await a.beat(LEAVE)
  assert.equal(await rig.deleteOffsets({ t: [0] }), 't-0 NONE')
})

test('a shutdown request lasts until the group is empty', async () => {
  const rig = await StreamsRig.open()
  const [a, b] = [rig.thread('a'), rig.thread('b')]
  await rig.stabilize(a, b)
  await a.beat({ ...LEAVE, shutdownApplication: true })
  await b.beat()
  assert.deepEqual(b.statuses, ['SHUTDOWN_APPLICATION'])
  await b.beat({ ...LEAVE, shutdownApplication: true })
  await a.beat()
  assert.deepEqual(a.statuses, [])
})

test('only a client that knows the status is told of missing tags', async () => {
  const rig = await StreamsRig.open({ configs: { 'group.streams.rack.aware.assignment.tags': 'zone' } })
  assert.match((await rig.streamsBeat({})).status![0]!.statusDetail, /tags zone/)
  assert.deepEqual((await rig.streamsBeat({}, 0)).status, [])
  assert.deepEqual((await rig.streamsBeat({ clientTags: [{ key: 'zone', value: 'a' }] })).status, [])
})

test('the endpoint map lists existing partitions, and is sent whenever it differs', async () => {
  const rig = await StreamsRig.open()
  rig.setTopic('u', 1)
  const topology = { epoch: 0, subtopologies: [sampleSubtopology({ sourceTopics: ['t', 'u'] })] }
  const [a, b] = [rig.thread('a', { topology, userEndpoint: { host: 'a', port: 1 } }), rig.thread('b', { topology })]
  await a.beat()
  const { endpointInformationEpoch, partitionsByUserEndpoint } = await a.send()
  assert.deepEqual(partitionsByUserEndpoint![0]!.activePartitions, [
    { topic: 't', partitions: [0, 1] },
    { topic: 'u', partitions: [0] },
  ])
  assert.equal((await a.send({ endpointInformationEpoch })).partitionsByUserEndpoint, null)
  await rig.stabilize(a, b)
  await rig.failOver()
  const later = await b.send({ endpointInformationEpoch })
  assert.deepEqual(later.partitionsByUserEndpoint![0]!.activePartitions[0], { topic: 't', partitions: [0] })
  await a.beat(LEAVE)
  assert.deepEqual((await b.send({ endpointInformationEpoch })).partitionsByUserEndpoint, [])
})

test('an empty group changes its type and keeps its offsets, and a group with members does not', async () => {
  const rig = await StreamsRig.open()
  const [thread, consumer] = [rig.thread('a'), rig.member('c')]
  const assertType = async (type: string): Promise<void> => {
    await rig.failOver()
    assert.deepEqual([(await rig.list()).groups.map(({ groupType }) => groupType), await rig.fetchOne()], [[type], 5])
  }
  await rig.commitOne(5)
  assert.equal(await thread.beat({ memberEpoch: 4 }), 'UNKNOWN_MEMBER_ID')
  await thread.beat()
  assert.equal(await consumer.beat(), 'GROUP_ID_NOT_FOUND')
  assert.equal((await rig.join({})).errorCode, ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  await assertType('streams')
  await thread.beat(LEAVE)
  await consumer.beat()
  assert.equal(await thread.beat(), 'GROUP_ID_NOT_FOUND')
  await assertType('consumer')
  await consumer.beat(LEAVE)
  await thread.beat()
  await assertType('streams')
  await thread.beat(LEAVE)
  await rig.form(rig.joinWithNewId())
  assert.equal(await thread.beat(), 'GROUP_ID_NOT_FOUND')
  await assertType('classic')
})
