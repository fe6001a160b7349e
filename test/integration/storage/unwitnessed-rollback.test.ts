// Rollbacks that no history shows, so that only a replica's commit position protects its records (laws R16.6 and
// R16.9).

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { PROGRESS_SYNC_MS } from '#log/peers/history/history-store.ts'
import { RollbackGuard } from '#log/peers/history/rollback-guard.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { acceptAllDataLoss, acceptLossAtStartup, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { segmentTextOf, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'

async function write(cluster: SimCluster, value: string): Promise<void> {
  await cluster.until('orders has a leader', () => cluster.up.includes(cluster.leaderOf('orders') ?? 0))
  await cluster.pass(200)
  await cluster.writeEach('orders', [value])
}

const read = (cluster: SimCluster) => cluster.settle(consumeAllValues(cluster.client(), 'orders'), 30_000)

/** Why the observer does not replicate with the other node. */
const troubleOf = (cluster: SimCluster, observer: number, id: number): string =>
  cluster
    .node(observer)
    .admin.view()
    .nodes.find(({ nodeId }) => nodeId === id)?.trouble ?? ''

async function withOrders(cluster = SimCluster.off()): Promise<SimCluster> {
  await cluster.boot(...cluster.ids)
  await cluster.create('orders', { assignments: [cluster.ids] })
  await write(cluster, 'first')
  await cluster.pass(300)
  return cluster
}

/**
 * Nodes 1 and 2 commit a record while node 3 is down. Returns the function that makes node 2 forget it, unknown to any
 * history.
 */
async function commitWithoutWitness(t: TestContext, cluster: SimCluster): Promise<() => void> {
  t.mock.method(RollbackGuard.prototype, 'onProgress', () => {})
  cluster.kill(3)
  const revert = snapshotDisk(cluster, 2)
  await write(cluster, 'forgotten')
  return revert
}

const ENDINGS: Record<string, (cluster: SimCluster, revert: () => void) => Promise<void>> = {
  'a stop': (cluster) => cluster.stop(1),
  'a kill soon after the acknowledgement': async (cluster) => {
    await cluster.pass(10)
    cluster.kill(1)
  },
  'a power cut soon after its peer went down': async (cluster, revert) => {
    revert()
    await cluster.pass(100)
    cluster.host(1).powerCut('lose')
  },
  'a power cut of an idle cluster': async (cluster) => {
    await cluster.pass(PROGRESS_SYNC_MS + 200)
    cluster.host(1).powerCut('lose')
  },
}

for (const [ending, endNode1] of Object.entries(ENDINGS)) {
  test(`a replica keeps its committed records after ${ending}, and its node says so`, async (t) => {
    const cluster = await withOrders()
    const revert = await commitWithoutWitness(t, cluster)
    let isReverted = false
    await endNode1(cluster, () => {
      revert()
      isReverted = true
    })
    cluster.kill(1)
    if (!isReverted) revert()
    await cluster.boot(2, 3)
    await write(cluster, 'later')
    void cluster.begin(1)
    await cluster.pass(3_000)
    assert.match(troubleOf(cluster, 3, 1), /node 1 has diverged: node \d told it to drop committed records/)
    assert.match(segmentTextOf(cluster, 1), /forgotten/)
  })
}

test('a record that no majority stored is dropped after a restart, which is counted and raises no alarm', async () => {
  const cluster = await withOrders()
  const { network } = cluster.simulation
  const client = await cluster.connect(1)
  network.partition([['node-1'], ['node-2', 'node-3']])
  await assert.rejects(cluster.write(client, 'orders', ['unacknowledged']))
  cluster.kill(1)
  network.heal()
  await write(cluster, 'later')
  await cluster.boot(1)
  await cluster.pass(2_000)
  const metrics = ['restart_truncated_records_total', 'diverged_peers', 'rolled_back']
  assert.deepEqual(
    metrics.map((name) => cluster.node(1).metrics.sum(`chronik_${name}`)),
    [1, 0, 0],
  )
  assert.deepEqual(await read(cluster), ['first', 'later'])
})

test('a diverged node waits for a peer that was not connected, and then continues with its own records', async (t) => {
  const cluster = await withOrders()
  const { network } = cluster.simulation
  const revert = await commitWithoutWitness(t, cluster)
  revert()
  cluster.host(1).pause()
  network.partition([['node-1'], ['node-3']])
  await cluster.boot(2, 3)
  await cluster.pass(2_000)
  cluster.host(1).resume()
  await cluster.pass(5_000)
  assert.match(troubleOf(cluster, 2, 1), /Either replace the disk of node 1, or stop all other nodes/)
  assert.match(troubleOf(cluster, 1, 2), /not yet running on an unused disk: node 2, node 3\)/)
  network.heal()
  await cluster.pass(3_000)

  await replaceDisks(cluster, 2)
  const started = [cluster.begin(2)]
  await cluster.pass(3_000)
  cluster.kill(1)
  const served = t.mock.method(AdminHttp.prototype, 'serveLossApi')
  started.push(cluster.begin(1))
  await cluster.pass(5_000)
  assert.match(troubleOf(cluster, 3, 1), /node 1 has diverged/)
  assert.match(segmentTextOf(cluster, 1), /forgotten/)

  await replaceDisks(cluster, 3)
  started.push(cluster.begin(3))
  await cluster.pass(3_000)
  const [lossesOfNode1] = served.mock.calls[0]!.arguments
  await acceptLossAtStartup(cluster, lossesOfNode1)
  await cluster.settle(Promise.all(started), 30_000)
  await acceptAllDataLoss(cluster, 1)
  assert.deepEqual(await read(cluster), ['first', 'forgotten'])
})
