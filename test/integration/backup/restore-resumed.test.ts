// Tests a restore that is resumed with other options than its first run had, and a backup that resumes in another history.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackupFollower } from '#side-processes/backup/backup-follower.ts'
import { ContinuousPartition } from '#side-processes/backup/continuity.ts'
import { BackupPositions } from '#side-processes/backup/positions.ts'
import type { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { setTimestamps } from '#foundation/records/rewrite.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses, writeBatch } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun, readLog } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const A = { topic: 'a', partition: 0 }
type Options = Parameters<typeof newRestoreRun>[2]

/** Every call simulates the same cluster, with the same topic id. */
async function backedUp(values: string) {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('a')
  const world = await BackedUpCluster.of(cluster)
  for (const value of values) await cluster.settle(writeBatch(world.client(), A, [value]))
  await cluster.settle(world.backup().once(), 60_000)
  return { world, store: await copyBackupStore(world) }
}

/** Starts a cluster whose restore failed after its first write. */
async function interrupted(first: MemoryStore) {
  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const settle = <T>(promise: Promise<T>) => cluster.settle(promise, 60_000)
  const planned = async (store: MemoryStore, options: Options = {}) => {
    const run = await newRestoreRun(cluster, store, options)
    const plan = await settle(run.plan())
    return { plan, dryRun: () => settle(run.expectedFailures(plan)), run: () => settle(run.run(plan)) }
  }
  const client = cluster.client()
  rewriteResponses(client, produce, (response) => {
    Object.assign(response.responses[0]!.partitionResponses[0]!, { errorCode: ErrorCode.INVALID_REQUEST })
    return response
  })
  await assert.rejects((await planned(first, { cluster: client })).run(), /INVALID_REQUEST/)
  return { client, settle, planned }
}

test('an earlier --at does not continue a topic that was restored without its trimmed records', async () => {
  const { world, store: whole } = await backedUp('xyz')
  await world.cluster.settle(deleteRecordsBefore(world.client(), [{ ...A, offset: 2 }]))
  await world.cluster.settle(world.backup({ isNewBase: true }).once(), 60_000)
  const { client, settle, planned } = await interrupted(await copyBackupStore(world))
  const resumed = await planned(whole)
  await assert.rejects(resumed.run(), /topic a: an earlier run restored other records/)
  assert.equal((await resumed.dryRun()).length, 1)
  await settle(deleteTopic(client, 'a'))
  await (await planned(whole)).run()
  assert.equal((await settle(readLog(client, 'a'))).batches.length, 3)
})

test('a backup that has grown continues a topic, and one with another history does not', async () => {
  const { client, settle, planned } = await interrupted((await backedUp('xy')).store)
  await assert.rejects((await planned((await backedUp('xqz')).store)).run(), /restored other records/)
  await (await planned((await backedUp('xyz')).store)).run()
  assert.equal((await settle(readLog(client, 'a'))).batches.length, 3)
})

test('a topic that was opened to clients with fewer records than the backup has does not count as restored', async () => {
  const { store } = await backedUp('x')
  const { client, settle, planned } = await interrupted(store)
  await settle(alterConfig(client, { type: 'topic', name: 'a' }, { 'chronik.restoring': null }))
  assert.equal((await planned(store)).plan.complete.length, 1)
  const grown = (await backedUp('xy')).store
  await assert.rejects(planned(grown), /an earlier run restored a with fewer records/)
  await (await planned(grown, { skipsExisting: true })).run()
})

test('a resumed restore applies --topic-config, refuses a bad one, and names what it leaves out', async () => {
  const { store } = await backedUp('x')
  const { client, settle, planned } = await interrupted(store)
  await assert.rejects(planned(store, { topicConfigs: { 'retention.ms': 'never' } }), /retention.ms/)
  const topicConfigs = { 'retention.ms': '-1', 'chronik.iceberg.mode': 'raw' }
  const { leftOut } = await (await planned(store, { topicConfigs, replicationFactor: 3 })).run()
  assert.match(leftOut.join('\n'), /--replication-factor for topic a.*\n.*the Iceberg table of topic a/)
  const configs = await settle(describeConfig(client, { type: 'topic', name: 'a' }))
  assert.equal(configs.find(({ name }) => name === 'retention.ms')!.value, '-1')
})

test('a backup that finds another last batch in the same leader epoch copies the partition again', async () => {
  const { world } = await backedUp('ab')
  const { cluster } = world
  const lossesAfterRun = async (client = world.client()) => {
    await cluster.settle(writeBatch(world.client(), A, ['more']))
    await cluster.settle(world.backup({ cluster: client }).once(), 60_000)
    const [ranges] = (await cluster.settle((await cluster.settle(world.open()))!.partitions('all'))).values()
    return [ranges!.next, ranges!.beforeLosses.map(({ next }) => next)]
  }
  assert.deepEqual(await lossesAfterRun(), [3, []])
  const rolledBack = world.client()
  rewriteResponses(rolledBack, fetch, (response) => {
    for (const { records } of response.responses.flatMap(({ partitions }) => partitions)) {
      if (records !== null && records.length > 0)
        setTimestamps(records, 0, { type: 'LogAppendTime', maxTimestampMs: 1 })
    }
    return response
  })
  assert.deepEqual(await lossesAfterRun(rolledBack), [4, [3]])
})

test('a plan warns of two replicas, unless the cluster will raise them to three', async () => {
  const { store } = await backedUp('x')
  for (const raises of [false, true]) {
    const cluster = await SimCluster.start({
      seed: 2,
      config: { 'chronik.replication.factor.raise.two': String(raises) },
    })
    const run = await newRestoreRun(cluster, store, { replicationFactor: 2 })
    const { missing, warnings } = await cluster.settle(run.plan(), 60_000)
    assert.equal(missing[0]?.replicationFactor, raises ? 3 : 2)
    assert.equal(
      warnings.some(({ kind }) => kind === 'two-replicas'),
      !raises,
    )
  }
})

test('a backup compares its last batch if the connection was replaced while it waited for the store', async (t) => {
  const { cluster } = (await backedUp('a')).world
  const env = cluster.simulation.host('follower').boot()
  const client = cluster.client(env)
  const [compared, lanes] = [t.mock.method(ContinuousPartition.prototype, 'compare'), t.mock.method(client, 'openLane')]
  const uploaded = Promise.withResolvers<void>()
  let isFull = false
  const follower = new BackupFollower({
    cluster: client,
    log: env.log,
    fetchTimeoutMs: Infinity,
    cleanupOf: () => ({ isCompacted: false, isTiered: false, deleteRetentionMs: undefined }),
    expectsEveryRecord: () => false,
    room: () => (isFull ? uploaded.promise : Promise.resolve()),
    take: () => void (isFull = true),
    failed: assert.ifError,
  })
  await cluster.settle(client.refresh(['a']))
  follower.follow([{ name: 'a', id: client.topic('a')!.topicId, partitions: 1 }], new BackupPositions(), -Infinity)
  await cluster.until('the first fetch', () => isFull)
  const connection = await cluster.settle(
    client.connectionTo(client.leaderOf('a', 0)!.node, lanes.mock.calls[0]!.result),
  )
  connection.close()
  await cluster.pass(100)
  uploaded.resolve()
  await cluster.until('the comparison', () => compared.mock.callCount() === 1)
})
