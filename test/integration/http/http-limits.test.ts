// Tests that every HTTP API operation enforces quotas and ACLs, and is audited. The tests iterate over the operation table, so they
// cover new operations automatically.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { API_PATH, CONSOLE_HEADER, HTTP_CLIENT_ID } from '#node/admin/api-path.ts'
import type { Operation } from '#node/admin/api/operation.ts'
import { type OperationName, operations } from '#node/admin/api/operations.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, produceRequest } from '#kafka/broker/testing/requests.ts'
import type { LogFields } from '#foundation/env/env.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { Chronik } from '#node/server/chronik.ts'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'

const ALL = Object.entries<Operation>(operations)
const env = nodeEnv()
const audited: LogFields[] = []
const log = new FakeLogger('info', ({ fields }) => {
  if (fields['event'] === 'access') audited.push(fields)
})
let hidesNames = false
const authorizer: Authorizer = {
  allows: ({ principal }, _operation, _resource, name) =>
    principal.type === 'Node' || !(hidesNames && name.includes('hidden')),
  allowsAny: () => true,
}
let node: Chronik
let api: ApiCaller
let kafka: RawClient

before(async () => {
  node = await Chronik.start({
    env: { ...env, log },
    authorizer,
    httpMetrics: 'rights',
    http: { host: '127.0.0.1', port: 0 },
    config: { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' },
  })
  api = new ApiCaller(node.http)
  kafka = await RawClient.connect(env.network, node.listeners[0]!.advertisedPort)
  for (const name of ['open', 'hidden-topic']) {
    await api.call('createTopic', { body: { name } })
    await api.call('produce', { params: { name }, body: { value: 'x'.repeat(50_000) } })
    for (const id of ['open', 'hidden-group']) {
      await api.call('resetOffsets', { params: { id }, body: { topic: name, to: 'earliest' } })
    }
  }
})
after(async () => {
  kafka.close()
  await node.stop()
})

const get = (path: string) => callHttp(node.http!, { method: 'GET', path, timeoutMs: HANG_MS })

const USER = [{ entityType: 'user', entityName: 'ANONYMOUS' }]

/** Sets a quota while `act` runs. */
async function withQuota(key: string, value: number, act: () => Promise<void>, entity = USER): Promise<void> {
  const alter = async (remove: boolean): Promise<void> => {
    // Open a new connection, because the previous one may be throttled.
    const client = await RawClient.connect(env.network, node.listeners[0]!.advertisedPort)
    const entries = [{ entity, ops: [{ key, value, remove }] }]
    await client.send(APIS.AlterClientQuotas, 1, { entries, validateOnly: false })
    client.close()
  }
  await alter(false)
  try {
    await act()
  } finally {
    await alter(true)
  }
}

async function assertThrottled(name: OperationName, asked: object): Promise<void> {
  const { status, code } = await api.refused(name, asked)
  assert.deepEqual([status, code], [429, 'THROTTLING_QUOTA_EXCEEDED'], name)
}

test('every operation declares the right quota, and audits no secret', () => {
  for (const [name, { needs, quota, audit, path, body, query }] of ALL) {
    const onTopic =
      typeof needs === 'object' && 'named' in needs && 'topic' in needs.named ? needs.named.topic : undefined
    if (onTopic === AclOperation.read) assert.equal(quota, 'fetch', name)
    if (onTopic === AclOperation.write) assert.equal(quota, 'produce', name)
    assert.equal(quota === 'none', ['/session', '/session/oidc'].includes(path), name)
    if (audit === 'none')
      assert.ok(quota === 'none' || quota === 'produce' || ['receive', 'acknowledge'].includes(name), name)
    if (typeof audit !== 'object') continue
    // As in Kafka, the mutation quota counts partitions that are created or deleted, not those that move.
    const changesPartitions = /^(topic\.|partitions\.add)/.test(audit.action)
    assert.equal(quota === 'mutation', changesPartitions, name)
    for (const field of audit.input ?? []) {
      assert.ok(field in { ...body?.shape, ...query?.shape }, `${name} has no field ${field}`)
      assert.doesNotMatch(field, /password|secret|token/i, name)
    }
  }
})

test('no response names a topic or a group that the caller may not describe', async () => {
  const paths = ALL.filter(([, { method, text }]) => method === 'GET' && text !== 'text/event-stream')
    // Exclude two operations that may list everything: `groups` with Describe on the cluster, and `metadataCopy` with ClusterAction.
    .filter(([name]) => name !== 'groups' && name !== 'metadataCopy')
    .map(([, { path }]) => API_PATH + path.replaceAll(/\{\w+\}/g, 'open'))
  paths.push('/metrics', `${API_PATH}/cluster?partitions=true`, `${API_PATH}/groups?topic=open`)
  const naming = async (): Promise<string[]> => {
    const bodies = await Promise.all(paths.map(get))
    return paths.filter((_, i) => /hidden-(topic|group)/.test(bodies[i]!.body))
  }
  assert.ok((await naming()).length >= 6)
  hidesNames = true
  try {
    assert.deepEqual(await naming(), [])
    assert.equal((await get(`${API_PATH}/cluster?partitions=true&topic=hidden-topic`)).status, 403)
    const { groups } = await api.call('groups')
    assert.deepEqual(
      groups.map(({ id, members, lag }) => [id, members, lag]),
      [
        ['hidden-group', null, null],
        ['open', 0, 1],
      ],
    )
    const { events } = await api.call('events')
    assert.ok(events.some(({ fields }) => fields['topic'] === 'open'))
  } finally {
    hidesNames = false
  }
})

test('a change is audited once, under its caller and interface, without a secret', async () => {
  audited.length = 0
  const fromConsole = new ApiCaller(node.http, { [CONSOLE_HEADER]: '1' })
  const body = { topic: 'open', to: 'latest' }
  await fromConsole.call('resetOffsets', { params: { id: 'open' }, body: { ...body, dryRun: true } })
  await fromConsole.call('resetOffsets', { params: { id: 'open' }, body })
  const set = {
    'ssl.key.password': 'sesame',
    'listener.name.x.ssl.key.password': 'sesame',
    'sasl.oauthbearer.jwks.endpoint.url': 'https://user:sesame@id.invalid/keys?key=sesame',
    'num.partitions': '2',
  }
  const refused = await api.refused('changeConfigs', { body: { set } })
  assert.deepEqual(
    audited.map(({ action, outcome, by, via }) => [action, outcome, by, via]),
    [
      ['offsets.reset', 'done', 'User:ANONYMOUS', 'console'],
      ['config.alter', 'failed', 'User:ANONYMOUS', 'http'],
    ],
  )
  assert.match(String(audited[0]?.['changed']), /"from":0,"to":1/)
  assert.match(String(audited[1]?.['set']), /num\.partitions=2/)
  assert.doesNotMatch(JSON.stringify([audited, refused]), /sesame/)
})

test('producing over HTTP and over the Kafka protocol draws on one quota', async () => {
  await withQuota('producer_byte_rate', 100, async () => {
    const asked = { params: { name: 'open' }, body: { value: 'x'.repeat(50_000) } }
    await api.call('produce', asked)
    await assertThrottled('produce', asked)
    const answer = await kafka.send(APIS.Produce, 9, produceRequest('open', batchOf(['a'])))
    assert.ok(answer.throttleTimeMs > 400_000)
    await api.call('records', { params: asked.params })
  })
})

test('a read is charged for the bytes scanned, even if a filter matches nothing', async () => {
  await withQuota('consumer_byte_rate', 100, async () => {
    const asked = { params: { name: 'open' }, query: { offset: 0, contains: 'absent' } }
    assert.deepEqual((await api.call('records', asked)).records, [])
    await assertThrottled('records', asked)
    const refused = await fetch(`http://127.0.0.1:${node.http!.port}${API_PATH}/topics/open/records`)
    assert.match(await refused.text(), /consumer_byte_rate=100 is exceeded/)
    assert.ok(Number(refused.headers.get('retry-after')) > 400)
  })
})

test('received records are charged to the fetch quota, and a throttled receive locks nothing', async () => {
  const asked = { params: { id: 'workers' }, body: { topic: 'hidden-topic' } }
  await api.call('produce', { params: { name: 'hidden-topic' }, body: { value: 'second' } })
  const receiveTwice = async (): Promise<void> => {
    assert.equal((await api.call('receive', asked)).records.length, 1)
    await assertThrottled('receive', asked)
  }
  // Use the quota of the client id, because the user's is still exhausted.
  await withQuota('consumer_byte_rate', 100, receiveTwice, [{ entityType: 'client-id', entityName: HTTP_CLIENT_ID }])
  assert.equal((await api.call('receive', asked)).records[0]?.deliveryCount, 1)
})

test('partitions are charged to the mutation quota, unless the request is rejected', async () => {
  await withQuota('controller_mutation_rate', 0.001, async () => {
    const exists = await api.refused('createTopic', { body: { name: 'open', partitions: 1_000 } })
    assert.equal(exists.code, 'TOPIC_ALREADY_EXISTS')
    await api.call('createTopic', { body: { name: 'new' } })
    await assertThrottled('createTopic', { body: { name: 'newer' } })
    await assertThrottled('addPartitions', { params: { name: 'new' }, body: { total: 2 } })
    await assertThrottled('deleteTopic', { params: { name: 'new' } })
  })
})

test('the request quota applies to /metrics and to every route except login', async () => {
  await withQuota('request_percentage', 0.0001, async () => {
    await api.call('topics')
    const params = new Proxy({}, { get: () => 'open' })
    for (const [name, { quota, method }] of ALL) {
      const body = method === 'GET' || method === 'DELETE' ? undefined : {}
      if (quota !== 'none') await assertThrottled(name as OperationName, { params, body })
    }
    assert.equal((await get('/metrics')).status, 429)
    await api.call('session')
    assert.equal((await get('/readyz')).status, 200)
  })
})

test('SQL is off by default, and the error says how to enable it', async () => {
  assert.equal((await api.call('sqlSettings')).enabled, false)
  const { status, code, message } = await api.refused('sql', { body: { query: 'SELECT 1' } })
  assert.deepEqual([status, code], [403, 'SQL_DISABLED'])
  assert.match(message, /chronik\.sql\.enable=true/)
})

test('a page of another site cannot send a query', async () => {
  const post = async (headers: Record<string, string>): Promise<string> => {
    const url = `http://127.0.0.1:${node.http!.port}${API_PATH}/sql`
    return (await fetch(url, { method: 'POST', headers, body: '{"query":"SELECT 1"}' })).text()
  }
  assert.match(await post({ 'content-type': 'text/plain' }), /UNSUPPORTED_MEDIA_TYPE/)
  assert.match(await post({ 'content-type': 'application/json', origin: 'http://localhost:3000' }), /cross-site/)
})
