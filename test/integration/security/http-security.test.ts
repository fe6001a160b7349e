// Tests the HTTP API of a node with TLS and authentication, which uses the same users and ACLs as the Kafka protocol.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, before, test } from 'node:test'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { addAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { callHttp, type HttpAnswer, type HttpCall } from '#foundation/env/node/http/http-client.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { Chronik } from '#node/server/chronik.ts'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'

const authority = new TestAuthority('authority')
const tls = { authorities: authority.certificate }
const basic = (user: string, password: string) => ({
  authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`,
})
const admin = basic('admin', 'first')
const alice = basic('alice', 'a')
const rule = { principal: 'User:alice', host: '*', permission: Permission.allow, patternType: PatternType.literal }
const READS_MINE: AclBinding = {
  ...rule,
  resourceType: AclResource.topic,
  resourceName: 'mine',
  operation: AclOperation.read,
}
const SEES_CLUSTER: AclBinding = {
  ...rule,
  resourceType: AclResource.cluster,
  resourceName: CLUSTER_RESOURCE_NAME,
  operation: AclOperation.describe,
}
const logged: string[] = []
let directory: string
let node: Chronik

before(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'chronik-http-'))
  const { certificates, key } = authority.identity('node', ['kafka.example'])
  const [store, trust] = ['node.pem', 'authority.pem'].map((name) => path.join(directory, name))
  await writeFile(store!, Buffer.concat([certificates, key]))
  await writeFile(trust!, authority.certificate)
  node = await Chronik.start({
    env: { ...nodeEnv(), log: createLogger({ write: (line) => void logged.push(line) }) },
    listeners: [{ name: 'SASL_SSL', securityProtocol: 'SASL_SSL', host: '127.0.0.1', port: 0 }],
    http: { host: '127.0.0.1', port: 0 },
    httpEncryption: 'required',
    firstUser: { name: 'admin', password: 'first' },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:CN=operator',
      'ssl.keystore.location': store!,
      'ssl.truststore.location': trust!,
      'listener.name.http.ssl.client.auth': 'requested',
      'connection.failed.authentication.delay.ms': '1',
    },
  })
  await asAdmin(async (cluster) => {
    await setPassword(cluster, 'alice', 'a')
    await addAcls(cluster, [READS_MINE, SEES_CLUSTER])
  })
})
after(async () => {
  await node.stop()
  await rm(directory, { recursive: true })
})

async function asAdmin(act: (cluster: Cluster) => Promise<void>): Promise<void> {
  const env = { clock: new NodeClock(), random: new NodeRandom(), timers: new NodeTimers() }
  const [listener] = node.listeners
  const cluster = new Cluster(
    { ...env, network: new NodeNetwork() },
    {
      bootstrap: [{ host: '127.0.0.1', port: listener!.advertisedPort }],
      login: { mechanism: 'SCRAM-SHA-512', user: 'admin', password: 'first' },
      tls,
    },
  )
  await act(cluster).finally(() => cluster.close())
}

const ask = (url: string, headers = {}, more: Partial<HttpCall> = {}): Promise<HttpAnswer> =>
  callHttp(node.http!, { method: 'GET', path: url, headers, tls, timeoutMs: HANG_MS, ...more })
const as = (headers: Record<string, string>) => new ApiCaller(node.http, headers, tls)

test('an unauthenticated caller is told how to authenticate, and can still check health', async () => {
  const refused = await as({}).refused('topics')
  assert.deepEqual([refused.status, refused.code], [401, 'UNAUTHORIZED'])
  assert.match(refused.message, /Authorization: Basic/)
  assert.deepEqual(await as({}).call('session'), { principal: null, by: 'nothing', ways: ['password'] })
  assert.equal((await ask('/readyz')).status, 200)
  assert.equal((await ask('/metrics')).status, 401)
  // Plain HTTP serves only health checks.
  assert.equal((await ask('/readyz', {}, { tls: undefined })).status, 200)
  assert.equal((await ask('/api/v1/topics', admin, { tls: undefined })).status, 403)
  assert.equal((await ask('/', {}, { tls: undefined })).status, 307)
  assert.equal((await ask('/', { 'x-forwarded-proto': 'https' }, { tls: undefined })).status, 403)
})

test('a user sees and does what the ACLs allow, and the log records changes and denials', async () => {
  for (const name of ['mine', 'theirs']) await as(admin).call('createTopic', { body: { name } })
  await as(admin).call('produce', { params: { name: 'mine' }, body: { value: 'v' } })
  const { topics } = await as(alice).call('topics')
  assert.deepEqual(
    topics.map(({ name }) => name),
    ['mine'],
  )
  assert.equal((await as(alice).call('records', { params: { name: 'mine' } })).records.length, 1)
  for (const name of ['mine', 'theirs']) {
    const refused = await as(alice).refused('deleteTopic', { params: { name } })
    assert.deepEqual([refused.status, refused.code], [403, 'TOPIC_AUTHORIZATION_FAILED'])
  }
  assert.equal((await ask('/metrics', alice)).status, 200)
  const lines = (text: string) => logged.filter((line) => line.includes(text))
  assert.equal(lines('changed over HTTP').length, 2)
  assert.match(lines('changed over HTTP')[0]!, /name=mine .*by=User:admin/)
  assert.match(lines('authorization denied')[0]!, /principal=User:alice .*operation=delete/)
  await as(admin).call('drain', { body: { node: 1, undo: true } })
  assert.match(lines('changed over HTTP').at(-1)!, / target=1 .*by=User:admin/)
})

test("a certificate identifies the caller, and a superuser's certificate allows everything", async () => {
  const identity = authority.identity('operator')
  const operator = new ApiCaller(node.http, {}, { ...tls, identity })
  const { principal, by } = await operator.call('session')
  assert.deepEqual([principal, by], ['User:CN=operator', 'certificate'])
  await operator.call('createTopic', { body: { name: 'new' } })
})

test('a stream ends when its reader loses the permission or gets a new password', async () => {
  const ends = async (change: (cluster: Cluster) => Promise<void>): Promise<void> => {
    const at = { host: '127.0.0.1', port: node.http!.port, path: '/api/v1/stream' }
    const sent = get({ ...at, headers: alice, ca: Buffer.from(authority.certificate) })
    const [answer] = (await once(sent, 'response')) as [IncomingMessage]
    await once(answer, 'data')
    await asAdmin(change)
    let further = 0
    answer.on('data', () => {
      if (++further > 2) answer.destroy(new Error('it goes on'))
    })
    await once(answer, 'end')
  }
  await ends((cluster) => removeAcls(cluster, [SEES_CLUSTER]))
  await asAdmin((cluster) => addAcls(cluster, [SEES_CLUSTER]))
  await ends((cluster) => setPassword(cluster, 'alice', 'another'))
  assert.equal((await as(alice).refused('topics')).status, 401)
})

test('the node accepts the host names in its certificate, and no others', async () => {
  const statusAt = async (host: string): Promise<number | undefined> => {
    const trust = { ca: Buffer.from(authority.certificate), servername: 'localhost' }
    const request = get({ ...node.http, ...trust, path: '/api/v1/topics', headers: { ...admin, host } })
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    request.destroy()
    return response.statusCode
  }
  assert.deepEqual([await statusAt('kafka.example'), await statusAt('other.example')], [200, 403])
})

test('the creation of the first user is audited', () => {
  const lines = logged.filter((line) => line.includes('by=Config:first.user.file'))
  assert.equal(lines.length, 1)
  assert.match(lines[0]!, /users=admin .*action=user.upsert .*via=node/)
})

test('a failed authentication is audited, with the name only of a user that exists', async () => {
  for (const user of ['admin', 'sesame']) await as(basic(user, 'sesame')).refused('topics')
  const lines = logged.filter((line) => line.includes('action=login'))
  assert.match(lines.join(), /via=http .*user=admin/)
  assert.doesNotMatch(lines.join(), /sesame/)
})

test("ACLs for subnets apply to an HTTP caller's address, and keep their spelling", async () => {
  const status = async () => (await ask('/api/v1/cluster', alice)).status
  const api = as(admin)
  const deny = { principal: 'User:alice', permission: 'deny', operation: 'describe', resource: 'cluster' } as const
  const at = (host: string) => ({ body: { acl: { ...deny, host, name: CLUSTER_RESOURCE_NAME, prefix: false } } })
  await asAdmin(async (cluster) => {
    await setPassword(cluster, 'alice', 'a')
    await removeAcls(cluster, [SEES_CLUSTER])
    assert.equal(await status(), 403)
    await addAcls(cluster, [{ ...SEES_CLUSTER, host: '127.0.0.0/8' }])
  })
  for (const host of ['128.0.0.0/1', '::/0']) await api.call('createAcl', at(host))
  assert.equal(await status(), 200)
  await api.call('createAcl', at('127.0.0.0/30'))
  assert.equal(await status(), 403)
  assert.ok((await api.call('acls')).acls.some(({ host }) => host === '::/0'))
  for (const host of ['127.0.0.0/30', '::/0']) await api.call('deleteAcl', at(host))
  assert.equal(await status(), 200)
})
