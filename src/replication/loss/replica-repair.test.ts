import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../../base/brand.ts'
import { ReplicaRepair } from './replica-repair.ts'

test('when every voter is corrupt, damage in later records is not acknowledged until it is committed', () => {
  const raft = { self: 1, voters: { nodes: [1, 2, 3] }, commit: { offset: 0 } }
  const stored = { end: { offset: 10 }, damagedTo: 5, tombstonesRemovedBelow: 0, isUnreadable: false }
  const repair = new ReplicaRepair({ raft, stored } as never)
  const allowed = () => [repair.allows('leading'), repair.allows('acknowledging')]
  for (const node of [2, 3]) repair.heard(asNodeId(node), { isCorrupt: true, tombstonesRemovedBelow: 0 } as never)
  assert.deepEqual(allowed(), [false, false])
  repair.stuck()
  assert.deepEqual(allowed(), [true, true])
  stored.end.offset = 20
  stored.damagedTo = 15
  repair.stuck()
  assert.deepEqual(allowed(), [true, false])
  raft.commit.offset = 15
  assert.deepEqual(allowed(), [true, true])
})
