// The conditions under which a node may start leaving, and may then be removed.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { machineCount, nodesEligibleForReplicas } from '../placement.ts'
import { hasAutoReplicationFactor } from '../reassignment/internal-replication.ts'
import { replicaHoldersOf, nodeIdsOf, replicationFactorOf, targetVotersOf } from '../reassignment/membership.ts'
import { isLeaving } from './member-image.ts'

const TOPICS_NAMED_MAX = 5

export interface LeavingNodes {
  /** One node, or the shards of a machine with its first shard last. */
  readonly nodes: readonly NodeId[]
  /** Whether the caller may learn the topic's name. */
  readonly mayName: (topic: string) => boolean
}

export const otherShardsOf = ({ members }: MetadataImage, nodeId: NodeId): NodeId[] =>
  [...members.values()]
    .filter((member) => member.nodeId !== nodeId && member.machine === String(nodeId))
    .map((member) => member.nodeId)

/**
 * Returns an error if a machine's first shard would leave without the other shards. The first shard serves the
 * machine's HTTP port.
 */
export function whyShardCannotLeave(image: MetadataImage, nodes: readonly NodeId[]): string | undefined {
  const first = nodes.at(-1)!
  const staying = otherShardsOf(image, first).filter((id) => !nodes.includes(id) && !isLeaving(image, id))
  if (staying.length === 0) return undefined
  return (
    `Node ${first} is the first shard of a machine that also runs node${staying.length === 1 ? '' : 's'} ${staying.join(', ')}. ` +
    `Remove them together with "chronik cluster remove ${first} --machine".`
  )
}

export function whyNodesCannotLeave(
  image: MetadataImage,
  departure: LeavingNodes,
  broker: BrokerConfigs,
): string | undefined {
  return whyShardCannotLeave(image, departure.nodes) ?? capacityObstacle(image, departure, broker)
}

function capacityObstacle(
  image: MetadataImage,
  { nodes, mayName }: LeavingNodes,
  broker: BrokerConfigs,
): string | undefined {
  const subject = `${nodes.length === 1 ? 'Node' : 'Machine'} ${nodes.at(-1)}`
  const staying = nodesEligibleForReplicas(image, () => true).filter(({ nodeId }) => !nodes.includes(nodeId))
  if (staying.length === 0) return `${subject} can't be removed: no other node would remain.`
  const machines = machineCount(staying)
  const tooWide = [...image.topics.values()]
    .filter((topic) => !hasAutoReplicationFactor(topic, broker))
    .filter(({ partitions }) => partitions.some((partition) => replicationFactorOf(partition) > machines))
    .map(({ name }) => name)
    .toSorted()
  if (tooWide.length === 0) return undefined
  const named = tooWide.filter(mayName).slice(0, TOPICS_NAMED_MAX)
  const more = tooWide.length - named.length
  const names =
    named.length === 0
      ? `${more} topic${more === 1 ? '' : 's'}`
      : named.join(', ') + (more > 0 ? ` and ${more} more` : '')
  const unit = machines === staying.length && nodes.length === 1 ? 'node' : 'machine'
  return (
    `${subject} can't be removed: ${machines} ${unit}${machines === 1 ? '' : 's'} would remain, fewer than the ` +
    `replication factor of ${names}. Add a ${unit} first, or lower the replication factor.`
  )
}

/** `founders` are the metadata voters until their first change. */
export function whyNodeCannotBeRemoved(
  image: MetadataImage,
  nodeId: NodeId,
  founders: readonly NodeId[],
): string | undefined {
  const group = image.metadataGroup
  const voters = group === undefined ? founders : nodeIdsOf([...replicaHoldersOf(group), ...targetVotersOf(group)])
  if (voters.includes(nodeId)) return `Node ${nodeId} is still a metadata voter.`
  if (otherShardsOf(image, nodeId).length > 0) return `Node ${nodeId} still has further shards.`
  for (const { name, partitions } of image.topics.values()) {
    const held = partitions.find(({ replicas }) => replicas.includes(nodeId))
    if (held !== undefined) return `Node ${nodeId} still holds a replica of ${name}-${held.index}.`
  }
  return undefined
}
