// What happens around a node that begins anew as a suspect, before it is whole (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { damageJournal } from '../../../src/storage/recovery/damage-journal.ts'
import { Chronik } from '../../../src/server/chronik.ts'
import { SimCluster } from '../../../src/server/testing/sim-cluster.ts'

/** The journal of node 3 is damaged, and it is down. */
async function damaged(): Promise<SimCluster> {
  const cluster = await SimCluster.start()
  await cluster.create('t', { assignments: [[1, 2, 3]] })
  cluster.kill(3)
  const { disk } = cluster.host(3).boot()
  await cluster.settle(damageJournal(disk, '/data', 0.5))
  cluster.host(3).kill()
  return cluster
}

test('no new partition is left to suspects alone, which could never lead it', async () => {
  const cluster = await damaged()
  cluster.begin(3).catch(() => undefined)
  for (let i = 0; cluster.up.length < 3; i++) {
    await cluster.pass(10)
    await cluster.create(`topic-${i}`, { partitions: 3, replicas: 1 })
  }
  await cluster.until('whole', () => cluster.node(3).admin.view().suspects === undefined, 20_000)
  // It looks once a second whether all is there again, and tells the others with its next look at the disk.
  await cluster.pass(1_500)
  await cluster.create('after', { partitions: 3, replicas: 1 })
  const leaders = [0, 1, 2].map((index) => cluster.partition(1, 'after', index).leader)
  assert.deepEqual(leaders.toSorted(), [1, 2, 3])
})

test('started by itself by mistake, it says so, and is a member of its cluster all the same', async () => {
  const cluster = await damaged()
  // It finds nobody who could tell it of its cluster.
  for (const id of [1, 2]) cluster.kill(id)
  cluster.begin(3).catch(() => undefined)
  await cluster.pass(500)
  cluster.kill(3)
  const alone = Chronik.start({
    nodeId: 3,
    dataDir: '/data',
    listeners: [{ name: 'PLAINTEXT', host: 'node-3', port: 9092 }],
    env: cluster.host(3).boot(),
  })
  await assert.rejects(cluster.settle(alone), /belongs to a cluster node/)
  cluster.kill(3)
  await cluster.boot(1, 2, 3)
})
