// Tests webhook secrets on a real node: what they permit, how they end, and that nothing reveals them.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { increasePartitionCount } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import { createCommandRunner } from '#commands/cli/testing/run-command.ts'
import { AdminClient } from '#commands/cli-common/connect/admin-client.ts'
import { realAdminCliContext } from '#commands/cli/real-admin-context.ts'
import { ClusterPlan } from '#commands/cluster-file/plan.ts'
import { warnOfDeletedRecords } from '#commands/cluster-file/retention.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { GITHUB_BODY_BYTES_MAX, WEBHOOK_SCHEMES, type WebhookScheme } from '#foundation/security/webhooks/webhook.ts'
import {
  SIGNATURE_REQUIRED_CONFIG,
  WEBHOOK_PARAMETERS_CONFIG,
  WEBHOOK_PARAMETERS_LENGTH_MAX,
} from '#foundation/base/config/topic/webhook-configs.ts'
import { API_PATH } from '#node/admin/api-path.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { type EventPost, signatureHeaders } from '#node/admin/testing/post-events.ts'
import { type EventsNode, startEventsNode } from './events-node.ts'

const [FIRST, SECOND, THIRD] = ['first', 'second', 'third'].map((word) => `whsec_${word.padEnd(32, 'Z')}`) as [
  string,
  string,
  string,
]
const BODY = '{"id":"evt_1"}'
const [DENY, ALLOW] = [2, 3] as const
let node: EventsNode

before(async () => void (node = await startEventsNode()))
after(() => node.stop())

async function createWithSecret(topic: string, scheme: WebhookScheme = 'github'): Promise<void> {
  await node.create(topic)
  await node.api.call('setWebhook', { body: { topic, scheme, secret: FIRST } })
}

function deliver(
  topic: string,
  secret: string,
  how: Partial<EventPost> & { scheme?: WebhookScheme; ageMs?: number } = {},
) {
  const { scheme = 'github', ageMs = 0, body = BODY } = how
  const signature = signatureHeaders(scheme, secret, body, { atMs: node.clock.nowMs() - ageMs })
  return node.post({ ...how, topic, body, headers: { ...signature, ...how.headers } })
}

const statusesOf = (topic: string, secrets: readonly string[]): Promise<number[]> =>
  Promise.all(secrets.map(async (secret) => (await deliver(topic, secret)).status))

const addAcl = (principal: string, permission: 2 | 3, operation: AclOperation, resourceName: string) =>
  addAcls(node.client, [
    { resourceType: AclResource.topic, resourceName, patternType: 3, principal, host: '*', operation, permission },
  ])

test('each scheme stores a signed body with its delivery id, under any host name', async () => {
  const expected = {
    github: { 'x-github-event': 'push', 'webhook-id': 'delivery-1' },
    stripe: { 'webhook-id': 'evt_1' },
    standard: { 'webhook-id': 'delivery-1' },
  }
  for (const scheme of WEBHOOK_SCHEMES) {
    await createWithSecret(scheme, scheme)
    const headers = { host: 'tunnel.invalid', 'x-github-event': 'push' }
    assert.equal((await deliver(scheme, FIRST, { scheme, headers })).status, 201)
    assert.equal((await deliver(scheme, SECOND, { scheme })).status, 401)
    if (scheme !== 'github') {
      for (const ageMs of [310_000, -400_000]) {
        assert.match((await deliver(scheme, FIRST, { scheme, ageMs })).text, /more than 5 minutes/)
      }
    }
    assert.deepEqual(await node.read(scheme), [{ key: null, value: BODY, headers: expected[scheme] }])
  }
})

test('each line of signed NDJSON has an id of its own, which a retry repeats', async () => {
  await createWithSecret('lines', 'standard')
  const post = {
    scheme: 'standard',
    body: '{}\n{}\n\n{}\n',
    headers: { 'content-type': 'application/x-ndjson' },
  } as const
  for (let attempt = 0; attempt < 2; attempt++) assert.equal((await deliver('lines', FIRST, post)).status, 201)
  const ids = ['delivery-1', 'delivery-1#2', 'delivery-1#4']
  assert.deepEqual(
    (await node.read('lines')).map(({ headers }) => headers['webhook-id']),
    [...ids, ...ids],
  )
})

test('the response does not tell a missing topic or secret from a wrong signature', async () => {
  await createWithSecret('known')
  await node.create('plain')
  const replies = await Promise.all([
    ...['known', 'plain', 'absent'].map((topic) => deliver(topic, SECOND, { query: 'unknown=1' })),
    deliver('known', FIRST, { scheme: 'stripe' }),
    deliver('known', FIRST, { headers: { 'x-hub-signature-256': '' } }),
    // The verifier's stand-in for a missing secret is a key of zeros, which HMAC does not tell from an empty one.
    deliver('plain', ''),
    deliver('known', ''),
  ])
  assert.equal(replies[0].status, 401)
  assert.equal(new Set(replies.map(({ text }) => text)).size, 1)
  const failed = node.log.lines.map(({ fields }) => fields).filter(({ outcome }) => outcome === 'failed')
  assert.equal(failed.find(({ user }) => user === 'Webhook:plain')?.['reason'], 'the topic has no webhook secret')
})

test('an anonymous caller cannot leave the signature out, or sign for another topic', async () => {
  await createWithSecret('guarded')
  await node.create('other')
  assert.match((await node.post({ topic: 'guarded', body: BODY })).text, /sign the request, or authenticate/)
  assert.equal((await node.post({ topic: '-', query: 'name=guarded', body: BODY })).status, 401)
  assert.equal((await deliver('-', FIRST, { query: 'name=other' })).status, 401)
  assert.equal((await deliver('guarded', FIRST, { query: 'name=other' })).status, 400)
  assert.deepEqual([await node.read('guarded'), await node.read('other')], [[], []])
  const signed = new ApiCaller(node.http, signatureHeaders('github', FIRST, '', { atMs: 0 }))
  assert.equal((await signed.call('session')).principal, 'User:ANONYMOUS')
})

test('the signature covers the compressed body, and the quota counts the decompressed one', async () => {
  const topic = 'zipped'
  await createWithSecret(topic)
  const text = 'x'.repeat(100_000)
  const how = { headers: { 'content-encoding': 'gzip' }, body: gzipSync(text) }
  const ofText = signatureHeaders('github', FIRST, text, { atMs: 0 })
  assert.equal((await deliver(topic, FIRST, { ...how, headers: { ...how.headers, ...ofText } })).status, 401)
  assert.equal((await deliver(topic, SECOND, { ...how, body: 'not gzip' })).status, 401)
  await node.limitBytes(`Webhook:${topic}`, 100)
  assert.equal((await deliver(topic, FIRST, how)).status, 201)
  assert.equal((await deliver(topic, FIRST, how)).status, 429)
})

test('the first signed post fixes the key and the headers, so that a replay cannot choose them', async () => {
  const topic = 'pinned'
  await createWithSecret(topic)
  const statusOf = async (query: string, headers = {}) => (await deliver(topic, FIRST, { query, headers })).status
  assert.equal(await statusOf('keyPointer=%2Fid'), 201)
  const cloudEvent = { 'ce-specversion': '1.0', 'ce-id': '1', 'ce-source': 's', 'ce-type': 't', 'ce-partitionkey': 'x' }
  const replays = ['', 'key=x', 'keyPointer=/id&headers=x-role', 'keyPointer=/id&keyOptional=true']
  for (const query of replays) assert.equal(await statusOf(query, { 'x-role': 'admin' }), 400, query)
  assert.equal(await statusOf('keyPointer=/id', cloudEvent), 400)
  assert.equal(await statusOf('keyPointer=/id'), 201)
  const setParameters = (text: string) => ({
    params: { name: topic },
    body: { set: { [WEBHOOK_PARAMETERS_CONFIG]: text } },
  })
  for (const text of ['keypointer=/id', `key=${'k'.repeat(WEBHOOK_PARAMETERS_LENGTH_MAX)}`]) {
    assert.equal((await node.api.refused('changeTopicConfigs', setParameters(text))).status, 400)
  }
  await node.api.call('changeTopicConfigs', setParameters('cloudEvents=true'))
  assert.equal(await statusOf('', cloudEvent), 201)
  assert.deepEqual(
    (await node.read(topic)).map(({ key }) => key),
    ['evt_1', 'evt_1', 'x'],
  )
})

test('parameters that are set with the secret apply to a URL without any, and wrong ones change nothing', async () => {
  const topic = 'chosen'
  await node.create(topic)
  const set = (parameters: string, secret = FIRST) => ({
    body: { topic, scheme: 'github', secret, parameters } as const,
  })
  await node.api.call('setWebhook', set('keyPointer=/id'))
  for (const wrong of [set('keyPointer=id'), set('headers=cookie'), set('keypointer=/id'), set('key=x', 'short')]) {
    assert.equal((await node.api.refused('setWebhook', wrong)).status, 400)
  }
  const statuses = []
  for (const query of ['key=x', '', 'keyPointer=/id']) statuses.push((await deliver(topic, FIRST, { query })).status)
  assert.deepEqual(statuses, [400, 201, 201])
  assert.deepEqual(
    (await node.read(topic)).map(({ key }) => key),
    ['evt_1', 'evt_1'],
  )
})

test('a refused first post fixes the parameters too, so that its replay cannot', async () => {
  await createWithSecret('pinged')
  for (const query of ['keyPointer=/absent', 'key=chosen'])
    assert.equal((await deliver('pinged', FIRST, { query })).status, 400)
})

test('of two first posts with other parameters, only one is stored', async () => {
  await createWithSecret('raced')
  const replies = await Promise.all(['key=a', 'key=b'].map((query) => deliver('raced', FIRST, { query })))
  assert.deepEqual(replies.map(({ status }) => status).toSorted(), [201, 400])
})

test('a topic that has lost its secret, and a copy with its configs, refuse unsigned posts', async () => {
  await createWithSecret('original')
  const { configs } = await node.api.call('topic', { params: { name: 'original' } })
  await node.create('copy', { configs })
  await node.api.call('removeWebhook', { body: { topic: 'original' } })
  for (const topic of ['original', 'copy']) {
    assert.match((await node.post({ topic, body: BODY })).text, /UNAUTHORIZED.*chronik webhook set/)
  }
  await node.api.call('changeTopicConfigs', { params: { name: 'copy' }, body: { unset: [SIGNATURE_REQUIRED_CONFIG] } })
  assert.equal((await node.post({ topic: 'copy', body: BODY })).status, 201)
})

test('a replay cannot have a signed document split into its lines', async () => {
  const topic = 'indented'
  await createWithSecret(topic)
  const headers = { 'content-type': 'application/x-ndjson' }
  const replay = await deliver(topic, FIRST, { headers, body: JSON.stringify({ items: [1, {}] }, null, 2) })
  assert.match(replay.text, /line 1 is not JSON/)
  assert.deepEqual(await node.read(topic), [])
  assert.equal((await deliver(topic, FIRST, { headers, body: `${BODY}\n${BODY}\n` })).stored, 2)
})

test('the API and the command line can deny one sender', async () => {
  const topic = 'denied'
  await createWithSecret(topic)
  const acl = { principal: `Webhook:${topic}`, host: '*', permission: 'deny', operation: 'write', resource: 'topic' }
  await node.api.call('createAcl', { body: { acl: { ...acl, name: topic, prefix: false } } })
  assert.deepEqual(await statusesOf(topic, [FIRST]), [403])
  const run = createCommandRunner(node.bootstrap)
  assert.equal((await run(`acl remove --webhook ${topic} --yes`)).said, 'removed 1 ACL')
  assert.match((await run(`acl add --user Webhook:${topic} --deny write --topic ${topic}`)).said, /give --webhook/)
  assert.deepEqual(await statusesOf(topic, [FIRST]), [201])
  assert.equal((await run(`acl add --webhook ${topic} --deny write --topic ${topic}`)).said, 'added 1 ACL')
  assert.deepEqual(await statusesOf(topic, [FIRST]), [403])
})

test('a challenge is answered and not stored, and only a signed one', async () => {
  const [topic, secret] = ['challenged', 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw']
  await node.create(topic)
  await node.api.call('setWebhook', { body: { topic, scheme: 'standard', secret } })
  const challenge = { 'webhook-challenge': '0njH7N3kV5eXPB+/eh+eoA2Ahvz2JgNp0iC/BLOl6yM=' }
  const headers = { ...challenge, ...signatureHeaders('standard', secret, BODY, { atMs: node.clock.nowMs() }) }
  const url = `http://127.0.0.1:${node.http.port}${API_PATH}/topics/${topic}/events`
  const response = await fetch(url, { method: 'POST', headers, body: BODY })
  // The example of the specification.
  const expected = 'v1,2WoO4Z1kjgoudcvk4PX/8LDD6FNJDEUHMtYqZpNx/FA='
  assert.deepEqual([response.status, response.headers.get('webhook-challenge-response')], [204, expected])
  assert.equal((await node.post({ topic, headers: challenge, body: BODY })).status, 401)
  assert.deepEqual(await node.read(topic), [])
})

test('a topic takes the largest payload of GitHub, and every refused delivery is counted', async () => {
  const counted = async (): Promise<number[]> => {
    const { body } = await callHttp(node.http, { method: 'GET', path: '/metrics', timeoutMs: HANG_MS })
    return ['content', 'signature', 'unverified'].map((reason) =>
      Number(body.split(`refusals_total{reason="${reason}"} `)[1]!.split('\n')[0]),
    )
  }
  await createWithSecret('pushes')
  const [content, signature, unverified] = await counted()
  assert.equal((await deliver('pushes', FIRST, { body: Buffer.alloc(GITHUB_BODY_BYTES_MAX, 'x') })).status, 201)
  assert.equal((await deliver('pushes', FIRST, { query: 'key=other' })).status, 400)
  assert.equal((await deliver('pushes', FIRST, { body: Buffer.alloc(GITHUB_BODY_BYTES_MAX + 1, 'x') })).status, 413)
  assert.equal((await deliver('pushes', SECOND)).status, 401)
  assert.equal((await deliver('no-such-topic', SECOND)).status, 401)
  assert.deepEqual(await counted(), [content! + 1, signature!, unverified! + 2])
  const logged = node.log.lines.find(({ fields }) => fields['topic'] === 'pushes' && 'response' in fields)
  assert.match(String(logged?.fields['response']), /^\{"error":.*\}$/)
})

test('a secret ends with its topic', async () => {
  const topic = 'recreated'
  await createWithSecret(topic)
  assert.deepEqual(await statusesOf(topic, [FIRST]), [201])
  assert.match((await node.api.refused('deleteTopic', { params: { name: topic } })).message, /ends its webhook secret/)
  await node.api.call('deleteTopic', { params: { name: topic }, query: { consent: true } })
  await node.create(topic)
  assert.deepEqual(await statusesOf(topic, [FIRST]), [401])
  await node.api.call('setWebhook', { body: { topic, scheme: 'github', secret: SECOND } })
  assert.deepEqual(await statusesOf(topic, [FIRST, SECOND]), [401, 201])
})

test('setting a secret needs AlterConfigs and Write, and a Deny stops its holder', async () => {
  const topic = 'owned'
  await node.create(topic)
  await setPassword(node.client, 'ann', 'password')
  const login = { authorization: `Basic ${btoa('ann:password')}` }
  const ann = new ApiCaller(node.http, login)
  const body = { topic, scheme: 'github', secret: FIRST }
  assert.match((await ann.refused('setWebhook', { body })).message, /alter-?configs/i)
  assert.equal((await ann.refused('removeWebhook', { body: { topic } })).status, 403)
  await addAcl('User:ann', ALLOW, AclOperation.alterConfigs, topic)
  assert.match((await ann.refused('setWebhook', { body })).message, /write/i)
  assert.match((await ann.refused('rotateWebhook', { body: { topic, secret: SECOND } })).message, /write/i)
  await addAcl('User:ann', ALLOW, AclOperation.write, topic)
  const row = await ann.call('setWebhook', { body })
  assert.deepEqual([row.by, (await ann.call('webhooks')).webhooks], ['User:ann', [row]])
  assert.equal((await node.post({ topic, headers: login, body: BODY })).status, 201)
  assert.equal((await deliver(topic, SECOND, { headers: login })).status, 401)
  const { warnings } = await node.api.call('revokeUser', { body: { user: 'ann' } })
  assert.match(warnings.join(), /has set webhook secrets/)
  assert.deepEqual(await statusesOf(topic, [FIRST]), [201])
  await addAcl('User:*', DENY, AclOperation.write, topic)
  assert.deepEqual(await statusesOf(topic, [FIRST]), [403])
})

test('the commands need no ACL on the cluster, even to choose among several nodes', async () => {
  const topic = 'delegated'
  await node.create(topic)
  await setPassword(node.client, 'bea', 'password')
  for (const operation of [AclOperation.alterConfigs, AclOperation.write])
    await addAcl('User:bea', ALLOW, operation, topic)
  const cli = { ...realAdminCliContext(), environment: {} }
  const headers = { authorization: `Basic ${btoa('bea:password')}` }
  const client = await AdminClient.open(
    { ...cli, callHttp: (address, call) => callHttp(address, { ...call, headers }) },
    { http: `127.0.0.1:${node.http.port},localhost:${node.http.port}` },
  )
  await assert.rejects(client.status(), /describe/i)
  assert.equal((await client.change('webhooks/set', { topic, scheme: 'github', secret: FIRST })).by, 'User:bea')
})

test('the commands set, rotate, list and remove secrets', async () => {
  const topic = 'rotated'
  await node.create(topic)
  const run = (line: string, input?: string) =>
    createCommandRunner(node.bootstrap)(`webhook ${line} --http 127.0.0.1:${node.http.port}`, { input: [input ?? ''] })
  const all = [FIRST, SECOND, THIRD]
  assert.match((await run(`rotate ${topic} --generate`)).said, /has no webhook secret/)
  assert.match((await run(`set ${topic} --scheme github`)).said, /no terminal/)
  assert.match((await run(`set ${topic} --scheme github --secret-file -`, 'short')).said, /16 to 256 characters/)
  assert.equal((await run(`set ${topic} --scheme github --secret-file -`, `${FIRST}\n`)).code, 0)
  // The second is a retry after an unknown outcome.
  for (let i = 0; i < 2; i++) assert.equal((await run(`rotate ${topic} --secret-file - --overlap 10m`, SECOND)).code, 0)
  assert.match((await run(`rotate ${topic} --secret-file -`, THIRD)).said, /two live secrets/)
  assert.deepEqual(await statusesOf(topic, all), [201, 201, 401])
  assert.match((await run('list')).out, /rotated +github .* User:ANONYMOUS +\d/)
  node.advanceClock(600_000)
  assert.deepEqual(await statusesOf(topic, all), [401, 201, 401])
  await run(`rotate ${topic} --secret-file -`, THIRD)
  assert.deepEqual(await statusesOf(topic, all), [401, 201, 201])
  await run(`remove ${topic} --previous`)
  assert.deepEqual(await statusesOf(topic, all), [401, 401, 201])
  const generated = (await run(`set ${topic} --scheme github --generate`)).out.trim()
  assert.deepEqual(await statusesOf(topic, [THIRD, generated]), [401, 201])
  assert.match((await run(`remove ${topic}`)).said, /^removed the webhook secrets of rotated$/)
  assert.deepEqual(await statusesOf(topic, [generated]), [401])
  assert.doesNotMatch((await run('list --json')).out, /rotated/)
})

test('the audit log names changes and senders, and no log line, response or backup holds a secret', async () => {
  const topic = 'private'
  await createWithSecret(topic)
  await node.api.call('rotateWebhook', { body: { topic, secret: SECOND } })
  await deliver(topic, FIRST)
  const audited = node.log.lines
    .map(({ fields }) => fields)
    .filter(
      (fields) => fields['event'] === 'access' && (fields['topic'] === topic || fields['by'] === `Webhook:${topic}`),
    )
  assert.deepEqual(
    audited.map(({ action, signedWith }) => signedWith ?? action),
    ['webhook.set', 'webhook.rotate', 'previous'],
  )
  await setPassword(node.client, 'saver', 'password')
  const resourceType = AclResource.cluster
  const rule = {
    resourceType,
    resourceName: 'kafka-cluster',
    patternType: 3,
    principal: 'User:saver',
    host: '*',
  } as const
  await addAcls(node.client, [{ ...rule, operation: AclOperation.clusterAction, permission: ALLOW }])
  const saver = new ApiCaller(node.http, { authorization: `Basic ${btoa('saver:password')}` })
  const { metadata, secrets } = await saver.call('metadataCopy', { query: { secrets: true } })
  const paths = ['/cluster/webhooks', `/topics/${topic}`, '/events'].map((path) => API_PATH + path)
  const responses = await Promise.all(
    paths.map((path) => callHttp(node.http, { method: 'GET', path, timeoutMs: HANG_MS })),
  )
  assert.match(atob(secrets!), /saver/)
  assert.doesNotMatch(JSON.stringify([node.log.lines, responses, atob(metadata!), atob(secrets!)]), /ZZZZZZZZ/)
})

test('only the log tells an expired secret from a wrong one', async () => {
  const topic = 'expired'
  await createWithSecret(topic)
  await node.api.call('rotateWebhook', { body: { topic, secret: SECOND, overlapMs: 60_000 } })
  node.advanceClock(60_000)
  assert.deepEqual(await deliver(topic, FIRST), await deliver(topic, THIRD))
  const reasons = node.log.lines.filter(({ fields }) => fields['user'] === `Webhook:${topic}`)
  assert.match(String(reasons[0]?.fields['reason']), /previous secret, which has expired/)
})

test('a deletion and a prune say that a secret is lost', async () => {
  const run = createCommandRunner(node.bootstrap)
  for (const topic of ['lost-1', 'lost-2']) await createWithSecret(topic)
  await node.create('lost-3')
  const plan = new ClusterPlan()
  await warnOfDeletedRecords({ cluster: node.client, plan }, ['lost-2', 'lost-3'], [])
  assert.match([...plan.warnings].join('|'), /^deleting lost-2 ends its webhook secret[^|]*$/)
  assert.match((await run('topic delete lost-1 --yes')).said, /deleting lost-1 ends its webhook secret/)
  assert.equal((await run('topic delete lost-3 --yes')).said, 'deleted lost-3')
})

test("a topic that deduplicates stores each delivery once, whichever partition a sender's retry reaches", async () => {
  for (const scheme of WEBHOOK_SCHEMES) {
    const topic = `once-${scheme}`
    await createWithSecret(topic, scheme)
    await increasePartitionCount(node.client, topic, 8)
    await alterConfig(node.client, { type: 'topic', name: topic }, { 'chronik.webhook.deduplication.ms': '259200000' })
    const replies = [await deliver(topic, FIRST, { scheme }), await deliver(topic, FIRST, { scheme })]
    assert.deepEqual(
      replies.map(({ status, stored, text }) => [status, stored, text.includes('"duplicates":1')]),
      [
        [201, 1, false],
        [201, 0, true],
      ],
    )
  }
  const headers = { 'content-type': 'application/x-ndjson', 'x-github-delivery': 'lines' }
  const post = async (body: string) => (await deliver('once-github', FIRST, { headers, body })).stored
  assert.deepEqual([await post('{}\n{}'), await post('{}\n{}\n{}')], [2, 1])
})
