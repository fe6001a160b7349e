// Tests that a partition or coordinator that can't be read holds back nothing else, and that the backup knows its age.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { listStaleItems } from '#side-processes/backup/stale-items.ts'
import { collectAsync } from '#side-processes/backup/testing/written-backup.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import { BackedUpCluster, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { commitGroupOffset, rewriteResponses, writeBatch } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'

const ORDERS = { topic: 'orders', partition: 0 }

async function started(nodes = 1, config = {}) {
  const cluster = await SimCluster.start({ nodes, config: { ...SMALL_INTERNAL_TOPICS, ...config } })
  const world = await BackedUpCluster.of(cluster)
  const client = world.client()
  const settle = <T>(promise: Promise<T>): Promise<T> => cluster.settle(promise, 120_000)
  for (const topic of ['orders', 'scratch']) await cluster.create(topic)
  await settle(writeBatch(client, { topic: 'scratch', partition: 0 }, ['scratch']))
  let offset = 0
  const advance = async (groups = ['billing']): Promise<void> => {
    await settle(writeBatch(client, ORDERS, [`order ${++offset}`]))
    for (const group of groups) await settle(commitGroupOffset(client, group, ORDERS, offset))
  }
  const withoutScratch = world.client()
  const leaderOf = withoutScratch.leaderOf.bind(withoutScratch)
  withoutScratch.leaderOf = (topic, partition) => (topic === 'scratch' ? undefined : leaderOf(topic, partition))
  const once = (isNewBase = false) =>
    settle(world.backup({ cluster: withoutScratch, fetchTimeoutMs: 25_000, isNewBase, keep: 1 }).once())
  const open = async () => (await settle(world.open()))!
  const offsetsIn = async (backup: PointInTimeBackupView) =>
    (await settle(collectAsync(backup.committedOffsets()))).map(({ topics }) => topics[0]?.partitions[0]?.offset)
  return { cluster, world, settle, advance, once, open, offsetsIn }
}

test('only the latest offsets pass a stale partition, which keeps its age across runs and new copies until it is read again', async () => {
  const { world, settle, advance, once, open, offsetsIn } = await started()
  await advance()
  await settle(world.backup().once())
  const { copy, upToMs } = await open()
  for (const [offset, isNewBase] of [
    [2, false],
    [3, true],
  ] as const) {
    await advance()
    const startedMs = world.nowMs
    await assert.rejects(once(isNewBase), /scratch-0/)
    const backup = await open()
    assert.deepEqual([backup.copy, backup.holdsOffsetsBack], [copy, true])
    assert.ok(backup.recordsUpToMs >= startedMs)
    assert.deepEqual([await offsetsIn(backup.withLatestOffsets()), await offsetsIn(backup)], [[offset], [1]])
    const [stale, ...others] = await settle(listStaleItems(backup))
    assert.deepEqual([stale?.kind === 'topic' && stale.name, others.map(({ kind }) => kind)], ['scratch', ['offsets']])
    assert.ok(Math.abs(stale!.upToMs! - upToMs) < 10)
  }
  await settle(world.backup().once())
  const healed = await open()
  assert.deepEqual(
    [await settle(listStaleItems(healed)), healed.holdsOffsetsBack, await offsetsIn(healed)],
    [[], false, [3]],
  )
})

test('a first copy that lacks a partition restores everything else', async () => {
  const { world, settle, advance, once, open } = await started()
  await advance()
  await assert.rejects(once(), /scratch-0/)
  const values = await settle(valuesInBackup(world.store, await open()))
  assert.deepEqual(
    [...values.values()].flatMap((one) => [...one.values()]),
    ['order 1'],
  )
  const target = await SimCluster.start({ nodes: 1, config: SMALL_INTERNAL_TOPICS })
  const store = await copyBackupStore(world)
  const planned = async (topics?: string[]) =>
    target.settle((await newRestoreRun(target, store, { topics, allowsStale: false })).plan())
  await assert.rejects(planned(), /stale or incomplete for topic scratch.*--allow-stale/)
  await assert.rejects(planned(['scratch']), /stale or incomplete for topic scratch/)
  const restore = await newRestoreRun(target, store)
  const plan = await target.settle(restore.plan())
  assert.deepEqual(plan.stale, [{ kind: 'topic', name: 'scratch', partitions: [0], upToMs: null, behindMs: null }])
  assert.deepEqual(plan.groupsAhead, ['billing'])
  const { topics, groups } = await target.settle(restore.run(plan))
  assert.deepEqual([topics, groups], [2, 1])
})

test('the groups of an unavailable coordinator keep their offsets and are named, and the others advance', async () => {
  const { world, settle, advance, open, offsetsIn } = await started(3, { 'offsets.topic.num.partitions': '3' })
  const groups = ['a', 'b', 'c']
  await advance(groups)
  await settle(world.backup().once())
  await advance(groups)
  const [client, failingSinceMs] = [world.client(), world.nowMs]
  let hidden: string[] = []
  rewriteResponses(client, listGroups, (response) => {
    if (!response.groups.some(({ groupId }) => groupId === 'a')) return response
    hidden = response.groups.map(({ groupId }) => groupId).toSorted()
    return { ...response, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }
  })
  await assert.rejects(
    settle(world.backup({ cluster: client, fetchTimeoutMs: 40_000 }).once()),
    /offsets can't be read/,
  )
  const backup = await open()
  assert.ok(hidden.length < groups.length)
  assert.deepEqual(
    await offsetsIn(backup),
    groups.map((_, i) => (i < groups.length - hidden.length ? 2 : 1)),
  )
  const stale = await settle(listStaleItems(backup))
  assert.deepEqual(
    stale.map((one) => ('name' in one ? one.name : one.kind)),
    ['coordinator', ...hidden],
  )
  assert.ok(stale.every(({ upToMs }) => upToMs !== null && upToMs < failingSinceMs))
})
