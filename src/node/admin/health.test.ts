// Tests the health endpoints, directly and over real HTTP.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NetError } from '#foundation/env/network.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { NodeHttp } from '#foundation/env/node/http/node-http.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import type { Readiness } from './cluster-admin.ts'
import { serveHealthCheck } from './health.ts'
import { createHttpApiHandler } from './http-api.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

test('livez reports that the process runs, and readyz that the node can serve', () => {
  const answer = (path: string, reason?: string, method = 'GET') =>
    serveHealthCheck({ method, path, query: '' }, () =>
      reason === undefined ? { ready: true } : { ready: false, reason },
    )
  const ask = (path: string, reason?: string, method?: string) => answer(path, reason, method)?.status
  assert.equal(ask('/livez'), 200)
  assert.equal(ask('/livez', 'starting'), 200)
  assert.equal(ask('/readyz'), 200)
  assert.equal(ask('/readyz', 'starting'), 503)
  assert.equal(ask('/'), undefined)
  assert.equal(ask('/readyz', undefined, 'POST'), 405)
  assert.match(answer('/readyz', 'disk full')?.body ?? '', /disk full/)
})

test('readyz?in-sync waits for the replicas too', () => {
  const ask = (query: string) =>
    serveHealthCheck({ method: 'GET', path: '/readyz', query }, ({ inSync }) =>
      inSync ? { ready: false, reason: 'orders-3 is not in sync' } : { ready: true },
    )
  assert.equal(ask('in-sync')?.body, 'not ready: orders-3 is not in sync\n')
  assert.deepEqual(
    ['in-sync=', 'verbose&in-sync'].map(ask).map((a) => a?.status),
    [503, 503],
  )
  assert.deepEqual(
    ['', 'verbose', 'out=in-sync'].map(ask).map((a) => a?.status),
    [200, 200, 200],
  )
})

test('readyz?voter implies in-sync, and has a status of its own for a removed node', () => {
  const response = serveHealthCheck({ method: 'GET', path: '/readyz', query: 'voter' }, (criteria) => {
    assert.deepEqual(criteria, { inSync: true, asVoter: true })
    return { ready: false, reason: 'removed', isRemoved: true }
  })
  assert.equal(response?.status, 410)
})

test('the HTTP listener responds, releases its port, and reports a port that is in use', async () => {
  const http = new NodeHttp()
  let state: Readiness = { ready: false, reason: 'starting' }
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => state,
    context: () => undefined,
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ write: assert.fail }),
  })
  const listener = await http.listen({ host: '127.0.0.1', port: 0 }, api)
  const { port } = listener.address
  const get = (path: string, method = 'GET') => fetch(`http://127.0.0.1:${port}${path}`, { method })
  assert.equal((await get('/readyz')).status, 503)
  state = { ready: true }
  assert.equal(await (await get('/readyz?verbose')).text(), 'ok\n')
  const head = await get('/livez', 'HEAD')
  assert.deepEqual([head.status, await head.text()], [200, ''])
  assert.equal((await get('/livez', 'DELETE')).headers.get('allow'), 'GET, HEAD')
  assert.equal((await get('/')).status, 404)
  await assert.rejects(
    http.listen({ host: '127.0.0.1', port }, () => assert.fail('answers twice')),
    (error) => error instanceof NetError && error.code === 'EADDRINUSE',
  )
  await listener.close()
  await assert.rejects(get('/livez'))
})

test('at the connection limit, only health checks are served', async () => {
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: true }),
    context: () => assert.fail('not asked for'),
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ write: (line) => assert.fail(line) }),
  })
  const ask = async (path: string): Promise<number> => {
    const rest = { query: '', headers: { host: 'localhost' }, body: '', remoteHost: '127.0.0.1' }
    const { status } = await api({ method: 'GET', path, ...rest, crowded: true })
    return status
  }
  assert.deepEqual(await Promise.all(['/livez', '/readyz', '/metrics', '/'].map(ask)), [200, 200, 503, 503])
})
