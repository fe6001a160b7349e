// What a node asks the leader of a partition on behalf of share groups (`CallMethod.SHARE_PARTITION`): to append dead letters, and for
// the figures that only the leader has. A request to this node itself takes no RPC.

import type { NodeId } from '../base/brand.ts'
import { CallError } from '../cluster/calls.ts'
import { CallMethod } from '../cluster/methods.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { decodeVersioned, encodeVersioned, type ValueOf, versioned } from '../protocol/message.ts'
import {
  array,
  bytes,
  field,
  int16,
  int32,
  int64,
  nullable,
  string,
  struct,
  uuid,
} from '../protocol/schema.ts'
import type { ShareTopicPartition } from '../protocol/share-state-port.ts'
import type { ShareCluster, ShareOutcome, SharePartitionId } from './ports.ts'

const CALL_TIMEOUT_MS = 15_000

const callRequest = versioned({
  name: 'SharePartitionRequest',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field(
      'appends',
      array(struct([field('topicId', uuid), field('partition', int32), field('batch', bytes)])),
    ),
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
  ],
})

const callResponse = versioned({
  name: 'SharePartitionResponse',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field(
      'appended',
      array(struct([field('errorCode', int16), field('errorMessage', nullable(string))])),
    ),
    field(
      'described',
      array(
        struct([
          field('logStartOffset', int64),
          field('endOffset', int64),
          field('skipped', int64),
          field('inFlight', int64),
          field('deadLetterError', nullable(string)),
        ]),
      ),
    ),
  ],
})

type CallRequest = ValueOf<typeof callRequest>
type Described = CallRequest['describes'][number]
type CallResponse = ValueOf<typeof callResponse>
export type LeaderFigures = CallResponse['described'][number]

/** What the leader has in memory of a share partition. */
type FindLoaded = (
  id: SharePartitionId,
) => { readonly acquiredCount: number; readonly deadLetterError: string | null } | undefined

const UNKNOWN: LeaderFigures = {
  logStartOffset: -1,
  endOffset: -1,
  skipped: 0,
  inFlight: -1,
  deadLetterError: null,
}
const NO_LEADER: ShareOutcome = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null }

export class ShareLeaderCalls {
  readonly #cluster: ShareCluster
  readonly #findLoaded: FindLoaded

  constructor(cluster: ShareCluster, findLoaded: FindLoaded) {
    this.#cluster = cluster
    this.#findLoaded = findLoaded
    cluster.calls?.handle(CallMethod.SHARE_PARTITION, async (_from, body) =>
      encodeVersioned(callResponse, 0, await this.#serve(decodeVersioned(callRequest, body).value)),
    )
  }

  /** Resolves with 0 once the batch is committed. After an error it may be in the log all the same. */
  async append(to: ShareTopicPartition, batch: Uint8Array): Promise<ShareOutcome> {
    const response = await this.#call(this.#cluster.leaderOf(to), {
      appends: [{ ...to, batch }],
      describes: [],
    })
    return (response?.appended[0] as ShareOutcome | undefined) ?? NO_LEADER
  }

  /** In the order given; -1 where no leader responds. */
  async describe(ids: readonly Described[]): Promise<LeaderFigures[]> {
    const figures = ids.map(() => UNKNOWN)
    const byLeader = Map.groupBy(ids.keys(), (i) => this.#cluster.leaderOf(ids[i]!))
    const asked = Array.from(byLeader, async ([leader, positions]) => {
      const response = await this.#call(leader, {
        appends: [],
        describes: positions.map((i) => ids[i]!),
      })
      response?.described.forEach((one, i) => (figures[positions[i]!] = one))
    })
    await Promise.all(asked)
    return figures
  }

  async #call(node: NodeId | undefined, request: CallRequest): Promise<CallResponse | undefined> {
    const { calls, nodeId } = this.#cluster
    if (node === undefined) return undefined
    if (node === nodeId || calls === undefined) return this.#serve(request)
    try {
      const body = encodeVersioned(callRequest, 0, request)
      return decodeVersioned(
        callResponse,
        await calls.call(node, CallMethod.SHARE_PARTITION, body, CALL_TIMEOUT_MS),
      ).value
    } catch (error) {
      if (error instanceof CallError) return undefined
      throw error
    }
  }

  async #serve({ appends, describes }: CallRequest): Promise<CallResponse> {
    // The log takes the bytes over, so they must not be part of a frame.
    const appended = appends.map(
      async (to) => this.#cluster.source(to)?.append(new Uint8Array(to.batch)) ?? NO_LEADER,
    )
    const described = describes.map((id) => this.#describe(id))
    return { appended: await Promise.all(appended), described: await Promise.all(described) }
  }

  async #describe({ startOffset, ...id }: Described): Promise<LeaderFigures> {
    const source = this.#cluster.source(id)
    if (source === undefined || (await source.confirmLeadership()) !== ErrorCode.NONE)
      return UNKNOWN
    const isolation = this.#cluster.groupConfigs(id.groupId)['share.isolation.level']
    const skipped =
      startOffset < 0 ? 0 : await source.countSkipped(startOffset, isolation === 'read_committed')
    const loaded = this.#findLoaded(id)
    return {
      skipped,
      logStartOffset: source.logStartOffset,
      endOffset: source.endOffset(false),
      inFlight: loaded?.acquiredCount ?? 0,
      deadLetterError: loaded?.deadLetterError ?? null,
    }
  }
}
