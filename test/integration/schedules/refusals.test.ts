// What a cluster refuses about schedule topics and their records: configs, times, limits, schemas and ACLs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SCHEDULE_ID_BYTES_MAX, SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { findScheduledJobs } from '#clients/client/admin/jobs.ts'
import { findScheduleTopic, listSchedules } from '#clients/client/admin/schedules.ts'
import { createTopic, deleteRecordsBefore, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { COPY_BYTES_MAX } from '#kafka/schedule/schedule-record.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import {
  cancellationOf,
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleOf,
  textHeader,
} from '#node/server/testing/schedules.ts'
import { SimCluster, type SimTopicOptions } from '#node/server/testing/sim-cluster.ts'

const HOUR_MS = 3_600_000

async function start({ configs, ...layout }: SimTopicOptions = {}, config: Record<string, string> = {}) {
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.create(JOBS)
  await cluster.create(SCHEDULED, { ...layout, configs: { ...scheduleConfigs(), ...configs } })
  const client = cluster.client()
  return {
    cluster,
    client,
    laterMs: client.env.clock.nowMs() + HOUR_MS,
    send: (...records: ProducerRecord[]) => cluster.settle(produceAll(client, ...records)),
    configure: (name: string, changes: Record<string, string | null>) =>
      cluster.settle(alterConfig(client, { type: 'topic', name }, changes)),
  }
}

test('a schedule topic is compacted, keeps its partitions, and has an ordinary target', async () => {
  const { cluster, client, configure } = await start()
  const create = (name: string, configs: Record<string, string>) =>
    cluster.settle(createTopic(client, { name, configs }))
  await assert.rejects(create('s', { [SCHEDULE_TARGET_CONFIG]: JOBS }), /needs cleanup.policy=compact/)
  await assert.rejects(configure(SCHEDULED, { 'cleanup.policy': 'compact,delete' }), /without delete/)
  await assert.rejects(create('s', scheduleConfigs('__consumer_offsets')), /reserved for internal topics/)
  await assert.rejects(create('s', scheduleConfigs(SCHEDULED)), /is a schedule topic/)
  await assert.rejects(create('s', scheduleConfigs('s')), /is a schedule topic/)
  await assert.rejects(create('s', scheduleConfigs('a b')), /name is invalid/)
  await configure(SCHEDULED, { [SCHEDULE_TARGET_CONFIG]: 'later' })
  await assert.rejects(create('later', scheduleConfigs()), /is the target of jobs-scheduled/)
  await assert.rejects(cluster.settle(findScheduleTopic(client, JOBS)), /delivers to later, not to jobs/)
  await assert.rejects(configure(JOBS, scheduleConfigs('other')), /only be set when a topic is created/)
  await assert.rejects(configure(SCHEDULED, { [SCHEDULE_TARGET_CONFIG]: null }), /can't be removed/)
  await assert.rejects(cluster.settle(increasePartitionCount(client, SCHEDULED, 2)), /schedule topic/)
  const all = [{ topic: SCHEDULED, partition: 0, offset: -1 }]
  await assert.rejects(cluster.settle(deleteRecordsBefore(client, all)), /POLICY_VIOLATION/)
  await assert.rejects(cluster.settle(listSchedules(client, JOBS)), /not a schedule topic/)
})

test('a malformed schedule is refused when it is produced', async () => {
  const { cluster, client, laterMs, send, configure } = await start({ partitions: 2 })
  const good = scheduleOf('a', laterMs)
  await assert.rejects(send({ ...good, headers: [] }), /needs the header chronik-deliver-at/)
  await assert.rejects(send(scheduleOf('a', 'tomorrow')), /"tomorrow" is not a time/)
  await assert.rejects(send(scheduleOf('a', Math.floor(laterMs / 1000))), /multiply it by 1000/)
  await assert.rejects(send({ ...good, value: null }), /a null value cancels/)
  await assert.rejects(
    send({ ...cancellationOf('a'), headers: [textHeader('chronik-delivered', '')] }),
    /only the broker/,
  )
  await assert.rejects(send({ ...good, partition: 1 - partitionOfKey(good.key!, 2) }), /murmur2_random/)
  await configure(JOBS, { 'cleanup.policy': 'compact' })
  await assert.rejects(send(good), /needs the header chronik-target-key/)
  assert.equal((await cluster.settle(listSchedules(client, SCHEDULED))).pending, 0)
})

test('the delay, the id and the copy have limits', async () => {
  const large = { 'max.message.bytes': String(2 * COPY_BYTES_MAX) }
  const { cluster, client, laterMs, send, configure } = await start({ configs: large })
  const limitMs = client.env.clock.nowMs() + 366 * 24 * HOUR_MS
  await send(scheduleOf('a', limitMs))
  await assert.rejects(send(scheduleOf('a', limitMs + 1000)), /exceeds chronik.schedule.delay.max.ms/)
  await send(scheduleOf('i'.repeat(SCHEDULE_ID_BYTES_MAX), laterMs))
  await assert.rejects(send(scheduleOf('i'.repeat(SCHEDULE_ID_BYTES_MAX + 1), laterMs)), /at most 1024/)
  const withParts = (count: number) => {
    const record = scheduleOf('c', laterMs)
    return send({
      ...record,
      headers: [...Array.from({ length: count - 2 }, () => textHeader('', '')), ...record.headers],
    })
  }
  await withParts(100_000)
  await assert.rejects(withParts(100_001), /more than 100000 records and headers/)
  await configure(JOBS, { 'max.message.bytes': '1000' })
  const sized = (bytes: number) => send(scheduleOf('b', '2020-01-01T00:00:00Z', { value: 'x'.repeat(bytes) }))
  await assert.rejects(sized(814), /would have 1001 bytes uncompressed.* of topic jobs \(1000\)/)
  await sized(813)
  await cluster.pass(100)
  assert.equal((await cluster.settle(readCopies(client))).length, 1)
  await configure(JOBS, large)
  await assert.rejects(sized(COPY_BYTES_MAX), /the limit of a copy/)
})

for (const [name, topicConfigs, nodeConfigs] of [
  ['chronik.schedule.pending.max', { 'chronik.schedule.pending.max': '3' }, {}],
  ['chronik.schedule.node.pending.max', {}, { 'chronik.schedule.node.pending.max': '3' }],
] as const) {
  test(`at the pending limit only new ids are refused: ${name}`, async () => {
    const { laterMs, send } = await start({ configs: topicConfigs }, nodeConfigs)
    const schedules = (...ids: string[]) => ids.map((id) => scheduleOf(id, laterMs))
    await assert.rejects(send(...schedules('a', 'b', 'c', 'd')), new RegExp(name))
    await send(...schedules('a', 'b', 'c', 'c'))
    await assert.rejects(send(...schedules('d')), new RegExp(name))
    await send(...schedules('a', 'b'), cancellationOf('unknown'))
    await send(cancellationOf('a'))
    await send(...schedules('d'))
  })
}

test("the target's schema id validation applies when a schedule is produced", async () => {
  const { cluster, client, laterMs, send, configure } = await start()
  const id = await new RegistryClient(cluster).register('jobs-value', avroRecordSchemaRequestBody('Job', 'x'))
  await configure(JOBS, { 'confluent.value.schema.validation': 'true' })
  const framed = (schemaId: number) => ({ value: frameWithSchemaId(schemaId, Uint8Array.of(0)) })
  await assert.rejects(send(scheduleOf('a', laterMs)), /has no schema id/)
  await assert.rejects(send(scheduleOf('a', laterMs, framed(id + 1))), /schema id validation failed/)
  await send(scheduleOf('a', laterMs - HOUR_MS, framed(id)), cancellationOf('b'))
  await cluster.pass(500)
  assert.equal((await cluster.settle(readCopies(client))).length, 1)
})

test('naming a target and scheduling need ACLs on both topics, and listing needs Read', async () => {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const { cluster, client, laterMs, send, configure } = await start({}, config)
  const deny = (resourceName: string, operation: AclOperation) => {
    const pattern = { resourceType: AclResource.topic, resourceName, patternType: PatternType.literal }
    const rule = { ...pattern, principal: 'User:*', host: '*' }
    const acls = [
      { ...rule, operation: ACL_OPERATION_ALL, permission: Permission.allow },
      { ...rule, operation, permission: Permission.deny },
    ]
    return cluster.settle(addAcls(client, acls))
  }
  await send(scheduleOf('a', laterMs))
  await deny(JOBS, AclOperation.write)
  await assert.rejects(send(scheduleOf('b', laterMs)), /Write ACL on its target/)
  await assert.rejects(send(cancellationOf('a')), /Write ACL on its target/)
  await assert.rejects(cluster.settle(createTopic(client, { name: 's', configs: scheduleConfigs() })), /Write ACL/)
  const ids = { key: Buffer.from('a'), deduplicationId: Buffer.from('a') }
  const findJobs = () =>
    cluster.settle(findScheduledJobs(client, { topic: SCHEDULED, partition: 0, groupId: 'g', ...ids }))
  assert.equal((await findJobs()).length, 1)
  await deny(JOBS, AclOperation.describe)
  await assert.rejects(findJobs(), /Describe ACL on its target/)
  await deny(SCHEDULED, AclOperation.read)
  await assert.rejects(configure(SCHEDULED, { [SCHEDULE_TARGET_CONFIG]: 'mine' }), /Read ACL/)
  await assert.rejects(cluster.settle(listSchedules(client, SCHEDULED)), /needs the Read ACL/)
  assert.equal((await cluster.settle(listSchedules(client, SCHEDULED, { limit: 0 }))).pending, 1)
})
