// Notices schedules in an ordinary topic, which would acknowledge them and never deliver. That happens when a producer has created
// its schedule topic automatically.

import {
  DELIVER_AT_HEADER,
  SCHEDULE_TARGET_CONFIG,
  SCHEDULE_TOPIC_SUFFIX,
  scheduleTopicOf,
  SCHEDULING_HEADERS,
} from '../base/features/schedule-terms.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '../records/codecs.ts'
import { openRecordCursor } from '../records/read.ts'
import type { ProduceTarget } from './produce.ts'

const NAMES = SCHEDULING_HEADERS.map((name) => Buffer.from(name))
/** Queues of version 0.4.0 took a due time, of which their workers warn. */
const REFUSED_IN_QUEUES = NAMES.filter((name) => name.toString() !== DELIVER_AT_HEADER)

/** The name of a header in this valid batch that only a schedule topic acts on. */
function schedulingHeaderIn(batch: Uint8Array, names = NAMES): string | undefined {
  const cursor = openRecordCursor(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)
  let found: Buffer | undefined
  let parts = 0
  const visit = (at: number, length: number): void => {
    if (parts++ % 2 === 1) return
    found ??= names.find((name) => name.length === length && name.compare(cursor.bytes, at, at + length) === 0)
  }
  while (cursor.next()) cursor.visitHeaders(visit)
  return found?.toString()
}

/**
 * Returns why the batch is refused. Only a queue and a topic with the name of a schedule topic refuse schedules, because any other
 * may be an archive of one. There, a partition's first batch causes a warning.
 */
export function checkMisplacedSchedules(partition: ProduceTarget, batch: Uint8Array): string | undefined {
  const { topic = '', log, config } = partition
  const takesJobs = config['chronik.queue.enable'] && !config['errors.deadletterqueue.group.enable']
  const ignored = takesJobs ? schedulingHeaderIn(batch, REFUSED_IN_QUEUES) : undefined
  if (ignored !== undefined) {
    return `header ${ignored} would have no effect here; produce the job to a schedule topic, such as ${scheduleTopicOf(topic)}`
  }
  const refuses = topic.endsWith(SCHEDULE_TOPIC_SUFFIX)
  const header = refuses || log.logEnd.offset === 0 ? schedulingHeaderIn(batch) : undefined
  if (header === undefined) return undefined
  if (!refuses) {
    partition.logger?.warn(`a record has the header ${header}, which has no effect without ${SCHEDULE_TARGET_CONFIG}`)
    return undefined
  }
  const target = topic.slice(0, -SCHEDULE_TOPIC_SUFFIX.length)
  return (
    `topic ${topic} is not a schedule topic, so it would never deliver a record with the header ${header}; ` +
    `delete it, and create it with cleanup.policy=compact and ${SCHEDULE_TARGET_CONFIG}=${target}`
  )
}
