// Which configs hold on this node: what it was started with, and above it what the metadata says. Looked up with every request, and so kept
// until the metadata says something else.

import type { NodeId } from '../../base/brand.ts'
import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import type { GroupConfigs } from '../../base/config/group-configs.ts'
import {
  type ConfigLayers,
  type ConfigTexts,
  overrideTopicConfigs,
  resolveBrokerConfigs,
  resolveGroupConfigs,
  resolveTopicConfigs,
} from '../../base/config/resolve.ts'
import { neverBoth } from '../../base/config/tiered-topics.ts'
import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import type { MetadataImage, TopicImage } from './metadata-image.ts'

const NO_CONFIGS: ReadonlyMap<string, string> = new Map()

export class ConfigsInForce {
  readonly #nodeId: NodeId
  readonly #staticConfigs: ConfigTexts
  readonly #image: () => MetadataImage
  /** By image, which is replaced with every change; emptied when broker configs change. */
  #topics = new WeakMap<TopicImage, TopicConfigs>()
  /** Of topics that set nothing. */
  #topicDefaults: TopicConfigs | undefined
  /** By the configs that a group sets, which are replaced with every change. */
  #groups = new WeakMap<ConfigTexts, GroupConfigs>()
  #broker: BrokerConfigs | undefined

  constructor(nodeId: NodeId, staticConfigs: ConfigTexts, image: () => MetadataImage) {
    this.#nodeId = nodeId
    this.#staticConfigs = staticConfigs
    this.#image = image
  }

  get brokerLayers(): ConfigLayers {
    return this.layersIn(this.#image())
  }

  /** Of this broker, by other metadata than what is applied here. */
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
    const configs = neverBoth(overrideTopicConfigs(this.#topicDefaults, topic.configs))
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

  /** Of a topic that sets these, by other metadata than what is applied here. */
  ofTopicIn(state: Pick<MetadataImage, 'brokerConfigs'>, own: ConfigTexts): TopicConfigs {
    return resolveTopicConfigs({ ...this.layersIn(state), topic: own })
  }

  /** Configs of brokers have changed. */
  forget(): void {
    this.#topics = new WeakMap()
    this.#groups = new WeakMap()
    this.#topicDefaults = undefined
    this.#broker = undefined
  }
}
