// Table properties as writers have stored them. Every later version must read them, so the fixture never changes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TRANSACTIONAL_PROPERTY } from '../table/lineage.ts'
import { rawCommitOf, remarksOf } from './table-gaps.ts'

const STORED = {
  'chronik.transactional': 'true',
  'chronik.raw-commit': '7',
  'chronik.unavailable-values': '["after.body"]',
  'chronik.undecoded-keys': '["0","3"]',
  'chronik.expired-rows': '["19000"]',
} as const

test('the stored properties behind the warnings on rows are read', () => {
  assert.equal(STORED[TRANSACTIONAL_PROPERTY], 'true')
  assert.equal(rawCommitOf(STORED), 7)
  const remarks = remarksOf(STORED)
  assert.deepEqual(remarks.of('unavailable-values'), ['after.body'])
  assert.deepEqual(remarks.of('undecoded-keys'), ['0', '3'])
  assert.deepEqual(remarks.of('expired-rows'), ['19000'])
})
