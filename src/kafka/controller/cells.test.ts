// Tests that placement and the planners keep partitions in their cells. The same nodes without cells are the reference
// for what must not change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { planBalance } from './balance/planner.ts'
import { planDeadReplicaReplacements, planReplicationFactor, type ReplicaChange } from './balance/replica-choice.ts'
import type { BalanceNode, BalancePartition, PausableWork } from './balance/replica-layout.ts'
import { chooseReplica } from './cell-choice.ts'
import { placeReplicas, type PlacementNode } from './placement.ts'
import { planEvacuation } from './reassignment/evacuation.ts'
import { ReassignmentTestCluster, voterOn } from './reassignment/testing/reassignment-test-cluster.ts'

type Node = PlacementNode & BalanceNode

const [machineOfId, cellOfId] = [(id: number) => Math.floor(id / 100), (id: number) => id % 100]

/** `sizes` are the machines' numbers of shards, and `racks` has a letter for each machine. */
const machines = (sizes: readonly number[], racks = ''): Node[] =>
  sizes.flatMap((size, machine) =>
    Array.from({ length: size }, (_, cell) => ({
      nodeId: asNodeId(100 * machine + cell),
      machine: String(machine),
      rack: racks[machine] ?? null,
      cell,
      up: true,
      spareBytes: Infinity,
    })),
  )
const equal = (count: number, shards: number, racks = ''): Node[] => machines(Array<number>(count).fill(shards), racks)
const withoutCells = (nodes: readonly Node[]): Node[] => nodes.map((node) => ({ ...node, cell: 0 }))

function place(nodes: readonly Node[], count: number, { from = 0, replicationFactor = 3 } = {}): BalancePartition[] {
  const placed = placeReplicas(nodes, { from, count, replicationFactor })
  assert.ok(placed.ok)
  return placed.assignments.map((replicas, i) => ({ topic: 't', partition: from + i, replicas, bytes: 0 }))
}

function finish<Result>(work: PausableWork<Result>): Result {
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

function applied(partitions: readonly BalancePartition[], moves: readonly ReplicaChange[]): BalancePartition[] {
  const targets = new Map(moves.map(({ partition, target }) => [partition, target]))
  return partitions.map((one) => ({ ...one, replicas: targets.get(one.partition) ?? one.replicas }))
}

const splitCount = (partitions: readonly BalancePartition[]): number =>
  partitions.filter(({ replicas }) => new Set(replicas.map(cellOfId)).size > 1).length

/** How many more replicas the fullest of `nodes` holds than the emptiest. */
function gap(nodes: readonly Node[], partitions: readonly BalancePartition[]): number {
  const held = Map.groupBy(
    partitions.flatMap(({ replicas }) => replicas),
    (id) => id,
  )
  const counts = nodes.map(({ nodeId }) => held.get(nodeId)?.length ?? 0)
  return Math.max(...counts) - Math.min(...counts)
}

const copies = (moves: readonly ReplicaChange[]): number =>
  moves.flatMap(({ replicas, target }) => target.filter((id) => !replicas.includes(id))).length

test('on equal machines, every new partition is in one cell, and every shard gets as many', () => {
  for (const nodes of [equal(3, 16), equal(4, 6), equal(6, 8, 'abcabc'), equal(16, 16)]) {
    const partitions = place(nodes, 2 * nodes.length)
    assert.deepEqual([splitCount(partitions), gap(nodes, partitions)], [0, 0])
  }
})

test('on unequal machines, the shards of each machine get as many, also from topics of one partition', () => {
  for (const nodes of [machines([8, 4, 4, 8], 'abbc'), machines([16, 16, 16, 15]), machines([8, 8, 8, 1])]) {
    const partitions = Array.from({ length: 10 * nodes.length }, (_, from) => place(nodes, 1, { from })).flat()
    for (const shards of Map.groupBy(nodes, ({ machine }) => machine).values()) assert.ok(gap(shards, partitions) <= 2)
    assert.ok(splitCount(partitions) <= 0.55 * splitCount(place(withoutCells(nodes), partitions.length)))
  }
})

const anyCluster = fc
  .array(fc.record({ size: fc.integer({ min: 1, max: 5 }), rack: fc.constantFrom('a', 'b', 'c') }), {
    minLength: 3,
    maxLength: 6,
  })
  .chain((all) => {
    const racks = all.map(({ rack }) => rack).join('')
    const sizes = all.map(({ size }) => size)
    return fc.constantFrom(machines(sizes), machines(sizes, racks), equal(all.length, sizes[0]!, racks))
  })

test('cells change no leader, no machine, and no choice between live and dead nodes', async () => {
  const downs = fc.array(fc.nat({ max: 30 }), { maxLength: 6 })
  const property = fc.property(anyCluster, downs, fc.nat({ max: 500 }), (all, down, from) => {
    const nodes = all.map((node, i) => ({ ...node, up: !down.includes(i) }))
    const isUp = (id: NodeId): boolean => nodes.some(({ nodeId, up }) => up && nodeId === id)
    const [actual, expected] = [nodes, withoutCells(nodes)].map((some) =>
      place(some, 30, { from }).map(({ replicas }) => [replicas[0], replicas.map(machineOfId), replicas.map(isUp)]),
    )
    assert.deepEqual(actual, expected)
  })
  await fc.assert(property, { numRuns: 60 })
})

test('a cluster that was balanced without cells gets no plan, and neither does one that was balanced with them', async () => {
  const sizes = fc.array(fc.nat({ max: 20 }), { minLength: 60, maxLength: 60 })
  const property = fc.property(anyCluster, anyCluster, sizes, (nodes, other, gigabytes) => {
    const before = nodes.filter(({ nodeId, cell }) => cell === 0 || other.some((node) => node.nodeId === nodeId))
    const partitions = place(withoutCells(before), 60).map((one, i) => ({ ...one, bytes: gigabytes[i]! * 1e9 }))
    for (const planned of [withoutCells(nodes), nodes]) {
      const { moves } = finish(planBalance({ nodes: planned, partitions }))
      assert.deepEqual(finish(planBalance({ nodes, partitions: applied(partitions, moves) })).moves, [])
    }
  })
  await fc.assert(property, { numRuns: 40 })
})

test('balancing onto new machines or new shards splits few partitions, and copies little more', () => {
  const growths = [
    [equal(3, 16), equal(4, 16)],
    [equal(3, 8), equal(3, 16)],
    [equal(3, 8), equal(5, 16)],
    [equal(3, 8, 'abc'), equal(6, 8, 'abcabc')],
  ] as const
  for (const [before, nodes] of growths) {
    const partitions = place(before, 1_000)
    const { moves } = finish(planBalance({ nodes, partitions }))
    const after = applied(partitions, moves)
    assert.ok(gap(nodes, after) <= 1)
    assert.ok(splitCount(after) <= 10, `${splitCount(after)} are split`)
    assert.ok(copies(moves) <= 1.03 * copies(finish(planBalance({ nodes: withoutCells(nodes), partitions })).moves))
  }
})

test('replacements for a dead machine, and added replicas, stay in the cell', () => {
  const nodes = equal(4, 16)
  const partitions = place(nodes, 640)
  const dead = new Set(nodes.slice(0, 16).map(({ nodeId }) => nodeId))
  const input = { nodes: nodes.map((node) => (dead.has(node.nodeId) ? { ...node, spareBytes: -1 } : node)), partitions }
  const replaced = applied(partitions, finish(planDeadReplicaReplacements(input, dead)).moves)
  assert.deepEqual([splitCount(replaced), gap(nodes.slice(16), replaced)], [0, 0])
  const single = place(nodes, 640, { replicationFactor: 1 })
  const { moves } = planReplicationFactor(
    { nodes, partitions: single },
    { topic: 't', factor: 3, isInSync: () => true },
  )
  assert.equal(splitCount(applied(single, moves)), 0)
  assert.ok(gap(nodes, applied(single, moves)) <= 2)
})

test('the cell gives way to a rule, and to a node that holds far less', () => {
  const choose = (inCell: { rule: number; load: number }): number | undefined => {
    const able = [
      { cell: 0, rule: 0, load: 100 },
      { cell: 1, ...inCell },
    ]
    return chooseReplica(able, [{ cell: 1 }], { rules: ({ rule }) => [rule], loads: ({ load }) => [load] })?.cell
  }
  assert.equal(choose({ rule: 0, load: 110 }), 1)
  assert.equal(choose({ rule: 0, load: 111 }), 0)
  assert.equal(choose({ rule: 1, load: 0 }), 0)
})

test('a controller places new topics in cells, and evacuates a machine within them', async () => {
  const cluster = await ReassignmentTestCluster.open(1)
  const ids = equal(4, 3).map(({ nodeId }) => asNodeId(nodeId + 100))
  for (const nodeId of ids) {
    const broker = {
      ...voterOn(nodeId),
      rack: null,
      listeners: [],
      raft: `host:${9192 + cellOfId(nodeId)}`,
      http: null,
    }
    await cluster.settle(cluster.controller.registerBroker(broker))
    const machine = String(100 * machineOfId(nodeId))
    await cluster.settle(cluster.controller.changeMember({ kind: 'setMachine', nodeId, machine }))
  }
  cluster.down.add(1)
  const topic = { name: 't', numPartitions: 48, replicationFactor: 3, assignments: [], configs: [] }
  await cluster.settle(cluster.controller.createTopics([topic]))
  const cellCounts = (all: readonly (readonly NodeId[])[]): Set<number> =>
    new Set(all.map((replicas) => new Set(replicas.map(cellOfId)).size))
  assert.deepEqual(cellCounts(cluster.image.topics.get('t')!.partitions.map(({ replicas }) => replicas)), new Set([1]))
  const { moves } = planEvacuation(cluster.controller, ids.slice(0, 3), (id) => id !== 1)
  assert.equal(moves.length, 36)
  assert.deepEqual(cellCounts(moves.map(({ to }) => to)), new Set([1]))
})
