// The effective configs on this node: its static configs, overridden by those in the metadata. Every request reads
// them, so they are cached until the metadata changes.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import {
  type ConfigLayers,
  type RawConfigValues,
  hasOwnDefaults,
  overrideTopicConfigs,
  resolveBrokerConfigs,
  resolveGroupConfigs,
  resolveTopicConfigs,
} from '#foundation/base/config/resolve.ts'
import { withoutUnsafeCompaction } from '#foundation/base/config/topic/tiered-topics.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { MetadataImage, TopicImage } from './metadata-image.ts'

const NO_CONFIGS: ReadonlyMap<string, string> = new Map()

export class EffectiveConfigCache {
  readonly #nodeId: NodeId
  readonly #staticConfigs: RawConfigValues
  readonly #image: () => MetadataImage
  /** Keyed by TopicImage, which is replaced on every change. Cleared when broker configs change. */
  #topics = new WeakMap<TopicImage, TopicConfigs>()
  /** The configs of a topic without overrides. */
  #topicDefaults: TopicConfigs | undefined
  /** Keyed by the group's overrides, which are replaced on every change. */
  #groups = new WeakMap<RawConfigValues, GroupConfigs>()
  #broker: BrokerConfigs | undefined

  constructor(nodeId: NodeId, staticConfigs: RawConfigValues, image: () => MetadataImage) {
    this.#nodeId = nodeId
    this.#staticConfigs = staticConfigs
    this.#image = image
  }

  get brokerLayers(): ConfigLayers {
    return this.layersIn(this.#image())
  }

  /** Returns this broker's config layers according to the given metadata, instead of the applied metadata. */
  layersIn({ brokerConfigs }: Pick<MetadataImage, 'brokerConfigs'>): ConfigLayers {
    const dynamicBroker = brokerConfigs.get(String(this.#nodeId))
    const dynamicDefaultBroker = brokerConfigs.get('')
    return {
      staticBroker: this.#staticConfigs,
      ...(dynamicBroker === undefined ? {} : { dynamicBroker }),
      ...(dynamicDefaultBroker === undefined ? {} : { dynamicDefaultBroker }),
    }
  }

  broker(): BrokerConfigs {
    this.#broker ??= resolveBrokerConfigs(this.brokerLayers)
    return this.#broker
  }

  topic(topic: TopicImage): TopicConfigs {
    const cached = this.#topics.get(topic)
    if (cached !== undefined) return cached
    this.#topicDefaults ??= resolveTopicConfigs(this.brokerLayers)
    // A tiered topic or a job queue must not inherit `compact` from the broker's default cleanup policy.
    const configs = withoutUnsafeCompaction(
      hasOwnDefaults(topic.configs)
        ? resolveTopicConfigs({ ...this.brokerLayers, topic: topic.configs })
        : overrideTopicConfigs(this.#topicDefaults, topic.configs),
    )
    this.#topics.set(topic, configs)
    return configs
  }

  group(groupId: string): GroupConfigs {
    const group = this.#image().groupConfigs.get(groupId) ?? NO_CONFIGS
    const cached = this.#groups.get(group)
    if (cached !== undefined) return cached
    const configs = resolveGroupConfigs({ ...this.brokerLayers, group }, this.broker())
    this.#groups.set(group, configs)
    return configs
  }

  /**
   * Resolves the configs of a topic with the overrides `own`, according to the given metadata instead of the applied
   * metadata.
   */
  ofTopicIn(state: Pick<MetadataImage, 'brokerConfigs'>, own: RawConfigValues): TopicConfigs {
    return resolveTopicConfigs({ ...this.layersIn(state), topic: own })
  }

  /** Clears the caches. Call it when broker configs change. */
  invalidate(): void {
    this.#topics = new WeakMap()
    this.#groups = new WeakMap()
    this.#topicDefaults = undefined
    this.#broker = undefined
  }
}
