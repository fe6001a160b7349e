// The internal topics in which coordinators keep their state, and their layouts.

import { isLinkStagingTopic, RESTORE_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { type MetadataImage, OFFSETS_TOPIC, type TopicImage, TRANSACTIONS_TOPIC } from './metadata/metadata-image.ts'

export const SHARE_STATE_TOPIC = '__share_group_state'

export interface InternalTopicSpec {
  /** What the topic stores, for messages of the form "holds the state of all …". */
  readonly holds: string
  /** Configs that can have no other value, because the coordinator would lose state. */
  readonly fixed: ReadonlyMap<string, string>
  readonly layout: (broker: BrokerConfigs) => {
    readonly partitions: number
    /** -1 derives it from the cluster size. */
    readonly replicationFactor: number
    readonly segmentBytes: number
  }
}

const COMPACTED: ReadonlyMap<string, string> = new Map([['cleanup.policy', 'compact']])

const SPECS: ReadonlyMap<string, InternalTopicSpec> = new Map<string, InternalTopicSpec>([
  [
    OFFSETS_TOPIC,
    {
      holds: 'consumer groups',
      fixed: COMPACTED,
      layout: (broker) => ({
        partitions: broker['offsets.topic.num.partitions'],
        replicationFactor: broker['offsets.topic.replication.factor'],
        segmentBytes: 100 * 1024 * 1024,
      }),
    },
  ],
  [
    TRANSACTIONS_TOPIC,
    {
      holds: 'transactions',
      fixed: COMPACTED,
      layout: (broker) => ({
        partitions: broker['transaction.state.log.num.partitions'],
        replicationFactor: broker['transaction.state.log.replication.factor'],
        segmentBytes: broker['transaction.state.log.segment.bytes'],
      }),
    },
  ],
  [
    SHARE_STATE_TOPIC,
    {
      holds: 'share groups',
      // Snapshots and deltas share a key, so compaction would lose state. The share coordinator advances the log start
      // offset itself.
      fixed: new Map([
        ['cleanup.policy', 'delete'],
        ['retention.ms', '-1'],
        ['retention.bytes', '-1'],
      ]),
      layout: (broker) => ({
        partitions: broker['share.coordinator.state.topic.num.partitions'],
        replicationFactor: broker['share.coordinator.state.topic.replication.factor'],
        segmentBytes: broker['share.coordinator.state.topic.segment.bytes'],
      }),
    },
  ],
  [
    SCHEMAS_TOPIC,
    {
      holds: 'schemas',
      fixed: COMPACTED,
      layout: (broker) => ({
        partitions: 1,
        replicationFactor: broker['chronik.schema.registry.replication.factor'],
        segmentBytes: 100 * 1024 * 1024,
      }),
    },
  ],
])

export function internalTopicSpec(name: string): InternalTopicSpec | undefined {
  return SPECS.get(name)
}

/**
 * Returns the internal topic with this name. Returns undefined if it does not exist, or is a user topic that predates
 * the reserved name.
 */
export function findInternalTopic(image: Pick<MetadataImage, 'topics'>, name: string): TopicImage | undefined {
  const topic = image.topics.get(name)
  return topic?.isInternal === true ? topic : undefined
}

/**
 * Whether a backup copies the topic's records. The schema registry's topic is the only internal one that it copies. It
 * also skips the state topic of restores and the staging topics of cluster links.
 */
export function isTopicIncludedInBackup({ name, isInternal }: Pick<TopicImage, 'name' | 'isInternal'>): boolean {
  return isInternal ? name === SCHEMAS_TOPIC : name !== RESTORE_STATE_TOPIC && !isLinkStagingTopic(name)
}

export function internalTopicsIn(image: Pick<MetadataImage, 'topics'>): TopicImage[] {
  return [...SPECS.keys()].flatMap((name) => findInternalTopic(image, name) ?? [])
}

export function whyTopicConfigIsImmutable(
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  config: string,
): string | undefined {
  const spec = topic.isInternal ? SPECS.get(topic.name) : undefined
  if (spec?.fixed.has(config) !== true) return undefined
  const keeps = spec.fixed === COMPACTED ? 'the last value of every key' : 'all of its records'
  return `Topic ${topic.name} must keep ${keeps}, so its ${config} can't be changed`
}
