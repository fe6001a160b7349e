// The comparison of outputs finds what would break a script, and ignores what merely depends on the moment.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { breaksOfShape } from './outputs.ts'

const breaksOf = (before: unknown, after: unknown): string[] => breaksOfShape([before], [after], '')

test('a missing key and a changed type are breaks, at any depth', () => {
  assert.deepEqual(breaksOf({ a: 1, rows: [{ b: 1 }] }, { a: '1', rows: [{ b: 2 }, {}] }), [
    '.a is string, and was number',
    '.rows[].b is undefined, and was number',
  ])
})

test('new keys, nulls, empty arrays and optional keys are no breaks', () => {
  const before = { a: 1, b: null, c: [1], rows: [{ d: 1 }, {}] }
  assert.deepEqual(breaksOf(before, { a: null, b: 1, c: [], rows: [{}], added: 1 }), [])
})

test("a queue's count of retries may be absent, but keeps its type", () => {
  const before = { retrying: 1, progress: [{ retrying: 1 }] }
  assert.deepEqual(breaksOf(before, { progress: [{}] }), ['.retrying is undefined, and was number'])
  assert.deepEqual(breaksOf(before, { retrying: 0, progress: [{ retrying: '1' }] }), [
    '.progress[].retrying is string, and was number',
  ])
})
