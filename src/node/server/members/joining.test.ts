// Tests full nodes that join a running cluster, restart, change address or are rejected, in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import type { ClusterOptions } from './cluster-options.ts'
import { SIM_SECRET, SimCluster } from '../testing/sim-cluster.ts'

const upAt = (cluster: SimCluster, host: number): string =>
  cluster
    .node(host)
    .admin.view()
    .nodes.filter(({ up }) => up)
    .map(({ nodeId }) => nodeId)
    .join()

const allSee = (cluster: SimCluster, ids: string): Promise<number> =>
  cluster.until(`all see ${ids}`, () => cluster.up.every((host) => upAt(cluster, host) === ids))

function joining(cluster: SimCluster, host: number, changes: Partial<ClusterOptions> = {}): ClusterOptions {
  return { raft: cluster.raftAddress(host), join: [cluster.raftAddress(1)], secret: SIM_SECRET, ...changes }
}

test('a node joins through any member, holds replicas, and restarts when that member is gone', async () => {
  const cluster = await SimCluster.start()
  cluster.kill(3)
  cluster.joinsThrough(4, [3, 2])
  await cluster.boot(4)
  assert.equal(cluster.node(4).nodeId, 4)
  await cluster.boot(3)
  await allSee(cluster, '1,2,3,4')
  await cluster.create('t', { assignments: [[4, 1, 3]] })
  cluster.kill(2)
  cluster.kill(4)
  cluster.host(4).powerCut('lose')
  cluster.joinsThrough(4, [2])
  await cluster.boot(4)
  assert.equal(cluster.node(4).nodeId, 4)
  await allSee(cluster, '1,3,4')

  // The other nodes restart with their original options, and learn the moved node's new address from that node.
  await cluster.stop(4)
  cluster.options.set(4, { cluster: joining(cluster, 4, { raft: { host: 'node-4', port: 7000 } }) })
  await cluster.boot(4, 2)
  await allSee(cluster, '1,2,3,4')
})

test('a directory gets one id, wherever its join is interrupted', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  cluster.joinsThrough(2, [1])
  for (let ms = 2; cluster.up.length === 1; ms += 4) {
    void cluster.begin(2)
    await cluster.pass(ms)
    if (cluster.up.length > 1) break
    cluster.kill(2)
    cluster.host(2).powerCut('lose')
  }
  assert.equal(cluster.node(2).nodeId, 2)
  await cluster.join(3)
  await allSee(cluster, '1,2,3')
})

test('a join that cannot work is refused with the reason, and uses no id', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const refusal = async (options: NonNullable<ReturnType<typeof cluster.options.get>>) => {
    cluster.options.set(2, { nodeId: undefined, cluster: joining(cluster, 2), ...options })
    const text = await cluster.refusal(2)
    cluster.kill(2)
    return text
  }
  const via = (changes: Partial<ClusterOptions>) => refusal({ cluster: joining(cluster, 2, changes) })
  assert.match(await via({ secret: 'the secret of another cluster' }), /cluster secrets differ/)
  assert.match(await via({ join: [{ host: 'node-1', port: 9092 }] }), /not the Raft port/)
  assert.match(await via({ join: [cluster.raftAddress(2)] }), /another node than this one/)
  assert.match(await refusal({ nodeId: 1 }), /The id 1 belongs to node 1.*--lost-directory/)
  assert.match(
    await refusal({ listeners: [{ name: 'LAN', host: 'node-2', port: 9092 }] }),
    /has the listener PLAINTEXT, and this node has only LAN/,
  )
  assert.match(await refusal({ levels: { min: 1, max: OLDEST_RUNNING_LEVEL - 1 } }), /supports levels 1 to/)
  const peers = [1, 2].map((nodeId) => ({ nodeId, ...cluster.raftAddress(nodeId) }))
  const listed = { raft: cluster.raftAddress(2), peers, secret: SIM_SECRET }
  assert.match(await refusal({ nodeId: 2, cluster: listed }), /add a node with --join/)
  cluster.options.delete(2)
  await cluster.join(2)
  assert.equal(cluster.node(2).nodeId, 2)

  cluster.options.set(3, { cluster: undefined })
  await cluster.boot(3)
  await cluster.stop(3)
  cluster.options.set(3, { nodeId: undefined, cluster: joining(cluster, 3) })
  assert.match(await cluster.refusal(3), /clusters can't be merged/)
})

test('a standalone node can be joined once it has a Raft listener', async () => {
  const cluster = SimCluster.off({ nodes: 1 })
  cluster.options.set(1, { cluster: undefined })
  await cluster.boot(1)
  await cluster.create('t')
  const { clusterId } = cluster.node(1)
  await cluster.stop(1)
  const listening = { raft: cluster.raftAddress(1), secret: SIM_SECRET }
  cluster.options.set(1, { cluster: listening })
  await cluster.boot(1)
  await cluster.join(2, 3)
  assert.equal(cluster.node(3).clusterId, clusterId)
  assert.equal(cluster.leaderOf('t'), 1)
  await cluster.stop(1)
  cluster.options.set(1, { cluster: undefined })
  assert.match(await cluster.refusal(1), /cluster with the nodes 1, 2, 3/)
})
