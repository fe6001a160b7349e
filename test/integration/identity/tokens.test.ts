// OAuth tokens and their groups on the Kafka listener, the HTTP API, the schema registry and the Iceberg catalog.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { after, before, test } from 'node:test'
import { API_PATH } from '#node/admin/api-path.ts'
import { operations } from '#node/admin/api/operations.ts'
import { addAcls, findAcls } from '#clients/client/admin/acls.ts'
import { callController } from '#clients/client/admin/topics.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { REGISTRY_ROUTES } from '#kafka/schema-registry/rest/routes.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { newSigningKey } from './provider.ts'
import { bearer, type SsoCluster, startSsoCluster } from './sso-cluster.ts'

let sso: SsoCluster
let origin: string
before(async () => {
  sso = await startSsoCluster({ isOpen: true, consoleOrigin: 'http://localhost' })
  origin = `http://127.0.0.1:${sso.nodes[0]!.http!.port}`
})
after(() => sso.stop())

async function statusOf(url: string, token: string, method = 'GET'): Promise<number> {
  const response = await fetch(new URL(url, origin), {
    method,
    headers: { ...bearer(token), 'content-type': 'application/json' },
  })
  await response.body?.cancel()
  return response.status
}

test('every route refuses a bad token, also where anonymous callers may do everything', async (t) => {
  const { token } = sso.provider
  const [header, claims] = (await token('root')).split('.')
  const bad = {
    expired: await token('root', { exp: 1_000 }),
    unsigned: `${Buffer.from('{"alg":"none"}').toString('base64url')}.${claims}.`,
    'an ID token': await token('root', { aud: 'console' }),
    'another issuer': await token('root', { iss: 'https://other.invalid' }),
    'too many groups': await token('excess'),
    malformed: `${header} ${claims}`,
  }
  const { endpoints } = (await (await fetch(`${origin}/iceberg/v1/config`)).json()) as { endpoints: string[] }
  const { port } = sso.nodes[0]!.registryAddress!
  const registryBases = ['/schema-registry', `http://127.0.0.1:${port}`]
  const routes = [
    ...Object.values(operations).map(({ method, path }) => `${method} ${API_PATH}${path}`),
    ...registryBases.flatMap((base) => Object.keys(REGISTRY_ROUTES).map((route) => route.replace(' ', ` ${base}`))),
    ...endpoints.map((route) => route.replace('/v1/{prefix}', '/iceberg/v1')),
    'GET /iceberg/v1/config',
    'POST /iceberg/v1/namespaces',
    'GET /metrics',
  ]
  for (const route of routes) {
    const [method, url] = route.replaceAll(/\{\w+\}/g, '1').split(' ')
    for (const [kind, one] of Object.entries(bad))
      assert.equal(await statusOf(url!, one, method), 401, `${route}: ${kind}`)
  }
  t.diagnostic(`${routes.length} routes`)
  for (const url of [
    `${API_PATH}/cluster`,
    ...registryBases.map((base) => `${base}/subjects`),
    '/iceberg/v1/config',
    '/metrics',
  ]) {
    assert.equal(await statusOf(url, await token('root')), 200, url)
    assert.equal(await statusOf(url, ''), 401, url)
  }
  assert.equal(await statusOf('/iceberg/v1/config', 'anonymous'), 200, "the catalog's own token comes first")
})

test('the prefix keeps the provider from naming a superuser', async () => {
  const api = await sso.api('admin')
  const { principal, by, groups } = await api.call('session')
  assert.deepEqual([principal, by, groups], ['User:sso:admin', 'oauth', undefined])
  assert.equal((await api.refused('createTopic', { body: { name: 'mine' } })).status, 403)
})

test("a group's Deny wins over Kafka and HTTP, and the audit log names the deciding group", async () => {
  const resources = [
    { resourceType: AclResource.topic, resourceName: '*' },
    { resourceType: AclResource.cluster, resourceName: CLUSTER_RESOURCE_NAME },
  ]
  const rules = {
    'Group:sso:staff': Permission.allow,
    'User:sso:bob': Permission.allow,
    'Group:sso:contractors': Permission.deny,
  }
  const common = { host: '*', patternType: PatternType.literal, operation: ACL_OPERATION_ALL }
  const acls = Object.entries(rules).flatMap(([principal, permission]) =>
    resources.map((one) => ({ ...common, ...one, principal, permission })),
  )
  const lastGroupOf = (action: string) =>
    sso.audited.findLast((fields) => fields['action'] === action)?.['decidingGroup']
  await sso.kafka('root', (client) => addAcls(client, acls))
  assert.equal(lastGroupOf('acl.create'), 'Group:sso:admins')
  await (await sso.api('alice')).call('createTopic', { body: { name: 'pay' } })
  assert.equal(lastGroupOf('topic.create'), 'Group:sso:staff')

  await sso.kafka('alice', (client) => findAcls(client, MATCH_ALL_ACL_FILTER))
  await assert.rejects(
    sso.kafka('bob', (client) => findAcls(client, MATCH_ALL_ACL_FILTER)),
    { error: 'CLUSTER_AUTHORIZATION_FAILED' },
  )
  assert.equal(lastGroupOf('authorize'), 'Group:sso:contractors')
  const ifAllowed = {
    [`${API_PATH}/topics/pay`]: 200,
    '/schema-registry/subjects/pay-value/versions': 404,
    '/metrics': 200,
  }
  for (const [url, status] of Object.entries(ifAllowed)) {
    assert.equal(await statusOf(url, await sso.provider.token('alice')), status, url)
    assert.equal(await statusOf(url, await sso.provider.token('bob')), 403, url)
  }
})

test("a login with groups can't create a delegation token", async () => {
  const create = (user: string) =>
    sso.kafka(user, (client) =>
      callController(client, false, async (connection) => {
        const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 }
        return (await connection.request(APIS.CreateDelegationToken, () => request)).errorCode
      }),
    )
  assert.deepEqual(
    [await create('bob'), await create('carol')],
    [ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, ErrorCode.NONE],
  )
})

test("a login with groups can't renew a delegation token", async () => {
  const request = { hmac: new Uint8Array(64), renewPeriodMs: -1 }
  const { errorCode } = await sso.kafka('bob', (client) =>
    callController(client, false, (to) => to.request(APIS.RenewDelegationToken, () => request)),
  )
  assert.equal(errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
})

test("a proxy on the node's machine does not make its visitors local anonymous callers", async (t) => {
  const proxied = await startSsoCluster({ isOpen: true })
  t.after(() => proxied.stop())
  const url = `http://127.0.0.1:${proxied.nodes[0]!.http!.port}${API_PATH}/topics`
  const statusAt = async (host: string) => {
    const [response] = (await once(get(url, { headers: { host } }), 'response')) as [IncomingMessage]
    return response.resume().statusCode
  }
  assert.deepEqual([await statusAt('localhost'), await statusAt('CONSOLE.invalid:443')], [401, 401])
})

test('a streamed response ends when its token expires', async (t) => {
  const token = await sso.provider.token('root')
  const response = await fetch(`${origin}${API_PATH}/stream`, { headers: bearer(token) })
  assert.equal(response.status, 200)
  sso.time.aheadMs = 1_000_000
  t.after(() => (sso.time.aheadMs = 0))
  await response.text()
  assert.equal(await statusOf(`${API_PATH}/cluster`, token), 401)
})

test("while the provider is down, its known keys work, and a token that can't be verified gets 503", async () => {
  const { token, state } = sso.provider
  state.isDown = true
  assert.equal(await statusOf(`${API_PATH}/cluster`, await token('root')), 200)
  assert.equal(await statusOf(`${API_PATH}/cluster`, await token('root', {}, newSigningKey())), 503)
})
