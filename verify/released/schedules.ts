// Writes and checks the fixture data that needs feature level 21: a delivered, a cancelled and a pending schedule. From level 22, a
// second schedule topic has repeating schedules and a deduplication window.

import assert from 'node:assert/strict'
import {
  SCHEDULE_PAUSED_CONFIG,
  SCHEDULE_TARGET_CONFIG,
  scheduleTopicOf,
} from '#foundation/base/features/schedule-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import {
  cancellationOf,
  deduplicatedOf,
  produceAll,
  scheduleConfigs,
  scheduleOf,
  scheduleWith,
} from '#node/server/testing/schedules.ts'
import { until, waitForValues } from './features.ts'
import { FEATURE_PREFIX, type FixtureState } from './fixture.ts'

const TARGET = `${FEATURE_PREFIX}jobs`
const SCHEDULES = scheduleTopicOf(TARGET)
/** Longer than the writer needs to stop its nodes. A reopened fixture waits for the rest. */
const PENDING_MS = 8_000
export const REPEATED_TARGET = `${FEATURE_PREFIX}repeated`
/** No check runs this long. */
const LONG_MS = 100 * 86_400_000
const CRON = { pattern: '30 9 * * MON', tz: 'Asia/Tokyo' }

function send(cluster: Cluster, target: string, ...records: readonly ProducerRecord[]): Promise<void> {
  return produceAll(cluster, ...records.map((record) => ({ ...record, topic: scheduleTopicOf(target) })))
}

async function createTopics(cluster: Cluster, target: string, replicationFactor: number): Promise<void> {
  const one = { partitions: 1, replicationFactor }
  await createTopic(cluster, { ...one, name: target })
  await createTopic(cluster, { ...one, name: scheduleTopicOf(target), configs: scheduleConfigs(target) })
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeDeliveredSchedule(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopics(cluster, TARGET, replicationFactor)
  await send(cluster, TARGET, scheduleOf('delivered', Date.now()))
  await waitForValues(cluster, TARGET, ['delivered'])
}

/** Returns the due time, before which the nodes must stop. The cancelled schedule is due first, so its delivery would be seen. */
export async function leaveSchedulePending(cluster: Cluster): Promise<number> {
  const dueMs = Date.now() + PENDING_MS
  await send(
    cluster,
    TARGET,
    scheduleOf('cancelled', dueMs - 1),
    scheduleOf('pending', dueMs),
    cancellationOf('cancelled'),
  )
  return dueMs
}

/** Checks the target's values, if the fixture has schedules. The backup precedes the pending schedule. */
export async function checkSchedules(cluster: Cluster, state: FixtureState, from: 'disk' | 'backup'): Promise<void> {
  if (!state.topics.some(({ name }) => name === SCHEDULES)) return
  await waitForValues(cluster, TARGET, from === 'disk' ? ['delivered', 'pending'] : ['delivered'])
}

/** Runs before the nodes restart and the backup is taken. */
export async function writeRepeatingSchedules(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopics(cluster, REPEATED_TARGET, replicationFactor)
  const start = cluster.env.clock.nowMs() + 2 * LONG_MS
  await send(cluster, REPEATED_TARGET, scheduleWith('interval', { 'repeat-every': LONG_MS }))
  await waitForValues(cluster, REPEATED_TARGET, ['interval'])
  const cron = scheduleWith('cron', { 'repeat-pattern': CRON.pattern, 'repeat-tz': CRON.tz, 'repeat-start': start })
  await send(cluster, REPEATED_TARGET, cron, deduplicatedOf('original', 'open', LONG_MS))
  await waitForValues(cluster, REPEATED_TARGET, ['interval', 'original'])
}

/** The nodes must stop before `dueMs`, so that both occurrences are left to the build that opens the fixture. */
export function leaveRepeatingSchedulePending(cluster: Cluster, dueMs: number): Promise<void> {
  const headers = { 'repeat-every': 100, 'repeat-limit': 2, 'repeat-start': dueMs }
  return send(cluster, REPEATED_TARGET, scheduleWith('twice', headers))
}

/** Checks the deliveries, the rules and their counts, and that the window still drops a duplicate. */
export async function checkRepeatingSchedules(cluster: Cluster, from: 'disk' | 'backup'): Promise<void> {
  const later = from === 'disk' ? ['twice', 'twice'] : []
  await waitForValues(cluster, REPEATED_TARGET, ['interval', 'original', ...later])
  const timing = { 'deliver-at': cluster.env.clock.nowMs() + 3 * LONG_MS, 'deduplication-ttl': 1 }
  const duplicate = scheduleWith('duplicate', { ...timing, 'deduplication-id': 'open' })
  await send(cluster, REPEATED_TARGET, duplicate, scheduleWith('other', { ...timing, 'deduplication-id': 'other' }))
  let pending = new Map<string, unknown>()
  await until(cluster, 'the list of schedules', async () => {
    const { schedules } = await listSchedules(cluster, scheduleTopicOf(REPEATED_TARGET), { limit: 10 })
    pending = new Map(schedules.map(({ id, repeat }) => [Buffer.from(id).toString(), repeat]))
    return pending.has('other') && !pending.has('twice')
  })
  assert.deepEqual([...pending.keys()], ['interval', 'cron', 'other'])
  assert.partialDeepStrictEqual(pending.get('interval'), { everyMs: LONG_MS, count: 2 })
  assert.partialDeepStrictEqual(pending.get('cron'), { ...CRON, count: 1 })
}

/** A restore pauses schedule topics. */
export async function unpauseSchedules(cluster: Cluster, { topics }: FixtureState): Promise<void> {
  for (const { name } of topics.filter(({ configs }) => SCHEDULE_TARGET_CONFIG in configs)) {
    await alterConfig(cluster, { type: 'topic', name }, { [SCHEDULE_PAUSED_CONFIG]: null })
  }
}
