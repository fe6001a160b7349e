import assert from 'node:assert/strict'
import { test } from 'node:test'
import avsc from 'avsc'
import * as fc from 'fast-check'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { testSchema, TestTable } from '../testing/table.ts'

const ROUNDS = process.env['EXHAUSTIVE_TESTS'] ? 100 : 1

const bigLong = avsc.types.LongType.__with({
  fromBuffer: (buffer: Buffer) => buffer.readBigInt64LE(),
  toBuffer: (value: bigint) => Buffer.from(BigInt64Array.of(value).buffer),
  fromJSON: BigInt,
  toJSON: Number,
  isValid: (value: unknown) => typeof value === 'bigint',
  compare: (a: bigint, b: bigint) => Number(a - b),
})
const typeHook = (schema: unknown) => ((schema as { type?: unknown }).type === 'long' ? bigLong : undefined)
const avscType = (schema: unknown) =>
  avsc.Type.forSchema(schema as avsc.Schema, { registry: { long: bigLong }, typeHook })
const encode = (id: number, schema: unknown, value: unknown) => frameWithSchemaId(id, avscType(schema).toBuffer(value))
const recordOf = (fields: Record<string, unknown>, name = 'R') => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})
const avro = (...schemas: unknown[]) => schemas.map((schema) => testSchema('AVRO', schema))
const decimal = (precision: number, scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision, scale })

/** A type, and its values as avsc takes them and as DuckDB should return them. */
type Typed = readonly [schema: unknown, values: fc.Arbitrary<readonly [unknown, unknown]>]

function randomType(next: (below: number) => number, name: string, depth: number): Typed {
  const same = (schema: unknown, values: fc.Arbitrary<unknown>): Typed => [schema, values.map((one) => [one, one])]
  const bytes = (length?: number) =>
    fc.uint8Array({ minLength: length ?? 0, maxLength: length ?? 20 }).map((array) => Buffer.from(array))
  const choice = next(depth > 2 ? 9 : 17)
  const scalars = [
    same('boolean', fc.boolean()),
    same('int', fc.integer()),
    same(
      'long',
      fc.tuple(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.bigInt(0n, 63n)).map(([long, shift]) => long >> shift),
    ),
    same('float', fc.float()),
    same('double', fc.double()),
    same('string', fc.string({ unit: 'binary' })),
    same('bytes', bytes()),
    same({ type: 'fixed', name, size: 13 }, bytes(13)),
    same({ type: 'enum', name, symbols: ['A', 'A_LONGER_SYMBOL'] }, fc.constantFrom('A', 'A_LONGER_SYMBOL')),
  ]
  if (choice < 9) return scalars[choice]!
  if (choice < 11) return randomRecord(next, name, depth + 1, 1 + next(3))
  const [schema, values] = randomType(next, name, depth + 1)
  const list = fc.array(values, { maxLength: 3 })
  if (choice < 13) {
    return [{ type: 'array', items: schema }, list.map((all) => [all.map(([a]) => a), all.map(([, b]) => b)])]
  }
  if (choice < 15) {
    const entries = list.map((all): [unknown, unknown] => [
      Object.fromEntries(all.map(([a], i) => [`key ${i}`, a])),
      all.map(([, value], i) => ({ key: `key ${i}`, value })),
    ])
    return [{ type: 'map', values: schema }, entries]
  }
  return Array.isArray(schema)
    ? [schema, values]
    : [['null', schema], fc.oneof(values, fc.constant([null, null] as const))]
}

function randomRecord(next: (below: number) => number, name: string, depth: number, count: number): Typed {
  const fields = Array.from({ length: count }, (_, i) => randomType(next, `${name}_${i}`, depth))
  const named = (items: readonly unknown[]) => Object.fromEntries(items.map((item, i) => [`f${i}`, item]))
  return [
    recordOf(named(fields.map(([schema]) => schema)), name),
    fc
      .tuple(...fields.map(([, values]) => values))
      .map((all) => [named(all.map(([a]) => a)), named(all.map(([, b]) => b))]),
  ]
}

test('random schemas and values that avsc encodes come back unchanged, with any projection', async () => {
  for (let seed = 0; seed < ROUNDS; seed++) {
    const numbers = await fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 1000 })
    const [schema, arbitrary] = randomRecord((below) => numbers.pop()! % below, 'R', 0, 20)
    const type = avscType(schema)
    const values = await fc.sample(arbitrary, { seed, numRuns: 80 })
    const table = new TestTable(
      values.map(([value]) => frameWithSchemaId(1, type.toBuffer(value))),
      { schemas: avro(schema) },
    )
    const expected = values.map(([, row]) => row as Record<string, unknown>)
    assert.deepEqual(await table.objects("SELECT COLUMNS('^f') FROM t"), expected, `seed ${seed}`)
    assert.deepEqual(
      await table.objects('SELECT f19, f7 FROM t'),
      expected.map(({ f19, f7 }) => ({ f19, f7 })),
      `seed ${seed}`,
    )
  }
})

test('logical types become dates, times and exact decimals', async () => {
  const logical = (type: string, logicalType: string) => ({ type, logicalType })
  const cases: [schema: unknown, value: unknown, type: string, text: string][] = [
    [logical('int', 'date'), -1, 'DATE', '1969-12-31'],
    [logical('int', 'time-millis'), 1001, 'TIME', '00:00:01.001'],
    [logical('long', 'time-micros'), 1001n, 'TIME', '00:00:00.001001'],
    [logical('long', 'timestamp-millis'), 253402300799999n, 'TIMESTAMPTZ', '9999-12-31 23:59:59.999+00'],
    [logical('long', 'timestamp-micros'), -1n, 'TIMESTAMPTZ', '1969-12-31 23:59:59.999999+00'],
    [logical('long', 'timestamp-nanos'), 1700000000123456789n, 'TIMESTAMP_NS', '2023-11-14 22:13:20.123456789'],
    [logical('long', 'local-timestamp-millis'), 1n, 'TIMESTAMP', '1970-01-01 00:00:00.001'],
    [decimal(4, 2), Buffer.from('fb2e', 'hex'), 'DECIMAL(4,2)', '-12.34'],
    [decimal(9, 0), Buffer.from('0080', 'hex'), 'DECIMAL(9,0)', '128'],
    [decimal(18, 3), Buffer.from('0de0b6b3a763ffff', 'hex'), 'DECIMAL(18,3)', '999999999999999.999'],
    [decimal(38, 1), Buffer.from('ff0000000000000000', 'hex'), 'DECIMAL(38,1)', '-1844674407370955161.6'],
    [decimal(40, 1), Buffer.of(15), 'DECIMAL(38,1)', '1.5'],
    [
      { ...logical('fixed', 'uuid'), name: 'U', size: 16 },
      Buffer.alloc(16, 0xab),
      'VARCHAR',
      'abababab-abab-abab-abab-abababababab',
    ],
    [['null', 'string', 'long'], 2n ** 63n - 1n, 'JSON', '9223372036854775807'],
  ]
  const schema = recordOf(Object.fromEntries(cases.map(([type], i) => [`f${i}`, type])))
  const parts = cases.map(([type, value]) =>
    Array.isArray(type) ? Buffer.concat([Buffer.of(4), bigLong.toBuffer(value)]) : avscType(type).toBuffer(value),
  )
  const table = new TestTable([frameWithSchemaId(1, Buffer.concat(parts))], { schemas: avro(schema) })
  assert.deepEqual(
    Object.values(table.types()),
    cases.map(([, , type]) => type),
  )
  assert.deepEqual(await table.rows("SELECT COLUMNS('^f') FROM t"), [cases.map(([, , , text]) => text)])
})

test('each record is read with its own version, into columns that hold all versions', async () => {
  const v1 = recordOf({
    n: 'int',
    x: 'int',
    d: decimal(4, 2),
    mixed: 'int',
    old: 'string',
    s: recordOf({ a: 'int' }, 'S'),
  })
  const v2 = recordOf({ s: recordOf({ b: 'string' }, 'S'), n: 'long', x: 'double', d: decimal(5, 4), mixed: 'string' })
  const records = [
    encode(1, v1, { n: 1, x: 2, d: Buffer.of(1), mixed: 4, old: 'o', s: { a: 5 } }),
    encode(2, v2, { n: 2n ** 62n, x: 0.5, d: Buffer.of(1), mixed: 'm', s: { b: 'b' } }),
  ]
  // The second schema is found through the sample, or as a version of the subject.
  for (const options of [{ versions: 1 }, { sample: 0 }]) {
    const table = new TestTable(records, { schemas: avro(v1, v2), ...options })
    assert.deepEqual(Object.values(table.types()), [
      'BIGINT',
      'DOUBLE',
      'DECIMAL(6,4)',
      'JSON',
      'VARCHAR',
      'STRUCT(a INTEGER, b VARCHAR)',
    ])
    assert.deepEqual(await table.rows('SELECT n, x, d, mixed, "old", s FROM t'), [
      ['1', '2.0', '0.0100', '4', 'o', "{'a': 5, 'b': NULL}"],
      ['4611686018427387904', '0.5', '0.0001', '"m"', null, "{'a': NULL, 'b': b}"],
    ])
  }
  const unseen = new TestTable(records, { schemas: avro(v1, v2), versions: 1, sample: 1 })
  await assert.rejects(unseen.column('n'), /"n" has the value 4611686018427387904 .* offset 1, .* --column n=BIGINT$/)
})

test('references are resolved, a root union has the fields of all its records, and recursion is JSON', async () => {
  const node = recordOf({ id: 'int', next: ['null', 'Node'] }, 'Node')
  const other = recordOf({ note: 'string' }, 'Other')
  const schema = testSchema('AVRO', ['Node', other], [{ name: 'Node', text: JSON.stringify(node) }])
  const list = avscType(node).toBuffer({ id: 1, next: { id: 2, next: null } })
  const records = [Buffer.concat([Buffer.of(0), list]), Buffer.from('\x02\x02x')].map((one) =>
    frameWithSchemaId(1, one),
  )
  const table = new TestTable(records, { schemas: [schema] })
  assert.deepEqual(table.types(), { id: 'INTEGER', next: 'JSON', note: 'VARCHAR' })
  assert.deepEqual(await table.rows('SELECT id, "next", note FROM t'), [
    ['1', '{"id":2,"next":null}', null],
    [null, null, 'x'],
  ])
})

test('a value out of range fails the query, and --column reads it', async () => {
  const schema = recordOf({ ts: { type: 'long', logicalType: 'timestamp-millis' }, d: decimal(2, 1), ms: 'long' })
  const records = [encode(1, schema, { ts: 2n ** 63n - 1n, d: Buffer.of(127), ms: 1000n })]
  const table = new TestTable(records, { schemas: avro(schema) })
  await assert.rejects(table.column('ts'), /9223372036854775807 .* TIMESTAMPTZ.* --column ts=VARCHAR$/)
  await assert.rejects(table.column('d'), /"12.7" .* DECIMAL\(2,1\).* --column d=VARCHAR$/)
  const columns = { ts: 'VARCHAR', d: 'DECIMAL(9,2)', ms: 'TIMESTAMPTZ' }
  assert.deepEqual(await new TestTable(records, { schemas: avro(schema), columns }).rows('SELECT ts, d, ms FROM t'), [
    ['9223372036854775807', '12.70', '1970-01-01 00:00:01+00'],
  ])
})

test('damaged records have the same errors whichever columns are read, and no fields', async () => {
  const schema = recordOf({
    a: 'int',
    l: { type: 'array', items: recordOf({ b: 'boolean', s: ['null', 'string'] }, 'I') },
    m: { type: 'map', values: { type: 'enum', name: 'E', symbols: ['X'] } },
    nulls: { type: 'array', items: 'null' },
  })
  const good = avscType(schema).toBuffer({ a: 1, l: [{ b: true, s: 'text' }], m: { k: 'X' }, nulls: [] })
  const damaged = [...good.keys()].flatMap((i) => [
    good.subarray(0, i),
    ...[1, 4, 0xff].map((byte) => good.with(i, byte)),
  ])
  damaged.push(Buffer.from('020000feffffffff0f00', 'hex'))
  const table = new TestTable(
    damaged.map((one) => frameWithSchemaId(1, one)),
    { schemas: avro(schema) },
  )
  const errors = await table.column('_kafka_error')
  const rows = await table.rows('SELECT _kafka_error, a, l, m, _kafka_value FROM t')
  assert.deepEqual(
    rows.map(([error]) => error),
    errors,
  )
  for (const [error, a, l, m] of rows) assert.equal(error !== null, a === null && l === null && m === null)
  assert.ok(errors.includes('field l[0].b: invalid boolean'))
  assert.match(errors.at(-1)!, /expands to more than/)
})

test('older records get the defaults and the new names of later versions, but only of their own record', async () => {
  const order = (fields: object[]) => ({ type: 'record', name: 'Order', fields })
  const line = (fields: object[]) => ({
    name: 'lines',
    type: { type: 'array', items: { type: 'record', name: 'Line', fields } },
  })
  const v1 = order([
    { name: 'amount', type: 'int' },
    { name: 'gone', type: 'int', default: 1 },
    line([{ name: 'n', type: 'int' }]),
  ])
  const lines = line([
    { name: 'count', type: 'int', aliases: ['n'] },
    { name: 'tax', type: decimal(4, 2), default: 'ÿ' },
  ])
  const v2 = order([
    { name: 'total', type: 'long', aliases: ['amount'] },
    { name: 'currency', type: 'string', default: 'EUR' },
    lines,
  ])
  const v3 = order([{ name: 'due', type: 'long', aliases: ['total'] }, { name: 'currency', type: 'string' }, lines])
  const other = recordOf({ amount: 'int' }, 'Refund')
  const records = [
    encode(1, v1, { amount: 10, gone: 5, lines: [{ n: 2 }] }),
    encode(3, v3, { due: 20n, currency: 'USD', lines: [] }),
    encode(4, other, { amount: 7 }),
  ]
  const table = new TestTable(records, { schemas: avro(v1, v2, v3, other), versions: 3 })
  assert.deepEqual(
    await table.rows(
      'SELECT due, currency, gone, lines[1].count, lines[1].tax, _kafka_schema, _kafka_schema_id FROM t',
    ),
    [
      ['10', 'EUR', '5', '2', '-0.01', 'Order', '1'],
      ['20', 'USD', null, null, null, 'Order', '3'],
      [null, null, null, null, null, 'Refund', '4'],
    ],
  )
  assert.deepEqual(await table.column('coalesce(due, total, amount)'), ['10', '20', '7'])
  assert.deepEqual(table.table.warnings(), [])
  assert.deepEqual(await table.column('total'), ['10', null, null])
  assert.match(
    table.table.warnings().join(),
    /offset 1 was written after the field "total" was renamed.*"due" has the values/,
  )
})

test('a wide decimal is a number if the sample fits 38 digits, and otherwise text with a warning', async () => {
  const schema = recordOf({ d: decimal(78, 0), s: recordOf({ d: ['null', decimal(76, 38)] }, 'S') })
  const bytes = (value: bigint) => Buffer.from(value.toString(16).padStart(64, '0'), 'hex')
  const row = (value: bigint) => encode(1, schema, { d: bytes(value), s: { d: bytes(15n * 10n ** 37n) } })
  const small = new TestTable([row(9n), row(100n)], { schemas: avro(schema) })
  assert.deepEqual(await small.rows('SELECT max(d), sum(s.d) FROM t'), [['100', '3.000000000000000000']])
  const records = [row(9n), row(10n ** 40n)]
  const large = new TestTable(records, { schemas: avro(schema) })
  assert.deepEqual(await large.column('d'), ['9', String(10n ** 40n)])
  await assert.rejects(new TestTable(records, { schemas: avro(schema), sample: 1 }).column('d'), /--column d=VARCHAR$/)
})

test('keys with a schema have fields, and a key that only looks like one has none', async () => {
  const key = recordOf({ id: 'int' }, 'Key')
  const keys = [encode(1, key, { id: 7 }), encode(2, 'string', 'a'), Buffer.from('0000000001ffffff', 'hex')]
  const records = keys.map((one) => ({ key: one }))
  const table = new TestTable(records, { schemas: avro(key, '"string"'), versions: 0 })
  assert.deepEqual(await table.column('_kafka_key_fields'), ["{'id': 7, 'key': NULL}", "{'id': NULL, 'key': a}", null])
  const binary = new TestTable(records.slice(2), { schemas: avro(key), versions: 0 })
  assert.equal(binary.table.columns.at(-1)!.name, '_kafka_schema_id')
})
