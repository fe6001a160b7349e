// When a node may begin to leave, and when it may be removed.

import type { NodeId } from '../../base/brand.ts'
import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import type { MetadataImage } from '../metadata-image.ts'
import { machineCount, placementNodes } from '../placement.ts'
import { followsClusterSize } from '../reassignment/internal-replication.ts'
import { holdersOf, nodeIdsOf, replicationFactorOf, targetOf } from '../reassignment/membership.ts'

const TOPICS_NAMED_MAX = 5

/** Why the other nodes could not take over the node's replicas; undefined: they can. */
export function leaveObstacle(
  image: MetadataImage,
  nodeId: NodeId,
  broker: BrokerConfigs,
): string | undefined {
  const staying = placementNodes(image, () => true).filter((node) => node.nodeId !== nodeId)
  if (staying.length === 0) return `Node ${nodeId} can't be removed: no other node would remain.`
  const machines = machineCount(staying)
  const tooWide = [...image.topics.values()]
    .filter((topic) => !followsClusterSize(topic, broker))
    .filter(({ partitions }) => partitions.some((one) => replicationFactorOf(one) > machines))
    .map(({ name }) => name)
    .toSorted()
  if (tooWide.length === 0) return undefined
  const more = tooWide.length - TOPICS_NAMED_MAX
  const names =
    tooWide.slice(0, TOPICS_NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
  const unit = machines === staying.length ? 'node' : 'machine'
  return (
    `Node ${nodeId} can't be removed: ${machines} ${unit}${machines === 1 ? '' : 's'} would remain, fewer than the ` +
    `replication factor of ${names}. Add a node first, or lower the replication factor.`
  )
}

/** What still depends on a leaving node; undefined: nothing does. `founders` vote on the metadata until a change is recorded. */
export function removalObstacle(
  image: MetadataImage,
  nodeId: NodeId,
  founders: readonly NodeId[],
): string | undefined {
  const group = image.metadataGroup
  const voters =
    group === undefined ? founders : nodeIdsOf([...holdersOf(group), ...targetOf(group)])
  if (voters.includes(nodeId)) return `Node ${nodeId} is still a metadata voter.`
  for (const { name, partitions } of image.topics.values()) {
    const held = partitions.find(({ replicas }) => replicas.includes(nodeId))
    if (held !== undefined) return `Node ${nodeId} still holds a replica of ${name}-${held.index}.`
  }
  return undefined
}
