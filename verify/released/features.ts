// Writes and checks the fixture data that needs feature level 14: transactions, a KIP-848 group, a share group, schemas and a linked
// topic. A name prefix excludes these topics and groups from the other checks.

import assert from 'node:assert/strict'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { createTopic, listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { commitOffsets, fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { TransactionRequests } from '#clients/client/transactions/transaction-requests.ts'
import { poll } from '#foundation/env/retry.ts'
import { describeLinks } from '#side-processes/link/link-state.ts'
import { type AclBinding, ACL_WILDCARD, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { avroRecordSchemaRequestBody } from '#node/server/testing/registry-client.ts'
import {
  initTransactionalProducer,
  runScriptedTransaction,
  consumeAllValues,
  consumeFromShareGroup,
} from '#node/server/testing/transaction-script.ts'
import { FEATURE_PREFIX, HTTP_TOKEN, type FixtureFeatureState } from './fixture.ts'

export interface FixtureEndpoints {
  readonly cluster: Cluster
  readonly bootstrap: string
  /** One node's HTTP port, as host:port. */
  readonly http: string
}

export const TRANSACTIONAL_TOPIC = `${FEATURE_PREFIX}transactional`
export const LINKED_TOPIC = `${FEATURE_PREFIX}linked`
export const LINKED_VALUES = ['copied 1', 'copied 2']
/** Its schema accepts any JSON string. */
export const JSON_STRING_SUBJECT = 'json'
const READERS = `${FEATURE_PREFIX}readers`
const PIPELINE = `${FEATURE_PREFIX}pipeline`
const WORKERS = { groupId: `${FEATURE_PREFIX}workers`, topics: [TRANSACTIONAL_TOPIC] }
const OPEN_ID = 'open'
const PLACE = { topic: TRANSACTIONAL_TOPIC, partition: 0 }
const TIMEOUT_MS = 60_000

/** These need feature level 22. They are on an unused resource, so that anonymous clients keep access to everything else. */
export const USER_GROUP_ACLS: readonly AclBinding[] = (['allow', 'deny'] as const).map((permission) => ({
  resourceType: AclResource.topic,
  resourceName: 'payroll',
  patternType: PatternType.literal,
  principal: `Group:${permission}`,
  host: ACL_WILDCARD,
  operation: AclOperation.read,
  permission: Permission[permission],
}))

const [ORDER_1, ORDER_2] = [avroRecordSchemaRequestBody('Order', 'x'), avroRecordSchemaRequestBody('Order', 'x', 'y')]
const PROTOBUF = { schemaType: 'PROTOBUF', schema: 'syntax = "proto3";\nmessage M { int32 x = 1; }' }
const JSON_SCHEMA = { schemaType: 'JSON', schema: '{"type":"string"}' }
const REFERRING = {
  ...avroRecordSchemaRequestBody('Invoice', { name: 'order', type: 'Order' }),
  references: [{ name: 'Order', subject: 'orders', version: 2 }],
}
/** The registered schemas. Their ids start at 2, because id 1 belongs to a deleted version. */
const SCHEMAS = { orders: ORDER_2, protobuf: PROTOBUF, [JSON_STRING_SUBJECT]: JSON_SCHEMA, invoices: REFERRING }

const registry = (nodes: FixtureEndpoints, line: string, body?: object): Promise<unknown> =>
  requestJson(nodes, line.replace(' ', ' /schema-registry'), body)

/** `line` is an HTTP method and a path, separated by a space. */
export async function requestJson({ http }: FixtureEndpoints, line: string, body?: object): Promise<unknown> {
  const [method = '', path = ''] = line.split(' ')
  const response = await fetch(`http://${http}${path}`, {
    method,
    headers: { authorization: `Bearer ${HTTP_TOKEN}`, 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  })
  const text = await response.text()
  assert.ok(response.ok, `${line}: ${text}`)
  return JSON.parse(text)
}

export async function produceValue(cluster: Cluster, topic: string, text: string): Promise<void> {
  const producer = new Producer(cluster)
  await producer.send({ topic, partition: 0, key: null, value: Buffer.from(text) })
  await producer.close()
}

/** Waits by the client's clock, which may be simulated. */
export async function until(cluster: Cluster, what: string, holds: () => Promise<boolean>): Promise<void> {
  assert.ok(await poll(cluster.env, { delay: 50, timeoutMs: TIMEOUT_MS }, holds), `waited in vain for ${what}`)
}

/** For a topic that a broker or a side process creates when it first needs it. */
export function untilCreated(cluster: Cluster, topic: string): Promise<void> {
  return until(cluster, `topic ${topic}`, async () => (await listTopics(cluster)).some(({ name }) => name === topic))
}

/** Polls for the expected values, because a commit is acknowledged before its markers are written. */
export async function waitForValues(cluster: Cluster, topic: string, expected: readonly string[]): Promise<void> {
  const policy = { delay: 50, timeoutMs: TIMEOUT_MS, until: (read: string[]) => read.length >= expected.length }
  assert.deepEqual(await poll(cluster.env, policy, () => consumeAllValues(cluster, topic)), expected)
}

async function offsetsOf(cluster: Cluster, groupId: string): Promise<number[]> {
  const found = await fetchCommitted(new Coordinator(cluster, groupId), groupId, null, TIMEOUT_MS)
  return found.map(({ offset }) => offset)
}

/** Writes the fixture's transactions and other level 14 state. It runs before the nodes restart and the backup is taken. */
export async function writeFeatureFixtureData(nodes: FixtureEndpoints, replicationFactor: number): Promise<void> {
  const { cluster } = nodes
  await createTopic(cluster, { name: TRANSACTIONAL_TOPIC, partitions: 1, replicationFactor })
  for (const [protocol, values] of [
    [1, ['a', 'b']],
    [2, ['c']],
  ] as const) {
    const producer = await initTransactionalProducer(cluster, `version-${protocol}`, { protocol })
    await runScriptedTransaction(producer, { topic: TRANSACTIONAL_TOPIC, values, end: 'commit' })
    await runScriptedTransaction(producer, { topic: TRANSACTIONAL_TOPIC, values: ['aborted'], end: 'abort' })
    producer.close()
  }
  await alterConfig(
    cluster,
    { type: 'group', name: WORKERS.groupId },
    { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' },
  )
  await consumeFromShareGroup(cluster, WORKERS, 3, (value) => value !== 'b')
  await registry(nodes, 'POST /subjects/orders/versions', ORDER_1)
  for (const [subject, schema] of Object.entries(SCHEMAS)) {
    await registry(nodes, `POST /subjects/${subject}/versions`, schema)
  }
  await registry(nodes, 'PUT /config/orders', { compatibility: 'FULL' })
  await registry(nodes, 'DELETE /subjects/orders/versions/1')
}

/** Leaves a transaction open and a member in its group. The caller calls `abort` after the nodes have stopped. */
export async function leaveTxnAndGroupOpen(
  cluster: Cluster,
): Promise<{ readonly noted: FixtureFeatureState; readonly abort: () => void }> {
  const open = await initTransactionalProducer(cluster, OPEN_ID)
  await runScriptedTransaction(open, { topic: TRANSACTIONAL_TOPIC, values: ['open'], end: 'open' })
  await open.sendOffsets(PIPELINE, [{ ...PLACE, offset: 2 }])
  const reader = new GroupConsumer(cluster, {
    groupId: READERS,
    topics: [TRANSACTIONAL_TOPIC],
    protocol: 'consumer',
    startAt: 'beginning',
    autoCommitMs: undefined,
  })
  while (reader.assignment.length === 0) await reader.poll(100)
  await reader.commit([{ ...PLACE, offset: 1 }])
  const [link] = await describeLinks(cluster)
  assert.ok(open.identity !== undefined && link !== undefined)
  const { sourceClusterId, sourceTopicId, generation } = link
  const noted = {
    openTransaction: open.identity,
    member: reader.committer,
    link: { sourceClusterId, sourceTopicId, generation },
  }
  const abort = (): void => {
    reader.abort()
    open.close()
  }
  return { noted, abort }
}

async function checkSchemas(nodes: FixtureEndpoints): Promise<void> {
  assert.deepEqual(await registry(nodes, 'GET /subjects/orders/versions'), [2])
  assert.partialDeepStrictEqual(await registry(nodes, 'GET /schemas/ids/1'), ORDER_1)
  assert.partialDeepStrictEqual(await registry(nodes, 'GET /config/orders'), { compatibilityLevel: 'FULL' })
  for (const [i, [subject, schema]] of Object.entries(SCHEMAS).entries()) {
    const found = await registry(nodes, `POST /subjects/${subject}`, schema)
    assert.partialDeepStrictEqual(found, { id: i + 2 })
  }
}

/** On the first start from a fixture, checks that all state is intact and finishes the work that was in progress. */
export async function resumeTransactionAndGroups(
  nodes: FixtureEndpoints,
  noted: FixtureFeatureState,
  program: string,
): Promise<void> {
  const { cluster } = nodes
  assert.deepEqual([await offsetsOf(cluster, READERS), await offsetsOf(cluster, PIPELINE)], [[1], []])
  const further = [{ ...PLACE, offset: 2 }]
  await commitOffsets(new Coordinator(cluster, READERS), READERS, further, noted.member, TIMEOUT_MS)
  await waitForValues(cluster, TRANSACTIONAL_TOPIC, ['a', 'b', 'c'])
  const options = { transactionalId: OPEN_ID, timeoutMs: TIMEOUT_MS }
  const requests = new TransactionRequests(cluster, options)
  await requests.end(2, noted.openTransaction, true, () => assert.fail('an unknown outcome'))
  requests.close()
  assert.deepEqual((await consumeFromShareGroup(cluster, WORKERS, 2)).toSorted(), ['b', 'open'])
  const types = new Map((await listAllGroups(cluster)).map(({ groupId, type }) => [groupId, type]))
  assert.deepEqual([types.get(READERS), types.get(WORKERS.groupId)], ['consumer', 'share'])

  await checkSchemas(nodes)
  const added = await registry(nodes, 'POST /subjects/added/versions', avroRecordSchemaRequestBody('Added', 'x'))
  assert.partialDeepStrictEqual(added, { id: Object.keys(SCHEMAS).length + 2 })

  assert.partialDeepStrictEqual(await describeLinks(cluster), [{ name: LINKED_TOPIC, ...noted.link }])
  await assert.rejects(produceValue(cluster, LINKED_TOPIC, 'too early'), /link/i)
  await runOrThrow(program, ['link', 'failover', '--yes', '--bootstrap', nodes.bootstrap, '--http', nodes.http])
  await produceValue(cluster, LINKED_TOPIC, 'own')
}

/** On the second start, checks that the changes of `resumeTransactionAndGroups` have persisted too. */
export async function checkStateAfterSecondStart(nodes: FixtureEndpoints): Promise<void> {
  const { cluster } = nodes
  await waitForValues(cluster, TRANSACTIONAL_TOPIC, ['a', 'b', 'c', 'open'])
  assert.deepEqual([await offsetsOf(cluster, READERS), await offsetsOf(cluster, PIPELINE)], [[2], [2]])
  await produceValue(cluster, TRANSACTIONAL_TOPIC, 'last')
  assert.deepEqual(await consumeFromShareGroup(cluster, WORKERS, 1), ['last'])
  await checkSchemas(nodes)
  assert.deepEqual(await registry(nodes, 'GET /subjects/added/versions'), [1])
  await waitForValues(cluster, LINKED_TOPIC, [...LINKED_VALUES, 'own'])
}

/** Checks the transactions, groups and other level 14 state after the fixture's backup has been restored. */
export async function checkRestoredFeatureState(nodes: FixtureEndpoints): Promise<void> {
  const { cluster } = nodes
  await waitForValues(cluster, TRANSACTIONAL_TOPIC, ['a', 'b', 'c'])
  const [progress] = await findShareOffsets(cluster, WORKERS.groupId)
  assert.equal(progress?.startOffset, 1, 'the share group resumes at the record that it released')
  await checkSchemas(nodes)
  await waitForValues(cluster, LINKED_TOPIC, LINKED_VALUES)
}
