// Data of released builds must always open. Current nodes start on the directories that released nodes left when they
// were stopped, or killed under load, and must serve everything that was acknowledged. A migration is killed halfway
// first, and one node of each cluster starts late (`migration/` has every other step). Then the nodes reach the newest
// feature level, write more, stop, and open the data again. If a fixture has a bucket, its tiered records are read and
// its backup is restored. Its open transactions, groups, schemas and link must continue to work (`features.ts`), and so
// must each later feature that it has, such as schedules, queues and webhook secrets. `CHRONIK_FIXTURES` names another
// directory of fixtures.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, describe, test } from 'node:test'
import { cachePath } from '../../harness/paths.ts'
import { waitFor } from '../../harness/wait.ts'
import { compareTopicPartitions, listAllGroups } from '#clients/client/admin/groups.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { commitOffsets, fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { CURRENT_EXECUTABLE } from '../cluster/restarting.ts'
import { BULLMQ_QUEUE, checkBullMq, resumeBullMq } from './bullmq.ts'
import { diffFixtureRecords } from './compare.ts'
import { describeCluster } from './describe.ts'
import { checkExpiredProducers, EXPIRED_TOPIC } from './expiry.ts'
import { checkStateAfterSecondStart, checkRestoredFeatureState, resumeTransactionAndGroups } from './features.ts'
import {
  type Fixture,
  fixturesDirectory,
  type FixtureGroup,
  type FixtureObjectStoreState,
  type FixtureState,
  isFeatureGroup,
  partitionsOf,
  readFixture,
  unpackFixtureDataDirs,
} from './fixture.ts'
import { checkIndexes, INDEXED_QUEUE } from './indexes.ts'
import { checkJobControls, PAUSED_QUEUE, resumeJobControls } from './job-controls.ts'
import { RESULTS_QUEUE, resumeJobResults } from './job-results.ts'
import { checkJobRules, resumeJobRules, UNIQUE_QUEUE } from './job-rules.ts'
import { checkBlockedKey, ORDERED_QUEUE, resumeBlockedKey } from './key-order.ts'
import { ProduceRecorder, sendRawBatch } from './notes.ts'
import { checkValidatedTopic, VALIDATED_TOPIC } from './payloads.ts'
import { checkProtectedTopic, checkRevocationAndFormerSource, describeAclReach, PROTECTED_TOPIC } from './protection.ts'
import { PUSHED_TOPIC, resumePushEndpoint } from './push.ts'
import { checkResumedQueue, QUEUE, resumeQueue } from './queues.ts'
import { readAll } from './read-all.ts'
import { RELEASES } from '../../harness/released/releases.ts'
import { type FixtureLocation, FixtureCluster } from './reopened.ts'
import { checkReplacedQueue, REPLACED_QUEUE } from './replaced-queue.ts'
import { checkSavedProgress, SKIPPED_TOPIC } from './saved-progress.ts'
import { checkRepeatingSchedules, checkSchedules, REPEATED_TARGET, unpauseSchedules } from './schedules.ts'
import { backupArguments, bucketPath, describeSecurity, storeConfigs, TIERED_TOPIC } from './stores.ts'
import { checkStreamsGroup, STREAMS_INPUT } from './streams.ts'
import { checkDeliveries, checkWebhook, DELIVERIES_TOPIC, WEBHOOK_TOPIC, withFinalizedWebhook } from './webhooks.ts'

const ANSWER_MS_MAX = 20_000
const KILLED_AFTER = ['the data directory was migrated', 'the cluster was migrated']
const KILLED_WITHIN_MS = 120_000
const SESSION_MS_MIN = 6_000
/** A fixture's nodes wait for elections and timers three quarters of the time. */
const OPENED_AT_ONCE = 3

const opened = process.env['CHRONIK_FIXTURES'] ?? fixturesDirectory
const kinds = readdirSync(opened).flatMap((release) =>
  readdirSync(path.join(opened, release)).map((kind) => path.join(release, kind)),
)
const NODES_MAX = 4
const firstPort = await freePorts(NODES_MAX * kinds.length)

describe('data of released builds opens without loss', { concurrency: OPENED_AT_ONCE }, () => {
  kinds.forEach((kind, i) => {
    test(kind, { timeout: 300_000 }, () => open(path.join(opened, kind), firstPort + NODES_MAX * i))
  })
})

// Force an exit, because nodes left running by a timed-out test would keep the process alive.
after(() => void setTimeout(() => process.exit(1), 10_000).unref())

test('every release has fixtures', () => {
  const expected = RELEASES.map(({ commit }) => commit.slice(0, 7))
  assert.deepEqual(readdirSync(fixturesDirectory).toSorted(), expected.toSorted())
})

async function open(directory: string, raftPort: number): Promise<void> {
  const fixture = readFixture(directory)
  const root = mkdtempSync(path.join(tmpdir(), 'chronik-fixture-'))
  try {
    unpackFixtureDataDirs(directory, root)
    const place = { root, raftPort }
    const { stores, features } = fixture.state
    await killMigration(directory, place)
    const { added, endedMs } = await started(place, fixture, async (nodes) => {
      await nodes.finalize()
      if (features !== undefined) await resumeTransactionAndGroups(nodes, features, CURRENT_EXECUTABLE)
      if (hasTopic(fixture.state, QUEUE)) await resumeQueue(nodes.cluster)
      return { added: await writeOn(nodes.cluster, fixture), endedMs: nodes.cluster.env.clock.nowMs() }
    })
    const records = [...fixture.records, ...added]
    // A clock that went back would leave a repeating schedule waiting for as long as the first start took.
    await started(place, { state: { ...withFinalizedWebhook(fixture.state), endedMs }, records }, async (nodes) => {
      assert.ok(nodes.isFinalized)
      if (features !== undefined) await checkStateAfterSecondStart(nodes)
      if (hasTopic(fixture.state, QUEUE)) await checkResumedQueue(nodes.cluster)
      if (stores !== undefined) assert.equal(await describeAclReach(nodes), stores.aclReach ?? 'strict')
      await resumeJobs(nodes, fixture.state, 'disk')
    })
    if (stores !== undefined) await checkBackup(place, fixture, stores)
  } finally {
    rmSync(root, { recursive: true })
  }
}

/** The fixtures of successive releases are killed at different steps. Those of the last release need no migration. */
async function killMigration(directory: string, { root, raftPort }: FixtureLocation): Promise<void> {
  const index = RELEASES.findIndex(({ commit }) => directory.includes(commit.slice(0, 7)))
  if (index === -1 || RELEASES[index]!.level >= OLDEST_RUNNING_LEVEL) return
  const message = KILLED_AFTER[index % KILLED_AFTER.length]!
  const script = path.join(import.meta.dirname, 'migration/start-and-die.ts')
  const args = [script, directory, root, String(raftPort), message]
  const env = { NODE_COMPILE_CACHE: cachePath('compiled') }
  const { signal, stderr } = await run(process.execPath, args, { timeoutMs: KILLED_WITHIN_MS, env })
  assert.equal(signal, 'SIGKILL', stderr)
}

/** Starts current nodes on the fixture, checks that all expected data is there, and runs `then`. */
async function started<T>(
  place: FixtureLocation,
  fixture: Fixture,
  then: (nodes: FixtureCluster) => Promise<T>,
): Promise<T> {
  const nodes = await FixtureCluster.start(
    place,
    fixture.state,
    fixture.state.stores === undefined ? {} : storeConfigs(place.root),
    { late: fixture.state.nodes[1] },
  )
  let done: T
  try {
    await check(nodes, fixture)
    done = await then(nodes)
    await checkLaterFeatures(nodes, fixture.state, 'disk')
  } finally {
    await nodes.stop()
  }
  assert.deepEqual(nodes.complaints, [])
  return done
}

async function check(nodes: FixtureCluster, fixture: Fixture): Promise<void> {
  const { cluster } = nodes
  const { clusterId, topics, brokerConfigs, draining, rolledBack = [], groups, batches } = fixture.state
  assert.deepEqual(await describeCluster(cluster), { clusterId, topics, brokerConfigs })
  assert.deepEqual(nodes.draining, draining)
  assert.deepEqual(nodes.rolledBack, rolledBack)
  const { stores } = fixture.state
  if (stores !== undefined) assert.deepEqual(await describeSecurity(cluster), stores.security)
  const listed = await listAllGroups(cluster)
  assert.deepEqual(
    listed.map(({ groupId }) => groupId).filter((id) => !isFeatureGroup(id)),
    groups.map(({ groupId }) => groupId),
  )
  for (const group of groups) await checkGroup(cluster, group)
  for (const { base64, baseOffset, ...place } of batches) {
    const again = await sendRawBatch(cluster, place, Buffer.from(base64, 'base64'))
    assert.equal(again, baseOffset, `a retry to ${place.topic} was not recognised`)
  }
  const read = await readAll(cluster, partitionsOf(fixture.state))
  assert.deepEqual(diffFixtureRecords(fixture, read), { missing: [], strange: [] })
  await checkProtectionAndJobRules(nodes, fixture.state)
}

const hasTopic = ({ topics }: FixtureState, topic: string): boolean => topics.some(({ name }) => name === topic)

async function checkLaterFeatures(nodes: FixtureCluster, state: FixtureState, from: 'disk' | 'backup'): Promise<void> {
  const { cluster } = nodes
  await checkSchedules(cluster, state, from)
  if (hasTopic(state, REPEATED_TARGET)) await checkRepeatingSchedules(cluster, from)
  if (hasTopic(state, EXPIRED_TOPIC)) await checkExpiredProducers(cluster, from)
  if (hasTopic(state, STREAMS_INPUT)) await checkStreamsGroup(cluster, from)
  if (hasTopic(state, SKIPPED_TOPIC)) await checkSavedProgress(cluster, from)
  if (hasTopic(state, WEBHOOK_TOPIC)) await checkWebhook(nodes, from)
  if (hasTopic(state, VALIDATED_TOPIC)) await checkValidatedTopic(cluster)
  if (hasTopic(state, DELIVERIES_TOPIC)) await checkDeliveries(nodes)
  if (hasTopic(state, REPLACED_QUEUE)) await checkReplacedQueue(nodes, from)
}

async function checkProtectionAndJobRules(nodes: FixtureCluster, state: FixtureState): Promise<void> {
  const revocations = state.stores?.revocations
  if (revocations !== undefined) await checkRevocationAndFormerSource(nodes.cluster, revocations)
  if (hasTopic(state, PROTECTED_TOPIC)) await checkProtectedTopic(nodes.cluster)
  if (hasTopic(state, UNIQUE_QUEUE)) await checkJobRules(nodes)
  if (hasTopic(state, ORDERED_QUEUE)) await checkBlockedKey(nodes.cluster)
  if (hasTopic(state, INDEXED_QUEUE)) await checkIndexes(nodes)
  if (hasTopic(state, PAUSED_QUEUE)) await checkJobControls(nodes)
  if (hasTopic(state, BULLMQ_QUEUE)) await checkBullMq(nodes)
}

/** Runs the jobs that the other checks have left waiting. */
async function resumeJobs(nodes: FixtureCluster, state: FixtureState, from: 'disk' | 'backup'): Promise<void> {
  if (hasTopic(state, UNIQUE_QUEUE)) await resumeJobRules(nodes, from)
  if (hasTopic(state, ORDERED_QUEUE)) await resumeBlockedKey(nodes.cluster)
  if (hasTopic(state, PAUSED_QUEUE)) await resumeJobControls(nodes)
  if (hasTopic(state, RESULTS_QUEUE)) await resumeJobResults(nodes, from)
  if (hasTopic(state, PUSHED_TOPIC)) await resumePushEndpoint(nodes)
  if (hasTopic(state, BULLMQ_QUEUE)) await resumeBullMq(nodes)
}

/** Restores the fixture's backup into an empty node with an empty bucket. */
async function checkBackup(
  place: FixtureLocation,
  { state, records }: Fixture,
  stores: FixtureObjectStoreState,
): Promise<void> {
  const root = path.join(place.root, 'restored')
  mkdirSync(bucketPath(root), { recursive: true })
  const node = await FixtureCluster.start(
    { ...place, root },
    { endedMs: state.endedMs, nodes: [1] },
    storeConfigs(root),
  )
  try {
    // The node has no user groups, so the backup's Deny for one has no effect there.
    const restore = ['restore', '--expired', 'keep', '--skip-acl-check', '--bootstrap', node.bootstrap]
    await runOrThrow(CURRENT_EXECUTABLE, [...restore, ...backupArguments(place.root)])
    assert.deepEqual(await describeSecurity(node.cluster), stores.security)
    // A restore never narrows the reach.
    assert.equal(await describeAclReach(node), 'strict')
    const backedUp = records.filter(({ topic, partition, offset }) =>
      stores.backedUp.some(
        (end) => end.topic === topic && end.partition === partition && (offset ?? Infinity) < end.offset,
      ),
    )
    assert.ok(backedUp.some(({ topic }) => topic === TIERED_TOPIC))
    const read = await readAll(node.cluster, partitionsOf(state))
    assert.deepEqual(diffFixtureRecords({ state, records: backedUp }, read), { missing: [], strange: [] })
    if (state.features !== undefined) await checkRestoredFeatureState(node)
    await checkLaterFeatures(node, state, 'backup')
    assert.ok(node.isFinalized)
    if (hasTopic(state, QUEUE)) await resumeQueue(node.cluster)
    await unpauseSchedules(node.cluster, state)
    await checkProtectionAndJobRules(node, state)
    await resumeJobs(node, state, 'backup')
  } finally {
    await node.stop()
  }
}

/** Checks the group's committed offsets, and that its existing member, or a new one, resumes from them. */
async function checkGroup(cluster: Cluster, { groupId, offsets, member }: FixtureGroup): Promise<void> {
  const coordinator = new Coordinator(cluster, groupId)
  const committed = await fetchCommitted(coordinator, groupId, null, ANSWER_MS_MAX)
  const found = committed.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
  assert.deepEqual(found.toSorted(compareTopicPartitions), offsets)
  if (member !== undefined) {
    const committer = { ...member, groupInstanceId: null }
    await commitOffsets(coordinator, groupId, offsets, committer, ANSWER_MS_MAX)
    return
  }
  const topics = [...new Set(offsets.map(({ topic }) => topic))]
  const consumer = new GroupConsumer(cluster, {
    groupId,
    topics,
    autoCommitMs: undefined,
    // Use a short session, because a coordinator that misses the LeaveGroup during a failover waits for the session to expire.
    sessionTimeoutMs: SESSION_MS_MIN,
  })
  const firsts = new Map<string, number>()
  await waitFor(`records for group ${groupId}`, ANSWER_MS_MAX, async () => {
    for (const { topic, partition, offset } of await consumer.poll(100)) {
      const place = `${topic} ${partition}`
      if (!firsts.has(place)) firsts.set(place, offset)
    }
    return firsts.size < offsets.length ? undefined : true
  })
  for (const { topic, partition, offset } of offsets) {
    assert.equal(firsts.get(`${topic} ${partition}`), offset)
  }
  await consumer.close()
}

/** Produces one more record to each partition. */
async function writeOn(cluster: Cluster, fixture: Fixture): Promise<Fixture['records']> {
  const notes = new ProduceRecorder(cluster)
  const producer = notes.producer()
  const value = Buffer.from('written by a later build')
  const sent = partitionsOf(fixture.state).map((place) => notes.send(producer, { ...place, key: value, value }))
  await Promise.all(sent)
  await producer.close()
  assert.equal(notes.records.filter(({ offset }) => offset !== null).length, sent.length)
  return notes.records
}
