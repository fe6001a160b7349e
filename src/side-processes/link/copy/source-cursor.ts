// A cluster link's read position in one source partition. It fills the write queue for as long as the source's log has
// not diverged from the copied records.
//
// The leader reports truncation, because each fetch carries the last epoch (KIP-320). But epochs reveal neither a
// rollback to a disk snapshot nor a re-created topic, which old brokers fetch by name. So at startup and after an
// interruption, the cursor first refetches the anchor and compares it. If retention or compaction has removed or
// changed that batch, the cursor continues and sets `lostAnchor`.

import type { LinkBatchFingerprint } from '#foundation/base/features/topic-link.ts'
import type { SessionFetchResult, SessionFetchPosition } from '#clients/client/consumer/fetch-session.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { baseOffsetAt, BATCH_HEADER_BYTES, crcAt } from '#foundation/records/batch-header.ts'
import { COPIED_OFFSET_MAX } from '#foundation/records/copied-batches.ts'
import { hasTransactionalBatch } from '#foundation/records/markers.ts'
import { startsWithCopiedBatch, splitBatchesByEpoch } from './source-batches.ts'
import type { WriteQueue } from './write-queue.ts'

/** A pause between two responses that counts as an interruption. */
const PAUSE_MS = { withTopicId: 5_000, without: 1_000 }
/**
 * How long a leader is assumed to be stale, and is retried, if its epoch is lower than that of the last copied batch.
 */
const STALE_LEADER_MS = 20_000
const NO_BYTES = new Uint8Array(0)

const BEYOND_LIMIT = "the source's log starts beyond offset 2^52, the highest that can be copied"

export const MISSED_TOMBSTONES_MESSAGE =
  'the link lagged by more than delete.retention.ms, so the copy may lack tombstones and transaction markers'

/** Times are on the monotonic clock. */
export class SourceCursor {
  /** Why the source can't be followed any further. */
  problem: string | undefined
  /** Offsets that the source deleted before they were read. */
  missed = 0
  /** True if the source compacted unread records while `isOverdue` held, so tombstones may have expired uncopied. */
  mayLackTombstones = false
  /** True if unread records may have waited longer than `delete.retention.ms`. */
  isOverdue = false
  /** True once the topic's initial copy is complete. Deleted offsets then count as missed even in an empty copy. */
  expectsEveryRecord = false
  /**
   * The first anchor that could not be compared. Set only if the destination had records then, because those could be
   * mixed with the records of a re-created topic.
   */
  lostAnchor: LinkBatchFingerprint | null = null
  destinationLogStart = 0
  highWatermark = -1
  logStart = 0
  readonly #queue: WriteQueue
  readonly #pauseMs: number
  readonly #hasTopicId: boolean
  /** The batch that is being fetched for comparison. */
  #verifying: LinkBatchFingerprint | null
  /** The offset to skip to, set while the source's log start offset is beyond the last copied record. */
  #skipTo: number | undefined
  #heardMs = Infinity
  #staleSinceMs: number | undefined

  constructor(queue: WriteQueue, topicId: string) {
    this.#hasTopicId = topicId !== ZERO_UUID
    this.#pauseMs = this.#hasTopicId ? PAUSE_MS.withTopicId : PAUSE_MS.without
    this.#queue = queue
    this.#verifying = queue.anchor
  }

  get position(): Pick<SessionFetchPosition, 'offset' | 'lastEpoch'> {
    const offset = this.#verifying?.offset ?? this.#skipTo
    if (offset !== undefined) return { offset, lastEpoch: -1 }
    return { offset: this.#queue.next, lastEpoch: this.#queue.lastEpoch }
  }

  get isVerifying(): boolean {
    return this.#verifying !== null
  }

  /**
   * Schedules a check of the anchor, because the source may have restarted from a disk snapshot and reused an epoch for
   * other records. Call it while no fetch is pending.
   */
  onUnassigned(): void {
    const anchor = this.#queue.lastFetched
    if (this.#hasTopicId && this.#skipTo === undefined && anchor !== null && anchor.offset >= this.logStart)
      this.#verifying = anchor
  }

  interrupt(): void {
    this.#heardMs = -Infinity
  }

  /**
   * Handles a fetch that returned nothing new. Returns true if it confirms that `highWatermark` and `logStart` belong
   * to the copied log.
   */
  idle(nowMs: number): boolean {
    if (nowMs - this.#heardMs <= this.#pauseMs) this.#heardMs = nowMs
    return this.#verifying === null && this.#skipTo === undefined && this.highWatermark >= 0
  }

  /**
   * Handles a fetch response. Returns true if it confirms that the source's log has not diverged. Throws BadBatchError.
   */
  take(fetched: SessionFetchResult, nowMs: number): boolean {
    // The leader has reported that its log diverges from the fetch position.
    if (fetched.isOther) {
      const from = Math.min(fetched.divergesAt ?? Infinity, this.#queue.next)
      this.#diverge(
        `the source has lost or replaced records that were copied, from offset ${from} or earlier up to offset ${this.#queue.next - 1}`,
      )
      return false
    }
    if (fetched.logStart > COPIED_OFFSET_MAX) {
      this.problem = BEYOND_LIMIT
      return false
    }
    this.highWatermark = fetched.highWatermark
    this.logStart = fetched.logStart
    if (this.#verifying !== null) {
      this.#verify(fetched, this.#verifying)
      return false
    }
    if (fetched.isById !== true && nowMs - this.#heardMs > this.#pauseMs) {
      if ((this.#queue.anchor?.offset ?? -1) >= fetched.logStart) {
        this.#verifying = this.#queue.anchor
        return false
      }
      this.#loseAnchor()
    }
    this.#heardMs = nowMs
    this.#staleSinceMs = undefined
    return this.#enqueue(fetched)
  }

  /**
   * Handles OFFSET_OUT_OF_RANGE. Returns false if the leader may be stale, so the caller should refresh its metadata.
   */
  outOfRange(leader: { readonly logStart: number; readonly epoch: number }, nowMs: number): boolean {
    const { next, lastEpoch } = this.#queue
    const isStale = leader.epoch >= 0 && leader.epoch < lastEpoch
    if (isStale && nowMs - (this.#staleSinceMs ??= nowMs) < STALE_LEADER_MS) return false
    if (leader.logStart > COPIED_OFFSET_MAX) this.problem = BEYOND_LIMIT
    else if (!isStale && leader.logStart > this.position.offset) {
      this.#loseAnchor()
      this.#endVerification()
      if (leader.logStart > next) this.#skipTo = leader.logStart
    } else if (this.#skipTo === undefined) {
      this.#diverge(
        `the source's log no longer reaches offset ${next}, where the copy ends: it was truncated, or the topic was re-created`,
      )
    } else this.#skipTo = undefined
    return true
  }

  #diverge(problem: string): void {
    this.problem = problem
  }

  #verify({ bytes, highWatermark }: SessionFetchResult, anchor: LinkBatchFingerprint): void {
    if (bytes.length < BATCH_HEADER_BYTES) {
      // An empty response below the high watermark only means that the response was full, so keep verifying. Otherwise
      // stop: the next fetch detects a truncated log.
      if (highWatermark <= anchor.offset) this.#endVerification()
    } else if (startsWithCopiedBatch(bytes, anchor)) {
      if (baseOffsetAt(bytes, 0) !== anchor.offset || crcAt(bytes, 0) !== anchor.crc) this.#loseAnchor()
      this.#endVerification()
    } else {
      this.#diverge(
        `the source has other records at offset ${anchor.offset} than the copy: it lost records, or the topic was re-created`,
      )
    }
  }

  #loseAnchor(): void {
    // Even with an id, the first comparison counts: the topic may have got that id only since the anchor was copied.
    const anchor = this.#verifying ?? (this.#hasTopicId ? null : this.#queue.anchor)
    if (this.destinationLogStart < this.#queue.next) this.lostAnchor ??= anchor
  }

  #endVerification(): void {
    this.#verifying = null
    // Disable the pause check for the next fetch, so that a delay from rate limiting does not trigger another
    // verification.
    this.#heardMs = Infinity
  }

  #enqueue({ bytes, logStart, highWatermark }: SessionFetchResult): boolean {
    const queue = this.#queue
    const { next } = queue
    const skipTo = this.#skipTo
    // Cancel the skip if this leader still has the records. Kafka's replicas apply retention independently.
    if (skipTo !== undefined && logStart < skipTo) {
      this.#skipTo = undefined
      return false
    }
    const { runs, problem } = splitBatchesByEpoch(bytes, next)
    const present = runs.reduce((sum, { records }) => sum + records, 0)
    this.mayLackTombstones ||=
      this.isOverdue && next > 0 && skipTo === undefined && next + present < (runs.at(-1)?.to ?? next)
    // Stop if transaction markers may have been missed: without its abort marker, a transaction would be committed by
    // the producer's next marker.
    if (this.mayLackTombstones && runs.some((run) => hasTransactionalBatch(run.bytes))) {
      this.problem = MISSED_TOMBSTONES_MESSAGE
      return false
    }
    this.problem = problem
    for (const run of runs) queue.push(run)
    // If the source's log is empty, advance to its end. Otherwise wait for a batch, because the log start offset may
    // lie inside one.
    if (runs.length === 0 && skipTo === highWatermark) {
      queue.push({ epoch: -1, to: highWatermark, bytes: NO_BYTES, records: 0, anchor: null })
    }
    if (queue.next === next) return skipTo === undefined
    if ((next > 0 || this.expectsEveryRecord) && skipTo !== undefined)
      this.missed += Math.min(queue.next - present, skipTo) - next
    this.#skipTo = undefined
    return true
  }
}
