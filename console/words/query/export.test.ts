import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SqlTable } from '../../api/types.ts'
import { resultAsCsvLines, resultAsJsonLines } from './export.ts'

const table: SqlTable = {
  columns: [
    { name: 'id', type: 'BIGINT', kind: 'number' },
    { name: '=name', type: 'VARCHAR', kind: 'text' },
    { name: 'id', type: 'JSON', kind: 'json' },
  ],
  rows: [
    ['9223372036854775807', '=1+1', '{"n":\n1.10}'],
    ['-5', '', null],
  ],
}

test('JSON lines keep every digit and every column, with one line per row', () => {
  assert.deepEqual(resultAsJsonLines(table), [
    '{"id":9223372036854775807,"=name":"=1+1","id_1":{"n": 1.10}}\n',
    '{"id":-5,"=name":"","id_1":null}\n',
  ])
})

test('CSV guards formulas and long numbers, in the heading too, and tells NULL from empty text', () => {
  assert.equal(
    resultAsCsvLines(table).join(''),
    `\ufeff"id","'=name","id"\r\n"'9223372036854775807","'=1+1","{""n"":\n1.10}"\r\n-5,"",\r\n`,
  )
})
