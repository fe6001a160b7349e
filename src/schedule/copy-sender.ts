// Groups the copies of due schedules into batches for their target's partitions, and sends each to its leader.

import { partitionOfKey } from '../client/producer/partitioner.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { RecordToAppend } from '../records/build.ts'
import type { CopyBatch, CopyOutcome, ScheduleCluster, TargetTopic } from './ports.ts'
import { batchBytesMaxOf, splitBySize } from './schedule-record.ts'
import { SCHEDULE_COPY_RPC } from './schedule-rpc.ts'

/** How long the target's leader waits for the commit. */
export const COPY_COMMIT_TIMEOUT_MS = 4000
const CALL_TIMEOUT_MS = COPY_COMMIT_TIMEOUT_MS + 1000
/** Copies without a key move on to the next partition after this many, which spreads a burst over the consumers. */
const KEYLESS_RUN = 100

export class CopySender {
  readonly #cluster: ScheduleCluster
  #turn = 0

  constructor(cluster: ScheduleCluster) {
    this.#cluster = cluster
  }

  /** Keeps the order of each partition's copies. A copy with a key goes where Java's producer would send it. */
  batchesOf<Item extends { readonly copy: RecordToAppend; readonly bytes: number }>(
    items: readonly Item[],
    target: TargetTopic,
  ): { partition: number; items: Item[] }[] {
    let [keyless, current] = [0, 0]
    const byPartition = Map.groupBy(items, ({ copy: { key } }) => {
      if (key !== null) return partitionOfKey(key, target.partitionCount)
      if (keyless++ % KEYLESS_RUN === 0) current = this.#nextPartition(target)
      return current
    })
    return [...byPartition].flatMap(([partition, all]) =>
      splitBySize(all, batchBytesMaxOf(target.config)).map((some) => ({ partition, items: some })),
    )
  }

  async send(copy: CopyBatch): Promise<CopyOutcome> {
    const { calls, nodeId } = this.#cluster
    const leader = this.#cluster.leaderOf(copy.topicId, copy.partition)
    if (leader === undefined) return { errorCode: ErrorCode.LEADER_NOT_AVAILABLE, errorMessage: null, baseOffset: -1 }
    if (leader === nodeId || calls === undefined) return this.#cluster.append(copy)
    const outcome = (await SCHEDULE_COPY_RPC.tryCall(calls, leader, copy, CALL_TIMEOUT_MS)) as CopyOutcome | undefined
    const errorMessage = `node ${leader} did not respond`
    return outcome ?? { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage, baseOffset: -1 }
  }

  /** Prefers a partition that has a leader. */
  #nextPartition({ topicId, partitionCount }: TargetTopic): number {
    for (let tried = 0; tried < partitionCount; tried++) {
      this.#turn = (this.#turn + 1) % partitionCount
      if (this.#cluster.leaderOf(topicId, this.#turn) !== undefined) break
    }
    return this.#turn
  }
}
