import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { randomIntBelow, mulberry32 } from '#foundation/protocol/testing/random.ts'
import { ConsumerRig, type RigMember } from '../testing/consumer-rig.ts'

const ALL = 't0 t1 t2 t3'

async function pair(configs: Record<string, string> = {}) {
  const rig = await ConsumerRig.open({ configs })
  const [a, b] = [rig.member('a'), rig.member('b')]
  await rig.converge(a, b)
  return { rig, a, b }
}

test('a partition moves only after its owner has revoked it, and the epoch rises only then', async () => {
  const rig = await ConsumerRig.open()
  const [a, b] = [rig.member('a'), rig.member('b')]
  await a.beat()
  await b.beat()
  assert.deepEqual([a.epoch, a.partitions, b.epoch, b.partitions], [2, ALL, 3, ''])
  await a.beat()
  await a.beat({ topicPartitions: null })
  await b.beat()
  assert.deepEqual([a.epoch, a.partitions, b.partitions], [2, 't0 t1', ''])
  assert.equal((await rig.described()).groupState, 'Reconciling')
  assert.equal(await a.commit(3), 'NONE', 'it commits what it is revoking')
  await a.beat()
  await b.beat()
  assert.deepEqual([a.epoch, b.partitions], [3, 't2 t3'])
  const { groupState, assignorName, members } = await rig.described()
  assert.deepEqual([groupState, assignorName, members[1]?.memberType], ['Stable', 'uniform', 1])
  const { groups } = await rig.list({ typesFilter: ['Consumer'] })
  assert.deepEqual(
    groups.map(({ groupType }) => groupType),
    ['consumer'],
  )
  assert.equal(errorName((await rig.describe()).errorCode), 'GROUP_ID_NOT_FOUND')
  assert.equal((await rig.coordinator.describeConsumerGroup('other')).errorMessage, 'Group other not found.')
})

test('heartbeats decide against pending writes, and are answered after the commit', async () => {
  const rig = await ConsumerRig.open()
  const [a, b] = [rig.member('a'), rig.member('b')]
  rig.log.autoCommit = false
  let answered = 0
  const beats = [a.beat(), a.send(), b.beat()].map((beat) => beat.then(() => answered++))
  await rig.time.settle()
  assert.equal(answered, 0)
  rig.log.commit()
  await Promise.all(beats)
  assert.deepEqual([a.partitions, b.partitions], [ALL, ''])
})

test('a batch that the log rejects is rolled back completely', async () => {
  const { rig, a, b } = await pair()
  const before = await rig.described()
  rig.log.refuseWith = 'storage-full'
  assert.equal(await rig.member('c').beat(), 'NOT_COORDINATOR')
  assert.equal(await b.beat({ memberEpoch: -1 }), 'NOT_COORDINATOR')
  const after = await rig.described()
  assert.deepEqual({ ...after, members: new Set(after.members) }, { ...before, members: new Set(before.members) })
  assert.equal(await a.beat(), 'NONE', 'a heartbeat that changes nothing needs no write')
  await rig.time.advance(50_000)
  rig.log.refuseWith = undefined
  await rig.time.advance(1_000)
  assert.equal((await rig.described()).groupState, 'Empty')
})

test('a new coordinator restarts the session and revocation timers', async () => {
  const rig = await ConsumerRig.open()
  const [a, b] = [rig.member('a'), rig.member('b')]
  await a.beat()
  await b.beat()
  await a.send()
  await rig.time.advance(15_000)
  await rig.failOver()
  await rig.time.advance(19_000)
  assert.equal((await a.send()).errorCode, 0)
  await rig.time.advance(1_000)
  await b.beat()
  assert.deepEqual([await a.beat(), b.partitions], ['UNKNOWN_MEMBER_ID', ALL])
  rig.groupConfigs.set('consumer.session.timeout.ms', '50000')
  await rig.failOver()
  await rig.time.advance(49_999)
  assert.equal((await rig.described()).members.length, 1)
  await rig.time.advance(1)
  assert.equal((await rig.described()).groupState, 'Empty')
})

test('the previous epoch is accepted after a lost response, and no other', async () => {
  const { a, b } = await pair()
  await b.beat({ memberEpoch: -1 })
  await a.send()
  const errorOf = async (input: Parameters<RigMember['send']>[0]) => errorName((await a.send(input)).errorCode)
  assert.equal(await errorOf({ memberEpoch: a.epoch + 2 }), 'FENCED_MEMBER_EPOCH')
  assert.equal(await errorOf({ memberEpoch: a.epoch - 1 }), 'FENCED_MEMBER_EPOCH')
  assert.equal(await errorOf({ topicPartitions: null }), 'FENCED_MEMBER_EPOCH')
  assert.deepEqual([await a.beat(), a.partitions], ['NONE', ALL])
})

test('an unchanged assignment costs no write, and the member keeps its epoch across a failover', async () => {
  const { rig, a, b } = await pair()
  await rig.member('c', { subscribedTopicNames: ['u'] }).beat()
  const [end, written] = [rig.log.logEnd.offset, a.epoch]
  await rig.converge(a, b)
  assert.deepEqual([rig.log.logEnd.offset, a.epoch], [end, written + 1])
  await rig.failOver()
  assert.deepEqual([await a.commit(0), await a.commit(3)], ['NONE', 'STALE_MEMBER_EPOCH'])
  assert.equal(errorName((await a.send({ memberEpoch: a.epoch + 1 })).errorCode), 'FENCED_MEMBER_EPOCH')
  await rig.converge(a, b)
  assert.deepEqual([a.partitions, (await rig.described()).groupState], ['t0 t1', 'Stable'])
})

test('a commit with an older epoch is accepted only for partitions owned since that epoch (KIP-1251)', async () => {
  const { rig, a, b } = await pair()
  const old = a.epoch
  await b.beat({ memberEpoch: -1 })
  await a.beat()
  const commits = [a.commit(0, old), a.commit(3, old), a.commit(3), a.commit(0, a.epoch + 1)]
  assert.deepEqual(await Promise.all(commits), ['NONE', 'STALE_MEMBER_EPOCH', 'NONE', 'STALE_MEMBER_EPOCH'])
  assert.equal(await a.commit(0, a.epoch, 8), 'UNSUPPORTED_VERSION')
  assert.equal(await b.commit(3, old), 'UNKNOWN_MEMBER_ID')
  assert.equal(errorName(await rig.commitOne(1)), 'UNKNOWN_MEMBER_ID')
  const asked = [a.epoch, old].map((memberEpoch) => ({ groupId: 'g', memberId: 'a', memberEpoch, topics: null }))
  const { groups } = await rig.fetch({ groups: asked })
  assert.deepEqual(
    groups.map(({ errorCode }) => errorName(errorCode)),
    ['NONE', 'STALE_MEMBER_EPOCH'],
  )
  assert.equal(await rig.deleteOffsets({ t: [0] }), 't-0 GROUP_SUBSCRIBED_TO_TOPIC')
  assert.deepEqual((await rig.delete('g')).map(errorName), ['NON_EMPTY_GROUP'])
  await a.beat({ memberEpoch: -1 })
  assert.deepEqual(await rig.delete('g'), [0])
  await rig.failOver()
  assert.deepEqual([(await rig.list()).groups, await rig.fetchOne()], [[], -1])
})

test('a restore commits offsets although the group has members', async () => {
  const { rig } = await pair()
  const partitions = [{ partitionIndex: 0, committedOffset: 9, committedMetadata: null }]
  const request = { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] }
  await rig.call(offsetCommit, 9, request, (decoded, context) =>
    rig.coordinator.offsetCommit(decoded, { ...context, isOfRestore: true }),
  )
  assert.equal(await rig.fetchOne(), 9)
})

test('offset retention starts when the group becomes empty, however old the offsets are', async () => {
  const rig = await ConsumerRig.open({
    configs: { 'offsets.retention.minutes': '1', 'offsets.retention.check.interval.ms': '10000' },
  })
  const a = rig.member('a')
  await a.beat()
  await a.commit(0)
  for (let i = 0; i < 3; i++) await rig.time.advance(30_000).then(() => a.beat())
  await a.beat({ memberEpoch: -1 })
  await rig.time.advance(55_000)
  assert.equal(await rig.fetchOne(), 7)
  await rig.time.advance(15_000)
  await rig.failOver()
  assert.deepEqual([(await rig.list()).groups, await rig.fetchOne()], [[], -1])
})

test('a static member keeps its partitions over a restart, without a rebalance', async () => {
  const rig = await ConsumerRig.open({ configs: { 'group.consumer.max.size': '2' } })
  const [a, b] = [rig.member('a', { instanceId: 'i' }), rig.member('b')]
  await rig.converge(a, b)
  const next = rig.member('a2', { instanceId: 'i' })
  assert.equal(await next.beat(), 'UNRELEASED_INSTANCE_ID')
  assert.equal(await rig.member('c').beat(), 'GROUP_MAX_SIZE_REACHED')
  await a.send({ memberEpoch: -2 })
  await rig.failOver()
  await rig.converge(b, next)
  assert.deepEqual([next.partitions, next.epoch, b.partitions], ['t0 t1', a.epoch, 't2 t3'])
  assert.equal(await a.beat(), 'FENCED_INSTANCE_ID')
  await rig.leave({ members: [{ memberId: '', groupInstanceId: 'i' }] })
  await b.beat()
  assert.equal(b.partitions, ALL)
})

for (const [from, to] of [
  [{ subscribedTopicNames: null, subscribedTopicRegex: 't.*' }, { subscribedTopicNames: ['u'] }],
  [{ subscribedTopicNames: ['t'] }, { subscribedTopicNames: null, subscribedTopicRegex: 'u.*' }],
]) {
  for (const memberId of ['a', 'a2']) {
    const kind = from!.subscribedTopicNames === null ? 'pattern' : 'topics'
    const who = memberId === 'a' ? 'a member that rejoins' : "a static member's successor"
    test(`${who} inherits neither the ${kind} nor the rack nor the assignor`, async () => {
      const rig = await ConsumerRig.open()
      const a = rig.member('a', { instanceId: 'i', rackId: 'r', serverAssignor: 'range', ...from })
      const b = rig.member('b')
      await rig.converge(a, b)
      await rig.time.advance(1_000)
      await rig.converge(a, b)
      assert.equal(a.owned[0]?.partitions.length, 2)
      if (memberId !== 'a') await a.send({ memberEpoch: -2 })
      const next = rig.member(memberId, { instanceId: 'i', ...to })
      await rig.converge(next, b)
      await rig.time.advance(1_000)
      await rig.converge(next, b)
      assert.deepEqual([next.partitions, b.partitions], ['u0', ALL])
      const { assignorName, members } = await rig.described()
      assert.deepEqual([assignorName, members.map(({ rackId }) => rackId)], ['uniform', [null, null]])
    })
  }
}

test('assignments follow topics, subscriptions and the chosen assignor', async () => {
  const { rig, a, b } = await pair()
  rig.topics.set('t', 6)
  rig.topicsVersion++
  await rig.converge(a, b)
  assert.deepEqual(
    [a, b].map(({ partitions }) => partitions.length),
    [8, 8],
  )
  b.settings = { ...b.settings, serverAssignor: 'range', subscribedTopicNames: ['u', 't'] }
  await rig.converge(a, b)
  assert.deepEqual([a.partitions, b.partitions], ['t0 t1 t2', 't3 t4 t5 u0'])
  rig.deleteTopic('t')
  await rig.converge(a, b)
  assert.deepEqual([a.owned, b.partitions], [[], 'u0'])
})

test('a new member waits a quarter of the assignment interval, and settles at the heartbeat interval', async () => {
  const rig = await ConsumerRig.open({ configs: { 'group.consumer.assignment.interval.ms': '1000' } })
  await rig.member('a').beat()
  const b = rig.member('b', { subscribedTopicNames: ['u'] })
  const seen: string[] = []
  for (let i = 0; i < 7; i++) {
    await b.beat()
    seen.push(`${b.partitions} ${b.intervalMs}`)
    await rig.time.advance(b.intervalMs)
  }
  assert.deepEqual(seen, [' 250', 'u0 500', 'u0 500', 'u0 1000', 'u0 2000', 'u0 4000', 'u0 5000'])
})

test('patterns match whole names that the member may describe, and follow topics and ACLs', async () => {
  const rig = await ConsumerRig.open({
    topics: new Map([
      ['ta', 1],
      ['tb', 1],
      ['xta', 1],
    ]),
  })
  const a = rig.member('a', { subscribedTopicNames: [], subscribedTopicRegex: 't.' })
  const resolved = async (): Promise<string> => {
    rig.topicsVersion++
    await rig.time.advance(1_000)
    await a.beat()
    await rig.time.settle()
    await a.beat()
    return a.partitions
  }
  rig.mayDescribe = (topic) => topic !== 'tb'
  assert.equal(await resolved(), 'ta0')
  rig.topics.set('tc', 1)
  await rig.failOver()
  assert.equal(await resolved(), 'ta0 tc0')
  rig.mayDescribe = (topic) => topic !== 'ta'
  await resolved()
  assert.equal(await resolved(), 'tb0 tc0')
  await a.beat({ memberEpoch: -1 })
  assert.equal(await rig.deleteOffsets({ tb: [0] }), 'tb-0 NONE')
  for (const pattern of ['(', '(?=t)', '(a{100}b{100}){100}', 'x{1000}'.repeat(9), 'x'.repeat(9_000)]) {
    assert.equal(await a.beat({ subscribedTopicRegex: pattern }), 'INVALID_REGULAR_EXPRESSION')
  }
  const names = () => [`${'a'.repeat(248)}!`]
  const matching = rig.matcher.matching('(a+)+[0-9a-f]{0,249}', names, () => true)
  await rig.time.settle()
  assert.deepEqual(await matching, [], 'a backtracking engine would never finish')
})

test('invalid heartbeats are rejected and create no group', async () => {
  const rig = await ConsumerRig.open({ configs: { 'chronik.groups.max': '1' } })
  const a = rig.member('a')
  for (const input of [
    { memberId: '' },
    { instanceId: ' ' },
    { memberEpoch: -3 },
    { memberEpoch: -2 },
    { rebalanceTimeoutMs: -1 },
    { topicPartitions: null },
    { subscribedTopicNames: null },
    { subscribedTopicNames: Array<string>(40).fill('x'.repeat(30_000)) },
  ]) {
    assert.equal(await a.beat(input), 'INVALID_REQUEST', Object.keys(input).join())
  }
  assert.equal(await a.beat({ serverAssignor: 'sticky' }), 'UNSUPPORTED_ASSIGNOR')
  assert.equal(await a.beat({ memberEpoch: 2 }), 'UNKNOWN_MEMBER_ID')
  assert.equal(rig.log.logEnd.offset, 0)
  const join = { memberId: '', rebalanceTimeoutMs: 1, subscribedTopicNames: [], topicPartitions: [] }
  assert.equal((await rig.beat(join, 0)).memberId?.length, 22)
  assert.equal(await a.beat({ groupId: 'other' }), 'POLICY_VIOLATION')
})

test('under churn, lost responses and failovers, no partition has two owners and nobody is fenced', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = mulberry32(seed)
    const rig = await ConsumerRig.open({
      topics: new Map([
        ['t', 7],
        ['u', 3],
      ]),
    })
    const members = [...'abcde'].map((id) => rig.member(id))
    const owned = () => members.flatMap(({ partitions }) => partitions.split(' ').filter(Boolean))
    for (let step = 0; step < 200; step++) {
      const member = members[randomIntBelow(random, members.length)]!
      const action = randomIntBelow(random, 20)
      if (action === 0) await rig.failOver()
      else if (action === 1)
        member.settings.subscribedTopicNames = [['t'], ['u'], ['t', 'u']][randomIntBelow(random, 3)]!
      else if (action < 4 && member.epoch > 0) await member.beat({ memberEpoch: -1 })
      else if (action < 8) await member.send()
      else assert.equal(await member.beat(), 'NONE', `seed ${seed}, step ${step}`)
      assert.equal(new Set(owned()).size, owned().length, `seed ${seed}, step ${step}`)
    }
    members[0]!.settings.subscribedTopicNames = ['t', 'u']
    await rig.converge(...members)
    assert.deepEqual([owned().length, (await rig.described()).groupState], [10, 'Stable'])
  }
})

test('a target that was computed from stale metadata is computed again', async () => {
  const rig = await ConsumerRig.open()
  const [a, b] = [rig.member('a'), rig.member('b')]
  await rig.converge(a, b)
  await b.beat({ memberEpoch: -1 })
  const caughtUp = Promise.withResolvers<boolean>()
  rig.metadataCaughtUp = () => caughtUp.promise
  rig.topics.set('t', 2)
  rig.topicsVersion++
  await rig.failOver()
  await rig.converge(a)
  rig.topics.set('t', 4)
  rig.topicsVersion++
  caughtUp.resolve(true)
  await rig.time.settle()
  await rig.converge(a)
  assert.equal(a.partitions, ALL)
})

test('a member that keeps changing its regex does not queue up unbounded regex resolutions', async (t) => {
  const rig = await ConsumerRig.open()
  const held = Promise.withResolvers<string[]>()
  const matching = t.mock.method(rig.matcher, 'matching', () => held.promise)
  const a = rig.member('a', { subscribedTopicNames: [] })
  for (let i = 0; i < 10; i++) await a.beat({ subscribedTopicRegex: `t|x${i}` })
  assert.equal(matching.mock.callCount(), 2)
  held.resolve(['t'])
  await rig.time.settle()
  await rig.converge(a)
  assert.equal(a.partitions, ALL)
})

test("a topic that a member misses because of another member's ACLs gets one warning", async () => {
  const rig = await ConsumerRig.open({
    topics: new Map([
      ['ta', 1],
      ['tb', 1],
    ]),
  })
  const warningsAfter = async (memberId: string): Promise<number> => {
    await rig.member(memberId, { subscribedTopicNames: [], subscribedTopicRegex: 't.' }).beat()
    await rig.time.advance(100)
    return rig.logger.lines.filter((line) => JSON.stringify(line).includes('same ACLs')).length
  }
  rig.mayDescribe = (topic) => topic !== 'tb'
  assert.deepEqual([await warningsAfter('a'), await warningsAfter('b')], [0, 0])
  rig.mayDescribe = () => true
  assert.deepEqual([await warningsAfter('c'), await warningsAfter('d')], [1, 1])
})
