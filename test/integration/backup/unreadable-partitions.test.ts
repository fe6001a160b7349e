// Tests that a single backup run gives up on a partition that makes no progress, after it has saved the others.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { BackedUpCluster, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { rewriteResponses, writeBatch } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ContinuousPartition } from '#side-processes/backup/continuity.ts'

/** Starts a cluster whose topics `bad` and `good` each have a record that the backup lacks. */
async function behind() {
  const cluster = await SimCluster.start({ nodes: 1 })
  const world = await BackedUpCluster.of(cluster)
  const client = world.client()
  const settle = <T>(promise: Promise<T>): Promise<T> => cluster.settle(promise, 60_000)
  await settle(world.backup().once())
  for (const topic of ['bad', 'good']) {
    await cluster.create(topic)
    await settle(writeBatch(client, { topic, partition: 0 }, [topic]))
  }
  const once = () => settle(world.backup({ cluster: client, fetchTimeoutMs: 10_000 }).once())
  const stored = async (): Promise<string[]> => {
    const partitions = await settle(valuesInBackup(world.store, (await settle(world.open()))!))
    return [...partitions.values()].flatMap((values) => Array.from(values.values())).toSorted()
  }
  return { world, client, once, stored }
}

test('a single run names a partition that stays leaderless, and waits for one that gets a leader', async () => {
  const { world, client, once, stored } = await behind()
  let electedMs = Infinity
  const leaderOf = client.leaderOf.bind(client)
  client.leaderOf = (topic, partition) =>
    topic === 'bad' && world.nowMs < electedMs ? undefined : leaderOf(topic, partition)
  await assert.rejects(once(), /incomplete:\npartition bad-0 .*no leader$/)
  assert.deepEqual(await stored(), ['good'])
  electedMs = world.nowMs + 8_000
  await once()
  assert.deepEqual(await stored(), ['bad', 'good'])
})

test('a single run names a partition whose batch stays corrupt', async () => {
  const { client, once, stored } = await behind()
  rewriteResponses(client, fetch, (response) => {
    const bad = response.responses.find(({ topicId }) => topicId === client.topic('bad')?.topicId)
    const records = bad?.partitions[0]?.records
    if (records instanceof Uint8Array && records.length > 0) records[records.length - 1] = 0xff
    return response
  })
  await assert.rejects(once(), /incomplete:\npartition bad-0 .*offset 0 has a wrong CRC$/)
  assert.deepEqual(await stored(), ['good'])
})

test('a single run names a topic whose recopy may lack tombstones', async (t) => {
  const { once } = await behind()
  const take: ContinuousPartition['take'] = Reflect.get(ContinuousPartition.prototype, 'take')
  t.mock.method(
    ContinuousPartition.prototype,
    'take',
    function (this: ContinuousPartition, ...args: Parameters<typeof take>) {
      const piece = take.apply(this, args)
      return piece && { ...piece, isUnproven: this.topic === 'bad' }
    },
  )
  await assert.rejects(once(), /incomplete:\ndeleted keys of bad may return in a restore[^\n]*$/)
})
