// Executes an operator's reassignments and balance plans. Any node can plan from its own metadata; the controller
// validates the moves.
//
// A *balance plan* lists the moves that even out replicas, bytes and leaders across the nodes. `probe` reports the
// nodes' health and disk usage. `mayName` tells whether a message may reveal a topic's name to the caller.

import type { NodeId } from '#foundation/base/brand.ts'
import { proposeBalance, REASSIGNMENTS_PER_BATCH, submitMoves } from '#kafka/controller/balance/proposal.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import {
  type MovingPartition,
  movingPartitions,
  nodeIdsOf,
  votingNodes,
  votersWithout,
} from '#kafka/controller/reassignment/membership.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AdminResult } from '../cluster-admin.ts'
import { waitForController, NodeRemoval, retryAdminOperation, type ScalingAdminOptions } from './node-removal.ts'
import { NO_CONTROLLER, type AdminRefusal, adminRefusal, redactedAdminRefusal, adminRefusalOf } from './results.ts'
import type {
  BalanceReport,
  TopicVisibilityOptions,
  PartitionFilter,
  Reassignments,
  ReassignRequest,
  RemovalOptions,
  RemovalReport,
  RemovalState,
  ScalingAdmin,
} from './scaling-admin.ts'

export class NodeScalingAdmin implements ScalingAdmin {
  readonly #parts: ScalingAdminOptions
  readonly #removal: NodeRemoval

  constructor(parts: ScalingAdminOptions) {
    this.#parts = parts
    this.#removal = new NodeRemoval(parts)
  }

  withController(controller: ScalingAdminOptions['controller']): NodeScalingAdmin {
    return new NodeScalingAdmin({ ...this.#parts, controller })
  }

  async reassignments(): Promise<Reassignments> {
    const { progress, moves } = await this.#parts.tracker.measure()
    return { progress, moves }
  }

  async reassign(request: ReassignRequest): Promise<AdminResult<{ replicas: number[] }>> {
    const { controller } = this.#parts
    // A caller may undo the move with the returned replicas, so they must include every earlier change.
    const caughtUp = await controller.catchUp()
    if (caughtUp.errorCode !== ErrorCode.NONE) return adminRefusalOf(caughtUp)
    const replicas = votingNodes(controller.image, request)
    const [result] = await controller.alterReassignments([request])
    return result!.errorCode === ErrorCode.NONE ? { ok: true, value: { replicas } } : adminRefusalOf(result!)
  }

  async cancelReassignments(
    filter: PartitionFilter,
    options: TopicVisibilityOptions = {},
  ): Promise<AdminResult<{ cancelled: number }>> {
    return (
      unknownIn(this.#parts.controller.image, filter) ??
      this.#cancel(
        ({ topic, partition }) =>
          (filter.topic ?? topic.name) === topic.name && (filter.partition ?? partition.index) === partition.index,
        options,
      )
    )
  }

  async balance({
    execute,
    mayName = () => true,
  }: TopicVisibilityOptions & { readonly execute: boolean }): Promise<AdminResult<BalanceReport>> {
    const { controller, probe, timers } = this.#parts
    if (!(await waitForController(this.#parts))) return NO_CONTROLLER
    // True if the obstacle is transient.
    let mayPass = false
    const proposed = await retryAdminOperation(
      this.#parts,
      async () => {
        const value = await proposeBalance(controller.image, probe, timers)
        if (value.obstacle === undefined) return { ok: true, value }
        mayPass = value.mayPass === true
        return adminRefusal('BALANCE_BLOCKED', value.obstacle)
      },
      () => mayPass,
    )
    if (!proposed.ok) return proposed
    const { image } = controller
    const proposal = proposed.value
    const { moves, nodes } = proposal.plan
    if (execute) {
      const { started, refusal } = await submitMoves(controller, moves)
      if (refusal !== undefined)
        return afterSome(redactedAdminRefusal(refusal.topic, refusal, mayName), started, 'started')
    }
    let [copies, bytes] = [0, 0]
    for (const move of moves) {
      copies += move.target.filter((nodeId) => !move.replicas.includes(nodeId)).length
      bytes += move.bytes
    }
    const racked = nodes.map((node) => ({ ...node, rack: image.brokers.get(String(node.nodeId))?.rack ?? null }))
    const { notes } = proposal
    return { ok: true, value: { partitions: moves.length, copies, bytes, nodes: racked, moves, notes } }
  }

  removal(nodeId: number, options = {}): Promise<AdminResult<RemovalReport>> {
    return this.#removal.describe(nodeId, options)
  }

  removeNode(nodeId: number, options = {}): Promise<AdminResult<RemovalState>> {
    return this.#removal.start(nodeId, options)
  }

  /** Undoes `removeNode`, which marks a node as leaving until its replicas have moved to other nodes. */
  async keepNode(nodeId: number, options: RemovalOptions = {}): Promise<AdminResult<RemovalState>> {
    const { controller, probe } = this.#parts
    const undone = await this.#removal.undo(nodeId, options)
    if (!undone.ok) return undone
    const kept = new Set(undone.value)
    // Cancel the moves away from the kept nodes, except those that also evacuate another leaving node, or whose
    // original nodes cannot take the replica back.
    const stays = (id: NodeId): boolean => controller.image.members.get(id)?.leaving === false
    const isUndone = ({ reassignment: { original, target } }: MovingPartition): boolean => {
      const removed = nodeIdsOf(votersWithout(original, target))
      return (
        removed.some((id) => kept.has(id)) &&
        nodeIdsOf(original).every(stays) &&
        removed.every((id) => probe.takesReplicas(id))
      )
    }
    const cancelled = await retryAdminOperation(this.#parts, () => this.#cancel(isUndone, options))
    return cancelled.ok ? { ok: true, value: { state: 'member' } } : cancelled
  }

  /** Cancels as many matching reassignments as possible, and returns the first error. */
  async #cancel(
    matches: (moving: MovingPartition) => boolean,
    { mayName = () => true }: TopicVisibilityOptions,
  ): Promise<AdminResult<{ cancelled: number }>> {
    const { controller } = this.#parts
    if (!(await waitForController(this.#parts))) return NO_CONTROLLER
    const items = [...movingPartitions(controller.image)]
      .filter(matches)
      .map(({ topic, partition }) => ({ topic: topic.name, partition: partition.index, replicas: null }))
    let cancelled = 0
    let refusal: AdminRefusal | undefined
    for (let at = 0; at < items.length; at += REASSIGNMENTS_PER_BATCH) {
      const batch = items.slice(at, at + REASSIGNMENTS_PER_BATCH)
      for (const [i, result] of (await controller.alterReassignments(batch)).entries()) {
        if (result.errorCode === ErrorCode.NONE) cancelled++
        else if (!OVER.includes(result.errorCode)) refusal ??= redactedAdminRefusal(batch[i]!.topic, result, mayName)
      }
      if (refusal !== undefined && refusal.error.code !== 'INVALID_REPLICA_ASSIGNMENT') break
    }
    if (refusal !== undefined) return afterSome(refusal, cancelled, 'cancelled')
    return { ok: true, value: { cancelled } }
  }
}

/** Errors that mean the move has finished, or its topic was deleted, since it was listed. */
const OVER: readonly number[] = [ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]

function afterSome({ error }: AdminRefusal, count: number, verb: string): AdminRefusal {
  const others = count === 0 ? '' : ` (Other reassignments ${verb}: ${count}.)`
  return adminRefusal(error.code, `${error.message}${others}`)
}

function unknownIn(image: MetadataImage, filter: PartitionFilter): AdminRefusal | undefined {
  const { topic, partition = 0 } = filter
  if (topic === undefined) return undefined
  const count = image.topics.get(topic)?.partitions.length
  if (count !== undefined && partition < count) return undefined
  const message = count === undefined ? `there is no topic ${topic}` : `${topic} has the partitions 0 to ${count - 1}`
  return adminRefusal('UNKNOWN_TOPIC_OR_PARTITION', message)
}
