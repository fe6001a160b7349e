import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RowDigest } from '../convert/converter.ts'
import type { LogChunk } from '../verify/compare-partition.ts'
import { Findings } from '../verify/findings.ts'
import { RowCursor } from '../verify/row-cursor.ts'
import { PartitionReconciliation } from './reconcile.ts'

const UNUSED = {
  partition: 0,
  day: 0,
  timestamp: '',
  key: '',
  headers: '',
  schemaId: null,
  hasError: false,
  fields: '',
  scalars: '',
}

const digestsOf = (text: string): RowDigest[] =>
  text.split('').flatMap((one, offset) => (/\w/.test(one) ? { ...UNUSED, offset, value: one.toLowerCase() } : []))

async function* once<T>(...items: T[]): AsyncGenerator<T> {
  for (const item of items) yield await Promise.resolve(item)
}

/**
 * Each character is an offset. In the log, a capital is aborted, `|` a marker, `.` compacted and `~` expired. In the table, `.` has no
 * row, `?` is a gap and `!` is erased. Returns where the writer continues, the rows' fates, and the flags.
 */
async function reconcile(table: string, log: string): Promise<string> {
  const excluded = log.split('').flatMap((one, from) => (/[A-Z|]/.test(one) ? { from, to: from + 1 } : []))
  const expired = { to: log.lastIndexOf('~') + 1, isExpired: true, expected: [], excluded: [] }
  const done = await new PartitionReconciliation({
    partition: 0,
    log: once<LogChunk>(expired, {
      to: Math.min(log.length, table.length),
      isExpired: false,
      expected: [digestsOf(log)],
      excluded,
    }),
    rows: new RowCursor(once(digestsOf(table)), new Findings()),
    mayBeSkipped: ({ offset }) => table[offset] === '?',
    isErased: ({ offset }) => table[offset] === '!',
    isDropped: () => false,
  }).run()
  const flags = (['isUnproven', 'endsWithErasedRows', 'mayReviveErasedRows'] as const).filter((flag) => done[flag])
  return [done.nextOffset, ...done.fates.ranges.map(({ fate, from, to }) => `${fate} ${from}-${to}`), ...flags].join(
    ', ',
  )
}

for (const [what, table, log, expected] of [
  ['behind the log', 'ab', '~bcd', '2'],
  ['ahead of the log', 'abcd', 'ab', '2, lost 2-4'],
  ['whose offsets are reused', 'abcd', 'abxyz', '2, lost 2-4'],
  ['whose offsets without rows are reused', 'ab..', 'abxy', '2'],
  ['with a transaction that the log has aborted', 'abc.d', 'aBc|', '4, aborted 1-2, lost 4-5'],
  ["with a row at a marker's offset, and a compacted one after it", 'abcd', 'a|.x', '3, lost 1-4'],
  ['with a row at the offset of another aborted record', 'ab', 'aX', '2, lost 1-2'],
  ['that lacks a transaction which the log has committed', 'a.c.', 'abc|', '1, repeated 2-3'],
  ['with rows of compacted records', 'abc', '..c', '3'],
  ['with an old gap', 'a??d', 'abcd', '4'],
  ['with a gap whose offsets are reused', 'a??d', 'axyz', '1, lost 3-4'],
  ['with erased rows', 'a!c', 'abc', '3'],
  ['that ends with erased rows', 'a!', 'ab', '2, endsWithErasedRows'],
  ['whose erased offsets are reused', 'ab!', 'axy', '1, lost 1-2'],
  ['with erased rows after a missing one', 'a.!d', 'abcd', '1, repeated 3-4, mayReviveErasedRows'],
  ['that parts from the log at erased offsets', 'a!c', 'axy', '2, lost 2-3, isUnproven'],
  ['that parts from the log at expired offsets', 'abc', '~~x', '2, lost 2-3, isUnproven'],
] as const) {
  test(`reconciles a table ${what}`, async () => assert.equal(await reconcile(table, log), expected))
}
