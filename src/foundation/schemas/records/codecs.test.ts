import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import avsc from 'avsc'
import protobufjs from 'protobufjs'
import { parseIsoTimestamp, printIsoTimestamp } from '../avro/time-text.ts'
import type { SchemaWithReferences, SchemaType } from '../schema.ts'
import { SchemaFuzzer } from '../testing/fuzz.ts'
import { inlineSchemaEnv, unwrapSchemaResult } from '../testing/inline.ts'
import type { RecordToEncode } from './batches.ts'
import { createRecordCodecs } from './codecs.ts'
import { payloadAfterSchemaId, frameWithSchemaId, readSchemaId } from './framing.ts'

const codecs = createRecordCodecs(inlineSchemaEnv())
const source = (type: SchemaType, schema: unknown): SchemaWithReferences => ({
  type,
  text: typeof schema === 'string' ? schema : JSON.stringify(schema),
  references: [],
})
const recordOf = (...fields: [string, unknown][]) => ({
  type: 'record',
  name: 'R',
  fields: fields.map(([name, type]) => ({ name, type })),
})
const cells = (row: Record<string, string>) => new Map(Object.entries(row))

/** Returns the decoded JSON, or the error message. */
async function decode(schema: SchemaWithReferences, payload: Uint8Array): Promise<string | undefined> {
  const [result] = unwrapSchemaResult(await codecs.decode(schema, [payload]))
  return result?.ok ? result.value.json : result?.error
}

async function encode(schema: SchemaWithReferences, input: RecordToEncode, message?: string): Promise<Buffer> {
  const [result] = unwrapSchemaResult(await codecs.encode(schema, [input], message))
  if (!result?.ok) throw new Error(result?.error)
  return Buffer.from(result.value)
}

const roundTrip = async (schema: SchemaWithReferences, input: RecordToEncode) =>
  decode(schema, await encode(schema, input))

describe('framing', () => {
  it('reads an id before the payload, and a GUID with message indexes in a header', () => {
    const framed = frameWithSchemaId(258, Uint8Array.of(9))
    assert.deepEqual([...framed], [0, 0, 0, 1, 2, 9])
    assert.deepEqual([readSchemaId(framed), [...payloadAfterSchemaId(framed)]], [{ id: 258 }, [9]])
    const header = Buffer.from(`01${'00112233445566778899aabbccddeeff'}0202`, 'hex')
    assert.deepEqual(readSchemaId(framed, header), { guid: '00112233-4455-6677-8899-aabbccddeeff' })
    assert.deepEqual([...payloadAfterSchemaId(Uint8Array.of(9), header)], [2, 2, 9])
    for (const text of ['', '\0\0\0\0', '{"a":1}']) assert.equal(readSchemaId(Buffer.from(text)), undefined)
  })
})

describe('Avro records', () => {
  it('reads and writes the bytes that avsc does', async () => {
    const schema = recordOf(
      ['a', ['null', 'string']],
      ['b', { type: 'array', items: { type: 'map', values: 'long' } }],
      ['c', { type: 'enum', name: 'E', symbols: ['X', 'Y'] }],
      ['d', 'float'],
      ['e', 'double'],
      ['f', 'boolean'],
      ['g', ['int', 'long']],
    )
    const value = { a: 'é', b: [{ é: -(2 ** 40) }, {}], c: 'Y', d: 0.1, e: -1e300, f: true, g: { long: 5 } }
    const bytes = avsc.Type.forSchema(schema as avsc.Schema).toBuffer(value)
    assert.equal(await decode(source('AVRO', schema), bytes), JSON.stringify(value))
    assert.deepEqual(await encode(source('AVRO', schema), JSON.stringify(value)), bytes)
    assert.deepEqual(await encode(source('AVRO', schema), JSON.stringify({ ...value, a: { string: 'é' } })), bytes)
  })

  it('keeps 64 bits and prints logical types', async () => {
    const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, name: 'F', ...more })
    const cases: [unknown, string, string][] = [
      ['"long"', 'ffffffffffffffffff01', '-9223372036854775808'],
      ['"bytes"', 'ff41', '"ÿA"'],
      [logical('int', 'date'), '01', '"1969-12-31"'],
      [logical('int', 'time-millis'), '02', '"00:00:00.001"'],
      [logical('long', 'timestamp-micros'), '01', '"1969-12-31T23:59:59.999999Z"'],
      [logical('long', 'timestamp-millis'), 'feffffffffffffffff01', '9223372036854775807'],
      [logical('long', 'local-timestamp-nanos'), '02', '"1970-01-01T00:00:00.000000001"'],
      [['null', logical('bytes', 'decimal', { precision: 4, scale: 2 })], '02040080', '"1.28"'],
      [logical('fixed', 'decimal', { size: 2, precision: 4, scale: 2 }), 'fffb', '"-0.05"'],
      [logical('fixed', 'uuid', { size: 16 }), 'ab'.repeat(16), '"abababab-abab-abab-abab-abababababab"'],
      [logical('fixed', 'duration', { size: 12 }), '010000000200000003000000', '"P1M2DT0.003S"'],
      [['double', 'string'], '00000000000000f07f', '{"double":"Infinity"}'],
      [recordOf(['__proto__', { type: 'map', values: 'int' }]), '0202610200', '{"__proto__":{"a":1}}'],
    ]
    for (const [schema, hex, json] of cases) {
      assert.equal(await decode(source('AVRO', schema), Buffer.from(hex, 'hex')), json)
      assert.equal((await encode(source('AVRO', schema), json)).toString('hex'), hex)
    }
  })

  it('agrees with Date on the calendar', () => {
    for (let ms = Date.parse('0001-01-01T00:00Z'); ms < Date.parse('9999-12-31'); ms += 9_999_999_999_999) {
      const text = new Date(ms).toISOString()
      assert.equal(printIsoTimestamp(BigInt(ms), 3, true), text)
      assert.equal(parseIsoTimestamp(text, 3, true), BigInt(ms))
    }
    assert.equal(parseIsoTimestamp('1970-01-01 01:00+01:00', 3, true), 0n)
    assert.equal(parseIsoTimestamp('1969-12-31T23:59:59.999000000000Z', 3, true), -1n)
    for (const text of ['2023-02-29T00:00Z', '2016-12-31T23:59:60Z', '2023-02-28T00:00:00.0001Z', '0000-01-01T00:00Z'])
      assert.equal(parseIsoTimestamp(text, 3, true), undefined, text)
  })

  it('refuses huge counts, endless nesting and truncated records', async () => {
    const huge = Buffer.from('feffffffffffffff7f', 'hex')
    const cases: [unknown, Buffer, RegExp][] = [
      [{ type: 'array', items: 'null' }, huge, /expands to more than/],
      [recordOf(['a', 'string']), huge, /^field a: the record ends too early/],
      [recordOf(['a', 'R']), Buffer.alloc(0), /nested more than 100/],
      ['"int"', Buffer.of(0, 0), /1 bytes follow/],
    ]
    for (const [schema, bytes, error] of cases) assert.match((await decode(source('AVRO', schema), bytes)) ?? '', error)
  })

  it('coerces CSV cells, fills in defaults, and names the field at fault', async () => {
    const record = recordOf(
      ['id', 'long'],
      ['zip', 'string'],
      ['ok', ['null', 'boolean']],
      ['tags', { type: 'array', items: 'int' }],
    )
    const schema = source('AVRO', { ...record, fields: [...record.fields, { name: 'n', type: 'int', default: 7 }] })
    const row = { id: '9007199254740993', zip: '01234', ok: 'TRUE', tags: '[1]', n: '' }
    assert.equal(
      await roundTrip(schema, cells(row)),
      '{"id":9007199254740993,"zip":"01234","ok":true,"tags":[1],"n":7}',
    )
    await assert.rejects(encode(schema, cells({ ...row, tags: '[1,2147483648]' })), /field tags\[1\]: expected int/)
    await assert.rejects(encode(schema, cells({ ...row, ok: 'maybe' })), /field ok: expected null or boolean/)
    await assert.rejects(encode(schema, cells({ ...row, typo: '' })), /no field "typo"/)
    await assert.rejects(encode(schema, '{"id":1}'), /field zip: the field is missing/)
  })
})

describe('Protobuf records', () => {
  const text = `syntax = "proto3"; package p; message A { uint64 big_id = 1; bool ok = 2; string zip = 3; optional A next = 4; }
    message B { map<string, int32> m = 1; message C { int32 n = 1; } }`
  const schema = source('PROTOBUF', text)

  it('reads and writes the bytes that protobufjs does, with 64 bits exact', async () => {
    const type = protobufjs.parse(text).root.lookupType('p.A')
    const bytes = Buffer.concat([
      Buffer.of(0),
      type.encode(type.fromObject({ bigId: '18446744073709551615', zip: '1' })).finish(),
    ])
    assert.equal(await decode(schema, bytes), '{"big_id":"18446744073709551615","ok":false,"zip":"1"}')
    assert.deepEqual(await encode(schema, '{"big_id":18446744073709551615,"zip":"1"}'), bytes)
    assert.deepEqual(
      await encode(schema, cells({ big_id: '18446744073709551615', ok: 'false', zip: '1', next: '' })),
      bytes,
    )
    await assert.rejects(encode(schema, cells({ ok: 'maybe' })), /p\.A\.ok/)
  })

  it('does not count the implicit messages of maps and groups', async () => {
    const nested = 'message X { optional int32 x = 1; } message Y { optional int32 y = 1; }'
    for (const field of ['map<string, int32> m = 1;', 'optional group G = 1 {}']) {
      const events = source('PROTOBUF', `message E { ${field} ${nested} }`)
      assert.deepEqual([...(await encode(events, '{"y":1}', 'E.Y'))], [4, 0, 2, 8, 1])
      assert.equal(await decode(events, Buffer.of(4, 0, 0, 8, 1)), '{"x":1}')
      assert.equal(await decode(events, Buffer.of(4, 0, 2, 8, 1)), '{"y":1}')
    }
    const distinct = source('PROTOBUF', `message E { map<bool, bool> m = 1; ${nested.replace('y = 1', 'y = 2')} }`)
    assert.equal(await decode(distinct, Buffer.of(4, 0, 2, 8, 1)), '{"x":1}', "protoc's count")
    const grouped = source('PROTOBUF', 'message E { optional group G = 1 {} }')
    await assert.rejects(encode(grouped, '{}', 'E.G'), /is a group/)
  })

  it('warns if a record fits two messages that its index may name', async () => {
    const read = async (before: string, y: number, ...payload: number[]) => {
      const text = `message E { map<bool, bool> m = 1; ${before}
        message X { optional int32 x = 1; } message Y { optional int32 y = ${y}; } }`
      const [result] = unwrapSchemaResult(await codecs.decode(source('PROTOBUF', text), [Buffer.from(payload)]))
      assert.ok(result?.ok)
      return result.value
    }
    assert.match((await read('', 1, 4, 0, 2, 8, 1)).warning ?? '', /as E\.Y, but it is E\.X/)
    assert.deepEqual(await read('', 2, 4, 0, 2, 16, 1), { json: '{"y":1}', message: 'E.Y' })
    assert.deepEqual(await read('', 2, 4, 0, 2, 8, 1), { json: '{"x":1}', message: 'E.X' })
    const held = 'message MEntry_Placeholder {}'
    assert.deepEqual(await read(held, 1, 4, 0, 4, 8, 1), { json: '{"y":1}', message: 'E.Y' })
    assert.equal((await read(held, 2, 4, 0, 4, 8, 1)).message, 'E.Y')
  })

  it('names nested messages by their indexes', async () => {
    assert.deepEqual([...(await encode(schema, '{"n":1}', 'B.C'))], [4, 2, 0, 8, 1])
    for (const index of [2, 0]) assert.equal(await decode(schema, Buffer.of(4, 2, index, 8, 1)), '{"n":1}')
    assert.equal(await decode(schema, Buffer.of(2, 4)), 'the schema has no message at index 2')
    await assert.rejects(encode(schema, '{}', 'Z'), /no message "Z"; it has A, B/)
    assert.equal(await decode(schema, await encode(schema, '{"m":{"__proto__":1}}', 'B')), '{"m":{"__proto__":1}}')
  })
})

describe('JSON Schema records', () => {
  it('validates against references and keeps numbers exact', async () => {
    const properties = { id: { $ref: 'id.json' }, zip: { type: 'string' } }
    const references = [{ name: 'id.json', text: '{"type":"integer"}' }]
    const schema = {
      ...source('JSON', { $id: 'https://example.com/a.json', properties, additionalProperties: false }),
      references,
    }
    assert.equal(
      await roundTrip(schema, cells({ id: '9007199254740993', zip: '1' })),
      '{"id":9007199254740993,"zip":"1"}',
    )
    await assert.rejects(encode(schema, '{"id":"x"}'), /field id: must be integer/)
    await assert.rejects(encode(schema, '{"typo":1}'), /field typo: must NOT have additional/)
    assert.match((await decode(schema, Buffer.from('{'))) ?? '', /^invalid JSON/)
  })
})

it('survives a short run of the fuzzer', () => {
  const fuzzer = new SchemaFuzzer()
  for (let seed = 1; seed <= 10; seed++) fuzzer.round(seed)
  assert(fuzzer.counts.accepted > 0 && fuzzer.counts.refused > 0)
})

async function problemOf(schema: SchemaWithReferences, input: RecordToEncode): Promise<string> {
  const [result] = unwrapSchemaResult(await codecs.encode(schema, [input]))
  return result!.ok ? '' : result!.error
}

it('refuses a bare number that gives an unlikely date or time', async () => {
  for (const [type, logicalType, text, expected] of [
    ['int', 'date', '46085', /^field at: .* 2096-03-05, but a spreadsheet means 2026-03-04/],
    ['int', 'date', '20260304', /out of range/],
    ['int', 'time-millis', '930', /00:00:00\.930/],
    ['long', 'timestamp-millis', '1772582400', /stored as 1970-/],
    ['long', 'timestamp-millis', '1772582400000000', /out of range/],
    ['long', 'local-timestamp-micros', '1772582400000', /stored as 1970-/],
    ['long', 'timestamp-millis', '1772582400000', /^$/],
    ['long', 'timestamp-millis', '9223372036854775807', /^$/],
    ['int', 'date', '20516', /^$/],
    ['int', 'date', '2096-03-05', /^$/],
  ] as const) {
    const schema = source('AVRO', recordOf(['at', ['null', { type, logicalType }]]))
    assert.match(await problemOf(schema, cells({ at: text })), expected)
  }
})

it('refuses JSON that the encoding would change', async () => {
  const imports = ['struct', 'timestamp', 'duration', 'any'].map((name) => `import "google/protobuf/${name}.proto";`)
  const protobuf = source(
    'PROTOBUF',
    `syntax = "proto3"; ${imports.join('')} message M { float f = 1; double d = 2; int64 l = 3; google.protobuf.Struct s = 4;
      google.protobuf.Timestamp t = 5; google.protobuf.Duration span = 6; google.protobuf.Any any = 7; }`,
  )
  const avro = source('AVRO', recordOf(['f', ['null', 'float']], ['d', ['null', 'double']], ['s', ['null', 'string']]))
  for (const schema of [protobuf, avro]) {
    assert.match(await problemOf(schema, '{"f":16777217}'), /^field f: a float would round 16777217 to 16777216/)
    assert.match(await problemOf(schema, '{"d":9007199254740993}'), /^field d: a double would round/)
    assert.match(await problemOf(schema, '{"d":1,"d":2}'), /"d" is repeated/)
    assert.match(await problemOf(schema, '{"s":"\\ud83d"}'), /unpaired surrogate/)
    assert.equal(await problemOf(schema, '{"f":0.1,"d":0.10000000000000001}'), '')
  }
  for (const [json, expected] of [
    ['{"s":{"ids":[1,9007199254740993]}}', /^field s.ids.1: a double would round .* to 9007199254740992/],
    ['{"s":{"n":1e999}}', /to Infinity/],
    ['{"l":9007199254740993.5}', /^field l: /],
    ['{"t":"2026-02-30T00:00:00Z"}', /^field t: .* not a valid/],
    ['{"span":"1s 500ms"}', /^field span: .* not a valid/],
    ['{"any":{"@type":"x/google.protobuf.Duration","value":"1s","more":1}}', /has only "@type" and "value"/],
    ['{"s":{"id":"9007199254740993","n":1.5e300},"l":9007199254740993,"t":"2024-02-29T00:00:00Z"}', /^$/],
  ] as const) {
    assert.match(await problemOf(protobuf, json), expected)
  }
})
