// Lists a queue's repeating schedules in BullMQ's terms.

import { SCHEDULE_LIST_MAX, scheduleTopicOf } from '../base/features/schedule-terms.ts'
import { findScheduleTopic, listSchedules, type ScheduleCursor } from '../client/admin/schedules.ts'
import type { Cluster } from '../client/cluster.ts'
import { toQueueError } from './errors.ts'
import { utf8TextOf } from './job-data.ts'
import type { JobScheduler } from './types.ts'

/** All schedulers, or the one with this id, by their next due time. Throws QueueError. */
export async function findJobSchedulers(cluster: Cluster, queue: string, id?: Uint8Array): Promise<JobScheduler[]> {
  // A scheduler that becomes due between two pages is listed again.
  const found = new Map<string, JobScheduler>()
  try {
    const topic = await findScheduleTopic(cluster, queue)
    if (topic === undefined) return []
    let after: ScheduleCursor | undefined
    do {
      const page = await listSchedules(cluster, topic, { limit: SCHEDULE_LIST_MAX, onlyRepeating: true, id, after })
      for (const { repeat, dueMs: next, ...one } of page.schedules) {
        if (repeat === undefined) continue
        const { everyMs: every, startMs: startDate, endMs: endDate, count: iterationCount, ...same } = repeat
        const given = Object.entries({ every, startDate, endDate }).filter(([, value]) => value !== undefined)
        const key = utf8TextOf(one.id)
        found.set(key, { key, next, iterationCount, ...same, ...Object.fromEntries(given) })
      }
      // Frequent schedulers would keep moving ahead of the cursor.
      after = found.size < page.repeating ? page.next : undefined
    } while (after !== undefined)
  } catch (error) {
    throw toQueueError(error, `Read on topic ${scheduleTopicOf(queue)}`)
  }
  return [...found.values()].toSorted((a, b) => a.next - b.next)
}
