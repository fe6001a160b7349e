// Tests that the HTTP API checks the permissions that its operations declare, and rejects unauthorized callers. Its own requests to
// the broker have the caller's ACLs, or can change nothing.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { Operation } from '#node/admin/api/operation.ts'
import { type OperationName, operations } from '#node/admin/api/operations.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import type { Requester, Authorizer } from '#foundation/security/acls/authorizer.ts'
import {
  type AclOperation,
  AclResource,
  type PerResourcePermissions,
} from '#foundation/security/acls/acl-operations.ts'
import { encodeRequester } from '#foundation/security/acls/relayed-requester.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import { Chronik } from '#node/server/chronik.ts'

/** Allows nodes everything, and other principals what the test specifies. */
class Guard implements Authorizer {
  readonly asked = new Set<string>()
  readonly principals = new Set<string>()
  may: (resource: AclResource, name: string) => boolean = () => true

  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean {
    const { type, isReadOnly } = requester.principal
    this.principals.add(`${isReadOnly ? 'read-only ' : ''}${type} at ${requester.listener}`)
    if (requester.principal.type === 'Node') return true
    this.asked.add(`${resource}:${operation}`)
    return this.may(resource, name)
  }

  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean {
    return this.allows(requester, operation, resource, '')
  }
}

const authorizer = new Guard()
let node: Chronik
let api: ApiCaller

before(async () => {
  node = await Chronik.start({
    authorizer,
    http: { host: '127.0.0.1', port: 0 },
    config: { 'offsets.topic.num.partitions': '1' },
  })
  api = new ApiCaller(node.http)
  for (const name of ['open', 'hidden']) await api.call('createTopic', { body: { name } })
  await api.call('produce', { params: { name: 'open' }, body: { value: 'v' } })
  const reset = { topic: 'open', to: 'latest' }
  for (const id of ['mine', 'theirs']) await api.call('resetOffsets', { params: { id }, body: reset })
})
after(() => node.stop())

const REFUSALS: Readonly<Record<number, string>> = {
  [AclResource.topic]: 'TOPIC_AUTHORIZATION_FAILED',
  [AclResource.group]: 'GROUP_AUTHORIZATION_FAILED',
  [AclResource.transactionalId]: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  [AclResource.cluster]: 'CLUSTER_AUTHORIZATION_FAILED',
}

/** Bodies for the requests below. Other requests get an empty body, because authorization precedes validation. */
const BODIES: Partial<Record<OperationName, object>> = {
  transferLeader: { topic: 'open', partition: 0 },
  drain: { node: 1 },
  upgrade: {},
  reassign: { topic: 'open', partition: 0, replicas: [1] },
  removeNode: { node: 1 },
  checkTiers: {},
  claimTiers: {},
  acceptLoss: { dryRun: true },
  addPartitions: { total: 2 },
  deleteRecords: { partition: 0, before: 0 },
  produce: { value: 'v' },
  resetOffsets: { topic: 'open', to: 'latest' },
  changeTopicConfigs: { set: { 'retention.ms': '1' } },
  changeConfigs: { set: { 'num.partitions': '1' } },
}

test('a caller without permissions is denied every operation that requires one', async () => {
  authorizer.may = () => false
  const params = { name: 'none', id: 'none', transactionalId: 'none', key: 'none', job: 'none' }
  for (const [name, { needs, body: schema }] of Object.entries<Operation>(operations)) {
    if (needs === 'nothing' || ('each' in needs && !('named' in needs))) continue
    authorizer.asked.clear()
    const body = BODIES[name as OperationName] ?? (schema === undefined ? undefined : {})
    const refused = await api.refused(name as OperationName, { params, body })
    const [resource, operation] =
      'request' in needs
        ? [AclResource.cluster, needs.request]
        : 'topic' in needs.named
          ? [AclResource.topic, needs.named.topic]
          : 'group' in needs.named
            ? [AclResource.group, needs.named.group]
            : [AclResource.transactionalId, needs.named.transactionalId]
    assert.deepEqual([refused.status, refused.code], [403, REFUSALS[resource]], name)
    assert.deepEqual([...authorizer.asked], [`${resource}:${operation}`], name)
  }
})

test('lists and details show only what the caller may describe, and other checks match their declarations', async () => {
  const asks = async (name: OperationName, call: () => Promise<unknown>): Promise<void> => {
    const { needs }: Operation = operations[name]
    assert.ok(needs !== 'nothing' && 'each' in needs)
    authorizer.asked.clear()
    await call()
    const each: PerResourcePermissions = needs.each ?? {}
    for (const [resource, wanted] of Object.entries(each)) {
      for (const operation of wanted) {
        const right = `${AclResource[resource as keyof PerResourcePermissions]}:${operation}`
        assert.ok(authorizer.asked.has(right), `${name} does not ask for ${right}`)
      }
    }
  }
  authorizer.may = (_, name) => name === 'open' || name === 'mine'
  await asks('topics', async () => {
    const { topics, total } = await api.call('topics')
    assert.deepEqual([topics.map(({ name }) => name), total], [['open'], 1])
  })
  await asks('groups', async () => {
    const { groups } = await api.call('groups')
    assert.deepEqual(
      groups.map(({ id }) => id),
      ['mine'],
    )
    // The request must be denied, because the response would reveal whether the topic exists and which groups read it.
    const refused = await api.refused('groups', { query: { topic: 'hidden' } })
    assert.equal(refused.code, 'TOPIC_AUTHORIZATION_FAILED')
  })
  await asks('topic', () => api.call('topic', { params: { name: 'open' } }))
  await asks('createTopic', async () => {
    const refused = await api.refused('createTopic', { body: { name: 'new' } })
    assert.equal(refused.code, 'TOPIC_AUTHORIZATION_FAILED')
    assert.match(refused.message, /the ACL operation create is required/)
  })
  await asks('resetOffsets', async () => {
    const body = { topic: 'hidden', to: 'latest' }
    const refused = await api.refused('resetOffsets', { params: { id: 'mine' }, body })
    assert.equal(refused.code, 'TOPIC_AUTHORIZATION_FAILED')
  })
  authorizer.may = (_, name) => name === 'mine'
  await asks('group', async () => {
    const { offsets } = await api.call('group', { params: { id: 'mine' } })
    assert.deepEqual(offsets, [])
  })
})

test("none of the API's requests to the broker has had a node's permissions", async () => {
  authorizer.may = () => true
  await api.call('records', { params: { name: 'open' } })
  const expected = ['User at HTTP', 'User at PLAINTEXT', 'read-only Node at PLAINTEXT']
  assert.deepEqual([...authorizer.principals].toSorted(), expected)
})

test("a Kafka client can't act on behalf of another principal", async (t) => {
  authorizer.may = () => false
  const onBehalfOf = encodeRequester({ principal: nodePrincipal(1), clientHost: '', listener: '' })
  const bootstrap = [{ host: '127.0.0.1', port: node.listeners[0]!.advertisedPort }]
  const client = new Cluster(nodeEnv(), { bootstrap, onBehalfOf })
  t.after(() => client.close())
  await assert.rejects(deleteTopic(client, 'hidden'), { error: 'TOPIC_AUTHORIZATION_FAILED' })
})
