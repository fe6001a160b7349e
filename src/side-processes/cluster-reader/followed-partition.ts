// The state of a client that continuously fetches one partition, such as a backup: its fetch position, and the time up
// to which it has read everything. It checks the batches' CRCs, and counts the offsets that were deleted before it read
// them.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { SessionFetchResult, SessionFetchPosition } from '#clients/client/consumer/fetch-session.ts'
import {
  ATTRIBUTES_FIELD_POS,
  crcAt,
  leaderEpochAt,
  maxTimestampAt,
  NO_TIMESTAMP,
  nextOffsetAt,
  completeBatchSizeAt,
} from '#foundation/records/batch-header.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import { BadBatchError } from '#foundation/records/read.ts'

const NO_EPOCH = -1
const NO_CRC = 0

/** How far a partition has been read. */
export interface FollowedPosition {
  /** The first offset that has not been read. */
  readonly next: number
  /** The leader epoch of the last batch before `next`, or -1 if there is none or it is unknown. */
  readonly lastEpoch: number
  readonly logStart: number
  /** The CRC of the last batch before `next`, or 0 if there is none, it is unknown, or compaction has changed it. */
  readonly lastCrc: number
}

/** The data that one fetch returned for one partition. */
export interface FollowedRange extends Omit<FollowedPosition, 'next'> {
  readonly topicId: string
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
  /** How many offsets before `from` were removed by retention or DeleteRecords before they were read. */
  readonly missed: number
  /** -1 if no batch has a timestamp. */
  readonly maxTimestampMs: number
  /** Complete record batches. Empty if only the log start offset moved. */
  readonly batches: Uint8Array
}

const positionAt = (logStart: number): FollowedPosition => ({
  next: logStart,
  lastEpoch: NO_EPOCH,
  logStart,
  lastCrc: NO_CRC,
})

export interface FollowedPartitionId {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

type StartPosition = Omit<FollowedPosition, 'lastCrc'> & Partial<FollowedPosition>

/** All times are on the monotonic clock. */
export class FollowedPartition implements FollowedPartitionId {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  #position: FollowedPosition
  /** True while the reader has nothing of this partition, so records deleted earlier do not count as missed. */
  #isNew: boolean
  /** How many offsets were deleted before they were read. Reported with the next range. */
  #missed = 0
  /** True if the position has jumped. The next fetch then yields a range even if it has no records. */
  #hasMoved = false
  /**
   * The position to return to if a skip to the log start offset proves wrong. That offset is looked up by topic name,
   * so it may belong to a re-created topic, and a new leader may not have learned it.
   */
  #before: { readonly position: FollowedPosition; readonly missed: number } | undefined
  /** The high watermark in the last fetch response, or Infinity before the first. */
  #highWatermark = Infinity
  /** Once `offset` is reached, every record acknowledged before `atMs` has been read. */
  #goal: { readonly offset: number; readonly atMs: number } | undefined
  #upToMs: number
  /** Since when every fetch has failed. */
  #failingSinceMs: number | undefined
  /** The time from the first to the last of the fetches that have failed in a row. */
  failingMs = 0
  /**
   * Why the partition cannot be read, set once retrying is not expected to help. The next successful fetch clears it.
   */
  waitingFor: string | undefined
  /** What was wrong with the last fetched batches. The next successful fetch clears it. */
  corruption: string | undefined
  /** When the last fetch that succeeded was sent; undefined before the first. */
  fetchedMs: number | undefined

  /**
   * `position` is undefined if the reader has no data of the partition yet. `sinceMs` is the initial value of `upToMs`.
   */
  constructor(of: FollowedPartitionId, position: StartPosition | undefined, sinceMs: number) {
    this.topic = of.topic
    this.topicId = of.topicId
    this.partition = of.partition
    this.#position = { ...positionAt(0), ...position }
    this.#isNew = position === undefined
    this.#upToMs = sinceMs
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  /** Every record acknowledged before this time has been read. */
  get upToMs(): number {
    return this.#upToMs
  }

  /** From now on, deleted records count as missed even if the reader has nothing of this partition yet. */
  expectEveryRecord(): void {
    this.#isNew = false
  }

  /** Records a failed fetch. Returns how long all fetches have been failing. */
  failed(nowMs: number): number {
    this.failingMs = nowMs - (this.#failingSinceMs ??= nowMs)
    return this.failingMs
  }

  place(leaderEpoch: number): SessionFetchPosition {
    const { topicId, partition } = this
    const { next, lastEpoch } = this.#position
    return { topicId, partition, offset: next, lastEpoch, leaderEpoch }
  }

  /**
   * Processes a successful fetch response. Returns the new data, or undefined if there is none. Throws BadBatchError.
   */
  take(fetched: SessionFetchResult, askedMs: number): FollowedRange | undefined {
    if (this.undoWrongSkip(fetched.logStart)) return undefined
    const range = this.advance(fetched, this.scan(fetched.bytes))
    this.caughtUp(askedMs)
    return range
  }

  protected get position(): FollowedPosition {
    return this.#position
  }

  /** Returns true if the log start offset of a fetch response disproves the last skip. */
  protected undoWrongSkip(logStart: number): boolean {
    const before = this.#before
    this.#before = undefined
    if (before === undefined || logStart >= this.#position.next) return false
    this.#position = before.position
    this.#missed = before.missed
    return true
  }

  /** Moves past the scanned batches. With `needsRange`, returns a range even if nothing is new. */
  protected advance(
    { highWatermark, logStart, bytes }: SessionFetchResult,
    { start, length, next, lastEpoch, lastCrc, maxTimestampMs }: Scanned,
    needsRange = false,
  ): FollowedRange | undefined {
    const { next: from } = this.#position
    this.#clearFailure()
    const isNews = length > start || this.#hasMoved || logStart !== this.#position.logStart
    this.#position = { next, lastEpoch, logStart, lastCrc }
    this.#highWatermark = highWatermark
    if (!isNews && !needsRange) return undefined
    const { topicId, partition } = this
    const range = { from, to: next, missed: this.#missed, logStart, lastEpoch, lastCrc, maxTimestampMs }
    this.#missed = 0
    this.#hasMoved = false
    this.#isNew = false
    return { topicId, partition, ...range, batches: bytes.subarray(start, length) }
  }

  /** Advances `upToMs`, given that a fetch sent at `askedMs` showed nothing beyond the known high watermark. */
  caughtUp(askedMs: number): void {
    const { next } = this.#position
    if (this.#highWatermark === Infinity) return
    if (askedMs > -Infinity) this.fetchedMs = askedMs
    if (next >= this.#highWatermark) {
      this.#clearFailure()
      this.#upToMs = Math.max(this.#upToMs, askedMs)
      this.#goal = undefined
      return
    }
    if (this.#goal !== undefined && next >= this.#goal.offset) {
      this.#upToMs = Math.max(this.#upToMs, this.#goal.atMs)
      this.#goal = undefined
    }
    this.#goal ??= { offset: this.#highWatermark, atMs: askedMs }
  }

  /**
   * Handles an out-of-range offset by skipping to `logStart`. Returns false if the log ends before the position, so it
   * has diverged.
   */
  skipToLogStart(logStart: number): boolean {
    const { next } = this.#position
    if (!this.#isNew && logStart <= next) return false
    this.#before ??= { position: this.#position, missed: this.#missed }
    if (!this.#isNew) this.#missed += logStart - next
    this.#position = positionAt(logStart)
    this.#hasMoved = true
    return true
  }

  /** Restarts at `logStart`. The records fetched from now on replace those read before. */
  restartAt(logStart: number): void {
    this.#position = positionAt(logStart)
    this.#before = undefined
    this.#highWatermark = Infinity
    this.#goal = undefined
    this.#hasMoved = true
  }

  protected scan(bytes: Uint8Array): Scanned {
    try {
      return scan(bytes, this.#position)
    } catch (error) {
      if (error instanceof BadBatchError) this.corruption = error.message
      throw error
    }
  }

  #clearFailure(): void {
    this.#failingSinceMs = undefined
    this.failingMs = 0
    this.waitingFor = undefined
    this.corruption = undefined
  }
}

interface Scanned extends Pick<FollowedPosition, 'next' | 'lastEpoch' | 'lastCrc'> {
  /** The size of the batch that was fetched again to compare it, or 0. */
  readonly start: number
  /** The total size of the complete batches, in bytes. */
  readonly length: number
  readonly maxTimestampMs: number
}

function scan(bytes: Uint8Array, from: FollowedPosition): Scanned {
  let { next, lastEpoch, lastCrc } = from
  let start = 0
  let maxTimestampMs = NO_TIMESTAMP
  let at = 0
  for (;;) {
    const length = completeBatchSizeAt(bytes, at)
    if (length === undefined) return { start, length: at, next, lastEpoch, lastCrc, maxTimestampMs }
    if (crc32c(bytes.subarray(at + ATTRIBUTES_FIELD_POS, at + length)) !== crcAt(bytes, at)) {
      throw new BadBatchError(`a batch at or after offset ${next} has a wrong CRC`)
    }
    if (nextOffsetAt(bytes, at) <= from.next) start = at + length
    else {
      next = Math.max(next, nextOffsetAt(bytes, at))
      lastEpoch = leaderEpochAt(bytes, at)
      lastCrc = isCompactedAt(bytes, at) ? NO_CRC : crcAt(bytes, at)
      maxTimestampMs = Math.max(maxTimestampMs, maxTimestampAt(bytes, at))
    }
    at += length
  }
}
