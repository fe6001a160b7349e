// The settings that apply to one share group in one topic, each with the config that it comes from. Their values are
// those of `shareConfigsOf`, by which the leaders deliver.

import { DEAD_LETTER_TOPICS_CONFIG } from '../../features/queue-terms.ts'
import { deadLetterListOf, type ShareConfigs } from './queue-configs.ts'

export const SETTING_SOURCES = ['group', 'topic', 'default', 'worker', 'endpoint'] as const

export interface ShareSetting {
  readonly name: string
  /** As the config's text, or `UNKNOWN_SETTING` (`queue-states.ts`). Empty for none. */
  readonly value: string
  /** Who has set `config`. A `default` is the built-in or the cluster's one. An `endpoint` is a push endpoint. */
  readonly source: (typeof SETTING_SOURCES)[number]
  /** The config that gives the value, or that would change a default. Of a worker or an endpoint, it is an option. */
  readonly config: string
  /** The config with which the group can override it. Empty if there is none. */
  readonly groupConfig: string
}

type Overrides = ReadonlyMap<string, string | null>

/** `topic.overrides` and `groupOverrides` are the configs that were set. `topic.valueOf` includes the defaults. */
export function shareSettingsOf(
  configs: ShareConfigs,
  topic: { readonly name: string; readonly overrides: Overrides; readonly valueOf: (config: string) => unknown },
  groupOverrides: Overrides,
): ShareSetting[] {
  const ofTopic = (name: string, config: string, value = topic.valueOf(config), groupConfig = ''): ShareSetting => {
    return {
      name,
      value: String(value),
      source: topic.overrides.has(config) ? 'topic' : 'default',
      config,
      groupConfig,
    }
  }
  const ofGroup = (
    name: string,
    config: keyof ShareConfigs,
    queueConfig?: string,
    value: unknown = configs[config],
  ): ShareSetting => {
    const isSet = groupOverrides.has(config)
    if (!isSet && queueConfig !== undefined && configs.queue !== undefined)
      return ofTopic(name, queueConfig, value, config)
    return { name, value: String(value), source: isSet ? 'group' : 'default', config, groupConfig: config }
  }
  const deadLetters = ofGroup(
    'dead-letter topic',
    'errors.deadletterqueue.topic.name',
    'chronik.queue.dead.letter.topic',
  )
  const isListed = deadLetterListOf(groupOverrides).has(topic.name)
  return [
    ofGroup('attempts', 'share.delivery.count.limit', 'chronik.queue.attempts', configs.attempts),
    ofGroup('back-off', 'chronik.share.retry.backoff.ms', 'chronik.queue.backoff.ms'),
    ofGroup('longest back-off', 'chronik.share.retry.backoff.max.ms', 'chronik.queue.backoff.max.ms'),
    isListed ? { ...deadLetters, source: 'group', config: DEAD_LETTER_TOPICS_CONFIG } : deadLetters,
    ofGroup('dead letters copy the job', 'errors.deadletterqueue.copy.record.enable'),
    ofGroup('lock duration', 'share.record.lock.duration.ms'),
    ofGroup('a new group starts at', 'share.auto.offset.reset'),
    ofGroup('isolation level', 'share.isolation.level'),
    ofTopic('order', 'chronik.share.ordering'),
    ofTopic('concurrency limit', 'chronik.share.concurrency.limit'),
    ofTopic('rate limit', 'chronik.share.rate.limit'),
    ...(configs.queue === undefined ? [] : [ofTopic('stores results', 'chronik.queue.results')]),
  ]
}
