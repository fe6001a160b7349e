// Tests that paging backwards returns every match once and in the order of time, whatever the partitions' rates and the budget.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findNewestRecords } from './newest-records.ts'
import { backwardPageCursor, type RecordPageRange } from './record-pages.ts'
import type { RecordRef } from './record-ref.ts'
import type { ScanResult } from './record-scan.ts'

const COUNT = 5
/** The timestamps of a quiet, a busy and a middling partition. */
const LOGS = [400, 1, 30].map((step, i) => Array.from({ length: 1200 / step }, (_, offset) => offset * step * 3 + i))
const isMatch = (timestampMs: number): boolean => timestampMs % 400 < 3

/** A scan that reads at most `budget` records in all. The first call always completes. */
function scanWithin(budget: number): (ranges: readonly RecordPageRange[]) => Promise<ScanResult> {
  let spent = 0
  return async (ranges) => {
    const read = ranges.flatMap(({ partition, from, to }) =>
      LOGS[partition]!.slice(from, to).map((timestampMs, i) => ({ partition, offset: from + i, timestampMs })),
    )
    const matches = read.filter(({ timestampMs }) => isMatch(timestampMs))
    const records = matches.toSorted((a, b) => a.timestampMs - b.timestampMs).slice(-COUNT) as RecordRef[]
    const byPartition = (of: (range: RecordPageRange) => number) =>
      new Map(ranges.map((one) => [one.partition, of(one)]))
    const done = spent === 0 || spent + read.length <= budget
    spent += read.length
    return {
      records,
      sortedByMs: records.map(({ timestampMs }) => timestampMs),
      firstMs: byPartition(({ partition, from }) => LOGS[partition]![from]!),
      matched: byPartition(({ partition }) => matches.filter((one) => one.partition === partition).length),
      next: byPartition(({ to }) => to),
      done,
      scanned: read.length,
      unread: new Map(),
    }
  }
}

test('no page has a match that is older than one of a later page', async () => {
  const all = LOGS.flat().filter(isMatch)
  for (const budget of [0, 100, 1000, Infinity]) {
    const found: number[] = []
    let before: ReadonlyMap<number, number> = new Map(LOGS.map((log, partition) => [partition, log.length]))
    for (let pages = 0; before.size > 0; pages++) {
      assert.ok(pages < 300, 'the pages end')
      const first = [...before].map(([partition, to]) => ({
        partition,
        from: Math.max(0, to - COUNT),
        to,
        logStart: 0,
      }))
      const { ranges, result } = await findNewestRecords(first, scanWithin(budget))
      found.push(...result.records.map(({ timestampMs }) => timestampMs).toReversed())
      before = backwardPageCursor(ranges, result)
    }
    assert.deepEqual(
      found,
      all.toSorted((a, b) => b - a),
      `budget ${budget}`,
    )
  }
})
