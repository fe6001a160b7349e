// Tests when a page of records uses the batches that the page before it has fetched, and when it must not.

import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { produce } from '#kafka/broker/testing/requests.ts'
import { PageCache } from '#node/admin/api/page-cache.ts'
import { QuotaMeter } from '#node/admin/api/quota-meter.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'

let node: Chronik
let api: ApiCaller

before(async () => {
  node = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  api = new ApiCaller(node.http)
})
after(() => node.stop())

/** Two partitions with two batches of 50 records each, whose timestamps alternate between the partitions. */
async function fill(name: string, prefix = ''): Promise<string[]> {
  await api.call('createTopic', { body: { name, partitions: 2 } })
  const client = await RawClient.connect(nodeEnv().network, node.listeners[0]!.advertisedPort)
  const values = Array.from({ length: 200 }, (_, i) => `${prefix}${i}`)
  const nowMs = Date.now()
  for (const first of [0, 1, 100, 101]) {
    const numbers = Array.from({ length: 50 }, (_, i) => first + 2 * i)
    const records = numbers.map((i) => ({ key: null, value: Buffer.from(values[i]!), timestampMs: nowMs + i }))
    await produce(client, name, buildBatch(records, { codec: 'gzip' }), { index: first % 2 })
  }
  client.close()
  return values
}

/** Reads one page, and counts the partitions that it has fetched. */
async function pageOf(t: TestContext, name: string, query: Record<string, string | number>) {
  const fetched = t.mock.method(QuotaMeter.prototype, 'fetched')
  const page = await api.call('records', { params: { name }, query: { limit: 7, ...query } })
  fetched.mock.restore()
  const values = page.records.map(({ value }) => (value !== null && 'text' in value ? value.text : ''))
  return { ...page, values, fetches: fetched.mock.callCount() }
}

test('pages that follow each other fetch each batch once, with and without a filter', async (t) => {
  const all = await fill('paged')
  for (const filter of [{}, { contains: '3' }] as Record<string, string>[]) {
    let page = await pageOf(t, 'paged', { ...filter, offset: 0 })
    const { values } = page
    while (!page.atEnd) {
      page = await pageOf(t, 'paged', { ...filter, from: page.next })
      assert.equal(page.fetches, 0)
      values.push(...page.values)
    }
    assert.deepEqual(
      values,
      all.filter((value) => value.includes(filter['contains'] ?? '')),
    )
  }
})

test('a page that is read again, or at another isolation level, is fetched and charged again', async (t) => {
  const all = await fill('again')
  const { next: from } = await pageOf(t, 'again', { offset: 0 })
  for (const [query, fetches] of [
    [{ isolation: 'read_uncommitted' }, 2],
    [{}, 0],
    [{}, 2],
  ] as const) {
    assert.partialDeepStrictEqual(await pageOf(t, 'again', { ...query, from }), { values: all.slice(7, 14), fetches })
  }
})

test("an entry belongs to its caller, and serves no other leader's epoch", async (t) => {
  const all = await fill('fenced')
  const put = t.mock.method(PageCache.prototype, 'put')
  const { next: from } = await pageOf(t, 'fenced', { offset: 0 })
  const [key, unread] = put.mock.calls[0]!.arguments
  assert.match(key, /"name":"ANONYMOUS".*"clientHost":"127\.0\.0\.1"/)
  Object.assign(unread.get(1)!, { leaderEpoch: unread.get(1)!.leaderEpoch - 1 })
  assert.partialDeepStrictEqual(await pageOf(t, 'fenced', { from }), { values: all.slice(7, 14), fetches: 1 })
})

test('a topic that was created again has none of the old records, even at the same offsets', async (t) => {
  await fill('recreated', 'old')
  const { next } = await pageOf(t, 'recreated', { offset: 0 })
  await api.call('deleteTopic', { params: { name: 'recreated' } })
  const all = await fill('recreated', 'new')
  assert.deepEqual((await pageOf(t, 'recreated', { from: '0:4,1:3' })).values, all.slice(7, 14))
  assert.deepEqual((await pageOf(t, 'recreated', { from: next })).values, all.slice(0, 7))
})
