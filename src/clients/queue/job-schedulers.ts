// Lists a queue's job schedulers. The leader lists their times and offsets. The name and the template (the data and
// options of each job) are then fetched from the records.

import { SCHEDULE_LIST_MAX, scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import {
  findScheduleTopic,
  listSchedules,
  type PendingSchedule,
  type ScheduleCursor,
} from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import { dataRecordsIn, type LogRecord } from '#foundation/records/read.ts'
import { toQueueError } from './errors.ts'
import { utf8TextOf } from './job-data.ts'
import { templateOfRecord } from './job-template.ts'
import type { CommonQueueSettings } from './options.ts'
import type { JobScheduler } from './types.ts'

/** Small, because the schedulers may lie far apart among delayed jobs. */
const FETCH_BYTES = 64 * 1024
/** Reading on is cheaper than a new fetch, up to this many offsets. */
const GAP_MAX = 200

export interface SchedulerChoice {
  readonly id?: Uint8Array
  /** Chooses among all schedulers, which are sorted by their next due time. Only the chosen ones' records are read. */
  readonly pick?: (all: PendingSchedule[]) => PendingSchedule[]
}

/** Throws QueueError. */
export async function findJobSchedulers<Data>(
  cluster: Cluster,
  settings: Pick<CommonQueueSettings, 'topic' | 'encoding' | 'deserializer'>,
  { id, pick = (all) => all }: SchedulerChoice,
): Promise<JobScheduler<Data>[]> {
  const queue = settings.topic
  try {
    const topic = await findScheduleTopic(cluster, queue)
    if (topic === undefined) return []
    const chosen = pick(await listRepeating(cluster, topic, id))
    const templates = new Map<PendingSchedule, Pick<JobScheduler<Data>, 'name' | 'template'>>()
    for (const [partition, some] of Map.groupBy(chosen, (schedule) => schedule.partition)) {
      await visitScheduleRecords(cluster, { topic, partition }, some, async (schedule, record) => {
        templates.set(schedule, await templateOfRecord(record, settings))
      })
    }
    return chosen.map((schedule) => ({ ...schedulerOf(schedule), ...templates.get(schedule) }))
  } catch (error) {
    throw toQueueError(error, `Read on topic ${scheduleTopicOf(queue)}`)
  }
}

function schedulerOf({ id, dueMs: next, repeat }: PendingSchedule): JobScheduler<never> {
  const { everyMs: every, startMs: startDate, endMs: endDate, count: iterationCount, ...same } = repeat!
  const timings = Object.entries({ every, startDate, endDate }).filter(([, value]) => value !== undefined)
  return { key: utf8TextOf(id), next, iterationCount, ...same, ...Object.fromEntries(timings) }
}

async function listRepeating(cluster: Cluster, topic: string, id: Uint8Array | undefined): Promise<PendingSchedule[]> {
  // A scheduler that becomes due between two pages is listed again.
  const found = new Map<string, PendingSchedule>()
  let after: ScheduleCursor | undefined
  do {
    const page = await listSchedules(cluster, topic, { limit: SCHEDULE_LIST_MAX, onlyRepeating: true, id, after })
    for (const schedule of page.schedules)
      if (schedule.repeat !== undefined) found.set(utf8TextOf(schedule.id), schedule)
    // Frequent schedulers would keep moving ahead of the cursor.
    after = found.size < page.repeating ? page.next : undefined
  } while (after !== undefined)
  return [...found.values()].toSorted((a, b) => a.dueMs - b.dueMs || Buffer.compare(a.id, b.id))
}

/** If compaction has removed a schedule's record since it was listed, the next record of its id stands in. */
export async function visitScheduleRecords(
  cluster: Cluster,
  place: TopicPartition,
  schedules: readonly PendingSchedule[],
  visit: (schedule: PendingSchedule, record: LogRecord) => Promise<void>,
): Promise<void> {
  // In the order of their offsets.
  const wanted = new Map(
    schedules.toSorted((a, b) => a.offset - b.offset).map((schedule) => [utf8TextOf(schedule.id), schedule]),
  )
  const firstOffset = (): number => wanted.values().next().value?.offset ?? Infinity
  for (let hasMore = true; hasMore && wanted.size > 0;) {
    hasMore = false
    for await (const { bytes, next, isAborted } of readStoredBatches(cluster, place, firstOffset(), FETCH_BYTES)) {
      for (const record of isAborted ? [] : dataRecordsIn(bytes)) {
        const key = utf8TextOf(record.key ?? new Uint8Array(0))
        const schedule = wanted.get(key)
        if (schedule === undefined || record.offset < schedule.offset) continue
        wanted.delete(key)
        await visit(schedule, record)
      }
      hasMore = firstOffset() > next + GAP_MAX
      if (hasMore) break
    }
  }
}
