// Tests which replica restores the recorded voters when every surviving log ends before their configuration (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId } from '../../base/brand.ts'
import { at } from '../testing/fake-log.ts'
import { judgeGroupLoss } from './loss-verdicts.ts'

const NODES = [1, 2, 3].map(asNodeId)
const VOTERS = NODES.map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` }))

/** Judges a group whose logs end at these offsets of epoch 1. Node 1 is healthy, and the others are suspect. */
function judge(...ends: readonly number[]) {
  const common = { term: asLeaderEpoch(2), led: false, torso: false }
  const states = new Map(NODES.map((node, i) => [node, { ...common, suspect: node !== 1, end: at(1, ends[i]!) }]))
  const recorded = { epoch: asLeaderEpoch(2), voters: VOTERS }
  const { verdict, reconfigure } = judgeGroupLoss(states, { initial: NODES, recorded, holders: NODES })
  assert.ok(verdict.kind === 'lost')
  return { clear: verdict.clear, reconfigure }
}

test('R5: among equally long logs, a replica that must accept the loss anyway restores the voters', () => {
  assert.deepEqual(judge(9, 5, 9), { clear: [3], reconfigure: { node: 3, voters: VOTERS } })
})

test('R5: a healthy replica restores the voters if its log is longer than every suspect one', () => {
  assert.deepEqual(judge(9, 5, 8), { clear: [3, 1], reconfigure: { node: 1, voters: VOTERS } })
})
