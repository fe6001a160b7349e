// Whole clusters are tested in test/integration/cluster/client-view.test.ts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, type NodeId } from '../base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '../base/format-level.ts'
import { FakeClock } from '../env/testing/fake-clock.ts'
import { RpcMethodId } from './methods.ts'
import { PeerDoubts } from './peer-doubts.ts'
import { type RawRpcHandler, Rpc, type RpcTransport } from './rpc.ts'

test("a returning peer's claims hold until it has had time to send them again, however late it begins", async () => {
  const time = new FakeClock()
  const [peer, log] = [asNodeId(2), asLogId('t-0')]
  const doubts = new PeerDoubts(
    { clock: time, timers: time },
    {
      peers: [peer],
      calls: new Rpc({ timers: time, send: () => false }),
      liveness: undefined,
      isUp: () => true,
      upSinceMs: () => 0,
      buildOf: () => undefined,
      refusesConnections: () => false,
    },
  )
  doubts.peerDown(peer, new Map([[log, { epoch: asLeaderEpoch(4) }]]))
  doubts.peerUp(peer)
  await time.advance(10_000)
  doubts.peerReported(peer)
  await time.advance(1_900)
  assert.deepEqual(doubts.lastClaim(log), { nodeId: peer, epoch: 4, mayHold: true })
  await time.advance(1_200)
  assert.equal(doubts.lastClaim(log), undefined)
})

test('a relayed peer is doubted again when its relay goes, and a peer that is proven down is not', async () => {
  const time = new FakeClock()
  const [self, relay, lost] = [asNodeId(1), asNodeId(2), asNodeId(3)]
  const handlers = new Map<string, RawRpcHandler>()
  const start = (id: NodeId, reached: ReadonlySet<NodeId>): PeerDoubts => {
    const calls: RpcTransport = {
      handle: (method, handler) => void handlers.set(`${id} ${method}`, handler),
      call: (to, method, body) => handlers.get(`${to} ${method}`)!(id, body),
    }
    return new PeerDoubts(
      { clock: time, timers: time },
      {
        peers: [self, relay, lost].filter((peer) => peer !== id),
        calls,
        liveness: undefined,
        isUp: (peer) => reached.has(peer),
        upSinceMs: () => -Infinity,
        buildOf: () => ({ levels: SUPPORTED_FEATURE_LEVELS, lastCall: RpcMethodId.PEER_CLAIMS }),
        refusesConnections: () => false,
      },
    )
  }
  const [ofSelf, ofRelay] = [new Set([relay]), new Set([self, lost])]
  const doubts = start(self, ofSelf)
  start(relay, ofRelay)
  const doubtAfter = async (change: () => unknown) => {
    change()
    await time.advance(2_000)
    return doubts.doubtOf(lost)
  }
  assert.equal(await doubtAfter(() => doubts.peerDown(lost)), 'relayed')
  assert.equal(await doubtAfter(() => ofSelf.delete(relay)), 'recent')
  assert.equal(await doubtAfter(() => ofSelf.add(relay)), 'relayed')
  assert.equal(await doubtAfter(() => ofRelay.delete(lost)), undefined)
  assert.equal(await doubtAfter(() => ofSelf.delete(relay)), undefined)
})
