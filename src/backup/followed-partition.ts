// One partition as a backup follows it: what was read of it, and up to which time that is everything.

import { crc32c } from '../base/crc32c.ts'
import type { FetchedPlace, FetchPlace } from '../client/consumer/fetch-session.ts'
import {
  ATTRIBUTES_AT,
  crcAt,
  leaderEpochAt,
  maxTimestampAt,
  NO_TIMESTAMP,
  nextOffsetAt,
  wholeBatchBytesAt,
} from '../records/batch-header.ts'
import { BadBatchError } from '../records/read.ts'
import type { TakenPiece } from './chunk-draft.ts'
import type { PositionIn } from './positions.ts'

const NO_EPOCH = -1
const NOTHING: PositionIn = { next: 0, lastEpoch: NO_EPOCH, logStart: 0 }

export interface PartitionOf {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

/** All times are on the monotonic clock. */
export class FollowedPartition implements PartitionOf {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  #position: PositionIn
  /** Nothing of it is in the backup, so nothing that went before it was read is missing there. */
  #isNew: boolean
  /** Offsets that went before they were read, to be told with the next piece. */
  #missed = 0
  /** Told with the next piece, whatever else that has. */
  #hasMoved = false
  /** While the beginning is known by the topic's name alone, which may be another topic's by now: where it was before. */
  #before: { readonly position: PositionIn; readonly missed: number } | undefined
  /** As of the last answer; infinite before the first one. */
  #highWatermark = Infinity
  /** Once this offset is read, everything up to this time is. */
  #goal: { readonly offset: number; readonly atMs: number } | undefined
  #upToMs: number
  /** Since when every fetch has failed. */
  #failingSinceMs: number | undefined
  /** Why it can't be read, once waiting is not expected to help. The next successful fetch clears it. */
  waitingFor: string | undefined
  /** When the last fetch that succeeded was sent; undefined before the first. */
  fetchedMs: number | undefined

  /** `position` undefined: none of it is in the backup. It had no records at `sinceMs`, or all up to then were read. */
  constructor(of: PartitionOf, position: PositionIn | undefined, sinceMs: number) {
    this.topic = of.topic
    this.topicId = of.topicId
    this.partition = of.partition
    this.#position = position ?? NOTHING
    this.#isNew = position === undefined
    this.#upToMs = sinceMs
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  /** Everything that was acknowledged before then is read. */
  get upToMs(): number {
    return this.#upToMs
  }

  /** A fetch failed. Returns for how long all fetches have. */
  failed(nowMs: number): number {
    return nowMs - (this.#failingSinceMs ??= nowMs)
  }

  place(leaderEpoch: number): FetchPlace {
    const { topicId, partition } = this
    const { next: offset, lastEpoch } = this.#position
    return { topicId, partition, offset, lastEpoch, leaderEpoch }
  }

  /** What an answer without an error holds that is new; undefined: nothing. Throws BadBatchError. */
  take({ highWatermark, logStart, bytes }: FetchedPlace, askedMs: number): TakenPiece | undefined {
    const { next: from } = this.#position
    this.#failingSinceMs = undefined
    this.waitingFor = undefined
    if (this.#before !== undefined && logStart < from) {
      this.#position = this.#before.position
      this.#missed = this.#before.missed
      return undefined
    }
    this.#before = undefined
    const { length, next, lastEpoch, maxTimestampMs } = scan(bytes, this.#position)
    const isNews = length > 0 || this.#hasMoved || logStart !== this.#position.logStart
    this.#position = { next, lastEpoch, logStart }
    this.#highWatermark = highWatermark
    this.caughtUp(askedMs)
    if (!isNews) return undefined
    const { topicId, partition } = this
    const piece = { from, to: next, missed: this.#missed, logStart, lastEpoch, maxTimestampMs }
    this.#missed = 0
    this.#hasMoved = false
    this.#isNew = false
    return { topicId, partition, ...piece, batches: bytes.subarray(0, length) }
  }

  /** A request that was sent then had an answer that told nothing newer than what is known. */
  caughtUp(askedMs: number): void {
    const { next } = this.#position
    if (this.#highWatermark === Infinity) return
    if (askedMs > -Infinity) this.fetchedMs = askedMs
    if (next >= this.#highWatermark) {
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

  /** The log does not have the next offset, but begins here. False: it ends before, and so is not the one that was read. */
  goOnAt(logStart: number): boolean {
    const { next } = this.#position
    if (!this.#isNew && logStart <= next) return false
    this.#before ??= { position: this.#position, missed: this.#missed }
    if (!this.#isNew) this.#missed += logStart - next
    this.#position = { next: logStart, lastEpoch: NO_EPOCH, logStart }
    this.#hasMoved = true
    return true
  }

  /** Others stand where records were that were read before (a loss was accepted): what is read from here on takes their place. */
  beginAnew(logStart: number): void {
    this.#position = { next: logStart, lastEpoch: NO_EPOCH, logStart }
    this.#highWatermark = Infinity
    this.#goal = undefined
    this.#hasMoved = true
  }
}

interface Scanned extends Pick<PositionIn, 'next' | 'lastEpoch'> {
  /** Of the whole batches. */
  readonly length: number
  readonly maxTimestampMs: number
}

function scan(bytes: Uint8Array, from: PositionIn): Scanned {
  let { next, lastEpoch } = from
  let maxTimestampMs = NO_TIMESTAMP
  let at = 0
  for (;;) {
    const length = wholeBatchBytesAt(bytes, at)
    if (length === undefined) return { length: at, next, lastEpoch, maxTimestampMs }
    if (crc32c(bytes.subarray(at + ATTRIBUTES_AT, at + length)) !== crcAt(bytes, at)) {
      throw new BadBatchError(`a batch at or after offset ${next} has a wrong CRC`)
    }
    next = Math.max(next, nextOffsetAt(bytes, at))
    lastEpoch = leaderEpochAt(bytes, at)
    maxTimestampMs = Math.max(maxTimestampMs, maxTimestampAt(bytes, at))
    at += length
  }
}
