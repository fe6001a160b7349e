// Writes and checks the fixture data that needs feature level 33: a queue with order by key, in which one key is blocked
// behind a record that awaits a retry. Another key has finished records between the blocked ones.

import assert from 'node:assert/strict'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { produceAll } from '#node/server/testing/schedules.ts'
import { until } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'

export const ORDERED_QUEUE = `${FEATURE_PREFIX}ordered`
const GROUP = { type: 'group', name: `${FEATURE_PREFIX}ordered-runners` } as const
const BACKOFF = 'chronik.share.retry.backoff.ms'
const DAY_MS = '86400000'

/** A job's key is the first letter of its value. */
function addJobs(cluster: Cluster, ...values: readonly string[]): Promise<void> {
  const jobs = values.map((value) => ({ topic: ORDERED_QUEUE, key: Buffer.from(value[0]!), value: Buffer.from(value) }))
  return produceAll(cluster, ...jobs)
}

/** Takes at least `count` jobs. Returns the value and the delivery count of each, grouped by the poll that delivered them. */
async function work(cluster: Cluster, count: number, failing?: string): Promise<string[][]> {
  const consumer = new ShareConsumer(cluster, { groupId: GROUP.name, topics: [ORDERED_QUEUE] })
  const polls: string[][] = []
  await until(cluster, `${count} ordered jobs`, async () => {
    const runs: string[] = []
    for (const record of await consumer.poll(100)) {
      const value = Buffer.from(record.value!).toString()
      runs.push(`${value} ${record.deliveryCount}`)
      const outcome = await consumer.acknowledge(record, value === failing ? 'release' : 'accept')
      assert.equal(outcome.kind, 'confirmed')
    }
    if (runs.length > 0) polls.push(runs)
    return polls.flat().length >= count
  })
  await consumer.close()
  return polls
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeBlockedKey(cluster: Cluster, replicationFactor: number): Promise<void> {
  const configs = { [QUEUE_CONFIG]: 'true', [SHARE_ORDERING_CONFIG]: 'key' }
  await createTopic(cluster, { name: ORDERED_QUEUE, partitions: 1, replicationFactor, configs })
  await alterConfig(cluster, GROUP, { [BACKOFF]: DAY_MS, 'chronik.share.retry.backoff.max.ms': DAY_MS })
  await addJobs(cluster, 'a1', 'b1', 'a2', 'b2', 'a3')
  assert.deepEqual((await work(cluster, 3, 'a1')).flat(), ['a1 1', 'b1 1', 'b2 1'])
}

/** Checks that a new job of the other key overtakes the blocked ones, which stay as they are. */
export async function checkBlockedKey(cluster: Cluster): Promise<void> {
  await addJobs(cluster, 'b3')
  assert.deepEqual(await work(cluster, 1), [['b3 1']])
}

/** On the last start from a fixture, and after a restore: ends the back-off, and checks that the key's jobs run one at a time. */
export async function resumeBlockedKey(cluster: Cluster): Promise<void> {
  await alterConfig(cluster, GROUP, { [BACKOFF]: '1' })
  assert.deepEqual(await work(cluster, 3), [['a1 2'], ['a2 1'], ['a3 1']])
}
