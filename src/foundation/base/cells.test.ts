// Tests the cells of even, uneven and changing machines.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type CellMember, cellsOf } from './cells.ts'

/** The first of the shards, given as node id and port, names the machine. */
const machine = (...shards: [nodeId: number, port: number][]): CellMember<number>[] =>
  shards.map(([nodeId, port], i) => ({
    nodeId,
    machine: i === 0 ? null : String(shards[0]![0]),
    raft: `[::1]:${port}`,
  }))

const cells = (...machines: CellMember<number>[][]): Record<number, number> =>
  Object.fromEntries(cellsOf(machines.flat().toReversed()))

test('a cluster without shards is one cell, whatever its ports', () => {
  const unregistered = { nodeId: 4, machine: null, raft: null }
  assert.deepEqual(cells(machine([1, 9192]), machine([2, 9193]), [unregistered]), { 1: 0, 2: 0, 4: 0 })
})

test('cells follow the ports, not the ids, on machines of any size', () => {
  const machines = [machine([1, 9192], [9, 9193], [4, 9194]), machine([2, 7000], [5, 7001]), machine([3, 9192])]
  assert.deepEqual(cells(...machines), { 1: 0, 9: 1, 4: 2, 2: 0, 5: 1, 3: 0 })
})

test('a shard keeps its cell while a shard with a lower port has not joined, or has been removed', () => {
  assert.deepEqual(cells(machine([1, 9192], [4, 9195])), { 1: 0, 4: 3 })
})

test('ports that are no range are ranked, so that no two shards of a machine share a cell', () => {
  assert.deepEqual(cells(machine([1, 9192], [4, 40_000], [5, 35_000])), { 1: 0, 5: 1, 4: 2 })
  assert.deepEqual(cells(machine([1, 9192], [4, 9192], [5, 9194])), { 1: 0, 4: 1, 5: 2 })
})
