// `RecordCodec.check`, and the valid records that are easy to refuse. `test/compat/records` has the outside judges.

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { avroCodec } from '../avro/codec.ts'
import { InvalidSchemaError } from '../errors.ts'
import { printExactJson } from '../exact-json.ts'
import { jsonSchemaCodec } from '../json-schema/codec.ts'
import { PatternCompiler } from '../json-schema/patterns.ts'
import { protobufCodec } from '../protobuf/codec.ts'
import { csvRowToJsonObject, parseRecordJson, type RecordCodec, withFieldPath } from './codec.ts'
import { avroRecord } from '../testing/avro-record.ts'

const textOf = (schema: unknown): string => (typeof schema === 'string' ? schema : JSON.stringify(schema))
const json = (schema: unknown) => jsonSchemaCodec({ type: 'JSON', text: textOf(schema), references: [] })
const avro = (schema: unknown) => avroCodec({ type: 'AVRO', text: JSON.stringify(schema), references: [] })
const proto = (text: string) => protobufCodec({ type: 'PROTOBUF', text, references: [] })

function verdict(codec: RecordCodec, payload: Uint8Array | string): string {
  const problem = codec.check(Buffer.from(payload))
  return problem === undefined ? 'valid' : withFieldPath(problem.reason, problem.path)
}
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex')
const encode = (codec: RecordCodec, text: string): Uint8Array => codec.encode(parseRecordJson(text), undefined)
const roundTrip = (codec: RecordCodec, text: string): string => codec.decode(encode(codec, text)).json

describe('JSON Schema', () => {
  function judge(schema: unknown, valid: readonly string[], invalid: readonly string[] = []): void {
    const codec = json(schema)
    for (const text of valid) assert.equal(verdict(codec, text), 'valid', `${textOf(schema)} ${text}`)
    for (const text of invalid) assert.notEqual(verdict(codec, text), 'valid', `${textOf(schema)} ${text}`)
  }

  it('compares numbers exactly, whatever their exponent', () => {
    const prices = Array.from({ length: 10_000 }, (_, cents) => (cents / 100).toFixed(2))
    judge(
      { multipleOf: 0.01 },
      [...prices, '1e400', '-12345678901234567890.12'],
      ['19.991', '1e-400', '0.010000000000000000001'],
    )
    judge({ type: 'integer' }, ['1.0', '1e2', '-0', `1e${'9'.repeat(1000)}`], ['1e-400', '1.0000000000000000001'])
    judge({ multipleOf: 7 }, ['7e999999999999'], ['1e999999999999'])
    judge(
      '{"maximum":9223372036854775807,"exclusiveMinimum":0}',
      ['9223372036854775807', '1e-400'],
      ['9223372036854775808', '-1e-400', '1e400'],
    )
    judge(
      { uniqueItems: true },
      ['[9007199254740992,9007199254740993]', '[1,"1",true]'],
      ['[1e400,10e399]', '[{"a":1,"b":2},{"b":2.0,"a":1}]'],
    )
  })

  it('treats the names of Object.prototype as ordinary, and keeps the last of two equal keys', () => {
    judge({ enum: [{ valueOf: 1 }] }, ['{"valueOf":1}'], ['{"toString":1}'])
    judge({ required: ['constructor'] }, ['{"constructor":null}'], ['{}'])
    judge(
      '{"properties":{"__proto__":{"maximum":1}}}',
      ['{"__proto__":2,"__proto__":1}'],
      ['{"__proto__":1.00000000000000000001}'],
    )
  })

  it('accepts a record with or without the keywords that its draft ignores', () => {
    judge({ nullable: true }, ['null'])
    judge({ type: 'string', nullable: true }, ['null'], ['1'])
    judge({ oneOf: [{ type: 'string', nullable: true }, { type: 'null' }] }, ['null'])
    judge({ prefixItems: [{ type: 'string' }], items: false }, ['["a"]'], ['[1]', '["a",1]'])
    const oneOf = ['a', 'b'].map((name) => ({ $ref: '#/definitions/any', required: [name] }))
    judge({ oneOf, definitions: { any: {} } }, ['{"a":1}'], ['{"a":1,"b":1}'])
    judge({ $schema: 'http://json-schema.org/draft-04/schema#', oneOf: [{ const: 1 }, { const: 2 }] }, ['1'], ['3'])
  })

  it("gives patterns ECMAScript's meaning, and accepts the clear forms of other languages", () => {
    for (const [pattern, valid, invalid] of [
      [String.raw`^\d{3}\-\d$`, '555-1', '555-1\n'],
      [String.raw`^[\w-.]+\@\p{L}$`, 'a-.@é', 'a/@é'],
      [String.raw`^\s.$`, '\ufeff😀', ' \u2028'],
      [String.raw`(?i)\Aa{,2}\z`, 'Aa', 'aaa'],
      ['^(?!x)[^]]{$', 'a{', 'x{'],
    ]) {
      judge({ pattern }, [JSON.stringify(valid)], [JSON.stringify(invalid)])
    }
    assert.ok(!(new PatternCompiler().compile(String.raw`^(\w+\s?)+$`) instanceof RegExp), 'it must run in RE2')
  })

  it('takes a recursive oneOf in polynomial time, and 1,000 levels', () => {
    const oneOf = [1, 2, 3, 4].map((op) => ({ properties: { left: { $ref: '#' }, op: { const: op } } }))
    judge({ oneOf }, [`${'{"left":'.repeat(100)}{"op":1}${',"op":4}'.repeat(100)}`])
    const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth)
    judge({ items: { $ref: '#' } }, [nested(1000)], [nested(1001)])
    assert.equal(roundTrip(json({}), nested(1000)), nested(1000))
    assert.match(verdict(json({ $ref: '#' }), '1'), /loop/)
  })

  it('names the field, and never a value', () => {
    const price = { anyOf: [{ type: 'null' }, { type: 'string', maxLength: 3 }] }
    const codec = json({ properties: { lines: { items: { properties: { price } } } }, additionalProperties: false })
    assert.equal(
      verdict(codec, '{"lines":[{},{"price":"secret"}]}'),
      'field lines[1].price: must NOT have more than 3 characters',
    )
    for (const text of ['secret', '{"a":secret}', '{"a":1 "secret"}', ''])
      assert.match(verdict(codec, text), /^invalid JSON( at position \d+)?$/)
    assert.equal(verdict(codec, hex('22ff22')), 'invalid JSON: not UTF-8')
    assert.equal(verdict(codec, '\ufeff{}'), 'valid')
    assert.equal(codec.check(Buffer.from(`{"${'x'.repeat(10_000)}":1}`))?.path.length, 301)
  })

  it('tells why a schema cannot be checked, and still decodes with it', () => {
    assert.equal(json({ definitions: { unused: { pattern: '(' } } }).whyUncheckable(), undefined)
    for (const schema of [{ pattern: '(' }, { pattern: '[[:alpha:]]' }, { $ref: 'other.json' }, { type: 'text' }]) {
      const codec = json(schema)
      assert.match(codec.whyUncheckable() ?? '', /^records cannot be validated against this schema: /)
      assert.throws(() => codec.check(Buffer.from('1')), InvalidSchemaError)
      assert.equal(codec.decode(Buffer.from('1')).json, '1')
    }
  })
})

describe('Avro', () => {
  it('requires UTF-8 in strings and keys, and the last byte', () => {
    const codec = avro(avroRecord('R', { tags: { type: 'map', values: 'string' } }))
    assert.equal(verdict(codec, hex('01 08 0261 0262 00')), 'valid')
    assert.equal(verdict(codec, hex('02 0261 02ff 00')), 'field tags[0]: the string is not valid UTF-8')
    assert.equal(verdict(codec, hex('02 02ff 0262 00')), 'field tags: the string is not valid UTF-8')
    assert.equal(verdict(codec, hex('00 00')), '1 bytes follow the end of the value')
    assert.equal(verdict(avro('bytes'), hex('ffff')), 'valid')
  })

  it('does not visit values that take no bytes', () => {
    const nulls = avro({ type: 'array', items: 'null' })
    assert.equal(verdict(nulls, hex('eeffffff0f 00')), 'valid')
    assert.match(verdict(nulls, hex('f0ffffff0f 00')), /more than 2147483639 items/)
    let doubled = avroRecord('R0', {})
    for (let i = 1; i < 60; i++) doubled = avroRecord(`R${i}`, { a: doubled, b: `R${i - 1}` })
    assert.equal(verdict(avro(doubled), ''), 'valid')
    assert.match(verdict(avro(avroRecord('R', { a: 'R' })), ''), /nested more than 1000/)
  })

  it('reads 1,000 levels', () => {
    const codec = avro(avroRecord('R', { next: ['null', 'R'] }))
    const list = (depth: number): Buffer => hex(`${'02'.repeat(depth - 1)}00`)
    assert.equal(verdict(codec, list(1000)), 'valid')
    assert.equal(codec.decode(list(1000)).json, `${'{"next":'.repeat(1000)}null${'}'.repeat(1000)}`)
    assert.match(verdict(codec, list(1001)), /nested more than 1000/)
  })

  it('encodes any spelling of a number, in the branch that keeps its digits', () => {
    const decimal = { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 8 }
    for (const [schema, input, output] of [
      [['null', 'long'], '1.0', '1'],
      ['int', '1e3', '1000'],
      [['int', 'double'], '1.0', '{"double":1}'],
      [['float', 'double'], '0.1', '{"float":0.1}'],
      [['float', 'double'], '0.123456789012', '{"double":0.123456789012}'],
      [['double', 'long'], '9007199254740993', '{"long":9007199254740993}'],
      [decimal, '1e-7', '"0.00000010"'],
      [decimal, '"-1.5E+3"', '"-1500.00000000"'],
    ] as const) {
      assert.equal(roundTrip(avro(schema), input), output)
    }
    for (const input of ['1.5', '3e9', '1e999999999']) assert.throws(() => encode(avro('int'), input), /expected int/)
    assert.throws(() => encode(avro(decimal), '1e-9'), /expected a decimal/)
  })
})

describe('Protobuf', () => {
  it('compares wire types, and takes numbers packed or not', () => {
    const codec = proto(
      'syntax = "proto3"; message M { repeated fixed32 n = 1; M next = 2; map<string, int32> m = 3; }',
    )
    assert.equal(verdict(codec, hex('00 0d01000000 0a0401000000 7801 7b7c')), 'valid')
    assert.equal(verdict(codec, hex('00 1202 0801')), 'field next.n: expected wire type 5, found 0')
    assert.equal(verdict(codec, hex('00 0a03010000')), 'field n: the record ends too early')
    assert.equal(verdict(codec, hex('00 1a03 0a01ff')), 'field m: the string is not valid UTF-8')
    assert.equal(verdict(codec, ''), 'invalid message indexes')
    assert.throws(() => codec.decode(hex('00 0801 7801 01')), /field n: expected wire type/)
  })

  it('finds required fields after merging, and takes any bytes in a string of proto2', () => {
    const codec = proto('message M { optional P p = 1; } message P { required string a = 1; required int32 b = 2; }')
    assert.equal(verdict(codec, hex('00 0a03 0a01ff')), 'field p.b: the required field is missing')
    assert.equal(verdict(codec, hex('00 0a03 0a01ff 0a02 1001')), 'valid')
    const fields = Array.from({ length: 40 }, (_, i) => `f${i + 1}`)
    const wide = proto(`message M { ${fields.map((name, i) => `required bool ${name} = ${i + 1};`).join('')} }`)
    const whole = encode(wide, JSON.stringify(Object.fromEntries(fields.map((name) => [name, true]))))
    assert.equal(verdict(wide, whole.subarray(0, -3)), 'field f40: the required field is missing')
  })

  it('accepts either message that an index may name', () => {
    const codec = proto(
      'message E { map<bool, bool> m = 1; message X { optional int32 x = 1; } message Y { optional string y = 1; } }',
    )
    assert.equal(codec.decode(hex('040002 0801 1001')).message, 'E.X')
    assert.deepEqual(
      ['0801', '0a00', '0d00000000'].map((body) => verdict(codec, hex(`040002 ${body}`)) === 'valid'),
      [true, true, false],
    )
  })

  it("allows 100 levels within the record's message", () => {
    const codec = proto('message M { optional M m = 1; }')
    const nested = (depth: number): string => `${'{"m":'.repeat(depth)}{}${'}'.repeat(depth)}`
    assert.equal(roundTrip(codec, nested(100)), nested(100))
    assert.throws(() => encode(codec, nested(101)), /depth/)
    assert.equal(verdict(codec, hex(`00${'13'.repeat(100)}${'14'.repeat(100)}`)), 'valid')
    assert.match(verdict(codec, hex(`00${'13'.repeat(101)}${'14'.repeat(101)}`)), /nested more than 100 levels/)
  })

  it('reads and writes the values that the JSON mapping lacks', () => {
    const imports = ['any', 'timestamp', 'struct', 'field_mask'].map(
      (name) => `import "google/protobuf/${name}.proto";`,
    )
    const codec = proto(`package google.protobuf; ${imports.join('')}
      message M { map<int64, Any> a = 1; repeated Timestamp t = 2; optional Value v = 3; optional FieldMask m = 4;
        optional float f = 5; optional int64 foo_bar = 6; optional string fooBar = 7; }`)
    for (const text of [
      '{"a":{"1":{"value":"CAE=","@type":"x/Other"}},"t":["1970-01-01T00:00:01Z",{"seconds":"1700000000000","nanos":0}]}',
      '{"a":{"2":{"value":"1s","@type":"x/google.protobuf.Duration"}},"t":[],"m":{"paths":["fooBar"]},"f":-0}',
      '{"a":{},"t":[],"v":[100000000000000000000],"foo_bar":"1","fooBar":"b"}',
    ]) {
      assert.equal(roundTrip(codec, text), text)
    }
    assert.equal(
      roundTrip(codec, '{"f":3.4028235e38,"foo_bar":9007199254740993.0}'),
      '{"a":{},"t":[],"f":3.4028234663852886e+38,"foo_bar":"9007199254740993"}',
    )
    assert.equal(codec.decode(hex('00 1a00')).json, '{"a":{},"t":[],"v":null}')
    assert.throws(() => encode(codec, '{"a":{"1":{"@type":"x/Other","id":1}}}'), /does not import the type "x\/Other"/)
  })
})

describe('what version 0.7.0 wrote', () => {
  it("keeps a union's branch for a value that another branch would only take in an unusual notation", () => {
    const decimal = { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }
    assert.equal(roundTrip(avro([decimal, 'string']), '"12e3"'), '{"string":"12e3"}')
    assert.equal(roundTrip(avro(['int', decimal, 'double']), '1e3'), '{"double":1000}')
    assert.equal(roundTrip(avro([decimal, 'null']), '"12e3"'), '"12000.00"')
    const mixed = avro(avroRecord('R', { n: 'int', u: ['long', 'double'] }))
    for (const n of ['1', '1.0']) assert.equal(roundTrip(mixed, `{"n":${n},"u":2.0}`), '{"n":1,"u":{"double":2}}')
  })

  it('follows the references of an imported JSON Schema that a registration would refuse', () => {
    const check = (schema: object, other: object = {}): string[] => {
      const references = [{ name: 'other', text: textOf(other) }]
      const codec = jsonSchemaCodec({ type: 'JSON', text: textOf(schema), references })
      return ['{"a":{}}', '{"a":1}'].map((text) => verdict(codec, text))
    }
    const to = ($ref: string, more = {}) => ({ properties: { a: { $ref } }, ...more })
    const object = { type: 'object' }
    for (const verdicts of [
      check(to('#/', object)),
      check(to('other#/'), object),
      check(to('#x', { components: { x: { $id: '#x', ...object } } })),
      check(to('x.json', { components: { schemas: { x: { $id: 'x.json', ...object } } } })),
      check(to('urn:x'), { $schema: 'http://json-schema.org/draft-04/schema#', $id: 'urn:x', ...object }),
    ]) {
      assert.deepEqual(verdicts, ['valid', 'field a: must be object'])
    }
    assert.equal(check(to('http://json-schema.org/schema#'))[0], 'valid')
    assert.throws(() => check(to('x.json', { default: { $id: 'x.json' } })), InvalidSchemaError)
  })

  it("prints a Protobuf map's integer keys in ascending order, whatever the producer's order", () => {
    const codec = proto('syntax = "proto3"; message M { map<int64, bool> m = 1; map<string, bool> s = 2; }')
    const payload = hex(`00 0a020809 0a020802 120b0a09${Buffer.from('__proto__').toString('hex')}`)
    assert.equal(codec.decode(payload).json, '{"m":{"2":false,"9":false},"s":{"__proto__":false}}')
  })

  it('keeps a CSV cell without a declared type as text if the schema allows that', () => {
    const rowOf = (schema: object): string => {
      const codec = json(schema)
      return printExactJson(
        csvRowToJsonObject(new Map([['zip', '12345']]), (name) => codec.fieldKinds(name, undefined)),
      )
    }
    const numbers = { additionalProperties: { type: 'number' } }
    const zipOf = (...anyOf: object[]) => ({ properties: { zip: { anyOf } } })
    for (const schema of [
      { additionalProperties: { type: ['string', 'number'] } },
      { anyOf: [numbers, { required: ['zip'] }] },
      zipOf({ const: 0 }, { pattern: '^[0-9]{5}$' }),
    ]) {
      assert.equal(rowOf(schema), '{"zip":"12345"}', textOf(schema))
    }
    for (const schema of [
      numbers,
      { $ref: '#/definitions/a', definitions: { a: { allOf: [{ $ref: '#' }, numbers] } } },
      zipOf({ const: 0 }, { const: 12_345 }),
    ]) {
      assert.equal(rowOf(schema), '{"zip":12345}', textOf(schema))
    }
  })
})
