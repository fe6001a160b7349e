// Online migration between the classic and the consumer protocol.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { decodeVersioned, encodeVersioned } from '#foundation/protocol/message.ts'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '#foundation/protocol/persisted/consumer-protocol.ts'
import { readRecordBatches } from '#log/replicated-log/record-batches.ts'
import { decodeOffsetsTopicRecord, StoredGroups } from '../stored-groups.ts'
import { ConsumerRig } from '../testing/consumer-rig.ts'
import { CONSUMER_GROUP_KIND } from './consumer-group.ts'

function owning(...partitions: number[]) {
  const subscription = { topics: ['t'], ownedPartitions: [{ topic: 't', partitions }] }
  const metadata = encodeVersioned(consumerProtocolSubscription, 3, subscription)
  return { protocols: [{ name: 'cooperative-sticky', metadata }] }
}

/** Creates a classic group with one member, which is assigned `assigned` and reports that it owns `owned`. */
async function classicGroup({
  assigned = [0, 1, 2, 3],
  owned = [] as number[],
  userData = null as Uint8Array | null,
  configs = {},
} = {}) {
  const rig = await ConsumerRig.open({ configs })
  const { memberId } = (await rig.form(rig.joinWithNewId(owning(...owned))))[0]!
  const assignedPartitions = [{ topic: 't', partitions: assigned }]
  const assignment = encodeVersioned(consumerProtocolAssignment, 3, { assignedPartitions, userData })
  await rig.sync({ memberId, assignments: [{ memberId, assignment }] })
  const rejoin = async (...partitions: number[]) => {
    const { generationId, leader } = await rig.join({ memberId, ...owning(...partitions) })
    const synced = await rig.sync({ memberId, generationId })
    const { value } = decodeVersioned(consumerProtocolAssignment, synced.assignment)
    return { generationId, leader, partitions: value.assignedPartitions[0]?.partitions }
  }
  return { rig, memberId, rejoin }
}

const typeOf = async (rig: ConsumerRig) => (await rig.list()).groups.map(({ groupType }) => groupType).join()

test('a classic group is converted and converted back while its member keeps reading', async () => {
  const { rig, memberId, rejoin } = await classicGroup()
  const a = rig.member('a')
  await rig.converge(a)
  await rig.failOver()
  assert.deepEqual([await typeOf(rig), a.partitions], ['consumer', ''])
  assert.equal(errorName(await rig.heartbeat({ memberId })), 'REBALANCE_IN_PROGRESS')
  assert.equal(await rig.commitOne(5, { memberId, generationIdOrMemberEpoch: 1 }, 7), 0)
  assert.deepEqual(await rejoin(0, 1, 2, 3), { generationId: 1, leader: '', partitions: [0, 1] })
  await a.beat()
  assert.equal(a.partitions, '')
  const { generationId } = await rejoin(0, 1)
  await a.beat()
  assert.deepEqual([a.partitions, generationId, await rig.heartbeat({ memberId, generationId })], ['t2 t3', a.epoch, 0])
  assert.deepEqual(
    (await rig.described()).members.map(({ memberType }) => memberType),
    [0, 1],
  )

  await a.send({ memberEpoch: -1 })
  await rig.failOver()
  assert.deepEqual([await typeOf(rig), await rig.fetchOne()], ['classic', 5])
  assert.equal(errorName(await rig.heartbeat({ memberId, generationId })), 'REBALANCE_IN_PROGRESS')
  assert.equal((await rig.join({ memberId, ...owning(0, 1) })).leader, memberId)
  assert.equal(await a.beat(), 'UNKNOWN_MEMBER_ID')
})

test('partitions that a cooperative member is still revoking are not assigned to anyone else', async () => {
  const { rig, rejoin } = await classicGroup({ assigned: [0, 1], owned: [0, 1, 2, 3] })
  const a = rig.member('a')
  await rig.converge(a)
  assert.equal(a.partitions, '')
  await rejoin(0, 1)
  await a.beat()
  assert.equal(a.partitions, 't2 t3')
})

test('a classic member that does not rejoin in time is removed, although it sends heartbeats', async () => {
  const { rig, memberId } = await classicGroup()
  const a = rig.member('a')
  for (let i = 0; i < 13; i++) {
    await a.beat()
    await rig.heartbeat({ memberId })
    await rig.time.advance(5_000)
  }
  assert.deepEqual([errorName(await rig.heartbeat({ memberId })), a.partitions], ['UNKNOWN_MEMBER_ID', 't0 t1 t2 t3'])
})

test('a static member changes its protocol in both directions without a rebalance', async () => {
  const rig = await ConsumerRig.open()
  const a = rig.member('a', { instanceId: 'i' })
  await a.beat()
  await a.beat({ memberEpoch: -2 })
  const { memberId, generationId } = await rig.join({ groupInstanceId: 'i', ...owning() })
  const { assignment } = await rig.sync({ memberId, generationId })
  const { assignedPartitions } = decodeVersioned(consumerProtocolAssignment, assignment).value
  assert.deepEqual([await typeOf(rig), assignedPartitions[0]?.partitions], ['classic', [0, 1, 2, 3]])
  await a.beat()
  assert.deepEqual([await typeOf(rig), a.partitions], ['consumer', 't0 t1 t2 t3'])
})

test('a conversion that is not allowed leaves the group as it is; an empty group is always converted', async () => {
  const disabled = { configs: { 'group.consumer.migration.policy': 'disabled' } }
  for (const options of [disabled, { userData: Uint8Array.of(1) }]) {
    const { rig, memberId } = await classicGroup(options)
    const a = rig.member('a')
    assert.deepEqual([await a.beat(), await rig.heartbeat({ memberId })], ['GROUP_ID_NOT_FOUND', 0])
    await rig.leave({ members: [{ memberId }] })
    assert.deepEqual([await a.beat(), await typeOf(rig)], ['NONE', 'consumer'])
    const joined = errorName((await rig.join(owning())).errorCode)
    assert.equal(joined, options === disabled ? 'INCONSISTENT_GROUP_PROTOCOL' : 'MEMBER_ID_REQUIRED')
    await a.beat({ memberEpoch: -1 })
    await rig.form(rig.joinWithNewId())
    assert.equal(await typeOf(rig), 'classic')
  }
})

test('a converted group loads from every compacted form of its log', async () => {
  const { rig, rejoin } = await classicGroup()
  await rig.member('b').beat()
  await rig.member('b').beat({ memberEpoch: -1 })
  await rig.converge(rig.member('a'))
  await rejoin(0, 1)
  const { log } = rig
  const { chunks } = log.read({ from: log.logStart, below: log.highWatermark, maxBytes: 1 << 20 })
  const records = chunks.flatMap(readRecordBatches).flatMap((batch) => batch.records)
  const keys = records.map(({ key }) => Buffer.from(key!).toString('hex'))
  const load = (cleanedBelow: number, dropsTombstones: boolean) => {
    const stored = new StoredGroups()
    for (const [i, record] of records.entries()) {
      const isOutdated = keys.slice(i + 1, cleanedBelow).includes(keys[i]!)
      if (isOutdated || (dropsTombstones && i < cleanedBelow && record.value === null)) continue
      const decoded = decodeOffsetsTopicRecord(record)
      if (decoded?.type === 'group' || decoded?.type === 'keyed') stored.apply(decoded)
    }
    const group = stored.all.get('g')
    assert.ok(group?.kind === CONSUMER_GROUP_KIND)
    return new Map(Array.from(group.table.records(), (one) => [`${one.recordType.id} ${one.subject}`, one.value]))
  }
  const whole = load(0, false)
  for (let below = 1; below <= records.length; below++) {
    assert.deepEqual([load(below, false), load(below, true)], [whole, whole])
  }
})

test('a classic member that was removed and joins again cannot commit the partitions that it lost', async () => {
  const { rig, memberId } = await classicGroup()
  const a = rig.member('a')
  await rig.converge(a)
  await rig.leave({ members: [{ memberId, groupInstanceId: null, reason: null }] })
  await rig.converge(a)
  assert.equal(a.partitions, 't0 t1 t2 t3')
  const { generationId } = await rig.join({ memberId, ...owning(0, 1, 2, 3) })
  const error = await rig.commitOne(5, { memberId, generationIdOrMemberEpoch: generationId }, 7)
  assert.equal(errorName(error), 'ILLEGAL_GENERATION')
})

test('a classic member gets an id without a valid subscription, but joins only with one', async () => {
  const { rig } = await classicGroup()
  await rig.member('a').beat()
  const protocols = owning().protocols.map(({ name }) => ({ name, metadata: new Uint8Array(0) }))
  const { errorCode, memberId } = await rig.join({ protocols })
  assert.equal(errorName(errorCode), 'MEMBER_ID_REQUIRED')
  assert.equal(errorName((await rig.join({ memberId, protocols })).errorCode), 'INCONSISTENT_GROUP_PROTOCOL')
  assert.equal(errorName((await rig.join({ memberId, ...owning() })).errorCode), 'NONE')
})

test('under the policy downgrade, a group becomes classic and rebalances when its last new member leaves', async () => {
  const configs = { 'group.consumer.migration.policy': 'downgrade', 'group.consumer.assignment.interval.ms': '1000' }
  const rig = await ConsumerRig.open({ configs })
  const a = rig.member('a')
  await a.beat()
  const { memberId } = await rig.join(owning())
  const { generationId } = await rig.join({ memberId, ...owning() })
  assert.deepEqual([generationId, (await rig.sync({ memberId, generationId })).errorCode], [2, 0])
  await a.beat({ memberEpoch: -1 })
  const [group] = (await rig.list()).groups
  assert.deepEqual([group?.groupType, group?.groupState], ['classic', 'PreparingRebalance'])
  assert.equal(await rig.member('b').beat(), 'GROUP_ID_NOT_FOUND')
})
