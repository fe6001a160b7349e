// The Iceberg writer's position in one partition during one read, which runs from the table's offset to the last stable
// offset. It turns `read_committed` fetch responses into ranges of offsets with their committed batches. It also
// notices offsets that were deleted unread, and a log that has diverged from what was read before.

import { FollowedPartition, type FollowedPartitionId } from '#side-processes/cluster-reader/followed-partition.ts'
import type { FetchablePartition } from '#side-processes/cluster-reader/broker-partition-fetcher.ts'
import { BatchWalk, type RawBatches } from '#clients/client/reader/batch-walk.ts'
import type { SessionFetchPosition, SessionFetchResult } from '#clients/client/consumer/fetch-session.ts'
import { baseOffsetAt, batchPositionsIn, nextOffsetAt, recordCountAt } from '#foundation/records/batch-header.ts'
import type { TablePosition } from '../../table/checkpoint.ts'

/** Where a partition that the table does not know begins. */
export const PARTITION_BEGINNING: TablePosition = { nextOffset: 0, lastEpoch: -1 }

/**
 * The offsets from `from` up to `end.nextOffset`. Those without a record in `batches` are markers, aborted, or removed
 * by compaction.
 */
export interface FetchedRange {
  readonly partition: number
  /** How many offsets directly before `from` were deleted before they were read. */
  readonly missed: number
  /** It may lie inside the first batch. */
  readonly from: number
  readonly end: TablePosition
  /** Runs of whole batches of committed records, in order. */
  readonly batches: readonly Uint8Array[]
  /** Whether compaction has removed records from the range. */
  readonly isCompacted: boolean
}

export class PartitionCursor implements FetchablePartition {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly name: string
  /**
   * Set so that `ClusterFollower`, which fetches, does not log this partition as stalled. The table's status reports
   * that.
   */
  readonly waitingFor = 'its table'
  /** Describes how the log has diverged from what was read, if it has. */
  divergence: string | undefined
  /** True once a fetch has succeeded. */
  hasAnswered = false
  /** The first offset of the oldest open transaction, as of the first current response. */
  openTransactionAt: number | undefined
  readonly #followed: FollowedPartition
  readonly #startOffset: number
  readonly #startedMs: number
  /** The last stable offset in the first current response. Records that are committed later belong to the next read. */
  #goal = Infinity
  #wasBeyondLog = false

  /** `startedMs` is on the monotonic clock. */
  constructor(id: FollowedPartitionId, { nextOffset, lastEpoch }: TablePosition, startedMs: number) {
    this.#followed = new FollowedPartition(id, { next: nextOffset, lastEpoch, logStart: 0 }, startedMs)
    this.topic = id.topic
    this.topicId = id.topicId
    this.partition = id.partition
    this.name = this.#followed.name
    this.#startOffset = nextOffset
    this.#startedMs = startedMs
  }

  get offset(): number {
    return this.place(-1).offset
  }

  get hasMoved(): boolean {
    return this.offset !== this.#startOffset
  }

  get isDone(): boolean {
    return this.offset >= this.#goal
  }

  place(leaderEpoch: number): SessionFetchPosition {
    return this.#followed.place(leaderEpoch)
  }

  /** Does nothing. Only in a fetch session does a partition's absence from a response mean that it is caught up. */
  caughtUp(): void {}

  failed(nowMs: number): number {
    return this.#followed.failed(nowMs)
  }

  /**
   * Returns what a successful fetch adds, if anything. Throws BadBatchError. `askedMs` is when the fetch was sent, or
   * -Infinity if the leader may be stale.
   */
  take(fetched: SessionFetchResult, askedMs: number): FetchedRange | undefined {
    const { offset } = this
    // `isOther` means that the leader's log diverges from the records that were read earlier.
    if (fetched.isOther) {
      // A leader that has not committed its epoch may have been deposed, and its own log may be the one that differs.
      if (askedMs === -Infinity) return undefined
      const from = Math.min(fetched.divergesAt ?? offset, offset - 1)
      this.divergence = `${this.name} has lost or replaced its records from offset ${from} or earlier`
      return undefined
    }
    const piece = this.#followed.take(fetched, askedMs)
    // The position has moved back, because a skip to the log start was undone. This response is for the old position.
    if (this.offset < offset) return undefined
    this.hasAnswered = true
    this.#wasBeyondLog = false
    const { lastStableOffset = -1, highWatermark } = fetched
    // The response to a fetch of an earlier read, or of a leader that may be stale, can name an end that is too low.
    if (this.#goal === Infinity && askedMs >= this.#startedMs && lastStableOffset >= 0) {
      this.#goal = lastStableOffset
      if (lastStableOffset < highWatermark) this.openTransactionAt = lastStableOffset
    }
    if (piece === undefined || (piece.to === piece.from && piece.missed === 0)) return undefined
    return {
      partition: this.partition,
      missed: piece.missed,
      from: piece.from,
      end: { nextOffset: piece.to, lastEpoch: piece.lastEpoch },
      batches: committedRunsOf({ bytes: piece.batches, aborted: fetched.aborted }, piece.from),
      isCompacted: hasUnusedOffsets(piece.batches, piece.from),
    }
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE, which only a confirmed leader returns for an offset beyond its log (law R9 in
   * docs/laws.md).
   */
  outOfRange(leader: { readonly logStart: number; readonly epoch: number }): void {
    const { offset, lastEpoch } = this.place(leader.epoch)
    // If the leader's epoch is below that of our last batch, the log has diverged, even if it starts beyond our
    // position.
    if (leader.epoch >= lastEpoch && this.#followed.skipToLogStart(leader.logStart)) return
    // Fetch once more, because the log start offset comes from a second request, and the leader may have restarted
    // between the two.
    if (this.#wasBeyondLog)
      this.divergence = `${this.name} no longer has the records that were read below offset ${offset}`
    this.#wasBeyondLog = true
  }
}

function hasUnusedOffsets(bytes: Uint8Array, from: number): boolean {
  let next = from
  for (const at of batchPositionsIn(bytes)) {
    const base = baseOffsetAt(bytes, at)
    if (nextOffsetAt(bytes, at) <= from) continue
    if (base > next) return true
    next = nextOffsetAt(bytes, at)
    if (recordCountAt(bytes, at) < next - base) return true
  }
  return false
}

/** Cuts out markers, aborted batches and batches that compaction has emptied, without copying. */
function committedRunsOf(fetched: RawBatches, offset: number): Uint8Array[] {
  const { bytes } = fetched
  const runs: Uint8Array[] = []
  let start = 0
  for (const walk = new BatchWalk(fetched, offset); walk.next();) {
    const { at } = walk
    if (walk.kind === 'committed' && recordCountAt(bytes, at) > 0) continue
    if (at > start) runs.push(bytes.subarray(start, at))
    start = at + walk.length
  }
  if (bytes.length > start) runs.push(bytes.subarray(start))
  return runs
}
