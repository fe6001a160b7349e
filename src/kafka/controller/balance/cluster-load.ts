// Gathers what the planners of reassignments need: the placement from the metadata, and sizes and free disk space from
// the nodes.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { cellsOf } from '#foundation/base/cells.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import { isLeaving } from '../members/member-image.ts'
import { logIdOf, type MetadataImage } from '../metadata/metadata-image.ts'
import { machineNameOf } from '../placement.ts'
import { addingReplicas, membershipOf, nodeIdsOf, targetVotersOf } from '../reassignment/membership.ts'
import type { BalanceNode, BalancePartition } from './replica-layout.ts'
import type { BalanceInput } from './planner.ts'

export interface DiskUsage {
  readonly freeBytes: number
  readonly totalBytes: number
}

/** Queries the health, disk usage and partition sizes of the cluster's nodes, as seen from this node. */
export interface ClusterProbe {
  isUp(nodeId: NodeId): boolean
  /** Whether the node avoids leadership because of bad health. */
  isDemoted(nodeId: NodeId): boolean
  /** Whether the node can take new replicas: it is up, is not recovering from data loss, and has a responsive disk. */
  takesReplicas(nodeId: NodeId): boolean
  /** Resolves with undefined if the node does not respond. */
  diskOf(nodeId: NodeId): Promise<DiskUsage | undefined>
  /** The size of each leader's replica. A partition is missing if it has no leader, or its leader does not respond. */
  sizesOf(ids: readonly LogId[]): Promise<ReadonlyMap<LogId, number>>
}

export interface PartitionLoad extends BalancePartition {
  readonly isMoving: boolean
  /** False if no leader reported the size. Then `bytes` is 0 and the partition is pinned. */
  readonly isMeasured: boolean
}

/**
 * The nodes and partitions of the cluster, as if all running reassignments had finished. A node that can't take
 * replicas has negative `spareBytes`.
 */
export interface ClusterLoadSnapshot extends BalanceInput {
  readonly partitions: readonly PartitionLoad[]
  /** Brokers that are down, or did not report their disks. */
  readonly silent: readonly NodeId[]
}

/** The fraction of each disk that plans keep free. */
export const DISK_HEADROOM = 0.1

export async function fetchClusterLoad(
  image: MetadataImage,
  probe: ClusterProbe,
  timers: Pick<Timers, 'soon'>,
): Promise<ClusterLoadSnapshot> {
  const turns = new Turns(timers)
  const ids: LogId[] = []
  for (const topic of image.topics.values()) {
    await turns.take(topic.partitions.length / 10)
    for (const { index } of topic.partitions) ids.push(logIdOf(topic, index))
  }
  const brokers = [...image.brokers.values()].toSorted((a, b) => a.nodeId - b.nodeId)
  const [sizes, disks] = await Promise.all([
    probe.sizesOf(ids),
    Promise.all(brokers.map(({ nodeId }) => probe.diskOf(nodeId))),
  ])
  const partitions: PartitionLoad[] = []
  const incomingBytes = new Map<NodeId, number>()
  // Sorted, so that every node makes the same plan, in whatever order it learned of the topics.
  for (const name of [...image.topics.keys()].sort()) {
    const topic = image.topics.get(name)!
    for await (const partition of turns.each(topic.partitions)) {
      const group = membershipOf(partition)
      const size = sizes.get(logIdOf(topic, partition.index))
      for (const nodeId of addingReplicas(partition)) {
        incomingBytes.set(nodeId, (incomingBytes.get(nodeId) ?? 0) + (size ?? 0))
      }
      partitions.push({
        topic: name,
        partition: partition.index,
        replicas: nodeIdsOf(targetVotersOf(group)),
        bytes: size ?? 0,
        isMoving: group.reassignment !== undefined,
        isMeasured: size !== undefined,
        isPinned: size === undefined,
      })
    }
  }
  const machines = brokers.map(({ nodeId }) => machineNameOf(image, nodeId))
  const cells = cellsOf(image.members.values())
  const nodes = brokers.map(({ nodeId, rack }, i): BalanceNode => {
    const [disk, machine, cell] = [disks[i], machines[i]!, cells.get(nodeId) ?? 0]
    if (disk === undefined || !probe.takesReplicas(nodeId) || isLeaving(image, nodeId)) {
      return { nodeId, rack, machine, cell, spareBytes: -1 }
    }
    // Divide the free space among the nodes of one machine, because they may share a disk.
    const sharers = machines.filter((other) => other === machine).length
    const usableBytes = (disk.freeBytes - DISK_HEADROOM * disk.totalBytes) / sharers
    const spareBytes = usableBytes - (incomingBytes.get(nodeId) ?? 0)
    return { nodeId, rack, machine, cell, spareBytes, isDraining: image.draining.has(nodeId) }
  })
  const silent = brokers.filter((_, i) => disks[i] === undefined).map(({ nodeId }) => nodeId)
  return { nodes, partitions, silent }
}
