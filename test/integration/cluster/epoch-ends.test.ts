// What OffsetForLeaderEpoch tells librdkafka and other clients, through restarts and losses (law R15.8).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS } from '#foundation/protocol/apis.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

test('librdkafka is told of the epoch ends at which records were lost, and other clients of all', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('orders')
  /** Writes two records, and returns their epoch. */
  const write = async (): Promise<number> => {
    await cluster.until('orders has a leader', () => cluster.leaderOf('orders') === 1)
    await cluster.writeEach('orders', ['a', 'b'])
    return cluster.partition(1, 'orders').leaderEpoch
  }
  const restart = async (revert?: () => void): Promise<number> => {
    if (revert === undefined) await cluster.stop(1)
    else {
      revert()
      declareRollback(cluster, 1)
    }
    await cluster.boot(1)
    return write()
  }
  const endsFor = async (clientSoftwareName: string, epochs: readonly number[]): Promise<number[]> => {
    const client = await cluster.connect(1)
    await cluster.settle(client.send(APIS.ApiVersions, 3, { clientSoftwareName, clientSoftwareVersion: '2.16.0' }))
    const partitions = epochs.map((leaderEpoch) => ({ partition: 0, leaderEpoch, currentLeaderEpoch: -1 }))
    const request = { topics: [{ topic: 'orders', partitions }] }
    const { topics } = await cluster.settle(client.send(APIS.OffsetForLeaderEpoch, 2, request))
    client.close()
    return topics[0]!.partitions.map(({ endOffset }) => endOffset)
  }

  const kept = [await write(), await restart()]
  const older = snapshotDisk(cluster, 1)
  const lost = await restart()
  const newer = snapshotDisk(cluster, 1)
  assert.deepEqual(await endsFor('librdkafka', [...kept, lost, lost + 1]), [6, 6, 6, -1])
  assert.deepEqual(await endsFor('apache-kafka-java', [...kept, lost, lost + 1]), [2, 4, 6, -1])

  const later = [await restart(older), await restart()]
  assert.deepEqual(await endsFor('librdkafka', [...kept, lost, ...later]), [4, 4, 4, 8, 8])
  assert.deepEqual(await endsFor('apache-kafka-java', [...kept, lost, ...later]), [2, 4, 4, 6, 8])

  await cluster.pass(5_000)
  const last = [await restart(newer), await restart()]
  assert.deepEqual(await endsFor('librdkafka', [...kept, lost, ...last]), [6, 6, 6, 10, 10])
  assert.deepEqual(await endsFor('librdkafka', later), await endsFor('apache-kafka-java', later))
})
