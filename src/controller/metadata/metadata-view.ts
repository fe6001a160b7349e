// The cluster's metadata as this node knows it, and the commands that change it.

import type { NodeId } from '../../base/brand.ts'
import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import type { GroupConfigs } from '../../base/config/group-configs.ts'
import type { ConfigLayers } from '../../base/config/resolve.ts'
import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import type { LevelRange } from '../../base/format-level.ts'
import type { ControllerCommands } from '../command-table.ts'
import type { MetadataChange, MetadataImage, TopicImage } from './metadata-image.ts'

/** What other rooms see of the controller; tests may stand in for it. */
export interface MetadataView extends ControllerCommands {
  /** As applied on this node. */
  readonly image: MetadataImage
  /** The node that leads the metadata log, as far as known. */
  readonly controllerId: NodeId | undefined
  /** The levels of formats that this node's build knows; the image says which one is in force (`levelOf`). */
  readonly knownLevels: LevelRange
  /** Called after each applied batch, in order, synchronously; returns the function that takes the listener off again. */
  onChange(listener: (change: MetadataChange) => void): () => void
  /** Where the topic's configs come from, for DescribeConfigs (`describeTopicConfigs`). */
  topicConfigLayers(topic: TopicImage): ConfigLayers
  /** The configs in force for the topic on this broker. Cached. */
  topicConfigs(topic: TopicImage): TopicConfigs
  /** The effective configs of a group on this broker, whether or not the group exists. Cached. */
  groupConfigs(groupId: string): GroupConfigs
  /** Where this broker's configs come from (`describeBrokerConfigs`). */
  brokerConfigLayers(): ConfigLayers
  /** The configs in force on this broker. Cached. */
  brokerConfigs(): BrokerConfigs
}
