// A data directory and a backup of feature level 22 must always open. They hold a queue, repeating and deduplicated schedules, ACLs for
// user groups, and what expired producers leave. The directory has a cleaner checkpoint, and the backup has index pages of version 2.
// The node was stopped once, so that it has snapshots, and then killed, so that it has a journal to replay.
// `CHRONIK_WRITE_FIXTURE=1` writes the fixture if it is missing.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { ROOT } from '../../harness/paths.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { addAcls, findAcls } from '#clients/client/admin/acls.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { checkExpiredProducers, writeExpiredProducers } from './expiry.ts'
import { USER_GROUP_ACLS } from './features.ts'
import { CLEANER_CHECKPOINT } from './fixture.ts'
import { packSimHostDisk, unpackSimHostDisk } from './host-files.ts'
import { appendIndexPages } from './index-pages.ts'
import { packFiles, unpackFiles } from './packing.ts'
import { checkResumedQueue, resumeQueue, writeQueue } from './queues.ts'
import { checkRepeatingSchedules, leaveRepeatingSchedulePending, writeRepeatingSchedules } from './schedules.ts'

const FIXTURE = path.join(import.meta.dirname, 'level-fixtures', 'level-22')
const NODE = {
  nodes: 1,
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'log.cleaner.backoff.ms': '200',
  },
  bounds: { storage: { journalFileBytes: 1 << 20 } },
}
/** An upper bound on the simulated time that writing the fixture, or one check, takes. */
const STEP_MS = 60_000

async function write(): Promise<void> {
  const cluster = SimCluster.off(NODE)
  cluster.levels.set(1, { min: FeatureLevel.FIRST, max: FeatureLevel.QUEUES })
  await cluster.boot(1)
  const client = cluster.client()
  await cluster.settle(writeExpiredProducers(client), STEP_MS)
  await cluster.settle(writeQueue(client, 1), STEP_MS)
  await cluster.settle(writeRepeatingSchedules(client, 1), STEP_MS)
  await cluster.settle(addAcls(client, USER_GROUP_ACLS))
  await cluster.stop(1)
  await cluster.boot(1)
  const backedUp = await BackedUpCluster.of(cluster)
  await cluster.settle(backedUp.backup().once(), STEP_MS)
  const store = await copyBackupStore(backedUp)
  await appendIndexPages(ROOT, cluster.simulation.host('pages').boot(), store, 'test')
  await cluster.settle(leaveRepeatingSchedulePending(client, client.env.clock.nowMs() + 1000))
  cluster.kill(1)
  assert.ok(cluster.simulation.nowMs < STEP_MS)
  const data = packSimHostDisk(cluster.host(1))
  assert.ok([...unpackFiles(data)].some(({ name }) => name.endsWith(CLEANER_CHECKPOINT)))
  mkdirSync(FIXTURE)
  writeFileSync(path.join(FIXTURE, 'data'), data)
  writeFileSync(
    path.join(FIXTURE, 'backup'),
    packFiles([...store.objects].map(([name, content]) => ({ name, content }))),
  )
}

async function read(name: string): Promise<Buffer> {
  if (!existsSync(FIXTURE) && process.env['CHRONIK_WRITE_FIXTURE'] !== undefined) await write()
  return readFileSync(path.join(FIXTURE, name))
}

async function laterCluster(): Promise<SimCluster> {
  const cluster = SimCluster.off({ ...NODE, seed: 2 })
  await cluster.pass(STEP_MS)
  return cluster
}

async function check(cluster: SimCluster, from: 'disk' | 'backup', checkQueue: typeof resumeQueue): Promise<void> {
  const client = cluster.client(cluster.simulation.host(`client-${cluster.simulation.nowMs}`).boot())
  assert.deepEqual(new Set(await cluster.settle(findAcls(client, MATCH_ALL_ACL_FILTER))), new Set(USER_GROUP_ACLS))
  await cluster.settle(checkExpiredProducers(client, from), 2 * STEP_MS)
  await cluster.settle(checkRepeatingSchedules(client, from), 2 * STEP_MS)
  await cluster.settle(checkQueue(client), 2 * STEP_MS)
}

test('jobs, schedules, ACLs and fences continue from a directory of level 22, also after a restart', async () => {
  const data = await read('data')
  const cluster = await laterCluster()
  unpackSimHostDisk(cluster.host(1), data)
  await cluster.boot(1)
  await check(cluster, 'disk', resumeQueue)
  await cluster.stop(1)
  await cluster.boot(1)
  await check(cluster, 'disk', checkResumedQueue)
})

test('a backup of level 22 verifies, and its jobs, schedules and ACLs continue after a restore', async () => {
  const store = new MemoryStore()
  for (const { name, content } of unpackFiles(await read('backup'))) store.objects.set(name, content)
  const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
  assert.deepEqual((await verifyBackup(store, backup, {})).problems, [])
  const cluster = await laterCluster()
  await cluster.boot(1)
  const run = await newRestoreRun(cluster, store)
  await cluster.settle(run.run(await cluster.settle(run.plan())), STEP_MS)
  await check(cluster, 'backup', resumeQueue)
})
