import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { fromBinary, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { createSchemaFormats } from './formats.ts'
import type { CompatibilityLevel, ReferencedSchema, SchemaWithReferences, SchemaType } from './schema.ts'
import { inlineSchemaEnv, unwrapSchemaResult } from './testing/inline.ts'
import { SAMPLE_PROTOS } from './testing/sample-protos.ts'

const formats = createSchemaFormats(inlineSchemaEnv())
const source =
  (type: SchemaType) =>
  (schema: unknown, references: ReferencedSchema[] = []): SchemaWithReferences => ({
    type,
    text: typeof schema === 'string' ? schema : JSON.stringify(schema),
    references,
  })
const [avro, protobuf, json] = [source('AVRO'), source('PROTOBUF'), source('JSON')]
const record = (...fields: unknown[]) => avro({ type: 'record', name: 'R', fields })
const proto3 = (body: string) => protobuf(`syntax = "proto3"; message M { ${body} }`)

async function refusal(schema: SchemaWithReferences): Promise<string> {
  const result = await formats.parse(schema)
  return result.ok ? 'accepted' : result.problem.message
}

/** Returns the compatibility rules that `reader` violates, each with its path. */
async function broken(
  writer: SchemaWithReferences,
  reader: SchemaWithReferences,
  policy: 'STRICT' | 'LENIENT' = 'STRICT',
): Promise<string> {
  const earlier = [{ version: 1, schema: writer }]
  const found = unwrapSchemaResult(await formats.check({ schema: reader, earlier, level: 'BACKWARD', policy }))
  return found.map(({ rule, path }) => `${rule} ${path}`).join(', ')
}

describe('all formats', () => {
  it('compares the versions and directions that the compatibility level requires', async () => {
    const history = [avro('"string"'), avro('"int"')].map((schema, i) => ({ version: i + 1, schema }))
    const expected: Record<CompatibilityLevel, string> = {
      NONE: '',
      BACKWARD: '',
      BACKWARD_TRANSITIVE: 'BACKWARD 1',
      FORWARD: 'FORWARD 2',
      FORWARD_TRANSITIVE: 'FORWARD 2',
      FULL: 'FORWARD 2',
      FULL_TRANSITIVE: 'FORWARD 2',
    }
    for (const [level, conflict] of Object.entries(expected) as [CompatibilityLevel, string][]) {
      const found = unwrapSchemaResult(await formats.check({ schema: avro('"long"'), earlier: history, level }))
      assert.equal(found.map(({ direction, version }) => `${direction} ${version}`).join(), conflict, level)
    }
    assert.equal(await broken(avro('"int"'), json({})), 'SCHEMA_TYPE_CHANGED (schema)')
  })

  it('checks the oldest version of a history that spans several jobs', async () => {
    const padded = (type: string) => avro(`"${type}"${' '.repeat(600_000)}`)
    const earlier = ['string', 'int', 'int'].map((type, i) => ({ version: i + 1, schema: padded(type) }))
    const found = unwrapSchemaResult(
      await formats.check({ schema: avro('"int"'), earlier, level: 'BACKWARD_TRANSITIVE' }),
    )
    assert.deepEqual(
      found.map(({ version }) => version),
      [1],
    )
  })

  it('says what is wrong with a schema, and where', async () => {
    const many = Array.from({ length: 501 }, (_, i) => ({ name: `r${i}`, text: '"int"' }))
    const cases: [SchemaWithReferences, RegExp][] = [
      [avro('{\n"type": "int",\n}'), /^line 3, column 1: expected a key/],
      [avro('{"type":"array",\n"items":"Nope"}'), /^line 2, column 9: unknown type "Nope"/],
      [record({ name: 'a', type: 'int', default: 2 ** 31 }), /default of field "a"/],
      [record({ name: 'a', type: 'int' }, { name: 'a', type: 'int' }), /duplicate field "a"/],
      [record({ name: 'a', type: 'R', default: {} }), /too complex/],
      [avro('["int","int"]'), /duplicate union branch/],
      [avro('['.repeat(100_000)), /nested more than 200/],
      [avro(' '.repeat(2 ** 20 + 1)), /the limit is 1048576/],
      [avro('"int"', many), /501 direct and indirect references/],
      [avro('"A"', [{ name: 'A', text: '{' }]), /^in the reference "A": line 1/],
      [proto3('\nint32 a = 1\n'), /^line 3, column 2: expected ";"/],
      [proto3('\nNope a = 1;'), /^line 2, column 1: unknown type "Nope"/],
      [proto3('int32 a = 1; int32 b = 1;'), /already used by "a"/],
      [proto3('reserved 1; int32 a = 1;'), /1 is reserved/],
      [proto3('map<double, int32> a = 1;'), /map key/],
      [proto3('int32 a = 1 [deprecated = 7];'), /invalid option "deprecated"/],
      [proto3('message N {'.repeat(1000)), /nested more than 200/],
      [protobuf('\nimport "a.proto";'), /^line 2.*"a.proto" is not built in/],
      [protobuf('import "a";', [{ name: 'a', text: 'import "a";' }]), /imports itself/],
      [protobuf('nonsense'), /neither .proto text nor/],
      [json('{"properties": {\n"a": {"type": "text"}}}'), /^line 2.*"#\/properties\/a\/type" must be equal/],
      [json('{\n"$ref": "other.json"}'), /^line 2.*nothing is fetched/],
      [json('5'), /must be an object or a boolean/],
    ]
    for (const [schema, message] of cases) assert.match(await refusal(schema), message)
  })

  it('treats the names of JavaScript built-ins as ordinary names', async () => {
    for (const name of ['__proto__', 'constructor', 'toString']) {
      const field = record({ name, type: { type: 'enum', name, symbols: [name] }, [name]: { polluted: 1 } })
      assert.equal(await broken(record(), field), `READER_FIELD_MISSING_DEFAULT_VALUE R.${name}`)
      assert.equal(
        await broken(proto3(`int32 ${name} = 1;`), proto3(`string ${name} = 1;`)),
        `FIELD_SCALAR_KIND_CHANGED M.${name}`,
      )
      const property = json({ properties: { [name]: { enum: [{ [name]: 1 }, {}] } } })
      assert.equal(unwrapSchemaResult(await formats.parse(property)).text, property.text)
      assert.equal(await broken(json({}), property), `PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/${name}`)
    }
    assert.equal('polluted' in {}, false)
  })
})

describe('Avro', () => {
  it('keeps docs, logical types and 64-bit defaults, and normalizes on request', async () => {
    const text = `{ "fields": [{"z": 1.50, "default": 9223372036854775807, "aliases": ["y", "x"], "a": 1, "name": "n",
      "type": {"logicalType": "timestamp-millis", "type": "long"}}], "doc": "D", "name": "a.R", "type": "record" }`
    const head = `{"type":"record","name":"R","namespace":"a","doc":"D","fields":[{"name":"n",`
    const type = `"type":{"type":"long","logicalType":"timestamp-millis"},"default":9223372036854775807`
    assert.deepEqual(unwrapSchemaResult(await formats.parse(avro(text))), {
      text: `${head}${type},"aliases":["y","x"],"z":1.5,"a":1}]}`,
      normalized: `${head}${type},"aliases":["x","y"],"a":1,"z":1.5}]}`,
    })
  })

  it('prints a referenced type by name unless asked to resolve it', async () => {
    const text = '{"type":"fixed","name":"F","namespace":"a","size":1}'
    const schema = avro('["null", "a.F"]', [{ name: 'a.F', text }])
    assert.equal(unwrapSchemaResult(await formats.parse(schema)).text, '["null","a.F"]')
    assert.equal(unwrapSchemaResult(await formats.render(schema, 'resolved')), `["null",${text}]`)
  })

  it("refuses a change of a decimal's scale or a time's unit", async () => {
    const field = (type: unknown) => record({ name: 'n', type: ['null', type] })
    const decimal = (precision: number, scale: number) =>
      field({ type: 'bytes', logicalType: 'decimal', precision, scale })
    const time = (logicalType: string) => field({ type: 'long', logicalType })
    assert.equal(await broken(decimal(9, 2), decimal(9, 4)), 'LOGICAL_TYPE_MISMATCH R.n')
    assert.equal(await broken(time('timestamp-millis'), time('timestamp-micros')), 'LOGICAL_TYPE_MISMATCH R.n')
    assert.equal(await broken(decimal(9, 2), decimal(12, 2)), '')
    assert.equal(await broken(time('local-timestamp-millis'), time('timestamp-millis')), '')
    const debezium = (name: string) => field({ type: 'long', 'connect.name': `io.debezium.time.${name}` })
    assert.equal(await broken(debezium('Timestamp'), debezium('MicroTimestamp')), '')
    assert.equal(await broken(field('long'), time('timestamp-micros')), '')
  })

  it('names the field inside arrays and unions', async () => {
    const nested = (type: string) =>
      record({
        name: 'lines',
        type: { type: 'array', items: ['null', { type: 'record', name: 'L', fields: [{ name: 'n', type }] }] },
      })
    assert.equal(await broken(nested('int'), nested('long')), '')
    assert.equal(await broken(nested('long'), nested('int')), 'TYPE_MISMATCH R.lines[].n')
  })
})

describe('Protobuf', () => {
  const references = Object.entries(SAMPLE_PROTOS).map(([name, text]) => ({ name, text }))

  it("prints text in Confluent's layout", async () => {
    const text =
      'syntax="proto3";package p;import "confluent/meta.proto";/*c*/' +
      'enum E{A=0;}message M{oneof o{E e=2;}int32 a=1[(confluent.field_meta).doc="d"];}'
    assert.equal(
      unwrapSchemaResult(await formats.parse(protobuf(text))).text,
      'syntax = "proto3";\npackage p;\n\nimport "confluent/meta.proto";\n\nmessage M {\n' +
        '  int32 a = 1 [(confluent.field_meta).doc = "d"];\n\n  oneof o {\n    E e = 2;\n  }\n}\nenum E {\n  A = 0;\n}\n',
    )
  })

  it('converts between text and descriptors without loss', async () => {
    const parse = async (text: string) => unwrapSchemaResult(await formats.parse(protobuf(text, references)))
    const serialize = async (text: string) =>
      unwrapSchemaResult(await formats.render(protobuf(text, references), 'serialized'))
    for (const { text } of references) {
      const stored = await parse(text)
      assert.deepEqual(await parse(stored.text), stored)
      const descriptor = await serialize(stored.text)
      assert.equal(await serialize((await parse(descriptor)).text), descriptor)
    }
  })

  it('keeps the index of a message that is declared between maps', async () => {
    const { text, normalized } = unwrapSchemaResult(
      await formats.parse(proto3('message A {} map<bool, A> m = 2; message B {} map<bool, B> n = 1;')),
    )
    assert.match(text, /message A.*map<bool, A>.*message B.*map<bool, B>/s)
    assert.match(normalized, /message A.*map<bool, .M.B>.*message B.*map<bool, .M.A>/s)
  })

  it('gives a message one index in the stored text and in the descriptor', async () => {
    const descriptorOf = async (schema: SchemaWithReferences) =>
      fromBinary(
        FileDescriptorProtoSchema,
        Buffer.from(unwrapSchemaResult(await formats.render(schema, 'serialized')), 'base64'),
      )
    const nestedIn = async (schema: SchemaWithReferences) =>
      (await descriptorOf(schema)).messageType[0]!.nestedType.map(({ name }) => name)
    const writtenIn = (text: string) => text.match(/(?<= message )\w+/g)
    const written = proto3('map<bool, bool> tags = 1; message A {} message B {}')
    assert.deepEqual(await nestedIn(written), ['A', 'B', 'TagsEntry'])

    const entry = 'message TagsEntry { option map_entry = true; bool key = 1; bool value = 2; }'
    const generated = proto3(`repeated TagsEntry tags = 1; message A {} ${entry} message B {}`)
    const { text, normalized } = unwrapSchemaResult(await formats.parse(generated))
    assert.deepEqual(writtenIn(text), ['A', 'TagsEntry_Placeholder', 'B'])
    assert.deepEqual(writtenIn(normalized), ['A', 'B'])
    assert.deepEqual(await nestedIn(protobuf(text)), ['A', 'TagsEntry', 'B'])
    assert.equal(unwrapSchemaResult(await formats.parse(protobuf(text))).text, text)
    assert.equal(await broken(protobuf(text), written), '')
    assert.deepEqual(await formats.render(protobuf(text), 'comparable'), await formats.render(written, 'comparable'))

    const grouped = await descriptorOf(protobuf('message M { optional group G = 1 {} message A {} }'))
    grouped.messageType[0]!.nestedType.reverse()
    const base64 = Buffer.from(toBinary(FileDescriptorProtoSchema, grouped)).toString('base64')
    const stored = unwrapSchemaResult(await formats.parse(protobuf(base64)))
    assert.deepEqual(writtenIn(stored.text), ['G_Placeholder', 'A'])
    assert.deepEqual(writtenIn(stored.normalized), ['G_Placeholder', 'A'])
  })

  it('accepts an unused import without a reference only from another registry', async () => {
    const importing = (field: string) => protobuf(`import "gone.proto"; message M { ${field} }`)
    assert.match(await refusal(importing('')), /add a reference/)
    assert.ok((await formats.parse(importing(''), { lenient: true })).ok)
    assert.ok(!(await formats.parse(importing('optional Gone g = 1;'), { lenient: true })).ok)
  })

  it('applies each compatibility rule', async () => {
    const cases = [
      ['oneof o { M a = 1; M b = 2; }', 'oneof p { M a = 1; }', 'ONEOF_FIELD_REMOVED M.b'],
      ['oneof o { M a = 1; M b = 2; }', 'oneof o { M a = 1; } M b = 2;', ''],
      ['oneof o { M a = 1; M b = 2; }', 'oneof o { M a = 1; } oneof p { M b = 2; }', ''],
      ['oneof o { M a = 1; M b = 2; }', '', ''],
      ['int32 a = 1; string b = 2;', 'bool renamed = 1; repeated bytes b = 2; M c = 3;', ''],
      ['int32 a = 1;', 'enum E { Z = 0; } optional E a = 1;', ''],
      ['int32 a = 1;', 'oneof o { int32 a = 1; int32 b = 2; }', ''],
      ['map<string, int32> a = 1;', 'map<string, int64> b = 1;', ''],
      ['map<string, int32> a = 1;', 'map<string, float> a = 1;', 'FIELD_SCALAR_KIND_CHANGED M.a.value'],
      ['int32 a = 1;', 'sint32 a = 1;', 'FIELD_SCALAR_KIND_CHANGED M.a'],
      ['string a = 1;', 'M a = 1;', 'FIELD_KIND_CHANGED M.a'],
      ['M a = 1;', 'message N {} N a = 1;', 'FIELD_NAMED_TYPE_CHANGED M.a'],
      ['repeated int32 a = 1;', 'int32 a = 1;', 'FIELD_NUMERIC_LABEL_CHANGED M.a'],
      ['message N {}', '', 'MESSAGE_REMOVED M.N'],
      ['oneof o { M a = 1; M b = 2; }', 'oneof o { M a = 1; }', 'ONEOF_FIELD_REMOVED M.b'],
      ['M a = 1; M b = 2;', 'oneof o { M a = 1; M b = 2; }', 'MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o'],
      ['M a = 1; oneof o { M b = 2; }', 'oneof o { M a = 1; M b = 2; }', 'FIELD_MOVED_TO_EXISTING_ONEOF M.o'],
    ] as const
    for (const [writer, reader, rules] of cases) assert.equal(await broken(proto3(writer), proto3(reader)), rules)
    const [empty, required] = [protobuf('message M {}'), protobuf('message M { required bool a = 1; }')]
    assert.equal(await broken(empty, required), 'REQUIRED_FIELD_ADDED M.a')
    assert.equal(await broken(required, empty), 'REQUIRED_FIELD_REMOVED M.a')
    assert.equal(await broken(empty, protobuf('package p; message M {}')), 'PACKAGE_CHANGED (package)')
    const importing = (type: string) =>
      protobuf('import "i"; message M { optional I i = 1; }', [
        { name: 'i', text: `message I { optional ${type} a = 1; }` },
      ])
    assert.equal(await broken(importing('bool'), importing('bytes')), 'FIELD_SCALAR_KIND_CHANGED I.a')
    const from = (name: string, type: string) =>
      protobuf(`import "i"; message M { optional ${name}.I i = 1; }`, [
        { name: 'i', text: `package ${name}; message I { optional ${type} a = 1; }` },
      ])
    assert.equal(await broken(from('v1', 'bool'), from('v2', 'bool')), '')
    assert.equal(await broken(from('v1', 'bool'), from('v2', 'bytes')), 'FIELD_SCALAR_KIND_CHANGED v1.I.a')
  })
})

describe('JSON Schema', () => {
  const [text, integer] = [{ type: 'string' }, { type: 'integer' }]
  const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more })
  const closed = (properties: object, more = {}) => open(properties, { additionalProperties: false, ...more })
  const tree = (value: object) => closed({ value, children: { type: 'array', items: { $ref: '#' } } })

  it('validates each draft against its own meta-schema', async () => {
    const draft = (name: string, more: object) => json({ $schema: `http://json-schema.org/${name}/schema#`, ...more })
    const exclusive = { minimum: 1, exclusiveMinimum: true }
    assert.equal(await refusal(draft('draft-04', exclusive)), 'accepted')
    assert.match(await refusal(draft('draft-06', exclusive)), /must be number \(draft 6\)/)
    assert.equal(await refusal(draft('draft/2019-09', { items: [text] })), 'accepted')
    assert.match(await refusal(draft('draft/2020-12', { items: [text] })), /draft 2020/)
  })

  it('accepts loosening and refuses tightening', async () => {
    const cases: [tight: object, loose: object, rules: string][] = [
      [integer, { type: 'number' }, 'TYPE_NARROWED #'],
      [text, { type: ['null', 'string'] }, 'TYPE_NARROWED #'],
      [text, { oneOf: [{ type: 'null' }, text] }, 'TYPE_CHANGED #'],
      [{ anyOf: [text] }, { anyOf: [integer, text] }, 'SUM_TYPE_NARROWED #'],
      [{ maxLength: 1 }, { maxLength: 2 }, 'MAX_LENGTH_DECREASED #/maxLength'],
      [{ exclusiveMinimum: 1 }, { minimum: 1 }, 'EXCLUSIVE_MINIMUM_INCREASED #/exclusiveMinimum'],
      [{ multipleOf: 0.3 }, { multipleOf: 0.1 }, 'MULTIPLE_OF_CHANGED #/multipleOf'],
      [{ pattern: '(a+)+$' }, {}, 'PATTERN_ADDED #/pattern'],
      [{ enum: ['a', 'b'] }, { oneOf: [{ const: 'a' }, { enum: ['b', 'c'] }] }, 'ENUM_ARRAY_NARROWED #/enum'],
      [{ not: { type: 'number' } }, { not: integer }, 'NOT_TYPE_EXTENDED #/not'],
      [{ allOf: [text, { minLength: 2 }] }, text, 'MIN_LENGTH_ADDED #/minLength'],
      [{ contains: text, minContains: 3 }, { contains: text }, 'MIN_CONTAINS_INCREASED #/minContains'],
      [{ contains: text }, { contains: text, minContains: 0 }, 'MIN_CONTAINS_INCREASED #/minContains'],
      [{ contains: text, maxContains: 3 }, { contains: text }, 'MAX_CONTAINS_ADDED #/maxContains'],
      [{ additionalItems: false }, {}, 'ADDITIONAL_ITEMS_REMOVED #/additionalItems'],
      [{ dependencies: { a: integer } }, { dependencies: { a: { type: 'number' } } }, 'TYPE_NARROWED #/dependencies/a'],
      [{ uniqueItems: true }, {}, 'UNIQUE_ITEMS_ADDED #/uniqueItems'],
      [{ items: [text, text] }, { items: [text] }, 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1'],
      [{ prefixItems: [text], items: false }, { prefixItems: [text] }, 'ADDITIONAL_ITEMS_REMOVED #/items'],
      [open({ a: text }), open({}), 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a'],
      [closed({}), closed({ a: text }), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a'],
      [closed({}), open({}), 'ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties'],
      [
        { unevaluatedProperties: false },
        open({ a: text }, { type: undefined, unevaluatedProperties: false }),
        'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a',
      ],
      [closed({ x1: text }), closed({}, { patternProperties: { '^x': text } }), 'SCHEMA_ADDED #/patternProperties/^x'],
      [open({ a: text }, { required: ['a'] }), open({ a: text }), 'REQUIRED_ATTRIBUTE_ADDED #/properties/a'],
      [
        { dependentRequired: { a: ['b', 'c'] } },
        { dependencies: { a: ['b'] } },
        'DEPENDENCY_ARRAY_EXTENDED #/dependentRequired/a',
      ],
      [tree(integer), tree({ type: 'number' }), 'TYPE_NARROWED #/properties/value'],
    ]
    for (const [tight, loose, rules] of cases) {
      assert.equal(await broken(json(tight), json(loose)), '', rules)
      assert.equal(await broken(json(loose), json(tight)), rules)
    }
  })

  it('allows a new property of an open object when lenient, and a required one with a default', async () => {
    assert.equal(await broken(json(open({})), json(open({ a: text })), 'LENIENT'), '')
    assert.equal(await broken(json(closed({})), json(closed({ a: { default: '' } }, { required: ['a'] }))), '')
  })

  it('follows $refs into references, by name and by id', async () => {
    for (const $ref of ['common.json#/$defs/id', 'urn:common#key']) {
      const schema = (id: object) =>
        json(open({ id: { $ref } }), [
          {
            name: 'common.json',
            text: JSON.stringify({ $id: 'urn:common', $defs: { id: { $anchor: 'key', ...id } } }),
          },
        ])
      assert.equal(await broken(schema(text), schema(integer)), 'TYPE_CHANGED #/properties/id')
    }
  })
})
