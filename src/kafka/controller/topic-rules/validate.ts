// The one chain of checks for a topic's overrides, whether the topic is being created or altered.

import { PROTECTED_DEFAULTS_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { topicPolicyOf } from '#foundation/base/config/topic/topic-policy.ts'
import { compactionLagProblem, validateTopicConfigs } from '#foundation/base/config/validate.ts'
import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import type { CommandContext } from '../commands.ts'
import { icebergConfigProblem } from '../iceberg/iceberg-rules.ts'
import { leaderRacksProblem } from '../leader-racks.ts'
import { activeFeatureLevelOf, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts'
import { queueConfigProblem } from '../queue-rules.ts'
import { restoreConfigProblem } from '../restoring-rules.ts'
import { scheduleConfigProblem } from '../schedule-rules.ts'
import { tieringProblem } from '../tiering-rules.ts'
import { orderingConfigProblem } from './ordering.ts'

export interface TopicConfigChange {
  readonly topic: Pick<TopicImage, 'name' | 'isInternal'>
  /** Undefined for a new topic. */
  readonly before: ReadonlyMap<string, string> | undefined
  /** The overrides that get a new value. Only these are parsed, so that a value that was once accepted stays valid. */
  readonly changed: readonly (readonly [name: string, text: string | null])[]
  /** All overrides after the change. Null marks one that is removed. */
  readonly after: ReadonlyMap<string, string | null>
}

/** This config records the broker's retention defaults from when the topic got deletion protection. */
const SET_BY_CLUSTER = `Only the cluster sets ${PROTECTED_DEFAULTS_CONFIG}`

/** Returns why the topic can't have these overrides, or undefined if it can. */
export function topicConfigProblem(
  state: Pick<MetadataImage, 'features' | 'topics' | 'brokers'>,
  { topic, before, changed, after }: TopicConfigChange,
  { broker, tiering }: Pick<CommandContext, 'broker' | 'tiering'>,
): string | undefined {
  // Each check covers the configs of one feature: the restore from a backup, the racks that should lead the topic,
  // delayed delivery (schedules), job queues, order by key, Iceberg tables and tiered storage.
  const change = { isInternal: topic.isInternal, before: before ?? new Map<string, string>(), after }
  return (
    validateTopicConfigs(changed) ??
    (changed.some(([name]) => name.endsWith('.compaction.lag.ms')) ? compactionLagProblem(after) : undefined) ??
    featureLevelProblem(state, changed) ??
    (changed.some(([name]) => name === PROTECTED_DEFAULTS_CONFIG) ? SET_BY_CLUSTER : undefined) ??
    restoreConfigProblem(topic, before, after) ??
    leaderRacksProblem(state, changed) ??
    scheduleConfigProblem(state, topic, before, after) ??
    queueConfigProblem(topic, after, broker) ??
    orderingConfigProblem(topic, before, after, tiering) ??
    icebergConfigProblem(change, broker) ??
    tieringProblem(change, tiering)
  )
}

function featureLevelProblem(
  state: Pick<MetadataImage, 'features'>,
  changed: TopicConfigChange['changed'],
): string | undefined {
  for (const [name] of changed) {
    const level = topicPolicyOf(name)?.level
    if (level !== undefined && level > activeFeatureLevelOf(state)) {
      return `${name} needs ${CHRONIK_FEATURE_NAME} ${level}: run "chronik cluster upgrade"`
    }
  }
  return undefined
}
