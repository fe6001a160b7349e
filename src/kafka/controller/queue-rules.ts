// Validates the configs of job queues and of their dead-letter topics.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { deadLetterTopicsIn, queueTopicConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import {
  DEAD_LETTER_TOPICS_CONFIG,
  QUEUE_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  QUEUE_PAUSED_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { deadLetterNameProblem } from './group-config-rules.ts'
import type { TopicImage } from './metadata/metadata-image.ts'

/** Returns why the topic can't have these overrides, or undefined if it can. */
export function queueConfigProblem(
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  after: ReadonlyMap<string, string | null>,
  broker: BrokerConfigs,
): string | undefined {
  const set = Object.keys(queueTopicConfigs).find((name) => (after.get(name) ?? null) !== null)
  if (set === undefined) return undefined
  if (set !== QUEUE_CONFIG) return `${set} has no effect without ${QUEUE_CONFIG}=true`
  const deadLetterTopic = after.get(QUEUE_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? ''
  if (deadLetterTopic === topic.name) return `${QUEUE_DEAD_LETTER_TOPIC_CONFIG} must name another topic`
  const isTrue = (name: string): boolean => after.get(name)?.trim().toLowerCase() === 'true'
  if (!isTrue(QUEUE_CONFIG)) {
    const ignored = [QUEUE_PAUSED_CONFIG, QUEUE_RESULTS_CONFIG].find(isTrue)
    return ignored && `${ignored} has no effect without ${QUEUE_CONFIG}=true`
  }
  if (topic.isInternal) return `${QUEUE_CONFIG}: an internal topic can't be a queue`
  if (after.get('cleanup.policy')?.includes('compact') === true) {
    return 'A queue needs cleanup.policy=delete, because compaction would remove waiting jobs'
  }
  const name = QUEUE_DEAD_LETTER_TOPIC_CONFIG
  return deadLetterNameProblem([[name, deadLetterTopic]], broker, name)
}

/** Returns why a group can't have the list of dead-letter topics among these changed configs, if there is one. */
export function deadLetterListProblem(
  changed: readonly (readonly [name: string, text: string])[],
  broker: BrokerConfigs,
): string | undefined {
  const name = DEAD_LETTER_TOPICS_CONFIG
  const value = new Map(changed).get(name)
  if (value === undefined) return undefined
  return deadLetterTopicsIn([{ name, value }]).flatMap(
    (topic) => deadLetterNameProblem([[name, topic]], broker, name) ?? [],
  )[0]
}
