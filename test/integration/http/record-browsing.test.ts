// Tests the API calls of the console's message browser and group pages: paging backwards, filters, per-partition offsets and unusual names.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { BATCH_RECORDS_AND_HEADERS_MAX } from '#foundation/records/batch-header.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { produce } from '#kafka/broker/testing/requests.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { Chronik } from '#node/server/chronik.ts'

let node: Chronik
let api: ApiCaller
const params = { name: 'orders' }
const RECORDS = 12

before(async () => {
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    config: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
  })
  api = new ApiCaller(node.http)
  await api.call('createTopic', { body: { name: 'orders', partitions: 2 } })
  for (let i = 0; i < RECORDS; i++) {
    const headers = [{ key: 'parity', value: i % 2 === 0 ? 'even' : 'odd' }]
    const body = { partition: i % 3 === 0 ? 1 : 0, key: String(i), value: `{"n":${i}}`, headers }
    await api.call('produce', { params, body })
  }
})
after(() => node.stop())

/** The keys of all pages, from the newest records backwards. */
async function backwards(query: Readonly<Record<string, string | number>>): Promise<number[]> {
  const keys: number[] = []
  let page = await api.call('records', { params, query })
  for (let pages = 0; pages <= RECORDS; pages++) {
    keys.push(...page.records.map(({ key }) => Number(key !== null && 'text' in key && key.text)))
    if (page.older === null) return keys.toSorted((a, b) => a - b)
    page = await api.call('records', { params, query: { ...query, before: page.older } })
  }
  return assert.fail('the pages do not end')
}

test('paging backwards returns every record once, with and without filters', async () => {
  const all = Array.from({ length: RECORDS }, (_, i) => i)
  for (const latest of [1, 5, 50]) assert.deepEqual(await backwards({ latest }), all)
  const odd = { latest: 2, headerKey: 'parity', headerValue: 'odd' }
  assert.deepEqual(await backwards(odd), [1, 3, 5, 7, 9, 11])
  assert.deepEqual(await backwards({ latest: 2, jsonPath: 'n', jsonValue: '1' }), [1])
  const mixed = await api.refused('records', { params, query: { before: '0:1', offset: 0 } })
  assert.equal(mixed.status, 400)
})

test('an old match in a quiet partition does not come before a new one in a busy partition', async (context) => {
  const params = { name: 'checkout' }
  await api.call('createTopic', { body: { ...params, partitions: 2 } })
  const values = ['ERROR-old', 'ERROR-new', ...Array<string>(20).fill('fine')]
  const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
  context.after(() => client.close())
  const producer = new Producer(client)
  const nowMs = Date.now()
  for (const [i, value] of values.entries()) {
    const place = { topic: params.name, partition: Math.min(i, 1) }
    void producer.send({ ...place, key: null, value: Buffer.from(value), timestampMs: nowMs - 100 + i })
  }
  await producer.close()
  const page = await api.call('records', { params, query: { latest: 3, contains: 'ERROR' } })
  assert.deepEqual(
    [page.records.map(({ value }) => value), page.scanned, page.older],
    [[{ text: 'ERROR-old' }, { text: 'ERROR-new' }], values.length, null],
  )
})

test('each partition is reset to its own offset, and others are left alone', async () => {
  const reset = (offsets: readonly object[]) => ({
    params: { id: 'readers' },
    body: { topic: 'orders', to: { offsets } },
  })
  const committed = async (): Promise<unknown> =>
    (await api.call('group', { params: { id: 'readers' } })).offsets.map((one) => one.committed)
  await api.call(
    'resetOffsets',
    reset([
      { partition: 1, offset: 99 },
      { partition: 0, offset: 3 },
    ]),
  )
  assert.deepEqual(await committed(), [3, 4])
  await api.call('resetOffsets', reset([{ partition: 1, offset: 0 }]))
  for (const partition of [0, 7]) {
    await api.refused(
      'resetOffsets',
      reset([
        { partition: 0, offset: 1 },
        { partition, offset: 2 },
      ]),
    )
  }
  assert.deepEqual(await committed(), [3, 0])
})

test('every group that is listed can be opened, paged past and deleted', async () => {
  for (const id of ['', '.', '..', '-', 'a/b%2F?#', '\u001b[2J\n', 'é'.repeat(16_000)]) {
    const named = { params: { id: '-' }, query: { id } }
    await api.call('resetOffsets', { ...named, body: { topic: 'orders', to: 'latest' } })
    assert.ok((await api.call('groups')).groups.some((group) => group.id === id))
    await api.call('groups', { query: { after: id } })
    assert.equal((await api.call('group', named)).id, id)
    await api.call('deleteGroup', named)
  }
})

test('small batches with very many headers end a scan, or are refused', async () => {
  const params = { name: 'headers' }
  await api.call('createTopic', { body: { ...params, partitions: 1 } })
  const client = await RawClient.connect(nodeEnv().network, node.listeners[0]!.advertisedPort)
  for (const count of [1, BATCH_RECORDS_AND_HEADERS_MAX - 1, 1, BATCH_RECORDS_AND_HEADERS_MAX]) {
    const headers = Array(count).fill({ key: new Uint8Array(0), value: null })
    const record = { key: null, value: null, timestampMs: 1, headers }
    await produce(client, 'headers', buildBatch([record], { codec: 'gzip' }))
  }
  client.close()
  const { scanned } = await api.call('records', { params, query: { offset: 0, limit: 1 } })
  assert.equal(scanned, 2)
  const { status, code } = await api.refused('records', { params, query: { offset: 3 } })
  assert.deepEqual([status, code], [413, 'RECORD_LIST_TOO_LARGE'])
})

test('only committed records are returned, unless the request asks for all', async (context) => {
  const topic = 'ledger'
  await api.call('createTopic', { body: { name: topic, partitions: 1 } })
  const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
  context.after(() => client.close())
  const producer = new TransactionalProducer(client, { transactionalId: topic })
  await producer.init()
  for (const end of ['abort', 'commit', undefined] as const) {
    await producer.begin()
    await producer.send({ topic, key: null, value: null })
    if (end !== undefined) await producer[end]()
  }
  const read = async (query: Readonly<Record<string, string>>): Promise<unknown> => {
    const { records, atEnd } = await api.call('records', { params: { name: topic }, query })
    return [records.map(({ offset }) => offset), atEnd]
  }
  assert.deepEqual(await read({}), [[2], true])
  assert.deepEqual(await read({ isolation: 'read_uncommitted' }), [[0, 2, 4], true])
})

test('a search goes back to an old match, and never reports nothing about records that it has not read', async () => {
  const params = { name: 'deep' }
  await api.call('createTopic', { body: { ...params, partitions: 1 } })
  const records = Array.from({ length: 900 }, (_, i) => ({ key: `k${i}`, value: 'v' }))
  await api.call('produceBatch', { params, body: { records } })
  const search = async (query: Readonly<Record<string, string | number>>) => {
    const { records: found, unsearched, warning } = await api.call('records', { params, query })
    return [found.map(({ offset }) => offset), unsearched, warning?.replace(/.*; /, '')]
  }
  assert.deepEqual(await search({ key: 'k3' }), [[3], undefined, undefined])
  assert.deepEqual(await search({ key: 'absent' }), [[], undefined, undefined])
  assert.deepEqual(await search({ key: 'k800' }), [[800], 700, undefined])
  assert.deepEqual(await search({ key: 'k3', latest: 50 }), [[], 850, 'to go on, pass "older" as "before"'])
  assert.deepEqual(await search({ contains: 'k3', offset: 0, limit: 1 }), [[3], 870, undefined])
  assert.deepEqual(await search({ latest: 1 }), [[899], undefined, undefined])
})
