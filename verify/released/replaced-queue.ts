// Writes and checks a dead letter with the topic ids of feature level 37. Its queue was deleted and created again, and the new one's
// record at its offset is gone, so only those ids tell the two queues apart.

import assert from 'node:assert/strict'
import { defaultDeadLetterTopic } from '#foundation/base/features/queue-terms.ts'
import { deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type FixtureEndpoints, produceValue, requestJson, untilCreated, waitForValues } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'
import { createQueue, work } from './job-clients.ts'

export const REPLACED_QUEUE = `${FEATURE_PREFIX}replaced`
const DEAD_LETTERS = defaultDeadLetterTopic(REPLACED_QUEUE)

/** Runs before the nodes restart and the backup is taken. */
export async function writeReplacedQueue(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createQueue(cluster, REPLACED_QUEUE, replicationFactor)
  await produceValue(cluster, REPLACED_QUEUE, '"failed"')
  await work(cluster, REPLACED_QUEUE, (taken) => taken > 0)
  await untilCreated(cluster, DEAD_LETTERS)
  await waitForValues(cluster, DEAD_LETTERS, ['"failed"'])
  await deleteTopic(cluster, REPLACED_QUEUE)
  await createQueue(cluster, REPLACED_QUEUE, replicationFactor)
  await produceValue(cluster, REPLACED_QUEUE, '"of the new queue"')
  await work(cluster, REPLACED_QUEUE, (taken) => taken > 0)
  await deleteRecordsBefore(cluster, [{ topic: REPLACED_QUEUE, partition: 0, offset: -1 }])
}

/** Previews a redrive. A restore gives both topics new ids, so that the old ones prove nothing. */
export async function checkReplacedQueue(nodes: FixtureEndpoints, from: 'disk' | 'backup'): Promise<void> {
  const preview = await requestJson(nodes, `POST /api/v1/groups/${REPLACED_QUEUE}/redrive`, { from: DEAD_LETTERS })
  assert.partialDeepStrictEqual(preview, from === 'disk' ? { failed: 1, copy: 0 } : { failed: 0, copy: 1 })
  if (from === 'disk') assert.match(JSON.stringify(preview), /from an earlier topic/)
}
