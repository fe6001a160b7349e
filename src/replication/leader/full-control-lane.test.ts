// What the replicas of a group say to each other is not lost behind a large frame.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../../base/brand.ts'
import { Simulation } from '../../env/sim/simulation.ts'
import { CallError } from '../../peers/rpc.ts'
import { SimGroup } from '../testing/sim-members.ts'

test('an acknowledgement that finds the control lane full arrives all the same', async () => {
  const simulation = new Simulation(1)
  const group = new SimGroup(simulation, 3)
  await group.start()
  await group.commit('first')
  const leader = await group.leader()
  const [follower, other] = group.members.filter((member) => member !== leader)
  assert.ok(follower !== undefined && other !== undefined && leader.node !== undefined)
  await group.until('both hold it', () =>
    group.members.every(({ raft }) => raft.commit.offset === leader.raft.commit.offset),
  )
  other.kill()
  // 1 Gbit/s. What is sent is as large as an answer of `healing.ts` for a batch of 12 MB.
  simulation.network.setLink(follower.host.name, leader.host.name, { bytesPerMs: 125_000 })
  const call = follower.node!.cluster.calls.call(asNodeId(leader.nodeId), 99, new Uint8Array(12 << 20), 5_000)
  call.catch((error: unknown) => assert.ok(error instanceof CallError))
  // More of those would take memory without bound.
  const another = follower.node!.cluster.calls.call(asNodeId(leader.nodeId), 99, new Uint8Array(1), 5_000)
  await assert.rejects(another, CallError)
  const end = leader.append('second')
  await group.until('the commit', () => leader.raft.commit.offset >= end, 60_000)
})
