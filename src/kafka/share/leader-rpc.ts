// The share group RPC to a partition's leader: append dead letters, resume pending ones, and get statistics that only
// the leader has. Calls to this node itself bypass the network.

import type { NodeId } from '#foundation/base/brand.ts'
import type { OrderBlock } from '#foundation/base/features/order-terms.ts'
import { defineRpc, type RpcRequestOf, type RpcResponseOf } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { orderBlockSchema } from '#foundation/protocol/order-block.ts'
import {
  array,
  bool,
  bytes,
  field,
  int16,
  int32,
  int64,
  nullable,
  string,
  struct,
  uuid,
} from '#foundation/protocol/schema.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { ShareCluster, ShareErrorStatus, SharePartitionId, ShareSourceReplica } from './ports.ts'

const CALL_TIMEOUT_MS = 15_000
const RESUMES_PER_CALL_MAX = 1000

const leaderCallRequest = structBody('SharePartitionRequest', [
  field('appends', array(struct([field('topicId', uuid), field('partition', int32), field('batch', bytes)]))),
  field(
    'describes',
    array(
      struct([
        field('groupId', string),
        field('topicId', uuid),
        field('partition', int32),
        field('startOffset', int64),
      ]),
    ),
  ),
  field('resumes', array(struct([field('groupId', string), field('topicId', uuid), field('partition', int32)]))),
])

const leaderCallResponse = structBody('SharePartitionResponse', [
  field('appended', array(struct([field('errorCode', int16), field('errorMessage', nullable(string))]))),
  field(
    'described',
    array(
      struct([
        field('logStartOffset', int64),
        field('endOffset', int64),
        // The offsets from `startOffset` on that hold nothing to deliver, such as markers and deleted records.
        field('skipped', int64),
        field('inFlight', int64),
        field('deadLetterError', nullable(string)),
        // -1 unless the share partition is loaded.
        field('retrying', int64, { tag: 0, default: -1 }),
        // No new record is delivered, because too many wait for a retry.
        field('isFullOfRetries', bool, { tag: 1 }),
        // The share partition's gate holds records back.
        field('isLimited', bool, { tag: 2 }),
        field('hasDueRetries', bool, { tag: 3 }),
        // Only in a topic that is ordered by key.
        field('orderBlock', nullable(orderBlockSchema), { tag: 4, default: null }),
      ]),
    ),
  ),
])

export const SHARE_PARTITION_RPC = defineRpc({
  name: 'SHARE_PARTITION',
  request: leaderCallRequest,
  response: leaderCallResponse,
})

type CallRequest = RpcRequestOf<typeof SHARE_PARTITION_RPC>
type Described = CallRequest['describes'][number]
type CallResponse = RpcResponseOf<typeof SHARE_PARTITION_RPC>
export type ShareLeaderStats = CallResponse['described'][number]

interface LedSharePartitions {
  /** Returns the share partition if it is in memory. */
  get(
    id: SharePartitionId,
  ):
    | {
        readonly acquiredCount: number
        readonly retryingCount: number
        readonly isFullOfRetries: boolean
        readonly hasDueRetries?: boolean
        readonly gate: { readonly isLimiting: boolean } | undefined
        readonly deadLetterError: string | null
        readonly records?: { findBlock(): OrderBlock | undefined } | undefined
      }
    | undefined
  resumeDeadLetters(id: SharePartitionId, source: ShareSourceReplica): void
}

const NO_REQUEST: CallRequest = { appends: [], describes: [], resumes: [] }
const UNKNOWN: ShareLeaderStats = {
  logStartOffset: -1,
  endOffset: -1,
  skipped: 0,
  inFlight: -1,
  deadLetterError: null,
  retrying: -1,
  isFullOfRetries: false,
  isLimited: false,
  hasDueRetries: false,
  orderBlock: null,
}
const NO_LEADER: ShareErrorStatus = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null }

export class ShareLeaderRpc {
  readonly #cluster: ShareCluster
  readonly #partitions: () => LedSharePartitions

  constructor(cluster: ShareCluster, partitions: () => LedSharePartitions) {
    this.#cluster = cluster
    this.#partitions = partitions
    SHARE_PARTITION_RPC.serve(cluster.calls, (request) => this.#serve(request))
  }

  /** Resolves with NONE once the batch is committed. After an error, the batch may still be in the log. */
  async append(to: ShareTopicPartition, batch: Uint8Array): Promise<ShareErrorStatus> {
    const response = await this.#call(this.#cluster.leaderOf(to), { ...NO_REQUEST, appends: [{ ...to, batch }] })
    return (response?.appended[0] as ShareErrorStatus | undefined) ?? NO_LEADER
  }

  /** Returns the leaders' statistics in the order of `ids`, with -1 where no leader responds. */
  async describe(ids: readonly Described[]): Promise<ShareLeaderStats[]> {
    const figures = ids.map(() => UNKNOWN)
    const byLeader = Map.groupBy(ids.keys(), (i) => this.#cluster.leaderOf(ids[i]!))
    const asked = Array.from(byLeader, async ([leader, positions]) => {
      const response = await this.#call(leader, { ...NO_REQUEST, describes: positions.map((i) => ids[i]!) })
      response?.described.forEach((stats, i) => (figures[positions[i]!] = stats))
    })
    await Promise.all(asked)
    return figures
  }

  /**
   * Asks the leaders to write these share partitions' pending dead letters. Failures are ignored, because the share
   * coordinator repeats the request periodically.
   */
  resumeDeadLetters(ids: readonly SharePartitionId[]): void {
    for (const [leader, led] of Map.groupBy(ids, (id) => this.#cluster.leaderOf(id))) {
      for (let i = 0; i < led.length; i += RESUMES_PER_CALL_MAX) {
        void this.#call(leader, { ...NO_REQUEST, resumes: led.slice(i, i + RESUMES_PER_CALL_MAX) })
      }
    }
  }

  async #call(node: NodeId | undefined, request: CallRequest): Promise<CallResponse | undefined> {
    const { calls, nodeId } = this.#cluster
    if (node === undefined) return undefined
    if (node === nodeId || calls === undefined) return this.#serve(request)
    return SHARE_PARTITION_RPC.tryCall(calls, node, request, CALL_TIMEOUT_MS)
  }

  async #serve({ appends, describes, resumes }: CallRequest): Promise<CallResponse> {
    for (const id of resumes) {
      const source = this.#cluster.source(id)
      if (source !== undefined) this.#partitions().resumeDeadLetters(id, source)
    }
    // Copy the batch out of the RPC frame, because the log takes ownership of the bytes.
    const appended = appends.map(async (to) => this.#cluster.source(to)?.append(new Uint8Array(to.batch)) ?? NO_LEADER)
    const described = describes.map((id) => this.#describe(id))
    return { appended: await Promise.all(appended), described: await Promise.all(described) }
  }

  async #describe({ startOffset, ...id }: Described): Promise<ShareLeaderStats> {
    const source = this.#cluster.source(id)
    if (source === undefined || (await source.confirmLeadership()) !== ErrorCode.NONE) return UNKNOWN
    const isolation = this.#cluster.shareConfigs(id)['share.isolation.level']
    const from = Math.max(startOffset, source.logStartOffset)
    // Offsets deleted by retention also count as skipped.
    const skipped =
      startOffset < 0 ? 0 : from - startOffset + (await source.countSkipped(from, isolation === 'read_committed'))
    const loaded = this.#partitions().get(id)
    return {
      retrying: loaded?.retryingCount ?? -1,
      isFullOfRetries: loaded?.isFullOfRetries === true,
      hasDueRetries: loaded?.hasDueRetries === true,
      isLimited: loaded?.gate?.isLimiting === true,
      orderBlock: loaded?.records?.findBlock() ?? null,
      skipped,
      logStartOffset: source.logStartOffset,
      endOffset: source.endOffset(false),
      inFlight: loaded?.acquiredCount ?? 0,
      deadLetterError: loaded?.deadLetterError ?? null,
    }
  }
}
