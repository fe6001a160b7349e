// The fixtures must never change. They were written by running this file with `CHRONIK_WRITE_FIXTURE=registry-LEVEL node --test`.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import type { RegistryCommand } from './commands/commands.ts'
import { contentDigest, contentFingerprint } from './content.ts'
import type { SubjectVersion } from './model.ts'
import { type RegistryCall, type RegistryReply, SCHEMA_REGISTRY_RPC } from './rpc.ts'
import { currentMinimumSchemaIds, nextSchemaId } from './state/ids.ts'
import { decodeRegistryRecord, encodeRegistryRecord, type RegistryRecord } from './state/records.ts'
import { RegistryTable } from './state/table.ts'
import { recordNamesOf, schemaIdProblem } from './validation/subject-names.ts'

function schema(subject: string, id: number, more: Partial<SubjectVersion> = {}): RegistryRecord {
  const content = { schemaType: 'AVRO', schema: '"string"', references: [], ...more } as const
  const guid = contentFingerprint(content)
  const value = { subject, version: 1, id, guid, ts: 1_700_000_000_000, deleted: false, ...content }
  return { keytype: 'SCHEMA', key: { subject, version: 1 }, value }
}

const RICH = {
  schemaType: 'JSON',
  schema: '{"$ref":"b"}',
  references: [{ name: 'b', subject: 'b', version: 1 }],
  metadata: { properties: { owner: 'me' } },
  ruleSet: { domainRules: [{ name: 'positive', expr: 'x > 0' }] },
} as const

const RECORDS: readonly RegistryRecord[] = [
  { keytype: 'ID_FLOORS', key: {}, value: { topicId: 't', contexts: { '.': 5 }, otherContexts: 1 } },
  schema('a', 5),
  { keytype: 'CONTEXT', key: { context: '.eu' }, value: { context: '.eu' } },
  schema(':.eu:a', 1, RICH),
  { keytype: 'CONFIG', key: { subject: '' }, value: { compatibilityLevel: 'FULL' } },
  { keytype: 'MODE', key: { subject: ':.eu:' }, value: { mode: 'IMPORT' } },
  { keytype: 'DELETE_SUBJECT', key: { subject: 'a' }, value: { subject: 'a', version: 1 } },
  { keytype: 'RETIRED_ID', key: { context: '.', id: 6 }, value: { digest: contentDigest(RICH) } },
  { keytype: 'SCHEMA', key: { subject: 'gone', version: 1 }, value: null },
]

const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString()

const requester = { principal: { type: 'User', name: 'alice' }, clientHost: '::1', listener: 'HTTP' } as const
const call = (command: RegistryCommand): RegistryCall => ({ command, asker: requester, timeoutMs: 1 })

const { request, response } = SCHEMA_REGISTRY_RPC

function assertAsStored(
  level: number,
  records: readonly RegistryRecord[],
  rpcs: readonly (RegistryCall | RegistryReply)[],
): void {
  const path = join(import.meta.dirname, `fixtures/level-${level}.json`)
  const written = {
    records: records.map(encodeRegistryRecord).map(({ key, value }) => [text(key), text(value)]),
    rpcs: rpcs.map((one) => text('kind' in one ? response.encode(one) : request.encode(one))),
  }
  if (process.env['CHRONIK_WRITE_FIXTURE'] === `registry-${level}`) {
    writeFileSync(path, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  const fixture = JSON.parse(readFileSync(path, 'utf8')) as typeof written
  assert.deepEqual(written, fixture)
  for (const one of rpcs) if ('command' in one) assert.deepEqual(request.decode(request.encode(one)), one)
  const read = fixture.records.map(([key, value]) =>
    decodeRegistryRecord({ key: Buffer.from(key!), value: value ? Buffer.from(value) : null }),
  )
  assert.deepEqual(JSON.parse(JSON.stringify(read)), records)
}

test('the records and RPCs of level 11 keep their encoding', () => {
  assertAsStored(11, RECORDS, [
    call({ kind: 'byId', id: 1, scope: '' }),
    { kind: 'result', result: [1], appliedTo: 2 },
    { kind: 'error', code: 40401, message: 'no' },
    { kind: 'retry' },
  ])
})

test('the records and RPCs of level 15 keep their encoding', () => {
  const records: RegistryRecord[] = [
    { keytype: 'CONFIG', key: { subject: 'a' }, value: { validateNewSchemas: false } },
    schema('a', 1, { metadata: { properties: { 'confluent:version': '1' } } }),
  ]
  const input = { schemaType: 'AVRO', schema: '"string"', references: [], version: -1 } as const
  const planned = { subject: 'a', id: 1, digest: contentDigest(RICH), references: ['b'] }
  const limits = { schemaBytes: 1, versions: 2, freeBytes: 3, freeContexts: 4 }
  assertAsStored(15, records, [
    call({ kind: 'register', subject: 'a', input, normalize: false, force: true }),
    call({ kind: 'referrers', subject: 'a', version: 1, offset: 0, limit: 1, deleted: true }),
    call({ kind: 'setConfig', scope: 'a', config: { validateNewSchemas: false }, clear: ['alias'] }),
    call({ kind: 'deleteMode', scope: ':.eu:', recursive: true }),
    call({ kind: 'reserveIds', context: '.eu', upTo: 7 }),
    call({ kind: 'checkImport', scope: '', versions: [planned], configs: ['a'] }),
    { kind: 'result', result: { versions: [null], configs: ['no'], limits }, appliedTo: 2 },
  ])
})

test('the RPC of level 22 carries the groups of its requester', () => {
  const asker = { ...requester, principal: { ...requester.principal, groups: ['finance'] } }
  assertAsStored(22, [], [{ ...call({ kind: 'byId', id: 1, scope: '' }), asker }])
})

test('the RPCs of payload validation keep their encoding', () => {
  const scope = { context: '.', topic: 't', field: 'value', strategy: 'topic', plainSubject: 's' } as const
  const found = { schemas: [{ type: 'JSON', guid: 'a', references: [{ name: 'n', guid: 'b' }] }], problem: null }
  assertAsStored(
    35,
    [],
    [
      call({ kind: 'payloadSchemas', ...scope }),
      call({ kind: 'payloadSchemas', ...scope, schema: { id: 1 } }),
      call({ kind: 'whyUncheckable', subject: 's' }),
      { kind: 'result', result: found, appliedTo: 2 },
    ],
  )
})

test('a table replayed from a compacted log still knows its highest id, and its size shrinks back', () => {
  const table = new RegistryTable()
  for (const record of RECORDS.filter(({ keytype }) => keytype !== 'SCHEMA')) table.apply(record)
  assert.equal(table.highestIds.get('.')?.highest, 6)
  const { counts } = table
  for (const record of RECORDS) table.apply(record)
  assert.equal(table.version('a', 1)?.deleted, true)
  for (const subject of ['a', ':.eu:a']) {
    table.apply({ keytype: 'SCHEMA', key: { subject, version: 1 }, value: null })
  }
  assert.deepEqual(table.counts, counts)
})

test('an unknown key type is skipped, and a malformed record is reported', () => {
  const decode = (key: string) => decodeRegistryRecord({ key: Buffer.from(key), value: Buffer.from('{}') })
  assert.equal(decode('{"keytype":"NOOP"}'), undefined)
  assert.throws(() => decode('{"keytype":"SCHEMA","subject":"a","version":1}'), ProtocolError)
  assert.throws(() => decode('text'), ProtocolError)
})

test('a version that was stored without a timestamp can be forwarded', () => {
  const record = decodeRegistryRecord({
    key: Buffer.from('{"keytype":"SCHEMA","subject":"a","version":1}'),
    value: Buffer.from(JSON.stringify({ ...schema('a', 1).value, ts: undefined })),
  })
  const reply = response.encode({ kind: 'result', result: record?.value, appliedTo: 1 })
  assert.deepEqual(response.decode(reply, call({ kind: 'byId', id: 1, scope: '' })), {
    kind: 'result',
    result: schema('a', 1, { ts: 0 }).value,
    appliedTo: 1,
  })
})

test('record names of Protobuf schemas include nested messages', () => {
  const proto =
    'syntax = "proto3";\npackage shop;\n\nmessage A {\n  string s = 1 [json_name = "} message X {"];\n' +
    '  enum E {\n    Z = 0;\n  }\n  message B {\n  }\n}\nmessage C {}\n'
  const names = recordNamesOf({ schemaType: 'PROTOBUF', schema: proto, references: [] })
  assert.deepEqual(names, ['shop.A', 'shop.A.B', 'shop.C'])
  const grouped = 'message A {\n  optional group G = 1 {\n    message B {}\n  }\n}\n'
  const inGroup = recordNamesOf({ schemaType: 'PROTOBUF', schema: grouped, references: [] })
  assert.deepEqual(inGroup, ['A', 'A.G', 'A.G.B'])
})

test("schema id validation follows the alias of a topic's subject", () => {
  const table = new RegistryTable()
  table.apply(schema('shared', 1))
  table.apply({ keytype: 'CONFIG', key: { subject: 't-value' }, value: { alias: 'shared' } })
  const question = { schema: { id: 1 }, context: '.', field: 'value', strategy: 'topic' } as const
  assert.equal(schemaIdProblem(table, { ...question, topic: 't' }), undefined)
  assert.match(schemaIdProblem(table, { ...question, topic: 'u' }) ?? '', /not registered/)
})

test('a restored log that ends before its id floors still skips ids', () => {
  const table = new RegistryTable()
  assert.equal(nextSchemaId(table, currentMinimumSchemaIds(table, 'new', 0), '.'), 1)
  table.apply(schema('a', 5))
  assert.equal(nextSchemaId(table, currentMinimumSchemaIds(table, 'new', 0), '.'), 100_006)
})
