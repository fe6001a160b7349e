// Companion topics are named after their queue, so one queue's name can be that of another's companion. A queue is
// refused if its topic holds records that must not run as jobs. A collision that is only possible causes a warning.

import {
  DEAD_LETTER_PREFIX_DEFAULT,
  REDRIVE_TOPIC_SUFFIX,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG, SCHEDULE_TOPIC_SUFFIX } from '#foundation/base/features/schedule-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { findScheduleTarget } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { QueueError } from './errors.ts'
import type { TopicConfig } from './retention-choice.ts'

const RENAME = 'give this queue another name'

/** A redrive creates its topic compacted. A queue or a dead-letter topic never is. */
export const isRedriveTopic = (topic: string, configs: TopicConfig | undefined): boolean =>
  topic.endsWith(REDRIVE_TOPIC_SUFFIX) && configs?.['cleanup.policy'] === 'compact'

/** For an existing topic. `configs` is undefined if they are not known. Throws QueueError. */
export async function refuseCompanionTopic(
  cluster: Cluster,
  topic: string,
  level: number,
  configs?: TopicConfig,
): Promise<void> {
  const mustAsk = configs === undefined && level >= FeatureLevel.SCHEDULES
  const target = mustAsk ? await findScheduleTarget(cluster, topic) : configs?.[SCHEDULE_TARGET_CONFIG]
  if (target)
    throw new QueueError('refused', `topic ${topic} holds the delayed and repeating jobs of ${target}; ${RENAME}`)
  if (!isRedriveTopic(topic, configs)) return
  const letters = topic.slice(0, -REDRIVE_TOPIC_SUFFIX.length)
  throw new QueueError('refused', `topic ${topic} records which jobs of ${letters} were redriven; ${RENAME}`)
}

/** `requested` is the program's `topicConfig`, which can confirm that the queue is meant to hold dead letters. */
export function collisionWarning(
  topic: string,
  operation: 'Read' | 'Write',
  requested: TopicConfig,
  configs?: TopicConfig,
): string | undefined {
  if (topic.endsWith(SCHEDULE_TOPIC_SUFFIX)) {
    const other = topic.slice(0, -SCHEDULE_TOPIC_SUFFIX.length)
    const effect = `a queue ${other} can't have delayed, repeating or unique jobs`
    return `queue ${topic} has the name of the schedule topic of ${other}, so ${effect}; ${RENAME}`
  }
  const hasPrefix = topic.startsWith(DEAD_LETTER_PREFIX_DEFAULT)
  if (topic.endsWith(REDRIVE_TOPIC_SUFFIX)) {
    const other = topic.slice(hasPrefix ? DEAD_LETTER_PREFIX_DEFAULT.length : 0, -REDRIVE_TOPIC_SUFFIX.length)
    const whose = hasPrefix ? `queue ${topic}` : `the default dead-letter topic of queue ${topic}`
    return `${whose} has the name of the topic in which a redrive of a queue ${other} records its progress; ${RENAME}`
  }
  // A worker with that prefix is the usual way to process dead letters.
  if (TAKES_DEAD_LETTERS_CONFIG in requested || (hasPrefix && operation === 'Read')) return undefined
  if (!hasPrefix && configs?.[TAKES_DEAD_LETTERS_CONFIG] !== 'true') return undefined
  const source = hasPrefix ? `a queue ${topic.slice(DEAD_LETTER_PREFIX_DEFAULT.length)}` : 'other queues'
  return (
    `queue ${topic} is a dead-letter topic, so its workers also run the failed jobs of ${source}; ` +
    `confirm that with '${TAKES_DEAD_LETTERS_CONFIG}': true in topicConfig, or ${RENAME}`
  )
}
