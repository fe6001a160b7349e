// Tests how one replica accepts data loss (decision 0023), and whether it then reports itself as intact.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { at } from '../testing/fake-log.ts'
import { RaftGroupHarness } from '../testing/group-harness.ts'

const ERA = asLeaderEpoch(1_000_000)

test('a suspect that accepts the loss is intact from then on, and starts an election in the new era', () => {
  const lone = new RaftGroupHarness({ suspect: true })
  assert.equal(lone.group.acceptLoss({ term: ERA }), true)
  assert.equal(lone.group.lossState.suspect, false)
  lone.sync()
  assert.equal(lone.lead().raft.term, ERA + 1)
})

test('an intact replica has no loss to accept, because it was already handled', () => {
  const { group } = new RaftGroupHarness()
  assert.equal(group.acceptLoss({ term: ERA }), false)
  assert.equal(group.raft.term, 1)
})

test('R10: a replica with an incomplete log discards it, and needs a second call', () => {
  const lone = new RaftGroupHarness({ suspect: true, end: 6 })
  lone.log.tombstonesRemovedBelow = asOffset(7)
  assert.equal(lone.group.acceptLoss({ term: ERA }), false)
  assert.deepEqual([lone.raft.suspect, lone.raft.end.offset], [true, 0])
  lone.sync()
  assert.equal(lone.group.acceptLoss({ term: asLeaderEpoch(2 * ERA) }), true)
})

test('the given voters replace the old ones, and an empty list leaves this replica as the sole voter', () => {
  for (const [nodes, expected] of [
    [[1, 4], '1,4'],
    [[], '1'],
  ] as const) {
    const { group } = new RaftGroupHarness()
    const voters = nodes.map((node) => ({ nodeId: asNodeId(node), directoryId: `d${node}` }))
    assert.equal(group.acceptLoss({ term: ERA, voters }), true)
    assert.equal(String(group.raft.voters), expected)
  }
})

test('R5.12: a replica that gets a floor does not campaign below it, and only an order with a floor lowers it', () => {
  const lone = new RaftGroupHarness({ suspect: true, voters: 1, end: 6 })
  assert.equal(lone.group.acceptLoss({ term: ERA, floor: at(1, 9) }), true)
  lone.sync()
  assert.deepEqual([lone.group.isSoleVoter, lone.group.lossState.floor], [false, at(1, 9)])
  assert.equal(lone.group.acceptLoss({ term: asLeaderEpoch(2 * ERA), floor: at(1, 6) }), true)
  assert.deepEqual([lone.group.isSoleVoter, lone.raft.end], [true, at(1, 6)])
})

test('a group whose voters have never changed accepts a loss, with or without a floor', () => {
  const suspect = new RaftGroupHarness({ suspect: true })
  assert.equal(suspect.group.acceptLoss({ term: ERA }), true)

  // The leader resets this intact log, which gives it a floor, and is lost before it has refilled the log.
  const reset = new RaftGroupHarness()
  const [start, begin] = [asOffset(0), asOffset(8)]
  const log = { logStart: begin, begin, keep: at(1, 12), epochs: [{ epoch: asLeaderEpoch(1), start }] }
  reset.receive(2, {
    kind: 'install',
    term: asLeaderEpoch(2),
    ...log,
    tombstonesRemovedBelow: start,
    snapshot: undefined,
  })
  reset.sync()
  reset.goesDown(2)
  assert.deepEqual(reset.group.lossState.floor, at(1, 12))
  assert.equal(reset.group.acceptLoss({ term: ERA, floor: at(1, 10) }), true)
  assert.deepEqual(reset.group.lossState.floor, at(1, 10))
})
