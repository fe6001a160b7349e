// Tests `what-if` on simulated clusters in the states that the drill of assurances passes through too quickly, or is
// too small for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LISTED_LOGS_MAX } from '#node/admin/survival/replica-report.ts'
import { computeWhatIf } from '#node/admin/survival/what-if.ts'
import { replaceDisks } from '#node/server/testing/lost-disks.ts'
import { corruptBatch, scrubAll } from '#node/server/testing/scrubbed.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

function whatIfOf(cluster: SimCluster) {
  const { timers } = cluster.simulation.host('operator').boot()
  return (asked: number, ...lost: number[]) =>
    cluster.settle(computeWhatIf({ admin: cluster.node(asked).admin, timers }, new Set(lost), () => true))
}

for (const partitions of [LISTED_LOGS_MAX, LISTED_LOGS_MAX + 1]) {
  test(`the only copy of ${partitions} partitions without a leader is at risk, whichever node is asked`, async () => {
    const cluster = await SimCluster.start({ nodes: 5 })
    const whatIf = whatIfOf(cluster)
    await cluster.create('t', { assignments: Array.from({ length: partitions }, () => [1, 2, 3]) })
    await cluster.writeEach('t', ['only'])
    await replaceDisks(cluster, 2, 3)
    await cluster.boot(2, 3)
    await cluster.pass(5_000)
    const isListed = partitions <= LISTED_LOGS_MAX
    for (const asked of [1, 2, 4]) {
      const { partitions: counts, uncounted } = await whatIf(asked, 1)
      assert.deepEqual([counts.mayLoseRecords, counts.unknownRecords], [partitions, isListed ? 0 : partitions])
      assert.deepEqual(new Set(uncounted.map(({ fault }) => fault)), new Set([isListed ? 'suspect' : 'unknown']))
    }
  })
}

test('replicas that are all damaged keep serving, but none vouches for the records', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('t', { assignments: [[1, 2, 3]] })
  await cluster.writeEach('t', ['a', 'b'])
  for (const id of cluster.ids) await cluster.stop(id)
  await cluster.boot(...cluster.ids)
  for (const id of cluster.ids) corruptBatch(cluster.host(id), 't', 0)
  await scrubAll(cluster)
  const { staysOnline, partitions, uncounted } = await whatIfOf(cluster)(2, 1)
  assert.deepEqual([staysOnline, partitions.mayLoseRecords], [true, 1])
  assert.deepEqual(
    uncounted,
    [2, 3].map((nodeId) => ({ nodeId, fault: 'corrupt', replicas: 1 })),
  )
})

test('the leader moves of a drain raise no alarm, although each takes some round trips', async () => {
  const cluster = await SimCluster.start()
  const whatIf = whatIfOf(cluster)
  await cluster.create('t', { partitions: 900 })
  const distant = { delayMs: 15, bytesPerMs: Infinity }
  cluster.simulation.network.shapeLinks('node-1', ['node-2', 'node-3'], distant)
  cluster.simulation.network.shapeLinks('node-2', ['node-3'], distant)
  await cluster.pass(3_000)
  await cluster.settle(cluster.node(1).admin.drain(1))
  for (let look = 0; look < 3; look++) assert.ok((await whatIf(2, 1)).staysOnline)
})
