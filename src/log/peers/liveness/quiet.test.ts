// Two nodes that may do without each other's regular heartbeats. Whole clusters are tested in verify/sim/features/cells.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { encodeLatePartner } from '../late-partners.ts'
import { decodeHeartbeat, encodeHeartbeat } from './heartbeat.ts'
import { QUIET_PROBE_MS } from './pacing.ts'
import { PEER, ScriptedPeerHarness } from './testing/one-peer.ts'
import { LivenessTestCluster } from './testing/world.ts'

async function quietPair(delayMs = 0.5) {
  const state = { watchers: new Set<number>(), isAwaited: false }
  const cluster = new LivenessTestCluster({
    nodes: 2,
    quietOf: (self) => ({
      mayBeQuiet: () => !state.watchers.has(self),
      isAwaited: () => state.isAwaited,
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

/** A node whose scripted peer is connected, and has not replied yet. */
function withScriptedPeer({ isPartner }: { readonly isPartner: boolean }) {
  const state = { lateAfter: [] as number[] }
  const node: ScriptedPeerHarness = new ScriptedPeerHarness({
    quiet: {
      mayBeQuiet: () => !isPartner,
      isAwaited: () => false,
      onLate: () => void state.lateAfter.push(node.sent.length),
    },
  })
  node.liveness.transportUp(PEER)
  const silenceMs = (): number => Math.round(node.liveness.longestSilenceMs)
  return { node, state, silenceMs, isQuiet: () => node.liveness.isQuiet(PEER.nodeId) }
}

/** The same, but the two have been quiet for 5 s. */
async function withQuietPeer() {
  const scripted = withScriptedPeer({ isPartner: false })
  scripted.node.tell()
  scripted.node.tell({ quiet: true })
  await scripted.node.pass(5_000)
  assert.ok(scripted.isQuiet())
  return scripted
}

test('a node offers to be quiet only to a peer that is up, and asks for a reply to the offer', () => {
  const { node, isQuiet } = withScriptedPeer({ isPartner: false })
  assert.equal(node.last().quiet, undefined)
  node.tell()
  assert.deepEqual([node.last().quiet, node.last().urgent, isQuiet()], [true, true, false])
})

test("a partner's offer is passed on, and does not make it quiet", () => {
  const { node, isQuiet } = withScriptedPeer({ isPartner: true })
  node.tell()
  node.tell({ quiet: true })
  assert.equal(isQuiet(), false)
})

test('a watched peer is late once, after six unanswered heartbeats of the ten that it may miss', async () => {
  const { node, state } = withScriptedPeer({ isPartner: true })
  node.tell()
  node.tell()
  const answered = node.sent.length
  await node.pass(2_000)
  assert.deepEqual(state.lateAfter, [answered + 6])
})

test('a quiet peer gets one probe for any number of reports, and is not reported as late in turn', async () => {
  const { node, state } = await withQuietPeer()
  const before = node.sent.length
  for (let i = 0; i < 3; i++) node.liveness.probe(PEER.nodeId)
  assert.equal(node.sent.length, before + 1)
  await node.pass(1_200)
  assert.deepEqual([node.takeEvents(), state.lateAfter], [['up', 'down silent'], []])
})

test("a quiet peer's silence counts from the probe, whatever frames pass that do not acknowledge it", async () => {
  const { node, silenceMs } = await withQuietPeer()
  const { seq } = node.last()
  assert.equal(silenceMs(), 0)
  node.liveness.probe(PEER.nodeId)
  await node.pass(300)
  node.tell({ quiet: true, urgent: true }, { seq })
  assert.equal(silenceMs(), 300)
})

test('the silence of a peer that stops being quiet counts from then, until it acknowledges a heartbeat', async () => {
  const { node, silenceMs } = await withQuietPeer()
  const { seq } = node.last()
  node.tell({}, { seq })
  await node.pass(300)
  node.tell({}, { seq })
  assert.equal(silenceMs(), 300)
})

test('the frames of quiet peers keep their bytes', () => {
  const bytes = Buffer.from('02110161016201020300040000000000', 'hex')
  const heartbeat = decodeHeartbeat(bytes)
  assert.deepEqual([heartbeat?.quiet, heartbeat?.urgent, heartbeat?.seq], [true, true, 3])
  assert.deepEqual(Buffer.from(encodeHeartbeat(heartbeat!)), bytes)
  assert.equal(Buffer.concat(encodeLatePartner(asNodeId(258))).toString('hex'), '0a00000102')
})
