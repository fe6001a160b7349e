// Who counts as silent, and who does not: a peer is given up for what it does not answer, never for time in which this process
// itself stood still.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GROUP as group, lead, started, type World } from './testing/world.ts'

/** Law R8: node 2 may stay quiet as a follower of node 1. */
const supports = (world: World): boolean => world.node(2).liveness.claimsOf(world.node(1).id).get(group)?.epoch === 3

test('silence in one direction is silence for both, and both come back', async () => {
  const world = await started()
  lead(world, 3)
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

test('a node that only one side has given up is told everything anew', async () => {
  const world = await started()
  lead(world, 3)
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

test('a stall alone makes no peer silent', async () => {
  const world = await started()
  // The peers hear nothing of it: with an election timeout of their own they would give up this node.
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

test('nodes that stand still again and again do not give each other up', async () => {
  const world = await started()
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

test('a peer that was silent and only slow is given longer for a minute; one that stood still is not', async () => {
  const world = await started()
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

test('a peer that stood still is noticed as soon the next time', async () => {
  const world = await started()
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

test('two far from each other that both stood still do not give each other up', async () => {
  const world = await started({ nodes: 2 })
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

test('a peer that is far away comes up, however long it was gone', async () => {
  const world = await started({ nodes: 2 })
  for (const link of world.links) link.delayMsMin = link.delayMsMax = 75
  world.disconnect(1, 2)
  await world.runFor(5_000)
  world.connect(1, 2)
  await world.runFor(500)
  assert.deepEqual(world.node(1).takeEvents(), ['down 2 lost', 'up 2'])
})

test('the answers that came while a process stood still are read before it gives anybody up', async () => {
  const world = await started({ nodes: 2 })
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

test('a short silence that ends with the connection says nothing of the next one', async () => {
  const world = await started({ nodes: 2 })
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
  const world = await started({ nodes: 7 })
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
