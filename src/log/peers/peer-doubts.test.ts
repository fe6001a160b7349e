// Whole clusters are tested in test/integration/cluster/client-view.test.ts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { Partners } from './partners.ts'
import { type DoubtedCluster, PeerDoubts } from './peer-doubts.ts'
import { type RawRpcHandler, Rpc, type RpcTransport } from './rpc.ts'
import { LIVE_PEERS_RPC } from './witness-rpc.ts'

const partnersAmong = (peers: readonly NodeId[]): Partners =>
  new Partners({
    nodeId: asNodeId(0),
    clock: new FakeClock(),
    isShard: false,
    peers: () => peers,
    groupPeers: () => [],
  })

test("a returning peer's claims hold until it has had time to send them again, however late it begins", async () => {
  const time = new FakeClock()
  const [peer, log] = [asNodeId(2), asLogId('t-0')]
  const doubts = new PeerDoubts(
    { clock: time, timers: time },
    {
      peers: [peer],
      partners: partnersAmong([peer]),
      calls: new Rpc({ timers: time, send: () => false }),
      liveness: undefined,
      isUp: () => true,
      upSinceMs: () => 0,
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

const [self, relay, lost] = [asNodeId(1), asNodeId(2), asNodeId(3)]

/** Returns the clock of three nodes, and a function that starts one of them, which reaches the given peers. */
function threeNodes() {
  const time = new FakeClock()
  const handlers = new Map<string, RawRpcHandler>()
  const start = (id: NodeId, reached: ReadonlySet<NodeId>, overrides: Partial<DoubtedCluster> = {}): PeerDoubts => {
    const calls: RpcTransport = {
      handle: (method, handler) => void handlers.set(`${id} ${method}`, handler),
      call: (to, method, body) => handlers.get(`${to} ${method}`)!(id, body),
    }
    const peers = [self, relay, lost].filter((peer) => peer !== id)
    return new PeerDoubts(
      { clock: time, timers: time },
      {
        peers,
        partners: partnersAmong(peers),
        calls,
        liveness: undefined,
        isUp: (peer) => reached.has(peer),
        upSinceMs: () => -Infinity,
        refusesConnections: () => false,
        ...overrides,
      },
    )
  }
  return { time, start }
}

test('a relayed peer is doubted again when its relay goes, and a peer that is proven down is not', async () => {
  const { time, start } = threeNodes()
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

test('R15: a peer that was never seen is doubted until a witness has been up long enough to confirm that it is down', async () => {
  const { time, start } = threeNodes()
  const log = asLogId('t-0')
  const upSinceMs = time.monotonicMs()
  const doubts = start(self, new Set([relay]), { upSinceMs: () => upSinceMs })
  start(relay, new Set([self])).peerDown(lost, new Map([[log, { epoch: asLeaderEpoch(4) }]]))
  doubts.peersChanged()
  await time.advance(400)
  assert.deepEqual([doubts.doubtOf(relay), doubts.doubtOf(lost)], [undefined, 'recent'])
  await time.advance(400)
  doubts.peersChanged()
  assert.equal(doubts.doubtOf(lost), undefined)
  assert.deepEqual(doubts.lastClaim(log), { nodeId: lost, epoch: 4, mayHold: false })
  doubts.peerUp(lost)
  assert.equal(doubts.lastClaim(log), undefined, 'the claims of a peer that was down do not return with it')
})

test('a node that is cut off keeps its doubts, and the highest epoch that any lost peer has claimed', async () => {
  const { time, start } = threeNodes()
  const log = asLogId('t-0')
  const doubts = start(self, new Set())
  doubts.peerDown(relay, new Map([[log, { epoch: asLeaderEpoch(5) }]]))
  doubts.peerDown(lost, new Map([[log, { epoch: asLeaderEpoch(4) }]]))
  doubts.peerUp(relay)
  doubts.peerDown(relay, new Map())
  await time.advance(10_000)
  assert.equal(doubts.doubtOf(lost), 'lasting')
  assert.deepEqual(doubts.lastClaim(log), { nodeId: relay, epoch: 5, mayHold: true })
})

test('a peer counts as lost only if it has been up, and only until it returns', async () => {
  const { time, start } = threeNodes()
  const doubts = start(self, new Set(), { upSinceMs: (peer) => (peer === lost ? 0 : undefined) })
  assert.equal(doubts.lostForMs(lost), undefined)
  doubts.peersChanged()
  await time.advance(300)
  assert.deepEqual([doubts.lostForMs(lost), doubts.lostForMs(relay)], [300, undefined])
  doubts.peerUp(lost)
  assert.equal(doubts.lostForMs(lost), undefined)
})

/** A node that has lost a peer. Its one witness takes `replyMs` to say that it has lost the peer too. */
function withWitness({ isLarge, needed, replyMs }: { isLarge: boolean; needed: number; replyMs: number }) {
  const { time, start } = threeNodes()
  const startMs = time.monotonicMs()
  const askedAtMs: number[] = []
  const doubts = start(self, new Set([relay]), {
    partners: { isLarge, witnesses: () => ({ peers: [relay], needed }) },
    calls: {
      handle: () => {},
      call: () => {
        askedAtMs.push(time.monotonicMs() - startMs)
        return new Promise((resolve) => time.after(replyMs, () => resolve(LIVE_PEERS_RPC.response.encode([]))))
      },
    },
  })
  const lose = (): void => doubts.peerDown(lost, new Map())
  lose()
  return { time, askedAtMs, lose }
}

test('a large cluster asks its witnesses less often, both during a doubt and after it', async () => {
  const firstChecks = async (isLarge: boolean, needed: number): Promise<number[]> => {
    const { time, askedAtMs } = withWitness({ isLarge, needed, replyMs: 0 })
    await time.advance(6_000)
    return askedAtMs.slice(0, 3)
  }
  assert.deepEqual(await firstChecks(false, 2), [0, 10, 30])
  assert.deepEqual(await firstChecks(true, 2), [0, 50, 150])
  assert.deepEqual(await firstChecks(false, 1), [0, 1_000, 2_000])
  assert.deepEqual(await firstChecks(true, 1), [0, 3_000, 6_000])
})

test('after another loss, a slow witness is asked again at once, but in a large cluster only after its response', async () => {
  for (const [isLarge, againAtMs] of [
    [false, 100],
    [true, 550],
  ] as const) {
    const { time, askedAtMs, lose } = withWitness({ isLarge, needed: 1, replyMs: 500 })
    await time.advance(100)
    lose()
    await time.advance(450)
    assert.deepEqual(askedAtMs.slice(0, 2), [0, againAtMs])
  }
})
