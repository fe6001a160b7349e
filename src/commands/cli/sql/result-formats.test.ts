import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ResultColumn, Row } from '#side-processes/query/query.ts'
import { csvFormat, formatOfOptions, jsonLinesFormat, type ResultFormat } from './result-formats.ts'
import { ResultTable } from './result-table.ts'

const ID: ResultColumn = { name: 'id', type: 'BIGINT', kind: 'number' }
const NAME: ResultColumn = { name: 'name', type: 'VARCHAR', kind: 'text' }
const TAGS: ResultColumn = { name: 'tags', type: 'JSON', kind: 'json' }
const BIG = '9007199254740993'

const table =
  (terminalColumns?: number): ResultFormat =>
  (columns) =>
    new ResultTable(columns, terminalColumns)

function print(format: ResultFormat, columns: readonly ResultColumn[], ...rows: readonly Row[]): string {
  const formatter = format(columns)
  return formatter.add(rows) + formatter.flush()
}

test('JSON lines keep every digit and every column, in one line for each row', () => {
  assert.equal(
    print(jsonLinesFormat, [ID, ID, NAME, TAGS], [BIG, 'NaN', null, `{\r\n\t"a": ${BIG}\r\n}`]),
    `{"id":${BIG},"id_1":"NaN","name":null,"tags":{ "a": ${BIG} }}\n`,
  )
})

test('CSV tells NULL from empty text, and alters only formulas', () => {
  assert.equal(
    print(csvFormat, [ID, NAME], ['-7', '=1+1'], [BIG, ''], [null, 'a,"b"\r\nc']),
    `"id","name"\n-7,"'=1+1"\n${BIG},""\n,"a,""b""\r\nc"\n`,
  )
  assert.equal(print(csvFormat, [ID]), '"id"\n')
  for (const text of ['10115', '007', '-5', '+4930123', '-1,50', '-1e-5', BIG, '2026-01-02', "'t"])
    assert.equal(print(csvFormat, [NAME], [text]), `"name"\n"${text}"\n`)
  for (const text of ['-5+A1', '+1-1', '@A1', ' =1', '-1\n=A1'])
    assert.equal(print(csvFormat, [NAME], [text]), `"name"\n"'${text}"\n`)
})

test('CSV says when it has altered a value, and --verbatim alters none outside a terminal', () => {
  const rows = [
    [BIG, '=1'],
    ['1', "'a\u001b"],
    [null, ''],
  ]
  const run = (verbatim: boolean, isTerminal: boolean) => {
    const formatter = formatOfOptions({ csv: true, verbatim }, isTerminal)!([ID, NAME])
    return { text: formatter.add(rows), warnings: formatter.warnings!().join('\n') }
  }
  assert.match(
    run(false, false).warnings,
    /^1 value got a leading apostrophe.* "name"; --verbatim.*\ncontrol characters .* 1 row;/,
  )
  assert.deepEqual(run(true, false), { text: `"id","name"\n${BIG},"=1"\n1,"'a\u001b"\n,""\n`, warnings: '' })
  assert.ok(!run(true, true).text.includes('\u001b') && run(true, true).warnings.startsWith('control characters'))
  assert.throws(() => formatOfOptions({ json: true, verbatim: true }, false), /needs --csv/)
})

test('a table aligns numbers and wide characters', () => {
  assert.equal(
    print(table(), [NAME, ID], ['東京都', '7'], ['e\u0301\n', '1234'], [null, null]),
    'name      id\n東京都     7\ne\u0301\\n     1234\nNULL    NULL\n',
  )
})

test('a table that is too wide for the terminal has a line for each cell', () => {
  const long = 'x'.repeat(50)
  assert.equal(print(table(40), [NAME, ID], [long, '7']), `-- row 1\nname  ${long}\nid    7\n`)
  assert.equal(print(table(40), [ID, NAME], ['7', long]), `id  name\n 7  ${long}\n`)
})

test('a long table is printed in pages under one header, and one large cell does not widen every row', () => {
  const formatter = table()([NAME, ID])
  const rows = Array.from({ length: 1000 }, (_, i): Row => [i === 0 ? 'x'.repeat(10_000) : 'a', '1'])
  assert.equal(formatter.add(rows.slice(0, 999)), '')
  const page = formatter.add(rows.slice(999))
  assert.equal(page.split('\n').length, 1002)
  assert.ok(page.length < 100_000 && page.includes('x'.repeat(10_000)))
  assert.match(formatter.add([['b', '2']]) + formatter.flush(), /^b +2\n$/)
})

test('no format prints a control character of a cell or a name', () => {
  const hostile = 'a\u001b[2J\r\u009b\u0007\u007f\u202eb'
  const columns = [{ ...NAME, name: hostile }, TAGS]
  for (const format of [table(), table(5), csvFormat, jsonLinesFormat]) {
    const text = print(format, columns, [hostile, JSON.stringify([hostile])])
    assert.match(text, /^[ -~\n]*$/)
    if (format === jsonLinesFormat) assert.deepEqual(JSON.parse(text), { [hostile]: hostile, tags: [hostile] })
  }
})
