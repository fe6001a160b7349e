import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ICEBERG_GAPS_MAX } from '#foundation/base/features/iceberg-table.ts'
import { tableGapsOf, gapProperties, reportedGapsOf, withGap } from './table-gaps.ts'

test('the stored form of a gap list stays readable', () => {
  const properties = {
    'chronik.gaps': '0:10-25,3:0-7',
    'chronik.gap-count': '5',
    'chronik.missed-offsets': '40',
    'chronik.undecodable-records': '2',
  }
  const gaps = [
    { partition: 0, from: 10, to: 25 },
    { partition: 3, from: 0, to: 7 },
  ]
  assert.deepEqual(tableGapsOf(properties), { gaps, gapCount: 5, missedOffsets: 40, undecodableRecords: 2 })
  assert.deepEqual(gapProperties(tableGapsOf(properties)), properties)
  const reported = reportedGapsOf({ ...properties, 'chronik.late-starts': '2:9' })
  assert.deepEqual([reported.gaps, reported.gapCount], [[{ partition: 2, from: -1, to: 9 }, ...gaps], 5])
})

test('a gap extends the one before it, and old gaps are only counted', () => {
  let tableGaps = withGap(withGap(tableGapsOf({}), { partition: 1, from: 2, to: 4 }), { partition: 1, from: 4, to: 9 })
  assert.deepEqual([tableGaps.gaps, tableGaps.gapCount], [[{ partition: 1, from: 2, to: 9 }], 1])
  for (let i = 0; i < ICEBERG_GAPS_MAX; i++)
    tableGaps = withGap(tableGaps, { partition: 0, from: 2 * i, to: 2 * i + 1 })
  assert.deepEqual(
    [tableGaps.gaps.length, tableGaps.gaps[0], tableGaps.gapCount, tableGaps.missedOffsets],
    [ICEBERG_GAPS_MAX, { partition: 0, from: 0, to: 1 }, ICEBERG_GAPS_MAX + 1, ICEBERG_GAPS_MAX + 7],
  )
})

test('a property that somebody has changed stops the table', () => {
  for (const properties of [
    { 'chronik.gaps': 'none' },
    { 'chronik.gap-count': '-1' },
    { 'chronik.missed-offsets': '9'.repeat(20) },
  ]) {
    assert.throws(() => tableGapsOf(properties), { code: 'invalid' })
  }
})
