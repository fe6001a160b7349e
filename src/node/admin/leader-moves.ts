// Operator-initiated leadership changes: transferring one partition, or draining a node, which moves all leaderships
// off it. A drain is recorded in the cluster metadata, and each node acts on it (`broker/leader-balancer.ts`).

import type { AdminError, AdminResult, LeaderTransferResult } from './cluster-admin.ts'
import { asNodeId, type LogId, type NodeId } from '#foundation/base/brand.ts'
import { betterLeadersOf } from '#kafka/controller/leader-racks.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf, type PartitionImage, type TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { membershipOf, nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import type { Clock, Timers } from '#foundation/env/env.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Leader, ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { SINGLE_NODE_LEADER_MOVER, type LeaderMover } from './node-cluster-admin.ts'

/** How long to wait for this node to learn of the new leader. */
const HEARD_MS_MAX = 1_000
const HEARD_RETRY_MS = 10

export interface ClusterLeaderMoverOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly host: ReplicatedLogHost
  readonly controller: MetadataView
}

export class ClusterLeaderMover implements LeaderMover {
  readonly #parts: ClusterLeaderMoverOptions

  constructor(parts: ClusterLeaderMoverOptions) {
    this.#parts = parts
  }

  withController(controller: MetadataView): LeaderMover {
    return new ClusterLeaderMover({ ...this.#parts, controller })
  }

  async transfer(
    topic: TopicImage,
    partition: PartitionImage,
    wanted: number | undefined,
  ): Promise<AdminResult<LeaderTransferResult>> {
    const { host } = this.#parts
    const name = `${topic.name}-${partition.index}`
    const id = logIdOf(topic, partition.index)
    const leader = host.leaderOf(id)
    if (leader === undefined) {
      return failed('NO_LEADER', `${name} has no leader: a majority of its replicas is unavailable`)
    }
    if (wanted === leader.nodeId) return done(leader)
    const voters = nodeIdsOf(membershipOf(partition).voters)
    if (voters.length === 1) return SINGLE_NODE_LEADER_MOVER.transfer(topic, partition, wanted)
    const to = wanted === undefined ? this.#choose(topic, id, voters, leader) : asNodeId(wanted)
    if (to === undefined) {
      return failed('TARGET_UNFIT', `no other replica of ${name} is up and in sync`)
    }
    switch (await host.transferLeadership(id, to)) {
      case 'done':
        return done(await this.#waitForNewLeader(id, { nodeId: to, epoch: leader.epoch }))
      case 'target-unfit':
        return failed(
          'TARGET_UNFIT',
          `node ${to} can't lead ${name} now: it is down, demoted, damaged or lagging, or its disk is full or stalled`,
        )
      case 'not-leader':
        return failed('NO_LEADER', `node ${leader.nodeId} lost the leadership of ${name} in the meantime; try again`)
      case 'timed-out':
        return failed(
          'TIMED_OUT',
          `node ${to} did not become the leader of ${name} in time; the transfer may still complete`,
        )
    }
  }

  async setDraining(nodeId: number, draining: boolean): Promise<AdminResult<void>> {
    const { controller } = this.#parts
    const { errorCode, errorMessage } = await controller.setDraining(asNodeId(nodeId), draining)
    if (errorCode === ErrorCode.NONE) return { ok: true, value: undefined }
    // NOT_CONTROLLER means that the change definitely did not happen, so do not report it as TIMED_OUT (unknown
    // outcome).
    if (errorCode === ErrorCode.NOT_CONTROLLER) {
      return failed(
        'NO_LEADER',
        controller.controllerId === undefined
          ? 'no controller is known: a majority of the nodes is down or unreachable'
          : 'the controller has just changed; try again',
      )
    }
    const unknown = errorCode === ErrorCode.BROKER_NOT_AVAILABLE
    return failed(unknown ? 'UNKNOWN_NODE' : 'TIMED_OUT', errorMessage ?? `error ${errorCode}`)
  }

  /**
   * Returns the preferred replica or, if that already leads, the first other eligible replica. A node is not eligible
   * while it is drained, or demoted for bad health.
   */
  #choose(topic: TopicImage, id: LogId, replicas: readonly NodeId[], leader: Leader): NodeId | undefined {
    const { host, controller } = this.#parts
    const [preferred] = betterLeadersOf(controller, topic, { replicas, leader: leader.nodeId })
    if (preferred !== undefined) return preferred
    return host
      .inSync(id, replicas)
      .find(
        (node) =>
          node !== leader.nodeId &&
          host.isLeaderEligible(node) &&
          !host.isDemoted(node) &&
          !controller.image.draining.has(node),
      )
  }

  /** Waits until this node learns of the new leader. Returns `guess` on timeout. */
  async #waitForNewLeader(id: LogId, guess: Leader): Promise<Leader> {
    const { env, host } = this.#parts
    const loop = new RetryLoop(env, { delay: HEARD_RETRY_MS, timeoutMs: HEARD_MS_MAX })
    do {
      const leader = host.leaderOf(id)
      if (leader !== undefined && leader.epoch > guess.epoch) return leader
    } while (await loop.again())
    return guess
  }
}

function done({ nodeId, epoch }: Leader): AdminResult<LeaderTransferResult> {
  return { ok: true, value: { leader: nodeId, leaderEpoch: epoch } }
}

function failed(code: AdminError['code'], message: string): AdminResult<never> {
  return { ok: false, error: { code, message } }
}
