// Below feature level 23, a declared rollback or a conflict wrote the history file (decision 0148). These clusters then went back to 0.5.0,
// which ignores that file, so it is stale.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ROLLBACK_MESSAGE } from '#foundation/env/sim/defects.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeAllValues } from '#node/server/testing/transaction-script.ts'
import { clusterWithFixture } from './open.ts'

async function unpacked(name: string): Promise<SimCluster> {
  const cluster = await clusterWithFixture(name, { nodes: 3 })
  cluster.simulation.defects.expect(ROLLBACK_MESSAGE)
  return cluster
}

async function read(cluster: SimCluster, topic: string) {
  const values = await cluster.settle(consumeAllValues(cluster.client(), topic), 30_000)
  cluster.simulation.host('program').kill()
  return values
}

function historyOf(cluster: SimCluster, id: number): string {
  const file = cluster.host(id).files.file('/data/history.json', 'read')
  const bytes = Buffer.alloc(file.bytes)
  file.read(bytes, 0)
  return bytes.toString()
}

for (const stage of ['recovering', 'handled']) {
  test(`a node recovers that was downgraded while its declared rollback was ${stage}`, async () => {
    const cluster = await unpacked(`level-22-rollback-${stage}`)
    await cluster.boot(...cluster.ids)
    await cluster.pass(5_000)
    await cluster.stop(2)
    await cluster.boot(2)
    await cluster.pass(2_000)
    assert.match(historyOf(cluster, 2), /"runs":.*"stage":"handled"/)
    const { metrics } = cluster.node(2)
    assert.deepEqual([metrics.sum('chronik_suspect_replicas'), metrics.sum('chronik_diverged_peers')], [0, 0])
    assert.deepEqual(await read(cluster, 'orders'), ['first', 'second', 'downgraded'])
    assert.deepEqual(await read(cluster, 'single'), ['kept', 'downgraded'])
  })
}

test('a diverged node that was downgraded refuses its peers again', async () => {
  const cluster = await unpacked('level-22-diverged')
  void cluster.begin(1)
  await cluster.boot(2, 3)
  await cluster.pass(5_000)
  await cluster.writeEach('orders', ['upgraded'])
  await cluster.pass(5_000)
  assert.deepEqual(cluster.up, [2, 3])
  assert.match(historyOf(cluster, 1), /"conflict":\{/)
  assert.deepEqual(await read(cluster, 'orders'), ['first', 'later', 'downgraded', 'upgraded'])
})
