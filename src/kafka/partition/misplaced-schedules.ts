// Detects scheduled messages that were produced to the wrong kind of topic. Only a schedule topic acts on a schedule's
// headers. Any other topic would acknowledge the record and never deliver it. That typically happens when a producer
// has caused the automatic creation of its schedule topic, with default configs.

import {
  DEDUPLICATION_ID_HEADER,
  SCHEDULE_TARGET_CONFIG,
  SCHEDULE_TOPIC_SUFFIX,
  scheduleTopicOf,
  SCHEDULING_HEADERS,
} from '#foundation/base/features/schedule-terms.ts'
import { UNIQUE_JOB_ID_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { seemsLarge } from '#foundation/records/expected-size.ts'
import { openRecordCursor } from '#foundation/records/read.ts'
import type { ProduceTarget } from './produce.ts'

const NAMES = SCHEDULING_HEADERS.map((name) => Buffer.from(name))
const TIMING_NAMES = NAMES.filter((name) => ![DEDUPLICATION_ID_HEADER, UNIQUE_JOB_ID_HEADER].includes(name.toString()))

/** The name of a header in this valid batch that only a schedule topic acts on. */
function schedulingHeaderIn(batch: Uint8Array, checksIds: boolean): string | undefined {
  const names = checksIds ? TIMING_NAMES : NAMES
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
 * Returns why the batch is refused, if it is. Only a queue, or a topic that is named like a schedule topic, refuses
 * schedules. Any other topic may be an archive of a schedule topic, so it only logs a warning, and checks only the
 * first batch of each partition, if that is small.
 */
export function checkMisplacedSchedules(
  partition: ProduceTarget,
  batch: Uint8Array,
  checksIds: boolean,
): string | undefined {
  const { topic = '', log, config } = partition
  const takesJobs = config['chronik.queue.enable'] && !config['errors.deadletterqueue.group.enable']
  const ignored = takesJobs ? schedulingHeaderIn(batch, checksIds) : undefined
  if (ignored !== undefined) {
    return `header ${ignored} would have no effect here; produce the job to a schedule topic, such as ${scheduleTopicOf(topic)}`
  }
  const refuses = topic.endsWith(SCHEDULE_TOPIC_SUFFIX)
  const header =
    refuses || (log.logEnd.offset === 0 && !seemsLarge(batch)) ? schedulingHeaderIn(batch, checksIds) : undefined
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
