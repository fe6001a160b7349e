// Which topics have their records read on the event loop before an append, and how far their batches may therefore decompress.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { CHECKED_UNCOMPRESSED_BYTES_MAX, UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'

export const RECORD_CHECK_CONFIGS = [
  'chronik.queue.enable',
  'chronik.webhook.deduplication.ms',
  'confluent.key.schema.validation',
  'confluent.value.schema.validation',
  'max.message.bytes',
  SCHEDULE_TARGET_CONFIG,
] as const
type RecordCheckConfigs = Pick<TopicConfigs, (typeof RECORD_CHECK_CONFIGS)[number]>

/** Whether a topic's leaders check ids, once the feature level allows it. */
export const checksIds = (config: RecordCheckConfigs): boolean =>
  config['chronik.queue.enable'] || config['chronik.webhook.deduplication.ms'] > 0

export const validatesSchemaIds = (config: RecordCheckConfigs): boolean =>
  config['confluent.value.schema.validation'] || config['confluent.key.schema.validation']

export const checksRecords = (config: RecordCheckConfigs): boolean =>
  checksIds(config) || validatesSchemaIds(config) || config[SCHEDULE_TARGET_CONFIG] !== ''

/** How far a producer's batch may decompress. One that the topic would accept uncompressed is also accepted compressed. */
export function uncompressedBytesMaxOf(config: RecordCheckConfigs): number {
  return Math.max(
    checksRecords(config) ? CHECKED_UNCOMPRESSED_BYTES_MAX : UNCOMPRESSED_BYTES_MAX,
    config['max.message.bytes'],
  )
}
