// Tests the pusher against simulated nodes, with receivers that are functions.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeShareSettings } from '#clients/client/admin/job-actions.ts'
import { increasePartitionCount } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { Redrive } from '#clients/client/redrive/redrive.ts'
import { JOB_BACKOFF_MS_MAX } from '#foundation/base/features/queue-terms.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { OpenEndpointHttp } from '#foundation/env/endpoint-http.ts'
import { NetError } from '#foundation/env/network.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ENDPOINT_DEFAULTS, type EndpointSettings } from '#side-processes/push/endpoint-settings.ts'
import { Pusher } from '#side-processes/push/pusher.ts'
import { CONFIG } from '../jobs/app.ts'

const TOPIC = 'orders'
const ORDERED = { 'chronik.queue.enable': 'true', 'chronik.share.ordering': 'key' }
type Respond = (endpoint: string, body: string) => number | 'hang'

const endpoint = (name: string, more: Partial<EndpointSettings> = {}): EndpointSettings => ({
  ...ENDPOINT_DEFAULTS,
  name,
  topic: TOPIC,
  url: name,
  from: 'beginning',
  secrets: [`whsec_${'A'.repeat(32)}`],
  rate: undefined,
  allowedSubnets: [],
  authorities: undefined,
  ...more,
})

async function setUp(configs: Record<string, string>, respond: Respond, nodes = 1) {
  const cluster = SimCluster.off({ nodes, config: { ...CONFIG, 'transaction.state.log.num.partitions': '1' } })
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { configs })
  const admin = cluster.client()
  const requests: { name: string; body: string; id: string; status: number | 'hang'; atMs: number }[] = []
  const start = (host: string, endpoints: EndpointSettings[]) => {
    const env = cluster.simulation.host(host).boot()
    const openHttp: OpenEndpointHttp = ({ url: name, timeoutMs }) => ({
      async post(headers, bytes) {
        const body = Buffer.from(bytes).toString()
        const status = respond(name, body)
        requests.push({ name, body, id: headers['webhook-id']!, status, atMs: env.clock.nowMs() })
        await sleepFor(env.timers, status === 'hang' ? timeoutMs : 5)
        if (status === 'hang') throw new NetError('ETIMEDOUT', 'no response')
        return { status, headers: status === 429 ? { 'retry-after': '20' } : {} }
      },
      close() {},
    })
    const metrics = new Metrics()
    const pusher = new Pusher({ cluster: cluster.client(env), openHttp, log: new FakeLogger() }, metrics)
    pusher.apply(endpoints)
    const isIn = (name: string, state: string) => metrics.sum('chronik_push_state', { endpoint: name, state }) === 1
    return { pusher, metrics, isIn }
  }
  /** A value's first letter is its key. */
  const produce = (values: string[], partition?: number) => {
    const records = values.map((value) => ({
      topic: TOPIC,
      partition,
      key: Buffer.from(value[0]!),
      value: Buffer.from(value),
    }))
    return cluster.settle(new Producer(admin).sendAll(records), 60_000)
  }
  const delivered = (name: string) =>
    requests.filter((sent) => sent.name === name && sent.status === 200).map(({ body }) => body)
  const untilDelivered = (name: string, count: number) =>
    cluster.until(`${count} records at ${name}`, () => new Set(delivered(name)).size >= count, 120_000)
  return { cluster, admin, requests, start, produce, delivered, untilDelivered }
}

test('a retry keeps its id and holds up only its key, and a hanging endpoint holds up no other', async () => {
  let failures = 2
  const respond: Respond = (name, body) => (name === 'slow' ? 'hang' : body === 'a1' && failures-- > 0 ? 500 : 200)
  const { requests, start, produce, delivered, untilDelivered } = await setUp(ORDERED, respond)
  await produce(['a1', 'b1', 'a2', 'b2'])
  start('pusher', [endpoint('slow'), endpoint('billing')])
  await untilDelivered('billing', 4)
  assert.deepEqual(delivered('billing'), ['b1', 'b2', 'a1', 'a2'])
  const attempts = requests.filter(({ name, body }) => name === 'billing' && body === 'a1')
  assert.equal(new Set(attempts.map(({ id }) => id)).size, 1)
  const waits = attempts.slice(1).map(({ atMs }, i) => atMs - attempts[i]!.atMs)
  assert.ok(waits[0]! >= 4000 && waits[0]! < 6000 && waits[1]! >= 8000, String(waits))
})

for (const [kind, configs] of Object.entries({ queue: ORDERED, topic: {} })) {
  test(`on a ${kind}, a record has all its attempts, and a redrive reaches only the endpoint where it failed`, async () => {
    let isDown = true
    const { cluster, admin, requests, start, produce, delivered, untilDelivered } = await setUp(configs, (name) =>
      name === 'billing' && isDown ? 500 : 200,
    )
    await produce(['a1'])
    const { metrics, isIn } = start('pusher', [endpoint('billing', { attempts: 11, backoffMs: 1 }), endpoint('audit')])
    await cluster.until(
      'a dead letter',
      () => metrics.sum('chronik_push_results_total', { result: 'dead' }) === 1,
      300_000,
    )
    assert.equal(requests.filter(({ name }) => name === 'billing').length, 11)
    assert.ok(isIn('billing', 'failing') && isIn('audit', 'delivering'))
    assert.equal(metrics.sum('chronik_push_last_error', { endpoint: 'billing', error: '500' }), 1)
    isDown = false
    await cluster.pass(2000)
    const options = {
      groupId: 'push.billing',
      deadLetterTopic: 'dlq.orders.push.billing',
      allGroups: true,
      execute: true,
    }
    await cluster.settle(new Redrive(admin, { ...options, onResult() {} }).run(), 60_000)
    await produce(['a2'])
    await untilDelivered('billing', 2)
    assert.deepEqual(
      [delivered('billing'), delivered('audit')],
      [
        ['a1', 'a2'],
        ['a1', 'a2'],
      ],
    )
  })
}

test('an endpoint that starts at the end misses nothing later, also while it is down and in added partitions', async () => {
  const { cluster, admin, start, produce, delivered, untilDelivered } = await setUp({}, () => 200)
  await produce(['old'])
  const first = start('first', [endpoint('billing', { from: 'end' })])
  await cluster.until('the start', () => first.isIn('billing', 'delivering'), 30_000)
  await cluster.settle(first.pusher.stop())
  await cluster.settle(increasePartitionCount(admin, TOPIC, 2))
  await produce(['a'], 0)
  await produce(['b'], 1)
  start('second', [endpoint('billing', { from: 'end' })])
  await untilDelivered('billing', 2)
  assert.deepEqual(delivered('billing').toSorted(), ['a', 'b'])
})

test('an endpoint that waits for its topic gets its first records', async () => {
  const { cluster, start, untilDelivered } = await setUp({}, () => 200)
  start('pusher', [endpoint('billing', { topic: 'late', from: 'end' })])
  await cluster.pass(20_000)
  await cluster.create('late')
  await cluster.writeEach('late', ['a', 'b'])
  await untilDelivered('billing', 2)
})

test('429 pauses an endpoint, and 410 stops it without using an attempt until its settings change', async () => {
  const statuses = [429, 410, 200]
  const { cluster, requests, start, produce, untilDelivered } = await setUp(ORDERED, () => statuses.shift()!)
  await produce(['a1'])
  const settings = endpoint('billing', { attempts: 2, backoffMs: 1 })
  const { pusher, isIn } = start('pusher', [settings])
  await cluster.until('the stop', () => isIn('billing', 'gone'), 60_000)
  assert.ok(requests[1]!.atMs - requests[0]!.atMs >= 20_000)
  pusher.apply([settings])
  await cluster.pass(10_000)
  assert.equal(requests.length, 2)
  pusher.apply([{ ...settings, concurrency: 2 }])
  await untilDelivered('billing', 1)
})

test("an error that quotes a receiver's huge certificate fails only its attempt", async () => {
  const { start, cluster, produce } = await setUp(ORDERED, () => {
    throw new NetError('ERR_TLS_CERT_ALTNAME_INVALID', 'DNS:other.test, '.repeat(3000))
  })
  await produce(['a1'])
  const { metrics } = start('pusher', [endpoint('billing', { attempts: 2, backoffMs: 1 })])
  await cluster.until(
    'a dead letter',
    () => metrics.sum('chronik_push_results_total', { result: 'dead' }) === 1,
    20_000,
  )
})

test('every record arrives in the order of its key while a pusher and the leader are killed', async () => {
  const { cluster, requests, start, produce, delivered, untilDelivered } = await setUp(ORDERED, () => 200, 3)
  const values = Array.from({ length: 120 }, (_, i) => `${'abc'[i % 3]}${1000 + i}`)
  await produce(values)
  start('first', [endpoint('billing')])
  await untilDelivered('billing', 30)
  cluster.simulation.host('first').kill()
  start('second', [endpoint('billing')])
  await untilDelivered('billing', 60)
  cluster.kill(cluster.leaderOf(TOPIC)!)
  await untilDelivered('billing', values.length)
  const firsts = [...new Set(delivered('billing'))]
  for (const key of 'abc')
    assert.deepEqual(
      ...([firsts, values].map((all) => all.filter((value) => value[0] === key)) as [string[], string[]]),
    )
  assert.equal(new Set(requests.map(({ id }) => id)).size, values.length)
})

test("the settings of an endpoint's group are the endpoint's, and unknown without a process", async () => {
  const { cluster, admin, start, produce, untilDelivered } = await setUp(ORDERED, () => 200, 3)
  const settings = async () =>
    (await cluster.settle(describeShareSettings(admin, TOPIC, 'push.billing'))).settings
      .filter(({ name }) => /attempts|back-off|own rate/.test(name))
      .map(({ value, source }) => `${value} by ${source}`)
  const { pusher } = start('pusher', [endpoint('billing', { attempts: 7, rate: 20 })])
  await produce(['a1'])
  await untilDelivered('billing', 1)
  const own = ['7', '5000', `${JOB_BACKOFF_MS_MAX}`, '20 in 1000 ms'].map((value) => `${value} by endpoint`)
  assert.deepEqual(await settings(), own)
  cluster.kill(cluster.leaderOf(TOPIC)!)
  await cluster.pass(20_000)
  assert.deepEqual(await settings(), own)
  await cluster.settle(pusher.stop())
  assert.deepEqual(await settings(), Array(3).fill('unknown by endpoint'))
})
