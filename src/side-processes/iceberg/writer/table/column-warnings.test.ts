// Whatever a table's owner or its records do to a column, it goes on receiving its field, or the table gets a warning.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'
import { RestCatalog } from '../../catalog/rest/rest-catalog.ts'
import { RestCatalogClient } from '../../catalog/rest/rest-client.ts'
import { BASE_SCHEMA } from '../../convert/base-schema.ts'
import { planConversion } from '../../convert/rows/conversion-plan.ts'
import { RowChunk } from '../../convert/rows/row-chunk.ts'
import { type IcebergField, nestedColumnsOf } from '../../table/schema.ts'
import { FAKE_CATALOG_URL, FakeRestCatalog } from '../../testing/fake-rest-catalog.ts'
import { committed, MemoryTable } from '../../testing/memory-table.ts'
import { testBatch, type TestRecord, TestRegistry } from '../../testing/test-records.ts'
import { remarkProperties, remarksOf } from '../table-gaps.ts'
import { columnWarningsOf } from './column-warnings.ts'

const TEXT = { type: 'string' }
const ORDER = { city: TEXT, lines: { type: 'array', items: { properties: { item: TEXT } } } }

/** An external table with the columns of `ORDER`. */
async function orders() {
  const [lake, server, registry] = [new MemoryTable(), new FakeRestCatalog(), new TestRegistry()]
  const client = new RestCatalogClient({
    env: { clock: lake.time, outgoingHttp: server },
    url: FAKE_CATALOG_URL,
    properties: {},
  })
  lake.context = {
    ...lake.context,
    catalog: new RestCatalog({ client, warehouse: lake.warehouse, folder: lake.folder, topic: 't' }),
  }
  await lake.create()
  const [spec] = server.metadata!['partition-specs']
  server.metadata = {
    ...server.metadata!,
    schemas: [{ type: 'struct', 'schema-id': 0, fields: BASE_SCHEMA.fields }],
    'last-column-id': BASE_SCHEMA.lastColumnId,
    'partition-specs': [{ ...spec!, fields: [{ ...spec!.fields[0]!, 'source-id': 3 }] }],
  }
  const stored = () => server.metadata!.schemas.at(-1)!
  /** Commits the records, and returns the columns that they fill and the table's warnings. */
  const write = async (...records: TestRecord[]): Promise<string[]> => {
    const table = await lake.load()
    const { schema, days, remarks } = await planConversion(
      registry.request(testBatch(records), { schema: table.schema }),
    )
    const { sets } = days[0]!
    for (const set of sets) for (const row of set.rows) assert.equal(new RowChunk(set, remarks).append(row), undefined)
    const properties = remarkProperties(table.properties, remarksOf(table.properties).addAll(remarks))
    committed(await table.append({ ...(await lake.prepare(table)), schema, properties }))
    const warnings = columnWarningsOf(await lake.load(), { name: 't' } as IcebergTopic).filter(
      (one) => one?.isNote === false,
    )
    return [
      sets[0]!.binding.fields.map(({ name }) => name).join(),
      ...warnings.map((one) => `${one!.kind}: ${one!.message.split(/: |go to |example in /).at(-1)}`),
    ]
  }
  /** Changes the schema as its owner would. A catalog need not keep the earlier ones. */
  const alter = (change: (fields: readonly IcebergField[]) => IcebergField[], { keepsHistory = false } = {}): void => {
    const schema = { ...stored(), 'schema-id': stored()['schema-id'] + 1, fields: change(stored().fields) }
    const lastId = Math.max(server.metadata!['last-column-id'], ...schema.fields.map(({ id }) => id))
    if (!keepsHistory) server.metadata = { ...server.metadata!, schemas: [] }
    server.apply({ action: 'add-schema', schema, 'last-column-id': lastId }, { action: 'set-current-schema' })
  }
  const comments = (): string[] =>
    nestedColumnsOf(stored().fields.slice(BASE_SCHEMA.fields.length)).map(
      ({ path, column }) => `${path}: ${column.doc}`,
    )
  const set = (updates: Record<string, string>): void => server.apply({ action: 'set-properties', updates })
  registry.add('JSON', { properties: ORDER })
  await write('{}')
  return { server, registry, write, alter, comments, set }
}

const commented = (doc: string | undefined) => (fields: readonly IcebergField[]) =>
  JSON.parse(JSON.stringify(fields, (key, value: unknown) => (key === 'doc' ? doc : value))) as IcebergField[]
const renamed = (from: string, name: string) => (fields: readonly IcebergField[]) =>
  fields.map((field) => (field.name === from ? { ...field, name } : field))
const dropped = (name: string) => (fields: readonly IcebergField[]) => fields.filter((field) => field.name !== name)

for (const doc of ['Where the buyer lives', undefined, 'Field "zip"']) {
  test(`columns keep their fields and the comment ${doc}, also through a rename and a new field`, async () => {
    const { registry, write, alter, comments } = await orders()
    alter(commented(doc))
    alter(renamed('city', 'town'))
    registry.add('JSON', { properties: { ...ORDER, zip: TEXT } })
    assert.deepEqual(await write('{}'), ['town,lines,zip'])
    assert.deepEqual(comments(), [`town: ${doc}`, `lines: ${doc}`, `lines.item: ${doc}`, 'zip: Field "zip"'])
  })
}

test('a table of version 0.4 gets its mapping from its earlier schemas', async () => {
  const { server, write, alter } = await orders()
  const { 'chronik.columns': _, ...properties } = server.metadata!.properties!
  server.metadata = { ...server.metadata!, properties }
  alter(commented('Mine'), { keepsHistory: true })
  assert.deepEqual(await write('{}'), ['city,lines'])
})

test('the first format of the mapping is read for ever, and a malformed one stops the table', async () => {
  const { write, alter, set } = await orders()
  alter((fields) => commented('Mine')(dropped('city')(fields)))
  set({
    'chronik.columns': String.raw`[[12,0,"Field \"city\"",15],[13,0,"Field \"lines\"",null],[15,13,"Field \"item\"",null]]`,
  })
  assert.deepEqual(await write('{}'), ['city,lines', 'recreated-columns: city'])
  set({ 'chronik.columns': '[[12,0,"city",null]]' })
  await assert.rejects(write('{}'), /chronik.columns is malformed/)
})

test("a commented column remembers its field's alias without a new schema", async () => {
  const { server, registry, write, alter } = await orders()
  alter(commented('Mine'))
  const valueOf = (field: object) =>
    frameWithSchemaId(
      registry.add('AVRO', { type: 'record', name: 'R', fields: [{ ...TEXT, ...field }] }),
      Buffer.of(0),
    )
  assert.deepEqual(await write(valueOf({ name: 'town', aliases: ['city'] })), ['city'])
  assert.deepEqual(await write(valueOf({ name: 'town' })), ['city'])
  assert.equal(server.metadata!.schemas.length, 1)
})

test('a field stays in its oldest column if a copy is put before it', async () => {
  const { write, alter } = await orders()
  alter((fields) => [{ ...fields.find(({ name }) => name === 'city')!, id: 99, name: 'copy' }, ...fields])
  assert.equal((await write('{}'))[0], 'city,lines')
})

test('a dropped column that returns has a warning until its owner accepts it', async () => {
  const { registry, write, alter, set } = await orders()
  alter(dropped('city'))
  registry.add('JSON', { properties: { zip: TEXT } })
  assert.deepEqual(await write('{}'), ['zip'])
  registry.add('JSON', { properties: ORDER })
  assert.deepEqual(await write('{}'), ['city,lines', 'recreated-columns: city'])
  set({ 'chronik.ignored-settings': 'column:city' })
  assert.deepEqual(await write('{}'), ['city,lines'])
})

test("a field's several columns have a warning only while one has the field's own name", async () => {
  const { registry, write, alter } = await orders()
  registry.add('JSON', { properties: { city: { type: 'integer' } } })
  assert.deepEqual(await write('{}'), ['city_v2'])
  alter((fields) => fields.map((field) => (field.name === 'city_v1' ? { ...field, name: 'city' } : field)))
  assert.match((await write('{}'))[1]!, /^diverted-columns/)
  alter(dropped('city'))
  assert.deepEqual(await write('{}'), ['city_v2'])
})

test("an added or renamed column that takes a later field's name has a warning until it yields", async () => {
  const added = (fields: readonly IcebergField[]): IcebergField[] => [
    ...fields,
    { id: 99, name: 'Town', required: false, type: 'string' },
  ]
  for (const change of [added, renamed('city', 'Town')]) {
    const { registry, write, alter } = await orders()
    alter(change)
    registry.add('JSON', { properties: { town: TEXT, LINES: TEXT, _kafka_key: TEXT } })
    assert.deepEqual(await write('{}'), ['town_1,LINES_1,_kafka_key_1', 'shadowed-columns: town_1 instead of Town'])
    alter(renamed('Town', 'other'))
    assert.equal((await write('{}')).length, 1)
  }
})

test("Debezium's placeholder is named in each of its forms", async () => {
  const { registry, write } = await orders()
  const text = '__debezium_unavailable_value'
  const [longs, doubles] = ['integer', 'number'].map((type) => ({ type: 'array', items: { type } }))
  registry.add('JSON', { properties: { ...ORDER, blob: TEXT, hstore: TEXT, longs, doubles } })
  const codes = [...Buffer.from(text)]
  const similar = Buffer.from(JSON.stringify({ city: `about ${text}`, longs: codes.toReversed() }))
  assert.equal((await write({ key: Buffer.from(text), value: similar })).length, 1)
  const value = {
    lines: [{ item: text }],
    blob: btoa(text),
    hstore: `{"${text}":"${text}"}`,
    longs: codes,
    doubles: codes,
  }
  assert.equal((await write(JSON.stringify(value)))[1], 'unavailable-values: lines.item, blob, hstore, longs, doubles')
})

test('keys whose schemas were not looked up have a warning once any key has fields', async () => {
  const { registry, write } = await orders()
  const known = registry.add('AVRO', avroRecord('Key', { id: 'int' }))
  const keyed = (id: number) => ({ key: frameWithSchemaId(id, Buffer.of(2)) })
  assert.deepEqual(await write(...Array.from({ length: 8 }, (_, i) => keyed(100 + i)), keyed(known)), [''])
  assert.deepEqual(await write(keyed(known)), ['', 'undecoded-keys: partition 0'])
})

test('a Protobuf record that may be either of two messages makes its schema unproven', async () => {
  const { server, registry, write } = await orders()
  const id = registry.add(
    'PROTOBUF',
    'syntax = "proto3"; message M { map<string, string> m = 1; message A { int32 a = 1; } message B { int32 b = 1; } }',
  )
  await write(frameWithSchemaId(id, Buffer.of(4, 0, 2, 8, 1)))
  assert.deepEqual(remarksOf(server.metadata!.properties!).of('unproven-schemas'), ['the Protobuf message of id 2'])
})
