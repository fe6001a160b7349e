// Tests that producer sequences and committed offsets survive a leader change, and that a returning node is reached.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, produce } from '#kafka/broker/testing/requests.ts'
import { type Connection, type ConnectOptions, type NetAddress, NetError } from '#foundation/env/network.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { SimNetworkPort } from '#foundation/env/sim/sim-network.ts'
import { deleteRecords } from '#foundation/protocol/messages/delete-records.ts'
import { deleteTopics } from '#foundation/protocol/messages/delete-topics.ts'
import { findCoordinator } from '#foundation/protocol/messages/find-coordinator.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const ALL = [[1, 2, 3]]
const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }

test('a retry is deduplicated after its records were deleted and its leader died, also on restarted nodes', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('t', { assignments: ALL })
  const first = await cluster.connect(1)
  const batch = () => batchOf(['a', 'b'], { producer })
  const taken = await cluster.settle(produce(first, 't', batch()))
  assert.deepEqual([taken.errorCode, taken.baseOffset], [0, 0])
  const { topics } = await cluster.settle(
    first.send(deleteRecords, 2, {
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset: 2 }] }],
      timeoutMs: 5_000,
    }),
  )
  assert.deepEqual([topics[0]?.partitions[0]?.errorCode, topics[0]?.partitions[0]?.lowWatermark], [0, 2])
  // Give the followers time to learn of the record deletion before they lose power.
  await cluster.pass(1_000)
  for (const id of [2, 3]) {
    cluster.kill(id)
    cluster.host(id).powerCut('lose')
  }
  await cluster.boot(2, 3)
  cluster.kill(1)
  await cluster.until('another leads', () => (cluster.leaderOf('t') ?? 1) !== 1)
  const second = await cluster.connect(cluster.leaderOf('t')!)
  const again = await cluster.settle(produce(second, 't', batch()))
  assert.deepEqual([again.errorCode, again.baseOffset], [0, 0])
  const next = await cluster.settle(
    produce(second, 't', batchOf(['c'], { producer: { ...producer, baseSequence: 2 } })),
  )
  assert.deepEqual([next.errorCode, next.baseOffset], [0, 2])
})

test('committed offsets follow their coordinator, and are deleted with their topic', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('kept', { replicas: 3 })
  await cluster.create('gone', { replicas: 3 })
  const coordinatorOf = async (id: number): Promise<number> => {
    const client = await cluster.connect(id)
    for (;;) {
      const { coordinators } = await cluster.settle(
        client.send(findCoordinator, 4, { keyType: 0, key: '', coordinatorKeys: ['g'] }),
      )
      if (coordinators[0]?.errorCode === 0) return coordinators[0].nodeId
      await cluster.pass(50)
    }
  }
  const old = await coordinatorOf(1)
  const offsets = cluster.node(1).admin.partitionsOf('__consumer_offsets')
  assert.deepEqual(new Set(offsets.map(({ replicas }) => replicas.length)), new Set([3]))
  const partition = (committedOffset: number) => ({
    partitionIndex: 0,
    committedOffset,
    committedLeaderEpoch: -1,
    committedMetadata: '',
  })
  const client = await cluster.connect(old)
  const committed = await cluster.settle(
    client.send(offsetCommit, 8, {
      groupId: 'g',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      topics: ['kept', 'gone'].map((name) => ({ name, topicId: ZERO_UUID, partitions: [partition(42)] })),
    }),
  )
  assert.deepEqual(
    committed.topics.map(({ partitions }) => partitions[0]?.errorCode),
    [0, 0],
  )
  const survivor = cluster.ids.find((id) => id !== old)!
  cluster.kill(old)
  await cluster.until('it is noticed', () => cluster.partition(survivor, 'kept').isr.length === 2)
  const other = await cluster.connect(survivor)
  await cluster.settle(
    other.send(deleteTopics, 6, { topics: [{ name: 'gone', topicId: ZERO_UUID }], topicNames: [], timeoutMs: 5_000 }),
  )
  const now = await coordinatorOf(survivor)
  assert.notEqual(now, old)
  // Let the coordinator learn of the deletion.
  await cluster.pass(100)
  const reader = await cluster.connect(now)
  const fetched = await cluster.settle(
    reader.send(offsetFetch, 8, {
      groupId: '',
      topics: [],
      groups: [{ groupId: 'g', memberId: null, memberEpoch: -1, topics: null }],
      requireStable: true,
    }),
  )
  assert.deepEqual(
    fetched.groups[0]?.topics.map(({ name, partitions }) => [name, partitions[0]?.committedOffset]),
    [['kept', 42]],
  )
})

type Dial = (connect: () => Promise<Connection>, giveUp: () => Promise<unknown>) => Promise<Connection>

/** Connection attempts that lose a packet for good. The simulated network would retransmit it. */
const LOSSES: Record<string, Dial> = {
  SYN: async (_connect, giveUp) => {
    await giveUp()
    throw new NetError('ETIMEDOUT', 'no response')
  },
  'handshake request': async (connect) => Object.assign(await connect(), { write: () => true }),
}

for (const [packet, dial] of Object.entries(LOSSES)) {
  test(`a node is reached soon after it returns, although its peers have lost a ${packet} to it`, async (t) => {
    const cluster = await SimCluster.start()
    const { timers } = cluster.simulation.host('network').boot()
    const connect = Reflect.get(SimNetworkPort.prototype, 'connect')
    const losing = t.mock.method(
      SimNetworkPort.prototype,
      'connect',
      function (this: SimNetworkPort, to: NetAddress, options?: ConnectOptions) {
        const intact = () => connect.call(this, to, options)
        const giveUp = () => sleepFor(timers, options?.timeoutMs ?? 30_000)
        return to.host === cluster.raftAddress(3).host ? dial(intact, giveUp) : intact()
      },
    )
    cluster.kill(3)
    const started = cluster.begin(3)
    await cluster.pass(200)
    losing.mock.restore()
    const seesAll = (id: number): boolean => {
      const { nodes } = cluster.node(id).admin.view()
      return nodes.every(({ up }) => up)
    }
    assert.ok(![1, 2].some(seesAll), 'no packet was lost')
    await cluster.until('the peers see node 3', () => [1, 2].every(seesAll), 2_500)
    await cluster.settle(started)
  })
}
