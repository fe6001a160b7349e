// What differs for a topic of jobs, whose leader reads the headers of each record.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { JOBS_UNCOMPRESSED_BYTES_MAX, UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'

export const JOB_TOPIC_CONFIGS = [
  'chronik.queue.enable',
  'chronik.webhook.deduplication.ms',
  SCHEDULE_TARGET_CONFIG,
] as const
type JobTopicConfigs = Pick<TopicConfigs, (typeof JOB_TOPIC_CONFIGS)[number]>

/** Whether a topic's leaders check ids, once the feature level allows it. */
export const checksIds = (config: JobTopicConfigs): boolean =>
  config['chronik.queue.enable'] || config['chronik.webhook.deduplication.ms'] > 0

/** How far a producer's batch may decompress. One that the topic would accept uncompressed is also accepted compressed. */
export function uncompressedBytesMaxOf(config: JobTopicConfigs & Pick<TopicConfigs, 'max.message.bytes'>): number {
  const hasJobs = checksIds(config) || config[SCHEDULE_TARGET_CONFIG] !== ''
  return Math.max(hasJobs ? JOBS_UNCOMPRESSED_BYTES_MAX : UNCOMPRESSED_BYTES_MAX, config['max.message.bytes'])
}
