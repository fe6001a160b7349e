// Writes and checks the fixture data that needs feature level 32: the saved progress of a group whose reset has skipped
// records. A coordinator saves that report at once, and its successors can't derive it from the offsets. The report lasts
// for an hour, by the clock that reopened nodes resume.

import assert from 'node:assert/strict'
import type { SkippedRecords } from '#foundation/base/features/group-progress.ts'
import { fetchGroupProgress } from '#clients/client/admin/group-progress.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { produceValue, until } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'

export const SKIPPED_TOPIC = `${FEATURE_PREFIX}skipped`
const GROUP = `${FEATURE_PREFIX}reset`
const RESET = { from: 1, to: 3 }
const SKIPPED: SkippedRecords = { records: 2, isUpperBound: false, by: 'reset', fromOffset: RESET.from }
const TIMEOUT_MS = 60_000

/** Waits until the coordinator has measured the group at the offset of its reset. */
async function skippedRecordsOf(cluster: Cluster): Promise<SkippedRecords | null | undefined> {
  let skipped: SkippedRecords | null | undefined
  await until(cluster, `the progress of group ${GROUP}`, async () => {
    const row = (await fetchGroupProgress(cluster, GROUP))?.partitions[0]
    skipped = row?.skipped
    return row?.oldestUnreadOffset === RESET.to
  })
  return skipped
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeSavedProgress(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopic(cluster, { name: SKIPPED_TOPIC, partitions: 1, replicationFactor })
  for (const value of ['read', 'skipped', 'skipped', 'unread']) await produceValue(cluster, SKIPPED_TOPIC, value)
  // In a group that has never had members, only a tool's client id makes a commit a reset.
  const tool = new Cluster(cluster.env, { bootstrap: (await cluster.refresh([])).nodes, clientId: 'chronik-cli' })
  try {
    for (const offset of [RESET.from, RESET.to]) {
      const offsets = [{ topic: SKIPPED_TOPIC, partition: 0, offset }]
      await commitOffsets(new Coordinator(tool, GROUP), GROUP, offsets, NON_MEMBER_COMMITTER, TIMEOUT_MS)
    }
  } finally {
    tool.close()
  }
  assert.deepEqual(await skippedRecordsOf(cluster), SKIPPED)
}

/** A restore brings back a group's offsets, but not its progress. */
export async function checkSavedProgress(cluster: Cluster, from: 'disk' | 'backup'): Promise<void> {
  assert.deepEqual(await skippedRecordsOf(cluster), from === 'disk' ? SKIPPED : null)
}
