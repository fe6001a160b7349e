// Tests preferred leader racks and reads from the client's rack, on full nodes in simulated time. Nodes 1, 2 and 3 are in racks a, b and c.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ClusterFollower } from '#side-processes/cluster-reader/cluster-follower.ts'
import { FollowedPartition } from '#side-processes/cluster-reader/followed-partition.ts'
import { alterConfig, type ConfigResource } from '#clients/client/admin/configs.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { fetchPositionKey, FetchSession } from '#clients/client/consumer/fetch-session.ts'
import { RackFetcher } from '#clients/client/consumer/rack-fetcher.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { metadataImageForBackup } from '#kafka/controller/metadata/backup-image.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { electLeaders } from '#foundation/protocol/messages/elect-leaders.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const RACKS = 'chronik.leader.racks'
const TOPIC = { type: 'topic', name: 't' } as const
const DEFAULT = { type: 'broker', name: '' } as const

async function start(config: Record<string, string> = {}) {
  const sim = SimCluster.off({ config: { 'leader.imbalance.check.interval.seconds': '1', ...config } })
  const views = new SimReassignments(sim)
  for (const id of sim.ids) sim.racks.set(id, 'abc'[id - 1]!)
  await sim.boot(...sim.ids)
  await sim.create('t', { assignments: [[1, 2, 3]] })
  const client = sim.client()
  const prefer = (resource: ConfigResource, racks: string | null) =>
    sim.settle(alterConfig(client, resource, { [RACKS]: racks }))
  const ledBy = (node: number) => sim.until(`node ${node} leads`, () => sim.leaderOf('t') === node, 30_000)
  return { sim, views, client, prefer, ledBy }
}

test('leadership goes to the first preferred rack that is fit, and a topic overrides the default', async () => {
  const { sim, views, prefer, ledBy } = await start()
  await sim.pass(1_500)
  await prefer(DEFAULT, 'b')
  await ledBy(2)
  await sim.pass(1_500)
  await prefer(TOPIC, 'c, b')
  await ledBy(3)
  const backedUp = metadataImageForBackup(views.metadata.image)
  assert.deepEqual([backedUp.topics.get('t')!.configs.size, backedUp.brokerConfigs.get('')!.size], [0, 0])
  sim.kill(3)
  await ledBy(2)
  await sim.boot(3)
  await ledBy(3)
  sim.sicken(3, 'slow-links')
  await ledBy(2)
  const { leaderEpoch } = sim.partition(1, 't')
  await sim.pass(3_000)
  assert.equal(sim.partition(1, 't').leaderEpoch, leaderEpoch)
  await prefer(TOPIC, '')
  await ledBy(1)
})

test('without automatic rebalancing, ElectLeaders and a drain follow the racks', async () => {
  const { sim, ledBy } = await start({ 'auto.leader.rebalance.enable': 'false', [RACKS]: 'c,b' })
  const raw = await sim.connect(1)
  const elect = async () => {
    const request = { electionType: 0, topicPartitions: [{ topic: 't', partitions: [0] }], timeoutMs: 5_000 }
    const { replicaElectionResults } = await sim.settle(raw.send(electLeaders, 2, request))
    return errorName(replicaElectionResults[0]!.partitionResult[0]!.errorCode)
  }
  await sim.pass(1_500)
  assert.equal(await elect(), 'NONE')
  await ledBy(3)
  assert.equal(await elect(), 'ELECTION_NOT_NEEDED')
  await sim.settle(sim.node(1).admin.drain(3))
  await ledBy(2)
})

test('an unknown rack and a value for one broker are refused', async () => {
  const { sim, prefer } = await start()
  await assert.rejects(prefer(TOPIC, 'a,x'), /no node is in rack "x"; the racks are a, b, c/)
  await assert.rejects(sim.create('u', { configs: { [RACKS]: 'x' } }), /no node is in rack "x"/)
  await assert.rejects(prefer({ type: 'broker', name: '1' }, 'a'), /must be the same on all brokers/)
})

/** Follows the topic from rack c. `events` has each assignment to a leader, and who supplied the records up to which offset. */
async function follow(sim: SimCluster, room = (): Promise<void> => Promise.resolve()) {
  const env = sim.simulation.host('reader').boot()
  const cluster = new Cluster(env, { bootstrap: [{ host: 'node-1', port: 9092 }], rack: 'c' })
  const { topicId } = (await sim.settle(cluster.refresh(['t']))).topics[0]!
  const partition = new FollowedPartition({ topic: 't', topicId, partition: 0 }, undefined, -Infinity)
  const events: string[] = []
  new ClusterFollower<FollowedPartition>({
    job: 'backup',
    cluster,
    room,
    log: FakeLogger.failingAt('warn'),
    limits: { fetchWaitMs: 100, fetchBytesMin: 1, fetchBytesMax: 1 << 20, partitionBytesMax: 1 << 20 },
    fetchTimeoutMs: Infinity,
    mayReadFollower: () => true,
    unassigned: () => events.push('assigned'),
    take(_, fetched, askedMs) {
      const piece = partition.take(fetched, askedMs)
      if (piece !== undefined) events.push(`${fetched.isFromFollower === true ? 'follower' : 'leader'} ${piece.to}`)
    },
    outOfRange: () => assert.fail('out of range'),
    unauthorized: () => assert.fail('unauthorized'),
    failed: (error) => assert.ifError(error),
  }).add(partition)
  const untilCaughtUp = async (): Promise<string[]> => {
    const nowMs = env.clock.monotonicMs()
    await sim.until('the reader has caught up', () => partition.upToMs >= nowMs)
    return events.splice(0)
  }
  return { untilCaughtUp }
}

test('a follower supplies the records, and one that lags or hangs neither hides nor holds up any', async () => {
  const { sim } = await start()
  const { network } = sim.simulation
  await sim.writeEach('t', ['a'])
  await sim.pass(100)
  const { untilCaughtUp } = await follow(sim)
  const afterWrite = () => sim.writeEach('t', ['b']).then(untilCaughtUp)
  assert.deepEqual(await untilCaughtUp(), ['assigned', 'follower 1'])
  network.block('node-1', 'node-3')
  assert.deepEqual(await afterWrite(), ['leader 2'])
  network.heal()
  await sim.pass(2_000)
  assert.deepEqual(await afterWrite(), ['follower 3'])
  network.block('node-3', 'reader')
  assert.deepEqual(await afterWrite(), ['leader 4'])
  network.heal()
  assert.deepEqual(await afterWrite(), ['leader 5'])
  await sim.pass(30_000)
  assert.deepEqual(await afterWrite(), ['follower 6'])
})

test("holes come only from the leader, and after a follower's records they count as a change of leader", async () => {
  const compaction = { 'log.cleanup.policy': 'compact', 'log.roll.ms': '100', 'log.cleaner.backoff.ms': '100' }
  const { sim, client } = await start({ ...compaction, 'log.cleaner.min.cleanable.ratio': '0' })
  const producer = new Producer(client, { lingerMs: 0 })
  const write = async (): Promise<void> => {
    await sim.settle(producer.send({ topic: 't', partition: 0, key: Buffer.from('k'), value: Buffer.from('v') }))
    await sim.pass(500)
  }
  await write()
  let room = Promise.resolve()
  const { untilCaughtUp } = await follow(sim, () => room)
  assert.deepEqual(await untilCaughtUp(), ['assigned', 'follower 1'])
  room = new Promise((resolve) => sim.simulation.after(4_000, resolve))
  await sim.pass(500)
  for (let i = 0; i < 4; i++) await write()
  assert.match((await untilCaughtUp()).join(), /^assigned,(leader \d,)*leader 5$/)
})

test("a batch that does not fit the follower's response is not fetched from the leader", async () => {
  const { sim, client } = await start()
  await sim.create('u', {
    assignments: [
      [1, 3],
      [1, 3],
    ],
  })
  const producer = new Producer(client, { lingerMs: 0 })
  for (const partition of [0, 1])
    await sim.settle(producer.send({ topic: 'u', partition, key: null, value: Buffer.alloc(500) }))
  await sim.pass(1_000)
  const cluster = new Cluster(client.env, { bootstrap: [{ host: 'node-1', port: 9092 }], rack: 'c' })
  const { topicId, partitions } = (await sim.settle(cluster.refresh(['u']))).topics[0]!
  const starts = partitions.map((one) => ({ ...one, topicId, offset: 0, lastEpoch: -1 }))
  const [{ node }, lane] = [cluster.leaderOf('u', 0)!, cluster.openLane()]
  const fetching = new RackFetcher(cluster, node).fetch({
    lane,
    session: new FetchSession(cluster, { node, lane }),
    places: new Map(starts.map((place) => [fetchPositionKey(place), place])),
    limits: { fetchWaitMs: 100, fetchBytesMin: 1, fetchBytesMax: 1 << 20, partitionBytesMax: 100 },
    topicOf: () => 'u',
  })
  const [first, second] = (await sim.settle(fetching)).partitions
  assert.deepEqual([first!.isFromFollower, second!.bytes.length, second!.highWatermark], [true, 0, 1])
})
