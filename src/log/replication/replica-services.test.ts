// Tests what a node's groups learn from, and tell, the rest of the node: full peers, rollbacks and leaderships.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { voterSetOf } from '#log/peers/liveness/testing/voters.ts'
import type { Store } from '#log/storage/store.ts'
import type { RaftGroup } from './group/group.ts'
import { DEFAULT_TIMING } from './options.ts'
import { ReplicaServices } from './replica-services.ts'
import { records, sick } from './testing/repair-ward.ts'

/** The services of node 1. `cluster` has the members of `ClusterNode` that the test uses. */
function servicesOf(cluster: object, groups: readonly RaftGroup[] = []) {
  const simulation = new Simulation(1)
  const services = new ReplicaServices({
    env: simulation.host('node').boot(),
    store: {} as Store,
    timing: DEFAULT_TIMING,
    cluster: { nodeId: asNodeId(1), calls: { handle: () => {} }, ...cluster } as unknown as ClusterNode,
    memoryBytes: undefined,
    groups: new Map(groups.map((group) => [group.id, group])),
    onProgress: () => {},
    onChanged: () => {},
    handOver: () => {},
  })
  return { services, pass: (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms }) }
}

test('a group lacks space only if a voter is full, and those that are up and have space are no majority', () => {
  const lacksSpace = (full: number[], up: number[]): boolean => {
    const { services } = servicesOf({ fullPeers: new Set(full), isUp: (node: NodeId) => up.includes(node) })
    return services.lacksSpace(voterSetOf([1, 2, 3].map(asNodeId)))
  }
  assert.equal(lacksSpace([2], [2, 3]), false)
  assert.equal(lacksSpace([2], [2]), true)
  assert.equal(lacksSpace([2, 3], [2, 3]), true)
  assert.equal(lacksSpace([4], [4]), false, 'the group lacks a quorum, not space')
})

test('R16: a replica is not repaired from a peer that is not admitted', async () => {
  const { group, log } = sick().group
  let isAdmitted = false
  const call = async (): Promise<Uint8Array> => Buffer.concat([new Uint8Array(9), await records(2, 3)])
  const cluster = { calls: { handle: () => {}, call }, rollbacks: { admits: () => isAdmitted } }
  const { services, pass } = servicesOf(cluster, [group])
  services.heal(group)
  await pass(1_000)
  assert.notEqual(log.damage, undefined)
  isAdmitted = true
  await pass(10_000)
  assert.equal(log.damage, undefined)
})

/** A replica in term 2 that has voted for node 1. */
function voter(durableTerm: number, raft: Partial<RaftGroup['raft']> = {}): RaftGroup {
  const hardState = { term: asLeaderEpoch(2), votedFor: asNodeId(1) }
  return { stored: { hardState, durableHardState: { term: durableTerm } }, raft } as unknown as RaftGroup
}

test('R16: a node becomes active with a new vote or a leader, but not with the vote of an earlier process', () => {
  const activates = (group: RaftGroup): boolean => {
    let isActive = false
    servicesOf({ rollbacks: { activate: () => (isActive = true) } }).services.roleChanged(group)
    return isActive
  }
  assert.deepEqual([voter(1), voter(2, { leader: asNodeId(2) }), voter(2)].map(activates), [true, true, false])
})

test('only a leader counts as led, and voter changes resume only once it is established', () => {
  const { services } = servicesOf({})
  const established: RaftGroup[] = []
  services.onEstablished = (group) => void established.push(group)
  const groups = [voter(2), voter(2, { role: 'leader' }), voter(2, { role: 'leader', established: true })]
  for (const group of groups) services.roleChanged(group)
  assert.deepEqual([[...services.led], established], [groups.slice(1), groups.slice(2)])
})
