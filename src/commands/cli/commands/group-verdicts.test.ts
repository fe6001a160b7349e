// The status of groups, its causes and the lag in time, as the command line and the metrics of simulated nodes show them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { fetchGroupProgress } from '#clients/client/admin/group-progress.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { firstSuspectOffset, type PartitionVerdict } from '#foundation/base/features/group-progress.ts'
import { ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { SavedProgress } from '#kafka/groups/progress-records.ts'
import { BacklogReader } from '#kafka/lag/backlog-reader.ts'
import { LagMonitor } from '#kafka/lag/lag-monitor.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

const config = {
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
}

async function open(cluster = SimCluster.off({ nodes: 1, config })) {
  await cluster.boot(...cluster.ids)
  const chronik = new SimulatedCliRunner(cluster)
  const client = cluster.client(cluster.simulation.host('application').boot())
  return {
    cluster,
    chronik,
    client,
    produce: (args: string, count = 1, value = 'r') =>
      chronik.out(`produce ${args}`, { input: `${value}\n`.repeat(count) }),
    verdictOf: async (group: string): Promise<PartitionVerdict> =>
      JSON.parse(await chronik.out(`group describe ${group} --json --bootstrap node-${cluster.up[0]}:9092`))
        .progress[0],
    /** Joins the group of the topic's name, commits offset 1, and does nothing more. */
    async hang(topic: string): Promise<GroupConsumer> {
      const consumer = new GroupConsumer(client, {
        groupId: topic,
        topics: [topic],
        startAt: 'beginning',
        autoCommitMs: undefined,
      })
      await cluster.settle(consumer.poll(5_000))
      await cluster.settle(consumer.commit([{ topic, partition: 0, offset: 1 }]))
      return consumer
    },
  }
}

function assertNear(actual: number | null | undefined, expected: number, tolerance = 6): void {
  assert.ok(Math.abs((actual ?? Infinity) - expected) <= tolerance, `${actual} is not about ${expected}`)
}

test('deleted records are reported as missed, also after a consumer has skipped them, but not after a reset', async () => {
  const { chronik, produce, verdictOf } = await open()
  await produce('orders', 100)
  for (const group of ['billing', 'reset']) await chronik.out(`consume orders --group ${group} --max 2`)
  await chronik.out('group reset-offsets workers --share --topic orders --to-offset 2 --execute')
  await chronik.out('topic trim orders --before offset:90 --yes')
  const missed = { status: 'missed', missedRecords: 88 }
  for (const group of ['billing', 'reset', 'workers']) assert.partialDeepStrictEqual(await verdictOf(group), missed)
  assert.match(await chronik.out('group describe billing'), /total lag 98.*88 records were deleted/s)
  assert.match(await chronik.out('group list --lag'), /billing .* missed .*88 records/)
  await chronik.out('group reset-offsets reset --topic orders --to-latest --execute')
  assert.partialDeepStrictEqual(await verdictOf('reset'), { status: 'ok', missedRecords: 0, lagSeconds: 0 })
  await chronik.out('consume orders --share workers --until-end')
  assert.partialDeepStrictEqual(await verdictOf('workers'), missed)
  assert.match((await chronik.run('consume orders --group billing --until-end')).said, /skipping 88 offsets to 90/)
  assert.partialDeepStrictEqual(await verdictOf('billing'), missed)
})

test('the time until retention deletes unread records is told by age and by size', async () => {
  const { cluster, chronik, produce, verdictOf } = await open()
  await cluster.create('aged', { configs: { 'retention.ms': '600000' } })
  await cluster.create('sized', { configs: { 'retention.bytes': '2000000', 'segment.bytes': '2000000' } })
  for (const topic of ['aged', 'sized', 'safe']) {
    await produce(topic, 2)
    await chronik.out(`consume ${topic} --group ${topic} --max 1`)
  }
  for (let step = 0; step < 5; step++) {
    await produce('sized', 10, 'v'.repeat(10_000))
    await cluster.pass(10_000)
  }
  const [aged, sized, safe] = [await verdictOf('aged'), await verdictOf('sized'), await verdictOf('safe')]
  assert.deepEqual([aged.retentionRisk?.by, sized.retentionRisk?.by, safe.retentionRisk], ['age', 'size', null])
  assertNear(aged.retentionRisk?.secondsLeft, 550)
  assertNear(sized.retentionRisk?.secondsLeft, 315, 35)
  assertNear(cluster.node(1).metrics.sum('chronik_group_retention_left_seconds', { group: 'aged' }), 550, 30)
})

test('a marker is no unread record, and an idle group is not probed', async (t) => {
  const { cluster, produce, verdictOf, hang } = await open()
  await produce('marked --transaction')
  await hang('marked')
  await cluster.pass(50_000)
  const read = t.mock.method(BacklogReader.prototype, 'read')
  await cluster.pass(30_000)
  assert.equal(read.mock.callCount(), 0)
  await produce('marked --transaction')
  assert.partialDeepStrictEqual(await verdictOf('marked'), { status: 'ok', oldestUnreadOffset: 2 })
})

test('a share group can be stuck, and a quota and rebalances are named', async () => {
  const { cluster, chronik, client, produce, verdictOf, hang } = await open()
  await produce('jobs', 5)
  await chronik.out('group reset-offsets jobs --share --topic jobs --to-earliest --execute')
  await cluster.settle(new ShareConsumer(client, { groupId: 'jobs', topics: ['jobs'] }).poll(5_000))
  await produce('flapping', 5)
  for (let round = 0; round < 3; round++) {
    await cluster.settle((await hang('flapping')).close())
    await cluster.pass(25_000)
  }
  assert.equal((await verdictOf('flapping')).cause?.kind, 'rebalancing')
  await cluster.pass(25_000)
  assert.partialDeepStrictEqual(await verdictOf('jobs'), { status: 'stuck', cause: null })
  await produce('limited', 2, 'v'.repeat(200_000))
  await chronik.out('quota set --client-id * --consume 1KB')
  await hang('limited')
  await cluster.pass(75_000)
  assert.partialDeepStrictEqual(await verdictOf('limited'), { status: 'stuck', cause: { kind: 'quota' } })
  assert.equal((await verdictOf('jobs')).cause, null, 'the same client id is throttled in another topic')
})

test('after a failover the status and the waiting time are kept, and what is not known is said', async () => {
  const { cluster, chronik, produce, verdictOf, hang } = await open(SimCluster.off({ config }))
  await chronik.run('group describe any')
  const coordinator = cluster.leaderOf('__consumer_offsets')!
  await cluster.create('moved', { assignments: [[coordinator, ...cluster.ids.filter((id) => id !== coordinator)]] })
  await cluster.create('single', { assignments: [[coordinator]] })
  for (const topic of ['moved', 'single']) {
    await produce(topic, 5)
    const consumer = await hang(topic)
    for (const offset of [2, 3]) {
      await cluster.pass(100)
      await cluster.settle(consumer.commit([{ topic, partition: 0, offset }]))
    }
  }
  await cluster.pass(75_000)
  const { status, isLagSecondsLowerBound, lastAdvancedMs } = await verdictOf('moved')
  assert.deepEqual([status, isLagSecondsLowerBound], ['stuck', false])
  cluster.kill(coordinator)
  const killedAtMs = cluster.simulation.nowMs
  await cluster.pass(5_000)
  const moved = await verdictOf('moved')
  assert.partialDeepStrictEqual(moved, { status: 'stuck', lastAdvancedMs })
  assertNear(moved.lagSeconds, 80)
  const bootstrap = `--bootstrap node-${cluster.up[0]}:9092`
  const offline = await chronik.run(`group describe single ${bootstrap}`)
  assert.equal(offline.code, 1)
  assert.match(offline.said, /single-0 .* the partition is offline/)
  assert.match(await chronik.out(`group list --lag ${bootstrap}`), /single .* the partition is offline/)
  await cluster.pass(killedAtMs + 40_000 - cluster.simulation.nowMs)
  assert.equal((await verdictOf('moved')).status, 'stuck')
  await cluster.boot(coordinator)
  await cluster.pass(5_000)
  assert.match(await chronik.out('group describe single'), /has waited 11\d s/)
})

test('the metrics of an idle group stop saying ok when its partition goes offline', async () => {
  const { cluster, chronik, produce } = await open(SimCluster.off({ config }))
  await chronik.run('group describe any')
  const coordinator = cluster.leaderOf('__consumer_offsets')!
  const leader = cluster.ids.find((id) => id !== coordinator)!
  await cluster.create('idle', { assignments: [[leader]] })
  await produce('idle')
  await chronik.out('consume idle --group idle --until-end')
  const count = (status: string): number => cluster.node(coordinator).metrics.sum('chronik_group_status', { status })
  await cluster.pass(15_000)
  assert.equal(count('ok'), 1)
  cluster.kill(leader)
  await cluster.pass(15_000)
  assert.deepEqual([count('ok'), count('unknown')], [0, 1])
})

test('a member that blocks on the first record of a partition is named', async () => {
  const { cluster, chronik, produce, hang } = await open()
  await cluster.create('poison', { partitions: 2 })
  for (const partition of [0, 1]) await produce(`poison --partition ${partition}`)
  await hang('poison')
  assert.match(await chronik.out('group describe poison'), /status +unknown/)
  await cluster.pass(75_000)
  assert.match(await chronik.out('group describe poison'), /stuck +poison-1 .* started at the first record/)
})

test('records that a new group skips in an added partition are reported, although no round has seen the group', async () => {
  const { cluster, chronik, client, produce } = await open()
  await produce('orders')
  const options = { groupId: 'late', topics: ['orders'], startAt: 'end', autoCommitMs: undefined } as const
  const consumer = new GroupConsumer(client, options)
  await cluster.settle(consumer.poll(5_000))
  await chronik.out('topic alter orders --partitions 2 --yes')
  await produce('orders --partition 1', 7)
  const added = async () => JSON.parse(await chronik.out('group describe late --json')).progress[1]
  assert.doesNotMatch((await added()).cause.message, /started at the first record/)
  const reader = new Consumer(client)
  reader.assign([{ topic: 'orders', partition: 1, from: { offset: 7 } }])
  await cluster.settle(reader.poll(1_000))
  await cluster.settle(consumer.commit([{ topic: 'orders', partition: 1, offset: 7 }]))
  assert.partialDeepStrictEqual(await added(), { status: 'missed', skipped: { records: 7 } })
})

test('groups are listed and described although their progress never arrives', async (t) => {
  const { chronik, produce, verdictOf } = await open()
  await produce('orders', 2)
  await chronik.out('consume orders --group billing --max 1')
  t.mock.method(LagMonitor.prototype, 'describe', () => Promise.withResolvers().promise)
  assert.match(await chronik.out('group list'), /billing/)
  assert.partialDeepStrictEqual(await verdictOf('billing'), { lag: 1, status: 'unknown' })
})

test('the wait is that of the oldest record that compaction has left', async () => {
  const quick = { ...config, 'log.cleaner.backoff.ms': '1000' }
  const { cluster, chronik, produce, verdictOf } = await open(SimCluster.off({ nodes: 1, config: quick }))
  await cluster.create('keyed', {
    configs: { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' },
  })
  for (const pauseMs of [30_000, 2_000, 20_000]) {
    await produce('keyed --json', 1, '{"key":"k","value":"v"}')
    await cluster.pass(pauseMs)
  }
  await chronik.out('group reset-offsets late --topic keyed --to-offset 0 --execute')
  const { lagSeconds, missedRecords } = await verdictOf('late')
  assertNear(lagSeconds, 22)
  assert.equal(missedRecords, 0)
})

test('ACLs hide topics and groups', async () => {
  const { cluster, chronik, client, produce } = await open()
  for (const topic of ['public', 'secret']) await produce(topic)
  await chronik.out('consume public secret --group readers --until-end')
  const reserve = (type: string, resourceName: string) => {
    const pattern = { resourceType: ACL_RESOURCES[type]!, resourceName, patternType: PatternType.literal }
    const rule = { principal: 'User:other', host: '*', operation: AclOperation.read, permission: Permission.allow }
    return cluster.settle(addAcls(client, [{ ...pattern, ...rule }]))
  }
  await reserve('topic', 'secret')
  const { partitions, history } = (await cluster.settle(
    fetchGroupProgress(client, 'readers', { includeHistory: true }),
  ))!
  assert.deepEqual(new Set([...partitions, ...history].map(({ topic }) => topic)), new Set(['public']))
  await reserve('group', 'readers')
  assert.deepEqual(JSON.parse(await chronik.out('group list --json')).progress, [])
})

test('a jump to the end is told from a reset, and both say what they skipped', async () => {
  const { cluster, chronik, client, produce, verdictOf } = await open()
  await produce('orders', 100)
  for (const group of ['jumper', 'reset']) await chronik.out(`consume orders --group ${group} --max 2`)
  await verdictOf('jumper')
  await chronik.out('group reset-offsets reset --topic orders --to-offset 50 --execute')
  assert.match(
    await chronik.out('group describe reset'),
    /status +stopped.*a reset .* skipped 48 stored records from offset 2/s,
  )
  await chronik.out('topic trim orders --before offset:10 --yes')
  const member = new GroupConsumer(client, {
    groupId: 'jumper',
    topics: ['orders'],
    startAt: 'end',
    autoCommitMs: undefined,
  })
  await cluster.settle(member.poll(8_000))
  await produce('orders')
  assert.equal((await cluster.settle(member.poll(2_000)))[0]?.offset, 100)
  await cluster.settle(member.commit([{ topic: 'orders', partition: 0, offset: 101 }]))
  assert.partialDeepStrictEqual(await verdictOf('jumper'), {
    status: 'missed',
    missedRecords: 8,
    skipped: { records: 90, by: 'auto.offset.reset', fromOffset: 10 },
  })
})

test("a tool's reset of a share group or of a group without members is reported, but no consumer's commit", async () => {
  const { cluster, chronik, client, produce, verdictOf } = await open()
  await produce('orders', 100)
  await chronik.out('group reset-offsets workers --share --topic orders --to-offset 2 --execute')
  const coordinator = new Coordinator(client, 'assigned')
  for (const offset of [1, 2]) {
    const offsets = [{ topic: 'orders', partition: 0, offset }]
    await cluster.settle(commitOffsets(coordinator, 'assigned', offsets, NON_MEMBER_COMMITTER, 5_000))
  }
  for (const group of ['workers', 'assigned']) {
    assert.equal((await verdictOf(group)).skipped, null)
    await chronik.out(`group reset-offsets ${group} --topic orders --to-offset 50 --execute`)
    assert.deepEqual((await verdictOf(group)).skipped, { records: 48, isUpperBound: false, by: 'reset', fromOffset: 2 })
    await chronik.out(`group reset-offsets ${group} --topic orders --to-offset 2 --execute`)
    assert.equal((await verdictOf(group)).skipped, null)
  }
})

test('an offset of any size leaves the verdicts and the saved progress intact', async () => {
  const { cluster, chronik, client, produce, verdictOf } = await open()
  await produce('orders', 10)
  await chronik.out('consume orders --group billing --max 2')
  const offsets = [{ topic: 'orders', partition: 0, offset: Number.MAX_SAFE_INTEGER }]
  await cluster.settle(
    commitOffsets(new Coordinator(client, 'billing'), 'billing', offsets, NON_MEMBER_COMMITTER, 5_000),
  )
  const expected = { status: 'unknown', cause: { kind: 'beyond-end' }, skipped: { records: 8 } }
  assert.partialDeepStrictEqual(await verdictOf('billing'), expected)
  await cluster.stop(1)
  await cluster.boot(1)
  await cluster.pass(5_000)
  assert.partialDeepStrictEqual(await verdictOf('billing'), expected)
})

test('a restart keeps the chart and a skip, and the saved progress goes with its group', async (t) => {
  const quick = { ...config, 'offsets.retention.check.interval.ms': '20000' }
  const { cluster, chronik, client, produce, verdictOf } = await open(SimCluster.off({ nodes: 1, config: quick }))
  await produce('orders', 10)
  await chronik.out('consume orders --group billing --max 2')
  await chronik.out('group reset-offsets billing --topic orders --to-offset 3 --execute')
  await cluster.pass(100_000)
  await produce('orders', 10)
  await cluster.pass(100_000)
  await cluster.stop(1)
  await cluster.boot(1)
  await cluster.pass(5_000)
  const verdict = await verdictOf('billing')
  assert.partialDeepStrictEqual(verdict, { status: 'stopped', isLagSecondsLowerBound: false, skipped: { records: 1 } })
  assertNear(verdict.lagSeconds, 207)
  const { history } = (await cluster.settle(fetchGroupProgress(client, 'billing', { includeHistory: true })))!
  assert.deepEqual(history[0]?.lags.slice(0, 6), [7, 7, 7, 17, 17, 17])
  const applied = t.mock.method(SavedProgress.prototype, 'apply')
  await chronik.out('group delete billing --yes')
  await cluster.pass(25_000)
  assert.deepEqual(applied.mock.calls.at(-1)?.arguments, [{ type: 'progress', group: 'billing', saved: null }])
})

test('a crash loop before the first commit is stuck, with the records that its lag leaves out', async () => {
  const { cluster, chronik, client, produce } = await open()
  await produce('orders', 5)
  for (let round = 0; round < 3; round++) {
    const options = { groupId: 'billing', topics: ['orders'], startAt: 'beginning', autoCommitMs: undefined } as const
    const consumer = new GroupConsumer(client, options)
    await cluster.settle(consumer.poll(5_000))
    await cluster.settle(consumer.close())
    await cluster.pass(15_000)
  }
  assert.match(await chronik.out('group describe billing'), /status +stuck.*rebalances.*up to 5 records/s)
})

test('jobs that all failed before the first sample count too', async () => {
  const { cluster, chronik, client, produce } = await open()
  await produce('jobs', 6)
  await chronik.out('group reset-offsets workers --share --topic jobs --to-earliest --execute')
  const worker = new ShareConsumer(client, { groupId: 'workers', topics: ['jobs'] })
  const records = await cluster.settle(worker.poll(5_000))
  await cluster.settle(Promise.all(records.map((record) => worker.acknowledge(record, 'reject'))))
  await cluster.pass(120_000)
  assert.equal(cluster.node(1).metrics.sum('chronik_group_status', { status: 'stuck', cause: 'failing' }), 1)
})

test('a worker that rejects every job is stuck until one succeeds', async () => {
  const { cluster, chronik, client, produce, verdictOf } = await open()
  await produce('jobs')
  await chronik.out('group reset-offsets workers --share --topic jobs --to-latest --execute')
  const worker = new ShareConsumer(client, { groupId: 'workers', topics: ['jobs'] })
  const work = async (outcome: 'accept' | 'reject'): Promise<void> => {
    await produce('jobs --transaction')
    for (const record of await cluster.settle(worker.poll(9_000)))
      await cluster.settle(worker.acknowledge(record, outcome))
    await cluster.pass(10_000)
  }
  for (let job = 0; job < 10; job++) await work('reject')
  assert.partialDeepStrictEqual(await verdictOf('workers'), { status: 'stuck', cause: { kind: 'failing' } })
  await work('accept')
  assert.partialDeepStrictEqual(await verdictOf('workers'), { status: 'ok', cause: null })
})

test('a reset is no advance, and explains a stopped group until a consumer joins', async () => {
  const { cluster, chronik, client, produce, verdictOf, hang } = await open()
  await produce('skip', 5)
  const consumer = await hang('skip')
  await cluster.pass(75_000)
  await cluster.settle(consumer.close())
  await cluster.pass(60_000)
  const { cause, lastAdvancedMs } = await verdictOf('skip')
  assert.equal(cause?.kind, 'left-stuck')
  for (const offset of [0, 2]) {
    await chronik.out(`group reset-offsets skip --topic skip --to-offset ${offset} --execute`)
    await cluster.pass(30_000)
    const stopped = { status: 'stopped', cause: { kind: 'reset' }, lastAdvancedMs }
    assert.partialDeepStrictEqual(await verdictOf('skip'), stopped)
  }
  const blocked = new GroupConsumer(client, {
    groupId: 'skip',
    topics: ['skip'],
    startAt: 'end',
    autoCommitMs: undefined,
  })
  await cluster.settle(blocked.poll(5_000))
  await cluster.settle(blocked.close())
  await cluster.pass(60_000)
  const verdict = await verdictOf('skip')
  assert.deepEqual([verdict.status, verdict.cause], ['stopped', null])
  assert.equal(firstSuspectOffset({ ...verdict, committed: 2, oldestUnreadOffset: 2 }), 2)

  for (const offset of [0, 2])
    await chronik.out(`group reset-offsets shared --share --topic skip --to-offset ${offset} --execute`)
  await cluster.pass(60_000)
  assert.partialDeepStrictEqual(await verdictOf('shared'), { status: 'stopped', cause: { kind: 'reset' } })
})
