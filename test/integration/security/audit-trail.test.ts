// Tests that the audit trail records who changed what, survives a leader failure, and does not audit itself.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { batchOf, fetchRequest, produce } from '#kafka/broker/testing/requests.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { alterConfigs } from '#foundation/protocol/messages/alter-configs.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { AuditTrail } from '#node/server/security/audit-trail.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

interface Line {
  readonly atMs: number
  readonly node: number
  readonly message: string
  readonly by?: string
  readonly host: string
  readonly [field: string]: unknown
}

async function trailOf(cluster: SimCluster): Promise<Line[]> {
  const client = await cluster.connect(cluster.leaderOf('audit') ?? 1)
  const { responses } = await cluster.settle(client.send(fetch, 11, fetchRequest('audit', 0)))
  client.close()
  const records = responses[0]?.partitions[0]?.records ?? new Uint8Array(0)
  return Array.from(dataRecordsIn(records), ({ value }) => JSON.parse(Buffer.from(value!).toString()) as Line)
}

test('the audit topic records who changed what, whichever node got the request', async () => {
  const cluster = await SimCluster.start({
    config: {
      'chronik.audit.topic': 'audit',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
    },
  })
  await cluster.create('orders')
  await cluster.until('the topic is there', () => cluster.leaderOf('audit') !== undefined)
  const own = await cluster.settle(describeConfig(cluster.client(), { type: 'topic', name: 'audit' }))
  const valueOf = (config: string) => own.find(({ name }) => name === config)?.value
  assert.deepEqual([valueOf('retention.ms'), valueOf('retention.bytes')], ['-1', String(1024 ** 3)])
  const rule = {
    resourceType: 2,
    resourceName: 'secret',
    principal: 'User:bob',
    host: '*',
    operation: 3,
    permissionType: 3,
  }
  const second = await cluster.connect(2)
  await cluster.settle(second.send(createAcls, 3, { creations: [rule] }))
  const configs = [{ name: 'retention.ms', value: '5000' }]
  const resources = [{ resourceType: 2, resourceName: 'orders', configs }]
  await cluster.settle(second.send(alterConfigs, 2, { resources, validateOnly: false }))
  // Let the node write its buffered audit lines to the audit topic before it is killed.
  await cluster.pass(1_000)
  cluster.kill(cluster.leaderOf('audit') === 3 ? 3 : 1)
  const left = await cluster.connect(2)
  const topics = [{ name: 'secret' }]
  await cluster.settle(left.send(metadata, 12, { topics, allowAutoTopicCreation: false }))
  const deletion = { topicNames: ['orders'], timeoutMs: 9 }
  await cluster.settle(left.send(deleteTopics, 5, deletion), 20_000)
  await cluster.pass(5_000)
  const trail = await trailOf(cluster)
  const said = trail.map(({ message, by, host, topics: named, configs: altered, rules }) =>
    [message, by, host, named, altered, rules].filter((part) => part !== undefined).join(' | '),
  )
  assert.deepEqual(
    said.toSorted(),
    [
      'ACLs created | User:ANONYMOUS | client | User:bob allow read topic secret',
      'configs altered | User:ANONYMOUS | client | topic orders: retention.ms=5000',
      'authorization denied | User:ANONYMOUS | client',
      'topics created | User:ANONYMOUS | client | orders',
      'topics deleted | User:ANONYMOUS | client | orders',
    ].toSorted(),
  )
  await cluster.pass(60_000)
  assert.equal((await trailOf(cluster)).length, trail.length)
})

test('every item of a request is named, and an offset reset is distinguished from routine commits', async () => {
  const cluster = await SimCluster.start({
    nodes: 1,
    config: {
      'chronik.audit.topic': 'audit',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  })
  await cluster.create('t')
  const client = await cluster.connect(1, 'tool')
  const creations = Array.from({ length: 300 }, (_, i) => ({
    resourceType: 2,
    resourceName: 't',
    principal: `User:u${i}`,
    host: '*',
    operation: 3,
    permissionType: 3,
  }))
  await cluster.settle(client.send(createAcls, 3, { creations }))
  await cluster.settle(produce(client, 't', batchOf(['a', 'b'])))
  for (const offset of [1, 1, 2]) {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
    await cluster.settle(client.send(APIS.DeleteRecords, 1, { topics, timeoutMs: 0 }))
  }
  await cluster.settle(client.send(APIS.FindCoordinator, 0, { key: 'g' }))
  await cluster.pass(2_000)
  const commit = (committedOffset: number, by = client): Promise<unknown> => {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }]
    const request = { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] }
    return cluster.settle(by.send(APIS.OffsetCommit, 8, request))
  }
  for (let i = 0; i < 30; i++) await commit(i)
  await commit(3)
  await commit(4)
  await commit(50, await cluster.connect(1, 'tool'))
  await cluster.pass(60_000)
  await commit(99)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0 }] }]
  await cluster.settle(client.send(APIS.OffsetDelete, 0, { groupId: 'g', topics }))
  await cluster.pass(2_000)
  const trail = (await trailOf(cluster)).filter(({ clientId }) => clientId === 'tool')
  const listed = (action: string, field: string): unknown[] =>
    trail.filter((line) => line['action'] === action).map((line) => line[field])
  assert.equal(
    new Set(
      listed('acl.create', 'rules')
        .join()
        .match(/User:u\d+/g),
    ).size,
    300,
  )
  assert.deepEqual(listed('records.delete', 'partitions'), ['t-0 before 1', 't-0 before 2'])
  const offsets = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 3, 50, 99].map((offset) => `t-0=${offset}`)
  assert.deepEqual(listed('offsets.reset', 'offsets'), offsets)
  assert.deepEqual(listed('offsets.delete', 'group'), ['g'])
  assert.ok(trail.every(({ by, via }) => by === 'User:ANONYMOUS' && via === 'kafka'))
})

test('lines that overflow the buffer before the node serves are dropped and counted', () => {
  const { clock, log } = new Simulation(1).host('a').boot()
  const metrics = new Metrics()
  const trail = new AuditTrail({ topic: 'audit', nodeId: 1, clock, metrics })
  const watched = trail.watch(log)
  for (let i = 0; i < 1_003; i++) watched.info('refused', { event: 'access' })
  watched.info('serving', { event: 'node' })
  assert.equal(metrics.sum('chronik_audit_dropped_total'), 3)
})
