import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import protobufjs from 'protobufjs'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { testSchema, TestTable } from '../testing/table.ts'

const RECORDS = process.env['EXHAUSTIVE_TESTS'] ? 5000 : 100

const proto3 = (text: string) => `syntax = "proto3"; ${text}`
const proto = (...texts: string[]) => texts.map((text) => testSchema('PROTOBUF', text))
const framed = (id: number, ...bodies: Uint8Array[]) => frameWithSchemaId(id, Buffer.concat([Buffer.of(0), ...bodies]))

function encoder(text: string, name = 'M'): (value: object) => Uint8Array {
  const root = new protobufjs.Root()
  for (const file of ['timestamp', 'wrappers', 'struct', 'duration']) {
    root.addJSON(protobufjs.common.get(`google/protobuf/${file}.proto`)!.nested!)
  }
  protobufjs.parse(proto3('package confluent.type; message Decimal { bytes value = 1; int32 scale = 3; }'), root)
  const type = protobufjs.parse(text, root, { keepCase: true }).root.resolveAll()
  const message = (type as protobufjs.Root).lookupType(name)
  return (value) => message.encode(message.fromObject(value)).finish()
}

const long = (min: bigint, max: bigint) =>
  fc.tuple(fc.bigInt(min, max), fc.bigInt(0n, 64n)).map(([value, shift]) => value >> shift)
const [signed, unsigned] = [long(-(2n ** 63n), 2n ** 63n - 1n), long(0n, 2n ** 64n - 1n)]
const SCALARS: Record<string, fc.Arbitrary<unknown>> = {
  int32: fc.integer(),
  sint32: fc.integer(),
  sfixed32: fc.integer(),
  uint32: fc.bigInt(0n, 2n ** 32n - 1n),
  fixed32: fc.bigInt(0n, 2n ** 32n - 1n),
  int64: signed,
  sint64: signed,
  sfixed64: signed,
  uint64: unsigned,
  fixed64: unsigned,
  float: fc.float().filter((value) => !Object.is(value, -0)),
  double: fc.double().filter((value) => !Object.is(value, -0)),
  bool: fc.boolean(),
  string: fc.string({ unit: 'binary' }),
  bytes: fc.uint8Array().map((array) => Buffer.from(array)),
  E: fc.constantFrom('ZERO', 'NEGATIVE'),
}

/** Converts a row to what protobufjs takes: integers as text, and maps as objects. */
function forProtobufjs(value: unknown, name = ''): unknown {
  if (typeof value === 'bigint') return String(value)
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value
  if (!Array.isArray(value)) {
    return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, forProtobufjs(member, key)]))
  }
  if (!name.startsWith('map_')) return value.map((item) => forProtobufjs(item))
  return Object.fromEntries(
    (value as { key: string; value: unknown }[]).map((one) => [one.key, forProtobufjs(one.value)]),
  )
}

test('random values of every type that protobufjs encodes come back unchanged, with any projection', async () => {
  const inner = fc.record({ n: signed, tags: fc.array(fc.string(), { maxLength: 2 }) }, { noNullPrototype: true })
  const lines: string[] = []
  const model: Record<string, fc.Arbitrary<unknown>> = {}
  for (const [type, values] of Object.entries({ ...SCALARS, Inner: inner })) {
    const list = fc.array(values, { maxLength: 3 })
    const add = (label: string, name: string, arbitrary: fc.Arbitrary<unknown>, options = ''): void => {
      lines.push(`${label} ${name}_${type} = ${lines.length * 37 + 1}${options};`)
      model[`${name}_${type}`] = arbitrary
    }
    add(type, 'plain', values)
    add(`optional ${type}`, 'maybe', fc.option(values))
    add(`repeated ${type}`, 'list', list)
    if (!['string', 'bytes', 'Inner'].includes(type)) add(`repeated ${type}`, 'loose', list, ' [packed = false]')
    add(
      `map<sint32, ${type}>`,
      'map',
      list.map((all) => all.map((value, i) => ({ key: String(-i * 99), value }))),
    )
  }
  const text = proto3(`message M { ${lines.join('\n')} }
    message Inner { int64 n = 1; repeated string tags = 2; } enum E { ZERO = 0; NEGATIVE = -1; }`)
  const encode = encoder(text)
  const rows = await fc.sample(fc.record(model, { noNullPrototype: true }), { numRuns: RECORDS, seed: 1 })
  const table = new TestTable(
    rows.map((row) => framed(1, encode(forProtobufjs(row) as object))),
    { schemas: proto(text) },
  )
  assert.deepEqual(await table.objects("SELECT COLUMNS('^[^_]') FROM t"), rows)
  assert.deepEqual(
    await table.objects('SELECT map_Inner, plain_uint64 FROM t'),
    rows.map(({ map_Inner, plain_uint64 }) => ({ map_Inner, plain_uint64 })),
  )
})

test('well-known types are single values, and recursion is JSON', async () => {
  const text =
    proto3(`${['timestamp', 'wrappers', 'struct', 'duration'].map((file) => `import "google/protobuf/${file}.proto";`).join('')}
    import "confluent/type/decimal.proto";
    message M { google.protobuf.Timestamp ts = 1; google.protobuf.Int64Value n = 2; google.protobuf.Struct s = 3;
      google.protobuf.Duration d = 4; confluent.type.Decimal price = 5; repeated M children = 6; }`)
  const value = {
    ts: { seconds: 1700000000, nanos: 123456789 },
    n: {},
    s: { fields: { a: { boolValue: true } } },
    d: { seconds: 1, nanos: 5e8 },
    price: { value: Buffer.of(0xfb), scale: 2 },
    children: [{ n: { value: 7 } }],
  }
  const records = [framed(1, encoder(text)(value)), framed(1)]
  const table = new TestTable(records, { schemas: proto(text) })
  assert.deepEqual(Object.values(table.types()), [
    'TIMESTAMPTZ',
    'BIGINT',
    'JSON',
    'INTERVAL',
    'DECIMAL(38,2)',
    'JSON[]',
  ])
  assert.deepEqual(await table.rows('SELECT ts, n, s, d, price, children[1] FROM t'), [
    ['2023-11-14 22:13:20.123456+00', '0', '{"a":true}', '00:00:01.5', '-0.05', '{"n":"7","children":[]}'],
    [null, null, null, null, null, null],
  ])
  const columns = { ts: 'TIMESTAMP_NS', price: 'DECIMAL(9,3)', children: 'JSON' }
  assert.deepEqual(
    await new TestTable(records, { schemas: proto(text), columns }).rows('SELECT ts, price, children FROM t'),
    [
      ['2023-11-14 22:13:20.123456789', '-0.050', '[{"n":"7","children":[]}]'],
      [null, null, '[]'],
    ],
  )
})

test('concatenated messages are merged as the encoding requires', async () => {
  const text =
    proto3(`message M { int32 n = 1; Inner s = 2; oneof kind { string a = 3; Inner b = 4; } map<string, Inner> m = 5; M self = 6; }
    message Inner { int32 x = 1; repeated int32 l = 2; }`)
  const parts = [
    { n: 1, s: { x: 1, l: [1] }, b: { x: 1 }, m: { k: { x: 1 }, j: {} }, self: { n: 1 } },
    { n: 2, s: { l: [2] }, a: 'last', m: { k: { l: [3] } }, self: { a: 'a' } },
  ].map(encoder(text))
  const table = new TestTable([framed(1, ...parts)], { schemas: proto(text) })
  assert.deepEqual(await table.rows("SELECT n, s, a, b, m['k'], cardinality(m), self FROM t"), [
    ['2', "{'x': 1, 'l': [1, 2]}", 'last', null, "{'x': 0, 'l': [3]}", '2', '{"n":1,"a":"a","m":{}}'],
  ])
})

test('columns come from the sampled message in every version, with imports and groups', async () => {
  const common = { name: 'common.proto', text: proto3('message Id { uint64 n = 1; }') }
  const version = (more: string) =>
    testSchema(
      'PROTOBUF',
      `syntax = "proto2"; import "common.proto"; message Unused { optional int32 unused = 1; }
      message M { optional Id id = 1; repeated group G = 2 { optional int32 x = 3; } ${more} }`,
      [common],
    )
  // The indexes [1], id.n = 5, two groups, and the unknown field 9.
  const record = frameWithSchemaId(1, Buffer.from('0202' + '0a020805' + '13180714' + '1314' + '4801', 'hex'))
  const table = new TestTable([record], { schemas: [version(''), version('optional int32 added = 4 [default = 9];')] })
  assert.deepEqual(table.types(), { id: 'STRUCT(n UBIGINT)', g: 'STRUCT(x INTEGER)[]', added: 'INTEGER' })
  assert.deepEqual(await table.rows('SELECT id.n, g, added FROM t'), [['5', "[{'x': 7}, {'x': NULL}]", null]])
})

test('damaged records have the same errors whichever columns are read, and no fields', async () => {
  const text = proto3(`message M { sint64 a = 1; repeated Inner l = 2; map<string, Inner> m = 3; M self = 4; }
    message Inner { string s = 1; repeated fixed32 f = 2; }`)
  const good = encoder(text)({ a: 5, l: [{ s: 'é', f: [1] }], m: { k: { s: 'x' } }, self: { a: 1 } })
  const damaged = [...good.keys()].flatMap((i) => [
    good.subarray(0, i),
    ...[0, 3, 0x0b, 0xff].map((byte) => good.with(i, byte)),
  ])
  const table = new TestTable(
    damaged.map((one) => framed(1, one)),
    { schemas: proto(text) },
  )
  const errors = await table.column('_kafka_error')
  const rows = await table.rows('SELECT _kafka_error, a, l, m, self, _kafka_value FROM t')
  assert.deepEqual(
    rows.map(([error]) => error),
    errors,
  )
  for (const [error, a, l, m] of rows) assert.equal(error !== null, a === null && l === null && m === null)
  assert.ok(errors.includes('field a: wire type 3 does not match the schema'))
  assert.ok(errors.includes('a string is not valid UTF-8'))
})

test('an Any of an unknown type, or a time without a JSON form, leaves the record decodable', async () => {
  const schemas = proto(
    proto3(`import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
    message M { int64 id = 1; repeated google.protobuf.Any a = 2; google.protobuf.Timestamp t = 3; }`),
  )
  const encode = encoder(
    proto3(`message A { string url = 1; bytes value = 2; }
    message M { int64 id = 1; repeated A a = 2; google.protobuf.Timestamp t = 3; }`),
  )
  const a = ['x/Other', 'x/M'].map((url) => ({ url, value: Buffer.of(8, 1) }))
  const records = [encode({ id: 7, a }), encode({ id: 8, t: { seconds: 1.7e12 } })].map((body) => framed(1, body))
  const table = new TestTable(records, { schemas })
  const [first, second] = await table.rows('SELECT id, _kafka_error, to_json(a), _kafka_value FROM t')
  const printed = [
    { '@type': 'x/Other', value: 'CAE=' },
    { '@type': 'x/M', id: '1', a: [] },
  ]
  assert.deepEqual(
    [first!.slice(0, 2), second!.slice(0, 2)],
    [
      ['7', null],
      ['8', null],
    ],
  )
  assert.deepEqual([JSON.parse(first![2]!), JSON.parse(first![3]!)], [printed, { id: '7', a: printed }])
  assert.deepEqual(JSON.parse(second![3]!), { id: '8', a: [], t: { seconds: '1700000000000', nanos: 0 } })
})

test('a FieldMask is text even if camel case would change its paths', async () => {
  const schemas = proto(
    proto3('import "google/protobuf/field_mask.proto"; message M { google.protobuf.FieldMask m = 1; }'),
  )
  const encode = encoder(proto3('message M { Mask m = 1; } message Mask { repeated string paths = 1; }'))
  const records = [['foo_bar'], ['fooBar', 'a_1']].map((paths) => framed(1, encode({ m: { paths } })))
  assert.deepEqual(await new TestTable(records, { schemas }).rows('SELECT m FROM t'), [['fooBar'], ['fooBar,a_1']])
})

test("Google's dates, times and decimals are single values, and durations compare as such", async () => {
  const imports = ['type/date', 'type/timeofday', 'type/decimal', 'protobuf/duration'].map(
    (file) => `import "google/${file}.proto";`,
  )
  const fields =
    'google.type.Date day = 1; google.type.TimeOfDay at = 2; google.type.Decimal n = 3; google.protobuf.Duration d = 4;'
  const text = proto3(`${imports.join('')} message M { ${fields} }`)
  const encode = encoder(
    proto3(`message M { Four day = 1; Four at = 2; Text n = 3; Four d = 4; }
      message Four { int32 a = 1; int32 b = 2; int32 c = 3; int32 d = 4; } message Text { string value = 1; }`),
  )
  const records = [
    { day: { a: 2026, b: 3, c: 2 }, at: { a: 23, c: 1, d: 1000 }, n: { value: '+09.50' }, d: { a: 9 } },
    { day: {}, at: {}, n: { value: '1e2' }, d: { a: 10, b: 5e8 } },
    { day: { b: 3, c: 2 }, n: {}, d: { a: -1, b: -5e8 } },
  ].map((value) => framed(1, encode(value)))
  const table = new TestTable(records, { schemas: proto(text) })
  assert.deepEqual(await table.rows('SELECT "at", n, d FROM t ORDER BY d'), [
    [null, '0.00', '-00:00:01.5'],
    ['23:00:01.000001', '9.50', '00:00:09'],
    ['00:00:00', '100.00', '00:00:10.5'],
  ])
  await assert.rejects(table.column('day'), /0000-03-02 .* offset 2.* --column day=JSON$/)
  const seconds = new TestTable(records.slice(0, 2), { schemas: proto(text), columns: { d: 'DOUBLE' } })
  assert.deepEqual(await seconds.rows('SELECT day, d FROM t'), [
    ['2026-03-02', '9.0'],
    [null, '10.5'],
  ])
})

test('a renamed field has the values of all records under each of its names', async () => {
  const texts = [
    'message M { int64 amount = 1; N at = 2; repeated int32 ns = 3; oneof o { int32 x = 4; int32 y = 5; } } message N { string town = 1; }',
    'message M { int32 cents = 1; N to = 2; repeated int32 ms = 3; oneof o { int32 z = 4; int32 y = 5; } } message N { string city = 1; }',
  ].map(proto3)
  const [old, young] = texts.map((text) => encoder(text))
  const records = [
    framed(1, old!({ amount: 2 ** 40, at: { town: 'Ulm' }, ns: [1, 2], x: 1 }), old!({ y: 2 })),
    framed(1, old!({ x: 3 })),
    framed(2, young!({ cents: 5, to: { city: 'Rom' }, ms: [3] })),
  ]
  const table = new TestTable(records, { schemas: proto(...texts) })
  const rows = [
    [String(2 ** 40), 'Ulm', '[1, 2]', null],
    ['0', null, '[]', '3'],
    ['5', 'Rom', '[3]', null],
  ]
  assert.deepEqual(await table.rows('SELECT cents, "to".city, ms, z FROM t'), rows)
  assert.deepEqual(
    await table.rows('SELECT amount, "at".town, ns, x, cents, "to".city, ms, z FROM t'),
    rows.map((row) => [...row, ...row]),
  )
})

test('a name or a number that passes to another field does not mix their values', async () => {
  for (const [first, later, expected] of [
    ['int32 a = 1; int32 b = 2;', ['int32 b = 1; int32 a = 2;'], ['2', '1']],
    ['int32 a = 1;', ['int32 b = 1; int32 a = 2;'], [null, '1']],
    ['int32 a = 1; int32 b = 2;', ['int32 b = 1;'], ['1', '1']],
    ['int32 a = 1; int32 b = 2;', ['int32 a = 3;'], ['1', '2']],
    ['int32 a = 1;', ['', 'int32 b = 1;'], ['1', null]],
    ['int32 a = 1;', ['string b = 1;'], ['1', null]],
  ] as const) {
    const texts = [first, ...later].map((fields) => proto3(`message M { ${fields} }`))
    const table = new TestTable([framed(1, encoder(texts[0]!)({ a: 1, b: 2 }))], { schemas: proto(...texts) })
    assert.deepEqual(await table.rows('SELECT a, b FROM t'), [expected], later.join())
  }
})
