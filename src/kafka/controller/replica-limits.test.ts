// Tests the placement of replicas around nodes that have reached their limit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { type PlacementNode, placeReplicas } from './placement.ts'
import { placeAroundFullNodes } from './replica-limits.ts'

const node = (id: number, rack: string | null = null, up = true): PlacementNode => ({ nodeId: asNodeId(id), rack, up })
const WANTED = { from: 0, count: 40, replicationFactor: 3 }

/** Each node holds 10 replicas already. */
function place(nodes: readonly PlacementNode[], limits: Record<number, number>) {
  const replicaCounts = new Map(nodes.map(({ nodeId }) => [nodeId, 10]))
  const buildOf = (id: number) => ({ levels: SUPPORTED_FEATURE_LEVELS, version: null, replicasMax: limits[id] ?? 0 })
  return placeAroundFullNodes({ replicaCounts }, WANTED, { nodes, buildOf })
}

test('each node is filled up to its limit, and the others take the rest', () => {
  const placed = place(
    [1, 2, 3, 4, 5, 6].map((id) => node(id)),
    { 1: 15, 2: 4, 3: 22 },
  )
  assert.ok(placed.ok)
  assert.equal(placed.assignments.length, WANTED.count)
  assert.ok(placed.assignments.every((replicas) => new Set(replicas).size === 3))
  const added = [1, 2, 3].map((id) => placed.assignments.flat().filter((one) => one === id).length)
  assert.deepEqual(added, [5, 0, 12])
})

test('limits that are not reached change nothing', () => {
  const nodes = [1, 2, 3, 4].map((id) => node(id))
  assert.deepEqual(place(nodes, { 1: 40, 2: 1_000 }), placeReplicas(nodes, WANTED))
})

test('a full node is not avoided at the cost of a rack or a live replica', () => {
  for (const nodes of [
    [node(1), node(2), node(3)],
    [node(1, 'a'), node(2, 'b'), node(3, 'c'), node(4, 'c')],
    [node(1), node(2), node(3), node(4, null, false)],
    [node(1, 'a'), node(2, 'b'), node(3, 'c'), node(4, 'c'), node(5, 'a', false)],
  ]) {
    assert.deepEqual(place(nodes, { 1: 12 }), placeReplicas(nodes, WANTED))
  }
})
