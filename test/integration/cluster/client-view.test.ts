// Law R15: what a node tells clients about leaders, epochs and brokers while its own view is disturbed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

/** Node 3 leads nothing, and has no replica of the last two partitions. */
async function start(seed = 1) {
  const cluster = await SimCluster.start({ seed, config: { 'auto.leader.rebalance.enable': 'false' } })
  await cluster.create('three', { assignments: [[1, 2, 3]] })
  await cluster.create('one', { assignments: [[1], [2]] })
  await cluster.pass(3_000)
  return { cluster, view: await viewOf(cluster, 3) }
}

async function viewOf(cluster: SimCluster, node: number) {
  const client = await cluster.connect(node)
  return async () => {
    const topics = [{ name: 'three' }, { name: 'one' }]
    const response = await cluster.settle(client.send(APIS.Metadata, 12, { topics }))
    const partitions = response.topics.flatMap((topic) => topic.partitions)
    return {
      brokers: response.brokers.map(({ nodeId }) => nodeId),
      leaders: partitions.map(({ leaderId }) => leaderId),
      epochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
      othersInSync: partitions.map(({ isrNodes }) => isrNodes.filter((id) => id !== 3)),
      offline: partitions.flatMap(({ offlineReplicas }) => offlineReplicas),
    }
  }
}

for (const pausedMs of [2_000, 30_000]) {
  test(`a follower that wakes after ${pausedMs} ms reports the healthy partitions unchanged`, async () => {
    const { cluster, view } = await start(pausedMs)
    const before = await view()
    assert.deepEqual(before.leaders, [1, 1, 2])
    for (const peer of ['node-1', 'node-2']) cluster.simulation.network.block('node-3', peer)
    cluster.host(3).pause()
    await cluster.pass(pausedMs)
    cluster.host(3).resume()
    for (let i = 0; i < 100; i++) {
      if (i === 10) cluster.simulation.network.heal()
      assert.deepEqual(await view(), before)
      await cluster.pass(i / 2)
    }
  })
}

for (const lost of [[1], [1, 2]]) {
  test(`a node that alone has lost node ${lost.join(' and ')} still names the leaders`, async () => {
    const { cluster, view } = await start()
    const before = await view()
    for (const id of lost) cluster.simulation.network.block(`node-${id}`, 'node-3')
    for (let i = 0; i < 20; i++) {
      await cluster.pass(200)
      assert.deepEqual(await view(), before)
    }
    assert.equal(cluster.partition(3, 'one').leader, null, 'the status shows what the node reaches')
  })
}

for (const fault of ['killed', 'paused', 'killed with the majority']) {
  test(`a partition whose leader is ${fault} has no leader, and keeps its epoch`, async () => {
    const { cluster, view } = await start()
    await cluster.stop(2)
    await cluster.boot(2)
    await cluster.pass(1_000)
    const epoch = cluster.partition(2, 'one', 1).leaderEpoch
    assert.ok(epoch > 1)
    if (fault === 'paused') cluster.host(2).pause()
    else cluster.kill(2)
    if (fault === 'killed with the majority') cluster.kill(1)
    await cluster.pass(2_000)
    const { leaders, epochs, offline } = await view()
    assert.deepEqual([leaders[2], epochs[2], offline.at(-1)], [-1, epoch, 2])
    if (fault === 'killed with the majority') return
    cluster.kill(3)
    await cluster.boot(3)
    const restarted = await (await viewOf(cluster, 3))()
    assert.deepEqual([restarted.leaders[2], restarted.epochs[2]], [-1, epoch])
  })
}

for (const restarted of [2, 3]) {
  test(`node 3 learns the leaders of node 2 through node 1, after node ${restarted} has started with their link cut`, async () => {
    const { cluster } = await start()
    await cluster.stop(restarted)
    await cluster.pass(3_000)
    cluster.simulation.network.block('node-2', 'node-3')
    await cluster.boot(restarted)
    if (restarted === 2) await cluster.pass(1_500)
    const view = await (await viewOf(cluster, 3))()
    assert.deepEqual(
      [view.brokers, view.leaders],
      [
        [1, 2, 3],
        [1, 1, 2],
      ],
    )
    assert.equal(view.epochs[2], cluster.partition(2, 'one', 1).leaderEpoch)
  })
}

test('a node that has lacked a majority for 10 s names no controller', async () => {
  const { cluster } = await start()
  const client = await cluster.connect(3)
  const controller = async () => (await cluster.settle(client.send(APIS.Metadata, 12, { topics: [] }))).controllerId
  for (const id of [1, 2]) cluster.host(id).pause()
  await cluster.pass(9_000)
  assert.equal(await controller(), 1)
  await cluster.pass(3_000)
  assert.equal(await controller(), -1)
})

test('the waits of pipelined Metadata requests for an election do not add up', async () => {
  const { cluster } = await start()
  cluster.simulation.network.block('node-1', 'node-3')
  await cluster.until('it is lost', () => cluster.partition(3, 'one').leader === null)
  const client = await cluster.connect(3)
  const requests = Array.from({ length: 20 }, () => client.send(APIS.Metadata, 12, { topics: [{ name: 'three' }] }))
  const sinceMs = cluster.simulation.nowMs
  await cluster.settle(Promise.all(requests))
  assert.equal(Math.round((cluster.simulation.nowMs - sinceMs) / 200), 1)
})

for (const [fault, expectedSeconds] of [
  ['killed', 3],
  ['paused', 30],
  ['paused until the wait began', 30],
] as const) {
  test(`40 s after the former leader was ${fault}, a producer without state waits ${expectedSeconds} s`, async () => {
    const { cluster } = await start()
    if (fault === 'killed') cluster.kill(1)
    else cluster.host(1).pause()
    await cluster.pass(40_000)
    const client = await cluster.connect(cluster.partition(2, 'three').leader!)
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 5 }
    const send = async () => (await cluster.settle(produce(client, 'three', batchOf(['a'], { producer })))).errorCode
    assert.equal(await send(), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (fault === 'paused until the wait began') cluster.host(1).resume()
    await cluster.pass(expectedSeconds * 1_000 - 200)
    assert.equal(await send(), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await cluster.pass(400)
    assert.equal(await send(), ErrorCode.NONE)
  })
}

test('records that a cut-off leader accepts for a deleted topic are reported on both sides', async () => {
  const lines: string[] = []
  const cluster = await SimCluster.start({ log: (line) => lines.push(line) })
  const logged = (text: string) => lines.filter((line) => line.includes(text))
  for (const topic of ['reused', 'kept']) await cluster.create(topic, { assignments: [[3]] })
  const [admin, writer] = [await cluster.connect(1), await cluster.connect(3)]
  const remove = (name: string) =>
    cluster.settle(admin.send(APIS.DeleteTopics, 5, { topicNames: [name], timeoutMs: 5_000 }))
  cluster.simulation.network.partition([['node-1', 'node-2'], ['node-3']])
  await cluster.pass(3_000)
  await remove('reused')
  await cluster.create('reused', { assignments: [[1]] })
  for (const topic of ['reused', 'reused', 'kept']) await cluster.write(writer, topic, ['a'])
  cluster.simulation.network.heal()
  await cluster.pass(5_000)
  await remove('kept')
  await cluster.pass(3_000)
  assert.deepEqual([logged('may still accept records').length, logged('deleted with their topic').length], [1, 1])
  assert.match(logged('deleted with their topic')[0]!, /reused.*batches\W+2.*isRecreated\W+true/)
})

test('only version 0 of Metadata omits a replica that is down', async () => {
  const { cluster } = await start()
  cluster.host(3).pause()
  await cluster.pass(10_000)
  const client = await cluster.connect(1)
  const describe = async (version: number) => {
    const { topics } = await cluster.settle(client.send(APIS.Metadata, version, { topics: [{ name: 'three' }] }))
    const { errorCode, leaderId, replicaNodes } = topics[0]!.partitions[0]!
    return [errorCode, leaderId, replicaNodes]
  }
  assert.deepEqual(await describe(0), [ErrorCode.REPLICA_NOT_AVAILABLE, 1, [1, 2]])
  assert.deepEqual(await describe(1), [ErrorCode.NONE, 1, [1, 2, 3]])
})

// KafkaJS fails an admin call for good if the response names no controller, which Kafka's never does.
const CONTROLLER_CHANGES: Record<string, { nodes: number; change: (cluster: SimCluster) => Promise<void> | void }> = {
  'a third node joins': { nodes: 2, change: (cluster) => cluster.join(3) },
  'two nodes join three': { nodes: 3, change: (cluster) => cluster.join(4, 5) },
  'the controller stops': { nodes: 3, change: (cluster) => cluster.stop(1) },
  'the controller is killed': { nodes: 3, change: (cluster) => cluster.kill(1) },
}

for (const [what, { nodes, change }] of Object.entries(CONTROLLER_CHANGES)) {
  test(`every Metadata response names a controller while ${what}`, async () => {
    const cluster = await SimCluster.start({ seed: 1, nodes })
    await cluster.pass(1_000)
    const client = await cluster.connect(2)
    const named = new Set<number>()
    const untilMs = cluster.simulation.nowMs + 300
    const asking = (async () => {
      while (cluster.simulation.nowMs < untilMs) {
        named.add((await client.send(APIS.Metadata, 12, { topics: [] })).controllerId)
      }
    })()
    await change(cluster)
    await cluster.settle(asking)
    assert.ok(named.size > 0 && !named.has(-1), [...named].join())
  })
}

test('Metadata stops waiting for a controller that a majority of live voters does not elect', async () => {
  const cluster = await SimCluster.start({ seed: 1 })
  const client = await cluster.connect(2)
  // A node whose disk hangs is up, but can't store a vote.
  cluster.sicken(3, 'hung-writes')
  cluster.kill(1)
  await cluster.pass(500)
  const waits: number[] = []
  for (let i = 0; i < 8; i++) {
    const sinceMs = cluster.simulation.nowMs
    assert.equal((await cluster.settle(client.send(APIS.Metadata, 12, { topics: [] }))).controllerId, -1)
    waits.push(Math.round((cluster.simulation.nowMs - sinceMs) / 200))
  }
  assert.deepEqual(waits, [1, 1, 1, 1, 1, 0, 0, 0])
})
