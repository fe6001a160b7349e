// Tests admission, cancellation, authorization and auditing with a scripted engine.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import type { QueryContext, QueryRequest, QuerySummary } from '#side-processes/query/query.ts'
import { QueryError } from '#side-processes/query/result.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import type { SqlServiceParts } from './caller-query.ts'
import { SCHEMA_CHARACTERS_MAX, type SqlRegistry } from './caller-schemas.ts'
import { SqlMetrics } from './sql-metrics.ts'
import { SqlService } from './sql-service.ts'

const MIB = 1024 * 1024
const SUMMARY: QuerySummary = {
  columns: [],
  rowCount: 0,
  truncated: false,
  ranges: [],
  heldBack: [],
  scannedRecords: 0,
  fetchedBytes: 0,
  undecodableRecords: 0,
  binaryRecords: 0,
  undecodable: [],
  warnings: [],
  elapsedMs: 0,
}

interface StartedQuery extends PromiseWithResolvers<QuerySummary> {
  readonly context: QueryContext
  readonly request: Pick<QueryRequest, 'limits' | 'signal'>
}

const registryWith = (text: string): SqlRegistry => ({
  versions: () => Promise.resolve([1, 2]),
  resolve: () => Promise.resolve({ type: 'AVRO', text, references: [], subject: 'orders-value', version: 1 }),
})

function setUp(registry = registryWith('"long"')) {
  const time = new FakeClock()
  const log = new FakeLogger('info')
  const metrics = new Metrics()
  const started: StartedQuery[] = []
  const denied = new Set<string>()
  const runQuery: SqlServiceParts['runQuery'] = (context, request) => {
    const query = { context, request, ...Promise.withResolvers<QuerySummary>() }
    request.signal?.addEventListener('abort', () => query.reject(new QueryError('cancelled', 'cancelled')))
    started.push(query)
    return query.promise
  }
  const service = new SqlService({
    env: { clock: time, timers: time, log },
    config: resolveBrokerConfigs({ staticBroker: new Map() }),
    metrics: new SqlMetrics(metrics),
    registry,
    processes: { availableMemoryBytes: () => 1000 * MIB, start: () => assert.fail('the engine is scripted') },
    openClient: () => ({ close: () => {} }) as Cluster,
    runQuery,
  })
  /** Sends a request. `outcome` is `OK` or the error's code and message, and aborting `exchange` closes the connection. */
  const ask = async (name: string, limit?: number, query = "SELECT 'personal data'") => {
    const exchange = new AbortController()
    const visit = { holds: true, watchExchange: () => exchange.signal }
    const result = service.run(
      { query, limit },
      {
        requester: { principal: { type: 'User', name }, clientHost: '127.0.0.1', listener: 'HTTP' },
        may: (_operation, _resource, resource) => !denied.has(resource),
        visit,
        meter: { beginFetch: () => {}, throttleFetch: () => Promise.resolve() },
      },
    )
    const outcome = result.then(
      () => 'OK',
      ({ code, message }: { code: string; message: string }) => `${code}: ${message}`,
    )
    await time.advance(0)
    return { outcome, exchange, visit }
  }
  return { time, log, metrics, started, denied, service, ask }
}

test('a node runs two queries at a time, and a principal one', async () => {
  const { time, started, metrics, ask } = setUp()
  await ask('alice')
  const again = await ask('alice')
  await ask('bob')
  const third = await ask('carol')
  await time.advance(1000)
  assert.match(await again.outcome, /^TOO_MANY_QUERIES: .*per\.principal\.max=1/)
  assert.match(await third.outcome, /^TOO_MANY_QUERIES: .*chronik\.sql\.queries\.max=2/)
  assert.equal(metrics.sum('chronik_sql_queries_running'), 2)
  assert.equal(metrics.sum('chronik_sql_queries_total', { result: 'TOO_MANY_QUERIES' }), 2)
  // The second query may not count on memory that the first can still take.
  assert.deepEqual(
    started.map(({ context }) => context.processes.availableMemoryBytes() / MIB),
    [1000, 232],
  )
})

test('a result that lacks rows or fields is an error, unless the request provides for that', async () => {
  const { started, ask } = setUp()
  const damaged = { undecodableRecords: 1, undecodable: [{ topic: 't', partition: 0, offset: 7, error: 'no JSON' }] }
  const shown = { ...damaged, columns: [{ name: '_kafka_error', type: 'VARCHAR', kind: 'text' as const }] }
  for (const [query, limit, summary, expected] of [
    ['FROM t', undefined, { truncated: true }, /^QUERY_LIMIT_EXCEEDED: .*"limit"/],
    ['FROM t', 5, { truncated: true }, /^OK/],
    ['SELECT sum(n) FROM t', undefined, damaged, /^QUERY_FAILED: .*offset 7: no JSON/],
    ['SELECT sum(n) FROM t WHERE _kafka_error IS NULL', undefined, damaged, /^OK/],
    ['FROM t', undefined, shown, /^OK/],
    ['FROM t WHERE n > 1', undefined, shown, /^QUERY_FAILED/],
  ] as const) {
    const { outcome, exchange } = await ask('alice', limit, query)
    started.at(-1)!.resolve({ ...SUMMARY, ...summary })
    assert.match(await outcome, expected, query)
    exchange.abort()
  }
})

test('a disconnect cancels the query, and its slot goes to one waiting request', async () => {
  const { time, started, metrics, ask } = setUp()
  const { exchange } = await ask('alice')
  await Promise.all([ask('alice'), ask('alice')])
  exchange.abort()
  await time.advance(1000)
  assert.deepEqual(
    started.map(({ request }) => request.signal?.aborted),
    [true, false],
  )
  assert.equal(metrics.sum('chronik_sql_queries_total', { result: 'CANCELLED' }), 1)
})

test('a query keeps its slot until its response is sent', async () => {
  const { time, started, ask } = setUp()
  const first = await ask('alice')
  started[0]!.resolve(SUMMARY)
  assert.equal(await first.outcome, 'OK')
  await ask('alice')
  assert.equal(started.length, 1)
  first.exchange.abort()
  await time.advance(0)
  assert.equal(started.length, 2)
})

test('a stopping node cancels its queries and starts no more', async () => {
  const { started, service, ask } = setUp()
  const running = await ask('alice')
  await service.close()
  assert.match(await running.outcome, /^QUERY_UNAVAILABLE: the node is stopping/)
  assert.match(await (await ask('bob')).outcome, /^QUERY_UNAVAILABLE: the node is stopping/)
  assert.equal(started.length, 1)
})

test("a request can lower the node's row limit, but not raise it", async () => {
  const { started, ask } = setUp()
  await Promise.all([ask('alice', 5), ask('bob', 1e9)])
  const limits = {
    timeMs: 30_000,
    memoryBytes: 256 * MIB,
    processMemoryBytes: 768 * MIB,
    threads: 1,
    resultBytes: 16 * MIB,
  }
  assert.deepEqual(
    started.map(({ request }) => request.limits),
    [
      { ...limits, rows: 5 },
      { ...limits, rows: 10_000 },
    ],
  )
})

test("the audit record has the topics, but neither the query's text nor the error's", async () => {
  const { log, started, ask } = setUp()
  const { outcome } = await ask('alice')
  started[0]!.context.onTopics?.(['orders', 'users'])
  started[0]!.reject(new QueryError('query-failed', 'cannot convert personal data'))
  assert.match(await outcome, /^QUERY_FAILED: cannot convert/)
  assert.deepEqual(
    log.lines.map(({ fields }) => ['action', 'by', 'topics', 'outcome', 'result'].map((name) => fields[name])),
    [['sql.query', 'User:alice', 'orders, users', 'failed', 'QUERY_FAILED']],
  )
  assert.doesNotMatch(JSON.stringify(log.lines), /personal/)
})

test('a revoked ACL on the topic or on a used subject, or an ended login, stops the next fetch', async () => {
  const { started, denied, ask } = setUp()
  const { outcome, visit } = await ask('alice')
  const { mayRead, schemas } = started[0]!.context
  assert.equal((await schemas!.versions('orders-value')).length, 2)
  assert.equal(mayRead!('orders'), true)
  denied.add('orders')
  assert.equal(mayRead!('orders'), false)
  denied.add('/subjects/orders-value')
  assert.throws(() => mayRead!('other'), { code: 'TOPIC_AUTHORIZATION_FAILED' })
  assert.deepEqual(await schemas!.versions('orders-value'), [])
  denied.clear()
  visit.holds = false
  assert.throws(() => mayRead!('orders'), { code: 'UNAUTHORIZED' })
  started[0]!.resolve(SUMMARY)
  assert.match(await outcome, /^UNAUTHORIZED/)
})

test('an unavailable registry and oversized schemas fail the query', async () => {
  const noLeader = () => Promise.reject(new RegistryError('noLeader', 'no leader'))
  const cases = [
    [{ versions: noLeader, resolve: noLeader }, 'QUERY_UNAVAILABLE'],
    [registryWith('x'.repeat(SCHEMA_CHARACTERS_MAX / 2 + 1)), 'QUERY_LIMIT_EXCEEDED'],
  ] as const
  for (const [registry, code] of cases) {
    const { started, ask } = setUp(registry)
    await ask('alice')
    const { schemas } = started[0]!.context
    await assert.rejects(schemas!.versions('orders-value'), { code })
    await assert.rejects(schemas!.byId({ id: 1 }, 'orders-value'), { code })
  }
})
