// Tests that a restore failure affects nothing else, is reported, is predicted by a dry run where possible, and is fixed by another run.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { describeRestoreStates } from '#side-processes/restore/target-topics.ts'
import { RestoreIncomplete } from '#side-processes/restore/restore-run.ts'
import { PatternType, Permission, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { rewriteResponses } from '#node/server/testing/linked.ts'
import { copyBackupStore, readLog, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { piecesOf } from '#side-processes/backup/testing/pieces.ts'

const TOPICS = ['a', 'b', 'c']
let made: Promise<MemoryStore> | undefined

/** Each topic has three records. The group `wordy` has committed long metadata in `b`. */
async function backupOfThree(): Promise<MemoryStore> {
  made ??= (async () => {
    const cluster = await SimCluster.start({ nodes: 1 })
    const world = await BackedUpCluster.of(cluster)
    for (const topic of TOPICS) {
      await cluster.create(topic)
      let sent = 0
      await cluster.settle(world.produce(topic, 1, () => sent++ === 3))
    }
    for (const group of ['plain', 'wordy']) {
      const offsets = [{ topic: 'b', partition: 0, offset: 1, metadata: group.repeat(group === 'wordy' ? 100 : 1) }]
      const coordinator = new Coordinator(world.client(), group)
      await cluster.settle(commitOffsets(coordinator, group, offsets, NON_MEMBER_COMMITTER, 5000))
    }
    await cluster.settle(world.backup().once(), 60_000)
    return copyBackupStore(world)
  })()
  const copy = new MemoryStore()
  for (const [name, bytes] of (await made).objects) copy.objects.set(name, Uint8Array.from(bytes))
  return copy
}

async function restore(cluster: SimCluster, store: MemoryStore) {
  const run = await newRestoreRun(cluster, store, { memoryBytes: 1 })
  return cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
}

async function stillRestoring(cluster: SimCluster, client: Cluster): Promise<string[]> {
  const found = await cluster.settle(describeRestoreStates(client, TOPICS))
  return TOPICS.filter((name) => found.get(name)!.isRestoring)
}

async function firstPieceOfA(store: MemoryStore) {
  const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
  const { id } = (await backup.metadata()).topics.get('a')!
  return [...(await piecesOf(backup, new Set([id]))).values()][0]!.pieces[0]!
}

test('damaged records and a refused group fail only their topics, and another run finishes those', async () => {
  const store = await backupOfThree()
  const { object, at } = await firstPieceOfA(store)
  store.objects.get(object)![at + 30]! ^= 1
  const cluster = SimCluster.off({ nodes: 1, seed: 2 })
  cluster.configs.set(1, { 'offset.metadata.max.bytes': '100' })
  await cluster.boot(1)
  const client = cluster.client()
  const error: unknown = await restore(cluster, store).catch((thrown: unknown) => thrown)
  assert.ok(error instanceof RestoreIncomplete)
  assert.match(error.message, /^topic a: .*\ntopic b: commit of group wordy.*METADATA_TOO_LARGE[^\n]*$/)
  assert.deepEqual([error.restored.topics, await stillRestoring(cluster, client)], [1, ['a', 'b']])
  assert.equal((await cluster.settle(readLog(client, 'a'))).end, 0)
  const groups = await cluster.settle(fetchAllGroupOffsets(client))
  assert.ok(groups.some(({ group, topics }) => group === 'plain' && topics.length === 1))

  await cluster.stop(1)
  cluster.configs.delete(1)
  await cluster.boot(1)
  const { topics } = await restore(cluster, await backupOfThree())
  assert.deepEqual([topics, await stillRestoring(cluster, client)], [2, []])
  assert.equal((await cluster.settle(readLog(client, 'a'))).batches.length, 3)
})

test('the plan foresees missing records, the limits of the cluster and a missing ACL', async () => {
  const config = {
    'chronik.topics.max': '2',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  }
  const cluster = await SimCluster.start({ nodes: 1, seed: 2, config })
  const store = await backupOfThree()
  const planOfAll = async () => cluster.settle((await newRestoreRun(cluster, store)).plan())
  await assert.rejects(planOfAll(), /would have 3 topics, but chronik.topics.max is 2/)

  const run = await newRestoreRun(cluster, store, { topics: ['a'] })
  const plan = await cluster.settle(run.plan())
  assert.deepEqual(await run.expectedFailures(plan), [])
  const { object } = await firstPieceOfA(store)
  const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
  const lacking = await backupOfThree()
  lacking.objects.delete(object)
  const doomed = await newRestoreRun(cluster, store, { topics: ['a'], backup, store: lacking })
  const failures = (await doomed.expectedFailures(plan)).map(({ what, error }) => `${what}: ${error.message}`)
  assert.deepEqual(failures, [`topic a: ${object} is missing`])

  const rule = {
    principal: 'User:ANONYMOUS',
    host: ACL_WILDCARD,
    permission: Permission.deny,
    operation: AclOperation.alter,
    patternType: PatternType.literal,
    resourceType: AclResource.cluster,
    resourceName: CLUSTER_RESOURCE_NAME,
  }
  await cluster.settle(addAcls(cluster.client(), [rule]))
  await assert.rejects(planOfAll(), /needs the Alter ACL on the cluster/)
})

test('a partition without a leader is named while the restore waits, and then fails only its topic', async () => {
  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const client = cluster.client()
  const leaderOf = client.leaderOf.bind(client)
  client.leaderOf = (topic, partition) => (topic === 'a' ? undefined : leaderOf(topic, partition))
  const run = await newRestoreRun(cluster, await backupOfThree(), { cluster: client, memoryBytes: 1 })
  const running = run.run(await cluster.settle(run.plan())).catch((error: unknown) => error)
  await cluster.pass(5_000)
  assert.match(run.progress.delay ?? '', /restore a-0: LEADER_NOT_AVAILABLE/)
  const error = await cluster.settle(running, 310_000)
  assert.ok(error instanceof RestoreIncomplete)
  assert.deepEqual([error.failures.map(({ what }) => what), error.restored.topics], [['topic a'], 2])
})

test('a long wait for disk space does not use up the retries of a later error', async () => {
  const cluster = await SimCluster.start({ nodes: 1, seed: 2 })
  const client = cluster.client()
  const { clock } = client.env
  const freedMs = clock.monotonicMs() + client.requestTimeoutMs + 5_000
  const laterErrors = [ErrorCode.OFFSET_OUT_OF_RANGE]
  rewriteResponses(client, produce, (response) => {
    const errorCode = clock.monotonicMs() < freedMs ? ErrorCode.KAFKA_STORAGE_ERROR : laterErrors.pop()
    if (errorCode !== undefined) Object.assign(response.responses[0]!.partitionResponses[0]!, { errorCode })
    return response
  })
  const run = await newRestoreRun(cluster, await backupOfThree(), { cluster: client, topics: ['a'] })
  const { topics } = await cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
  assert.deepEqual([topics, laterErrors], [1, []])
})

test('a cluster without a warehouse restores a topic without its Iceberg configs, and says so', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const run = await newRestoreRun(cluster, await backupOfThree(), {
    topics: ['a'],
    topicConfigs: { 'chronik.iceberg.mode': 'raw' },
  })
  const { missing, leftOut } = await cluster.settle(run.plan())
  assert.deepEqual(
    missing.map(({ configs }) => configs['chronik.iceberg.mode']),
    [undefined],
  )
  assert.match(leftOut.join(), /the Iceberg table of topic a: .*needs a warehouse/)
})
