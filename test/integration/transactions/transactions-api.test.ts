// Transactions and every type of group through the HTTP API of a real node: what is listed, what lags, and who may abort.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { ServerAssignedMember } from '#clients/client/consumer/server-assigned-member.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { waitForTransactionMarkers } from '#clients/client/transactions/open-transactions.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import type { LogFields } from '#foundation/env/env.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { Chronik } from '#node/server/chronik.ts'

const audited: LogFields[] = []
const log = new FakeLogger('info', ({ fields }) => {
  if (fields['action'] === 'transaction.abort') audited.push(fields)
})
let denied: readonly [AclOperation, AclResource] | undefined
const authorizer: Authorizer = {
  allows: ({ principal }, operation, resource) =>
    principal.type === 'Node' || operation !== denied?.[0] || resource !== denied[1],
  allowsAny: () => true,
}
let node: Chronik
let api: ApiCaller
let client: Cluster

before(async () => {
  node = await Chronik.start({
    env: { ...nodeEnv(), log },
    authorizer,
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.consumer.assignment.interval.ms': '0',
    },
  })
  api = new ApiCaller(node.http)
  client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
})
after(async () => {
  client.close()
  await node.stop()
})

type End = 'commit' | 'abort' | 'open'

/** Creates the topic if need be, and writes one record in each transaction. */
async function transact(transactionalId: string, topic: string, ends: readonly End[]) {
  const producer = new TransactionalProducer(client, { transactionalId })
  if (node.admin.partitionCount(topic) === 0) await api.call('createTopic', { body: { name: topic } })
  await producer.init()
  for (const end of ends) {
    await producer.begin()
    await producer.send({ topic, key: null, value: null })
    if (end === 'open') break
    await producer[end]()
    await waitForTransactionMarkers(client, transactionalId)
  }
  return producer
}

async function metric(name: string, group: string): Promise<number> {
  const { body } = await callHttp(node.http!, { method: 'GET', path: '/metrics', timeoutMs: 10_000 })
  return Number(new RegExp(`^${name}\\{group="${group}",.*\\} (\\d+)$`, 'm').exec(body)?.[1])
}

test('querying transactions does not create the transaction state topic', async () => {
  assert.equal((await api.call('transactions')).total, 0)
  const { status } = await api.refused('transaction', { params: { transactionalId: 'none' } })
  assert.equal(status, 404)
  assert.equal(node.admin.partitionCount('__transaction_state'), 0)
})

test('the transaction that holds back a partition is found, and is aborted only if it is still the same one', async () => {
  const transactionalId = '<b>a/b?é'
  const params = { transactionalId }
  await transact('done', 'held', ['commit'])
  const first = await transact(transactionalId, 'held', ['open'])
  const second = await transact('second', 'held', ['open'])
  const ids = async (query = {}) =>
    (await api.call('transactions', { query })).transactions.map((one) => one.transactionalId)
  assert.deepEqual(await ids(), [transactionalId, 'second'])
  assert.deepEqual(await ids({ all: true, after: transactionalId, limit: 1 }), ['done'])
  assert.deepEqual(await ids({ search: 'SEC' }), ['second'])
  assert.deepEqual(await ids({ olderThanMs: 3_600_000 }), [])
  const held = async () =>
    (await api.call('topicTransactions', { params: { name: 'held' } })).partitions.map((one) => [
      one.lastStableOffset,
      one.transaction?.transactionalId,
    ])
  assert.deepEqual(await held(), [[2, transactionalId]])
  const shown = await api.call('transaction', { params })
  const other = await api.call('transaction', { params: { transactionalId: 'second' } })
  const place = { topic: 'held', partition: 0, lastStableOffset: 2, highWatermark: 4 }
  assert.deepEqual(shown.partitionsDetail, [{ ...place, holdsBack: true }])
  assert.deepEqual(other.partitionsDetail, [{ ...place, holdsBack: false }])

  const abort = { params, body: { startTimeMs: shown.startTimeMs } }
  denied = [AclOperation.describe, AclResource.transactionalId]
  assert.deepEqual([await ids(), await held()], [[], [[2, undefined]]])
  assert.equal((await api.refused('transaction', { params })).status, 403)
  assert.equal((await api.refused('abortTransaction', abort)).status, 403)
  denied = [AclOperation.describe, AclResource.topic]
  assert.deepEqual((await api.call('transaction', { params })).partitionsDetail, [])
  denied = [AclOperation.alter, AclResource.cluster]
  assert.equal((await api.refused('abortTransaction', abort)).status, 403)
  denied = undefined
  const stale = await api.refused('abortTransaction', { params, body: { startTimeMs: 1 } })
  assert.deepEqual([stale.status, await held()], [409, [[2, transactionalId]]])

  await api.call('abortTransaction', abort)
  await waitForTransactionMarkers(client, transactionalId)
  assert.deepEqual(await held(), [[3, 'second']])
  await assert.rejects(first.commit())
  await second.commit()
  const late = await api.refused('abortTransaction', { params: { transactionalId: 'second' }, body: {} })
  assert.match(late.message, /already committed/)
  assert.deepEqual(
    audited.map((one) => [one['transactionalId'], one['outcome'], one['by']]),
    [
      [transactionalId, 'failed', 'User:ANONYMOUS'],
      [transactionalId, 'done', 'User:ANONYMOUS'],
      ['second', 'failed', 'User:ANONYMOUS'],
    ],
  )
})

test('markers and aborted records count neither as lag nor as the newest records', async () => {
  // The committed records are at 0, 2 and 6.
  await transact('ledger', 'ledger', ['commit', 'commit', 'abort', 'commit', 'abort'])
  const lags = { 0: 3, 1: 2, 3: 1, 7: 0, 10: 0 }
  for (const [offset, lag] of Object.entries(lags)) {
    const params = { id: `at-${offset}` }
    await api.call('resetOffsets', { params, body: { topic: 'ledger', to: { offset: +offset } } })
    assert.equal((await api.call('group', { params })).lag, lag)
    assert.equal(await metric('chronik_group_lag_records', params.id), lag)
  }
  const { groups } = await api.call('groups', { query: { topic: 'ledger' } })
  assert.deepEqual(Object.fromEntries(groups.map(({ id, lag }) => [id.slice(3), lag])), lags)
  const { records } = await api.call('records', { params: { name: 'ledger' }, query: { latest: 2 } })
  assert.deepEqual(
    records.map(({ offset }) => offset),
    [2, 6],
  )
})

test("a consumer group shows a member's target while it differs from the assignment", async (t) => {
  await api.call('createTopic', { body: { name: 'split', partitions: 2 } })
  const options = { groupId: 'modern', topics: ['split'], rebalanceTimeoutMs: 60_000 }
  // The first member never revokes a partition, so the second member's assignment stays behind its target.
  for (let i = 0; i < 2; i++) {
    const member = new ServerAssignedMember(client, { kind: 'consumer', ...options }, () => undefined)
    t.after(() => member.stop())
    await member.join()
  }
  const { type, state, memberList } = await api.call('group', { params: { id: 'modern' } })
  assert.deepEqual([type, state], ['consumer', 'Reconciling'])
  assert.deepEqual(memberList.map((one) => `${one.partitions.length} to ${one.targetPartitions?.length}`).toSorted(), [
    '0 to 1',
    '2 to 1',
  ])
})

test('a queue shows its records, and is reset and deleted once it has no members', async () => {
  const params = { id: 'workers' }
  await transact('jobs', 'jobs', ['commit', 'commit', 'commit', 'abort'])
  const configure = (set: object) => api.call('changeGroupConfigs', { params, body: { set } })
  const { configs } = await configure({ 'share.auto.offset.reset': 'earliest' })
  assert.deepEqual(
    configs.filter(({ source }) => source === 'group').map(({ value }) => value),
    ['earliest'],
  )
  const worker = new ShareConsumer(client, { groupId: 'workers', topics: ['jobs'] })
  const records: ShareConsumerRecord[] = []
  while (records.length < 4) records.push(...(await worker.poll(100)))
  await Promise.all([worker.acknowledge(records[0]!, 'reject'), worker.poll(0)])
  const busy = await api.call('group', { params })
  const figures = { waiting: 0, inFlight: 3, redelivered: 0, archived: 1, deadLettered: 0 }
  assert.deepEqual([busy.type, busy.lag, busy.queue], ['share', 3, { ...figures, deadLetterError: null }])
  const reset = { params, body: { topic: 'jobs', to: 'earliest' } }
  assert.equal((await api.refused('resetOffsets', reset)).code, 'NON_EMPTY_GROUP')
  assert.equal((await api.refused('deleteGroup', { params })).code, 'NON_EMPTY_GROUP')
  await worker.close()

  await api.call('resetOffsets', reset)
  const lags = async () => [
    (await api.call('group', { params })).queue?.waiting,
    (await api.call('groups', { query: { topic: 'jobs' } })).groups[0]?.lag,
    await metric('chronik_share_lag_records', 'workers'),
  ]
  assert.deepEqual(await lags(), [4, 4, 4])
  await configure({ 'share.isolation.level': 'read_committed' })
  assert.deepEqual(await lags(), [3, 3, 3])
  await api.call('deleteGroup', { params })
  assert.equal((await api.refused('group', { params })).status, 404)
})

test('a queue says why its dead letters cannot be written', async () => {
  const params = { id: 'failing' }
  const set = { 'share.auto.offset.reset': 'earliest', 'errors.deadletterqueue.topic.name': 'dlq.missing' }
  await api.call('changeGroupConfigs', { params, body: { set } })
  await transact('failures', 'failures', ['commit'])
  const worker = new ShareConsumer(client, { groupId: 'failing', topics: ['failures'] })
  const records: ShareConsumerRecord[] = []
  while (records.length === 0) records.push(...(await worker.poll(100)))
  await Promise.all([worker.acknowledge(records[0]!, 'reject'), worker.poll(0)])
  await worker.close()
  let group = await api.call('group', { params })
  while (group.queue?.deadLetterError === null) group = await api.call('group', { params })
  assert.match(group.queue?.deadLetterError ?? '', /dlq.missing does not exist/)
  assert.ok(group.offsets.some(({ queue }) => queue?.deadLetterError === group.queue?.deadLetterError))
})
