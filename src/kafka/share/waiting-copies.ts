// Tells whether scheduled jobs still wait for their first delivery (decision 0166). A repeating schedule can skip an
// occurrence while its previous copy still waits, so that jobs don't pile up. The request goes to the partition's
// leader, which alone knows which records are acquired.

import { SCHEDULE_DUE_HEADER, SCHEDULE_ID_HEADER } from '#foundation/base/features/schedule-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { defineRpc, type RpcRequestOf } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { array, bool, bytes, field, int32, int64, nullable, struct, uuid } from '#foundation/protocol/schema.ts'
import { baseOffsetAt, batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { BadBatchError, openRecordCursor } from '#foundation/records/read.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import type { SharePartitions } from './delivery/share-partitions.ts'
import { SHARE_SUCCESS, type ShareCluster, type ShareSourceReplica } from './ports.ts'
import type { StateCommandResult } from './state/state-commands.ts'

export const WAITING_COPIES_RPC = defineRpc({
  name: 'SHARE_QUEUES',
  kind: 3,
  request: structBody('WaitingCopiesRequest', [
    field('topicId', uuid),
    field('partition', int32),
    field('copies', array(struct([field('offset', int64), field('id', bytes), field('dueMs', int64)]))),
  ]),
  /** Null if the node can't tell. */
  response: structBody('WaitingCopiesResponse', [field('areWaiting', nullable(array(bool)))]),
})

type Request = RpcRequestOf<typeof WAITING_COPIES_RPC>
type Copy = Request['copies'][number]

export interface WaitingCopiesOptions {
  readonly env: Pick<Env, 'timers'>
  readonly cluster: Pick<ShareCluster, 'calls' | 'nodeId' | 'leaderOf' | 'source'>
  readonly partitions: Pick<SharePartitions, 'all' | 'withState'>
  /** The committed states of all share groups in the topic. */
  readonly readersOf: (topicId: string) => Promise<StateCommandResult>
}

const CALL_TIMEOUT_MS = 5000
/** A record with more headers can't be a copy, because a batch of schedules is limited, so they are not decoded. */
const HEADERS_MAX = 101_000

export class WaitingCopies {
  readonly #options: WaitingCopiesOptions

  constructor(options: WaitingCopiesOptions) {
    this.#options = options
    WAITING_COPIES_RPC.serve(options.cluster.calls, async (request) => {
      // The ids are views of the RPC's frame.
      const copies = request.copies.map((copy) => ({ ...copy, id: new Uint8Array(copy.id) }))
      return { areWaiting: (await this.#check({ ...request, copies })) ?? null }
    })
  }

  /**
   * True for each copy that is in the log, and that no share group has received or passed. Undefined if that is not
   * known.
   */
  async ask(request: Request): Promise<readonly boolean[] | undefined> {
    const { env, cluster } = this.#options
    const leader = cluster.leaderOf(request)
    if (leader === undefined) return undefined
    if (leader === cluster.nodeId || cluster.calls === undefined)
      return raceTimeout(env.timers, this.#check(request), CALL_TIMEOUT_MS)
    return (await WAITING_COPIES_RPC.tryCall(cluster.calls, leader, request, CALL_TIMEOUT_MS))?.areWaiting ?? undefined
  }

  async #check({ topicId, partition, copies }: Request): Promise<boolean[] | undefined> {
    const { cluster, partitions, readersOf } = this.#options
    const source = cluster.source({ topicId, partition })
    if (source === undefined || (await source.confirmLeadership()) !== ErrorCode.NONE) return undefined
    let waiting = copies.filter(({ offset }) => offset >= source.logStartOffset && offset < source.endOffset(false))
    // While workers run, their share partition is loaded, and no coordinator needs to be asked.
    for (const sharePartition of partitions.all()) {
      if (sharePartition.id.topicId === topicId && sharePartition.id.partition === partition && sharePartition.isOpen)
        waiting = waiting.filter(({ offset }) => !sharePartition.hasDelivered(offset))
    }
    const readers = waiting.length === 0 ? undefined : await readersOf(topicId)
    if (readers !== undefined && readers.errorCode !== ErrorCode.NONE) return undefined
    for (const { groupId, startOffset, ...state } of readers?.states ?? []) {
      // Loading a share partition would choose its start offset.
      if (state.partition !== partition || startOffset < 0) continue
      waiting = waiting.filter(({ offset }) => offset >= startOffset)
      if (waiting.length === 0) break
      const { errorCode } = await partitions.withState({ groupId, topicId, partition }, (loaded) => {
        waiting = waiting.filter(({ offset }) => !loaded.hasDelivered(offset))
        return SHARE_SUCCESS
      })
      if (errorCode !== ErrorCode.NONE) return undefined
    }
    const stored = await storedAmong(source, waiting)
    return stored && copies.map((copy) => stored.has(copy))
  }
}

/**
 * Returns the copies that the log still holds, or undefined if a read fails. After a restore, a failover or the
 * re-creation of the topic, another record may have a copy's offset.
 */
export async function storedAmong(
  source: Pick<ShareSourceReplica, 'read'>,
  copies: readonly Copy[],
): Promise<Set<Copy> | undefined> {
  const stored = new Set<Copy>()
  const byOffset = Map.groupBy(copies, ({ offset }) => offset)
  let readTo = 0
  for (const from of [...byOffset.keys()].toSorted((a, b) => a - b)) {
    if (from < readTo) continue
    const local = await source.read(from, 1, false)
    const { errorCode, records } = local.readRemote === undefined ? local : await local.readRemote()
    if (errorCode !== ErrorCode.NONE) return undefined
    try {
      for (const chunk of records?.chunks ?? []) {
        for (const at of batchPositionsIn(chunk)) {
          readTo = nextOffsetAt(chunk, at)
          const cursor = openRecordCursor(chunk, at, STORED_UNCOMPRESSED_BYTES_MAX)
          while (cursor.next()) {
            for (const copy of byOffset.get(baseOffsetAt(chunk, at) + cursor.offsetDelta) ?? [])
              if (cursor.headerCount <= HEADERS_MAX && isCopy(cursor.headers(), copy)) stored.add(copy)
          }
        }
      }
    } catch (error) {
      // A batch that can't be decoded is no batch of copies.
      if (!(error instanceof BadBatchError)) throw error
    } finally {
      records?.release?.()
    }
  }
  return stored
}

function isCopy(headers: readonly RecordHeader[], { id, dueMs }: Copy): boolean {
  const has = (name: string, wanted: Uint8Array): boolean =>
    headers.some(
      ({ key, value }) => Buffer.from(name).equals(key) && value !== null && Buffer.compare(value, wanted) === 0,
    )
  return has(SCHEDULE_ID_HEADER, id) && has(SCHEDULE_DUE_HEADER, Buffer.from(String(dueMs)))
}
