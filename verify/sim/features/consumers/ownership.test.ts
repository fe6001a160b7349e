import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkFetchedOffset, checkExclusiveOwnership } from './ownership.ts'

test('tenures conflict only while both are proven', () => {
  const tenure = (fromMs: number, provenMs: number) => ({ member: 'm', partition: 0, fromMs, provenMs })
  assert.deepEqual(checkExclusiveOwnership([tenure(0, 10), tenure(11, 20), tenure(5, -1)]), [])
  assert.deepEqual(checkExclusiveOwnership([tenure(0, 10), { ...tenure(5, 20), partition: 1 }]), [])
  assert.equal(checkExclusiveOwnership([tenure(0, 30), tenure(1, 2), tenure(20, 40)]).length, 2)
})

test('a fetched offset may be any that no confirmed commit has replaced', () => {
  const commits = [
    { partition: 0, offset: 1, sentMs: 0, confirmedMs: 5 },
    { partition: 0, offset: 2, sentMs: 10 },
    { partition: 0, offset: 3, sentMs: 20, confirmedMs: 25 },
  ]
  const isLost = (offset: number) => checkFetchedOffset(commits, { partition: 0, offset, sentMs: 30 }).length > 0
  assert.deepEqual([-1, 1, 2, 3].map(isLost), [true, true, false, false])
})
