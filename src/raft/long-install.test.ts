// Tests a new leader whose only follower needs a long install.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '../base/brand.ts'
import { at, NOW, SingleReplicaHarness, term } from './testing/single.ts'

test('a leader does not step down while its only follower is receiving an install', () => {
  const single = new SingleReplicaHarness({ logStart: 4 })
  single.lead()
  single.step({ kind: 'peer-down', peer: asNodeId(3), nowMs: NOW })
  single.sync()
  single.send(2)
  const empty = { end: at(1, 2), epochs: [{ epoch: term(1), start: asOffset(0) }], logStart: asOffset(0) }
  single.receive(2, { kind: 'mismatch', term: term(2), prev: at(1, 6), ...empty })
  const plan = single.next(2)
  assert.equal(plan?.kind, 'install')
  assert.equal(single.raft.deadlineMs, Infinity, 'it would resign, and the install begin anew')
})
