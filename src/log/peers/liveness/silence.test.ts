// Tests failure detection: a peer is declared down for unanswered heartbeats, never because this process itself was paused.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GROUP as group, makeFirstNodeLeader, startLivenessCluster, type LivenessTestCluster } from './testing/world.ts'

/** Whether node 2 regards node 1 as a live leader, and so has no reason to start an election (law R8). */
const supports = (world: LivenessTestCluster): boolean =>
  world.node(2).liveness.claimsOf(world.node(1).id).get(group)?.epoch === 3

test('one-way silence takes both sides down, and both recover', async () => {
  const world = await startLivenessCluster()
  makeFirstNodeLeader(world, 3)
  await world.runFor(50)
  assert.deepEqual(world.node(2).takeEvents(), ['claim orders-0 1 3'])
  world.link(1, 2).cut = true
  await world.runFor(900)
  assert.deepEqual(world.node(2).takeEvents(), [])
  await world.runFor(500)
  assert.deepEqual(world.node(2).takeEvents(), ['down 1 silent'])
  assert.deepEqual(world.node(1).takeEvents(), ['down 2 silent'])
  assert.equal(supports(world), false)
  assert.equal(world.node(2).liveness.claimsOf(world.node(1).id).size, 0)
  world.link(1, 2).cut = false
  await world.runFor(150)
  assert.deepEqual(world.node(2).takeEvents(), ['up 1', 'claim orders-0 1 3'])
  assert.deepEqual(world.node(1).takeEvents(), ['up 2'])
  assert.equal(supports(world), true)
})

test('all state is sent again if only one side has timed out', async () => {
  const world = await startLivenessCluster()
  makeFirstNodeLeader(world, 3)
  await world.runFor(50)
  world.node(2).takeEvents()
  world.node(2).pause()
  await world.runFor(3_000)
  assert.deepEqual(world.node(1).takeEvents(), ['down 2 silent'])
  world.node(2).resume()
  await world.runFor(300)
  assert.deepEqual(world.node(1).takeEvents(), ['up 2'])
  assert.deepEqual(
    world
      .node(2)
      .takeEvents()
      .filter((event) => / 1\b/.test(event)),
    ['down 1 silent', 'up 1', 'claim orders-0 1 3'],
    'the others had given up this node: it begins anew with them',
  )
  assert.equal(supports(world), true)
})

test('a local process pause alone does not time out any peer', async () => {
  const world = await startLivenessCluster()
  // Keep each pause below the election timeout, or the peers would rightly declare the paused node down.
  for (const seconds of [0.6, 0.9]) {
    world.node(2).pause()
    await world.runFor(seconds * 1_000)
    world.node(2).resume()
    await world.runFor(1_000)
  }
  assert.deepEqual(world.node(2).takeEvents(), [])
  world.node(2).pause()
  world.node(3).pause()
  await world.runFor(5_000)
  assert.deepEqual(world.node(1).takeEvents().toSorted(), ['down 2 silent', 'down 3 silent'])
  world.node(2).resume()
  world.node(3).resume()
  await world.runFor(1_000)
  const down = world
    .node(2)
    .takeEvents()
    .filter((event) => event === 'down 3 silent')
  assert.deepEqual(down, [], 'neither of two that stood still gives up the other')
})

test('nodes that pause repeatedly do not declare each other down', async () => {
  const world = await startLivenessCluster()
  for (let round = 0; round < 40; round++) {
    for (const node of world.nodes) node.pause()
    await world.runFor(100 + (round % 3) * 200)
    for (const node of world.nodes) {
      node.resume()
      await world.runFor(30)
    }
  }
  for (const node of world.nodes) assert.deepEqual(node.takeEvents(), [])
})

test('a peer that timed out but was only slow gets a longer timeout for a minute, unlike one that hung', async () => {
  const world = await startLivenessCluster()
  const silentAfterMs = async (cutMs: number): Promise<number> => {
    let ms = 0
    let downMs = 0
    world.link(1, 2).cut = true
    for (; ms < cutMs; ms += 100) {
      await world.runFor(100)
      if (downMs === 0 && !world.node(1).liveness.isUp(world.node(2).id)) downMs = ms
    }
    world.link(1, 2).cut = false
    await world.runFor(500)
    return downMs / 1_000
  }
  for (let i = 0; i < 4; i++) {
    const afterS = await silentAfterMs(5_000)
    assert.ok(afterS < 1.3, `${afterS} s`)
  }
  assert.ok((await silentAfterMs(1_300)) > 0)
  assert.equal(await silentAfterMs(1_300), 0)
  const afterS = await silentAfterMs(5_000)
  assert.ok(afterS >= 1.6 && afterS < 2.1, `${afterS} s`)
  await world.runFor(61_000)
  assert.ok((await silentAfterMs(1_300)) > 0)
})

test('a peer that hung is detected just as quickly the next time', async () => {
  const world = await startLivenessCluster()
  for (let i = 0; i < 5; i++) {
    world.node(2).pause()
    await world.runFor(1_300)
    assert.equal(world.node(1).liveness.isUp(world.node(2).id), false, `pause ${i}`)
    await world.runFor(2_000)
    world.node(2).resume()
    await world.runFor(3_000)
    assert.equal(world.node(1).liveness.isUp(world.node(2).id), true)
  }
})

test('two distant nodes that both paused do not declare each other down', async () => {
  const world = await startLivenessCluster({ nodes: 2 })
  for (const link of world.links) link.delayMsMin = link.delayMsMax = 75
  await world.runFor(1_000)
  for (const node of world.nodes) node.pause()
  await world.runFor(5_000)
  world.node(1).resume()
  await world.runFor(70)
  world.node(2).resume()
  await world.runFor(1_000)
  for (const node of world.nodes) assert.deepEqual(node.takeEvents(), [])
})

test('a distant peer comes up, however long it was gone', async () => {
  const world = await startLivenessCluster({ nodes: 2 })
  for (const link of world.links) link.delayMsMin = link.delayMsMax = 75
  world.disconnect(1, 2)
  await world.runFor(5_000)
  world.connect(1, 2)
  await world.runFor(500)
  assert.deepEqual(world.node(1).takeEvents(), ['down 2 lost', 'up 2'])
})

test('replies that arrived during a process pause are read before any peer is declared down', async () => {
  const world = await startLivenessCluster({ nodes: 2 })
  const [one, two] = [world.node(1), world.node(2)]
  for (let i = 0; i < 20; i++) {
    await world.runFor(1_007)
    two.pause()
    await world.runFor(890)
    one.pause()
    await world.runFor(150)
    two.resume()
    await world.runFor(150)
    one.resume()
  }
  assert.deepEqual(one.takeEvents(), [])
})

test('a short silence that ends in a disconnect does not extend the timeout of the next connection', async () => {
  const world = await startLivenessCluster({ nodes: 2 })
  const isUpAfterCut = async (): Promise<boolean> => {
    for (const link of world.links) link.cut = true
    await world.runFor(1_300)
    for (const link of world.links) link.cut = false
    return world.node(1).liveness.isUp(world.node(2).id)
  }
  assert.equal(await isUpAfterCut(), false)
  world.disconnect(1, 2)
  await world.runFor(10)
  world.connect(1, 2)
  await world.runFor(100)
  assert.equal(await isUpAfterCut(), false)
  await world.runFor(500)
  assert.equal(await isUpAfterCut(), true, 'it had come back on the same connection')
})

test('seven idle nodes send half as many heartbeats, and still detect silence within the timeout', async () => {
  const world = await startLivenessCluster({ nodes: 7 })
  await world.runFor(500)
  world.node(2).takeEvents()
  const sentBefore = world.link(1, 2).frames
  await world.runFor(2_000)
  assert.equal(world.link(1, 2).frames - sentBefore, 10)
  world.node(1).pause()
  await world.runFor(700)
  assert.deepEqual(world.node(2).takeEvents(), [])
  await world.runFor(400)
  assert.deepEqual(world.node(2).takeEvents(), ['down 1 silent'])
})

test('a node that has stalled itself waits longer for a silent peer, for up to a minute', async () => {
  let ownStallMs = (): number => 0
  const world = await startLivenessCluster({ nodes: 2, overdueMsOf: () => ownStallMs() })
  ownStallMs = () => world.node(1).liveness.ownStalls.longestMs
  const eventsDuringPause = async (ids: number[], ms: number): Promise<string[]> => {
    for (const id of ids) world.node(id).pause()
    await world.runFor(ms)
    const events = world.node(1).takeEvents()
    const { liveness } = world.node(1)
    const isAwaited = ids.length === 1 && events.length === 0
    assert.equal(liveness.isOverdue(world.node(2).id), isAwaited)
    if (ids.length === 1) assert.equal(Math.round(liveness.longestSilenceMs / 500) * 500, isAwaited ? ms : 0)
    for (const id of ids) world.node(id).resume()
    await world.runFor(500)
    world.node(1).takeEvents()
    return events
  }
  assert.deepEqual(await eventsDuringPause([1, 2], 3_000), [])
  assert.deepEqual(await eventsDuringPause([2], 3_500), [])
  assert.ok(!world.node(1).liveness.isOverdue(world.node(2).id))
  assert.deepEqual(await eventsDuringPause([2], 3_500), [])
  assert.deepEqual(await eventsDuringPause([2], 4_500), ['down 2 silent'])
  await world.runFor(60_000)
  assert.deepEqual(await eventsDuringPause([2], 1_300), ['down 2 silent'])
})
