// The cluster's metadata as this node knows it, and the commands that change it.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import type { ConfigLayers } from '#foundation/base/config/resolve.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { CommandCaller } from '../command-caller.ts'
import type { ControllerCommands } from '../command-table.ts'
import type { MetadataChange, MetadataImage, TopicImage } from './metadata-image.ts'

/** The controller's interface to other modules. Tests may substitute it. */
export interface MetadataView extends ControllerCommands {
  /** The metadata as applied on this node. */
  readonly image: MetadataImage
  /** The leader of the metadata log, or undefined if none is known. */
  readonly controllerId: NodeId | undefined
  /** The feature levels that this node's build supports. `activeFeatureLevelOf` gives the active one. */
  readonly knownLevels: FeatureLevelRange
  /** What this node lets a Deny ACL cover beyond what it names, such as a topic's dead letters. */
  readonly aclReach: AclReach
  /**
   * On the active controller, stores `aclReach` if the metadata has a narrower one. Call it periodically, since it may
   * fail.
   */
  storeAclReach(): void
  /**
   * The listener is called synchronously and in order after each applied batch. Returns a function that unsubscribes
   * it.
   */
  onChange(listener: (change: MetadataChange) => void): () => void
  /**
   * The same view, whose commands fail once the caller is revoked or deleted. Every command that a client asks for must
   * go through it.
   */
  onBehalfOf(caller: CommandCaller): MetadataView
  /** Where the topic's configs come from, for DescribeConfigs (`describeTopicConfigs`). */
  topicConfigLayers(topic: TopicImage): ConfigLayers
  /** The effective configs of the topic on this broker. Cached. */
  topicConfigs(topic: TopicImage): TopicConfigs
  /** The effective configs of a group on this broker, whether or not the group exists. Cached. */
  groupConfigs(groupId: string): GroupConfigs
  /** Where this broker's configs come from (`describeBrokerConfigs`). */
  brokerConfigLayers(): ConfigLayers
  /** The effective configs of this broker. Cached. */
  brokerConfigs(): BrokerConfigs
}
