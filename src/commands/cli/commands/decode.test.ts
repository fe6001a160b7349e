// Records with schemas, end to end against a node in this process: `produce --schema`, `consume --decode` and the record browser.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import type { OperationResponse } from '#node/admin/api/operation.ts'
import type { recordOperations } from '#node/admin/api/operations/records.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult } from '../testing/run-command.ts'

type RecordPage = OperationResponse<(typeof recordOperations)['records']>

const BIG = '9007199254740993'
const ORDER = JSON.stringify({
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'item', type: 'string' },
  ],
})

let node: Chronik
before(async () => {
  node = await Chronik.start({
    http: { host: '127.0.0.1', port: 0 },
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
    },
  })
  await chronik('schema register orders-value -', ORDER)
  await chronik('schema register orders-key - --type avro', '"string"')
  await chronik('topic create orders --partitions 1')
})
after(() => node.stop())

function chronik(args: string, input = ''): Promise<CommandRunResult> {
  const environment = { CHRONIK_BOOTSTRAP: node.bootstrap }
  return createCommandRunner(node.bootstrap)(args, { environment, input: [input] })
}

test('CSV and JSON are encoded, and an error names the line and the field', async () => {
  const schemas = '--schema orders-value --key-schema orders-key'
  const csv = `id,item\n${BIG},tea\n9007199254740992,milk\n`
  const sent = await chronik(`produce orders --csv --key-column id --transaction ${schemas}`, csv)
  assert.equal(sent.code, 0, sent.said)
  const lines = '{"id":1,"item":"a"}\n\n{"id":"x","item":"b"}\n{"id":3,"item":"c"}\n'
  const refused = await chronik('produce orders --schema orders-value', lines)
  assert.match(refused.said, /line 3: the value does not match orders-value version 1: field id/)
  assert.match(refused.said, /1 record written/)
  const raw = await chronik('consume orders --json -e --where-key .=none')
  assert.equal(raw.out, '')
  const last = await chronik('consume orders --json -e --from -1')
  assert.match(last.out, /"value":"(\\u0000){4}\\u0001\\u0002\\u0002a"/)
})

test('decoded records are filtered exactly, and can be produced again', async () => {
  const { out } = await chronik(`consume orders --decode --json -e --where id=${BIG}`)
  assert.equal(
    out.replace(/^.*?"key"/, '"key"'),
    `"key":"${BIG}","keySchema":{"id":2,"type":"AVRO"},` +
      `"value":{"id":${BIG},"item":"tea"},"valueSchema":{"id":1,"type":"AVRO"}}\n`,
  )
  assert.match((await chronik('produce copy --json', out)).said, /give --key-schema/)
  await chronik('produce copy --json --schema orders-value --key-schema orders-key', out)
  const copy = await chronik(`consume copy --decode -K -e --where-key .=${BIG}`)
  assert.equal(copy.out, `"${BIG}"\t{"id":${BIG},"item":"tea"}\n`)
})

test('a GUID header is followed, and records that are unframed or undecodable are kept', async () => {
  const shown = await fetch(`http://${hostPort(node.http!)}/schema-registry/schemas/ids/1`)
  const { guid } = (await shown.json()) as { guid: string }
  const header = Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex').toString('base64')
  const records = [
    { value: '\x02\x02a', headersBase64: { __value_schema_id: header } },
    { value: 'plain' },
    { value: '\0\0\0\0\x63?' },
    { value: '\0\0\0\0\x01\x02' },
  ]
  await chronik('produce mixed --json -p 0', JSON.stringify(records))
  const { code, out, said } = await chronik('consume mixed --decode -e')
  assert.equal(out, '{"id":1,"item":"a"}\nplain\n\0\0\0\0\x63?\n\0\0\0\0\x01\x02\n')
  assert.match(said, /mixed-0 offset 2 .* no schema with id 99\n.*mixed-0 offset 3/)
  assert.deepEqual([code, /2 records could not be decoded/.test(said)], [1, true])
})

async function browse(topic: string, query: string): Promise<RecordPage> {
  const url = `http://${hostPort(node.http!)}/api/v1/topics/${topic}/records?offset=0&${query}`
  return (await (await fetch(url)).json()) as RecordPage
}

test('the record browser adds decoded JSON on request, and filters on it', async () => {
  const { records } = await browse('orders', `decode=true&jsonPath=id&jsonValue=${BIG}&key=${BIG}`)
  const json = `{"id":${BIG},"item":"tea"}`
  assert.deepEqual(
    records.map(({ valueDecoded }) => valueDecoded),
    [{ id: 1, type: 'AVRO', subject: 'orders-value', version: 1, json }],
  )
  const [plain] = (await browse('orders', 'limit=1')).records
  assert.deepEqual([plain?.value, plain?.valueDecoded], [records[0]?.value, undefined])
  const mixed = await browse('mixed', 'decode=true&contains=a')
  assert.deepEqual([mixed.records.map(({ offset }) => offset), mixed.undecoded], [[0, 1], 2])
  const unknown = (await browse('mixed', 'decode=true')).records[2]?.valueDecoded
  assert.deepEqual(unknown, { id: 99, error: 'the registry has no schema with id 99' })
})

test('a condition on encoded records asks for --decode, and a group commits none of them', async () => {
  const alone = await chronik('consume orders -e -q --where item=tea')
  assert.match(alone.said, /could not test 3 of 3 records: 3 with a schema id in the value \(add --decode/)
  const member = await chronik('consume orders -e --where item=tea --group picky --commit-skipped')
  assert.deepEqual([alone.code, member.code], [1, 1])
  assert.equal((await chronik('consume orders -e --group picky --format %o,')).out, '0,1,3,')
})

test('plain text gets no warning if the topic names a subject for plain JSON', async () => {
  await chronik('schema register untagged-value - --type json', '{}')
  await chronik('topic create untagged -c chronik.value.schema.subject=untagged-value')
  assert.partialDeepStrictEqual(await chronik('produce untagged -q', '{}'), { code: 0, said: '' })
  const answer = await fetch(`http://${hostPort(node.http!)}/api/v1/topics/untagged/records`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ value: '{}' }),
  })
  assert.doesNotMatch(await answer.text(), /warnings|error/)
})

test('plain text for a topic with a schema is refused, and the HTTP API encodes on request', async () => {
  await chronik('schema register typed-value -', ORDER.replace('Order', 'Typed'))
  await chronik('topic create typed --partitions 1')
  const value = '{"id":1,"item":"a"}'
  assert.match((await chronik('produce typed -q', value)).said, /typed has a schema; add --schema typed-value/)
  const closed = `127.0.0.1:${await freePorts(1)}`
  assert.match((await chronik(`produce typed -q --http ${closed}`, value)).said, /typed has a schema/)
  assert.match((await chronik(`produce typed -q --registry http://${closed}`, value)).said, /typed may have a schema/)
  assert.equal((await chronik('produce typed -q --value-format string', value)).said, '')
  const post = async (body: object): Promise<string> => {
    const answer = await fetch(`http://${hostPort(node.http!)}/api/v1/topics/typed/records`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
    return answer.text()
  }
  assert.match(await post({ value }), /BAD_REQUEST.*typed-value exists/)
  assert.doesNotMatch(await post({ value, valueFormat: 'string' }), /error/)
  const valueSchema = 'typed-value'
  assert.match(await post({ value: '{"id":"x"}', valueSchema }), /BAD_REQUEST.*does not match/)
  assert.match(await post({ value, key: '1.5', keyFormat: 'int64' }), /BAD_REQUEST.*not a valid int64/)
  assert.doesNotMatch(await post({ value, valueSchema, key: BIG, keyFormat: 'int64' }), /warnings|error/)
  const { records } = await browse('typed', `decode=true&keyFormat=int64&key=${BIG}`)
  assert.partialDeepStrictEqual(records, [
    { keyDecoded: { format: 'int64', json: BIG }, valueDecoded: { json: value } },
  ])
  const newest = await fetch(`http://${hostPort(node.http!)}/api/v1/topics/typed/records?limit=1`)
  assert.equal(((await newest.json()) as RecordPage).records.length, 1)
  const second = ORDER.replace('Order', 'Typed').replace(']', ',{"name":"note","type":"string","default":""}]')
  await chronik('schema register typed-value -', second)
  await post({ value, valueSchema, valueVersion: 1 })
  await post({ value, valueSchema })
  const versions = (await browse('typed', 'decode=true')).records.slice(-2).map((one) => one.valueDecoded?.version)
  assert.deepEqual(versions, [1, 2])
  assert.match(await post({ value, valueSchema, valueVersion: 3 }), /BAD_REQUEST.*cannot encode with typed-value/)
  assert.match(await post({ value, keyVersion: 1 }), /keyVersion needs keySchema/)
})

test('references are relative to the context of their schema', async () => {
  await chronik('schema register :.eu:order -', ORDER)
  const fields = [{ name: 'order', type: 'Order' }]
  const references = [{ name: 'Order', subject: 'order', version: 1 }]
  for (const doc of ['first', 'second']) {
    const schema = JSON.stringify({ type: 'record', name: 'Parcel', doc, fields })
    const path = '/schema-registry/subjects/:.eu:parcels-value/versions'
    await fetch(`http://${hostPort(node.http!)}${path}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema, references }),
    })
  }
  const line = '{"order":{"id":1,"item":"a"}}\n'
  await chronik('produce parcels --schema :.eu:parcels-value', line)
  assert.equal((await chronik('consume parcels --decode -e')).out, line)
})

test("the command line and the record browser take the schema of the topic's context, or none", async () => {
  const pay = JSON.stringify({ type: 'record', name: 'Pay', fields: [{ name: 'fee', type: 'long' }] })
  await chronik('schema register :.ch:Pay -', pay)
  await chronik('topic create pay --partitions 1')
  await chronik('produce pay --schema :.ch:Pay', '{"fee":2}\n')
  const browsed = async () => {
    const response = await fetch(`http://${hostPort(node.http!)}/api/v1/topics/pay/records?partition=0&decode=true`)
    return ((await response.json()) as RecordPage).records[0]!.valueDecoded
  }
  const ambiguous = /schema id 1 stands for different schemas in orders-value and :.ch:Pay/
  assert.match((await chronik('consume pay -e --decode')).said, ambiguous)
  assert.match((await browsed())?.error ?? '', ambiguous)
  const registry = `http://${hostPort(node.http!)}/schema-registry/contexts/.ch`
  assert.equal((await chronik(`consume pay -e --registry ${registry}`)).out, '{"fee":2}\n')
  await chronik('topic alter pay --config confluent.schema.validation.context.name=.ch')
  assert.equal((await chronik('consume pay -e --decode')).out, '{"fee":2}\n')
  assert.partialDeepStrictEqual(await browsed(), { json: '{"fee":2}', subject: ':.ch:Pay', version: 1 })
})

test('nothing is committed while the registry is unavailable', async () => {
  const failed = await chronik('consume orders --decode -e --group g --http 127.0.0.1:1')
  assert.match(failed.said, /no schema registry is available/)
  assert.equal((await chronik('consume orders -e --group g --format %o,')).out, '0,1,3,')
})

test('a caller who may not read the subject gets no decoded content', async () => {
  const added = await chronik('acl add --user alice --allow read --topic /subjects/orders-value')
  assert.equal(added.code, 0, added.said)
  const [record] = (await browse('orders', 'decode=true&jsonIn=key&jsonPath=.&jsonValue=9007199254740992')).records
  assert.deepEqual(Object.keys(record?.valueDecoded ?? {}), ['id', 'error'])
  const { records } = await browse('orders', 'decode=true&jsonPath=item')
  assert.deepEqual(records, [])
  const refused = await chronik('consume orders --decode -e')
  assert.deepEqual([refused.code, refused.out], [1, ''])
})

test('the registry of another cluster is refused', async (t) => {
  const other = await Chronik.start({ http: { host: '127.0.0.1', port: 0 } })
  t.after(() => other.stop())
  for (const line of ['consume orders --decode -e', 'produce orders --schema orders-value']) {
    const { code, out, said } = await chronik(`${line} --http ${hostPort(other.http!)}`, '{"id":1,"item":"a"}\n')
    assert.deepEqual([code, out], [1, ''], said)
    assert.ok(said.includes(`belongs to the cluster ${other.clusterId}, but the brokers to ${node.clusterId}`), said)
  }
})

test('Protobuf without a schema id is read with a .proto file and its imports, or with a subject', async () => {
  const directory = await temporaryDirectory()
  after(() => directory.remove())
  const files = {
    'order.proto':
      'syntax = "proto3"; import "item.proto"; message Other { int32 n = 9; } message Order { Item item = 1; }',
    'item.proto': 'syntax = "proto3"; message Item { string name = 1; }',
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(`${directory.path}/${name}`, text)
  await chronik('schema register bytes -', 'syntax = "proto3"; message Bytes { bytes item = 1; }')
  await chronik('schema register number - --type avro', '"int"')
  await chronik('topic create bare --partitions 1')
  await chronik('produce bare --json', `{"valueBase64":"${Buffer.from('\n\x05\n\x03tea').toString('base64')}"}\n`)
  const file = `consume bare -e -q --schema ${directory.path}/order.proto`
  assert.partialDeepStrictEqual(await chronik(`${file} --message bare=Order`), {
    out: '{"item":{"name":"tea"}}\n',
    said: '',
  })
  assert.match((await chronik(file)).said, /decoded as Other, which lacks some of its fields/)
  assert.equal((await chronik('consume bare -e -q --schema bytes')).out, '{"item":"CgN0ZWE="}\n')
  const decoded = async (query: string) => (await browse('bare', query)).records[0]!.valueDecoded
  assert.partialDeepStrictEqual(await decoded('valueSchema=bytes'), { json: '{"item":"CgN0ZWE="}', subject: 'bytes' })
  assert.deepEqual(await decoded('valueSchema=none'), { error: 'the registry has no subject none' })
  assert.match((await decoded('valueSchema=bytes&valueMessage=Other'))?.error ?? '', /no message "Other"/)
  for (const [args, expected] of [
    [`${file} --message Nothing`, /no message "Nothing"; it has Other, Order/],
    [`${file} --proto-path ${directory.path}/none`, /the import item.proto cannot be read/],
    ['consume bare -e --schema number', /only Protobuf/],
    ['consume bare -e --message Order', /--message needs --schema/],
  ] as const) {
    const { code, said } = await chronik(args)
    assert.match(said, expected)
    assert.equal(code, 2)
  }
})

test('an Avro schema is found, and not registered again, whatever the order of its properties', async () => {
  const register = (properties: object) =>
    chronik('schema register price - --type avro --json', JSON.stringify({ type: 'bytes', ...properties }))
  const first = await register({ logicalType: 'decimal', precision: 9, scale: 2 })
  assert.equal((await register({ scale: 2, precision: 9, logicalType: 'decimal' })).out, first.out)
  assert.notEqual((await register({ scale: 2, precision: 8, logicalType: 'decimal' })).out, first.out)
})
