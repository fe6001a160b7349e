// Tests how the controller keeps internal topics, metadata voters and evacuated partitions from depending on one rack.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { OFFSETS_TOPIC } from '../metadata/metadata-image.ts'
import { ABANDON_MOVE_AFTER_DOWN_MS } from './driver.ts'
import { nodeIdsOf } from './membership.ts'
import { RACK_REPAIR_DELAY_MS, RACK_REPAIRS_MAX } from './rack-repair.ts'
import { ReassignmentTestCluster } from './testing/reassignment-test-cluster.ts'

/** The offsets topic is on nodes 1 to 5. Then each node gets its letter as its rack. */
async function withRacks(layout: string, configs: Record<string, string> = {}) {
  const cluster = await ReassignmentTestCluster.open(5, { 'offsets.topic.num.partitions': '6', ...configs })
  await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
  await cluster.finish()
  for (let id = 1; id <= layout.length; id++) await cluster.add(id, layout[id - 1])
  const racksOf = (ids: readonly number[]): string =>
    ids
      .map((id) => layout[id - 1]!)
      .toSorted()
      .join('')
  const settled = async (afterMs = RACK_REPAIR_DELAY_MS) => {
    await cluster.pass(afterMs)
    await cluster.finish()
    const { topics, metadataGroup } = cluster.image
    const offsets = new Set(topics.get(OFFSETS_TOPIC)!.partitions.map(({ replicas }) => racksOf(replicas)))
    return { offsets: [...offsets].join(), voters: racksOf(nodeIdsOf(metadataGroup!.voters)) }
  }
  return { cluster, settled }
}

test('internal partitions are repaired after a delay and a few at a time, and user topics stay', async () => {
  const { cluster, settled } = await withRacks('aaabcb')
  await cluster.create('manual', [[1, 2, 3]])
  await cluster.pass(RACK_REPAIR_DELAY_MS - 1_000)
  assert.equal(cluster.image.reassignments.size, 0)
  await cluster.pass(5_000)
  assert.equal(cluster.image.reassignments.size, RACK_REPAIRS_MAX)
  assert.deepEqual(await settled(), { offsets: 'aabbc', voters: 'aabbc' })
  assert.deepEqual(cluster.partition('manual').replicas, [1, 2, 3])
})

const PRIORITY = 'chronik.survival.priority'

test('five replicas become three only with the priority rack, and unless a config forbids it', async () => {
  const cases: [Record<string, string>, string, string][] = [
    [{ [PRIORITY]: 'current' }, 'aaabc', 'aaabc'],
    [{}, 'abc', 'abc'],
    [{ 'min.insync.replicas': '3' }, 'aaabc', 'abc'],
    [{ 'offsets.topic.replication.factor': '5' }, 'aaabc', 'abc'],
    [{ 'chronik.rack.repair.enable': 'false' }, 'aaabc', 'aaabc'],
  ]
  for (const [configs, offsets, voters] of cases) {
    const { settled } = await withRacks('aaabc', { [PRIORITY]: 'rack', ...configs })
    assert.deepEqual(await settled(), { offsets, voters })
  }
})

test('removing a node keeps five voters, unless that gives up a rack and no topic has five replicas', async () => {
  const cases = [
    ['aaabca', 3, 'aaabc'],
    ['aaabcb', 5, 'aaabc'],
    ['aaabcb', 3, 'abc'],
  ] as const
  for (const [layout, replicas, expected] of cases) {
    const { cluster, settled } = await withRacks(layout)
    await cluster.create('t', [[5, 4, 3, 2, 1].slice(0, replicas)])
    await settled()
    const leaving = layout.endsWith('b') ? 6 : 2
    await cluster.settle(cluster.controller.changeMember({ kind: 'leave', nodeId: asNodeId(leaving) }))
    assert.deepEqual(await settled(), { offsets: expected, voters: expected }, layout)
  }
})

test('three replicas in three racks grow only when five survive a rack too, and then in one step', async () => {
  const cluster = await ReassignmentTestCluster.open(0, { 'offsets.topic.num.partitions': '1' })
  for (const [at, rack] of [...'abc'].entries()) await cluster.add(at + 1, rack)
  await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
  await cluster.finish()
  await cluster.add(4, 'a')
  await cluster.add(5, 'b')
  cluster.down.add(5)
  await cluster.add(6, 'a')
  await cluster.pass(ABANDON_MOVE_AFTER_DOWN_MS)
  await cluster.finish(({ voters, reassignment }) => assert.deepEqual(reassignment!.step!.voters, voters))
  assert.equal((await cluster.reassign(OFFSETS_TOPIC, [4, 2, 3])).errorMessage, null)
  await cluster.finish()
  cluster.down.clear()
  const sizes: number[] = []
  await cluster.finish(({ reassignment }) => sizes.push(reassignment!.step!.voters.length))
  assert.deepEqual(sizes, [5, 5])
})

test('a step takes the replica of a restarting node out of its rack only if that node is dead', async () => {
  for (const isDead of [false, true]) {
    const { cluster, settled } = await withRacks('abcab')
    await cluster.create('t', [[1, 2, 3]])
    await settled()
    cluster.down.add(2)
    await cluster.pass(isDead ? ABANDON_MOVE_AFTER_DOWN_MS + 1_000 : 0)
    await cluster.reassign('t', [4, 5, 3])
    assert.deepEqual(cluster.stepOf(cluster.idOf('t')), isDead ? [1, 3, 4] : [2, 3, 4])
  }
})

test('a repair whose new node dies is withdrawn, drops no replica, and resumes when the node is back', async () => {
  const { cluster, settled } = await withRacks('aaabcb')
  await cluster.pass(RACK_REPAIR_DELAY_MS + 1_000)
  cluster.down.add(6)
  assert.deepEqual(await settled(ABANDON_MOVE_AFTER_DOWN_MS + 1_000), { offsets: 'aaabc', voters: 'aaabc' })
  assert.equal(cluster.image.reassignments.size, 0)
  cluster.down.clear()
  assert.deepEqual(await settled(), { offsets: 'aabbc', voters: 'aabbc' })
})

test('an evacuation waits for a restarting node of the missing rack, but not for a dead one', async () => {
  for (const isDead of [false, true]) {
    const { cluster, settled } = await withRacks('abcac')
    await cluster.create('t', [[1, 2, 3]])
    cluster.down.add(5)
    await cluster.settle(cluster.controller.changeMember({ kind: 'leave', nodeId: asNodeId(3) }))
    await settled()
    if (!isDead) cluster.down.clear()
    await settled(ABANDON_MOVE_AFTER_DOWN_MS)
    assert.deepEqual(cluster.partition('t').replicas, [1, 2, isDead ? 4 : 5])
  }
})

test('a removal during the growth of an internal topic gives up no rack that its voters survive', async () => {
  // In the first case, the only node of rack b is restarting. In the second, the only replacement is in rack c.
  const cases = [
    { later: '', down: [2], leaving: 4 },
    { later: 'c', down: [], leaving: 5 },
  ]
  for (const { later, down, leaving } of cases) {
    const cluster = await ReassignmentTestCluster.open(0, { 'offsets.topic.num.partitions': '1' })
    let id = 0
    for (const rack of 'abc') await cluster.add(++id, rack)
    await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
    for (const rack of 'ca') await cluster.add(++id, rack)
    await cluster.pass(1_000)
    for (const rack of later) await cluster.add(++id, rack)
    // Without a topic that has five replicas, the controller would choose three anyway.
    if (later !== '') await cluster.create('wide', [[1, 2, 3, 4, 5]])
    assert.equal(cluster.partition(OFFSETS_TOPIC).replicas.length, 5)
    for (const node of down) cluster.down.add(node)
    await cluster.settle(cluster.controller.changeMember({ kind: 'leave', nodeId: asNodeId(leaving) }))
    await cluster.finish()
    assert.deepEqual(new Set(cluster.partition(OFFSETS_TOPIC).replicas), new Set([1, 2, 3]), `without ${leaving}`)
  }
})

test("an operator's move of an internal partition goes on without a node that leaves", async () => {
  // Both targets give up a rack. The second only adds replicas, as the controller's growth does.
  for (const target of [
    [3, 4, 5],
    [3, 1, 2, 4, 5],
  ]) {
    const cluster = await ReassignmentTestCluster.open(0, { 'offsets.topic.num.partitions': '1' })
    let id = 0
    for (const rack of 'abc') await cluster.add(++id, rack)
    await cluster.settle(cluster.controller.autoCreateTopics([OFFSETS_TOPIC]))
    for (const rack of 'ccc') await cluster.add(++id, rack)
    await cluster.finish()
    await cluster.create('wide', [[1, 2, 3, 4, 6]])
    assert.deepEqual(new Set(cluster.partition(OFFSETS_TOPIC).replicas), new Set([1, 2, 3]))
    assert.equal((await cluster.reassign(OFFSETS_TOPIC, target)).errorCode, 0)
    await cluster.settle(cluster.controller.changeMember({ kind: 'leave', nodeId: asNodeId(5) }))
    await cluster.finish()
    const { replicas } = cluster.partition(OFFSETS_TOPIC)
    assert.deepEqual(replicas.slice(0, -1), target.slice(0, -1))
  }
})
