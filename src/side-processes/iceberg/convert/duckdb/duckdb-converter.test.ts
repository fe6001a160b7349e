import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import avsc from 'avsc'
import protobufjs from 'protobufjs'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import { skipWithoutDuckDb } from '#side-processes/query/testing/query-answer.ts'
import { buildUncheckedBatch, NANOSECOND_TIMESTAMP } from '#foundation/records/testing/boundary-values.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { avroRecord } from '#foundation/schemas/testing/avro-record.ts'
import type { IcebergSchema } from '../../table/schema.ts'
import { fieldTexts, testBatch, type TestRecord, TestRegistry } from '../../testing/test-records.ts'
import { BASE_SCHEMA } from '../base-schema.ts'
import { expectedRows, rowDifference } from '../compare-rows.ts'
import type { Converter, ConvertRequest, RowDigest, ScratchFile } from '../converter.ts'
import type { openDatabase } from './database.ts'
import { checkMerged } from './merge.ts'
import { writeParquet } from './parquet.ts'

const BASE_COLUMNS = BASE_SCHEMA.fields.length
const logical = (type: string, logicalType: string, rest = {}): object => ({ type, logicalType, ...rest })
const list = (items: unknown): object => ({ type: 'array', items })
const map = (values: unknown): object => ({ type: 'map', values })

class Registry extends TestRegistry {
  /** Registers a record with these fields, and returns its encoder. */
  avro(fields: Readonly<Record<string, unknown>>): (value: object) => Uint8Array {
    const schema = avroRecord('Row', fields)
    const id = this.add('AVRO', schema)
    const type = avsc.Type.forSchema(schema as avsc.Schema)
    return (value) => frameWithSchemaId(id, type.toBuffer(value))
  }

  /** Returns an encoder of the top-level message with this index. */
  protobuf(text: string): (value: object, index?: number) => Uint8Array {
    const id = this.add('PROTOBUF', `syntax = "proto3"; ${text}`)
    const { root } = protobufjs.parse(`syntax = "proto3"; ${text}`, { keepCase: true })
    root.addJSON(protobufjs.common.get('google/protobuf/timestamp.proto')!.nested!)
    return (value, index = 0) => {
      const type = root.nestedArray[index] as protobufjs.Type
      const indexes = index === 0 ? Buffer.of(0) : Buffer.of(2, 2 * index)
      return frameWithSchemaId(id, Buffer.concat([indexes, type.encode(type.fromObject(value)).finish()]))
    }
  }
}

async function collect(chunks: AsyncIterable<readonly RowDigest[]>): Promise<(readonly RowDigest[])[]> {
  const all: (readonly RowDigest[])[] = []
  for await (const chunk of chunks) all.push(chunk)
  return all
}

describe('the DuckDB converter', { skip: await skipWithoutDuckDb() }, () => {
  let converter: Converter
  let database: Awaited<ReturnType<typeof openDatabase>>
  after(async () => {
    await converter.close()
    database.close()
  })
  const folder = temporaryFolder("convert's")
  before(async () => {
    const { openDuckDbConverter } = await import('./duckdb-converter.ts')
    converter = await openDuckDbConverter({ disk: new NodeDisk(), scratchDirectory: folder })
    database = await (await import('./database.ts')).openDatabase(folder)
  })
  let copies = 0

  /** Reads the file by its column names, without the converter's own SQL. Returns each row's cells as DuckDB's text. */
  async function select({ body }: ScratchFile, columns: string, from = 'read_parquet'): Promise<string[]> {
    const path = `${folder}/copy-${++copies}`
    writeFileSync(path, Buffer.concat(await body.read({ from: 0, to: body.bytes })))
    const sql = `SELECT COLUMNS(*)::VARCHAR FROM (SELECT ${columns} FROM ${from}($1))`
    const result = await database.connection.runAndReadAll(sql, [path])
    return result.getRows().map((row) => row.map((cell) => String(cell ?? 'NULL')).join(' | '))
  }

  async function convert(registry: Registry, records: readonly TestRecord[], overrides: Partial<ConvertRequest> = {}) {
    const { schema, files, undecodableRows } = await converter.convert(registry.request(testBatch(records), overrides))
    return {
      schema,
      file: files[0]!,
      undecodableRows,
      columns: fieldTexts(schema.fields.slice(BASE_COLUMNS)).join(', '),
    }
  }

  const merge = (schema: IcebergSchema, files: readonly ScratchFile[]): Promise<ScratchFile> => {
    const recordCount = files.reduce((sum, file) => sum + file.recordCount, 0)
    return converter.merge({ schema, files: files.map(({ body }) => body), day: 0, recordCount })
  }

  test('keeps the bytes of keys, values and headers', async () => {
    const [a, invalid, empty] = [Buffer.from('a'), Buffer.of(0xff), Buffer.of()]
    const headers = [
      { key: a, value: null },
      { key: a, value: invalid },
    ]
    const records = [
      { key: invalid, value: invalid, headers },
      { key: empty, value: empty },
      { headers: [{ key: invalid, value: a }] },
    ]
    const { file, schema } = await convert(new Registry(), records, { mode: 'raw' })
    assert.equal(schema, BASE_SCHEMA)
    assert.deepEqual(await select(file, '_kafka_key, _kafka_value, _kafka_headers, _kafka_error'), [
      String.raw`\xFF | \xFF | [{'key': a, 'value': NULL}, {'key': a, 'value': '\\xFF'}] | NULL`,
      ' |  | [] | NULL',
      String.raw`NULL | NULL | [{'key': �, 'value': a}, {'key': _kafka_encoded_headers, 'value': '\\x02\\xFF\\x02a'}] | NULL`,
    ])
    const ids = await select(file, "string_agg(name || '=' || field_id, ' ') FILTER (field_id > 5)", 'parquet_schema')
    assert.deepEqual(ids, ['_kafka_headers=6 element=9 key=10 value=11 _kafka_error=7 _kafka_schema_id=8'])
  })

  test('puts every timestamp in its day, and one that does not fit in the error', async () => {
    const [first, last] = [-62_135_596_800_000n, 253_402_300_799_999n]
    const timestamps = [
      -1n,
      NANOSECOND_TIMESTAMP,
      -2n,
      -86_400_000n,
      86_399_999n,
      last,
      first,
      last + 1n,
      first - 1n,
      -(2n ** 63n),
    ]
    const batch = buildUncheckedBatch({
      records: timestamps.map((timestamp) => ({ timestamp, key: 0, valueBytes: 0 })),
    })
    const { files, undecodableRows } = await converter.convert(new Registry().request(batch, { mode: 'raw' }))
    assert.deepEqual(
      files.map(({ day, columns }) => [day, columns[2]]),
      [
        [null, { fieldId: 3, nullCount: 5 }],
        [-1, { fieldId: 3, nullCount: 0, lower: -86_400_000_000n, upper: -2000n }],
        [0, { fieldId: 3, nullCount: 0, lower: 86_399_999_000n, upper: 86_399_999_000n }],
        [2_932_896, { fieldId: 3, nullCount: 0, lower: last * 1000n, upper: last * 1000n }],
        [-719_162, { fieldId: 3, nullCount: 0, lower: first * 1000n, upper: first * 1000n }],
      ],
    )
    assert.equal(undecodableRows, 4)
    assert.match((await select(files[0]!, '_kafka_error'))[1]!, /timestamp 1700000000123456789 does not fit/)
  })

  test("holds Avro's types, also after a merge", async () => {
    const registry = new Registry()
    const cases: Record<string, [unknown, unknown, string, string]> = {
      nan: ['double', NaN, 'double', 'nan'],
      zero: ['float', -0, 'float', '-0.0'],
      day: [logical('int', 'date'), -3, 'date', '1969-12-29'],
      time: [logical('int', 'time-millis'), 5, 'long', '5000'],
      at: [logical('long', 'timestamp-millis'), 1, 'timestamptz', '1970-01-01 00:00:00.001+00'],
      local: [logical('long', 'local-timestamp-micros'), 1, 'timestamp', '1970-01-01 00:00:00.000001'],
      nanos: [logical('long', 'timestamp-nanos'), 1001, 'long', '1001'],
      small: [logical('bytes', 'decimal', { precision: 3, scale: 1 }), Buffer.of(0xff), 'decimal(3,1)', '-0.1'],
      wide: [logical('bytes', 'decimal', { precision: 50, scale: 2 }), Buffer.of(1), 'string', '0.01'],
      id: [
        logical('fixed', 'uuid', { name: 'U', size: 16 }),
        Buffer.alloc(16),
        'string',
        '00000000-0000-0000-0000-000000000000',
      ],
      fixed: [{ type: 'fixed', name: 'F', size: 1 }, Buffer.of(0), 'binary', String.raw`\x00`],
      symbol: [{ type: 'enum', name: 'E', symbols: ['A', 'B'] }, 'B', 'string', 'B'],
      either: [['int', 'string'], 'x', 'string', '"x"'],
      empty: [avroRecord('Empty', {}), {}, 'string', '{}'],
      nested: [map(list(['null', 'int'])), { k: [1, null] }, 'map<list<int>>', '{k=[1, NULL]}'],
    }
    const column = <I extends number>(i: I) => Object.entries(cases).map(([name, one]) => [name, one[i]] as const)
    const record = registry.avro(Object.fromEntries(column(0)))(Object.fromEntries(column(1)))
    const { file, schema, columns } = await convert(
      registry,
      Array.from({ length: 50 }, () => record),
    )
    assert.equal(
      columns,
      column(2)
        .map((pair) => pair.join(' '))
        .join(', '),
    )
    assert.deepEqual(
      file.columns.slice(4).map(({ lower }) => lower),
      [-3n, 5000n, 1000n, 1n, 1001n],
    )
    for (const one of [file, await merge(schema, [file, file])]) {
      const rows = await select(one, "DISTINCT _kafka_value, _kafka_schema_id, COLUMNS('^[^_]')")
      assert.deepEqual(rows, [['NULL', 1, ...column(3).map(([, text]) => text)].join(' | ')])
    }
  })

  test('gives every type its logical type, and a decimal the fewest bytes', async () => {
    const registry = new Registry()
    const decimal = (precision: number) => logical('bytes', 'decimal', { precision, scale: 0 })
    const encode = registry.avro({
      a: ['null', decimal(19)],
      text: 'string',
      b: map(list(decimal(35))),
      c: decimal(38),
    })
    const digits = (n: bigint) => Buffer.from(BigInt.asUintN(128, n).toString(16).padStart(32, '0'), 'hex')
    const [a, b] = [10n ** 19n - 1n, 10n ** 35n - 1n]
    const { file, schema } = await convert(registry, [
      encode({ a: digits(-a), text: 'x', b: { k: [digits(b), digits(-b)] }, c: digits(1n) }),
      encode({ a: null, text: 'x', b: {}, c: digits(2n) }),
      encode({ a: digits(a), text: 'y', b: { k: [] }, c: digits(3n) }),
    ])
    for (const one of [file, await merge(schema, [file])]) {
      assert.deepEqual(await select(one, 'a, text, b, c'), [
        `${-a} | x | {k=[${b}, ${-b}]} | 1`,
        'NULL | x | {} | 2',
        `${a} | y | {k=[]} | 3`,
      ])
      const lacking = 'count(*) FILTER (converted_type IS NOT NULL AND logical_type IS NULL)'
      assert.deepEqual(await select(one, `${lacking}, string_agg(type_length)`, 'parquet_schema'), ['0 | 9,15,16'])
      const bounds = "max(stats_min || ' ' || stats_max) FILTER (path_in_schema = 'a')"
      assert.deepEqual(await select(one, bounds, 'parquet_metadata'), [`${-a} ${a}`])
    }
  })

  test('leaves only the misfit null, and keeps the bytes', async () => {
    const registry = new Registry()
    const avro = registry.avro({
      days: list(logical('int', 'date')),
      at: logical('long', 'timestamp-millis'),
      n: 'int',
    })
    const proto = registry.protobuf(`import "google/protobuf/timestamp.proto";
      message A { message B { google.protobuf.Timestamp t = 1; int32 k = 2; } B b = 1; repeated int32 l = 2; }`)
    const { file, undecodableRows } = await convert(registry, [
      avro({ days: [0, 2_932_897, 1], at: 1.7e15, n: 7 }),
      proto({ l: [1], b: { t: { seconds: 2 ** 40 }, k: 8 } }),
      proto({ b: { t: {} } }),
    ])
    assert.deepEqual(await select(file, 'days, "at", n, b, l, _kafka_schema_id, _kafka_value IS NULL'), [
      '[1970-01-01, NULL, 1970-01-02] | NULL | 7 | NULL | NULL | 1 | false',
      "NULL | NULL | NULL | {'t': NULL, 'k': 8} | [1] | 2 | false",
      "NULL | NULL | NULL | {'t': '1970-01-01 00:00:00+00', 'k': 0} | [] | 2 | true",
    ])
    assert.match(
      (await select(file, '_kafka_error')).join('\n'),
      /^column days: .*; column at: .*\ncolumn b\.t: .*\nNULL$/,
    )
    assert.equal(undecodableRows, 2)
  })

  test('holds the lowest and the highest count of nanoseconds', async () => {
    const registry = new Registry()
    const id = registry.add('AVRO', avroRecord('Row', { nanos: logical('long', 'timestamp-nanos') }))
    const zigzags = [0xff, 0xfe].map((first) => Buffer.of(first, ...Buffer.alloc(8, 0xff), 1))
    const { file } = await convert(
      registry,
      zigzags.map((bytes) => frameWithSchemaId(id, bytes)),
    )
    assert.deepEqual(await select(file, 'nanos, _kafka_error'), [`${-(2n ** 63n)} | NULL`, `${2n ** 63n - 1n} | NULL`])
  })

  test('keeps a value wherever its columns lose something', async () => {
    const registry = new Registry()
    const avro = registry.avro({ text: 'string', tags: map('int'), at: logical('int', 'time-millis') })
    const proto = registry.protobuf(`import "google/protobuf/timestamp.proto";
      message A { uint64 n = 1; google.protobuf.Timestamp t = 2; map<int32, bool> m = 3; A self = 4; } message B { uint64 n = 1; }`)
    const whole = [
      avro({ text: 'é', tags: { a: 1 }, at: 0 }),
      proto({ n: '18446744073709551615', t: { nanos: 1000 }, m: { 7: true } }),
    ]
    const partial = [
      frameWithSchemaId(1, Buffer.of(2, 0xff, 0, 0)),
      frameWithSchemaId(1, Buffer.of(0, 2, 2, 0xff, 2, 0, 0)),
      frameWithSchemaId(1, Buffer.of(0, 4, 2, 0x61, 2, 2, 0x61, 4, 0, 0)),
      proto({ t: { nanos: 1001 } }),
      proto({ self: {} }),
      Buffer.concat([proto({}), Buffer.of(9 << 3, 1)]),
      proto({ n: 1 }, 1),
    ]
    const undecodable = [avro({ text: 'fits', tags: {}, at: -1 }), frameWithSchemaId(1, Buffer.of(2))]
    const records = [...whole, ...partial, ...undecodable, {}]
    const { file, undecodableRows } = await convert(registry, records)
    const rows = await select(file, '_kafka_offset + 10, lower(hex(_kafka_value)), _kafka_error IS NULL')
    const expected = records.map((record, i) => {
      const value =
        record instanceof Uint8Array && !whole.includes(record) ? Buffer.from(record).toString('hex') : 'NULL'
      return `${i + 10} | ${value} | ${!undecodable.includes(record as Uint8Array)}`
    })
    assert.deepEqual(rows.toSorted(), expected)
    assert.equal(undecodableRows, 2)
    const cells = await select(file, 'n, m, text, _kafka_error')
    assert.ok(cells.includes('18446744073709551615 | {7=true} | NULL | NULL'))
    assert.ok(cells.includes('NULL | NULL | fits | column at: the value -1 does not fit the type TIME'))
  })

  test('merges files from before and after an evolution inside lists and maps', async () => {
    const registry = new Registry()
    const version = (fields: Record<string, unknown>, more = {}) =>
      registry.avro({ items: list(avroRecord('Item', fields)), byName: map('Item'), ...more })
    const row = (item: object) => ({ items: [item], byName: { k: item }, extra: [{ x: 1 }] })
    const old = version({ n: 'int', s: 'int' })(row({ n: 1, s: 2 }))
    const young = version({ l: list('int'), s: 'string', n: 'long' }, { extra: list(avroRecord('X', { x: 'int' })) })
    const first = await convert(registry, [old])
    const second = await convert(registry, [young(row({ n: 2 ** 40, s: 'x', l: [3] })), old, {}], {
      schema: first.schema,
    })
    const item = 'struct<n long, s_v1 int, l list<int>, s_v2 string>'
    assert.equal(second.columns, `items list<${item}>, byName map<${item}>, extra list<struct<x int>>`)
    const [before, later] = [
      `{'n': 1, 's_v1': 2, 'l': NULL, 's_v2': NULL}`,
      `{'n': 1099511627776, 's_v1': NULL, 'l': [3], 's_v2': x}`,
    ]
    assert.deepEqual(await select(await merge(second.schema, [first.file, second.file]), 'items, byName, extra'), [
      `[${before}] | {k=${before}} | NULL`,
      `[${later}] | {k=${later}} | [{'x': 1}]`,
      `[${before}] | {k=${before}} | NULL`,
      'NULL | NULL | NULL',
    ])

    const files = readdirSync(`${folder}/convert`)
    await assert.rejects(merge(first.schema, [second.file]), /the table lacks/)
    await assert.rejects(merge(first.schema, [{ ...first.file, recordCount: 2 }]), /1 rows instead of 2/)
    await assert.rejects(
      merge(first.schema, [{ ...first.file, body: objectBody(Buffer.alloc(99)) }]),
      /lacks the footer/,
    )
    assert.deepEqual(readdirSync(`${folder}/convert`), files)
    await first.file.remove()
    assert.equal(readdirSync(`${folder}/convert`).length, files.length - 1)
  })

  test('refuses a merged file in which a value differs, or one row stands for another', async () => {
    const { connection } = database
    const fields = BASE_SCHEMA.fields.filter(({ name }) => name === '_kafka_offset' || name === '_kafka_headers')
    const write = async (rows: string): Promise<string> => {
      const path = `${folder}/copy-${++copies}`
      const from = `(SELECT c2::BIGINT AS c2, c6::STRUCT(key VARCHAR, value BLOB)[] AS c6 FROM (VALUES ${rows}) t(c2, c6))`
      await writeParquet(connection, { from, fields, path })
      return path
    }
    const header = (value: string) => `[{key: 'k', value: '${value}'}]`
    const inputs = [await write('(1, [])'), await write(`(2, ${header('a')})`)]
    const check = async (rows: string) => checkMerged(connection, { fields, inputs, output: await write(rows) })
    await check(`(2, ${header('a')}), (1, [])`)
    for (const rows of [`(1, []), (2, ${header('b')})`, `(1, NULL), (2, ${header('a')})`, '(1, []), (1, [])']) {
      await assert.rejects(check(rows), /has 2 rows with the checksum \d+, but its inputs have 2 rows/)
    }
  })

  test("counts a list's elements at the size of the table's struct, however few fields the record has", async () => {
    const registry = new Registry()
    const version = (fields: Record<string, unknown>) => registry.avro({ items: list(avroRecord('Item', fields)) })
    const wide = version(Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`s${i}`, 'string'])))
    const narrow = registry.avro({ items: list(avroRecord('Item', { flag: 'boolean' })), n: 'int' })
    const items = Array.from({ length: 25_000 }, () => ({ flag: true }))
    const { file } = await convert(registry, [wide({ items: [] }), narrow({ items, n: 5 })])
    assert.match((await select(file, 'items, n, _kafka_error'))[1]!, /^NULL \| 5 \| .*more than 64 MiB as columns/)
  })

  test('fills the declared fields of JSON, and never rounds', async () => {
    const registry = new Registry()
    const inner = '{"properties":{"__proto__":{"type":"integer"},"__duckdb_field_id":{"type":"integer"}}}'
    registry.add('JSON', `{"properties":{"n":{"type":"integer"},"any":{},"o":${inner}}}`)
    const records = ['{"n":9007199254740993,"any":[1],"o":{"__proto__":1},"more":1}', '{"any":1,"n":1.5}', '{"n":NaN}']
    const { file } = await convert(registry, records)
    assert.deepEqual(await select(file, 'n, "any", o, _kafka_error'), [
      "9007199254740993 | [1] | {'__proto__': 1, '__duckdb_field_id_1': NULL} | NULL",
      'NULL | 1 | NULL | column n: the value 1.5 does not fit the type BIGINT',
      'NULL | NULL | NULL | invalid JSON: expected a value at byte 5',
    ])
    assert.deepEqual(await select(file, 'decode(_kafka_value)'), records)
  })

  test("fills later defaults, the key's fields and the record's name, which older rows lack and still equal the log", async () => {
    const registry = new Registry()
    const version = (...more: object[]) => [
      { type: 'record', name: 'Order', fields: [{ name: 'n', type: 'int' }, ...more] },
    ]
    const first = registry.add('AVRO', version()[0])
    const key = frameWithSchemaId(2, Buffer.of(14))
    const records = [{ key, value: frameWithSchemaId(first, Buffer.of(2)) }, { key }]
    const older = await convert(registry, records)
    registry.add('AVRO', avroRecord('Key', { id: 'int' }))
    const union = registry.add('AVRO', version({ name: 'currency', type: 'string', default: 'EUR' }))
    records.push({ key: Buffer.of(1), value: frameWithSchemaId(union, Buffer.of(0, 4, 0)) })
    const { schema, file } = await convert(registry, records, { schema: older.schema })
    const columns = 'n, currency, _kafka_key_fields.id, _kafka_schema, _kafka_value IS NOT NULL'
    assert.deepEqual(await select(file, columns), [
      '1 | EUR | 7 | Order | true',
      'NULL | NULL | 7 | NULL | false',
      '2 |  | NULL | Order | true',
    ])
    const stored = (await collect(converter.readRows({ schema, files: [older.file.body, file.body] }))).flat()
    const expected = (await collect(expectedRows(converter, registry.request(testBatch(records), { schema })))).flat()
    assert.deepEqual(new Set(stored.map((row) => rowDifference(row, expected[row.offset]!))), new Set([undefined]))
  })

  test('finds the rows that differ from the log, and only those', async () => {
    const registry = new Registry()
    const items = (properties: object) => ({ properties: { l: { type: 'array', items: { properties } } } })
    registry.add('JSON', items({ a: { type: 'integer' } }))
    const avro = registry.avro({ n: 'int', tags: ['null', list('int')] })
    const records = [
      avro({ n: 1, tags: [] }),
      '{"l":[{"a":1,"b":2}]}',
      { key: Buffer.of(1) },
      frameWithSchemaId(9, Buffer.of()),
    ]
    const raw = await convert(registry, records, { mode: 'raw' })
    const decoded = await convert(registry, records)
    registry.add('JSON', items({ a: { type: 'integer' }, b: { type: 'integer' } }))
    const { schema } = await convert(registry, ['{}', registry.avro({ n: 'long' })({ n: 1 })], {
      schema: decoded.schema,
    })
    const stored = (await collect(converter.readRows({ schema, files: [raw.file.body, decoded.file.body] }))).flat()
    assert.deepEqual(
      stored.map(({ offset }) => offset),
      [0, 0, 1, 1, 2, 2, 3, 3],
    )
    const differences = async (log: readonly TestRecord[]): Promise<string[]> => {
      const expected = (await collect(expectedRows(converter, registry.request(testBatch(log), { schema })))).flat()
      return stored
        .map((row) => `${row.offset}: ${rowDifference(row, expected[row.offset]!)}`)
        .filter((text) => !text.endsWith('undefined'))
        .toSorted()
    }
    assert.deepEqual(await differences(records), [])
    const stop = new AbortController()
    const interrupted = collect(expectedRows(converter, registry.request(testBatch(records), { schema }), stop.signal))
    stop.abort(new Error('interrupted'))
    await assert.rejects(interrupted, /interrupted/)
    const { file: withoutSchemas } = await convert(new Registry(), records, { schema })
    const errors = (await collect(converter.readRows({ schema, files: [withoutSchemas.body] }))).flat()
    const today = (await collect(expectedRows(converter, registry.request(testBatch(records), { schema })))).flat()
    assert.deepEqual(
      errors.map((row) => rowDifference(row, today[row.offset]!)),
      ['_kafka_error, although the record can be decoded', undefined, undefined, undefined],
    )
    assert.deepEqual(
      await differences([avro({ n: 1, tags: null }), '{"l":[{"a":3}]}', { value: Buffer.of(1) }, records[3]!]),
      [
        '0: _kafka_value',
        "0: the value's fields",
        '1: _kafka_value',
        "1: _kafka_value, the value's fields",
        '2: _kafka_key, _kafka_value',
        '2: _kafka_key, _kafka_value',
      ],
    )
  })
})
