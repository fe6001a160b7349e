// Finds the newest matching records of several partitions. The last N offsets of a busy partition cover less time than
// those of a quiet one, so a match is returned only when every partition has been searched back to its time.
//
// A scan is `done` unless it has run out of budget before the end of its ranges. Its `sortedByMs` has the time by which
// each match is ordered, oldest first.

import type { RecordPageRange } from './record-pages.ts'
import type { ScanResult } from './record-scan.ts'

/** A wider range is scanned again from its start, which adds a third to the cost at this factor. */
const RANGE_GROWTH = 4

export interface NewestRecords<T> {
  readonly ranges: readonly RecordPageRange[]
  readonly result: T
}

/**
 * Widens the ranges until no unsearched record is newer than a match. All calls of `scan` must share one budget. If
 * that runs out, the matches that may be out of order are left for a later page. With `untilMatch`, ranges without any
 * match are widened too.
 */
export async function findNewestRecords<T extends ScanResult>(
  first: readonly RecordPageRange[],
  scan: (ranges: readonly RecordPageRange[]) => Promise<T>,
  { untilMatch = false } = {},
): Promise<NewestRecords<T>> {
  let [ranges, result] = [first, await scan(first)]
  if (!result.done) return { ranges, result }
  for (;;) {
    const [oldestMs = untilMatch ? -Infinity : Infinity] = result.sortedByMs
    const isShort = (range: RecordPageRange): boolean => searchedBackToMs(range, result) > oldestMs
    if (!ranges.some(isShort)) return { ranges, result }
    const wider = ranges.map((range) => (isShort(range) ? widened(range) : range))
    const next = await scan(wider)
    if (!next.done) return { ranges, result: withoutUncertain(ranges, result) }
    ranges = wider
    result = next
  }
}

/** Takes the records below the range to be no newer than its first one. */
function searchedBackToMs({ partition, from, logStart }: RecordPageRange, { firstMs }: ScanResult): number {
  return from <= logStart ? -Infinity : (firstMs.get(partition) ?? Infinity)
}

function widened(range: RecordPageRange): RecordPageRange {
  const { from, to, logStart } = range
  return { ...range, from: Math.max(logStart, to - RANGE_GROWTH * Math.max(1, to - from)) }
}

/** The partition that sets the limit keeps all its matches, so the next page begins below its range. */
function withoutUncertain<T extends ScanResult>(ranges: readonly RecordPageRange[], result: T): T {
  const limitMs = ranges.reduce((max, range) => Math.max(max, searchedBackToMs(range, result)), -Infinity)
  const count = result.sortedByMs.filter((ms) => ms < limitMs).length
  return { ...result, records: result.records.slice(count), sortedByMs: result.sortedByMs.slice(count) }
}
