// Acts as the producer of scheduled delivery. It partitions and batches the copies, and sends each batch to its
// partition's leader. With a `search`, that leader first looks in its log for copies from an earlier attempt.

import type { NodeId } from '#foundation/base/brand.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import type { Clock } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import type { CopyBatch, CopyOutcome, CopySearchRange, ScheduleCluster, TargetTopic } from './ports.ts'
import { batchBytesMaxOf, splitBySize } from './schedule-record.ts'
import { SCHEDULE_COPY_ONCE_RPC, SCHEDULE_COPY_RPC, SCHEDULE_FIND_COPIES_RPC } from './schedule-rpc.ts'

/** How long the target's leader waits for the commit. */
export const COPY_COMMIT_TIMEOUT_MS = 4000
const CALL_TIMEOUT_MS = COPY_COMMIT_TIMEOUT_MS + 1000
/** Copies without a key move on to the next partition after this many, which spreads a burst over the consumers. */
const KEYLESS_RUN = 100
/** A peer serves a few hundred calls at once, from all modules together. */
const CALLS_PER_PEER_MAX = 32
/** A peer gets one batch above this size at a time. */
const LARGE_BYTES = 128 * 1024
/** A partition is stalled while a batch has waited this long for it, and after such a batch has failed. */
const STALL_MS = 1000

interface TargetLoad {
  /** When each batch in flight was sent, oldest first. */
  readonly sentAtMs: number[]
  hasStalled: boolean
}

type TargetPartition = Omit<CopyBatch, 'batch'>

/**
 * The round-robin position for keyless copies. Each schedule partition has its own, because two that advanced a shared
 * one in turns could each hit the same partition every time.
 */
export interface KeylessTurn {
  partition: number
}

const keyOf = ({ topicId, partition }: TargetPartition): string => `${topicId} ${partition}`

export class CopySender {
  readonly #cluster: ScheduleCluster
  readonly #clock: Clock
  readonly #peers = new Map<NodeId, { readonly calls: Limiter; readonly large: Limiter }>()
  /** Only the partitions that have a batch in flight, or have stalled. */
  readonly #loads = new Map<string, TargetLoad>()
  /** The calls of `committedEndOf` that are under way. */
  readonly #askedEnds = new Map<string, Promise<number | undefined>>()

  constructor(clock: Clock, cluster: ScheduleCluster) {
    this.#clock = clock
    this.#cluster = cluster
  }

  /**
   * Keeps the order of each partition's copies. A copy with a key goes where Java's producer would send it. `route`
   * stands in for the key of a copy that every attempt must send to the same partition.
   */
  batchesOf<Item extends { readonly copy: RecordToAppend; readonly bytes: number; readonly route?: Uint8Array }>(
    items: readonly Item[],
    target: TargetTopic,
    turn: KeylessTurn,
  ): { partition: number; items: Item[] }[] {
    let keyless = 0
    const byPartition = Map.groupBy(items, ({ copy, route }) => {
      const key = copy.key ?? route
      if (key !== undefined) return partitionOfKey(key, target.partitionCount)
      if (keyless++ % KEYLESS_RUN === 0) this.#advance(turn, target)
      return turn.partition
    })
    return [...byPartition].flatMap(([partition, all]) =>
      splitBySize(all, batchBytesMaxOf(target.config)).map((some) => ({ partition, items: some })),
    )
  }

  /**
   * How many more copies the partition should get now. A stalled one gets a single copy at a time, so that its copies
   * do not take up the limit on those in flight, which would block the other partitions.
   */
  allowance(to: TargetPartition): number {
    const load = this.#loads.get(keyOf(to))
    if (load === undefined) return Infinity
    const [oldestMs] = load.sentAtMs
    if (oldestMs === undefined) return 1
    return load.hasStalled || this.#clock.monotonicMs() - oldestMs >= STALL_MS ? 0 : Infinity
  }

  /**
   * Calls `build` once the leader's node has room for about `bytes`. Resolves to undefined if that returns no batch.
   */
  async send(
    to: TargetPartition,
    bytes: number,
    build: () => Uint8Array | undefined,
  ): Promise<CopyOutcome | undefined> {
    const load = this.#loads.getOrInsertComputed(keyOf(to), (): TargetLoad => ({ sentAtMs: [], hasStalled: false }))
    const sentAtMs = this.#clock.monotonicMs()
    load.sentAtMs.push(sentAtMs)
    try {
      const outcome = await this.#sendToLeader(to, bytes, build)
      if (outcome?.errorCode === ErrorCode.NONE) load.hasStalled = false
      else if (outcome !== undefined) load.hasStalled = this.#clock.monotonicMs() - sentAtMs >= STALL_MS
      return outcome
    } finally {
      load.sentAtMs.splice(load.sentAtMs.indexOf(sentAtMs), 1)
      if (load.sentAtMs.length === 0 && !load.hasStalled) this.#loads.delete(keyOf(to))
    }
  }

  /** Has the partition's leader search for the batch's copies, without appending them. */
  async find(copy: CopyBatch & { readonly search: CopySearchRange }): Promise<CopyOutcome> {
    const { dataCalls, nodeId } = this.#cluster
    const leader = this.#cluster.leaderOf(copy.topicId, copy.partition)
    const unknown = { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, errorMessage: null, baseOffset: -1 }
    if (leader === undefined) return unknown
    if (leader === nodeId || dataCalls === undefined) return this.#cluster.find(copy)
    const outcome = await SCHEDULE_FIND_COPIES_RPC.tryCall(dataCalls, leader, copy, CALL_TIMEOUT_MS)
    return (outcome as CopyOutcome | undefined) ?? unknown
  }

  /** A recent offset below which the partition is committed. Undefined if its leader does not tell. */
  committedEndOf({ topicId, partition }: TargetPartition): Promise<number | undefined> {
    const key = keyOf({ topicId, partition })
    return this.#askedEnds.getOrInsertComputed(key, () => {
      const batch = buildBatch([{ key: null, value: null, timestampMs: 0 }])
      return this.find({ topicId, partition, batch, search: { fromOffset: Number.MAX_SAFE_INTEGER, sinceMs: 0 } })
        .then(({ errorCode, searched }) => (errorCode === ErrorCode.NONE ? searched?.nextOffset : undefined))
        .finally(() => this.#askedEnds.delete(key))
    })
  }

  async #sendToLeader(
    { topicId, partition, search }: TargetPartition,
    bytes: number,
    build: () => Uint8Array | undefined,
  ): Promise<CopyOutcome | undefined> {
    const { dataCalls, nodeId } = this.#cluster
    const leader = this.#cluster.leaderOf(topicId, partition)
    if (leader === undefined) return { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, errorMessage: null, baseOffset: -1 }
    const isLocal = leader === nodeId || dataCalls === undefined
    const call = async (): Promise<CopyOutcome | undefined> => {
      const batch = build()
      if (batch === undefined) return undefined
      const copy = { topicId, partition, batch }
      if (isLocal) return this.#cluster.append({ ...copy, search })
      const outcome = await (search === undefined
        ? SCHEDULE_COPY_RPC.tryCall(dataCalls, leader, copy, CALL_TIMEOUT_MS)
        : SCHEDULE_COPY_ONCE_RPC.tryCall(dataCalls, leader, { ...copy, search }, CALL_TIMEOUT_MS))
      const errorMessage = `node ${leader} did not respond`
      return (
        (outcome as CopyOutcome | undefined) ?? { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage, baseOffset: -1 }
      )
    }
    if (isLocal) return call()
    const { calls, large } = this.#peers.getOrInsertComputed(leader, () => ({
      calls: new Limiter(CALLS_PER_PEER_MAX),
      large: new Limiter(1),
    }))
    return (bytes > LARGE_BYTES ? large : calls).within(call)
  }

  /** Prefers a partition that has a leader and is not stalled. */
  #advance(turn: KeylessTurn, { topicId, partitionCount }: TargetTopic): void {
    for (let tried = 0; tried < partitionCount; tried++) {
      const partition = (turn.partition = (turn.partition + 1) % partitionCount)
      if (this.#cluster.leaderOf(topicId, partition) !== undefined && this.allowance({ topicId, partition }) > 0) break
    }
  }
}
