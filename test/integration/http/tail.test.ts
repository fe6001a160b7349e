// Tests what a tail delivers: its starts, its ids, its framing, and what it says when the topic changes.

import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { after, afterEach, before, test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { produce } from '#kafka/broker/testing/requests.ts'
import { RecordFilter } from '#node/admin/api/record-filter.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { Chronik } from '#node/server/chronik.ts'
import { TailClient } from './tail-client.ts'

let node: Chronik
let api: ApiCaller
const opened: TailClient[] = []

before(async () => {
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    config: { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
  })
  api = new ApiCaller(node.http)
})
afterEach(() => opened.splice(0).forEach((tail) => tail.close()))
after(() => node.stop())

async function tail(target: string, lastEventId?: string): Promise<TailClient> {
  opened.push(
    await TailClient.open(node.http!, target, lastEventId === undefined ? {} : { 'last-event-id': lastEventId }),
  )
  return opened.at(-1)!
}

const create = (name: string, partitions = 1) => api.call('createTopic', { body: { name, partitions } })
const send = (name: string, value: unknown, partition = 0) =>
  api.call('produceBatch', { params: { name }, body: { records: [{ value, partition }] } })

test('a tail starts at the end, at an offset, at a time or at the cursor of a page', async () => {
  await create('starts', 2)
  await send('starts', 'a')
  const { next, records } = await api.call('records', { params: { name: 'starts' } })
  await eventually(() => Date.now() > records[0]!.timestampMs + 1)
  const time = Date.now()
  await send('starts', 'b')
  const queries = ['', 'offset=0', `time=${time}`, `from=${next}`, 'partition=1', 'partition=0&offset=3']
  const tails: TailClient[] = []
  for (const query of queries) tails.push(await tail(`starts?${query}`))
  await send('starts', 'c')
  await send('starts', 'd')
  await send('starts', 'e', 1)
  const expected = ['cde', 'abcde', 'bcde', 'bcde', 'e', 'd']
  const got = await Promise.all(tails.map((one, i) => one.values(expected[i]!.length)))
  assert.deepEqual(
    got.map((values) => values.toSorted().join('')),
    expected,
  )
  assert.deepEqual(
    tails.map(({ gaps }) => gaps),
    [[], [], [], [], [], ['0 unverified']],
  )
  assert.match(JSON.stringify(tails.at(-1)!.events[0]), /beyond the end of partition 0, which is 2, .* skip offset 2/)
})

test('every id resumes exactly after its event, also that of a tail which has seen no record', async () => {
  await create('ids', 3)
  await send('ids', 'old')
  const first = await tail('ids')
  const records = Array.from({ length: 9 }, (_, i) => ({ value: String(i), partition: i % 3 }))
  await api.call('produceBatch', { params: { name: 'ids' }, body: { records } })
  const all = await first.values(records.length)
  assert.deepEqual(
    first.events.map(({ type }) => type),
    ['ready', ...all.map(() => 'message')],
  )
  for (const [i, { id }] of first.events.entries()) {
    const resumed = await tail('ids?offset=0', id)
    assert.deepEqual((await resumed.values(all.length - i)).toSorted(), all.slice(i).toSorted())
    const page = await api.call('records', { params: { name: 'ids' }, query: { from: id! } })
    assert.deepEqual([page.records.length, page.gaps, resumed.gaps], [all.length - i, undefined, []])
  }
})

test('no value can break out of its event, whatever its bytes and size', async () => {
  await create('framing')
  const reader = await tail('framing')
  const values = [
    { text: 'a\n\nid: 0:0\r\rdata: x\u2028' },
    { base64: 'AP8KCg==' },
    null,
    { text: '"'.repeat(900_000) },
  ]
  for (const value of values) await send('framing', value)
  await reader.values(values.length)
  assert.deepEqual(
    reader.records.map(({ value }) => value),
    values,
  )
})

test('a record comes when its transaction commits, and an aborted one never', async (context) => {
  await create('payments')
  const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(node.bootstrap, 'the node') })
  context.after(() => client.close())
  const producer = new TransactionalProducer(client, { transactionalId: 'payments' })
  await producer.init()
  const [committed, all] = [await tail('payments'), await tail('payments?isolation=read_uncommitted')]
  for (const [i, end] of (['abort', 'commit'] as const).entries()) {
    await producer.begin()
    await producer.send({ topic: 'payments', key: null, value: Buffer.from(end) })
    await all.values(i + 1)
    assert.deepEqual(committed.records, [])
    await producer[end]()
  }
  assert.deepEqual(await committed.values(1), ['commit'])
  assert.deepEqual(await (await tail('payments?offset=0')).values(1), ['commit'])
})

test('filters and schemas apply as in a page, and the id moves past rejected records', async () => {
  await create('typed')
  const registered = await fetch(`http://127.0.0.1:${node.http!.port}/schema-registry/subjects/typed-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema: '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}' }),
  })
  const { id } = (await registered.json()) as { id: number }
  const query = 'typed?decode=true&jsonPath=n&jsonValue=2'
  const [single, batched] = [await tail(query), await tail(`${query}&batch=true`)]
  for (const n of [1, 2, 3]) await send('typed', { base64: Buffer.from([0, 0, 0, 0, id, n * 2]).toString('base64') })
  for (const reader of [single, batched]) {
    await eventually(() => reader.events.length > 0 && reader.lastId.startsWith('0:3,'))
    assert.deepEqual(
      reader.records.map(({ valueDecoded }) => valueDecoded?.json),
      ['{"n":2}'],
    )
  }
})

test('a tail reads added partitions, and reports trimmed records and a recreated topic', async () => {
  const params = { name: 'changing' }
  await create('changing')
  const reader = await tail('changing')
  await send('changing', 'a')
  await api.call('addPartitions', { params, body: { total: 2 } })
  await send('changing', 'b', 1)
  assert.deepEqual(await reader.values(2), ['a', 'b'])
  await api.call('emptyTopic', { params })
  const late = await tail('changing', reader.events[0]!.id)
  await late.values(0)
  assert.deepEqual(late.gaps, ['0 trimmed', '1 trimmed'])

  await api.call('deleteTopic', { params })
  await eventually(() => reader.isOver)
  assert.partialDeepStrictEqual(reader.events.at(-1), { type: 'problem', data: { code: 'UNKNOWN_TOPIC_OR_PARTITION' } })
  const headers = { 'last-event-id': reader.lastId, accept: 'text/event-stream' }
  const waiting = await TailClient.open(node.http!, 'changing', headers)
  await eventually(() => waiting.isOver)
  assert.partialDeepStrictEqual(waiting.events, [{ type: 'problem', id: reader.lastId }])
  await create('changing')
  await send('changing', 'new')
  const again = await tail('changing', reader.lastId)
  assert.deepEqual([await again.values(1), again.gaps], [['new'], ['0 recreated', '1 recreated']])
})

test('a batch with too many headers is skipped and reported', async () => {
  await create('headers')
  const client = await RawClient.connect(nodeEnv().network, node.listeners[0]!.advertisedPort)
  const headers = Array(BATCH_RECORDS_AND_HEADERS_MAX).fill({ key: new Uint8Array(0), value: null })
  await send('headers', 'before')
  await produce(client, 'headers', buildBatch([{ key: null, value: null, timestampMs: 1, headers }], { codec: 'gzip' }))
  client.close()
  await send('headers', 'after')
  const reader = await tail('headers?offset=0')
  assert.deepEqual([await reader.values(2), reader.gaps], [['before', 'after'], ['0 unreadable']])
})

test('a page keeps only one large decompressed batch of which it needs just the end', async () => {
  await create('packed', 3)
  const client = await RawClient.connect(nodeEnv().network, node.listeners[0]!.advertisedPort)
  const records = [Buffer.alloc(1_000_000), Buffer.from('x')].map((value) => ({ key: null, value, timestampMs: 1 }))
  for (const index of [0, 1, 2]) await produce(client, 'packed', buildBatch(records, { codec: 'gzip' }), { index })
  client.close()
  const reader = await tail('packed?offset=1&batch=true')
  assert.deepEqual(await reader.values(3), ['x', 'x', 'x'])
  assert.equal(reader.events.filter(({ type }) => type === 'message').length, 3)
})

test("a defect that one tail's record reveals ends no other tail", async (context) => {
  await Promise.all([create('failing'), create('healthy')])
  const [failing, healthy] = [await tail('failing?contains=a'), await tail('healthy')]
  const matches = context.mock.method(RecordFilter.prototype, 'matches', () => assert.fail('a planted defect'))
  await send('failing', 'a')
  await eventually(() => failing.isOver)
  matches.mock.restore()
  assert.partialDeepStrictEqual(failing.events.at(-1), { type: 'problem', data: { code: 'INTERNAL' } })
  await send('healthy', 'b')
  assert.deepEqual(await healthy.values(1), ['b'])
})

test('bad input is refused before the stream begins, and an id of another topic is reported', async () => {
  await Promise.all([create('one'), create('other')])
  const refusal = async (target: string, id?: string) => (await tail(target, id)).refusal()
  assert.match(await refusal('absent'), /^404 /)
  assert.match(await refusal('one?partition=1'), /^404 .* partition 0 alone/)
  assert.match(await refusal(`one?partition=1&time=${Date.now() + 3_600_000}`), /^404 .* partition 0 alone/)
  assert.match(await refusal('one?offset=1&time=1'), /^400 .* exclude each other/)
  assert.match(await refusal('one?jsonValue=1'), /^400 .* needs jsonPath/)
  for (const id of ['abc', '0:-1', '0:1,', `0:${2n ** 63n}`])
    assert.match(await refusal('one', id), /^400 .* Last-Event-ID is malformed/)
  const one = await tail('one')
  await one.values(0)
  const other = await tail('other', one.lastId)
  await other.values(0)
  assert.deepEqual(other.gaps, ['0 unverified'])
})

test('a stream has chunks, without which some clients wait for a full buffer, unless it is HTTP/1.0', async (context) => {
  await create('chunks')
  await send('chunks', 'a')
  const streamOf = async (version: string): Promise<string> => {
    const socket = connect(node.http!)
    context.after(() => socket.destroy())
    let text = ''
    socket.on('data', (bytes) => (text += bytes.toString()))
    socket.write(`GET /api/v1/topics/chunks/events?offset=0 HTTP/${version}\r\nhost: 127.0.0.1\r\n\r\n`)
    await eventually(() => text.includes('"text":"a"'))
    return text
  }
  assert.match(await streamOf('1.1'), /transfer-encoding: chunked\r\n(.+\r\n)*\r\n[\da-f]+\r\nretry: /i)
  assert.match(await streamOf('1.0'), /^(?![^]*chunked)[^]*\r\n\r\nretry: [^\r]*$/)
})
