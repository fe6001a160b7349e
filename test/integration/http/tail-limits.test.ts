// Tests who may hold a tail, and what it may cost: ACLs, logins, origins, quotas, limits, slow readers and a stopping node.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { test, type TestContext } from 'node:test'
import { HTTP_CONNECTIONS_MAX } from '#foundation/env/http.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { eventually, HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { PARTITIONS_PER_TAIL, REQUEST_LENGTH_PER_TAIL, TAIL_ID_LENGTH_MAX } from '#node/admin/tail/limits.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'
import type { ChronikOptions } from '#node/server/options.ts'
import { TailClient } from './tail-client.ts'

const basic = (user: string) => ({ authorization: `Basic ${Buffer.from(`${user}:secret`).toString('base64')}` })
const params = { name: 't' }
const EVENT_SOURCE = { accept: 'text/event-stream' }

async function start(context: TestContext, options: ChronikOptions = {}) {
  const node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 }, ...options })
  context.after(() => node.stop())
  const api = new ApiCaller(node.http, options.firstUser && basic('admin'))
  await api.call('createTopic', { body: { ...params, partitions: 1 } })
  const metric = async (name: string): Promise<number> => {
    const { body } = await callHttp(node.http!, { method: 'GET', path: '/metrics', timeoutMs: HANG_MS })
    return Number(
      body
        .split('\n')
        .find((line) => line.startsWith(`${name} `))!
        .split(' ')[1],
    )
  }
  const tail = (headers: Record<string, string> = {}, target = 't') => TailClient.open(node.http!, target, headers)
  return { node, api, metric, tail, send: (value: string) => api.call('produce', { params, body: { value } }) }
}

test('a tail ends with its ACL, its user or its session, even if the topic is quiet', async (context) => {
  const { node, api, tail, send } = await start(context, {
    listeners: [{ name: 'SASL_PLAINTEXT', securityProtocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: 0 }],
    firstUser: { name: 'admin', password: 'secret' },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
  })
  const rule = { host: '*', permission: 'allow', operation: 'read', resource: 'topic', name: 't', prefix: false }
  for (const name of ['alice', 'bob', 'carol']) {
    await api.call('createUser', { body: { name, password: 'secret' } })
    await api.call('createAcl', { body: { acl: { ...rule, principal: `User:${name}` } } })
  }
  const login = await fetch(`http://127.0.0.1:${node.http!.port}/api/v1/session`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user: 'carol', password: 'secret' }),
  })
  const session = { cookie: login.headers.getSetCookie()[0]!.split(';')[0]! }
  const [admin, ...others] = await Promise.all(
    [basic('admin'), basic('alice'), basic('bob'), session].map((who) => tail(who)),
  )
  await send('shared')
  for (const one of others) await one.values(1)
  await api.call('deleteAcl', { body: { acl: { ...rule, principal: 'User:alice' } } })
  await send('secret')
  await admin!.values(2)
  await api.call('deleteUser', { params: { name: 'bob' } })
  await new ApiCaller(node.http, session).call('logOut')
  await eventually(() => others.every(({ isOver }) => isOver))
  assert.deepEqual([await others[0]!.values(1), admin!.isOver], [['shared'], false])
  assert.match(await (await tail({ ...basic('alice'), ...EVENT_SOURCE })).refusal(), /^403 /)
  assert.match(await (await tail(EVENT_SOURCE)).refusal(), /^401 /)
})

test('only a listed origin may open a tail, and it gets no other route', async (context) => {
  const origin = 'https://app.example'
  await assert.rejects(Chronik.start({ config: { 'http.tail.origins': '*' } }), /without a path or a wildcard/)
  const { node, tail } = await start(context, { config: { 'http.tail.origins': origin } })
  const headers = { origin, 'sec-fetch-site': 'cross-site' }
  assert.equal((await tail(headers)).response.headers['access-control-allow-origin'], origin)
  const other = await tail({ ...headers, origin: 'https://app.example.org' })
  assert.match(await other.refusal(), /^403 .* cross-site.*http\.tail\.origins$/)
  assert.match(await (await tail({ origin: 'https://app.example.org' })).refusal(), /http\.tail\.origins$/)
  assert.equal(other.response.headers['access-control-allow-origin'], undefined)
  assert.match(await (await tail({ ...headers, host: 'rebound.example' })).refusal(), /^403 .* not a name of this node/)
  const status = async (method: 'GET' | 'POST', path: string) =>
    (await callHttp(node.http!, { method, path: `/api/v1/topics/t/${path}`, headers, timeoutMs: HANG_MS })).status
  assert.deepEqual(
    [
      (await fetch(`http://127.0.0.1:${node.http!.port}/api/v1/topics/t/events`, { method: 'OPTIONS', headers }))
        .status,
      await status('POST', 'events'),
      await status('GET', 'records'),
    ],
    [200, 403, 403],
  )
})

test('chronik.tails.max and chronik.tails.per.principal.max hold, and EventSource is told to try again', async (context) => {
  for (const name of ['chronik.tails.max', 'chronik.tails.per.principal.max']) {
    const { api, tail, metric } = await start(context, { config: { [name]: '2' } })
    const [first] = [await tail(), await tail()]
    assert.match(await (await tail()).refusal(), new RegExp(`^503 TOO_MANY_STREAMS .* ${name}$`))
    const browser = await tail(EVENT_SOURCE)
    await eventually(() => browser.isOver)
    assert.partialDeepStrictEqual(browser.events, [{ type: 'problem', data: { code: 'TOO_MANY_STREAMS' } }])
    first.close()
    await eventually(async () => (await metric('chronik_http_tails')) === 1)
    assert.match(
      await (await tail({ padding: 'x'.repeat(REQUEST_LENGTH_PER_TAIL) })).refusal(),
      /^503 TOO_MANY_STREAMS/,
    )
    if (name === 'chronik.tails.max') {
      await api.call('createTopic', { body: { name: 'wide', partitions: PARTITIONS_PER_TAIL } })
      assert.match(await (await tail({}, 'wide')).refusal(), /^503 TOO_MANY_STREAMS/)
    }
    assert.equal((await tail()).response.statusCode, 200)
  }
})

test('tails share their bytes, leave the connections to other requests, and do not delay a stop', async (context) => {
  const { node, tail, send, metric } = await start(context)
  const tails: TailClient[] = []
  while (tails.length < HTTP_CONNECTIONS_MAX + 50) tails.push(await tail())
  const before = await metric('chronik_http_tail_encoded_bytes_total')
  await send('x'.repeat(10_000))
  for (const one of tails) await one.values(1)
  assert.ok((await metric('chronik_http_tail_encoded_bytes_total')) - before < 11_000)
  await node.stop()
  await eventually(() => tails.every(({ isOver }) => isOver))
})

test('a stream holds no body and no further request', async (context) => {
  const { node, metric } = await start(context)
  const request = (path: string, rest = '\r\n') => `GET /api/v1/topics${path} HTTP/1.1\r\nhost: localhost\r\n${rest}`
  const socket = connect(node.http!.port, '127.0.0.1')
  socket.write(request('/t/events', 'content-length: 1\r\n\r\nx'))
  assert.match(String(await once(socket, 'data')), /^HTTP.1.1 400/)
  socket.write(request('/t/events'))
  assert.match(String(await once(socket, 'data')), /^HTTP.1.1 200/)
  socket.resume().write(request(''))
  await eventually(async () => socket.destroyed && (await metric('chronik_http_tails')) === 0)
  // Such a connection would otherwise count towards the port's limit for ever.
  const pipelined = connect(node.http!.port, '127.0.0.1')
  pipelined.resume().write(request('/t/events') + request(''))
  await eventually(async () => pipelined.destroyed && (await metric('chronik_http_tails')) === 0)
})

test('a stalled reader holds one page, delays nobody, and then misses nothing', async (context) => {
  const { tail, send, metric } = await start(context)
  const [stalled, quick] = [await tail(), await tail()]
  stalled.response.pause()
  const count = 60
  for (let i = 0; i < count; i++) await send(String(i).padEnd(400_000))
  await quick.values(count)
  await eventually(async () => (await metric('chronik_memory_used_bytes{share="http"}')) < 500_000)
  assert.ok(stalled.records.length < count)
  stalled.response.resume()
  assert.deepEqual((await stalled.values(count)).map(Number), [...Array(count).keys()])
})

test('stalled readers are closed when they hold all the memory for pages', async (context) => {
  const { tail, send, metric } = await start(context, { config: { 'chronik.memory.bytes': String(256 * 2 ** 20) } })
  const count = 20
  for (let i = 0; i < count; i++) await send(String(i).padEnd(900_000))
  // Different filters keep them from sharing pages.
  for (const text of [' ', '  ', '   '])
    (await tail({}, `t?offset=0&contains=${encodeURIComponent(text)}`)).response.pause()
  await eventually(async () => (await metric('chronik_http_tails_evicted_total')) > 0)
  assert.equal((await (await tail({}, 't?offset=0')).values(count)).length, count)
})

test('a tail is charged to the fetch quota, and waits while that is exceeded', async (context) => {
  const { api, tail, send } = await start(context)
  const limited = await tail()
  await api.call('changeQuotas', { body: { entity: { user: 'ANONYMOUS' }, values: { consumer_byte_rate: 100 } } })
  await send('x'.repeat(50_000))
  await limited.values(1)
  await send('later')
  assert.match(await (await tail()).refusal(), /^429 /)
  assert.equal(limited.records.length, 1)
  await api.call('changeQuotas', { body: { entity: { user: 'ANONYMOUS' }, values: { consumer_byte_rate: null } } })
  await limited.values(2)
})

test('the longest id can be sent back, and a longer one is refused', async (context) => {
  const { api, tail } = await start(context)
  const far = `t?offset=${10 ** 14}`
  await api.call('addPartitions', { params, body: { total: 5_760 } })
  const opened = async (...asked: Parameters<typeof tail>): Promise<TailClient> => {
    let one: TailClient
    // New partitions take a moment to elect their leaders.
    await eventually(async () => (one = await tail(...asked)).response.statusCode !== 503)
    return one!
  }
  const first = await opened({}, far)
  await first.values(0)
  assert.ok(first.lastId.length > TAIL_ID_LENGTH_MAX - 500)
  first.close()
  const resumed = await tail({ 'last-event-id': first.lastId })
  await resumed.values(0)
  assert.deepEqual([resumed.lastId, resumed.gaps], [first.lastId, []])
  resumed.close()
  await api.call('addPartitions', { params, body: { total: 5_800, consent: true } })
  assert.match(await (await opened({}, far)).refusal(), /^400 .* read fewer partitions/)
})
