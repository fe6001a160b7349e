// Whole clusters are tested in test/integration/cluster/client-view.test.ts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId } from '../base/brand.ts'
import { FakeClock } from '../env/testing/fake-clock.ts'
import { PeerDoubts } from './peer-doubts.ts'
import { Rpc } from './rpc.ts'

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
