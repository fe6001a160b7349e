// Tests the health verdict in a simulated cluster: who is demoted and why, what clients then see, and what a node with stale metadata
// refuses.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authenticatePlain } from '#kafka/broker/testing/logins.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, fetchRequest, produce } from '#kafka/broker/testing/requests.ts'
import type { Sickness } from '#foundation/env/sickness.ts'
import { GRACE_STEP } from '#log/peers/grace.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { describeGroups } from '#foundation/protocol/messages/describe-groups.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { findCoordinator } from '#foundation/protocol/messages/find-coordinator.ts'
import { joinGroup } from '#foundation/protocol/messages/join-group.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { SIM_SASL_PORT, SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'

const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

async function start(options: SimClusterOptions = {}): Promise<SimCluster> {
  const cluster = await SimCluster.start(options)
  await cluster.create('t', { assignments: [cluster.ids] })
  await cluster.pass(2_000)
  assert.equal(cluster.leaderOf('t'), 1)
  return cluster
}

/** The verdict on node `of`, as node `by` shows it in the cluster status. */
const verdictOf = (cluster: SimCluster, of: number, by = of) =>
  cluster
    .node(by)
    .admin.view()
    .nodes.find(({ nodeId }) => nodeId === of)?.health

const causesOf = (cluster: SimCluster, of: number, by = of) =>
  verdictOf(cluster, of, by)?.causes.map(({ cause }) => cause)
const demoted = (cluster: SimCluster) => cluster.up.filter((id) => verdictOf(cluster, id)?.isDemoted)

async function metadataFrom(cluster: SimCluster, id: number, names: readonly string[] | null = []) {
  const client = await cluster.connect(id)
  const topics = names && names.map((name) => ({ name }))
  const response = await cluster.settle(client.send(metadata, 12, { topics }))
  client.close()
  return {
    brokers: response.brokers.map(({ nodeId }) => nodeId),
    errors: response.topics.map(({ errorCode }) => errorCode),
  }
}

/** Writes to the leader ten times a second without waiting for the responses, which a sick leader may never send. */
async function load(cluster: SimCluster, { ms, bytes = 10 }: { ms: number; bytes?: number }): Promise<void> {
  const clients = new Map<number, RawClient>()
  for (let passed = 0; passed < ms; passed += 100) {
    const leader = cluster.partition(2, 't').leader ?? 2
    const client = clients.get(leader) ?? (await cluster.connect(leader))
    clients.set(leader, client)
    produce(client, 't', batchOf(['x'.repeat(bytes)])).catch(() => clients.delete(leader))
    await cluster.pass(100)
  }
}

const CAUSES: readonly [Sickness, string][] = [
  ['hung-writes', 'disk-writes'],
  ['hung-reads', 'disk-reads'],
  ['read-errors', 'disk-reads'],
  ['slow-cpu', 'pauses'],
  ['slow-links', 'link-latency'],
  ['narrow-links', 'link-backlog'],
]

for (const [sickness, cause] of CAUSES) {
  test(`a leader with ${sickness} is demoted for ${cause}, and leads again after a back-off`, async () => {
    const cluster = await start()
    const heal = cluster.sicken(1, sickness)
    await load(cluster, { ms: 20_000, bytes: sickness === 'narrow-links' ? 30_000 : 10 })
    assert.deepEqual(demoted(cluster), [1])
    assert.deepEqual(causesOf(cluster, 1, 2), [cause])
    assert.notEqual(cluster.partition(2, 't').leader, 1)
    assert.notEqual(cluster.node(2).admin.view().controller.leader, 1)
    assert.match(JSON.stringify(cluster.node(1).readiness()), new RegExp(`it is demoted \\(${cause}: `))
    const replicates = sickness !== 'hung-writes' && sickness !== 'narrow-links'
    assert.equal(cluster.node(1).readiness({ inSync: true, asVoter: true }).ready, replicates)
    assert.deepEqual((await metadataFrom(cluster, 2)).brokers, [2, 3])
    assert.equal(cluster.node(1).metrics.sum('chronik_unhealthy', { cause }), 1)

    heal()
    await cluster.until('it is ready', () => cluster.node(1).readiness().ready, 120_000)
    await cluster.pass(15_000)
    assert.deepEqual([verdictOf(cluster, 1, 2)?.isBackingOff, causesOf(cluster, 1, 2)], [true, [cause]])
    assert.notEqual(cluster.leaderOf('t'), 1)
    assert.deepEqual((await metadataFrom(cluster, 2)).brokers, [1, 2, 3])
    await cluster.until('it leads again', () => cluster.leaderOf('t') === 1, 30_000)
    assert.deepEqual(causesOf(cluster, 1), [])
  })
}

test('no node is demoted if all are sick, and a severe cause is still named', async () => {
  const cluster = await start()
  for (const id of cluster.ids) cluster.sicken(id, 'read-errors')
  for (let second = 0; second < 20; second++) {
    await cluster.pass(1_000)
    assert.deepEqual(demoted(cluster), [])
  }
  for (const id of cluster.ids)
    assert.deepEqual([causesOf(cluster, id), cluster.node(id).readiness().ready], [['disk-reads'], true])
})

test('of two sick nodes in three, only the worse one is demoted', async () => {
  const cluster = await start()
  cluster.sicken(1, 'slow-links')
  await cluster.until('node 1 is demoted', () => demoted(cluster).includes(1), 15_000)
  cluster.sicken(3, 'hung-reads')
  await cluster.until('node 3 is demoted', () => demoted(cluster).includes(3), 20_000)
  assert.deepEqual(demoted(cluster), [3])
  assert.deepEqual(causesOf(cluster, 1), ['link-latency'])
})

test('with demotion switched off, the cause is named and the node keeps leading', async () => {
  const cluster = await start({ config: { 'chronik.health.demotion.enable': 'false' } })
  cluster.sicken(1, 'slow-links')
  await cluster.pass(15_000)
  assert.deepEqual([demoted(cluster), causesOf(cluster, 1, 2), cluster.leaderOf('t')], [[], ['link-latency'], 1])
})

test('a node with demotion switched off does not keep a sick peer from being demoted', async () => {
  const cluster = SimCluster.off()
  cluster.configs.set(1, { 'chronik.health.demotion.enable': 'false' })
  await cluster.boot(...cluster.ids)
  for (const id of [1, 3]) cluster.sicken(id, id === 1 ? 'slow-links' : 'slow-cpu')
  await cluster.until('node 3 is demoted', () => demoted(cluster).includes(3), 20_000)
  await cluster.pass(10_000)
  assert.deepEqual([demoted(cluster), causesOf(cluster, 1)], [[3], ['link-latency']])
})

test('if all links are too narrow for the load, no leader is demoted', async () => {
  const cluster = await start()
  for (const id of cluster.ids) cluster.sicken(id, 'narrow-links')
  for (let second = 0; second < 36; second++) {
    await load(cluster, { ms: 1_000, bytes: 7_000 })
    assert.deepEqual(demoted(cluster), [])
  }
})

/** Gives every link the same width, and those of node 3 a delay. */
function shapeAllLinks({ simulation: { network } }: SimCluster, delayMs = 0): void {
  network.shapeLinks('node-1', ['node-2'], { delayMs: 0, bytesPerMs: 700 })
  network.shapeLinks('node-3', ['node-1', 'node-2'], { delayMs, bytesPerMs: 700 })
}

async function restartBehind(cluster: SimCluster): Promise<void> {
  await cluster.stop(3)
  await load(cluster, { ms: 3_000, bytes: 400_000 })
  shapeAllLinks(cluster)
  await cluster.boot(3)
}

for (const delayMs of [0, 100]) {
  test(`a node that catches up is not demoted, although that fills its links and delays them by ${delayMs} ms`, async () => {
    const cluster = await start()
    await restartBehind(cluster)
    let seconds = 0
    for (; seconds < 40 && !cluster.node(3).readiness({ inSync: true }).ready; seconds++) {
      // The transfer takes 18 s. A delay that outlasted it would be a real symptom.
      shapeAllLinks(cluster, seconds < 18 ? delayMs : 0)
      await load(cluster, { ms: 1_000, bytes: 2_000 })
      assert.deepEqual(
        cluster.ids.flatMap((id) => causesOf(cluster, id)),
        [],
      )
    }
    assert.ok(seconds > 12 && seconds < 40, `it caught up in ${seconds} s`)
  })
}

test('a node whose links become too narrow for the load is demoted, although it was catching up', async () => {
  const cluster = await start()
  await restartBehind(cluster)
  await load(cluster, { ms: 6_000, bytes: 2_000 })
  cluster.sicken(3, 'narrow-links')
  await load(cluster, { ms: 20_000, bytes: 30_000 })
  assert.deepEqual([demoted(cluster), causesOf(cluster, 3)], [[3], ['link-backlog']])
})

test('a new topic has no preferred leader on a demoted node', async () => {
  const cluster = await start()
  cluster.sicken(3, 'slow-links')
  await cluster.until('it is demoted', () => verdictOf(cluster, 3, 1)?.isDemoted === true, 15_000)
  await cluster.create('new', { partitions: 3 })
  const preferred = [0, 1, 2].map((index) => cluster.partition(1, 'new', index).replicas[0])
  assert.deepEqual(new Set(preferred), new Set([1, 2]))
})

test('a freeze of the coordinator does not count towards a session, which still expires afterwards', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'group.initial.rebalance.delay.ms': '0' } })
  const client = await cluster.connect(1)
  const send = <Response>(response: Promise<Response>) => cluster.settle(response)
  const protocols = [{ name: 'range', metadata: new Uint8Array() }]
  const request = {
    groupId: 'g',
    memberId: '',
    sessionTimeoutMs: 6_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'p',
    protocols,
  }
  await send(client.send(findCoordinator, 2, { key: 'g' }))
  await cluster.pass(2_000)
  assert.equal((await send(client.send(joinGroup, 3, request))).errorCode, ErrorCode.NONE)
  const members = async () => (await send(client.send(describeGroups, 3, { groups: ['g'] }))).groups[0]!.members.length
  const resume = cluster.host(1).pauseRepeatedly({ pausedMs: 20_000, runningMs: 60_000 })
  await cluster.pass(23_000)
  assert.equal(await members(), 1)
  resume()
  await cluster.pass(3_500)
  assert.equal(await members(), 0)
})

test('a fetch that hangs in a read ends when the node is demoted', async () => {
  const cluster = await start({ bounds: { storage: { tailCacheBytes: 0 } } })
  await cluster.writeEach('t', ['a'])
  await cluster.stop(1)
  await cluster.boot(1)
  await cluster.until('it leads again', () => cluster.leaderOf('t') === 1, 15_000)
  cluster.sicken(1, 'hung-reads')
  const client = await cluster.connect(1)
  await assert.rejects(cluster.settle(client.send(fetch, 12, fetchRequest('t', 0)), 15_000), /closed/)
})

test('a demoted node still leads where no other replica can', async () => {
  const cluster = await start()
  await cluster.create('alone', { assignments: [[1]] })
  cluster.sicken(1, 'slow-links')
  await cluster.until('it has handed over', () => cluster.partition(2, 't').leader === 2, 15_000)
  await cluster.pass(8_000)
  assert.deepEqual((await metadataFrom(cluster, 2)).brokers, [1, 2, 3])
  await cluster.writeEach('alone', ['a'])
  // Node 3 misses a write, so that only the demoted node can succeed node 2.
  cluster.kill(3)
  await cluster.writeEach('t', ['b'])
  cluster.kill(2)
  await cluster.boot(3)
  await cluster.until('there is a leader', () => cluster.leaderOf('t') !== undefined, 15_000)
})

test('a node that keeps freezing gets no leadership back after the second time', async () => {
  const cluster = await start()
  const heal = cluster.sicken(1, 'flapping')
  await cluster.pass(17_000)
  await cluster.until('it is demoted', () => verdictOf(cluster, 1, 2)?.isDemoted === true, 25_000)
  const epoch = cluster.partition(2, 't').leaderEpoch
  await cluster.pass(30_000)
  assert.equal(cluster.partition(2, 't').leaderEpoch, epoch)
  heal()
  await cluster.pass(50_000)
  assert.deepEqual([causesOf(cluster, 1, 2), cluster.node(1).readiness().ready], [['flapping'], true])
})

test('crashes count as flapping, and announced restarts do not', async () => {
  const cluster = await start()
  const restart = async (stop: () => unknown) => {
    await stop()
    await cluster.boot(1)
    await cluster.pass(22_000)
    return cluster.leaderOf('t') === 1
  }
  const stop = () => cluster.stop(1)
  const kill = () => cluster.kill(1)
  assert.deepEqual(
    [await restart(stop), await restart(stop), await restart(kill), await restart(kill)],
    [true, true, true, false],
  )
  assert.deepEqual(causesOf(cluster, 1, 3), ['flapping'])
  await cluster.until('it leads again', () => cluster.leaderOf('t') === 1, 25_000)
})

async function denyDeletion(cluster: SimCluster): Promise<void> {
  const acl = { resourceType: 2, resourceName: 't', resourcePatternType: 3, principal: 'User:ANONYMOUS', host: '*' }
  const creations = [
    { ...acl, operation: 6, permissionType: 2 },
    { ...acl, operation: 2, permissionType: 3 },
    // Without any ACL on the cluster, everyone may delete every topic.
    { ...acl, resourceType: 4, resourceName: 'kafka-cluster', operation: 8, permissionType: 3 },
  ]
  const { results } = await cluster.settle((await cluster.connect(2)).send(createAcls, 3, { creations }))
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [0, 0, 0],
  )
}

const deleteThrough = async (cluster: SimCluster, id: number) =>
  cluster.settle((await cluster.connect(id)).send(deleteTopics, 5, { topicNames: ['t'], timeoutMs: 10_000 }), 20_000)

test('a node whose disk hangs acts on no revoked access, neither before nor after it knows that it is stale', async () => {
  // Without demotion, which would also close the connections.
  const cluster = await start({ config: { ...ACLS, 'chronik.health.demotion.enable': 'false' } })
  const heal = cluster.sicken(1, 'hung-writes')
  await load(cluster, { ms: 4_000 })
  await denyDeletion(cluster)
  await cluster.pass(1_200)
  assert.equal((await deleteThrough(cluster, 1)).responses[0]?.errorCode, ErrorCode.NOT_CONTROLLER)
  await cluster.pass(6_000)
  await assert.rejects(deleteThrough(cluster, 1), /closed/)
  assert.deepEqual(await metadataFrom(cluster, 1, ['t']), { brokers: [2, 3], errors: [ErrorCode.LEADER_NOT_AVAILABLE] })
  await assert.rejects(metadataFrom(cluster, 1, null), /closed/)
  assert.deepEqual(causesOf(cluster, 1, 2), ['disk-writes', 'metadata-lag'])
  heal()
  await cluster.pass(1_000)
  assert.equal((await deleteThrough(cluster, 1)).responses[0]?.errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
})

test('a node without a majority refuses clients only if it enforces ACLs', async () => {
  for (const [config, errors] of [
    [ACLS, [ErrorCode.LEADER_NOT_AVAILABLE]],
    [{}, [0]],
  ] as const) {
    const cluster = await start({ config })
    cluster.kill(2)
    cluster.kill(3)
    await cluster.pass(14_000)
    assert.deepEqual(await metadataFrom(cluster, 1, ['t']), { brokers: [1, 2, 3], errors })
    await cluster.boot(2)
    await cluster.pass(2_000)
    assert.deepEqual((await metadataFrom(cluster, 1, ['t'])).errors, [0])
  }
})

test('a large node that is cut off during a long pause refuses clients while it still waits for its peers', async (t) => {
  t.mock.property(GRACE_STEP, 'replicas', 0.05)
  for (const id of [1, 2, 3]) {
    const cluster = await start({ config: ACLS })
    const others = cluster.ids.filter((other) => other !== id).map((other) => `node-${other}`)
    cluster.host(id).pause()
    cluster.simulation.network.partition([[`node-${id}`], others])
    await cluster.pass(12_000)
    cluster.host(id).resume()
    for (let second = 0; second < 15; second++) {
      await cluster.pass(1_000)
      const { errors } = await metadataFrom(cluster, id, ['t'])
      assert.deepEqual(errors, [ErrorCode.LEADER_NOT_AVAILABLE], `node ${id}, second ${second}`)
    }
  }
})

const controllerOf = (cluster: SimCluster) => cluster.node(1).admin.view().controller.leader!

/** The nodes that close the connection of a client which asks for all topics. */
async function refusing(cluster: SimCluster): Promise<number[]> {
  const ids: number[] = []
  for (const id of cluster.up) {
    await metadataFrom(cluster, id, null).catch((error: unknown) => {
      assert.match(String(error), /closed/)
      ids.push(id)
    })
  }
  return ids
}

function cutOff(cluster: SimCluster, ids: readonly number[]): void {
  const sides = [ids, cluster.up.filter((id) => !ids.includes(id))]
  cluster.simulation.network.partition(sides.map((side) => side.map((id) => `node-${id}`)))
}

test('most of the nodes refuse clients if they are cut off from most of the metadata voters', async () => {
  const cluster = await start({ nodes: 5, config: ACLS })
  await cluster.join(6, 7)
  await cluster.pass(2_000)
  const { nodes } = cluster.node(1).admin.view()
  const voters = nodes.filter(({ role }) => role === 'voter').map(({ nodeId }) => nodeId)
  assert.equal(voters.length, 5)
  const many = cluster.up.filter((id) => !voters.slice(0, 3).includes(id))
  cutOff(cluster, many)
  await cluster.pass(14_000)
  assert.deepEqual(await refusing(cluster), many)
})

test('a controller that is cut off does not extend the time for which its follower serves', async (t) => {
  t.mock.property(GRACE_STEP, 'replicas', 0.05)
  const cluster = await start({ nodes: 5, config: ACLS })
  const controller = controllerOf(cluster)
  const pair = cluster.ids.filter((id) => id === controller || id === (controller % 5) + 1)
  // After this stall, the controller waits longer for its peers before it steps down.
  cluster.host(controller).pause()
  await cluster.pass(5_000)
  cluster.host(controller).resume()
  await cluster.pass(3_000)
  assert.equal(controllerOf(cluster), controller)
  cutOff(cluster, pair)
  await cluster.pass(14_000)
  assert.deepEqual(await refusing(cluster), pair)
})

test("nodes that were paused together, as the shards of a machine are, do not confirm each other's metadata", async () => {
  for (const hasController of [false, true]) {
    const cluster = await start({ nodes: 5, config: ACLS })
    const controller = controllerOf(cluster)
    const others = cluster.ids.filter((id) => id !== controller)
    const pair = [others[0]!, hasController ? controller : others[1]!].sort()
    for (const id of pair) cluster.host(id).pause()
    cutOff(cluster, pair)
    await cluster.pass(12_000)
    for (const id of pair) cluster.host(id).resume()
    for (let ms = 0; ms < 15_000; ms += 250) {
      await cluster.pass(250)
      assert.deepEqual(await refusing(cluster), pair, `after ${ms} ms`)
    }
  }
})

test('a node that reaches only the controller serves, also after a long pause', async () => {
  const cluster = await start({ nodes: 5, config: ACLS })
  const controller = controllerOf(cluster)
  const [id, ...others] = cluster.ids.filter((other) => other !== controller)
  for (const other of others) {
    cluster.simulation.network.block(`node-${id}`, `node-${other}`)
    cluster.simulation.network.block(`node-${other}`, `node-${id}`)
  }
  await cluster.pass(14_000)
  assert.deepEqual(await refusing(cluster), [])
  cluster.host(id!).pause()
  await cluster.pass(12_000)
  cluster.host(id!).resume()
  await cluster.pass(12_000)
  assert.deepEqual(await refusing(cluster), [])
})

test('a stale node sends its clients elsewhere, and gives them no error that they take for final', async () => {
  const cluster = await start({ asksForLogin: true, config: { ...ACLS, 'sasl.enabled.mechanisms': 'PLAIN' } })
  const { network } = cluster.simulation.host('program').boot()
  const logIn = async () =>
    authenticatePlain(await RawClient.connect(network, SIM_SASL_PORT, { host: 'node-1' }), 'new', 'secret')
  await assert.rejects(cluster.settle(logIn()), { actual: ErrorCode.SASL_AUTHENTICATION_FAILED })
  cluster.kill(2)
  cluster.kill(3)
  await cluster.pass(14_000)
  await assert.rejects(cluster.settle(logIn()), /closed/)

  const client = await cluster.connect(1)
  const ask = () => cluster.settle(client.send(metadata, 12, { topics: [{ name: 't' }] }))
  assert.equal((await ask()).brokers.length, 3)
  await assert.rejects(ask(), /closed/)
  const byId = { topics: [{ name: null, topicId: 'AAAAAAAAAAAAAAAAAAAAAg' }] }
  await assert.rejects(cluster.settle((await cluster.connect(1)).send(metadata, 12, byId)), /closed/)
})

const asVoter = (cluster: SimCluster, id: number) => cluster.node(id).readiness({ inSync: true, asVoter: true })
const readyVoters = (cluster: SimCluster) => cluster.up.filter((id) => asVoter(cluster, id).ready).join()

test('a node with a full disk is not ready as a voter, unless most nodes are full', async () => {
  const cluster = await start()
  const setFull = (id: number, isFull: boolean): void => {
    const { files } = cluster.host(id)
    files.capacityBytes = isFull ? files.usedBytes + 8e6 : Number.MAX_SAFE_INTEGER
  }
  const areReady = (ids: string) => cluster.until(`${ids} are ready`, () => readyVoters(cluster) === ids, 60_000)
  await areReady('1,2,3')
  setFull(3, true)
  await areReady('1,2')
  assert.deepEqual(asVoter(cluster, 3), { ready: false, reason: 'the disk is full' })
  assert.deepEqual(cluster.node(3).readiness({ inSync: true }), { ready: true })

  for (const id of [1, 2]) setFull(id, true)
  await areReady('1,2,3')
  // Two full disks are already most, and each node looks at its own on a timer.
  const isFull = (id: number): boolean => cluster.node(id).metrics.sum('chronik_storage_full') === 1
  await cluster.until('all are full', () => cluster.ids.every(isFull), 60_000)
  await cluster.pass(3_000)
  assert.equal(readyVoters(cluster), '1,2,3')
  for (const id of [1, 3]) setFull(id, false)
  await areReady('1,3')
  setFull(2, false)
  await areReady('1,2,3')
})

test('a node whose disk hangs is not ready as a voter, even if demotion is off', async () => {
  const cluster = await start({ config: { 'chronik.health.demotion.enable': 'false' } })
  await cluster.until('all are ready', () => readyVoters(cluster) === '1,2,3')
  const heal = cluster.sicken(3, 'hung-writes')
  await load(cluster, { ms: 3_000 })
  assert.deepEqual(asVoter(cluster, 3), { ready: false, reason: 'the disk does not complete writes' })
  heal()
  await cluster.until('all are ready again', () => readyVoters(cluster) === '1,2,3')
})
