// Two nodes that may do without each other's regular heartbeats. Whole clusters are tested in verify/sim/features/cells.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { encodeLatePartner } from '../late-partners.ts'
import { decodeHeartbeat, encodeHeartbeat } from './heartbeat.ts'
import { QUIET_PROBE_MS } from './pacing.ts'
import { LivenessTestCluster } from './testing/world.ts'

async function quietPair(delayMs = 0.5) {
  const state = { watchers: new Set<number>(), isAwaited: false }
  const cluster = new LivenessTestCluster({
    nodes: 2,
    quietOf: (self) => ({
      mayBeQuiet: () => !state.watchers.has(self),
      isAwaited: () => state.isAwaited,
      onOffered: () => {},
      onLate: () => {},
    }),
  })
  for (const link of cluster.links) link.delayMsMin = link.delayMsMax = delayMs
  const pass = (ms: number) => cluster.sim.run({ untilMs: cluster.sim.nowMs + ms })
  const framesIn = async (ms: number): Promise<number> => {
    const before = cluster.link(1, 2).frames
    await pass(ms)
    return cluster.link(1, 2).frames - before
  }
  for (const node of cluster.nodes) if (!node.alive) node.start()
  cluster.connect(1, 2)
  await pass(3_000)
  const [one, two] = [cluster.node(1).liveness, asNodeId(2)]
  assert.ok(one.isQuiet(two))
  return { cluster, state, pass, framesIn, one, two, isUp: () => one.isUp(two) }
}

test('quiet peers exchange about one frame in ten seconds, however far apart they are', async () => {
  for (const delayMs of [0.5, 200]) {
    const { framesIn, isUp, one } = await quietPair(delayMs)
    const frames = await framesIn(10 * QUIET_PROBE_MS)
    assert.ok(frames >= 9 && frames <= 22, `${frames} frames`)
    assert.ok(isUp())
    assert.ok(one.longestSilenceMs < 500)
  }
})

test('one side that watches the other gets regular heartbeats, and notices a silence within the usual timeout', async () => {
  for (const watcher of [1, 2]) {
    const { cluster, state, pass, framesIn, isUp } = await quietPair()
    state.watchers.add(watcher)
    assert.ok((await framesIn(3_000)) >= 28)
    assert.ok(isUp())
    cluster.link(2, 1).cut = true
    await pass(1_200)
    assert.ok(!isUp())
  }
})

test('a silent quiet peer is down after the next probe, which a report or a pending call brings forward', async () => {
  for (const reason of ['none', 'report', 'call'] as const) {
    const { cluster, state, pass, one, two, isUp } = await quietPair()
    cluster.link(2, 1).cut = true
    await pass(1_500)
    assert.ok(isUp())
    if (reason === 'report') one.probe(two)
    state.isAwaited = reason === 'call'
    await pass(reason === 'none' ? QUIET_PROBE_MS : 1_400)
    assert.ok(!isUp(), reason)
    cluster.link(2, 1).cut = false
    await pass(2_000)
    assert.ok(one.isQuiet(two))
  }
})

test('a false report and a long call leave a peer up', async () => {
  const { state, pass, one, two, isUp } = await quietPair()
  one.probe(two)
  state.isAwaited = true
  for (let i = 0; i < 50; i++) assert.ok(await pass(100).then(isUp))
})

test('the frames of quiet peers keep their bytes', () => {
  const bytes = Buffer.from('02110161016201020300040000000000', 'hex')
  const heartbeat = decodeHeartbeat(bytes)
  assert.deepEqual([heartbeat?.quiet, heartbeat?.urgent, heartbeat?.seq], [true, true, 3])
  assert.deepEqual(Buffer.from(encodeHeartbeat(heartbeat!)), bytes)
  assert.equal(Buffer.concat(encodeLatePartner(asNodeId(258))).toString('hex'), '0a00000102')
})
