import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SqlTable } from '../../api/types.ts'
import { timeSeriesOf } from './series.ts'

const time = { name: 't', type: 'TIMESTAMP', kind: 'timestamp' } as const
const amount = { name: 'n', type: 'BIGINT', kind: 'number' } as const
const city = { name: 'city', type: 'VARCHAR', kind: 'text' } as const
const second = (n: number): string => new Date(n * 1000).toISOString()
const seriesOf = (columns: SqlTable['columns'], ...rows: SqlTable['rows']) => timeSeriesOf({ columns, rows })

test('rows are ordered by time, and keep their exact values', () => {
  assert.deepEqual(seriesOf([amount, time], ['9007199254740993', second(2)], [null, second(1)]), {
    times: [1, 2],
    lines: [{ name: 'n', cells: [null, '9007199254740993'], gaps: [] }],
  })
})

test('other columns name the lines, and a partition is not a value', () => {
  const rows = [
    [second(1), '0', '5'],
    [second(2), '0', '6'],
    [second(2), '1', '7'],
  ]
  assert.deepEqual(seriesOf([time, { ...amount, name: '_kafka_partition' }, amount], ...rows)?.lines, [
    { name: '0', cells: ['5', '6'], gaps: [] },
    { name: '1', cells: [undefined, '7'], gaps: [] },
  ])
})

test('a line is not drawn across buckets without rows, nor across an unusually long pause', () => {
  const gapsOf = (...times: number[]) => seriesOf([time, amount], ...times.map((n) => [second(n), '1']))?.lines[0]?.gaps
  const days = (...numbers: number[]) => numbers.map((n) => n * 86_400)
  assert.deepEqual(gapsOf(0, 60, 3060, 3120, 3240), [
    [60, 3060],
    [3120, 3240],
  ])
  assert.deepEqual(gapsOf(180, 3180), [[180, 3180]])
  assert.deepEqual(gapsOf(1.5, 3.25, 4, 7.75, 3000), [[7.75, 3000]])
  assert.deepEqual(gapsOf(...days(0, 31, 59, 90)), [])
  assert.deepEqual(gapsOf(...days(4, 11, 25)), [days(11, 25)])
  const rows = [
    [0, 'a'],
    [60, 'b'],
    [120, 'a'],
  ] as const
  const lines = seriesOf([time, amount, city], ...rows.map(([n, name]) => [second(n), '1', name]))?.lines
  assert.deepEqual(
    lines?.map(({ gaps }) => gaps),
    [[[0, 120]], []],
  )
})

test('there is no chart that would leave out a row', () => {
  const two = [1, 2].map((n) => [second(n), '1'])
  assert.ok(seriesOf([time, amount], ...two))
  for (const cell of [second(1), null, 'infinity'])
    assert.equal(seriesOf([time, amount], ...two, [cell, '2']), undefined)
  const cities = (length: number) => Array.from({ length }, (_, i) => two.map((row) => [...row, `city ${i}`])).flat()
  assert.equal(seriesOf([time, amount, city], ...cities(7))?.lines.length, 7)
  assert.equal(seriesOf([time, amount, city], ...cities(8)), undefined)
})

test('there is no chart without a number, or without two points to connect', () => {
  assert.equal(seriesOf([time, city], [second(1), 'a'], [second(2), 'a']), undefined)
  assert.equal(seriesOf([time, amount, city], [second(1), '1', 'a'], [second(2), '1', 'b']), undefined)
  assert.equal(seriesOf([time, amount]), undefined)
})
