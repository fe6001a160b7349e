// Backup and restore of transactions and of Kafka 4's groups, on whole clusters in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { collectAsync } from '#side-processes/backup/testing/written-backup.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  initTransactionalProducer,
  SMALL_INTERNAL_TOPICS,
  runScriptedTransaction,
  consumeAllValues,
  consumeFromShareGroup,
} from '#node/server/testing/transaction-script.ts'

const ALONE = { nodes: 1, config: SMALL_INTERNAL_TOPICS }
const OUT = { topic: 'out', partition: 0 }

async function restore(cluster: SimCluster, ...args: RestoreArguments) {
  const run = await newRestoreRun(cluster, ...args)
  return cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
}

type RestoreArguments = Parameters<typeof newRestoreRun> extends [unknown, ...infer Rest] ? Rest : never

test('a restore keeps decided transactions, and aborts and lists open ones', async () => {
  const old = await SimCluster.start(ALONE)
  for (const topic of ['out', 'plain']) await old.create(topic)
  const world = await BackedUpCluster.of(old)
  const client = world.client()
  const slow = await old.settle(initTransactionalProducer(client, 'slow'))
  const quick = await old.settle(initTransactionalProducer(client, 'quick', { protocol: 1 }))
  await old.settle(runScriptedTransaction(quick, { topic: 'out', values: ['a'], end: 'commit' }))
  await old.settle(runScriptedTransaction(quick, { topic: 'out', values: ['aborted'], end: 'abort' }))
  await old.pass(100)
  await old.settle(runScriptedTransaction(slow, { topic: 'out', values: ['late'], end: 'open' }))
  await old.settle(slow.sendOffsets('g', [{ ...OUT, offset: 1 }]))
  await old.settle(runScriptedTransaction(quick, { topic: 'out', values: ['b'], end: 'commit' }))
  await old.settle(world.backup().once(), 60_000)
  const early = (await old.settle(world.open()))!
  assert.equal((await old.settle(verifyBackup(world.store, early, {}))).openTransactions, 1)
  await old.settle(slow.commit())
  await old.settle(world.backup().once(), 60_000)
  const store = await copyBackupStore(world)

  const cluster = await SimCluster.start({ ...ALONE, seed: 2 })
  const reader = cluster.client()
  const offsetsOf = async () => {
    const found = await cluster.settle(fetchCommitted(new Coordinator(reader, 'g'), 'g', null, 5000))
    return found.map(({ topic, offset }) => `${topic} ${offset}`)
  }
  const { topics, aborted } = await restore(cluster, store, { atMs: early.atMs })
  const { producerId } = slow.identity!
  assert.deepEqual([topics, aborted], [2, [{ ...OUT, producerId, firstOffset: 4 }]])
  await cluster.pass(2000)
  assert.deepEqual(await cluster.settle(consumeAllValues(reader, 'out')), ['a', 'b'])
  assert.deepEqual(await offsetsOf(), [])
  const again = await cluster.settle(initTransactionalProducer(reader, 'slow'))
  await cluster.settle(runScriptedTransaction(again, { topic: 'out', values: ['c'], end: 'commit' }))
  await cluster.pass(100)
  assert.deepEqual(await cluster.settle(consumeAllValues(reader, 'out')), ['a', 'b', 'c'])

  const renames = new Map([['out', 'whole']])
  assert.deepEqual((await restore(cluster, store, { topics: ['out'], renames })).aborted, [])
  assert.deepEqual(await cluster.settle(consumeAllValues(reader, 'whole')), ['a', 'late', 'b'])
  assert.deepEqual(await offsetsOf(), ['whole 1'])
})

test('consumer groups, share groups and group configs continue in the restored cluster', async () => {
  const old = await SimCluster.start(ALONE)
  await old.create('out')
  const world = await BackedUpCluster.of(old)
  const client = world.client()
  const producer = await old.settle(initTransactionalProducer(client, 'p'))
  const write = (...values: string[]) =>
    old.settle(runScriptedTransaction(producer, { topic: 'out', values, end: 'commit' }))
  const workers = { groupId: 'workers', topics: ['out'] }
  const readers = { groupId: 'readers', topics: ['out'], protocol: 'consumer' } as const
  const resource = { type: 'group', name: 'workers' } as const
  await old.settle(alterConfig(client, resource, { 'share.auto.offset.reset': 'earliest' }))
  await write('a', 'b')
  await old.settle(consumeFromShareGroup(client, workers, 2), 30_000)
  const member = new GroupConsumer(client, { ...readers, startAt: 'beginning' })
  for (let read = 0; read < 2;) read += (await old.settle(member.poll(100))).length
  await old.settle(member.commit())
  await old.settle(member.close())
  await write('c', 'd')
  await old.settle(world.backup().once(), 60_000)
  const store = await copyBackupStore(world)

  const cluster = await SimCluster.start({ ...ALONE, seed: 2 })
  const reader = cluster.client()
  // Start the share consumers before the restore. They must neither block the restore nor start from the wrong offset.
  const working = consumeFromShareGroup(reader, workers, 2)
  await cluster.pass(1000)
  const { groups, groupConfigs, leftOut } = await restore(cluster, store, { getMs: 3000 })
  assert.deepEqual([groups, groupConfigs, leftOut], [2, 1, []])
  assert.deepEqual(await cluster.settle(working, 30_000), ['c', 'd'])
  const configs = await cluster.settle(describeConfig(reader, resource))
  const set = configs.filter(({ isDefault }) => !isDefault).map(({ value }) => value)
  assert.deepEqual(set, ['earliest'])
  const successor = new GroupConsumer(reader, { ...readers, startAt: 'beginning' })
  let next: string | undefined
  while (next === undefined) {
    const [record] = await cluster.settle(successor.poll(100))
    if (record !== undefined) next = Buffer.from(record.value!).toString()
  }
  assert.equal(next, 'c')
})

test('offsets wait for the records that were acknowledged before them, and only the latest ones pass a stale partition', async () => {
  const old = await SimCluster.start({ config: SMALL_INTERNAL_TOPICS })
  await old.create('in', { replicas: 3 })
  await old.create('out', { assignments: [[3]] })
  const world = await BackedUpCluster.of(old)
  const coordinator = new Coordinator(world.client(), 'g')
  const commit = (offset: number) =>
    old.settle(commitOffsets(coordinator, 'g', [{ topic: 'in', partition: 0, offset }], NON_MEMBER_COMMITTER, 9000))
  const backedUp = async () => {
    const backup = (await old.settle(world.open()))!
    const read = [backup, backup.withLatestOffsets()].map((view) => collectAsync(view.committedOffsets()))
    return (await old.settle(Promise.all(read))).map(([group]) => group?.topics[0]?.partitions[0]?.offset)
  }
  await commit(1)
  const run = world.backup()
  const running = run.continuously()
  await old.pass(10_000)
  old.kill(3)
  await commit(2)
  await old.pass(12_000)
  assert.deepEqual(await backedUp(), [1, 1])
  await old.pass(15_000)
  assert.deepEqual(await backedUp(), [1, 2])
  await old.boot(3)
  await old.pass(15_000)
  assert.deepEqual(await backedUp(), [2, 2])
  run.end()
  await old.settle(running, 60_000)
})
