// The check that stops a replica whose storage and Raft core disagree.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch } from '../../base/brand.ts'
import { assertStorageMatchesRaft } from './storage-consistency.ts'
import { at, FakeLog } from '../testing/fake-log.ts'

test('storage must have the log end and the term of the core, and hold the commit', () => {
  const log = new FakeLog({ end: 6 }, () => {})
  const raft = { end: at(1, 6), term: asLeaderEpoch(1) }
  assertStorageMatchesRaft(log, raft, at(1, 6))
  const longer = { ...raft, end: at(1, 7) }
  assert.throws(() => assertStorageMatchesRaft(log, longer, undefined), /ends at 6, consensus at 7/)
  const later = { ...raft, term: asLeaderEpoch(2) }
  assert.throws(() => assertStorageMatchesRaft(log, later, undefined), /in term 1, consensus in 2/)
  assert.throws(() => assertStorageMatchesRaft(log, raft, at(1, 7)), /committed up to 7/)
})
