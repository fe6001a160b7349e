import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestTable } from '../testing/table.ts'
import { isJson } from './cursor.ts'

test('plain JSON becomes typed columns, and a field of mixed types is JSON', async () => {
  const table = new TestTable([
    '{"id":9223372036854775807,"price":1,"ok":true,"name":"a longer name than 12","tags":["a",null],"at":{"x":1},"any":1,"none":null}',
    ' { "any" : "x", "id" : -9223372036854775808, "price": 0.1, "name":"M\\u00fcller", "tags":[], "at":{"y":[{"z":false}]} } ',
    '{}',
  ])
  assert.deepEqual(table.types(), {
    id: 'BIGINT',
    price: 'DOUBLE',
    ok: 'BOOLEAN',
    name: 'VARCHAR',
    tags: 'VARCHAR[]',
    at: 'STRUCT(x BIGINT, y STRUCT(z BOOLEAN)[])',
    any: 'JSON',
    none: 'VARCHAR',
  })
  assert.deepEqual(await table.rows('SELECT id, price, ok, name, tags, "at", "any", "none" FROM t'), [
    ['9223372036854775807', '1.0', 'true', 'a longer name than 12', '[a, NULL]', "{'x': 1, 'y': NULL}", '1', null],
    ['-9223372036854775808', '0.1', null, 'Müller', '[]', "{'x': NULL, 'y': [{'z': false}]}", '"x"', null],
    [null, null, null, null, null, null, null, null],
  ])
})

test('numbers that a BIGINT or DOUBLE would change get a wider type', async () => {
  const table = new TestTable([
    '{"a":18446744073709551615,"b":12345678901234567.89,"c":9007199254740993,"d":1e400,"e":0.30000000000000004}',
    '{"a":-1,"b":-0.5,"c":0.5,"d":1,"e":1.5e-300}',
  ])
  assert.deepEqual(table.types(), { a: 'HUGEINT', b: 'DECIMAL(38,2)', c: 'DECIMAL(38,1)', d: 'JSON', e: 'DOUBLE' })
  assert.deepEqual(await table.rows('SELECT a, b, c, d, e FROM t'), [
    ['18446744073709551615', '12345678901234567.89', '9007199254740993.0', '1e400', '0.30000000000000004'],
    ['-1', '-0.50', '0.5', '1', '1.5e-300'],
  ])
})

test('a DOUBLE accepts a double that is printed with more digits than it needs, and no other long number', async () => {
  const read = (text: string) => new TestTable(['{"a":0.5}', `{"a":${text}}`], { sample: 1 }).column('a')
  for (const text of ['0.10000000000000001', '1.000000000000000056e-01', '0.10000000000000000555']) {
    assert.deepEqual(await read(text), ['0.5', '0.1'])
  }
  for (const text of ['0.10000000000000000001', '12345678901234567.89', '1e-400']) {
    await assert.rejects(read(text), /does not fit the type DOUBLE/)
  }
})

test('a value that does not fit fails the query, and the suggested --column makes it succeed', async () => {
  const cases = [
    ['1', '1.5', 'a=DOUBLE'],
    ['1', '"12"', 'a=VARCHAR'],
    ['1', '9223372036854775808', 'a=HUGEINT'],
    ['"x"', 'true', 'a=VARCHAR'],
    ['0.5', '9007199254740993', "'a=DECIMAL(38,18)'"],
    ['12345678901234567.89', '0.125', "'a=DECIMAL(38,3)'"],
    ['[1]', '[2.5]', "'a=DOUBLE[]'"],
    ['[{"b":1}]', '[{"b":2.5}]', 'a.b=DOUBLE'],
    ['{"b":1}', '7', 'a=JSON'],
    ['1.0', '1234567890123456800', "'a=DECIMAL(38,18)'"],
    ['null', '1.5', 'a=DOUBLE'],
    ['[]', '[7]', "'a=BIGINT[]'"],
  ]
  for (const [sampled, late, option = ''] of cases) {
    const records = [`{"a":${sampled},"z":1}`, `{"a":${late},"z":2}`]
    const table = new TestTable(records, { sample: 1 })
    await assert.rejects(table.column('a'), (error: Error) => {
      assert.match(error.message, /^The field "a(\.b)?" has the value .* in topic t, partition 3, offset 1, /)
      assert.equal(error.message.split('--column ')[1], option)
      return true
    })
    const [name = '', type = ''] = option.replaceAll("'", '').split('=')
    assert.equal((await new TestTable(records, { sample: 1, columns: { [name]: type } }).column('a')).length, 2)
  }
  assert.deepEqual(await new TestTable(['{"a":1,"z":1}', '{"a":"x","z":2}'], { sample: 1 }).column('z'), ['1', '2'])
})

test('a number or string in a column of mixed types is reported, unless the user chose JSON', async () => {
  const warnings = async (column: string, columns = {}): Promise<string> => {
    const table = new TestTable(['{"v":"x","w":"x","n":null}', '{"v":1.5,"w":true}', '{"n":"late"}'], {
      sample: 2,
      columns,
    })
    await table.column(column)
    return table.table.warnings().join()
  }
  assert.match(await warnings('v'), /The field "v" is JSON .* offset 1\. SQL rounds .* --column v=JSON$/)
  assert.match(await warnings('w'), /^The field "w" is JSON .* offset 0\. LIKE .* --column w=VARCHAR$/)
  assert.deepEqual([await warnings('n'), await warnings('v', { v: 'JSON' })], ['', ''])
})

test('a field that was always null in the sample is text, and any other value does not fit', async () => {
  const late = (value: string) => new TestTable(['{"n":null}', `{"n":${value}}`], { sample: 1 })
  assert.deepEqual(await late('"hello"').column("n LIKE 'hel%' AND n = 'hello'"), [null, 'true'])
  for (const [value, type] of Object.entries({ '1.5': 'DOUBLE', true: 'BOOLEAN', '{}': 'JSON', '[1]': 'JSON' })) {
    await assert.rejects(late(value).column('n'), new RegExp(`type is unknown.* --column n=${type}$`))
  }
})

test('a malformed value is a row with an error and no fields, whichever columns are selected', async () => {
  const records = ['{"a":1,"l":[1]}', '{"a":2,"l":[2,3', 'text', null, '{"a":"x",', '{"a":1,"a":5,"l":[9],"l":[4]}']
  const table = new TestTable(records)
  assert.deepEqual(await table.rows('SELECT a, l, _kafka_value, _kafka_error FROM t'), [
    ['1', '[1]', records[0], null],
    [null, null, records[1], 'invalid JSON: expected "," or "]" at byte 15'],
    [null, null, 'text', 'the value is not a JSON object, and names no schema'],
    [null, null, null, null],
    [null, null, records[4], 'invalid JSON: expected a key in double quotes at byte 9'],
    ['5', '[4]', records[5], null],
  ])
  assert.deepEqual(await table.column('count(*)'), ['6'])
  assert.equal(table.undecodable, 3)
})

test('the cursor accepts exactly what JSON.parse accepts', async () => {
  const pieces = fc.constantFrom(...'{}[]",:\\ \n-+.0 1 eEu/'.split(''), 'true', 'null', '\\u00e4', '')
  const edited = fc
    .tuple(fc.json({ maxDepth: 2 }), fc.nat(), fc.nat(2), pieces)
    .map(([json, at, cut, piece]) => json.slice(0, at % json.length) + piece + json.slice((at % json.length) + cut))
  await fc.assert(
    fc.property(edited, (text) => {
      let isValid = true
      try {
        JSON.parse(text)
      } catch {
        isValid = false
      }
      assert.equal(isJson(Buffer.from(text)), isValid)
    }),
    { numRuns: 2000 },
  )
})

test('random values survive several chunks, nested lists included', async () => {
  const text = fc.string({ unit: 'binary', maxLength: 8 })
  const item = fc.record({ s: fc.option(text), n: fc.option(fc.array(fc.option(fc.integer()), { maxLength: 4 })) })
  const value = fc.record({
    d: fc.option(fc.double({ noNaN: true, noDefaultInfinity: true }).filter((d) => !/^-?\d{16,20}$/.test(String(d)))),
    cents: fc.integer().map((cents) => cents / 100),
    items: fc.option(fc.array(fc.option(item), { maxLength: 4 })),
  })
  const values = (await fc.sample(value, { numRuns: 2500, seed: 1 })).map((sample) => JSON.stringify(sample))
  const rows = await new TestTable(values).column('to_json({d: d, cents: cents, items: items})')
  assert.deepEqual(
    rows.map((row) => JSON.stringify(JSON.parse(row!))),
    values,
  )
})

test('an earlier value of a repeated key neither widens its column nor fails the query', async () => {
  const table = new TestTable(['{"n":"bad","o":{"a":[["x"]],"a":[1]},"n":4}', '{"n":{"x":[]},"n":5}'])
  assert.deepEqual(await table.rows('SELECT sum(n), sum(o.a[1]) FROM t'), [['9', '1']])
})
