// Nodes that start from an older copy of their data directory (law R16).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { clusterText } from '#commands/cli/notes/cluster-text.ts'
import { HISTORY_FILE } from '#log/peers/history/history-file.ts'
import { PROGRESS_FILE } from '#log/peers/history/progress-file.ts'
import { RollbackGuard } from '#log/peers/history/rollback-guard.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { ROLLBACK_REPORTED_MS } from '#node/server/rollbacks/rollback-report.ts'
import { acceptAllDataLoss, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { declareRollback, segmentTextOf, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'

async function withOrders(cluster = SimCluster.off()) {
  await cluster.boot(...cluster.ids)
  await cluster.create('orders', { assignments: [cluster.ids] })
  await write(cluster, 'orders', 'first')
  return cluster
}

async function write(cluster: SimCluster, topic: string, value: string) {
  await cluster.until(`${topic} has a leader`, () => cluster.up.includes(cluster.leaderOf(topic) ?? 0))
  await cluster.pass(200)
  await cluster.writeEach(topic, [value])
  await cluster.pass(300)
}

async function read(cluster: SimCluster, topic: string) {
  const values = await cluster.settle(consumeAllValues(cluster.client(), topic), 30_000)
  cluster.simulation.host('program').kill()
  return values
}

const nodeSeenBy = (cluster: SimCluster, seer: number, id: number) =>
  cluster
    .node(seer)
    .admin.view()
    .nodes.find(({ nodeId }) => nodeId === id)!
const metric = (cluster: SimCluster, id: number, name: string) => cluster.node(id).metrics.sum(`chronik_${name}`)

async function recovered(cluster: SimCluster) {
  await cluster.pass(4_000)
  assert.deepEqual(
    cluster.ids.filter((id) => metric(cluster, id, 'suspect_replicas') + metric(cluster, id, 'diverged_peers') > 0),
    [],
  )
}

/** Nodes 1 and 2 commit a record while node 3 is away, and node 2 forgets it. Node 3 has never seen node 2 beyond the snapshot. */
async function forgetBehindNode3(cluster: SimCluster) {
  cluster.kill(3)
  const revert = snapshotDisk(cluster, 2)
  await write(cluster, 'orders', 'forgotten')
  cluster.kill(2)
  const undo = snapshotDisk(cluster, 2)
  revert()
  return undo
}

test('a lagging peer remembers across a power cut, and does not elect a leader with the reverted node', async () => {
  const cluster = await withOrders()
  const revert = snapshotDisk(cluster, 2)
  await write(cluster, 'orders', 'second')
  await cluster.pass(5_100)
  cluster.kill(3)
  cluster.host(3).powerCut('lose')
  await write(cluster, 'orders', 'third')
  cluster.kill(1)
  revert()
  const started = cluster.begin(2, 3)
  await cluster.pass(8_000)
  assert.deepEqual(cluster.up, [])
  await cluster.settle(Promise.all([started, cluster.begin(1)]))
  await recovered(cluster)
  assert.deepEqual(await read(cluster, 'orders'), ['first', 'second', 'third'])
  assert.equal(nodeSeenBy(cluster, 1, 2).rollback?.detectedBy, 3)
})

test('partitions with one or two replicas resume, and the single ones are reported for a day', async () => {
  const cluster = await withOrders()
  await cluster.create('single', { assignments: [[2]] })
  await cluster.create('pair', { assignments: [[2, 3]] })
  await write(cluster, 'single', 'kept')
  const revert = snapshotDisk(cluster, 2)
  await cluster.create('younger', { assignments: Array.from({ length: 20 }, () => [2]) })
  for (const topic of ['single', 'pair']) await write(cluster, topic, 'later')
  revert()
  await cluster.boot(2)
  await recovered(cluster)
  assert.deepEqual([await read(cluster, 'single'), await read(cluster, 'pair')], [['kept'], ['later']])
  cluster.kill(2)
  await cluster.boot(2)
  await cluster.pass(2_000)
  const partitions = { total: 0, offline: 0, underReplicated: 0, underMinInSync: 0 }
  const view = cluster.node(1).admin.view()
  const nodes = view.nodes.map((node) => ({ ...node, leaders: 0, replicas: 0, outOfSync: 0 }))
  assert.match(
    clusterText({ ...view, nodes, partitions } as never),
    /node 2 was rolled back .* lost: single-0 from offset 1, younger-0 from offset 0, .*, and 1 more/,
  )
  assert.deepEqual([metric(cluster, 2, 'rolled_back'), metric(cluster, 2, 'rollback_shortened_partitions')], [1, 21])
  cluster.host(2).skewMs = ROLLBACK_REPORTED_MS
  assert.equal(metric(cluster, 2, 'rolled_back'), 0)
})

test('a single replica whose move has not begun is reported too, because a cancellation lets it resume', async () => {
  const cluster = SimCluster.off()
  const moves = new SimReassignments(cluster)
  await withOrders(cluster)
  await cluster.create('single', { assignments: [[2]] })
  await write(cluster, 'single', 'kept')
  await cluster.join(4)
  cluster.kill(4)
  await cluster.pass(5_000)
  await moves.begin('single', [4])
  const revert = snapshotDisk(cluster, 2)
  await write(cluster, 'single', 'later')
  revert()
  await cluster.boot(2)
  await cluster.pass(4_000)
  await moves.begin('single', null)
  await recovered(cluster)
  assert.deepEqual(await read(cluster, 'single'), ['kept'])
  assert.equal(metric(cluster, 2, 'rollback_shortened_partitions'), 1)
})

test('the same snapshot is detected twice, and so is the proper disk when it returns', async () => {
  const cluster = await withOrders()
  const reverts = [snapshotDisk(cluster, 2), snapshotDisk(cluster, 2)]
  await write(cluster, 'orders', 'second')
  const times = new Set()
  for (const revert of [...reverts, snapshotDisk(cluster, 2)]) {
    revert()
    await cluster.boot(2)
    await recovered(cluster)
    times.add(nodeSeenBy(cluster, 2, 2).rollback!.detectedAtMs)
  }
  assert.equal(times.size, 3)
})

test('a snapshot without history files, from before a peer got a new disk, is detected', async () => {
  const cluster = SimCluster.off()
  await withOrders(cluster)
  const revert = snapshotDisk(cluster, 2)
  await replaceDisks(cluster, 3)
  await cluster.boot(3)
  await recovered(cluster)
  revert()
  // Directories below feature level 23 have neither file.
  const { files } = cluster.host(2)
  for (const name of [HISTORY_FILE, PROGRESS_FILE]) files.unlink(`/data/${name}`)
  files.syncDirectory(files.directory('/data', 'sync'), files.mark())
  await cluster.boot(2)
  await recovered(cluster)
  assert.equal(metric(cluster, 2, 'rolled_back'), 1)
})

test('a starting node waits for a witness that starts a moment later', async () => {
  const cluster = await withOrders()
  await forgetBehindNode3(cluster)
  cluster.kill(1)
  const started = cluster.begin(2, 3)
  await cluster.pass(2_000)
  await cluster.settle(Promise.all([started, cluster.begin(1)]))
  assert.deepEqual(await read(cluster, 'orders'), ['first', 'forgotten'])
})

for (const kept of ['later', 'forgotten']) {
  test(`a witness that returns too late keeps its records, until an operator chooses the ${kept} ones`, async () => {
    const cluster = await withOrders()
    const undo = await forgetBehindNode3(cluster)
    await cluster.stop(1)
    await cluster.boot(2, 3)
    await write(cluster, 'orders', 'later')
    // Node 3 tells it of node 2's history.
    cluster.simulation.network.block('node-1', 'node-2')
    void cluster.begin(1)
    await cluster.pass(5_000)
    assert.match(nodeSeenBy(cluster, 3, 1).trouble!, /nodes 1 and 3 have diverged, because node 2 was rolled back/)
    cluster.simulation.network.heal()
    await cluster.pass(5_000)
    assert.deepEqual(
      [cluster.up, metric(cluster, 2, 'diverged_peers'), metric(cluster, 2, 'rolled_back')],
      [[2, 3], 1, 1],
    )
    assert.match(segmentTextOf(cluster, 1), /forgotten/)
    if (kept === 'forgotten') {
      cluster.kill(3)
      undo()
      await cluster.boot(2)
    }
    const loser = kept === 'later' ? 1 : 3
    await replaceDisks(cluster, loser)
    await cluster.boot(loser)
    await recovered(cluster)
    assert.deepEqual(await read(cluster, 'orders'), ['first', kept])
  })
}

test('if no history shows the rollback, a replica keeps what it knows as committed, also after a restart', async (t) => {
  const cluster = await withOrders()
  t.mock.method(RollbackGuard.prototype, 'onProgress', () => {})
  await forgetBehindNode3(cluster)
  cluster.host(1).pause()
  await cluster.boot(2, 3)
  await cluster.pass(2_000)
  cluster.host(1).resume()
  await cluster.pass(5_000)
  assert.match(JSON.stringify(cluster.node(1).readiness()), /has diverged/)
  assert.match((await cluster.settle(cluster.node(1).losses.losses()))!.partitions[0]!.why!, /has diverged/)
  await cluster.stop(1)
  void cluster.begin(1)
  await cluster.pass(5_000)
  assert.match(nodeSeenBy(cluster, 3, 1).trouble!, /node 1 has diverged: node \d told it to drop committed records/)
  assert.equal(metric(cluster, 3, 'diverged_peers'), 1)
  assert.match(segmentTextOf(cluster, 1), /forgotten/)
})

test('all nodes are restored from snapshots taken seconds apart, and continue from the newest', async (t) => {
  const cluster = await withOrders()
  const reverts = []
  for (const id of cluster.ids) {
    await write(cluster, 'orders', `before ${id}`)
    await cluster.create(`topic-${id}`, { replicas: 3 })
    await write(cluster, `topic-${id}`, 'only')
    reverts.push(snapshotDisk(cluster, id))
    cluster.kill(id)
    await cluster.boot(id)
  }
  await write(cluster, 'orders', 'after all')
  for (const revert of reverts) revert()
  for (const id of cluster.ids) declareRollback(cluster, id)
  const served = t.mock.method(AdminHttp.prototype, 'serveLossApi')
  const started = cluster.begin(1, 2)
  await cluster.pass(5_000)
  const last = cluster.begin(3)
  await cluster.pass(2_000)
  assert.deepEqual(cluster.up, [])
  const [losses] = served.mock.calls[0]!.arguments
  await cluster.settle(losses.acceptLoss((await cluster.settle(losses.losses()))!))
  await cluster.settle(Promise.all([started, last]), 30_000)
  await acceptAllDataLoss(cluster, 1)
  await recovered(cluster)
  assert.deepEqual(await read(cluster, 'orders'), ['first', 'before 1', 'before 2', 'before 3'])
  assert.deepEqual(await read(cluster, 'topic-3'), ['only'])
})

test('a single node that is told of its rollback reports it, and reuses no epoch', async () => {
  const cluster = SimCluster.off({ nodes: 1 })
  cluster.options.set(1, { cluster: undefined })
  await withOrders(cluster)
  snapshotDisk(cluster, 1)()
  declareRollback(cluster, 1)
  await cluster.boot(1)
  assert.deepEqual(nodeSeenBy(cluster, 1, 1).rollback?.shortened?.partitions, [
    { topic: 'orders', partition: 0, endOffset: 1 },
  ])
  assert.equal(Math.floor(cluster.partition(1, 'orders').leaderEpoch / 1_000_000), 1)
  assert.equal(cluster.host(1).files.find('/data/rolled-back'), undefined)
})

test('a node that cannot record its run votes only once it has heard all peers', async () => {
  const cluster = await withOrders()
  for (const id of cluster.ids) {
    cluster.kill(id)
    cluster.host(id).faults.add({ operation: 'write', path: /history\.json/, code: 'ENOSPC', times: Infinity })
  }
  const started = cluster.begin(2, 3)
  await cluster.pass(6_000)
  assert.deepEqual(cluster.up, [])
  await cluster.settle(Promise.all([started, cluster.begin(1)]))
})

test('a witness that only a third node reaches is heard in time', async () => {
  const cluster = await withOrders()
  const { network } = cluster.simulation
  network.partition([['node-2'], ['node-3']])
  await cluster.pass(7_000)
  const revert = snapshotDisk(cluster, 2)
  await cluster.create('pair', { assignments: [[1, 2]] })
  await write(cluster, 'pair', 'forgotten')
  revert()
  network.heal()
  network.partition([['node-2'], ['node-1']])
  const started = cluster.begin(2)
  await cluster.pass(6_000)
  network.heal()
  await cluster.settle(started, 30_000)
  await recovered(cluster)
  assert.equal(nodeSeenBy(cluster, 2, 2).rollback?.detectedBy, 3)
})

test('a declared snapshot from before the cluster grew is refused', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const revert = snapshotDisk(cluster, 1)
  await cluster.join(2, 3)
  revert()
  declareRollback(cluster, 1)
  assert.match(await cluster.refusal(1), /other nodes have joined since/)
})
