// Tests the cluster endpoints of the HTTP API: responses, errors and cross-site protection.

import assert from 'node:assert/strict'
import { request } from 'node:http'
import { after, before, describe, test } from 'node:test'
import { HTTP_BODY_BYTES_MAX, type HttpRequest } from '#foundation/env/http.ts'
import type { NetListener } from '#foundation/env/network.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { NodeHttp } from '#foundation/env/node/http/node-http.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import type { ClusterAdmin } from './cluster-admin.ts'
import { createHttpApiHandler } from './http-api.ts'
import { type RequestGuardOptions, checkRequestGuard } from './request-guard.ts'
import { FakeCluster } from './testing/fake-cluster.ts'
import { testApiContext } from './testing/test-api-context.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

let cluster: FakeCluster
let admin: ClusterAdmin | undefined
let listener: NetListener
let isClosing = false
const logged: string[] = []

before(async () => {
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => (admin === undefined ? { ready: false, reason: 'waiting for node 2' } : { ready: true }),
    context: () =>
      admin === undefined
        ? undefined
        : testApiContext(admin).then((context) => Object.assign(context, { isClosing: () => isClosing })),
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ write: (line) => logged.push(line) }),
  })
  listener = await new NodeHttp().listen({ host: '127.0.0.1', port: 0 }, api)
})
after(() => listener.close())

function fresh(): FakeCluster {
  cluster = new FakeCluster()
  admin = cluster
  return cluster
}

interface Answer {
  readonly status: number | undefined
  readonly headers: Readonly<Record<string, unknown>>
  readonly body: unknown
}

function ask(
  method: string,
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  const text = body === undefined ? undefined : typeof body === 'string' ? body : JSON.stringify(body)
  const type = text === undefined ? {} : { 'content-type': 'application/json' }
  return new Promise((resolve, reject) => {
    const sent = request(
      { port: listener.address.port, host: '127.0.0.1', method, path, headers: { ...type, ...headers } },
      (response) => {
        let received = ''
        response.on('data', (chunk: Buffer) => (received += chunk.toString()))
        response.on('end', () => {
          const json = response.headers['content-type'] === 'application/json'
          resolve({
            status: response.statusCode,
            headers: response.headers,
            body: json && received !== '' ? JSON.parse(received) : received,
          })
        })
      },
    )
    sent.on('error', reject)
    sent.end(text)
  })
}

const get = (path: string) => ask('GET', `/api/v1/cluster${path}`)
const post = (path: string, body: unknown, headers?: Readonly<Record<string, string>>) =>
  ask('POST', `/api/v1/cluster${path}`, body, headers)

function refused({ status, body }: Answer, wanted: number, code: string, message: RegExp): void {
  const { error } = body as { error?: { code: string; message: string } }
  assert.deepEqual([status, error?.code], [wanted, code])
  assert.match(error?.message ?? '', message)
}

describe('status', () => {
  test('reports totals and the leader count of each node', async () => {
    fresh()
      .addTopic('a', {}, { leader: 2, isr: [2, 3] }, { leader: null, isr: [], highWatermark: null })
      .addTopic('b', { leader: 2, replicas: [2], isr: [2], minInSync: 1 })
    const { status, body } = await get('')
    assert.equal(status, 200)
    const { clusterId, nodeId, controller, nodes, partitions, ...rest } = body as Record<string, unknown>
    assert.deepEqual([clusterId, nodeId], ['fake', 1])
    assert.deepEqual(controller, { leader: 2, epoch: 7 })
    assert.deepEqual(partitions, { topics: 2, total: 4, underReplicated: 2, underMinInSync: 1, offline: 1 })
    assert.deepEqual(rest, {
      spareNodes: 0,
      survival: {
        racks: [],
        misplaced: { user: 0, internal: 0 },
        uncounted: [2, 1, 1].map((replicas, at) => ({ nodeId: at + 1, fault: 'lagging', replicas })),
      },
      level: { inForce: 1, known: 2 },
    })
    const counts = (nodes as { nodeId: number; leaders: number; replicas: number }[]).map(
      ({ nodeId: id, leaders, replicas }) => [id, leaders, replicas],
    )
    assert.deepEqual(counts, [
      [1, 1, 3],
      [2, 2, 4],
      [3, 0, 3],
    ])
    assert.deepEqual((nodes as unknown[])[0], { ...cluster.nodes[0], leaders: 1, replicas: 3, behind: 2 })
  })

  test('the weakest partition determines how many nodes may fail', async () => {
    const spare = async (): Promise<unknown> => ((await get('')).body as Record<string, unknown>)['spareNodes']
    const replicated = fresh()
    replicated.addTopic('a', {}, {})
    assert.equal(await spare(), 1)
    replicated.addTopic('b', { leader: 2, replicas: [2], isr: [2], minInSync: 1 })
    assert.equal(await spare(), 0)
  })

  test('lists every partition once and in order, for any page size', async () => {
    fresh().addTopic('zebra', {}, {}).addTopic('B', {}, {}, {}).addTopic('apple', {})
    const all = ['B/0', 'B/1', 'B/2', 'apple/0', 'zebra/0', 'zebra/1']
    for (const limit of [1, 2, 4, 5, 6, 7]) {
      const seen: string[] = []
      let next: string | null = ''
      while (next !== null) {
        const from: string = next === '' ? '' : `&after=${encodeURIComponent(next)}`
        const { body } = await get(`?partitions=true&limit=${limit}${from}`)
        const { page } = body as { page: { partitions: { topic: string; partition: number }[]; next: string | null } }
        assert.ok(page.partitions.length <= limit)
        seen.push(...page.partitions.map(({ topic, partition }) => `${topic}/${partition}`))
        next = page.next
      }
      assert.deepEqual(seen, all, `pages of ${limit}`)
    }
    const { body } = await get('?partitions=true&topic=zebra')
    const { page } = body as { page: { partitions: unknown[]; next: null } }
    assert.equal(page.next, null)
    assert.deepEqual(page.partitions[1], { topic: 'zebra', ...cluster.partitionsOf('zebra')[1] })
  })

  test('wrong parameters are refused', async () => {
    fresh()
    refused(await get('?partition=true'), 400, 'BAD_REQUEST', /no parameter partition, but/)
    refused(await get('?partitions=yes'), 400, 'BAD_REQUEST', /true or false/)
    refused(await get('?partitions=true&limit=0'), 400, 'BAD_REQUEST', /from 1 to 5000/)
    refused(await get('?partitions=true&limit=5001'), 400, 'BAD_REQUEST', /from 1 to 5000/)
    refused(await get('?partitions=true&after=a'), 400, 'BAD_REQUEST', /topic\/partition/)
  })

  test('before the node has joined: not ready, with the reason', async () => {
    admin = undefined
    refused(await get(''), 503, 'NOT_READY', /does not know its cluster yet: waiting for node 2/)
    assert.equal((await ask('GET', '/readyz')).status, 503)
    assert.equal((await ask('GET', '/livez')).status, 200)
  })
})

describe('changes', () => {
  test('transfers a leadership', async () => {
    fresh().addTopic('a', {}, {})
    const { status, body } = await post('/transfer-leader', { topic: 'a', partition: 1, to: 3 })
    assert.deepEqual([status, body], [200, { leader: 3, leaderEpoch: 2 }])
    assert.equal((await post('/transfer-leader', { topic: 'a', partition: 0 })).status, 200)
    assert.deepEqual(cluster.asked, ['transfer a-1 to 3', 'transfer a-0 to 2'])
  })

  test('drains and undrains a node', async () => {
    fresh().addTopic('a', {}, {})
    assert.deepEqual((await post('/drain', { node: 1 })).body, { leaderships: 2 })
    assert.equal(cluster.nodes[0]?.draining, true)
    assert.deepEqual((await post('/drain', { node: 1, undo: true })).body, { leaderships: 0 })
    assert.equal(cluster.nodes[0]?.draining, false)
    assert.deepEqual(cluster.asked, ['drain 1', 'undrain 1'])
  })

  test('every failure has its status, code and message', async () => {
    fresh()
    const statuses = {
      UNKNOWN_TOPIC_OR_PARTITION: 404,
      UNKNOWN_NODE: 404,
      NOT_A_REPLICA: 409,
      TARGET_UNFIT: 409,
      UPGRADE_BLOCKED: 409,
      NOT_LEADER: 421,
      NO_LEADER: 503,
      TIMED_OUT: 504,
    } as const
    for (const [code, status] of Object.entries(statuses)) {
      cluster.failure = { code: code as keyof typeof statuses, message: 'because', nodeId: 3 }
      const answer = await post('/drain', { node: 1 })
      assert.deepEqual(answer.body, { error: { code, message: 'because', node: 3 } })
      assert.equal(answer.status, status)
    }
  })

  test('an invalid request is rejected and changes nothing', async () => {
    fresh()
    const bad = async (path: string, body: unknown, message: RegExp) =>
      refused(await post(path, body), 400, 'BAD_REQUEST', message)
    await bad('/drain', '{', /not JSON/)
    await bad('/drain', '[]', /not a JSON object/)
    await bad('/drain', 'null', /not a JSON object/)
    await bad('/drain', {}, /node: give a whole number/)
    await bad('/drain', { node: '1' }, /node: give a whole number/)
    await bad('/drain', { node: 1.5 }, /node: give a whole number/)
    await bad('/drain', { node: -1 }, /node: give a whole number/)
    await bad('/drain', { node: 1, undo: 'no' }, /undo: give true or false/)
    await bad('/drain', { node: 1, force: true }, /no field force, but node, undo/)
    await bad('/transfer-leader', { partition: 1 }, /topic: give text of 1 to 249/)
    await bad('/transfer-leader', { topic: 'a' }, /partition: give a whole number/)
    await bad('/transfer-leader', { topic: 'a', partition: 0, to: null }, /to: give a whole/)
    const large = await post('/drain', 'x'.repeat(HTTP_BODY_BYTES_MAX + 1))
    assert.equal(large.status, 413)
    const wrong = await get('/drain')
    refused(wrong, 405, 'METHOD_NOT_ALLOWED', /allows only POST/)
    assert.equal(wrong.headers['allow'], 'POST')
    assert.equal((await get('/nothing')).status, 404)
    assert.equal((await ask('GET', '/api/v1/clusters')).status, 404)
    assert.deepEqual(cluster.asked, [])
  })

  test('an internal error is returned and logged, and does not stop the node', async () => {
    fresh()
    refused(await post('/drain', { node: 9 }), 500, 'INTERNAL', /see the node's log/)
    assert.match(logged.join(''), /failed unexpectedly.*\/drain.*a node that is not there/)
  })
})

describe('callers', () => {
  const guard: RequestGuardOptions = { access: 'loopback', names: new Set(['node1.example']) }
  const from = (some: Partial<HttpRequest>, to = guard) =>
    checkRequestGuard(
      {
        method: 'GET',
        path: '/api/v1/cluster',
        query: '',
        body: '',
        remoteHost: '127.0.0.1',
        ...some,
        headers: { host: 'localhost:6092', ...some.headers },
      },
      to,
    )?.status

  test("local callers are accepted under the node's own host names", () => {
    for (const host of ['localhost', '127.0.0.1:6092', '[::1]:6092', 'NODE1.example:80']) {
      assert.equal(from({ headers: { host } }), undefined, host)
    }
    for (const host of ['evil.example', 'localhost.evil.example:6092', 'node1.example.evil']) {
      assert.equal(from({ headers: { host } }), 403, host)
    }
    for (const host of ['', 'a b', 'http://localhost', 'user@localhost', '[localhost]']) {
      assert.equal(from({ headers: { host } }), 400, host)
    }
    assert.equal(from({ headers: { host: undefined } }), 400)
  })

  test('remote callers are accepted only if configured', () => {
    for (const remoteHost of ['192.168.1.7', 'fe80::1', '', '128.0.0.1']) {
      assert.equal(from({ remoteHost }), 403, remoteHost)
      assert.equal(from({ remoteHost }, { ...guard, access: 'all' }), undefined)
    }
    assert.equal(from({ remoteHost: '::1' }), undefined)
  })

  test('cross-site requests are rejected', () => {
    const origin = 'http://localhost:6092'
    assert.equal(from({ headers: { origin } }), undefined)
    assert.equal(from({ headers: { origin: 'http://localhost:8080' } }), 403)
    assert.equal(from({ headers: { origin: 'null' } }), 403)
    assert.equal(from({ headers: { 'sec-fetch-site': 'cross-site' } }), 403)
    assert.equal(from({ headers: { 'sec-fetch-site': 'same-site' } }), 403)
    assert.equal(from({ headers: { 'sec-fetch-site': 'none' } }), undefined)
    const method = 'POST'
    for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'application/jsonx']) {
      assert.equal(from({ method, headers: { 'content-type': type } }), 415, type)
    }
    assert.equal(from({ method }), 415)
    assert.equal(from({ method, headers: { 'content-type': 'application/json' } }), undefined)
    const charset = 'Application/JSON; charset=utf-8'
    assert.equal(from({ method, headers: { 'content-type': charset } }), undefined)
    assert.equal(from({ method: 'PATCH', headers: { 'content-type': 'text/plain' } }), 415)
    assert.equal(from({ method: 'DELETE', headers: { origin: 'http://localhost:8080' } }), 403)
    assert.equal(from({ method: 'DELETE' }), undefined)
  })

  test('behind a proxy that changes the Host header, the origin must be the public one, or a safe one that the browser vouches for', () => {
    const vouched = { host: 'localhost', 'sec-fetch-site': 'same-origin' }
    assert.equal(from({ headers: { ...vouched, origin: 'http://localhost:8080' } }), undefined)
    for (const origin of ['https://console.example', 'null'])
      assert.equal(from({ headers: { ...vouched, origin } }), 403)
    const told = { ...guard, publicUrl: new URL('https://console.example:8443') }
    assert.equal(
      from({ headers: { host: 'console.example', origin: 'https://console.example:8443' } }, told),
      undefined,
    )
    assert.equal(from({ headers: { host: 'console.example', origin: 'https://console.example:9' } }, told), 403)
  })

  test('the HTTPS and HTTP origins of the same host are different sites', () => {
    const [plain, secure] = ['http://localhost:6092', 'https://localhost:6092']
    assert.equal(from({ encrypted: true, headers: { origin: plain } }), 403)
    assert.equal(from({ encrypted: true, headers: { origin: secure } }), undefined)
    // A proxy terminates TLS.
    assert.equal(from({ headers: { origin: secure } }), undefined)
  })

  test('over real HTTP, a rejection gives its reason, and health checks are open to all', async () => {
    fresh()
    const elsewhere = { host: 'evil.example' }
    const refusal = await post('/drain', { node: 1 }, elsewhere)
    refused(refusal, 403, 'FORBIDDEN', /evil\.example is not a name of this node/)
    refused(
      await post('/drain', '{"node":1}', { 'content-type': 'text/plain' }),
      415,
      'UNSUPPORTED_MEDIA_TYPE',
      /application\/json/,
    )
    assert.deepEqual(cluster.asked, [])
    assert.equal((await ask('GET', '/readyz', undefined, elsewhere)).status, 200)
  })
})

test('a node that closes during a report sends the caller on, instead of reporting an outage', async (t) => {
  t.after(() => (isClosing = false))
  const closing = fresh()
  const survey = await closing.surveyReplicas()
  t.mock.method(closing, 'surveyReplicas', async () => {
    isClosing = true
    return survey
  })
  for (const path of ['/api/v1/cluster', '/api/v1/cluster/what-if?nodes=2']) {
    const { status, body } = await ask('GET', path)
    assert.deepEqual([status, /the node is stopping/.test(JSON.stringify(body))], [503, true], path)
  }
})

test('neither a signature nor a listed origin lets another machine past http.api=loopback', async () => {
  const origin = 'https://app.example'
  let refusals = 0
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: true }),
    context: () => assert.fail('not asked for'),
    webhooks: () => ({ identify: () => assert.fail('not asked for'), refused: () => refusals++ }) as never,
    metrics: () => assert.fail('not asked for'),
    guard: { access: 'loopback', names: new Set() },
    tailOrigins: [origin],
    callers: testAuthenticator(),
    log: createLogger({ write: (line) => logged.push(line) }),
  })
  const request = { path: '/api/v1/topics/t/events', query: '', body: '', remoteHost: '192.0.2.1' }
  for (const [method, header] of [
    ['POST', { 'stripe-signature': 't=1' }],
    ['GET', { origin }],
  ] as const) {
    const { body } = await api({ ...request, method, headers: { host: 'localhost', ...header } })
    assert.match(body as string, /only callers on the same machine/)
  }
  assert.equal(refusals, 1)
})
