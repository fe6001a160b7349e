// Cases of the cluster link that random seeds reach rarely or never. `npm run verify link` runs this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { produceAll } from '#node/server/testing/schedules.ts'
import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { findShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { findUncopiedSourceData, lateWritesMessage } from '#side-processes/link/inspect/left-behind.ts'
import { verifyLink } from '#side-processes/link/inspect/verify.ts'
import { alterLinks } from '#side-processes/link/link-state.ts'
import { PromotionRefused } from '#side-processes/link/link-types.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { SIM_S3_CONFIGS, SimS3 } from '#foundation/objects/testing/sim-s3.ts'
import { LinkedLog } from '#kafka/partition/linked-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { commitLinkedOffsets, LinkAction, writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import {
  commitGroupOffset,
  fetchGroupOffset,
  dumpLog,
  LinkedClusters,
  writeBatch,
} from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  initTransactionalProducer,
  runScriptedTransaction,
  consumeAllValues,
} from '#node/server/testing/transaction-script.ts'
import { replaceMethod } from '../../world/replace.ts'
import './partial-failures.suite.ts'
import './without-topic-ids.suite.ts'

const A = { topic: 'a', partition: 0 }
const TOPIC_A = { type: 'topic', name: 'a' } as const
const EAGER = {
  bounds: { storage: { directBytesMin: 1 } },
  config: { 'log.segment.bytes': '4096', 'log.cleaner.backoff.ms': '500', 'log.retention.check.interval.ms': '500' },
}

async function started(configs: Record<string, string> = {}, ...options: Parameters<typeof LinkedClusters.start>) {
  const pair = await LinkedClusters.start(...options)
  await pair.source.create('a', { configs })
  const write = async (batches: number): Promise<void> => {
    for (let i = 0; i < batches; i++) await pair.settle(writeBatch(pair.from, A, [`${i % 3}`.padEnd(430)]))
  }
  const { from, to, settle, source } = pair
  return { pair, from, to, settle, write, pass: (ms: number) => source.pass(ms) }
}

async function scopeOf(pair: LinkedClusters) {
  return { ...pair.process(), sourceClusterId: (await pair.stateOf('a')).sourceClusterId }
}

async function differencesOf(pair: LinkedClusters): Promise<string[]> {
  const topics = await pair.settle(verifyLink(await scopeOf(pair), () => undefined))
  return topics.flatMap(({ differences }) => differences.map(({ message }) => message))
}

test('a copied transaction stays open, and retention waits, until the failover', async () => {
  const { pair, from, to, settle, write, pass } = await started(
    {},
    {},
    { config: { ...EAGER.config, 'log.retention.ms': '1000' } },
  )
  await write(6)
  await settle(
    runScriptedTransaction(await settle(initTransactionalProducer(from, 'w')), {
      topic: 'a',
      values: ['open'],
      end: 'open',
    }),
  )
  await pair.linkFor(2_000)
  pair.source.kill(1)
  await pass(1_200_000)
  const { start, end } = await settle(dumpLog(to, A, 'read_committed'))
  assert.deepEqual([start, end], [0, 6])
  assert.deepEqual((await settle(failover(pair.process()))).aborted, [{ ...A, transactions: 1 }])
  await pass(3_000)
  assert.ok((await settle(dumpLog(to, A))).start > 0)
})

test('offsets that the source deleted unread are counted, and their markers are not waited for', async () => {
  const { pair, from, to, settle, write } = await started()
  const writer = await settle(initTransactionalProducer(from, 'w'))
  await settle(runScriptedTransaction(writer, { topic: 'a', values: ['gone'], end: 'open' }))
  await pair.linkFor(2_000)
  await settle(writer.commit())
  await write(3)
  await settle(deleteRecordsBefore(from, [{ ...A, offset: 5 }]))
  await pair.linkFor(2_000)
  await settle(writeBatch(from, A, ['kept']))
  await pair.linkFor(2_000)
  assert.deepEqual(await settle(consumeAllValues(to, 'a')), ['kept'])
  assert.equal((await pair.stateOf('a')).partitions.get(0)?.missed, 4)
})

test('a link warns if it copies tombstones late in their retention', async () => {
  const { pair, settle, write, pass } = await started(
    { 'cleanup.policy': 'compact', 'delete.retention.ms': '40000' },
    EAGER,
    EAGER,
  )
  await write(1)
  await pair.linkFor(3_000)
  for (const [pauseMs, isWarned] of [
    [3_000, false],
    [25_000, true],
  ] as const) {
    await settle(produceAll(pair.from, { ...A, key: Buffer.from('deleted'), value: null }))
    await write(24)
    await pass(pauseMs)
    const log = new FakeLogger()
    const { host } = pair.link({ log })
    await pass(3_000)
    host.kill()
    assert.equal(JSON.stringify(log.lines).includes('tombstones that expire soon'), isWarned)
  }
})

test('a linked topic is compacted, and a lag beyond delete.retention.ms is reported', async () => {
  const { pair, to, settle, write, pass } = await started(
    { 'cleanup.policy': 'compact', 'delete.retention.ms': '5000' },
    EAGER,
    EAGER,
  )
  const mayLack = async () => (await pair.stateOf('a')).partitions.get(0)?.mayLackTombstones
  await write(12)
  await pair.linkFor(3_000)
  assert.equal(await mayLack(), false)
  await write(24)
  await pass(8_000)
  await pair.linkFor(4_000)
  assert.equal(await mayLack(), true)
  // Roll the copy's active segment, which compaction does not read.
  await write(12)
  await pair.linkFor(3_000)
  assert.ok((await settle(dumpLog(to, A))).records.every(({ offset }) => offset >= 12))
  await assert.rejects(settle(promote(pair.process())), PromotionRefused)
  await settle(writeBatch(pair.from, A, ['still copied']))
  await pair.linkFor(2_000)
  const writer = await settle(initTransactionalProducer(pair.from, 'w'))
  await settle(writer.begin())
  await settle(writer.send({ ...A, key: Buffer.from('k'), value: null }))
  await pair.linkFor(2_000)
  const { end, stopped } = (await pair.stateOf('a')).partitions.get(0)!
  assert.equal(end, 49)
  assert.match(stopped!, /delete.retention.ms/)
})

test('the rate limit holds, and group offsets follow the copy but never rewind what was committed here', async () => {
  const { pair, from, to, settle, write, pass } = await started()
  await write(40)
  await settle(commitGroupOffset(from, 'g', A, 38))
  const { run } = pair.link({ bytesPerSecondMax: 1_000 })
  await pass(10_000)
  const { end } = await settle(dumpLog(to, A))
  assert.ok(end >= 17 && end <= 22, `${end} batches`)
  assert.ok((await settle(fetchGroupOffset(to, 'g', A)))! <= end)
  await pass(15_000)
  assert.equal(await settle(fetchGroupOffset(to, 'g', A)), 38)
  run.stop()
  await settle(commitGroupOffset(to, 'g', A, 40))
  assert.match((await settle(promote(pair.process()))).skippedGroups.get('g')!, /read further/)
  assert.equal(await settle(fetchGroupOffset(to, 'g', A)), 40)
})

test("a share group's start offset is copied, and its unfinished member holds back the promotion", async () => {
  const { pair, from, to, settle, write } = await started()
  await write(3)
  await settle(resetShareOffsets(from, 'queue', [{ ...A, offset: 2 }]))
  await pair.linkFor(4_000)
  assert.equal((await settle(findShareOffsets(to, 'queue')))[0]?.startOffset, 2)
  const member = new ShareConsumer(from, { groupId: 'queue', topics: ['a'] })
  assert.equal((await settle(member.poll(15_000))).length, 1)
  await assert.rejects(
    settle(promote(pair.process())),
    (error) => error instanceof PromotionRefused && error.obstacles[0]?.kind === 'consumed',
  )
})

test('a fenced generation writes nothing, and its link takes over when the other one dies', async () => {
  const { pair, from, to, settle, write, pass } = await started()
  const first = pair.link()
  await pass(2_000)
  await pair.linkFor(20_000)
  const { topicId, generation } = await pair.stateOf('a')
  assert.equal(generation, 2)
  const old = { topicId, partition: 0, generation: 1 }
  const node = await settle(to.anyConnection())
  const records = buildBatch([{ key: null, value: null, timestampMs: 1 }])
  const written = await settle(
    node.request(writeLinkedApi, () => ({ writes: [{ ...old, at: 0, logStart: 0, records }] })),
  )
  const offsets = [{ ...old, offset: 0, metadata: null }]
  const committed = await settle(
    node.request(commitLinkedOffsets, () => ({ groupId: 'g', isShareGroup: false, offsets })),
  )
  const reported = await settle(alterLinks(to, [{ ...old, action: LinkAction.report, name: 'a' }]))
  const codes = [written.results[0]?.errorCode, committed.results[0]?.errorCode, reported.get('a')?.code]
  assert.deepEqual(new Set(codes), new Set([ErrorCode.FENCED_STATE_EPOCH]))
  await write(1)
  await pass(16_000)
  assert.equal(first.run.progress.copiedRecords, 1)
  assert.deepEqual(await settle(dumpLog(to, A)), await settle(dumpLog(from, A)))
})

test('configs are synced, a local topic is left alone, and a deleted copy is re-created', async () => {
  const { pair, from, to, settle, write, pass } = await started({ 'retention.ms': '99999999' })
  await pair.source.create('own')
  await pair.destination.create('own')
  const { run } = pair.link()
  await write(2)
  await pass(2_000)
  assert.match(run.progress.skippedTopics.get('own')!, /is not linked/)
  await settle(alterConfig(to, TOPIC_A, { 'min.insync.replicas': '1' }))
  await settle(alterConfig(from, TOPIC_A, { 'retention.ms': null, 'retention.bytes': '99999999' }))
  await pass(12_000)
  const own = (await settle(describeConfig(to, TOPIC_A))).filter(({ isDefault }) => !isDefault)
  assert.deepEqual(
    own.map(({ name }) => name),
    ['min.insync.replicas', 'retention.bytes'],
  )
  await settle(deleteTopic(to, 'a'))
  await pass(3_000)
  assert.equal((await settle(dumpLog(to, A))).records.length, 2)
  assert.deepEqual((await settle(promote(pair.process()))).notLinked, ['own'])
})

test('a link refuses its own cluster', async () => {
  const { pair, from, to, settle } = await started()
  await assert.rejects(settle(pair.link({ destination: from }).ended), /same cluster/)
  await assert.rejects(settle(failover(pair.process({ destination: to }))), /no linked topics/)
})

test('a backup of a linked topic is restored as an ordinary topic', async () => {
  const { pair, settle, write } = await started()
  await write(2)
  await pair.linkFor(2_000)
  pair.source.simulation.host('program').kill()
  const backedUp = await BackedUpCluster.of(pair.destination)
  await settle(backedUp.backup().once())
  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const restore = await newRestoreRun(cluster, await copyBackupStore(backedUp))
  await cluster.settle(restore.run(await cluster.settle(restore.plan())), 60_000)
  assert.equal(await cluster.settle(writeBatch(cluster.client(), A, ['new'])), 2)
})

test('a linked topic is tiered', async () => {
  const { pair, from, to, settle, write, pass } = await started(
    {},
    {},
    { config: { ...EAGER.config, ...SIM_S3_CONFIGS } },
  )
  const { server } = new SimS3(pair.source.simulation)
  pair.link()
  await write(40)
  await pass(2_000)
  await settle(alterConfig(to, TOPIC_A, { 'remote.storage.enable': 'true', 'local.retention.ms': '1' }))
  await pass(120_000)
  const [local] = await settle(findOffsets(to, [{ ...A, at: 'local' }]))
  assert.ok(local!.offset > 0 && server.objects.size > 0)
  assert.deepEqual(await settle(dumpLog(to, A)), await settle(dumpLog(from, A)))
})

test('a promotion reports a re-created topic that no link has seen, as well as one that has stopped', async () => {
  const { pair, from, settle } = await started()
  await pair.source.create('b')
  for (const topic of ['a', 'b']) {
    await pair.linkFor(5_000)
    await settle(deleteTopic(from, topic))
    await pair.source.create(topic)
  }
  const refusal = await settle(promote(pair.process()).catch((error: unknown) => error))
  assert.ok(refusal instanceof PromotionRefused)
  assert.deepEqual(
    refusal.obstacles.map(({ topic }) => topic),
    ['a', 'b'],
  )
})

test('an interrupted first copy counts its lag from the creation of the link', async () => {
  const { pair, write, pass } = await started({ 'delete.retention.ms': '5000' }, EAGER)
  await write(30)
  const { host } = pair.link({ bytesPerSecondMax: 1_000 })
  await pass(2_000)
  host.kill()
  await pair.settle(alterConfig(pair.from, TOPIC_A, { 'cleanup.policy': 'compact' }))
  await pass(8_000)
  await pair.linkFor(3_000)
  assert.equal((await pair.stateOf('a')).partitions.get(0)?.mayLackTombstones, true)
})

test("destination members that block their group's offset sync hold back the promotion", async () => {
  const { pair, from, to, settle, write } = await started()
  await pair.destination.create('own')
  const member = new GroupConsumer(to, { groupId: 'g', topics: ['own'] })
  await settle(member.poll(3_000))
  await write(2)
  await settle(commitGroupOffset(from, 'g', A, 2))
  await pair.linkFor(2_000)
  await assert.rejects(settle(promote(pair.process())), /active members/)
  await settle(member.close())
  await settle(promote(pair.process()))
  assert.equal(await settle(fetchGroupOffset(to, 'g', A)), 2)
})

test('a link that takes an empty topic back reports it as caught up', async () => {
  const { pair, pass } = await started()
  pair.link()
  await pass(2_000)
  const { run } = pair.link()
  await pass(3_000)
  run.stop()
  await pass(8_000)
  const { reportedAtMs, caughtUpAtMs } = await pair.stateOf('a')
  assert.ok(reportedAtMs - caughtUpAtMs < 1_000)
})

test('a topic that was promoted from another source is skipped until it is deleted', async () => {
  const { pair, to, settle, pass } = await started()
  await pair.linkFor(2_000)
  await settle(failover(pair.process()))
  const { simulation } = pair.source
  const other = await SimCluster.start({ simulation, hostPrefix: 'other', nodes: 1 })
  await other.create('a')
  const { run } = pair.link({ source: other.client(simulation.host('operator').boot()) })
  await pass(2_000)
  assert.match(run.progress.skippedTopics.get('a')!, /delete it there/)
  await settle(deleteTopic(to, 'a'))
  await pass(12_000)
  assert.equal(run.progress.topics.length, 1)
})

for (const kind of ['a', 'an interrupted']) {
  test(`the abort markers of ${kind} failover hide no late write`, async () => {
    const { pair, from, to, settle, write, pass } = await started()
    const writer = await settle(initTransactionalProducer(from, 'w'))
    await settle(runScriptedTransaction(writer, { topic: 'a', values: ['open'], end: 'open' }))
    await pair.linkFor(2_000)
    if (kind === 'an interrupted') {
      const first = pair.process()
      const restore = replaceMethod(LinkedLog.prototype, 'seal', (_self, seal) => {
        first.host.kill()
        return seal()
      })
      await Promise.race([failover(first), pass(2_000)]).finally(restore)
      pair.destination.kill(1)
      await pair.destination.boot(1)
      assert.equal((await pair.stateOf('a')).phase, LinkPhase.promoting)
      assert.equal((await settle(dumpLog(to, A))).end, 2)
    }
    assert.deepEqual((await settle(failover(pair.process()))).aborted, [{ ...A, transactions: 1 }])
    assert.deepEqual(await differencesOf(pair), [])
    await write(1)
    assert.deepEqual(await differencesOf(pair), [lateWritesMessage(1, 2)])
    const { late } = await settle(findUncopiedSourceData(await scopeOf(pair)))
    assert.deepEqual(late, [{ ...A, kind: 'written', message: lateWritesMessage(1, 2) }])
    await settle(writer.commit())
    await pass(500)
    assert.deepEqual(await differencesOf(pair), [
      'the transaction at offset 0 is aborted only here',
      lateWritesMessage(1, 3),
    ])
  })
}

test('verify finds a transaction whose marker the copy lacks', async () => {
  const { pair, from, to, settle } = await started()
  const writer = await settle(initTransactionalProducer(from, 'w'))
  await settle(runScriptedTransaction(writer, { topic: 'a', values: ['open'], end: 'open' }))
  await pair.linkFor(2_000)
  assert.deepEqual(await differencesOf(pair), [])
  await settle(writer.commit())
  await pair.source.pass(500)
  assert.deepEqual(await differencesOf(pair), [])
  const { topicId, generation } = await pair.stateOf('a')
  const records = buildBatch([{ key: null, value: null, timestampMs: 1 }])
  new DataView(records.buffer, records.byteOffset).setBigInt64(0, 1n) // base offset
  const writes = [{ topicId, generation, partition: 0, at: 1, logStart: 0, records }]
  await settle((await settle(to.anyConnection())).request(writeLinkedApi, () => ({ writes })))
  assert.deepEqual(await differencesOf(pair), ['the transaction at offset 0 is open only here'])
})

test('clients see leader epoch -1 in a copied offset', async () => {
  const { pair, from, to, settle, write } = await started()
  await write(1)
  await settle(commitGroupOffset(from, 'g', A, 1))
  await pair.linkFor(4_000)
  const node = await settle(to.anyConnection())
  for (const topics of [null, [{ name: 'a', partitionIndexes: [0] }]]) {
    const group = { groupId: 'g', topics }
    const single = await settle(node.request(offsetFetch, () => group, { versionMax: 7 }))
    const { groups } = await settle(node.request(offsetFetch, () => ({ groups: [group] }), { versionMax: 9 }))
    for (const response of [single, groups[0]!]) {
      const { committedOffset, committedLeaderEpoch } = response.topics[0]!.partitions[0]!
      assert.deepEqual([committedOffset, committedLeaderEpoch], [1, -1])
    }
  }
})

test('a group that the user may not describe is reported, and holds back only the promotion', async (t) => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const { pair, from, to, settle, write, pass } = await started({}, { config })
  await write(1)
  for (const group of ['g', 'hidden']) await settle(commitGroupOffset(from, group, A, 1))
  const deny = {
    resourceType: AclResource.group,
    resourceName: 'hidden',
    principal: 'User:*',
    host: '*',
    patternType: PatternType.literal,
    operation: AclOperation.describe,
    permission: Permission.deny,
  }
  await settle(addAcls(from, [deny]))
  const { log } = pair.process()
  const warn = t.mock.method(log, 'warn')
  const { run } = pair.link({ log })
  await pass(4_000)
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[1]?.['group']),
    ['hidden'],
  )
  assert.match(run.progress.skippedGroups.get('hidden')!, /lacks the Describe ACL/)
  assert.equal(await settle(fetchGroupOffset(to, 'g', A)), 1)
  await assert.rejects(settle(promote(pair.process())), /hidden: the link's user lacks/)
  assert.equal((await settle(promote(pair.process({ copiesGroups: false })))).promoted.length, 1)
})

test("the source's brokers share one rate limit, and idle time earns no burst", async () => {
  const { pair, from, settle, pass } = await started({}, { nodes: 3 })
  await pair.source.create('b', { partitions: 3 })
  const { run } = pair.link({ bytesPerSecondMax: 2_000 })
  await pass(10_000)
  const startMs = pair.source.simulation.nowMs
  for (let i = 0; i < 60; i++) await settle(writeBatch(from, { topic: 'b', partition: i % 3 }, ['v'.padEnd(430)]))
  await pass(startMs + 10_000 - pair.source.simulation.nowMs)
  const { copiedBytes } = run.progress
  assert.ok(copiedBytes >= 18_000 && copiedBytes <= 22_500, `${copiedBytes} bytes`)
  await pass(7_000)
  assert.equal(run.progress.copiedRecords, 60)
})
