// Builds a balance plan from the live cluster, and submits a plan as reassignments. Used by the admin command and the
// automatic balancer.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommandResult } from '../commands.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataView } from '../metadata/metadata-view.ts'
import { membershipOf, nodeIdsOf, targetVotersOf } from '../reassignment/membership.ts'
import { type BalancePlan, runPausableWork, planBalance } from './planner.ts'
import type { ReplicaChange } from './replica-choice.ts'
import { type ClusterProbe, DISK_HEADROOM, fetchClusterLoad } from './cluster-load.ts'

export type BalanceProposal =
  /** `mayPass` marks an obstacle that may be transient, such as an election or a brief node outage. */
  | { readonly obstacle: string; readonly mayPass?: true }
  | { readonly obstacle?: undefined; readonly plan: BalancePlan; readonly notes: readonly string[] }

/**
 * Plans a balance, or returns an obstacle if a node is leaving or down or a partition is offline, because the plan
 * would soon be obsolete.
 */
export async function proposeBalance(
  image: MetadataImage,
  probe: ClusterProbe,
  timers: Pick<Timers, 'soon'>,
): Promise<BalanceProposal> {
  const leaving = [...image.members.values()].find((member) => member.leaving)
  if (leaving !== undefined) {
    return { obstacle: `Node ${leaving.nodeId} is being removed. Balance when it is gone.` }
  }
  const { nodes, partitions, silent } = await fetchClusterLoad(image, probe, timers)
  const missed = silent.find((id) => partitions.some(({ replicas }) => replicas.includes(id)))
  if (missed !== undefined) {
    return { obstacle: `Node ${missed} does not respond. Start it or remove it, then balance.`, mayPass: true }
  }
  // An unknown size means that the partition has no leader. That is normal during a reassignment, so ignore moving
  // partitions.
  if (partitions.some(({ isMeasured, isMoving }) => !isMeasured && !isMoving)) {
    return {
      obstacle: 'A partition has no leader. Balance when "chronik cluster status" shows none as offline.',
      mayPass: true,
    }
  }
  const present = nodes.filter(({ nodeId }) => !silent.includes(nodeId))
  // A pinned partition counts towards its nodes' load, but the plan does not move it.
  const pinned = partitions.map((partition) => (partition.isMoving ? { ...partition, isPinned: true } : partition))
  const plan = await runPausableWork(planBalance({ nodes: present, partitions: pinned }), timers)
  const notes = nodes.flatMap(({ nodeId, spareBytes, isDraining }) => {
    if (isDraining === true) return [`Node ${nodeId} gets no replicas: it is drained.`]
    return spareBytes >= 0 ? [] : [`Node ${nodeId} gets no replicas: ${whyNot(nodeId, probe)}.`]
  })
  return { plan, notes }
}

function whyNot(nodeId: NodeId, probe: ClusterProbe): string {
  if (!probe.isUp(nodeId)) return 'it is down'
  if (!probe.takesReplicas(nodeId)) return 'it is recovering, or its disk is full or stalled'
  return `less than ${DISK_HEADROOM * 100}% of its disk is free`
}

/** The maximum number of reassignments in one controller command. */
export const REASSIGNMENTS_PER_BATCH = 1_000

export interface SubmitMovesResult {
  readonly started: number
  /** The first refusal. The batches after it were not submitted. */
  readonly refusal: (CommandResult & { readonly topic: string }) | undefined
}

/** Submits the moves as reassignments, skipping partitions that were deleted or reassigned after the plan was made. */
export async function submitMoves(
  controller: Pick<MetadataView, 'image' | 'alterReassignments'>,
  moves: readonly ReplicaChange[],
): Promise<SubmitMovesResult> {
  let started = 0
  for (let at = 0; at < moves.length; at += REASSIGNMENTS_PER_BATCH) {
    const batch = moves
      .slice(at, at + REASSIGNMENTS_PER_BATCH)
      .filter((move) => isAsPlanned(controller.image, move))
      .map(({ topic, partition, target }) => ({ topic, partition, replicas: target }))
    if (batch.length === 0) continue
    const results = await controller.alterReassignments(batch)
    const refusals = results
      .map((result, i) => ({ ...result, topic: batch[i]!.topic }))
      .filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
    started += results.length - refusals.length
    if (refusals.length > 0) return { started, refusal: refusals[0] }
  }
  return { started, refusal: undefined }
}

function isAsPlanned({ topics }: MetadataImage, move: ReplicaChange): boolean {
  const partition = topics.get(move.topic)?.partitions[move.partition]
  if (partition === undefined) return false
  return nodeIdsOf(targetVotersOf(membershipOf(partition))).join() === move.replicas.join()
}
