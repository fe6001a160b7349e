// Writes and checks the fixture data that needs feature level 21: a delivered, a cancelled and a pending schedule.

import { scheduleTopicOf } from '../../src/base/features/schedule-terms.ts'
import { createTopic } from '../../src/client/admin/topics.ts'
import type { Cluster } from '../../src/client/cluster.ts'
import type { ProducerRecord } from '../../src/client/producer/record-partitioner.ts'
import { cancellationOf, produceAll, scheduleConfigs, scheduleOf } from '../../src/server/testing/schedules.ts'
import { waitForValues } from './features.ts'
import { FEATURE_PREFIX, type FixtureState } from './fixture.ts'

const TARGET = `${FEATURE_PREFIX}jobs`
const SCHEDULES = scheduleTopicOf(TARGET)
/** Longer than the writer needs to stop its nodes. A reopened fixture waits for the rest. */
const PENDING_MS = 8_000

function send(cluster: Cluster, ...records: readonly ProducerRecord[]): Promise<void> {
  return produceAll(cluster, ...records.map((record) => ({ ...record, topic: SCHEDULES })))
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeDeliveredSchedule(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopic(cluster, { name: TARGET, partitions: 1, replicationFactor })
  await createTopic(cluster, { name: SCHEDULES, partitions: 1, replicationFactor, configs: scheduleConfigs(TARGET) })
  await send(cluster, scheduleOf('delivered', Date.now()))
  await waitForValues(cluster, TARGET, ['delivered'])
}

/** Returns the due time, before which the nodes must stop. The cancelled schedule is due first, so its delivery would be seen. */
export async function leaveSchedulePending(cluster: Cluster): Promise<number> {
  const dueMs = Date.now() + PENDING_MS
  await send(cluster, scheduleOf('cancelled', dueMs - 1), scheduleOf('pending', dueMs), cancellationOf('cancelled'))
  return dueMs
}

/** Checks the target's values, if the fixture has schedules. The backup precedes the pending schedule. */
export async function checkSchedules(cluster: Cluster, state: FixtureState, from: 'disk' | 'backup'): Promise<void> {
  if (!state.topics.some(({ name }) => name === SCHEDULES)) return
  await waitForValues(cluster, TARGET, from === 'disk' ? ['delivered', 'pending'] : ['delivered'])
}
