// Tests that a CSV table yields the same records however it was written, and that ambiguous input is rejected with its line.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Failure } from '#foundation/base/failure.ts'
import { type CsvInputFormat, CsvRecordReader } from './table-records.ts'

const FORMAT: CsvInputFormat = {
  topic: 't',
  partition: undefined,
  headers: [],
  keyColumn: undefined,
  delimiter: undefined,
}

function read(text: string, format: Partial<CsvInputFormat> = {}) {
  const remarks: string[] = []
  const table = new CsvRecordReader({ ...FORMAT, ...format }, (remark) => remarks.push(remark))
  const taken = text.split('\n').flatMap((line, i) => table.take(line, i + 1))
  const records = [...taken, ...table.end()]
  const values = records.map(({ value }) => Buffer.from(value!).toString())
  const keys = records.map(({ key }) => (key === null ? null : Buffer.from(key).toString()))
  return { values, keys, remarks }
}

const ORDERS = ['{"id":"7","name":"Ann, Bo","price":"1,50"}', '{"id":"8","name":"","price":"2,00"}']

test('the same table is parsed from every CSV dialect', () => {
  for (const text of [
    'id;name;price\n7;Ann, Bo;1,50\n8;;2,00\n',
    'id,name,price\n7,"Ann, Bo","1,50"\n8,,"2,00"',
    'id\tname\tprice\n7\tAnn, Bo\t1,50\n8\t\t2,00',
    'id|name|price\n7|Ann, Bo|1,50\n8||2,00',
    'sep=;\nid;name;price\n7;Ann, Bo;1,50\n8;;2,00',
    'Orders of December;;\n;;\nid;name;price\n7;Ann, Bo;1,50\n;;\n8;;2,00\n;;',
    'Orders, and more\nid;name;price\n7;Ann, Bo;1,50\n8;;2,00',
    'Report\nExported;2026-12-20\n\nid;name;price\n7;Ann, Bo;1,50\n8;;2,00',
    ';id;name;price;;\n;7;Ann, Bo;1,50;;\n;8;;2,00',
    '"id" ; "name" ; "price"\n 7 ; "Ann, Bo" ; 1,50\n"8";"";"2,00"',
    'id;name;price\n="7";Ann, Bo;1,50\n"=""8""";;2,00',
  ]) {
    const { values, keys } = read(text, { keyColumn: 'ID' })
    assert.deepEqual(values, ORDERS, text)
    assert.deepEqual(keys, ['7', '8'], text)
  }
  assert.deepEqual(read('id\n7\n8').values, ['{"id":"7"}', '{"id":"8"}'])
  assert.deepEqual(read('').values, [])
  assert.deepEqual(read('text\na&nbsp;\nb').values, ['{"text":"a&nbsp;"}', '{"text":"b"}'])
  assert.deepEqual(read('Price\n1,50\n2,00').values, ['{"Price":"1,50"}', '{"Price":"2,00"}'])
  assert.deepEqual(read('size;38;37\na;b;c').values, ['{"size":"a","38":"b","37":"c"}'])
  assert.deepEqual(read('a:b\n1:2', { delimiter: ':' }).values, ['{"a":"1","b":"2"}'])
})

test('the user is told how the table was interpreted', () => {
  assert.deepEqual(read('Orders\n\nid;price\n1;5\n2;6').remarks, [
    'skipped line 1 as a title: "Orders"',
    'line 3 is the header: id, price',
  ])
  assert.deepEqual(read('id;name;weight\n;;kg\n1;Ann;5').remarks, [
    'line 1 is the header: id, name, weight',
    'line 2 looks like a row of units, but is sent as a record',
  ])
})

test('an ambiguous header is refused, and --header-line settles it', () => {
  const cases: readonly [text: string, line: number, headerLine: number, records: number][] = [
    ['company\nAcme\nGlobex\nInitech, Inc.\nHooli', 4, 1, 4],
    ['company\nInitech, Inc.\nFoo, Ltd.', 2, 1, 2],
    ['company\n\nInitech, Inc.\nFoo, Ltd.', 3, 1, 2],
    ['name\nSmith,John\nDoe,Jane', 2, 1, 2],
    ['name\nAnn\nSmith,John', 3, 1, 2],
    ['Exported;2026-12-20\nBy;Ann\n\nid;name;price\n7;Ann;1', 4, 4, 1],
    ['Orders\n\nid\n7\n8', 3, 3, 2],
    ['# Exported\n# by Ann\nid\n7\n8', 3, 3, 2],
    ['Orders, all\nid,name\n7,Ann', 2, 2, 1],
    ['Exported,today\n\nid,name\n7,Ann', 3, 3, 1],
  ]
  for (const [text, line, headerLine, records] of cases) {
    const message = new RegExp(`^line ${line}: the header is ambiguous.*--header-line ${headerLine}`)
    assert.throws(() => read(text), { message }, text)
    assert.equal(read(text, { headerLine }).values.length, records, text)
  }
  assert.deepEqual(read('company\nInitech, Inc.', { headerLine: 1 }).values, ['{"company":"Initech, Inc."}'])
  assert.deepEqual(read(`${'x\n'.repeat(40)}a;b\n1;2`, { headerLine: 41 }).values, ['{"a":"1","b":"2"}'])
  assert.throws(() => read('a\n1', { headerLine: 9 }), /line 9 is empty or beyond the end/)
})

test('an ambiguous end of the table is refused, and --last-line settles it', () => {
  for (const count of [2, 40]) {
    const table = `id;price\n${'1;5\n'.repeat(count)}`
    for (const footer of ['Total;;', '(2 rows)', 'id;price', '\nSource: shop;', '\nsku;stock']) {
      const text = `${table}${footer}`
      const line = text.split('\n').length
      const message = new RegExp(`^line ${line}: the end of the table is ambiguous.*--last-line ${line - 1} `)
      assert.throws(() => read(text), { message }, footer)
      assert.equal(read(text, { lastLine: line - 1 }).values.length, count)
      assert.equal(read(text, { lastLine: Infinity }).values.length, count + 1)
    }
  }
})

test('ambiguous input is rejected with its line number', () => {
  const long = Array.from({ length: 40 }, (_, i) => `${i};x\n`).join('')
  for (const [text, message, format] of [
    [
      'id;name;\n1;Ann;x\n2;Bo;y\n\n',
      'line 2: "x" is in column 3, which has no name in the header; name the column, or quote the value',
    ],
    [
      `id;name\n${long}1;2;3`,
      'line 42: "3" is in column 3, which has no name in the header; name the column, or quote the value',
    ],
    ['7;Ann;1,50\n8;Bo;2,00', /^line 1: expected column names, but found "7 \| Ann \| 1,50"; add a header line/],
    ...[';', ','].map(
      (between) =>
        [`id${between}\n1${between}x\n2${between}y`, /^line 2: expected column names, but found "1 \| x"/] as const,
    ),
    ['id;id\n1;2', 'line 1: two columns are named id'],
    ['id;name\n1;Ann\n;Bo', 'line 3: the key column id is empty', { keyColumn: 'id' }],
    ['id;name\n1;Ann', '--key-column: there is no column key; the header in line 1 has id, name', { keyColumn: 'key' }],
    ['id;name\n1;Ann\n2;"Bo\n3;Cy', 'line 3: the opening quote is never closed'],
    [
      'id;name\n1;Ann\n2;"Bo" Lee',
      'line 3: in column 2, "Lee" follows the closing quote; write a quote inside a quoted value as ""',
    ],
  ] as const) {
    assert.throws(() => read(text, format), { name: 'Failure', message })
  }
})

test('1.200 is refused if it may mean 1200, and --decimal-mark settles it', () => {
  const late = `item\tcount\tprice\nM5\t1.200\t1\n${'M6\t2.500\t2\n'.repeat(40)}M7\t3.000\t2,10 €`
  for (const text of [
    'item;count\nM5;1.200',
    'item;count;no\nM5;1.200;1.1\nM6;2,5;1.2',
    'item,count,price\nM5,1.200,"1,50"',
    'count\n1.200\n950',
    late,
  ]) {
    assert.throws(() => read(text), { message: /^line 2: 1.200 in column count may mean 1200 or 1.2\. / }, text)
    assert.match(read(text, { decimalMark: ',' }).values[0]!, /"count":"1200"/)
    assert.match(read(text, { decimalMark: '.' }).values[0]!, /"count":"1.200"/)
  }
  for (const text of [
    'item,count\nM5,1.200\nM6,950',
    'item;count\nM5;1.200\nM6;0.125',
    'item;count;price\nM5;1.200;$1,200.50',
    'item\tcount\nM5\t1.200\nM6\t2.500',
  ]) {
    assert.match(read(text).values[0]!, /"count":"1.200"/, text)
  }
  const { values, keys } = read('a;b;c;d;e\n1.200;-1.200,50;01.02.2024;="1.200";1 200', {
    decimalMark: ',',
    keyColumn: 'a',
  })
  assert.deepEqual([values, keys], [['{"a":"1200","b":"-1200.50","c":"01.02.2024","d":"1.200","e":"1200"}'], ['1.200']])
})

test('any cell content survives a round trip', async () => {
  const cell = fc.oneof(
    fc.string({ unit: 'grapheme' }),
    fc.array(fc.constantFrom('"', ';', ',', '\t', '|', '\n', ' ', 'x'), { maxLength: 6 }).map((all) => all.join('')),
  )
  const table = fc
    .integer({ min: 1, max: 5 })
    .chain((width) => fc.array(fc.array(cell, { minLength: width, maxLength: width }), { minLength: 1, maxLength: 45 }))
  await fc.assert(
    fc.property(table, fc.constantFrom(';', ',', '\t', '|'), fc.boolean(), (rows, delimiter, all) => {
      const names = rows[0]!.map((_, i) => `column ${i}`)
      const filled = rows.filter((row) => row.some((one) => one.trim() !== ''))
      const written = [names, ...rows].map((row) =>
        row
          .map((one) => {
            const needsQuotes = all || /["\n;,|\t]/.test(one) || one !== one.trim()
            return needsQuotes ? `"${one.replaceAll('"', '""')}"` : one
          })
          .join(delimiter),
      )
      const text = written.join('\n')
      const { values } = read(text, { headerLine: 1, lastLine: Infinity })
      try {
        assert.deepEqual(read(text).values, values)
      } catch (error) {
        if (!(error instanceof Failure) || !/ is ambiguous/.test(error.message)) throw error
      }
      const got = values.map((value): unknown => JSON.parse(value))
      const expected = filled.map((row) =>
        Object.fromEntries(names.map((name, i) => [name, /^="([^"]*)"$/.exec(row[i]!)?.[1] ?? row[i]])),
      )
      assert.deepEqual(
        got.filter((one) => Object.values(one as object).some((value) => String(value).trim() !== '')),
        expected,
      )
    }),
    { numRuns: 500 },
  )
})
