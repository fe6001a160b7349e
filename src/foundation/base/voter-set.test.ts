import { test } from 'node:test'
import assert from 'node:assert/strict'
import { asLeaderEpoch, asNodeId, asOffset } from './brand.ts'
import { EpochTable } from './epoch-table.ts'
import type { Voter } from './voter.ts'
import { VoterSet, voterSetProblem } from './voter-set.ts'

const voters = (...nodes: number[]): Voter[] =>
  nodes.map((node) => ({ nodeId: asNodeId(node), directoryId: `d${node}` }))
const joint = new VoterSet(voters(1, 2, 3), voters(3, 4, 5))

test('a quorum is a majority of each set', () => {
  const isQuorum = (nodes: number[]): boolean => joint.hasQuorum((node) => nodes.includes(node))
  const tried = [
    [1, 3, 4],
    [1, 2, 4, 5],
    [1, 2, 3],
    [3, 4, 5],
    [1, 3, 9],
  ]
  assert.deepEqual(tried.map(isQuorum), [true, true, false, false, false])
  assert.equal(
    new VoterSet(voters(1, 2, 3, 4)).hasQuorum((node) => node <= 2),
    false,
  )
})

test('the value that a quorum has reached is the greatest one that passes hasQuorum', () => {
  for (const set of [joint, joint.final, new VoterSet(voters(1, 2, 3, 4), voters(5))]) {
    for (let digits = 0; digits < 3 ** 5; digits++) {
      const valueOf = (node: number): number => Math.floor(digits / 3 ** (node - 1)) % 3
      const expected = [2, 1, 0].find((value) => set.hasQuorum((node) => valueOf(node) >= value))
      assert.equal(
        set.reachedByQuorum(valueOf, (a, b) => a - b),
        expected,
      )
    }
  }
})

test('a member is identified by its node id and directory id', () => {
  assert.deepEqual(joint.nodes, [3, 4, 5, 1, 2])
  const other = { nodeId: asNodeId(1), directoryId: 'other' }
  assert.deepEqual(
    [...voters(1, 9), other].map((voter) => joint.includes(voter)),
    [true, false, false],
  )
  assert.equal(voterSetProblem(voters(1), [other]), 'node 1 has two directories')
  assert.ok(joint.final.equals(new VoterSet(voters(3, 4, 5))))
  assert.ok(!joint.equals(new VoterSet(joint.current)))
})

test('an epoch start inherits the voters, so they outlive the entry that introduced them', () => {
  const table = new EpochTable([
    { epoch: asLeaderEpoch(1), start: asOffset(0), voters: joint },
    { epoch: asLeaderEpoch(2), start: asOffset(5) },
  ])
  table.advanceLogStart(asOffset(9))
  assert.deepEqual(table.entries, [{ epoch: 2, start: 5, voters: joint }])
})
