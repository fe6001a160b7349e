// Which topics may be queues.

import type { BrokerConfigs } from '../base/config/broker-configs.ts'
import { queueTopicConfigs } from '../base/config/queue-configs.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '../base/format-level.ts'
import { QUEUE_CONFIG, QUEUE_DEAD_LETTER_TOPIC_CONFIG } from '../base/queue-terms.ts'
import { deadLetterNameProblem } from './group-config-rules.ts'
import { activeFeatureLevelOf, type MetadataImage, type TopicImage } from './metadata/metadata-image.ts'

/** Returns why the topic can't have these overrides, or undefined if it can. */
export function queueConfigProblem(
  state: Pick<MetadataImage, 'features'>,
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  after: ReadonlyMap<string, string | null>,
  broker: BrokerConfigs,
): string | undefined {
  const set = Object.keys(queueTopicConfigs).find((name) => (after.get(name) ?? null) !== null)
  if (set === undefined) return undefined
  // An older node would skip waiting jobs, and let retention delete them.
  if (activeFeatureLevelOf(state) < FeatureLevel.QUEUES) {
    return `${set} needs ${CHRONIK_FEATURE_NAME} ${FeatureLevel.QUEUES}: run "chronik cluster upgrade"`
  }
  if (set !== QUEUE_CONFIG) return `${set} has no effect without ${QUEUE_CONFIG}=true`
  const deadLetterTopic = after.get(QUEUE_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? ''
  if (deadLetterTopic === topic.name) return `${QUEUE_DEAD_LETTER_TOPIC_CONFIG} must name another topic`
  if (after.get(QUEUE_CONFIG)?.trim().toLowerCase() !== 'true') return undefined
  if (topic.isInternal) return `${QUEUE_CONFIG}: an internal topic can't be a queue`
  if (after.get('cleanup.policy')?.includes('compact') === true) {
    return 'A queue needs cleanup.policy=delete, because compaction would remove waiting jobs'
  }
  const name = QUEUE_DEAD_LETTER_TOPIC_CONFIG
  return deadLetterNameProblem([[name, deadLetterTopic]], broker, name)
}
