// Tests the metrics page over real HTTP, and that rendering a long page yields to the event loop.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { NodeHttp } from '#foundation/env/node/http/node-http.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { createHttpApiHandler } from './http-api.ts'
import { metricsPage } from './metrics-page.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

const PARTITIONS = 10_000

test('responds to any caller before the node is ready, and yields to the event loop', async () => {
  const metrics = new Metrics()
  const labels = ['topic', 'partition']
  metrics.readEach('gauge', { name: 'test_end', help: 'Ends', labels }, function* () {
    for (let i = 0; i < PARTITIONS; i++) yield { labels: ['orders', String(i)], value: i }
  })
  const log = createLogger({ write: assert.fail })
  let turns = 0
  const timers = new NodeTimers()
  const counting = {
    after: timers.after,
    soon: (callback: () => void) => {
      turns++
      return timers.soon(callback)
    },
  }
  const api = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: false, reason: 'it is loading its data' }),
    context: () => undefined,
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: metricsPage(metrics, { timers: counting, log }),
    log,
  })
  const listener = await new NodeHttp().listen({ host: '127.0.0.1', port: 0 }, (request) =>
    api({ ...request, remoteHost: '10.0.0.9', headers: { host: 'metrics.example' } }),
  )
  const url = `http://127.0.0.1:${listener.address.port}/metrics`
  const response = await fetch(url)
  assert.equal(response.headers.get('content-type'), 'text/plain; version=0.0.4; charset=utf-8')
  const lines = (await response.text()).split('\n')
  assert.equal(lines.length, 2 + PARTITIONS + 1)
  assert.equal(lines.at(-2), 'test_end{topic="orders",partition="9999"} 9999')
  assert.ok(turns > PARTITIONS / 500, `${turns} turns`)
  assert.equal((await fetch(url, { method: 'POST' })).status, 405)
  assert.equal(await (await fetch(url, { method: 'HEAD' })).text(), '')
  await listener.close()
})
