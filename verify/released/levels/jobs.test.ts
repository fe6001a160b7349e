// The schedules and jobs in directories and backups of earlier feature levels must always continue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findAcls } from '#clients/client/admin/acls.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { newRestoreRun } from '#node/server/testing/restored.ts'
import {
  cancellationOf,
  deduplicatedOf,
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleWith,
} from '#node/server/testing/schedules.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryStore } from '#side-processes/backup/testing/memory-store.ts'
import { verifyBackup } from '#side-processes/backup/verify.ts'
import { rescheduleMissingCopies } from '#side-processes/restore/missing-copies.ts'
import { checkExpiredProducers } from '../expiry.ts'
import { USER_GROUP_ACLS } from '../features.ts'
import { unpackFiles } from '../packing.ts'
import { checkResumedQueue, resumeQueue } from '../queues.ts'
import { checkRepeatingSchedules } from '../schedules.ts'
import { laterCluster, openLevelFixture, readLevelFixture } from './open.ts'

const config = { 'share.coordinator.state.topic.num.partitions': '1', 'offsets.topic.num.partitions': '1' }

// It holds a delivered, a cancelled and a pending schedule.
test('a directory of level 21 delivers its pending schedule, and no other', async () => {
  const cluster = await openLevelFixture('level-21-schedules', { startMs: 20_000 })
  await cluster.pass(500)
  const client = cluster.client()
  assert.deepEqual(
    (await cluster.settle(readCopies(client))).map(({ value }) => value),
    ['delivered', 'pending'],
  )
  const missing = await cluster.settle(rescheduleMissingCopies(client, { topic: SCHEDULED, partitions: 1 }, () => 0))
  assert.deepEqual(
    missing,
    { rescheduled: 2, problems: [], isComplete: true },
    'the stored tombstone names its copy, like the new one',
  )
})

// It holds two repeating schedules, and two deduplication windows.
test('a directory of level 22 goes on repeating, and keeps its windows', async () => {
  const cluster = await openLevelFixture('level-22-repeating-jobs', { startMs: 20_000 })
  const client = cluster.client()
  await cluster.settle(produceAll(client, deduplicatedOf('dropped', 'a', 1), deduplicatedOf('dropped', 'b', 1)))
  await cluster.pass(3000)
  assert.deepEqual(
    (await cluster.settle(readCopies(client))).map(({ value }) => value),
    ['interval', 'delivered', 'interval', 'cron', 'cron'],
  )
})

// It holds a schedule that has skipped occurrences, the note of its last copy, a schedule that others yield to, and one that was
// separated from its deduplication window.
test('a directory of level 24 goes on skipping, keeps its unique id, and knows the window of a schedule', async () => {
  const cluster = await openLevelFixture('level-24-job-rules', { config, startMs: 10_000 })
  const client = cluster.client()
  const records = [
    scheduleWith('unique', { 'deduplication-by-key': 'true', 'deliver-at': client.env.clock.nowMs() }),
    deduplicatedOf('dropped', 'a', 1),
    { ...scheduleWith('separated', { 'deduplication-release': 'true' }), value: null },
    cancellationOf('separated'),
    deduplicatedOf('added', 'a', 1),
  ]
  await cluster.settle(produceAll(client, ...records))
  await cluster.pass(3000)
  assert.deepEqual(
    (await cluster.settle(readCopies(client))).map(({ value }) => value),
    ['skipping', 'added'],
  )
  const stored = await cluster.settle(readCopies(client, SCHEDULED))
  const countOf = (name: string): number => stored.filter(({ headers }) => `chronik-${name}` in headers).length
  assert.equal(countOf('deduplication-window'), 1)
  // The fixture has three notes, and each skipped occurrence adds one.
  assert.ok(countOf('last-copy') >= 6)
})

// It holds the unique ids of two jobs in the queue, and of a delayed one.
test('a directory of level 25 keeps each unique id until its job has finished', async () => {
  const cluster = await openLevelFixture('level-25-unique-jobs', { config, startMs: 10_000 })
  const client = cluster.client()
  await cluster.settle(resetShareOffsets(client, 'workers', [{ topic: JOBS, partition: 0, offset: 1 }]))
  const records = ['first', 'second', 'delayed'].flatMap((id) =>
    ['id', 'job-id'].map((kind) => scheduleWith(`${kind} ${id}`, { [`deduplication-${kind}`]: id })),
  )
  await cluster.settle(produceAll(client, ...records))
  await cluster.pass(100)
  assert.deepEqual(
    (await cluster.settle(readCopies(client))).map(({ value }) => value),
    ['first', 'second', 'id first', 'job-id first'],
  )
})

const SECURED = {
  config: {
    ...SMALL_INTERNAL_TOPICS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'log.cleaner.backoff.ms': '200',
  },
}
/** An upper bound on the simulated time that one check takes. */
const STEP_MS = 60_000

async function check(cluster: SimCluster, from: 'disk' | 'backup', checkQueue: typeof resumeQueue): Promise<void> {
  const client = cluster.client(cluster.simulation.host(`client-${cluster.simulation.nowMs}`).boot())
  assert.deepEqual(new Set(await cluster.settle(findAcls(client, MATCH_ALL_ACL_FILTER))), new Set(USER_GROUP_ACLS))
  await cluster.settle(checkExpiredProducers(client, from), 2 * STEP_MS)
  await cluster.settle(checkRepeatingSchedules(client, from), 2 * STEP_MS)
  await cluster.settle(checkQueue(client), 2 * STEP_MS)
}

// It also has a cleaner checkpoint, snapshots and a journal to replay. Its backup has index pages of version 2.
test('jobs, schedules, ACLs and fences continue from a directory of level 22, also after a restart', async () => {
  const cluster = await openLevelFixture('level-22/data', SECURED)
  await check(cluster, 'disk', resumeQueue)
  await cluster.stop(1)
  await cluster.boot(1)
  await check(cluster, 'disk', checkResumedQueue)
})

test('a backup of level 22 verifies, and its jobs, schedules and ACLs continue after a restore', async () => {
  const store = new MemoryStore()
  for (const { name, content } of unpackFiles(readLevelFixture('level-22/backup'))) store.objects.set(name, content)
  const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!
  assert.deepEqual((await verifyBackup(store, backup, {})).problems, [])
  const cluster = await laterCluster(SECURED)
  await cluster.boot(1)
  const run = await newRestoreRun(cluster, store)
  await cluster.settle(run.run(await cluster.settle(run.plan())), STEP_MS)
  await check(cluster, 'backup', resumeQueue)
})
