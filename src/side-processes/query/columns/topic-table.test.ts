import assert from 'node:assert/strict'
import { test } from 'node:test'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { testSchema, TestTable } from './testing/table.ts'
import { TopicTable } from './topic-table.ts'
import { COLUMN_LIMITS } from './types.ts'

const bytes = (text: string) => Buffer.from(text)
const header = (key: string, value: Uint8Array | null) => ({ key: bytes(key), value })
const objectWith = (count: number, value: unknown) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, value]))

test('the _kafka_ columns hold the position, the time, searchable text and the original bytes', async () => {
  const value = bytes('{"n":"M\\u00fcller \\ud83d\\ude00 a\\/b \\\\u0041 \\u0022"}')
  const headers = [header('h', bytes('"\\u00e4"')), header('h', null)]
  const table = new TestTable([
    { key: bytes('C:\\u0041'), value, headers, timestampMs: 1 },
    { key: Buffer.of(0xff, 0x41), value: Buffer.from('a long text, cut: \xc3', 'latin1'), timestampMs: -1 },
    { value: Buffer.from('\xa4 starts in the middle', 'latin1'), timestampMs: 2 ** 53 - 1, exactTimestamp: 2n ** 62n },
  ])
  const select = 'SELECT _kafka_partition, _kafka_offset, _kafka_timestamp, _kafka_key, _kafka_value FROM t'
  assert.deepEqual(await table.rows(select), [
    ['3', '0', '1970-01-01 00:00:00.001+00', 'C:\\u0041', '{"n":"Müller 😀 a/b \\\\u0041 \\""}'],
    ['3', '1', null, '\\xFFA', 'a long text, cut: \\xC3'],
    ['3', '2', null, null, '\\xA4 starts in the middle'],
  ])
  const [first, second] = await table.objects(
    'SELECT _kafka_headers h, _kafka_key_bytes k, _kafka_value_bytes v FROM t',
  )
  assert.deepEqual(first, {
    h: [
      { key: 'h', value: '"ä"' },
      { key: 'h', value: null },
    ],
    k: bytes('C:\\u0041'),
    v: value,
  })
  assert.deepEqual([second?.['h'], second?.['k']], [[], Buffer.of(0xff, 0x41)])
})

test('a topic of text has no fields and no errors', async () => {
  const table = new TestTable(['a line', '{ not JSON', '[1]'])
  assert.deepEqual(table.types(), {})
  assert.deepEqual(await table.column('_kafka_error'), [null, null, null])
})

test('keys and values are decoded by their schema ids, also from a header', async () => {
  const schemas = [testSchema('AVRO', { type: 'record', name: 'R', fields: [{ name: 's', type: 'string' }] })]
  const payload = bytes('\x04é')
  const table = new TestTable(
    [
      {
        key: frameWithSchemaId(1, payload),
        value: payload,
        headers: [header('__value_schema_id', frameWithSchemaId(1, bytes('')))],
      },
      { key: frameWithSchemaId(9, bytes('k')), value: frameWithSchemaId(9, bytes('v')) },
    ],
    { schemas },
  )
  assert.deepEqual(await table.rows('SELECT s, _kafka_key, _kafka_value, _kafka_error FROM t'), [
    ['é', '{"s":"é"}', '{"s":"é"}', null],
    [null, '\0\0\0\0\tk', '\0\0\0\0\tv', 'no such schema'],
  ])
})

test('a JSON Schema supplies types, with references, and the sample adds to them', async () => {
  const address = { name: 'address.json', text: '{"type":"object","properties":{"zip":{"type":["string","null"]}}}' }
  const properties = {
    id: { type: 'integer' },
    price: { type: 'number' },
    exact: { type: 'number' },
    home: { $ref: 'address.json' },
    either: { oneOf: [{ type: 'string' }, { type: 'integer' }] },
    state: { enum: ['a', 'b', null] },
    children: { type: 'array', items: { $ref: '#' } },
    counts: { type: 'object', additionalProperties: { type: 'integer' } },
  }
  const schemas = [testSchema('JSON', { type: 'object', properties }, [address])]
  const text = '{"extra":true,"price":2,"exact":0.12345678901234567891,"counts":{"a":1},"home":{"zip":"1"}}'
  const table = new TestTable([frameWithSchemaId(1, bytes(text)), '{"id":7}'], { schemas })
  assert.deepEqual(table.types(), {
    id: 'BIGINT',
    price: 'DOUBLE',
    exact: 'DECIMAL(38,20)',
    home: 'STRUCT(zip VARCHAR)',
    either: 'JSON',
    state: 'VARCHAR',
    children: 'JSON[]',
    counts: 'JSON',
    extra: 'BOOLEAN',
  })
  assert.deepEqual(await table.rows("SELECT id, exact, home.zip, counts->>'a', _kafka_value FROM t"), [
    [null, '0.12345678901234567891', '1', '1', text],
    ['7', null, null, null, '{"id":7}'],
  ])
})

test('names that SQL cannot tell apart get a suffix', async () => {
  const table = new TestTable(['{"id":1,"ID":2,"id_1":3,"_Kafka_offset":4,"":5,"s":{"a":6,"A":7,"":8}}'])
  assert.deepEqual(Object.keys(table.types()), ['id', 'ID_2', 'id_1', '_Kafka_offset_1', '_1', 's'])
  assert.deepEqual(await table.rows('SELECT id_2, _kafka_offset_1, _1, s.a_1, s._1 FROM t'), [
    ['2', '4', '5', '7', '8'],
  ])
})

test('--column adds a column or converts its values', async () => {
  const columns = {
    TS: 'timestamptz',
    ms: 'TIMESTAMP',
    n: 'numeric(5, 2)',
    's.late': 'INT[]',
    'a.b': 'text',
    f: 'DOUBLE',
  }
  const records = [
    '{"ts":"2024-01-31T23:59:00.123456789+01:00","ms":1500,"n":"1.5","s":{"x":1}}',
    '{"ts":"2024-01-31","n":1e2,"s":{"late":[1.0]},"a.b":{"c":1},"f":9007199254740993}',
  ]
  const table = new TestTable(records, { sample: 1, columns })
  assert.deepEqual(await table.rows('SELECT ts, ms, n, s.late, "a.b", f FROM t'), [
    ['2024-01-31 22:59:00.123456+00', '1970-01-01 00:00:01.5', '1.50', null, null, null],
    ['2024-01-31 00:00:00+00', null, '100.00', '[1]', '{"c":1}', '9007199254740992.0'],
  ])
  await assert.rejects(new TestTable(['{"n":1.234}'], { columns }).column('n'), /--column 'n=DECIMAL\(38,3\)'$/)
  for (const [name, type, message] of [
    ['a', 'MONEY', /"MONEY" is not a supported type/],
    ['a', 'DECIMAL(39,0)', /precision of 1 to 38/],
    ['_kafka_key', 'JSON', /reserved/],
  ] as const) {
    assert.throws(() => new TestTable([], { columns: { [name]: type } }), { code: 'invalid-query', message })
  }
})

test('a field that the sample lacked is reported when the result would have shown it', async () => {
  const table = new TestTable(['{"a":1,"s":{"x":1}}', '{"it\'s\\u001b":1,"s":{"y":1}}'], { sample: 1 })
  await table.column('a')
  assert.deepEqual(table.table.warnings(), [])
  await table.rows('SELECT * FROM t')
  assert.deepEqual(
    table.table.warnings().map((warning) => warning.replace(/ occurs in topic t, partition 3, offset 1.* with/, '')),
    [`The field "it's\\u001b" --column 'it'\\''s =JSON'`, 'The field "s.y" --column s.y=JSON'],
  )
})

test('the number of columns, the width of structs and the depth are limited', () => {
  const wide = new TestTable([JSON.stringify(objectWith(1001, 1))])
  assert.equal(Object.keys(wide.types()).length, COLUMN_LIMITS.columnsMax)
  assert.match(wide.table.warnings()[0]!, /Only the first 1000 fields/)
  const nested = new TestTable([
    `{"map":${JSON.stringify(objectWith(201, 1))},"deep":${'['.repeat(50)}${']'.repeat(50)}}`,
  ])
  assert.deepEqual(nested.types(), { map: 'JSON', deep: `JSON${'[]'.repeat(COLUMN_LIMITS.depthMax - 1)}` })
  // Each record has two fields of the one before, so the type has 2^40 leaves.
  let type: unknown = { type: 'record', name: 'R0', fields: [] }
  for (let i = 1; i <= 40; i++) {
    type = {
      type: 'record',
      name: `R${i}`,
      fields: [
        { name: 'a', type },
        { name: 'b', type: `R${i - 1}` },
      ],
    }
  }
  const huge = new TestTable([frameWithSchemaId(1, bytes(''))], { schemas: [testSchema('AVRO', type)] })
  assert.ok(JSON.stringify(huge.types()).split(' ').length < 2 * COLUMN_LIMITS.nestedTypesMax)
  assert.match(huge.table.scan([]).append(huge.record(0))!, /expands to more than/)
  const deep = new TestTable(['{"a":1}', `{"b":${'['.repeat(100_000)}`])
  assert.match(deep.table.scan([]).append(deep.record(1))!, /nested more than 1000 levels/)
})

test('a chunk and a row are limited in size', () => {
  const large = new TestTable(['x'.repeat(3 * 2 ** 20)])
  const scan = large.table.scan([4])
  while (!scan.isFull) scan.append(large.record(0))
  assert.equal(scan.rowCount, 3)
  const sparse = new TestTable([JSON.stringify({ l: [objectWith(200, '')] }), `{"l":[${'{},'.repeat(30_000)}{}]}`])
  assert.throws(() => sparse.table.scan([0]).append(sparse.record(1)), /more than 64 MiB.* --column l=JSON$/)
})

test('schema look-ups are cached and limited, and a registry failure fails the query', () => {
  const records = Array.from({ length: 1500 }, (_, i) => frameWithSchemaId(i + 1, bytes('{}')))
  const unknown = new TestTable([...records, ...records])
  assert.equal(unknown.lookUps, COLUMN_LIMITS.unknownSchemasMax)
  assert.match(unknown.table.scan([]).append(unknown.record(1400))!, /id 1401 was not looked up/)
  const schemas = records.map(() => testSchema('JSON', {}))
  assert.throws(() => new TestTable(records, { schemas, versions: 0 }), /more than 1000 schemas/)
  const failure = new Error('the registry is down')
  const schemaById = (): never => {
    throw failure
  }
  const table = new TopicTable({
    topic: 't',
    versions: [testSchema('AVRO', '{')],
    sample: [],
    overrides: [],
    schemaById,
  })
  assert.throws(() => table.scan([]).append(unknown.record(0)), failure)
  assert.match(table.warnings()[0]!, /^A version of t-value adds no columns, because the schema cannot be used/)
})

test('binary keys stay distinct as text', async () => {
  const keys = Array.from({ length: 1000 }, (_, n) => ({ key: Buffer.of(0, 0, n >> 8, n & 0xff) }))
  assert.deepEqual(await new TestTable(keys).column('count(DISTINCT _kafka_key)'), ['1000'])
  const mixed = Buffer.concat([bytes('é😀'), Buffer.of(0xed, 0xa0, 0x80, 0xc3)])
  assert.deepEqual(await new TestTable([{ key: mixed }]).column('_kafka_key'), ['é😀\\xED\\xA0\\x80\\xC3'])
})

test('fields that differ only in case get the same names in any order, and a query that uses one is warned', async () => {
  const table = new TestTable(['{"Amount":1,"n":1,"l":[{"A":1,"a":2}]}', '{"amount":10}'])
  await table.column('n')
  assert.deepEqual(table.table.warnings(), [])
  assert.deepEqual(await table.rows('SELECT sum(amount), sum(l[1].a) FROM t'), [['10', '2']])
  assert.deepEqual(table.table.warnings().toSorted(), [
    'The fields "Amount" and "amount" differ only in case, so they are the separate columns "Amount_1" and "amount".',
    'The fields "l.A" and "l.a" differ only in case, so they are the separate columns "l.A_1" and "l.a".',
  ])
})

test('a --column that narrowly misses a field is reported, and one may reach into a field that was null', async () => {
  const records = ['{"n":1,"p":null}', '{"amount":5,"c":{"age":1},"other":1,"p":{"age":2}}']
  const columns = { Amount: 'BIGINT', 'c.age': 'BIGINT', 'p.age': 'BIGINT' }
  const table = new TestTable(records, { sample: 1, columns })
  assert.deepEqual(await table.rows('SELECT sum(Amount), sum("c.age"), sum(p.age) FROM t'), [[null, null, '2']])
  assert.deepEqual(
    table.table.warnings().map((warning) => warning.split('--column ')[1]),
    ['amount=JSON', 'c=JSON'],
  )
})

test('SELECT * reports the fields of a topic whose sample has only tombstones', async () => {
  const table = new TestTable([null, '{"a":1}', '{ text'], { sample: 1 })
  await table.column('_kafka_value')
  assert.deepEqual(table.table.warnings(), [])
  await table.rows('SELECT * FROM t')
  assert.match(table.table.warnings().join(), /^The field "a" occurs in .* offset 1,/)
})
