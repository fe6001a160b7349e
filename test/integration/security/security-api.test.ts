// Users, ACLs and quotas over HTTP: they take effect, need the Kafka APIs' ACLs, keep their limits, and are audited without passwords.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { type OperationName, operations } from '#node/admin/api/operations.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Chronik } from '#node/server/chronik.ts'

const logged: string[] = []
let node: Chronik
let api: ApiCaller

const as = (user: string, password: string): ApiCaller =>
  new ApiCaller(node.http, { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` })

before(async () => {
  node = await Chronik.start({
    env: { ...nodeEnv(), log: createLogger({ write: (line) => void logged.push(line) }) },
    listeners: [{ name: 'SASL_PLAINTEXT', securityProtocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: 0 }],
    http: { host: '127.0.0.1', port: 0 },
    firstUser: { name: 'admin', password: 'first' },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
      'connection.failed.authentication.delay.ms': '1',
      'chronik.users.max': '2',
    },
  })
  api = as('admin', 'first')
})
after(() => node.stop())

const userNames = async (): Promise<string[]> => (await api.call('users')).users.map(({ name }) => name)

/** How many audit records of completed changes name the administrator, the action and `text`. */
const audited = (action: string, text: string): number =>
  logged.filter((line) => ['User:admin', 'done', action, text].every((part) => line.includes(part))).length

test('a user is created, given another password and deleted', async () => {
  const params = { name: 'alice' }
  const body = { name: 'alice', password: 'secret-one' }
  await api.call('createUser', { body })
  assert.equal((await as('alice', 'secret-one').call('session')).principal, 'User:alice')
  const again = await api.refused('createUser', { body: { ...body, password: 'secret-other' } })
  assert.equal(again.status, 409)
  const third = await api.refused('createUser', { body: { ...body, name: 'bob' } })
  assert.match(third.message, /chronik\.users\.max/)
  await api.call('changePassword', { params, body: { password: 'secret-two' } })
  assert.equal((await as('alice', 'secret-one').refused('session')).status, 401)
  await as('alice', 'secret-two').call('session')
  await api.call('deleteUser', { params })
  assert.equal((await api.refused('deleteUser', { params })).status, 404)
  assert.equal((await api.refused('changePassword', { params, body: { password: 'x' } })).status, 404)
  for (const wrong of [{ name: '*' }, { name: '' }, { password: '' }, { password: '\ud800' }]) {
    assert.equal((await api.refused('createUser', { body: { ...body, ...wrong } })).status, 400)
  }
  assert.deepEqual(await userNames(), ['admin'])
  assert.deepEqual([audited('user.upsert', 'alice'), audited('user.delete', 'alice')], [2, 1])
  assert.doesNotMatch(logged.join(''), /secret-/)
})

test('every user that is listed can be named in a request', async () => {
  for (const name of ['.', '..', '-', 'a/b%2F?#', 'a \u001b\nb']) {
    await api.call('createUser', { body: { name, password: 'p' } })
    assert.deepEqual(await userNames(), [name, 'admin'].toSorted())
    await api.call('changePassword', { params: { name }, body: { password: 'q' } })
    await api.call('deleteUser', { params: { name: '-' }, query: { name } })
  }
  assert.deepEqual(await userNames(), ['admin'])
})

const ON_CLUSTER = {
  principal: 'User:carol',
  host: '*',
  permission: 'allow',
  resource: 'cluster',
  name: 'kafka-cluster',
  prefix: false,
} as const

test('an ACL is stored as given, and only the one that is named is deleted', async () => {
  const every = { ...ON_CLUSTER, resource: 'topic', name: '*', operation: 'all' }
  const one = { ...every, name: 'orders', operation: 'read' }
  const prefixed = { ...one, prefix: true }
  const denied = { ...one, permission: 'deny', host: '0:0:0:0:0:0:0:1' }
  for (const acl of [every, one, prefixed]) await api.call('createAcl', { body: { acl } })
  const stored = await api.call('createAcl', { body: { acl: { ...denied, host: '::1' } } })
  assert.deepEqual(stored, { acl: denied })
  const left = new Set<object>([every, one, prefixed, denied])
  for (const acl of left) {
    assert.deepEqual(new Set((await api.call('acls')).acls), left)
    await api.call('deleteAcl', { body: { acl } })
    left.delete(acl)
  }
  assert.equal((await api.refused('deleteAcl', { body: { acl: one } })).status, 404)
  for (const wrong of [
    { principal: 'carol' },
    { principal: 'user:carol' },
    { host: '10.0.0.0/33' },
    { host: 'localhost' },
    { host: '2001:0db8::1' },
    { name: 'orders*' },
    { name: '' },
    { resource: 'cluster' },
    { operation: 'any' },
  ]) {
    const refused = await api.refused('createAcl', { body: { acl: { ...one, ...wrong } } })
    assert.equal(refused.status, 400)
  }
  assert.deepEqual((await api.call('acls')).acls, [])
  assert.deepEqual([audited('acl.create', 'carol'), audited('acl.delete', 'carol')], [4, 4])
  assert.match(
    logged.findLast((line) => line.includes('acl.create'))!,
    /was rejected.*failed/,
  )
})

test('quotas are set and removed by entity, all or none', async () => {
  const entity = { user: 'dave', clientId: null }
  const change = (values: object, of: object = entity) => ({ body: { entity: of, values } })
  await api.call('changeQuotas', change({ producer_byte_rate: 1000, request_percentage: 12.5 }))
  await api.call('changeQuotas', change({ producer_byte_rate: null, consumer_byte_rate: 7 }))
  for (const wrong of [
    change({ consumer_byte_rate: 8, connection_creation_rate: 1 }),
    change({ consumer_byte_rate: 0 }),
    change({}),
    change({ consumer_byte_rate: 1 }, {}),
    change({ connection_creation_rate: 1 }, { ip: 'nowhere' }),
  ]) {
    assert.equal((await api.refused('changeQuotas', wrong)).status, 400)
  }
  const values = { request_percentage: 12.5, consumer_byte_rate: 7 }
  assert.deepEqual((await api.call('quotas')).quotas, [{ entity, values }])
  await api.call('changeQuotas', change({ request_percentage: null, consumer_byte_rate: null }))
  assert.deepEqual((await api.call('quotas')).quotas, [])
  assert.equal(audited('quota.alter', 'dave'), 3)
})

test('a name that no client would have is refused, unless its quota exists', async (t) => {
  const quota = (rate: number | null) => ({
    body: { entity: { user: 'User:erin' }, values: { producer_byte_rate: rate } },
  })
  const acl = {
    principal: 'User:erin',
    host: '*',
    permission: 'allow',
    operation: 'read',
    resource: 'group',
    name: 'g',
    prefix: false,
  }
  for (const [operation, input] of [
    ['changeQuotas', quota(1)],
    ['createUser', { body: { name: 'erin ', password: 'e' } }],
    ['createAcl', { body: { acl: { ...acl, principal: 'User:User:erin' } } }],
    ['createAcl', { body: { acl: { ...acl, principal: 'User: erin' } } }],
    ['createAcl', { body: { acl: { ...acl, name: 'g ' } } }],
  ] as const) {
    assert.equal((await api.refused(operation, input)).status, 400, JSON.stringify(input))
  }
  const login = { mechanism: 'SCRAM-SHA-256', user: 'admin', password: 'first' } as const
  const [host = '', port] = node.bootstrap.split(':')
  const client = new Cluster(nodeEnv(), { bootstrap: [{ host, port: Number(port) }], login })
  t.after(() => client.close())
  await alterQuotas(client, { user: 'User:erin' }, { producer_byte_rate: 1 })
  for (const rate of [2, null]) await api.call('changeQuotas', quota(rate))
  assert.deepEqual((await api.call('quotas')).quotas, [])
})

test('each route needs the ACL that its Kafka API needs', async () => {
  await api.call('createUser', { body: { name: 'carol', password: 'c' } })
  const carol = as('carol', 'c')
  const reads = ['users', 'acls'] as const
  const changes = ['createUser', 'changePassword', 'deleteUser', 'createAcl', 'deleteAcl'] as const
  const all: readonly OperationName[] = [...reads, ...changes, 'quotas', 'changeQuotas']
  const allowedBy = {
    describe: reads,
    alter: [...reads, ...changes],
    describeConfigs: ['quotas'],
    alterConfigs: ['quotas', 'changeQuotas'],
  }
  for (const [operation, allowed] of Object.entries(allowedBy)) {
    const body = { acl: { ...ON_CLUSTER, operation } }
    await api.call('createAcl', { body })
    const passed: OperationName[] = []
    for (const name of all) {
      // An unknown parameter makes the request fail after authorization, so the test checks the ACL without changing anything.
      const { status } = await carol.refused(name, {
        params: { name: 'x' },
        query: { x: 1 },
        ...('body' in operations[name] ? { body: {} } : {}),
      })
      if (status !== 403) passed.push(name)
    }
    assert.deepEqual(passed, allowed, operation)
    await api.call('deleteAcl', { body })
  }
})
