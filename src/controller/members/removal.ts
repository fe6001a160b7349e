// When a node may begin to leave, and when it may be removed.

import type { NodeId } from '../../base/brand.ts'
import type { MetadataImage } from '../metadata-image.ts'
import { isLeaving } from './member-image.ts'

const TOPICS_NAMED_MAX = 5

/** Why the other nodes could not take over the node's replicas; undefined: they can. */
export function leaveObstacle(image: MetadataImage, nodeId: NodeId): string | undefined {
  const staying = [...image.brokers.values()].filter(
    (broker) => broker.nodeId !== nodeId && !isLeaving(image, broker.nodeId),
  )
  if (staying.length === 0) return `Node ${nodeId} can't be removed: no other node would remain.`
  const machines = new Set(staying.map(({ nodeId: id }) => image.members.get(id)?.machine ?? id))
    .size
  const tooWide = [...image.topics.values()]
    .filter(({ partitions }) => partitions.some(({ replicas }) => replicas.length > machines))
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

/** What still depends on a leaving node; undefined: nothing does. */
export function removalObstacle(
  image: MetadataImage,
  nodeId: NodeId,
  metadataVoters: readonly NodeId[],
): string | undefined {
  if (metadataVoters.includes(nodeId)) return `Node ${nodeId} is still a metadata voter.`
  for (const { name, partitions } of image.topics.values()) {
    const held = partitions.find(({ replicas }) => replicas.includes(nodeId))
    if (held !== undefined) return `Node ${nodeId} still holds a replica of ${name}-${held.index}.`
  }
  return undefined
}
