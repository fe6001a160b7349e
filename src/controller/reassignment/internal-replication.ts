// The replication factor of internal topics follows the size of the cluster, unless a config fixes it.

import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import { internalTopicSpec } from '../internal-topics.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import { machineCount, oddQuorumSize, type PlacementNode } from '../placement.ts'

export const hasAutoReplicationFactor = (topic: TopicImage, broker: BrokerConfigs): boolean =>
  topic.isInternal && internalTopicSpec(topic.name)?.layout(broker).replicationFactor === -1

/** The replication factor to which the controller raises the topic. 0 (no minimum) until the metadata quorum has changed. */
export function replicationFactorMin(
  image: Pick<MetadataImage, 'metadataGroup'>,
  topic: TopicImage,
  { nodes, broker }: { readonly nodes: readonly PlacementNode[]; readonly broker: BrokerConfigs },
): number {
  if (image.metadataGroup === undefined || !hasAutoReplicationFactor(topic, broker)) return 0
  return oddQuorumSize(machineCount(nodes))
}

/** The replication factor for a shrinking cluster. Two machines keep two replicas, because one would not survive a lost disk. */
export function replicationFactorAfterShrink(present: number, machines: number): number {
  if (present <= machines) return present
  return machines <= 2 ? Math.max(1, machines) : oddQuorumSize(machines)
}
