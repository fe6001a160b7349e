// Three share group RPCs between nodes. A new partition leader asks earlier leaders to hand over their record locks, by
// storing them with the share coordinator (decision 0134). A former leader forwards acknowledgements to the current
// one. Any node asks the leader to list its locked or retrying jobs.

import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import { defineRpc, type RpcRequestOf, type RpcResponseOf } from '#log/peers/define-rpc.ts'
import { emptyBody, structBody } from '#log/peers/rpc-bodies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  array,
  bool,
  field,
  int8,
  int16,
  int32,
  int64,
  nullable,
  string,
  struct,
  uuid,
} from '#foundation/protocol/schema.ts'
import type { Acknowledgement } from './delivery/acknowledgements.ts'
import type { SharePartitions } from './delivery/share-partitions.ts'
import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareCluster,
  type ShareErrorStatus,
  type SharePartitionId,
} from './ports.ts'

const ID = field('id', struct([field('groupId', string), field('topicId', uuid), field('partition', int32)]))

/**
 * The response comes once the node has stored the last state that it had of these share partitions in an earlier leader
 * epoch.
 */
export const HAND_OVER_RPC = defineRpc({
  name: 'SHARE_QUEUES',
  kind: 0,
  request: structBody('HandOverRequest', [field('partitions', array(struct([ID, field('leaderEpoch', int32)])))]),
  response: emptyBody,
})

export const FORWARD_ACKNOWLEDGEMENTS_RPC = defineRpc({
  name: 'SHARE_QUEUES',
  kind: 1,
  request: structBody('ForwardAcknowledgementsRequest', [
    ID,
    field('memberId', string),
    field(
      'acknowledgements',
      array(struct([field('firstOffset', int64), field('lastOffset', int64), field('type', int8)])),
    ),
  ]),
  response: structBody('ForwardAcknowledgementsResponse', [
    field('errorCode', int16),
    field('errorMessage', nullable(string)),
  ]),
})

export const LIST_JOBS_RPC = defineRpc({
  name: 'SHARE_QUEUES',
  kind: 2,
  request: structBody('ListJobsRequest', [ID, field('isActive', bool), field('limit', int32)]),
  response: structBody('ListJobsResponse', [
    field('errorCode', int16),
    field(
      'jobs',
      array(
        struct([
          field('offset', int64),
          field('deliveryCount', int16),
          field('memberId', string),
          field('dueAtMs', int64),
        ]),
      ),
    ),
  ]),
})

type Succession = RpcRequestOf<typeof HAND_OVER_RPC>['partitions'][number]
type ListJobsRequest = RpcRequestOf<typeof LIST_JOBS_RPC>
type ListJobsResponse = RpcResponseOf<typeof LIST_JOBS_RPC>

/** A former leader that takes longer is treated as crashed. */
const HAND_OVER_TIMEOUT_MS = 3_000
const CALL_TIMEOUT_MS = 9_000
/** More than a member can hold. */
const FORWARDED_SPANS_MAX = 20_000

export class QueueRpc {
  readonly #env: Pick<Env, 'timers'>
  readonly #cluster: ShareCluster
  readonly #partitions: SharePartitions
  /** The requests of this event loop turn, which share one RPC to each node. */
  #next: { readonly partitions: Succession[]; readonly done: Promise<unknown> } | undefined

  constructor(env: Pick<Env, 'timers'>, cluster: ShareCluster, partitions: SharePartitions) {
    this.#env = env
    this.#cluster = cluster
    this.#partitions = partitions
    HAND_OVER_RPC.serve(cluster.calls, (request) => this.#handOver(request.partitions))
    FORWARD_ACKNOWLEDGEMENTS_RPC.serve(cluster.calls, ({ id, memberId, acknowledgements }) =>
      partitions.withState(id, (partition) => partition.acknowledge(memberId, acknowledgements)),
    )
    LIST_JOBS_RPC.serve(cluster.calls, (request) => this.#listJobs(request))
  }

  /**
   * Resolves once every live node, this one included, has stored the locks that it held as an earlier leader, or is out
   * of time.
   */
  async awaitHandOver(id: SharePartitionId, leaderEpoch: number): Promise<void> {
    this.#next ??= { partitions: [], done: nextTurn(this.#env.timers).then(() => this.#askAll()) }
    this.#next.partitions.push({ id, leaderEpoch })
    await this.#next.done
  }

  /** For Kafka's clients, which send an acknowledgement only to the node that delivered the record. */
  async forward(
    id: SharePartitionId,
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
  ): Promise<ShareErrorStatus> {
    const { calls, nodeId } = this.#cluster
    const leader = this.#cluster.leaderOf(id)
    if (calls === undefined || leader === undefined || leader === nodeId) return SHARE_NOT_LEADER
    if (acknowledgements.length > FORWARDED_SPANS_MAX) return SHARE_NOT_LEADER
    // The RPC has no results, and an acknowledgement must not be stored without its result.
    if (acknowledgements.some(({ result }) => result)) return SHARE_NOT_LEADER
    const request = { id, memberId, acknowledgements }
    const response = await FORWARD_ACKNOWLEDGEMENTS_RPC.tryCall(calls, leader, request, CALL_TIMEOUT_MS)
    return response?.errorCode === ErrorCode.NONE ? SHARE_SUCCESS : SHARE_NOT_LEADER
  }

  /** Returns undefined if the leader can't say. */
  async listJobs(request: ListJobsRequest): Promise<ListJobsResponse['jobs'] | undefined> {
    const { calls, nodeId } = this.#cluster
    const leader = this.#cluster.leaderOf(request.id)
    if (leader === undefined) return undefined
    const response = await (leader === nodeId || calls === undefined
      ? this.#listJobs(request)
      : LIST_JOBS_RPC.tryCall(calls, leader, request, CALL_TIMEOUT_MS))
    return response?.errorCode === ErrorCode.NONE ? response.jobs : undefined
  }

  #askAll(): Promise<unknown> {
    const { partitions } = this.#next!
    this.#next = undefined
    const { calls } = this.#cluster
    const peers = calls === undefined ? [] : this.#cluster.livePeers()
    const asked = peers.map((node) => HAND_OVER_RPC.tryCall(calls!, node, { partitions }, HAND_OVER_TIMEOUT_MS))
    return Promise.all([...asked, raceTimeout(this.#env.timers, this.#handOver(partitions), HAND_OVER_TIMEOUT_MS)])
  }

  async #handOver(partitions: readonly Succession[]): Promise<null> {
    await Promise.all(partitions.map(({ id, leaderEpoch }) => this.#partitions.handOver(id, leaderEpoch)))
    return null
  }

  async #listJobs({ id, isActive, limit }: ListJobsRequest): Promise<ListJobsResponse> {
    let jobs: ListJobsResponse['jobs'] = []
    const { errorCode } = await this.#partitions.withState(id, (partition) => {
      jobs = partition.jobs(isActive, limit)
      return SHARE_SUCCESS
    })
    return { errorCode, jobs }
  }
}
