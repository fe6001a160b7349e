// Sends opened messages again, and compares the stored copies with the bytes that were first produced.

import { isDeepStrictEqual } from 'node:util'
import type { RecordPage, RecordRow } from '../../../console/api/types.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { SASL_WITH_ACLS_SETTINGS, withSecuredConsole } from './console-guarded.ts'
import type { ConsoleFixture } from './console.ts'

export function resendTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'send again: unedited messages are byte-identical', run: () => unedited(bench) },
    { name: 'send again: a large message is sent whole', run: () => large(bench) },
    { name: 'send again: an edit changes nothing else', run: () => edited(bench) },
    ...SCHEMA_KINDS.map((kind) => ({
      name: `send again: ${kind.schemaType} keeps its schema version`,
      run: () => ownSchema(bench.console, kind),
    })),
    { name: 'send again: to a topic with another schema', run: () => otherSchema(bench.console) },
    { name: 'send again: the partition', run: () => partitions(bench) },
    { name: 'send again: dead letters, schedules and internal topics', run: () => specialTopics(bench) },
    { name: 'send again: double clicks, refusals and lost responses', run: () => once(bench) },
    { name: 'send again: needs Write on the target', run: () => readOnly(bench) },
  ]
}

type Content = Omit<ProducerRecord, 'topic'>

const bytes = (text: string): Buffer => Buffer.from(text)
const header = (key: string | Buffer, value: string | Buffer | null) => ({
  key: Buffer.from(key),
  value: value === null ? null : Buffer.from(value),
})
const BINARY = Buffer.from(Array.from({ length: 256 }, (_, i) => i))
const ODD_HEADERS = [
  header('twice', 'a'),
  header('null', null),
  header('twice', 'b\r\nc\n'),
  header('', ''),
  header(Buffer.of(0xff, 0xfe), BINARY),
]

async function fill(
  { console, cluster }: ConsoleFixture,
  topic: { readonly name: string; readonly partitions?: number; readonly configs?: object },
  contents: readonly Content[] = [],
): Promise<void> {
  await console.api('/topics', 'POST', { partitions: 1, ...topic })
  await withClusterAt(nodeEnv(), cluster.bootstrap(), async (client) => {
    const producer = new Producer(client)
    for (const content of contents) await producer.send({ topic: topic.name, ...content })
    await producer.close()
  })
}

async function openDialog(console: ConsolePage, topic: string, offset = 0, to?: string): Promise<void> {
  await console.go('messages')
  await console.shows('Select a topic.')
  await console.go(`messages/${topic}?from=oldest`)
  await console.press(new RegExp(`^Message ${offset} of`))
  await console.press('Send again')
  if (to !== undefined) await console.fill('To topic', to)
}

async function stored(console: ConsolePage, topic: string): Promise<readonly RecordRow[]> {
  return (await console.api<RecordPage>(`/topics/${topic}/records?offset=0&decode=true`)).records
}

function contentOf({ key, value, headers }: RecordRow): Content {
  const raw = (data: RecordRow['key']): Buffer | null =>
    data && ('text' in data ? bytes(data.text) : Buffer.from(data.base64, 'base64'))
  return {
    key: raw(key),
    value: raw(value),
    headers: headers.map((one) =>
      header(one.keyBase64 === undefined ? one.key : Buffer.from(one.keyBase64, 'base64'), raw(one.value)),
    ),
  }
}

async function unedited(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const contents = [
    { key: BINARY, value: BINARY, headers: ODD_HEADERS },
    { key: bytes(''), value: null, headers: [] },
    { key: null, value: bytes(''), headers: [] },
    { key: bytes('\ufeff k\n'), value: bytes('{"id": 9223372036854775807,"id":1.0,\r\n"ü":"\\u00fc"}\r'), headers: [] },
  ]
  await fill(bench, { name: 'originals' }, contents)
  await fill(bench, { name: 'copies' })
  for (const offset of contents.keys()) {
    await openDialog(console, 'originals', offset, 'copies')
    // Looking at the editors is no edit.
    for (const part of ['key', 'value']) await console.press(new RegExp(`^Edit ${part}$`))
    await console.shows('Not edited')
    await console.submit('Send')
    await console.shows(`Sent to copies, partition 0, offset ${offset}.`)
  }
  equal((await stored(console, 'copies')).map(contentOf), contents, 'the copies')
}

async function large(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const content = { key: bytes('k'.repeat(5000)), value: Buffer.alloc(900_000, BINARY), headers: [] }
  await fill(bench, { name: 'bulky' }, [content])
  await openDialog(console, 'bulky')
  await console.shows('These are the first 32 kB of 900 kB.')
  await console.submit('Send')
  check(isDeepStrictEqual(contentOf((await stored(console, 'bulky'))[1]!), content), 'the copy differs')
}

async function edited(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const { page } = console
  const value = '{"id":9223372036854775807,\r\n"state":"failed"}'
  await fill(bench, { name: 'edits' }, [{ key: BINARY, value: bytes(value), headers: ODD_HEADERS }])
  await openDialog(console, 'edits')
  await console.press(/^Edit value$/)
  await page.keyboard.insertText(' ')
  await console.press('Edit value of header 2')
  await page.getByLabel('Encoding of value of header 2').selectOption('hex')
  await console.fill('New value of header 2', '0g')
  await console.press(/^Send$/)
  await console.shows('The value of header 2 is not a valid hex')
  await console.fill('New value of header 2', '00 ff')
  await console.press('Remove header 1')
  await console.press('Add header')
  await page.getByLabel('Name of header 5').and(page.locator(':focus')).fill('by')
  await console.shows('Edited: value, headers.')
  await console.submit('Send')
  const headers = [header('null', Buffer.of(0, 0xff)), ...ODD_HEADERS.slice(2), header('by', '')]
  equal(
    contentOf((await stored(console, 'edits'))[1]!),
    { key: BINARY, value: bytes(` ${value}`), headers },
    'the copy',
  )
}

const avro = (...more: object[]): string =>
  JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'id', type: 'long' }, ...more] })
const proto = (more = ''): string => `syntax = "proto3"; message Other {} message R { int64 id = 1; ${more} }`

const SCHEMA_KINDS = [
  { schemaType: 'AVRO', first: avro(), second: avro({ name: 'note', type: 'string', default: '' }) },
  { schemaType: 'PROTOBUF', first: proto(), second: proto('string note = 2;'), valueMessage: 'R' },
  { schemaType: 'JSON', first: '{"type":"object"}', second: '{"type":"object","title":"R"}' },
]

type SchemaKind = (typeof SCHEMA_KINDS)[number]

/** Creates a topic with one message, whose schema is no longer the latest. */
async function fillWithSchema(console: ConsolePage, topic: string, kind: SchemaKind): Promise<void> {
  const { schemaType, first, second, valueMessage } = kind
  const register = async (schema: string): Promise<void> => {
    const url = `${console.origin}/schema-registry/subjects/${topic}-value/versions`
    const response = await console.page.request.post(url, { data: { schemaType, schema } })
    check(response.ok(), await response.text())
  }
  await console.api('/topics', 'POST', { name: topic, partitions: 1 })
  await register(first)
  const value = '{"id":9007199254740993}'
  await console.api(`/topics/${topic}/records`, 'POST', { value, valueSchema: `${topic}-value`, valueMessage })
  await register(second)
}

async function ownSchema(console: ConsolePage, kind: SchemaKind): Promise<void> {
  const topic = `again-${kind.schemaType}`
  await fillWithSchema(console, topic, kind)
  await openDialog(console, topic)
  await console.submit('Send')
  await openDialog(console, topic)
  await console.press(/^Edit value$/)
  const shown = await console.page.getByLabel('New value').inputValue()
  await console.fill('New value', shown.replace('993', '995'))
  await console.submit('Send')
  const [original, copy, changed] = await stored(console, topic)
  equal(contentOf(copy!), contentOf(original!), 'the copy')
  const json = original!.valueDecoded!.json!.replace('9007199254740993', '9007199254740995')
  equal(changed!.valueDecoded, { ...original!.valueDecoded, json }, 'the edited value')
}

async function otherSchema(console: ConsolePage): Promise<void> {
  await fillWithSchema(console, 'from-avro', SCHEMA_KINDS[0]!)
  await fillWithSchema(console, 'to-protobuf', SCHEMA_KINDS[1]!)
  await openDialog(console, 'from-avro', 0, 'to-protobuf')
  await console.shows('have the schema to-protobuf-value, but this value has from-avro-value')
  await console.press(/^Edit value$/)
  await console.page.getByLabel('Encoding of value').selectOption('topic-schema')
  await console.submit('Send')
  const { type, version, message } = (await stored(console, 'to-protobuf'))[1]!.valueDecoded!
  equal([type, version, message], ['PROTOBUF', 2, 'R'], 'the converted value')
}

async function partitions(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const hashed = partitionOfKey(bytes('k'), 4)
  const [original, other] = [(hashed + 1) % 4, (hashed + 2) % 4]
  await fill(bench, { name: 'spread', partitions: 4 }, [{ partition: original, key: bytes('k'), value: bytes('v') }])
  await fill(bench, { name: 'spread-too', partitions: 4 })
  const sendsTo = async (topic: string, partition: number): Promise<void> => {
    await console.submit('Send')
    await console.shows(`Sent to ${topic}, partition ${partition},`)
  }
  await openDialog(console, 'spread')
  await sendsTo('spread', original)
  await openDialog(console, 'spread', 0, 'spread-too')
  await sendsTo('spread-too', hashed)
  await openDialog(console, 'spread', 0, 'spread-too')
  const select = console.page.getByRole('dialog').getByRole('combobox', { name: 'Partition' })
  await select.selectOption(String(other))
  await sendsTo('spread-too', other)
  await openDialog(console, 'spread')
  await console.press('Edit key')
  await console.fill('New key', 'another')
  equal(await select.inputValue(), '', 'the partition of an edited key')
  await console.press('Cancel')
}

async function specialTopics(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const headers = [header('trace', '1'), header('__dlq.errors.topic', 'work'), header('__dlq.errors.offset', '7')]
  await fill(bench, { name: 'dlq.work' }, [{ key: null, value: bytes('job'), headers }])
  await fill(bench, { name: 'work' })
  await openDialog(console, 'dlq.work', 0, 'work')
  await console.shows('This dead letter keeps its error headers')
  await console.press('Remove these headers')
  await console.submit('Send')
  equal(contentOf((await stored(console, 'work'))[0]!).headers, headers.slice(0, 1), 'the headers')

  await console.api('/topics/work/schedules', 'POST', { id: 'later', delayMs: 3_600_000, value: 'job' })
  await openDialog(console, 'work-scheduled')
  await console.shows('replaces the pending schedule with the same key')
  await console.submit('Send')
  const [schedule, again] = await stored(console, 'work-scheduled')
  equal(contentOf(again!), contentOf(schedule!), 'the schedule')
  await openDialog(console, 'work-scheduled', 0, 'work')
  await console.shows('Scheduling headers work only in a schedule topic.')

  await console.api('/groups/resenders/offsets', 'POST', { topic: 'work', to: 'latest' })
  const refusals = { __consumer_offsets: 'Only the cluster writes to', wrok: 'There is no topic wrok' }
  for (const [topic, refusal] of Object.entries(refusals)) {
    await console.fill('To topic', topic)
    await console.shows(refusal)
    check(await console.page.getByRole('button', { name: 'Send', exact: true }).isDisabled(), `${topic} is offered`)
  }
  await console.press('Cancel')
}

async function once(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const { page } = console
  await fill(bench, { name: 'once' }, [{ key: null, value: bytes('v'.repeat(2000)) }])
  await fill(bench, { name: 'small', configs: { 'max.message.bytes': '1000' } })
  const send = page.getByRole('button', { name: 'Send', exact: true })
  await openDialog(console, 'once')
  await send.dblclick()
  await console.shows('Sent to once, partition 0, offset 1.')
  await openDialog(console, 'once')
  await send.and(page.locator(':enabled')).waitFor()
  await page.evaluate(`for (const _ of [1, 2]) document.querySelector('dialog form').requestSubmit()`)
  await console.shows('Sent to once, partition 0, offset 2.')

  await openDialog(console, 'once', 0, 'small')
  await send.click()
  await console.shows(/^Not sent: /)
  await console.fill('To topic', 'once')
  await page.route('**/records/batch', (route) => route.fetch().then(() => route.abort()), { times: 1 })
  await send.click()
  await console.shows('The message may have been stored')
  await console.press('Cancel')
  await page.locator(':focus', { hasText: /^Send again$/ }).waitFor()
  equal(console.complaints(/ERR_FAILED|status of 413/), [], 'complaints of the page')
  equal([(await stored(console, 'once')).length, (await stored(console, 'small')).length], [4, 0], 'the messages')
}

function readOnly(bench: ConsoleFixture): Promise<void> {
  const settings = [...SASL_WITH_ACLS_SETTINGS, 'allow.everyone.if.no.acl.found=true']
  return withSecuredConsole(bench, { name: 'read-only', secret: 'ann:right', settings }, async (console) => {
    const post = async (path: string, data: object): Promise<void> => {
      const headers = { authorization: `Basic ${btoa('ann:right')}` }
      const response = await console.page.request.post(`${console.origin}/api/v1${path}`, { headers, data })
      check(response.ok(), await response.text())
    }
    for (const name of ['ledger', 'scratch']) await post('/topics', { name, partitions: 1 })
    await post('/topics/ledger/records', { value: 'v' })
    const acl = { principal: 'User:ann', host: '*', permission: 'allow', resource: 'topic', prefix: false }
    await post('/acls', { acl: { ...acl, operation: 'read', name: 'ledger' } })
    await console.fill('User', 'ann')
    await console.fill('Password', 'right')
    await console.submit('Log in')
    await openDialog(console, 'ledger')
    await console.press(/^Send$/)
    await console.shows('not authorized to access topic ledger: the ACL operation Write is required')
    await console.fill('To topic', 'scratch')
    await console.submit('Send')
    await console.shows('Sent to scratch, partition 0, offset 0.')
  })
}
