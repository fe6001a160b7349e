// Tests how a node's partners and replicas affect the way it watches a peer (law R8).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import type { Liveness } from './liveness/liveness.ts'
import { Partners, SMALL_CLUSTER_MEMBERS_MAX } from './partners.ts'
import { watchPeers } from './watchers.ts'

const [NODE_1, NODE_2] = [asNodeId(1), asNodeId(2)]
const IDS = Array.from({ length: SMALL_CLUSTER_MEMBERS_MAX + 1 }, (_, i) => asNodeId(i + 1))
const TIMING = { heartbeatMs: 100, electionTimeoutMs: 1_000 }
const ignore = (): void => {}

/** Connects nodes 1 and 2 of 17. Node 2 watches node 1, so the two are never quiet. */
async function twoOfSeventeen({ isShard = true, isPartner = true } = {}) {
  const sim = new Simulation(1)
  const reported: NodeId[] = []
  const link = { isCut: false }
  const start = (nodeId: NodeId, other: NodeId) => {
    const env = sim.host(`node-${nodeId}`).boot()
    const peers = IDS.filter((id) => id !== nodeId)
    const groupPeers = (): NodeId[] => (nodeId === NODE_2 || isPartner ? [other] : [])
    const partners = new Partners({ nodeId, clock: env.clock, isShard, peers: () => peers, groupPeers })
    const self = { nodeId, bootId: 'boot' }
    const send = (to: NodeId, _lane: 'control', [, ...frame]: readonly Uint8Array[]): boolean => {
      if (!link.isCut) sim.after(1, () => (to === NODE_1 ? observer : observed).receive(self, Buffer.concat(frame)))
      return true
    }
    return watchPeers(env, { ...self, peers, partners, calls: { awaits: () => false }, send }, TIMING, {
      handlers: {
        onPeerUp: ignore,
        onPeerDown: ignore,
        onClaim: ignore,
        onClaimGone: ignore,
        onHigherEpoch: ignore,
        onStatus: ignore,
        epochOf: () => asLeaderEpoch(1),
      },
      replicaCount: () => 0,
      onInterval: ignore,
      latePartners: { report: (peer) => void (nodeId === NODE_1 && reported.push(peer)), tick: ignore },
    })
  }
  const observer: Liveness = start(NODE_1, NODE_2)
  const observed: Liveness = start(NODE_2, NODE_1)
  const pass = (ms: number) => sim.run({ untilMs: sim.nowMs + ms })
  for (const node of [observer, observed]) node.start()
  observer.transportUp({ nodeId: NODE_2, bootId: 'boot' })
  observed.transportUp({ nodeId: NODE_1, bootId: 'boot' })
  await pass(1_000)
  /** Cuts the link, and returns after how long node 2 is down for node 1. */
  const cut = async (): Promise<number> => {
    assert.ok(observer.isUp(NODE_2))
    link.isCut = true
    let ms = 0
    for (; observer.isUp(NODE_2); ms += TIMING.heartbeatMs) await pass(TIMING.heartbeatMs)
    return ms
  }
  return { observed, pass, cut, reported }
}

test('R8.19: a late peer is reported only if it is a partner in a large cluster', async () => {
  const reportsOf = async (options: Parameters<typeof twoOfSeventeen>[0]): Promise<NodeId[]> => {
    const { cut, reported } = await twoOfSeventeen(options)
    await cut()
    return reported
  }
  assert.deepEqual(await reportsOf({}), [NODE_2])
  assert.deepEqual(await reportsOf({ isPartner: false }), [])
  assert.deepEqual(await reportsOf({ isShard: false }), [])
})

test('a peer that leads many groups gets a longer timeout, even from a node without replicas', async () => {
  const downAfterMs = async (leaderships: number): Promise<number> => {
    const { observed, pass, cut } = await twoOfSeventeen()
    for (let i = 0; i < leaderships; i++) observed.claim(asLogId(`t-${i}`), asLeaderEpoch(1))
    await pass(1_000)
    return cut()
  }
  const graceMs = (await downAfterMs(2_000)) - (await downAfterMs(0))
  // 6,000 estimated replicas add 300 ms. The grace for this node's own slight lateness adds up to one interval.
  assert.ok(graceMs >= 300 && graceMs <= 400, `${graceMs} ms`)
})
