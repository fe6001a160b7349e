// Tests the route that stores raw bodies, on a real node.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { EVENT_LINES_MAX, PRODUCE_BODY_BYTES_MAX } from '#node/admin/api/record-limits.ts'
import type { EventPost } from '#node/admin/testing/post-events.ts'
import { type EventsNode, startEventsNode } from './events-node.ts'

const NDJSON = { 'content-type': 'application/x-ndjson' }
const GZIP = { 'content-encoding': 'gzip' }
let node: EventsNode

before(async () => {
  node = await startEventsNode()
  await node.create('untouched')
})
after(() => node.stop())

async function assertRefused(post: Partial<EventPost>, status: number, message: RegExp): Promise<void> {
  const reply = await node.post({ topic: 'untouched', body: '{}', ...post })
  assert.equal(reply.status, status, reply.text)
  assert.match(reply.error!.message, message)
  assert.deepEqual(await node.read('untouched'), [])
}

test('a body is stored byte for byte, with its content type and the chosen headers', async () => {
  const topic = 'raw'
  await node.create(topic)
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, i) => 255 - i))
  const headers = {
    'content-type': 'image/png',
    'x-author': 'a',
    'x-other': 'b',
    cookie: 'c=d',
    authorization: 'Bearer e',
  }
  const reply = await node.post({ topic, query: 'key=%C3%A4&headers=X-Author,x-absent', headers, body: bytes })
  assert.deepEqual([reply.status, reply.stored, reply.records], [201, 1, [{ partition: 0, offset: 0 }]])
  await node.post({ topic, query: 'keyHeader=x-id', headers: { ...GZIP, 'x-id': '7' }, body: gzipSync('a=1\r\n') })
  await node.post({ topic, body: '' })
  assert.deepEqual(await node.read(topic), [
    { key: 'ä', value: bytes.toString('latin1'), headers: { 'content-type': 'image/png', 'x-author': 'a' } },
    { key: '7', value: 'a=1\r\n', headers: {} },
    { key: null, value: '', headers: {} },
  ])
})

test('no credential and no reserved header can be chosen', async () => {
  const names = 'Authorization proxy-authorization cookie x-api-key x-gitlab-token stripe-signature x-auth-user'
  for (const name of names.split(' ')) {
    await assertRefused({ query: `headers=x-a,${name}` }, 400, /may hold a credential/)
    await assertRefused({ query: `keyHeader=${name}` }, 400, /may hold a credential/)
  }
  await assertRefused({ query: 'headers=chronik-deliver-at' }, 400, /is reserved/)
})

test('NDJSON becomes one record a line, without its byte order mark, line ends and blank lines', async () => {
  const topic = 'lines'
  await node.create(topic)
  const body = '\ufeff{"id":9223372036854775807}\r\n\r\n \t\n {"id":"b"} \n{"id":null}'
  assert.equal((await node.post({ topic, query: 'keyPointer=/id&keyOptional=true', headers: NDJSON, body })).stored, 3)
  assert.equal((await node.post({ topic, headers: NDJSON, body: '\n' })).stored, 0)
  const headers = { 'content-type': 'application/json' }
  assert.deepEqual(await node.read(topic), [
    { key: '9223372036854775807', value: '{"id":9223372036854775807}', headers },
    { key: 'b', value: ' {"id":"b"} ', headers },
    { key: null, value: '{"id":null}', headers },
  ])
  await assertRefused({ query: 'keyPointer=/id', headers: NDJSON, body }, 400, /^line 5 has no value at \/id/)
})

test('with keyOptional, an event that has an object where others have their key is stored', async () => {
  await node.api.call('createTopic', { body: { name: 'expanded', partitions: 1 } })
  const post = { topic: 'expanded', query: 'keyPointer=/customer&keyOptional=true', body: '{"customer":{"id":"c"}}' }
  assert.equal((await node.post(post)).stored, 1)
})

test('a request whose key is unclear stores nothing', async () => {
  await assertRefused({ query: 'key=a&keyHeader=b' }, 400, /only one of/)
  await assertRefused({ query: 'keyHeader=constructor' }, 400, /has no header constructor/)
  await assertRefused({ query: 'keyPointer=id' }, 400, /give a JSON pointer/)
  await assertRefused({ query: 'keyPointer=/a', body: '{"a":[]}' }, 400, /an object or an array/)
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  await assertRefused({ query: 'keyPointer=/a', headers, body: 'payload=%7B%22a%22%3A1%7D' }, 400, /is not JSON/)
})

test('keys go where the Java client sends them, also just after partitions were added', async () => {
  const topic = 'keyed'
  await node.create(topic, { partitions: 2 })
  const keys = Array.from({ length: 30 }, (_, i) => String(2n ** 62n + BigInt(i)))
  const post = { topic, query: 'keyPointer=/id', headers: NDJSON, body: keys.map((id) => `{"id":${id}}`).join('\n') }
  for (const total of [2, 7]) {
    if (total > 2) await node.api.call('addPartitions', { params: { name: topic }, body: { total } })
    assert.deepEqual(
      (await node.post(post)).records?.map(({ partition }) => partition),
      keys.map((key) => partitionOfKey(Buffer.from(key), total)),
    )
  }
})

test('if only some lines are stored, the status is an error that lists the others', async () => {
  const topic = 'small'
  await node.create(topic, { configs: { 'max.message.bytes': '1000' } })
  const { status, error } = await node.post({ topic, headers: NDJSON, body: `1\n\n${'2'.repeat(1000)}\n3\n` })
  assert.equal(status, 413)
  assert.match(error!.message, /^line 3: .*; 2 of 3 events were stored$/)
  const failures = [{ line: 3, status: 'refused', code: 'MESSAGE_TOO_LARGE' }]
  assert.partialDeepStrictEqual(error, { stored: 2, refused: 1, unknown: 0, failures })
  assert.deepEqual(
    (await node.read(topic)).map(({ value }) => value),
    ['1', '3'],
  )
})

test('the limits of a body, before and after decompression', async () => {
  const topic = 'large'
  await node.create(topic)
  const post = { topic, headers: { ...NDJSON, ...GZIP } }
  assert.equal((await node.post({ ...post, body: gzipSync('1\n'.repeat(EVENT_LINES_MAX)) })).stored, EVENT_LINES_MAX)
  await assertRefused({ headers: NDJSON, body: '1\n'.repeat(EVENT_LINES_MAX + 1) }, 413, /more than 10000 events/)
  const padded = (bytes: number): Buffer => gzipSync(Buffer.alloc(bytes, '\n').fill('1', 0, 1), { level: 1 })
  assert.equal((await node.post({ ...post, body: padded(PRODUCE_BODY_BYTES_MAX) })).stored, 1)
  assert.equal((await node.post({ ...post, body: Buffer.concat([gzipSync('1\n2\n'), gzipSync('3')]) })).stored, 3)
  await assertRefused({ headers: GZIP, body: padded(2_000_000) }, 413, /max\.message\.bytes/)
  await assertRefused(
    { headers: post.headers, body: padded(PRODUCE_BODY_BYTES_MAX + 1) },
    413,
    /decompresses to more than/,
  )
  const repeated = { query: `key=${'k'.repeat(50_000)}`, headers: NDJSON, body: '1\n'.repeat(1000) }
  await assertRefused(repeated, 413, /with their keys and headers/)
  await assertRefused({ headers: GZIP, body: gzipSync('cut off').subarray(0, -2) }, 400, /can't be decompressed/)
  await assertRefused({ headers: { 'content-encoding': 'br' } }, 415, /gzip/)
})

test('a CloudEvent in binary mode gets the headers of the Kafka binding', async () => {
  const topic = 'cloud'
  await node.create(topic)
  const headers = {
    ...NDJSON,
    'ce-specversion': '1.0',
    'ce-id': '"a \\"b\\""',
    'ce-source': '/100%',
    'ce-type': 'Euro%20%E2%82%AC',
    'ce-partitionkey': 'p',
  }
  await node.post({ topic, headers, body: '1\n2' })
  const mapped = {
    ce_specversion: '1.0',
    ce_id: 'a "b"',
    ce_source: '/100%25',
    ce_type: 'Euro €',
    ce_partitionkey: 'p',
  }
  assert.deepEqual(await node.read(topic), [{ key: 'p', value: '1\n2', headers: { ...NDJSON, ...mapped } }])
  await assertRefused({ headers: { ...headers, 'ce-id': '' } }, 400, /needs the header ce-id/)
  await assertRefused({ headers: { ...headers, 'ce-id': '%C0%A0' } }, 400, /not percent-encoded UTF-8/)
})

test("a CloudEvent's source stays a URI, whether or not its sender encodes it", async () => {
  const topic = 'sources'
  await node.create(topic)
  const stored = {
    '/Q1%2520a': '/Q1%20a',
    '/Q1%20a': '/Q1%20a',
    '/a%2Fb%5B': '/a%2Fb%5B',
    '/5%25': '/5%25',
    '/a b': '/a%20b',
  }
  for (const source of Object.keys(stored)) {
    const headers = { 'ce-specversion': '1.0', 'ce-id': '1', 'ce-type': 't', 'ce-source': source }
    await node.post({ topic, headers, body: '' })
  }
  assert.deepEqual(
    (await node.read(topic)).map(({ headers }) => headers['ce_source']),
    Object.values(stored),
  )
})

test('structured CloudEvents have their partition key, and a batch becomes one of them for each event', async () => {
  const topic = 'structured'
  await node.create(topic)
  const [ada, keyless] = ['{"id":"1","partitionkey":"ada","data":["],"]}', '{"id": "2"}']
  const structured = { 'content-type': 'application/cloudevents+json' }
  const batch = { 'content-type': 'application/cloudevents-batch+json; charset=utf-8' }
  await node.post({ topic, headers: structured, body: ada })
  assert.equal((await node.post({ topic, headers: batch, body: ` [ ${ada} ,\n${keyless} ] ` })).stored, 2)
  assert.equal((await node.post({ topic, headers: batch, body: '[]' })).stored, 0)
  const keyed = { key: 'ada', value: ada, headers: structured }
  assert.deepEqual(await node.read(topic), [keyed, keyed, { key: null, value: keyless, headers: structured }])
  for (const body of [ada, `[${ada}`, `[${ada},]`, `[${ada},1]`, `[${ada}]x`]) {
    await assertRefused({ headers: batch, body }, 400, /must be a JSON array of objects/)
  }
  await assertRefused({ headers: batch, body: `[${'{},'.repeat(EVENT_LINES_MAX)}{}]` }, 413, /more than 10000 events/)
  await assertRefused({ headers: { 'content-type': 'application/cloudevents-batch+avro' } }, 415, /batch\+json/)
})

test('a page of another site cannot post, whatever its content type', async () => {
  for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'multipart/form-data']) {
    for (const from of [{ origin: 'http://localhost:3000' }, { origin: 'null' }, { 'sec-fetch-site': 'same-site' }]) {
      await assertRefused({ headers: { 'content-type': type, ...from } }, 403, /cross-site/)
    }
  }
  await assertRefused({ headers: { host: 'rebound.invalid' } }, 403, /not a name of this node/)
  await assertRefused({ topic: 'absent' }, 404, /there is no topic absent/)
})

test('NDJSON that is not UTF-8 text is refused with advice, and is one record under another type', async () => {
  const topic = 'encodings'
  await node.create(topic)
  const text = '{"a":"ä"}\r\n{"a":2}\r\n'
  const advice = /must be UTF-8 text.*UTF-16.*content-encoding: gzip/
  const bodies = [
    Buffer.from(`\ufeff${text}`, 'utf16le'),
    Buffer.from('{}\n{}\n', 'utf16le'),
    gzipSync(text),
    Buffer.from(text, 'latin1'),
  ]
  for (const body of bodies) {
    await assertRefused({ headers: NDJSON, body }, 400, advice)
    await assertRefused({ headers: { ...NDJSON, ...GZIP }, body: gzipSync(body) }, 400, advice)
    await node.post({ topic, body })
  }
  await node.post({ topic, headers: NDJSON, body: '\ufeff1\r\n\ufeff\r\n\ufeff2\r\n\ufeff' })
  assert.deepEqual(
    (await node.read(topic)).map(({ value }) => value),
    [...bodies.map((body) => body.toString('latin1')), '1', '2'],
  )
})
