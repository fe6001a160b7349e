import assert from 'node:assert/strict'
import { test } from 'node:test'
import avsc from 'avsc'
import * as header from '#foundation/records/batch-header.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'
import type { IcebergField, IcebergSchema } from '../../table/schema.ts'
import { fieldTexts, testBatch, type TestRecord, TestRegistry } from '../../testing/test-records.ts'
import { BASE_SCHEMA } from '../base-schema.ts'
import { originText, parseOrigin } from '../columns/column-origin.ts'
import { type ConvertRequest, UnusableTableError } from '../converter.ts'
import { planConversion, type PlannedRow } from './conversion-plan.ts'

const DAY_MS = 86_400_000
const valueFields = (schema: IcebergSchema): IcebergField[] => schema.fields.slice(BASE_SCHEMA.fields.length)

class Registry extends TestRegistry {
  /** Registers a record with these fields, and returns its encoder. */
  avro(fields: Readonly<Record<string, unknown>>): (value: object) => Uint8Array {
    const schema = avroRecord('Row', fields)
    const id = this.add('AVRO', schema)
    const type = avsc.Type.forSchema(schema as avsc.Schema)
    return (value) => frameWithSchemaId(id, type.toBuffer(value))
  }
}

/** Converts each record separately, with the schema as it would be read from the table after a restart. */
async function evolve(
  registry: TestRegistry,
  records: readonly TestRecord[],
  schema = BASE_SCHEMA,
): Promise<IcebergSchema> {
  for (const record of records) {
    const plan = await planConversion(registry.request(testBatch([record]), { schema }))
    schema = JSON.parse(JSON.stringify(plan.schema)) as IcebergSchema
  }
  for (const record of records) {
    const plan = await planConversion(registry.request(testBatch([record]), { schema }))
    assert.equal(plan.schema, schema, 'a schema that has been seen changes nothing')
  }
  return schema
}

const columnsAfter = async (registry: TestRegistry, records: readonly TestRecord[]): Promise<string[]> =>
  fieldTexts(valueFields(await evolve(registry, records)))

/** Returns the rows of each conversion that the request takes. */
async function prefixes(request: ConvertRequest, bytesMax?: number): Promise<PlannedRow[][]> {
  const { days, rest } = await planConversion(request, bytesMax)
  const rows = days.flatMap(({ sets }) => sets.flatMap((set) => set.rows))
  if (rest === undefined) return [rows]
  return [rows, ...(await prefixes({ ...request, runs: [rest.run, ...request.runs.slice(rest.index + 1)] }, bytesMax))]
}

const offsetsOf = (all: PlannedRow[][]): number[][] => all.map((rows) => rows.map(({ record }) => record.offset))

test('a column is widened where Iceberg allows it, and any other type gets a new column', async () => {
  const registry = new Registry()
  const decimal = (precision: number, scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision, scale })
  const d = Buffer.of(1)
  const records = [
    registry.avro({ n: 'int', f: 'float', d: decimal(5, 2) })({ n: 1, f: 1, d }),
    registry.avro({ n: 'long', f: 'double', d: decimal(20, 2) })({ n: 1, f: 1, d }),
    registry.avro({ n: 'string', f: 'float', d: decimal(20, 3) })({ n: '', f: 1, d }),
    registry.avro({ n: ['int', 'string'], n_v2: 'boolean' })({ n: 1, n_v2: true }),
    registry.avro({ n: { type: 'long', logicalType: 'timestamp-nanos' } })({ n: 1 }),
  ]
  assert.equal(
    (await columnsAfter(registry, records)).join(', '),
    'n_v1 long, f double, d_v1 decimal(20,2), n_v2 string, d_v2 decimal(20,3), n_v3 string, n_v2_1 boolean, n_v4 long',
  )
})

test('Protobuf fields are matched by number within a message, and by name between messages', async () => {
  const registry = new Registry()
  const first = registry.add(
    'PROTOBUF',
    'syntax = "proto3"; message A { int32 id = 1; string note = 2; } message B { string why = 2; int32 id = 3; }',
  )
  const second = registry.add('PROTOBUF', 'syntax = "proto3"; message A { int64 key = 1; string note = 5; }')
  const empty = (id: number, ...indexes: number[]): Uint8Array => frameWithSchemaId(id, Buffer.from(indexes))
  const schema = await evolve(registry, [empty(first, 0), empty(first, 2, 2), empty(second, 0)])
  assert.deepEqual(fieldTexts(valueFields(schema)), [
    'id long',
    'note_v1 string',
    'why string',
    '_kafka_schema string',
    'note_v2 string',
  ])
})

test('the text that maps a field to its column never changes', () => {
  const texts = {
    'Field "a"': { source: 'a', protoField: undefined, encoding: undefined },
    'Field "\\"\\n\\u0085. ", as JSON': { source: '"\n\u0085. ', protoField: undefined, encoding: 'JSON' },
    'Field "t", as microseconds since midnight': {
      source: 't',
      protoField: undefined,
      encoding: 'microseconds since midnight',
    },
    'Field "t", as nanoseconds since 1970': { source: 't', protoField: undefined, encoding: 'nanoseconds since 1970' },
    'Field "id", number 3 of "shop.Order"': {
      source: 'id',
      protoField: { message: 'shop.Order', number: 3 },
      encoding: undefined,
    },
  } as const
  for (const [text, origin] of Object.entries(texts)) {
    assert.equal(originText(origin), text)
    assert.deepEqual(parseOrigin(text), origin)
    assert.deepEqual(parseOrigin(`${text}. A user's remark`), origin)
  }
  assert.equal(parseOrigin('Field "a" is mine'), undefined)
})

test('names that an engine would confuse or refuse are changed', async () => {
  const registry = new Registry()
  const names = [
    'ID',
    'id',
    'a.b',
    'a_b',
    'say "hi"',
    '',
    '_partition',
    '_POS',
    '_kafka_timestamp_day',
    'größe',
    'x'.repeat(256),
  ]
  registry.add('JSON', { properties: Object.fromEntries(names.map((name) => [name, { type: 'string' }])) })
  assert.equal(
    valueFields(await evolve(registry, ['{}']))
      .map(({ name }) => name)
      .join(' '),
    'ID_1 id a_b_1 a_b say__hi_ _1 _partition_1 _POS_1 _kafka_timestamp_day_1 größe',
  )
})

test('fields beyond 1,000 columns stay in the value', async () => {
  const registry = new Registry()
  const wide = Object.fromEntries(Array.from({ length: 988 }, (_, i) => [`f${i}`, 'int']))
  const values = Object.fromEntries(Object.keys(wide).map((name) => [name, 0]))
  const inner = avroRecord('Inner', { a: 'int', b: 'int' })
  const records = [registry.avro(wide)(values), registry.avro({ s: inner, t: 'int' })({ s: { a: 1, b: 2 }, t: 3 })]
  const { schema, days } = await planConversion(registry.request(testBatch(records)))
  assert.deepEqual(fieldTexts(schema.fields.slice(-2)), ['f987 int', 's struct<a int>'])
  assert.deepEqual(
    days[0]!.sets.map(({ keepsValues }) => keepsValues),
    [false, true],
  )
})

test('bytes that only look like a record of a schema add no columns', async () => {
  const registry = new Registry()
  registry.avro({ text: 'string' })
  assert.deepEqual(await columnsAfter(registry, [frameWithSchemaId(1, Buffer.of(100))]), [])
})

test("others may renumber, rename and add columns, but not change Kafka's", async () => {
  const registry = new Registry()
  const record = registry.avro({ a: 'int', b: 'int' })({ a: 1, b: 2 })
  const renumbered = BASE_SCHEMA.fields.map((field) => ({ ...field, id: field.id + 20 }))
  const foreign: IcebergField = { id: 40, name: 'A', required: false, type: 'int' }
  const { fields, lastColumnId } = await evolve(registry, [record], {
    fields: [...renumbered, foreign],
    lastColumnId: 50,
  })
  assert.deepEqual(
    fields.slice(-2).map(({ id, name }) => `${id} ${name}`),
    ['51 a_1', '52 b'],
  )
  const changed = (from: string, change: Partial<IcebergField>): ConvertRequest => {
    const schema = {
      fields: fields.map((field) => (field.name === from ? { ...field, ...change } : field)),
      lastColumnId,
    }
    return registry.request(testBatch([record]), { schema })
  }
  const { days } = await planConversion(changed('b', { name: 'c' }))
  assert.deepEqual(
    days[0]!.sets[0]!.binding.fields.map(({ name }) => name),
    ['a_1', 'c'],
  )
  await assert.rejects(planConversion(changed('_kafka_key', { name: 'key' })), UnusableTableError)
  await assert.rejects(planConversion(changed('A', { required: true })), UnusableTableError)
})

test('an unreachable registry fails the conversion, whereas an unknown id fails one record', async () => {
  const registry = new Registry()
  const request = registry.request(testBatch([frameWithSchemaId(7, Buffer.of()), 'plain']))
  const [rows] = await prefixes(request)
  assert.deepEqual(
    rows!.map(({ error }) => error),
    ['no such schema', 'the value names no schema, and the subject t-value has no JSON Schema'],
  )
  registry.byId = () => Promise.reject(new Error('unreachable'))
  await assert.rejects(planConversion(request), /unreachable/)
  await planConversion({ ...request, mode: 'raw' })
})

test('a conversion ends at its limits, and the next continues with the following record', async () => {
  const registry = new Registry()
  const scattered = testBatch(
    [0, 1, 0, 2, 3, 4].map((day) => ({ timestampMs: day * DAY_MS })),
    10,
  )
  assert.deepEqual(offsetsOf(await prefixes(registry.request(scattered, { filesMax: 2 }))), [
    [10, 12, 11],
    [13, 14],
    [15],
  ])

  const large = (offset: number): Uint8Array => testBatch(['x'.repeat(600), ''], offset, { codec: 'gzip' })
  const runs = [
    { partition: 0, from: 1, batches: Buffer.concat([large(0), large(2), large(9)]) },
    { partition: 1, from: 0, batches: large(20) },
  ]
  assert.deepEqual(offsetsOf(await prefixes(registry.request(scattered, { runs }), 1000)), [
    [1, 2, 3],
    [9, 10, 20, 21],
  ])

  const ids = Array.from({ length: 1001 }, (_, i) => frameWithSchemaId(i + 1, Buffer.of()))
  assert.deepEqual(
    (await prefixes(registry.request(testBatch(ids)))).map(({ length }) => length),
    [1000, 1],
  )
})

test('an unreadable batch becomes one row that holds it', async () => {
  const undecompressable = testBatch(['a', 'b'], 0, { codec: 'zstd' }).fill(7, header.BATCH_HEADER_BYTES)
  const miscounted = testBatch(['c', 'd'], 2)
  header.putInt32(miscounted, header.RECORD_COUNT_FIELD_POS, 1)
  const batches = Buffer.concat([undecompressable, miscounted, testBatch(['e'], 4)])
  const [rows = []] = await prefixes(new Registry().request(batches, { mode: 'raw' }))
  assert.deepEqual(offsetsOf([rows]), [[0, 2, 4]])
  assert.deepEqual(rows[0]!.record.value, Buffer.from(undecompressable))
  assert.match(rows[0]!.error!, /offsets 0 to 1 is unreadable/)
  assert.match(rows[1]!.error!, /2 records, but declares 1/)
})

test('a batch that decompresses to more than 64 MiB has a row for each record', async () => {
  const batch = testBatch([new Uint8Array(64 * 1024 * 1024), 'a'], 0, { codec: 'zstd' })
  assert.deepEqual(offsetsOf(await prefixes(new Registry().request(batch, { mode: 'raw' }))), [[0, 1]])
})

test('a record with too many headers keeps them in their encoding', async () => {
  const headers = Array.from({ length: 100_001 }, () => ({ key: Buffer.of(), value: null }))
  const [[row] = []] = await prefixes(new Registry().request(testBatch([{ headers }])))
  assert.match(row!.error!, /more than 100000 headers/)
  assert.deepEqual(
    row!.record.headers.map(({ value }) => Buffer.from(value!)),
    [Buffer.alloc(200_002, Buffer.of(0, 1))],
  )
})

const debezium = (name: string) => ({ type: 'long', 'connect.name': `io.debezium.time.${name}` })

/** Returns the names of the columns that the record's fields go to, and the table's schema afterwards. */
async function targets(registry: TestRegistry, record: TestRecord, schema: IcebergSchema) {
  const plan = await planConversion(registry.request(testBatch([record]), { schema }))
  const names = plan.days[0]!.sets[0]!.binding.fields.map(({ name, type }) => `${name} ${type.kind}`)
  return { names, schema: JSON.parse(JSON.stringify(plan.schema)) as IcebergSchema }
}

test('a column of an older table keeps its type and its unit, and a new table has the declared type', async () => {
  const old = new Registry()
  const table = await evolve(old, [old.avro({ seen: 'long', paid: 'string' })({ seen: 1, paid: '' })])
  const registry = new Registry()
  const paid = { type: 'string', 'connect.name': 'io.debezium.time.ZonedTimestamp' }
  const [millis, micros] = ['Timestamp', 'MicroTimestamp'].map((name) =>
    registry.avro({ seen: debezium(name), paid })({ seen: 1, paid: '2026-03-02T10:00:00Z' }),
  ) as [Uint8Array, Uint8Array]
  assert.deepEqual(await columnsAfter(registry, [millis, micros]), ['seen timestamp', 'paid timestamptz'])
  // The writer may never see the first version, whose rows the older one wrote.
  for (const records of [
    [millis, micros],
    [micros, millis],
  ]) {
    const schema = await evolve(registry, records, table)
    assert.deepEqual((await targets(registry, micros, schema)).names, ['seen_v2 TIMESTAMP', 'paid VARCHAR'])
    const isFirst = records[0] === millis
    assert.equal((await targets(registry, millis, schema)).names[0], isFirst ? 'seen_v1 BIGINT' : 'seen_v2 TIMESTAMP')
    assert.equal(valueFields(schema)[0]!.doc, isFirst ? 'Field "seen". Counts local-timestamp-millis' : 'Field "seen"')
  }
})

test('a field that an alias renames keeps its column, also once the alias is gone', async () => {
  const registry = new TestRegistry()
  const version = (...fields: object[]): Uint8Array => {
    const id = registry.add('AVRO', {
      type: 'record',
      name: 'Row',
      fields: fields.map((one) => ({ ...one, type: 'int' })),
    })
    return frameWithSchemaId(id, Buffer.alloc(fields.length))
  }
  const first = version({ name: 'amount' })
  const { schema: start } = await targets(registry, first, BASE_SCHEMA)
  const remarked = {
    ...start,
    fields: start.fields.map((one) => (one.doc ? { ...one, doc: `${one.doc}. Cents` } : one)),
  }
  const schema = await evolve(
    registry,
    [version({ name: 'total', aliases: ['amount'] }), version({ name: 'total' })],
    remarked,
  )
  assert.deepEqual(
    valueFields(schema).map(({ name, doc }) => [name, doc]),
    [['amount', 'Field "amount". Also named "total". Cents']],
  )
  assert.deepEqual(await columnsAfter(registry, [first]), ['total int'])
})

test('a new column is remarked on if earlier rows lack the default of its field', async () => {
  const registry = new Registry()
  const items = (...fields: object[]) => ({
    name: 'items',
    type: { type: 'array', items: { type: 'record', name: 'Item', fields: [{ name: 'n', type: 'int' }, ...fields] } },
  })
  const add = (...fields: object[]): number => registry.add('AVRO', { type: 'record', name: 'Row', fields })
  const first = frameWithSchemaId(add(items()), Buffer.of(0))
  const old = await evolve(registry, [first])
  const id = add(
    items({ name: 'unit', type: 'int', default: 1 }),
    { name: 'tier', type: 'int', default: 2 },
    { name: 'optional', type: ['null', 'int'], default: null },
    { name: 'required', type: 'int' },
  )
  const second = frameWithSchemaId(id, Buffer.alloc(4))
  const missing = async (schema: IcebergSchema, ...records: TestRecord[]): Promise<string[]> =>
    (await planConversion(registry.request(testBatch(records), { schema }))).remarks.of('missing-defaults')
  for (const record of [first, second]) assert.deepEqual(await missing(old, record), ['items.unit', 'tier'])
  assert.deepEqual(await missing(BASE_SCHEMA, first, second), [])
  assert.deepEqual(await missing(await evolve(registry, [first]), second), [])
})
