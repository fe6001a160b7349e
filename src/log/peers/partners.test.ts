// Who is a partner, and who a witness, in clusters of different shapes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { Partners } from './partners.ts'

/** Shard `s` of machine `m` is node `100 * m + s`. */
function nodeIn(shardsByMachine: readonly number[], self: number, { knowsMembers = true } = {}) {
  const members = shardsByMachine.flatMap((shards, i) =>
    Array.from({ length: shards }, (_, shard) => ({
      nodeId: asNodeId(100 * (i + 1) + shard),
      machine: shard === 0 ? null : String(100 * (i + 1)),
      raft: `m${i}:${9192 + shard}`,
    })),
  )
  const peers = members.map(({ nodeId }) => nodeId).filter((id) => id !== self)
  const state = { groups: [] as NodeId[], reviews: 0 }
  const clock = new FakeClock()
  const partners = new Partners({
    nodeId: asNodeId(self),
    clock,
    isShard: shardsByMachine[Math.floor(self / 100) - 1]! > 1,
    peers: () => peers,
    groupPeers: () => {
      state.reviews++
      return state.groups
    },
  })
  if (knowsMembers) partners.setMembers(members)
  return { partners, state, clock, members, peers, watched: () => peers.filter((peer) => partners.has(peer)) }
}

test('every peer is a partner in a cluster without shards, and in one of 16 nodes', () => {
  for (const shape of [Array.from({ length: 40 }, () => 1), [4, 4, 4, 4]]) {
    for (const knowsMembers of [true, false]) {
      const { watched, peers, partners } = nodeIn(shape, 100, { knowsMembers })
      assert.deepEqual(watched(), peers)
      assert.equal(partners.isLarge, false)
      assert.deepEqual(
        partners.witnesses(() => true),
        { peers, needed: Math.floor((peers.length + 1) / 2) },
      )
    }
  }
})

test('from 17 nodes on, a node watches its cell, or else its neighbours on the machine', () => {
  assert.deepEqual(nodeIn([4, 4, 4, 5], 102).watched(), [202, 302, 402])
  assert.deepEqual(nodeIn([4, 4, 4, 5], 404).watched(), [400, 403])
  assert.deepEqual(nodeIn([10, 10], 103).watched(), [102, 104, 203])
  assert.deepEqual(nodeIn([8, 8, 1], 300).watched(), [100, 200])
})

test('a peer of a group is a partner at once, and until a while after the group has let go of it', async () => {
  const { watched, partners, state, clock } = nodeIn([6, 6, 6], 101)
  state.groups = [asNodeId(205)]
  partners.add(asNodeId(205))
  assert.ok(partners.has(asNodeId(205)))
  const after = (ms: number) => clock.advance(ms).then(() => (partners.review(), watched().includes(asNodeId(205))))
  assert.deepEqual([await after(0), await after(30_000), await after(30_000)], [true, true, true])
  state.groups = []
  assert.deepEqual([await after(30_000), await after(30_000)], [true, false])
})

test('the groups are visited every 30 s, and only in a large cluster', () => {
  const reviewsInAMinute = (shape: readonly number[]): number => {
    const { partners, state, clock } = nodeIn(shape, 101)
    for (let second = 0; second < 60; second++) {
      partners.review()
      clock.stall(1_000)
    }
    return state.reviews
  }
  assert.deepEqual([reviewsInAMinute([6, 6, 6]), reviewsInAMinute([4, 4, 4])], [2, 0])
})

test('a shard knows that its cluster has shards before the metadata lists two on one machine', () => {
  const { partners, members } = nodeIn([6, 6, 6], 100)
  partners.setMembers(members.filter(({ machine }) => machine === null))
  assert.ok(partners.isLarge)
})

test('one shard of each machine is a witness, and a majority of the machines is needed', () => {
  assert.deepEqual(
    nodeIn([6, 6, 6], 101).partners.witnesses((peer) => peer !== 201),
    { peers: [102, 200, 301], needed: 2 },
  )
  assert.deepEqual(
    nodeIn([20], 101).partners.witnesses(() => false),
    { peers: [], needed: 1 },
  )
  assert.deepEqual(
    nodeIn([8, 8, 1], 300).partners.witnesses(() => true),
    { peers: [100, 200], needed: 1 },
  )
  const { peers, needed } = nodeIn([6, 6, 6], 101, { knowsMembers: false }).partners.witnesses(() => true)
  assert.deepEqual([peers.length, needed], [4, Infinity])
})

test('a node that does not know the machines asks the next four peers by id, and wraps around', () => {
  const witnessesOf = (self: number, isUp: (peer: NodeId) => boolean = () => true) =>
    nodeIn([6, 6, 6], self, { knowsMembers: false }).partners.witnesses(isUp).peers
  assert.deepEqual(witnessesOf(303), [304, 305, 100, 101])
  assert.deepEqual(witnessesOf(305), [100, 101, 102, 103])
  assert.deepEqual(
    witnessesOf(305, (peer) => peer < 102),
    [100, 101],
  )
})
