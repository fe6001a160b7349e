// Tests the transaction coordinator on full nodes: adding partitions and writing markers across nodes, failover, and the feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, fetchRequest, produceRequest } from '#kafka/broker/testing/requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const ID = 'billing'

async function findCoordinator(cluster: SimCluster) {
  const client = await cluster.connect(cluster.up[0]!)
  for (let attempt = 0; ; attempt++) {
    const found = await cluster.settle(client.send(APIS.FindCoordinator, 3, { key: ID, keyType: 1 }))
    const isPassing =
      found.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ||
      (found.errorCode === ErrorCode.NONE && !cluster.up.includes(found.nodeId))
    if (!isPassing) return found
    assert.ok(attempt < 20, 'there is no coordinator within 2 s')
    await cluster.pass(100)
  }
}

test('a commit that its coordinator decided reaches all partitions, although the coordinator dies', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('out', { partitions: 3 })
  const { nodeId } = await findCoordinator(cluster)
  await cluster.pass(100)
  const coordinator = await cluster.connect(nodeId)
  const init = { transactionalId: ID, transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await cluster.settle(coordinator.send(APIS.InitProducerId, 5, init))
  const producer = { producerId, producerEpoch, baseSequence: 0 }
  const onLeader = (index: number) => cluster.connect(cluster.leaderOf('out', index)!)
  for (const index of [0, 1, 2]) {
    const request = produceRequest('out', batchOf(['a'], { producer, transactional: true }), { index })
    const sent = (await onLeader(index)).send(APIS.Produce, 12, { ...request, transactionalId: ID })
    assert.equal((await cluster.settle(sent)).responses[0]?.partitionResponses[0]?.errorCode, 0)
  }
  const end = { transactionalId: ID, producerId, producerEpoch, committed: true }
  const ended = await cluster.settle(coordinator.send(APIS.EndTxn, 5, end))
  assert.deepEqual([ended.errorCode, ended.producerEpoch], [0, producerEpoch + 1])
  cluster.kill(nodeId)

  const successor = await cluster.connect((await findCoordinator(cluster)).nodeId)
  await cluster.pass(1_500)
  assert.deepEqual(await cluster.settle(successor.send(APIS.EndTxn, 5, end)), ended)
  const filters = { stateFilters: ['CompleteCommit', 'Odd'], producerIdFilters: [producerId] }
  const listed = await cluster.settle(successor.send(APIS.ListTransactions, 1, filters))
  assert.deepEqual([listed.unknownStateFilters, listed.transactionStates.length], [['Odd'], 1])
  for (const index of [0, 1, 2]) {
    const request = fetchRequest('out', 0, { isolationLevel: 1, partitions: [index] })
    const fetched = await cluster.settle((await onLeader(index)).send(APIS.Fetch, 11, request))
    const { lastStableOffset, highWatermark, abortedTransactions } = fetched.responses[0]!.partitions[0]!
    assert.ok(highWatermark >= 2)
    assert.deepEqual([lastStableOffset, abortedTransactions], [highWatermark, []])
  }
})

test("Kafka's clients and tools see its features as enabled", async () => {
  const cluster = SimCluster.off({ nodes: 1 })
  await cluster.boot(1)
  const software = { clientSoftwareName: 'a', clientSoftwareVersion: '1' }
  const versions = await cluster.settle((await cluster.connect(1)).send(APIS.ApiVersions, 4, software))
  const ofKafka = versions.finalizedFeatures.filter(({ name }) => !name.startsWith('chronik.'))
  assert.deepEqual(
    ofKafka.map(({ name, maxVersionLevel }) => `${name}=${maxVersionLevel}`),
    ['transaction.version=2', 'group.version=1', 'share.version=2', 'streams.version=1'],
  )
})
