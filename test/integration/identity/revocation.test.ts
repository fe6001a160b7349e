// A revocation and a group's Deny on the HTTP ports of two nodes. `security/revocation.test.ts` covers the Kafka listeners.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { aclPrincipalWarnings } from '#clients/client/admin/user-groups.ts'
import { findAcls } from '#clients/client/admin/acls.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { bearer, type SsoCluster, startSsoCluster } from './sso-cluster.ts'

let sso: SsoCluster
let admin: ApiCaller

const basic = (user: string, password: string) => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
})

before(async () => {
  sso = await startSsoCluster({ size: 2 })
  admin = new ApiCaller(sso.nodes[0]!.http, basic('admin', 'first'))
})
after(() => sso.stop())

const urlOf = ({ host, port }: { readonly host: string; readonly port: number }, path: string): string =>
  `http://${host}:${port}${path}`

/** The statuses of the API, both ports of the registry and the catalog, on all nodes. */
async function statuses(headers: Record<string, string>): Promise<number[]> {
  const urls = sso.nodes.flatMap(({ http, registryAddress }) => [
    ...['/api/v1/topics', '/schema-registry/subjects', '/iceberg/v1/config'].map((path) => urlOf(http!, path)),
    urlOf(registryAddress!, '/subjects'),
  ])
  const all = urls.map(async (url) => {
    const response = await fetch(url, { headers })
    await response.arrayBuffer()
    return response.status
  })
  return [...new Set(await Promise.all(all))]
}

const ACL = { host: '*', operation: 'read', resource: 'topic', name: '*', prefix: false } as const

test("a group's Deny for a subject applies to a token without groups, also at the registry's leader", async () => {
  const register = await fetch(urlOf(sso.nodes[0]!.http!, '/schema-registry/subjects/pay/versions'), {
    method: 'POST',
    headers: { ...basic('admin', 'first'), 'content-type': 'application/json' },
    body: JSON.stringify({ schema: '"int"' }),
  })
  assert.equal(register.status, 200, await register.text())
  const everybody = { ...ACL, principal: 'User:*', permission: 'allow', operation: 'all' }
  const denied = { ...everybody, principal: 'Group:sso:contractors', permission: 'deny', name: '/subjects/pay' }
  for (const acl of [everybody, denied]) await admin.call('createAcl', { body: { acl } })
  const outcomes = async (user: string): Promise<number[]> => {
    const headers = { ...bearer(await sso.provider.token(user)), 'content-type': 'application/json' }
    const request = { method: 'POST', headers, body: JSON.stringify({ schema: '"long"' }) }
    return Promise.all(
      sso.nodes.map(
        async (node) => (await fetch(urlOf(node.registryAddress!, '/subjects/pay/versions'), request)).status,
      ),
    )
  }
  assert.deepEqual(
    [await outcomes('carol'), await outcomes('alice')],
    [
      [403, 403],
      [200, 200],
    ],
  )
})

test('a 403 for a token without groups names the ACL and the setting, and not the group', async () => {
  const acl = { ...ACL, principal: 'Group:sso:contractors', permission: 'deny', operation: 'all', name: 'pay' }
  await admin.call('createAcl', { body: { acl } })
  const headers = bearer(await sso.provider.token('carol'))
  const text = await (await fetch(urlOf(sso.nodes[0]!.http!, '/api/v1/topics/pay'), { headers })).text()
  assert.match(text, /TOPIC_AUTHORIZATION_FAILED.*chronik\.oauth\.groups\.omitted\.when\.empty/)
  assert.match(text, /Group:\(hidden\) deny all topic pay/)
  assert.doesNotMatch(text, /contractors/)
})

test('an ACL for a name without the prefix gets a warning, and a Deny needs force', async () => {
  const create = (principal: string) =>
    admin.call('createAcl', { body: { acl: { ...ACL, principal, permission: 'allow' } } })
  assert.match((await create('User:alice')).warnings![0]!, /did you mean sso:alice/)
  assert.deepEqual(
    [(await create('User:sso:alice')).warnings, (await create('User:admin')).warnings],
    [undefined, undefined],
  )
  const warnings = await sso.kafka('root', async (client) =>
    aclPrincipalWarnings(client, await findAcls(client, MATCH_ALL_ACL_FILTER)),
  )
  assert.deepEqual(
    warnings.map((line) => line.split(' ')[0]),
    ['User:alice'],
  )
  const acl = { ...ACL, principal: 'User:alice', permission: 'deny' }
  assert.match((await admin.refused('createAcl', { body: { acl } })).message, /did you mean sso:alice.*set force/)
  await admin.call('createAcl', { body: { acl, force: true } })
})

test('a revocation that would miss its user or lock its caller out is refused', async () => {
  for (const user of ['User:sso:root', 'Group:sso:admins', '*', 'admin']) {
    assert.equal((await admin.refused('revokeUser', { body: { user } })).status, 400, user)
  }
  const unknown = await admin.refused('revokeUser', { body: { user: 'root' } })
  assert.match(`${unknown.status} ${unknown.message}`, /^404 nobody was revoked.*did you mean sso:root/)
  assert.deepEqual((await admin.call('revocations')).revocations, [])
  assert.equal((await admin.call('revokeUser', { body: { user: 'root', allowUnknown: true } })).isUnknown, true)
  await admin.call('reinstateUser', { body: { user: 'root' } })
  assert.equal((await admin.refused('reinstateUser', { body: { user: 'root' } })).status, 404)
})

test("a revoked user's password and catalog token are refused", async () => {
  await admin.call('createUser', { body: { name: 'pat', password: 'secret' } })
  const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: 'pat', client_secret: 'secret' })
  const granted = await fetch(urlOf(sso.nodes[0]!.http!, '/iceberg/v1/oauth/tokens'), { method: 'POST', body })
  const headers = bearer(((await granted.json()) as { access_token: string }).access_token)
  const catalog = async () => (await fetch(urlOf(sso.nodes[0]!.http!, '/iceberg/v1/config'), { headers })).status
  assert.equal(await catalog(), 200)
  assert.partialDeepStrictEqual(await admin.call('revokeUser', { body: { user: 'pat' } }), {
    hadPassword: true,
    warnings: [],
  })
  assert.deepEqual([await catalog(), await statuses(basic('pat', 'secret'))], [401, [401]])
})

test('a user whose name has a colon gets a catalog token with a form', async () => {
  await admin.call('createUser', { body: { name: 'sso:carl', password: 'secret' } })
  const statusWith = async (client_secret: string): Promise<number> => {
    const body = new URLSearchParams({ grant_type: 'client_credentials', client_id: 'sso:carl', client_secret })
    return (await fetch(urlOf(sso.nodes[0]!.http!, '/iceberg/v1/oauth/tokens'), { method: 'POST', body })).status
  }
  assert.deepEqual([await statusWith('secret'), await statusWith('wrong')], [200, 401])
})

test("a revoked superuser's token, stream and long polls end on every node and port", async () => {
  const headers = bearer(await sso.provider.token('root'))
  await admin.call('createTopic', { body: { name: 'jobs' } })
  assert.deepEqual(await statuses(headers), [200])
  const other = sso.nodes[1]!.http!
  const stream = await fetch(urlOf(other, '/api/v1/stream'), { headers })
  assert.equal(stream.status, 200)
  const receive = (waitMs: number) => ({ params: { id: 'workers' }, body: { topic: 'jobs', waitMs } })
  const root = new ApiCaller(other, headers)
  await root.call('receive', receive(0))
  const polls = [root.refused('receive', receive(20_000)), root.refused('receive', receive(20_000))]

  const { warnings, isUnknown } = await admin.call('revokeUser', { body: { user: 'sso:root' } })
  assert.match(warnings.join(), /^sso:root is a superuser through Group:sso:admins.*disable the account/)
  assert.equal(isUnknown, false)
  assert.deepEqual(await statuses(headers), [401])
  assert.deepEqual(
    (await Promise.all(polls)).map(({ status }) => status),
    [401, 401],
  )
  await stream.text()
  await sso.restart(1)
  assert.deepEqual(await statuses(headers), [401])
  assert.partialDeepStrictEqual(sso.audited, [
    { action: 'user.revoke', outcome: 'done', user: 'sso:root', by: 'User:admin' },
  ])
  assert.partialDeepStrictEqual((await admin.call('revocations')).revocations, [
    { user: 'pat' },
    { user: 'sso:root', by: 'User:admin' },
  ])
})

test("an HTTP request that is in progress changes nothing after its caller's revocation", async () => {
  const acl = { ...ACL, principal: 'User:eve', permission: 'allow', operation: 'all' }
  await admin.call('createAcl', { body: { acl: { ...acl, resource: 'cluster', name: 'kafka-cluster' } } })
  await admin.call('createUser', { body: { name: 'eve', password: 'secret' } })
  const busy = Promise.withResolvers<void>()
  let changes = 0
  const keepAdding = async ({ http }: SsoCluster['nodes'][number]): Promise<void> => {
    const headers = { ...basic('eve', 'secret'), 'content-type': 'application/json' }
    for (let i = 0; i < 200; i++) {
      const body = JSON.stringify({ name: `eve-${changes++}`, password: 'secret' })
      const response = await fetch(urlOf(http!, '/api/v1/users'), { method: 'POST', headers, body })
      await response.arrayBuffer()
      if (changes > 24) busy.resolve()
      if (!response.ok && changes > 24) return
    }
  }
  const programs = [...sso.nodes, ...sso.nodes, ...sso.nodes, ...sso.nodes].map(keepAdding)
  await busy.promise
  await admin.call('revokeUser', { body: { user: 'eve' } })
  const atRevocation = await admin.call('users', {})
  await Promise.all(programs)
  assert.ok(atRevocation.users.some(({ name }) => name.startsWith('eve-')))
  assert.deepEqual(await admin.call('users', {}), atRevocation)
})
