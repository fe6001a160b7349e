import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differencesOfRows, filtersFor, isSelected, type Row } from './rows.ts'

const row = (offset: number, more: Row = {}): Row => ({
  _kafka_partition: 'int:0',
  _kafka_offset: `int:${offset}`,
  ...more,
})

test('missing, duplicated and unexpected rows are differences', () => {
  assert.deepEqual(differencesOfRows([row(1), row(1), row(2), row(3)], [row(0), row(1), row(2)]), [
    '0@0 has 0 rows',
    '0@1 has 2 rows',
    '0@3 is no committed record',
  ])
})

test('a value differs in its type, its last digit, its absence or its excess', () => {
  const differs = (actual: Row, expected: Row): boolean =>
    differencesOfRows([row(0, actual)], [row(0, expected)]).length > 0
  assert.ok(differs({ a: 'float:1.0' }, { a: 'int:1' }))
  assert.ok(differs({ a: [{}] }, { a: [{ b: 'text:' }] }))
  assert.ok(differs({ a: [null] }, { a: [] }))
  assert.ok(differs({ a: false }, {}))
  assert.ok(differs({}, { a: 'like:\\w' }))
  assert.ok(differs({ a: 'text:9007199254740993' }, { a: 'json:9007199254740992' }))
  assert.ok(!differs({ a: 'text:{"x":[1],"y":2}' }, { a: 'json:{"y": 2, "x": [1]}' }))
})

test('filters select the extremes and the nulls of a nested column', () => {
  const rows = [...['int:9', 'int:-1', 'int:10'].map((n, i) => row(i, { a: { n } })), row(3)]
  const filters = filtersFor(rows).filter(({ column }) => column.join() === 'a,n')
  assert.deepEqual(
    filters.map((filter) => rows.filter((one) => isSelected(one, filter))),
    [[rows[1]], [rows[2]], [rows[3]]],
  )
})
