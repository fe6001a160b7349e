// Tests `hasSentAllButCommit`, which lets a leader delay sending its commit position until the next records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, asOffset } from '../base/brand.ts'
import { ACK, at, NOW, SingleReplicaHarness } from './testing/single.ts'

/** Returns a leader whose followers both hold the whole log but have not yet been sent the commit position. */
function leader(): SingleReplicaHarness {
  const single = new SingleReplicaHarness().lead()
  single.sync()
  for (const follower of [2, 3]) single.send(follower)
  for (const follower of [2, 3]) single.receive(follower, ACK)
  assert.equal(single.raft.hasSentAllButCommit, true)
  return single
}

const CHANGES: Readonly<Record<string, (single: SingleReplicaHarness) => unknown>> = {
  'an append': (single) => single.step({ kind: 'appended', end: at(2, 7) }),
  'a new log start': (single) => single.step({ kind: 'advance-log-start', offset: asOffset(3) }),
  'a confirmation round': (single) => single.receive(2, { ...ACK, suspect: true }),
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`${name} is pending until it has been sent to every follower`, () => {
    const single = leader()
    change(single)
    for (const follower of [2, 3]) {
      assert.equal(single.raft.hasSentAllButCommit, false)
      single.send(follower)
    }
    assert.equal(single.raft.hasSentAllButCommit, true)
  })
}

test('nothing is pending for a follower that is down, but a probe is once it returns', () => {
  const single = leader()
  single.step({ kind: 'peer-down', peer: asNodeId(3), nowMs: NOW })
  assert.equal(single.raft.hasSentAllButCommit, true)
  single.up(3)
  assert.equal(single.raft.hasSentAllButCommit, false)
})
