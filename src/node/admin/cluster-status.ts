// Computes the cluster status, with partition health totals and leader counts per node, and the paginated partition
// list.

import type { Survival } from '#foundation/base/features/survival-text.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import {
  type ClusterAdmin,
  type ClusterOverview,
  isOffline,
  isUnderReplicated,
  type NodeView,
  type PartitionView,
  votingReplicas,
} from './cluster-admin.ts'
import { selectSortedNamePage } from './names.ts'
import { tallySurvival } from './survival/survival-tally.ts'

export interface ClusterStatus extends Omit<ClusterOverview, 'nodes'> {
  readonly nodes: readonly NodeStatus[]
  readonly partitions: PartitionTotals
  /** How many more nodes, whichever they are, can fail while every partition stays writable. */
  readonly spareNodes: number
  /** Which racks the cluster can lose. */
  readonly survival?: Survival
  /** Set by the HTTP API if a topic that the caller may see validates its payloads. */
  readonly validatesPayloads?: true
}

export interface NodeStatus extends NodeView {
  /** The number of partitions that the node leads, and the number of replicas that it holds. */
  readonly leaders: number
  readonly replicas: number
  /** How many of the node's voting replicas are out of sync. */
  readonly behind: number
}

export interface PartitionTotals {
  readonly topics: number
  readonly total: number
  /** Partitions with a voter outside the ISR. */
  readonly underReplicated: number
  /** Partitions whose ISR is too small for `acks=all`. */
  readonly underMinInSync: number
  /** Partitions without a leader, which serve neither reads nor writes. */
  readonly offline: number
  /** Absent if no partition is being reassigned. */
  readonly reassigning?: number
  /** Partitions with two voters, which tolerate no failure. Absent if there are none. */
  readonly twoReplicas?: number
}

export interface PartitionRow extends PartitionView {
  readonly topic: string
}

export interface PartitionPage {
  readonly partitions: readonly PartitionRow[]
  /** The `after` value for the next page, or null on the last page. */
  readonly next: string | null
}

export interface PageRequest {
  readonly topic: string | undefined
  /** The last partition of the previous page, or undefined for the first page. */
  readonly after: { readonly topic: string; readonly partition: number } | undefined
  readonly limit: number
  /** Selects the topics to list. */
  readonly shows: (topic: string) => boolean
}

export async function computeClusterStatus(admin: ClusterAdmin, timers: Timers): Promise<ClusterStatus> {
  const leaders = new Map<number, number>()
  const replicas = new Map<number, number>()
  const behind = new Map<number, number>()
  const counts = { topics: 0, total: 0, underReplicated: 0, underMinInSync: 0, offline: 0 }
  let reassigning = 0
  let twoReplicas = 0
  const add = (to: Map<number, number>, nodeId: number): void => {
    to.set(nodeId, (to.get(nodeId) ?? 0) + 1)
  }
  const { view, verdict } = await tallySurvival(admin, timers, (partition) => {
    if (partition.partition === 0) counts.topics++
    counts.total++
    if (isUnderReplicated(partition)) counts.underReplicated++
    if (partition.reassignment !== undefined) reassigning++
    if (votingReplicas(partition).length === 2) twoReplicas++
    if (partition.isr.length < partition.minInSync) counts.underMinInSync++
    if (isOffline(partition)) counts.offline++
    if (partition.leader !== null) add(leaders, partition.leader)
    for (const nodeId of partition.replicas) add(replicas, nodeId)
    for (const nodeId of votingReplicas(partition)) {
      if (!partition.isr.includes(nodeId)) add(behind, nodeId)
    }
  })
  const nodes = view.nodes
    .toSorted((a, b) => a.nodeId - b.nodeId)
    .map((node) => ({
      ...node,
      leaders: leaders.get(node.nodeId) ?? 0,
      replicas: replicas.get(node.nodeId) ?? 0,
      behind: behind.get(node.nodeId) ?? 0,
    }))
  const partitions = { ...counts, ...(reassigning > 0 && { reassigning }), ...(twoReplicas > 0 && { twoReplicas }) }
  return { ...view, nodes, partitions, ...verdict }
}

/** Returns one page of partitions, sorted by topic name (by code unit) and then by index. */
export async function partitionPageOf(
  admin: ClusterAdmin,
  timers: Timers,
  { topic, after, limit, shows }: PageRequest,
): Promise<PartitionPage> {
  const turns = new Turns(timers)
  // Fetch `limit` + 2 topics: each has at least one partition, the first may be fully listed already, and one more
  // shows if a page follows.
  const names =
    topic === undefined
      ? await selectSortedNamePage(turns, [...admin.topics()].filter(shows), { from: after?.topic, limit: limit + 2 })
      : after === undefined || topic >= after.topic
        ? [topic]
        : []
  const rows: PartitionRow[] = []
  for (const name of names) {
    const from = name === after?.topic ? after.partition + 1 : 0
    for await (const partition of turns.each(admin.eachPartition(name, from))) {
      const last = rows.at(-1)
      if (last !== undefined && rows.length === limit) {
        return { partitions: rows, next: `${last.topic}/${last.partition}` }
      }
      rows.push({ topic: name, ...partition })
    }
  }
  return { partitions: rows, next: null }
}
