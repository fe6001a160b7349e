// The replication factor of internal topics follows the size and the racks of the cluster, unless a config fixes it.
//
// With uneven racks, five replicas may survive any two machines but not the largest rack, while three survive any rack.
// `chronik.survival.priority` then chooses: `nodes`, `rack`, or `current` for what the partition survives now.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type ConfigLayers, describeTopicConfigs } from '#foundation/base/config/resolve.ts'
import { racksFavorThree } from '#foundation/base/rack-rule.ts'
import { internalTopicSpec } from '../internal-topics.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import { locateVoters, machineCount, oddQuorumSize, type PlacementNode } from '../placement.ts'
import { nodeIdsOf, targetVotersOf } from './membership.ts'
import { takesThreeMetadataVoters, widestReplicationFactor } from './metadata-quorum.ts'
import { survivalOf, type SurvivalTerms, takesThreeVoters } from './survival-rule.ts'

type Topic = Pick<TopicImage, 'name' | 'isInternal' | 'configs'>

export interface ReplicationContext {
  /** The nodes that may hold replicas: registered and not leaving. */
  readonly nodes: readonly PlacementNode[]
  /** The metadata voters until their first change. */
  readonly founders: readonly NodeId[]
  readonly broker: BrokerConfigs
  readonly brokerLayers: ConfigLayers
}

export const hasAutoReplicationFactor = (topic: Topic, broker: BrokerConfigs): boolean =>
  topic.isInternal && internalTopicSpec(topic.name)?.layout(broker).replicationFactor === -1

export function survivalTermsOf(
  topic: Topic,
  { broker, brokerLayers }: ReplicationContext,
): Required<Pick<SurvivalTerms, 'minInSync' | 'priority'>> {
  const [minInSync] = describeTopicConfigs({ ...brokerLayers, topic: topic.configs }, ['min.insync.replicas'])
  return { minInSync: Number(minInSync!.value), priority: broker['chronik.survival.priority'] }
}

/** With a higher minimum, three replicas would refuse writes during every restart. */
const canUseThreeReplicas = (topic: Topic, context: ReplicationContext): boolean =>
  survivalTermsOf(topic, context).minInSync < 3

interface InternalPartition {
  readonly topic: Topic
  /** The present target. Empty for a new partition. */
  readonly target: readonly NodeId[]
}

/** Lowers an automatic replication factor to 3 if the partition is to survive a rack rather than two machines. */
export function replicationFactorForRacks(
  image: MetadataImage,
  { topic, target, factor }: InternalPartition & { readonly factor: number },
  context: ReplicationContext,
): number {
  const { nodes, founders, broker } = context
  if (factor <= 3 || !hasAutoReplicationFactor(topic, broker)) return factor
  const priority = broker['chronik.survival.priority']
  // The cluster survives a loss only if all of its groups do, so a partition that is free to choose follows the
  // metadata voters.
  const prefersThree = (): boolean => {
    const voters = image.metadataGroup === undefined ? founders : nodeIdsOf(targetVotersOf(image.metadataGroup))
    const widestFactor = (): number => widestReplicationFactor(image)
    return takesThreeMetadataVoters(locateVoters(image, voters), { nodes, priority, widestFactor })
  }
  const present = survivalOf(locateVoters(image, target))
  return takesThreeVoters({ nodes, present, priority, prefersThree }) && canUseThreeReplicas(topic, context)
    ? 3
    : factor
}

export function autoReplicationFactor(
  image: MetadataImage,
  partition: InternalPartition,
  context: ReplicationContext,
): number {
  const machines = machineCount(context.nodes)
  return replicationFactorForRacks(
    image,
    { ...partition, factor: machines === 2 ? 2 : oddQuorumSize(machines) },
    context,
  )
}

/**
 * Whether the controller raises the topic's replication factor. It begins with the first change of the metadata voters.
 */
export const growsWithCluster = (image: MetadataImage, topic: Topic, broker: BrokerConfigs): boolean =>
  (image.metadataGroup !== undefined || broker['chronik.survival.priority'] === 'nodes') &&
  hasAutoReplicationFactor(topic, broker)

/**
 * Whether internal topics with one replica get a second. That survives a lost disk but needs both machines up, which
 * costs nothing once a user topic needs both.
 */
export const needsBothMachines = (image: MetadataImage, { nodes }: Pick<ReplicationContext, 'nodes'>): boolean =>
  machineCount(nodes) === 2 && widestReplicationFactor(image) >= 2

/**
 * The fewest replicas that an operator may assign to a partition, because the controller would add to fewer. 0 means no
 * minimum.
 */
export function replicationFactorMin(image: MetadataImage, topic: Topic, context: ReplicationContext): number {
  const { nodes, broker } = context
  if (hasAutoReplicationFactor(topic, broker) && needsBothMachines(image, context)) return 2
  if (!growsWithCluster(image, topic, broker)) return 0
  const mayKeepThree =
    broker['chronik.survival.priority'] !== 'nodes' && racksFavorThree(nodes) && canUseThreeReplicas(topic, context)
  return mayKeepThree ? 3 : oddQuorumSize(machineCount(nodes))
}

/**
 * The replication factor for a shrinking cluster. Two machines keep two replicas, because one would not survive a lost
 * disk.
 */
export function replicationFactorAfterShrink(present: number, machines: number): number {
  if (present <= machines) return present
  return machines <= 2 ? Math.max(1, machines) : oddQuorumSize(machines)
}
