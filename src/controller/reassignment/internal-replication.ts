// The replication factor of internal topics follows the size and the racks of the cluster, unless a config fixes it.

import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import { type ConfigLayers, describeTopicConfigs } from '../../base/config/resolve.ts'
import { racksFavorThree } from '../../base/rack-rule.ts'
import { internalTopicSpec } from '../internal-topics.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import { machineCount, oddQuorumSize, type PlacementNode } from '../placement.ts'

type Topic = Pick<TopicImage, 'name' | 'isInternal' | 'configs'>

export interface ReplicationContext {
  /** The nodes that may hold replicas: registered and not leaving. */
  readonly nodes: readonly PlacementNode[]
  readonly broker: BrokerConfigs
  readonly brokerLayers: ConfigLayers
}

export const hasAutoReplicationFactor = (topic: Topic, broker: BrokerConfigs): boolean =>
  topic.isInternal && internalTopicSpec(topic.name)?.layout(broker).replicationFactor === -1

/** Lowers an automatic replication factor to 3 if only that survives the loss of a rack. */
export function replicationFactorForRacks(
  topic: Topic,
  factor: number,
  { nodes, broker, brokerLayers }: ReplicationContext,
): number {
  if (factor <= 3 || !hasAutoReplicationFactor(topic, broker) || !racksFavorThree(nodes)) return factor
  // With a higher minimum, three replicas would refuse writes during every restart.
  const [minInSync] = describeTopicConfigs({ ...brokerLayers, topic: topic.configs }, ['min.insync.replicas'])
  return Number(minInSync!.value) < 3 ? 3 : factor
}

export const autoReplicationFactor = (topic: Topic, context: ReplicationContext): number =>
  replicationFactorForRacks(topic, oddQuorumSize(machineCount(context.nodes)), context)

/** The replication factor to which the controller raises the topic. 0 (no minimum) until the metadata quorum has changed. */
export function replicationFactorMin(
  image: Pick<MetadataImage, 'metadataGroup'>,
  topic: TopicImage,
  context: ReplicationContext,
): number {
  if (image.metadataGroup === undefined || !hasAutoReplicationFactor(topic, context.broker)) return 0
  return autoReplicationFactor(topic, context)
}

/** The replication factor for a shrinking cluster. Two machines keep two replicas, because one would not survive a lost disk. */
export function replicationFactorAfterShrink(present: number, machines: number): number {
  if (present <= machines) return present
  return machines <= 2 ? Math.max(1, machines) : oddQuorumSize(machines)
}
