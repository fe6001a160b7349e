// Keeps the copy of one partition equal to the cluster's log (decision 0124). Records are appended only on proof that the log continues
// the copy. Without that proof, the partition is copied again.
//
//   connected → unknown     on a reconnect, because a node that restarts from a snapshot of its disk repeats offsets and leader epochs
//   unknown   → comparing   the anchor, which is the last copied batch with records, is fetched again
//   comparing → connected   the anchor is unchanged, or else the copy starts over

import { assert } from '../base/assert.ts'
import { crc32c } from '../base/crc32c.ts'
import type { SessionFetchPosition, SessionFetchResult } from '../client/consumer/fetch-session.ts'
import type { Clock } from '../env/env.ts'
import { baseOffsetAt, batchPositionsIn, crcAt, nextOffsetAt, recordCountAt } from '../records/batch-header.ts'
import { isCompactedAt } from '../records/filter.ts'
import type { FetchedRecordRange } from './chunk-draft.ts'
import { type Anchor, RecopyPart, type RecopyProgress } from './chunk-index.ts'
import { FollowedPartition, type FollowedPartitionId } from './followed-partition.ts'
import type { BackupPosition } from './positions.ts'

/** After this many unproven recopies in a row, the last one is used, and `verify` fails. */
const ATTEMPTS_MAX = 3
/** Half of `delete.retention.ms` is a margin for clock steps and deposed leaders. */
const TRUSTED_SHARE = 0.5
/** If the wall clock gains more than this on the monotonic clock, the host may have been suspended. */
const CLOCK_GAIN_MS_MAX = 1000
const NO_ANCHOR: Anchor = { offset: -1, crc: 0 }

export interface TopicCleanup {
  readonly isCompacted: boolean
  readonly isTiered: boolean
  /** Undefined if it is a broker default that the backup does not know. */
  readonly deleteRetentionMs: number | undefined
  /** Tombstones from before this monotonic time may be removed sooner than `delete.retention.ms` after their append. */
  readonly unprotectedBeforeMs?: number | undefined
}

/** `lost`: the log provably differs. `compacted`: there is no proof either way. `unproven`: the last recopy has given none either. */
export type Discontinuity = 'lost' | 'compacted' | 'unproven'

export interface ContinuityHost extends Clock {
  cleanupOf(topicId: string): TopicCleanup
  report(partition: string, what: Discontinuity): void
}

/** A *hole* is an offset whose record compaction removed before the backup read it. It may have been a tombstone or an abort marker. */
export class ContinuousPartition extends FollowedPartition {
  readonly #host: ContinuityHost
  #link: 'connected' | 'unknown' | { readonly comparingAt: number } = 'unknown'
  /** Null if the position is from version 0.4.0 or earlier. */
  #anchor: Anchor | null
  #recopy: RecopyProgress | null
  #startsRecopy = false
  /** True once the recopy has a hole that may hide a tombstone, or whose replacement a rollback may have lost. */
  #isSuspect = false
  /** The copy is whole from this offset on, because the records that replaced its holes lie below. Undefined until a recopy learns it. */
  #wholeAt: number | undefined
  /** When this connection began to read from the log start offset. */
  #startedMs = -Infinity
  /** Up to this value, `upToMs` comes from another process's clock, precedes a suspend, or describes replaced records. */
  #inheritedMs: number
  #retentionMsMin = Infinity
  /** The least lead of the wall clock over the monotonic clock since the last suspend. */
  #clockLeadMs: number

  constructor(of: FollowedPartitionId, position: BackupPosition | undefined, sinceMs: number, host: ContinuityHost) {
    super(of, position, sinceMs)
    this.#host = host
    this.#anchor = position === undefined ? NO_ANCHOR : position.anchor
    this.#recopy = position?.recopy ?? null
    this.#inheritedMs = sinceMs
    this.#clockLeadMs = host.nowMs() - host.monotonicMs()
    this.reconnected()
  }

  override place(leaderEpoch: number): SessionFetchPosition {
    const place = super.place(leaderEpoch)
    return typeof this.#link === 'object' ? { ...place, offset: this.#link.comparingAt } : place
  }

  override caughtUp(askedMs: number): void {
    if (typeof this.#link === 'object') return
    if (this.#recopy === null && this.#isWhole) super.caughtUp(askedMs)
    else if (askedMs > -Infinity) this.fetchedMs = askedMs
  }

  /** Called before the first fetch from a leader, and after a failed one. */
  reconnected(): void {
    this.#link = 'unknown'
    this.#anchor = this.#anchorToResumeAt
    if (this.#recopy !== null && this.#recopy.digestAtHole !== 0) {
      // A rollback may have undone the holes read so far, even if the previous attempt had them too.
      this.#isSuspect = true
      this.#recopy = { ...this.#recopy, previousDigest: 0 }
    }
    this.#wholeAt = undefined
    // Another replica may have removed tombstones long ago.
    this.#startedMs = -Infinity
  }

  /** Handles a fetch offset outside the log, which starts at `logStart`. */
  outOfRange(logStart: number): void {
    if (typeof this.#link === 'object') this.#link = 'unknown'
    else if (!this.skipToLogStart(logStart)) this.startOver(logStart, 'lost')
  }

  override take(fetched: SessionFetchResult, askedMs: number): FetchedRecordRange | undefined {
    const { logStart, highWatermark } = fetched
    if (fetched.isOther) return this.startOver(Math.max(0, logStart), 'lost')
    if (this.undoWrongSkip(logStart)) return undefined
    const scanned = this.scan(fetched.bytes)
    const batches = fetched.bytes.subarray(0, scanned.length)
    // A recopy ends at the high watermark, which a new leader may not know yet.
    const isSure = askedMs > -Infinity
    if (this.#recopy !== null && !isSure && (batches.length > 0 || this.position.next < this.#recopy.replacedEnd)) {
      return undefined
    }
    const isFresh = this.position.next <= logStart
    if (isFresh) this.#beginAtLogStart()
    const verdict = this.#checkHistory(batches, logStart)
    if (verdict !== 'continues') return verdict === 'fetch-again' ? undefined : this.startOver(logStart, verdict)
    this.#noticeSuspend()
    const keepsTombstones = this.keepsTombstones()
    if (this.#readHeaders(batches.subarray(scanned.start), fetched)) {
      if (!isFresh && !keepsTombstones) {
        if (this.#recopy === null) return this.startOver(logStart, 'compacted')
        this.#isSuspect = true
      }
      this.#wholeAt = highWatermark
    }
    if (this.#recopy !== null) this.#wholeAt ??= highWatermark
    const piece = this.advance(fetched, scanned, this.#recopy !== null && scanned.next >= this.#wholeAt!)
    const described = piece && this.#describe(piece)
    this.caughtUp(askedMs)
    return described
  }

  /** Whether the log must still have every tombstone for a copied record. */
  keepsTombstones(): boolean {
    const { deleteRetentionMs, unprotectedBeforeMs = -Infinity } = this.#host.cleanupOf(this.topicId)
    if (deleteRetentionMs === undefined) return false
    // A tombstone keeps the delete horizon that it got before the config was raised.
    this.#retentionMsMin = Math.min(this.#retentionMsMin, deleteRetentionMs)
    if (this.upToMs < unprotectedBeforeMs) return false
    const sinceMs = Math.max(this.#startedMs, this.upToMs > this.#inheritedMs ? this.upToMs : -Infinity)
    return this.#host.monotonicMs() - sinceMs < this.#retentionMsMin * TRUSTED_SHARE
  }

  /** Compares the copy with the log's batches from the anchor on. */
  compare(batches: Uint8Array, anchor: Anchor): 'continues' | 'lost' | 'compacted' {
    const { next, lastCrc } = this.position
    const copied = [...batchPositionsIn(batches)].filter(
      (at) => baseOffsetAt(batches, at) < next && recordCountAt(batches, at) > 0,
    )
    // Compaction never moves the bounds of a batch.
    if (copied.some((at) => nextOffsetAt(batches, at) > next)) return 'lost'
    const [first] = copied
    if (first === undefined) return 'compacted'
    const isSame = crcAt(batches, first) === anchor.crc && baseOffsetAt(batches, first) <= anchor.offset
    if (isSame) return copied.length === 1 ? 'continues' : 'compacted'
    return lastCrc === anchor.crc && !isCompactedAt(batches, first) ? 'lost' : 'compacted'
  }

  /** After a loss, the new records replace the copy at once. Otherwise they do so when the recopy is whole. */
  startOver(logStart: number, why: 'lost' | 'compacted'): undefined {
    const { attempt = 1, replacedEnd = this.position.next, digestAtHole = 0 } = this.#recopy ?? {}
    const progress = { attempt, replacedEnd, digest: 0, digestAtHole: 0, previousDigest: digestAtHole }
    this.#recopy = why === 'lost' ? null : progress
    this.#startsRecopy = why !== 'lost'
    this.#inheritedMs = Math.max(this.#inheritedMs, this.upToMs)
    this.restartAt(logStart)
    this.#beginAtLogStart()
    this.#host.report(this.name, why)
  }

  get #isWhole(): boolean {
    return this.position.next >= (this.#wholeAt ?? 0)
  }

  /** A rollback may leave the anchor, and lose the records that replaced the holes before it. */
  get #anchorToResumeAt(): Anchor | null {
    return this.#recopy === null && !this.#isWhole ? NO_ANCHOR : this.#anchor
  }

  /** The monotonic clock stops while the host is suspended, so earlier times prove nothing, including that of a fetch in flight. */
  #noticeSuspend(): void {
    const monotonicMs = this.#host.monotonicMs()
    const leadMs = this.#host.nowMs() - monotonicMs
    this.#clockLeadMs = Math.min(this.#clockLeadMs, leadMs)
    if (leadMs - this.#clockLeadMs <= CLOCK_GAIN_MS_MAX) return
    this.#clockLeadMs = leadMs
    this.#inheritedMs = Math.max(this.upToMs, monotonicMs)
    this.#startedMs = -Infinity
  }

  #beginAtLogStart(): void {
    this.#link = 'connected'
    this.#anchor = NO_ANCHOR
    this.#isSuspect = false
    this.#wholeAt = undefined
    this.#startedMs = this.#host.monotonicMs()
    this.#retentionMsMin = Infinity
  }

  #checkHistory(batches: Uint8Array, logStart: number): 'continues' | 'fetch-again' | 'lost' | 'compacted' {
    if (this.#link === 'connected') return 'continues'
    const { isCompacted, isTiered } = this.#host.cleanupOf(this.topicId)
    const { next, lastCrc } = this.position
    if (this.#anchor === null && !isCompacted && lastCrc === 0) {
      // Versions up to 0.3.0 left nothing to compare but the leader epoch.
      this.#link = 'connected'
      return 'continues'
    }
    // Earlier versions may have missed tombstones, so their last batch can prove only a loss.
    const needsRecopy = this.#anchor === null && isCompacted
    const anchor = this.#anchor ?? (lastCrc === 0 ? NO_ANCHOR : { offset: next - 1, crc: lastCrc })
    if (!needsRecopy) this.#anchor = anchor
    if (anchor.offset < 0) return 'compacted'
    if (this.#link === 'unknown') {
      // Until there is something to append, avoid a read from tiered storage, and a fetch that may find no record.
      if (!needsRecopy && batches.length === 0 && (isTiered || anchor.offset < logStart)) return 'continues'
      this.#link = { comparingAt: Math.max(anchor.offset, logStart) }
      return 'fetch-again'
    }
    if (batches.length === 0) return 'fetch-again'
    this.#link = 'connected'
    const verdict = this.compare(batches, anchor)
    return needsRecopy && verdict === 'continues' ? 'compacted' : verdict
  }

  /** Updates the anchor and the digests. Returns whether the new batches have a hole. */
  #readHeaders(batches: Uint8Array, { logStart, place }: SessionFetchResult): boolean {
    let { digest = 0, digestAtHole = 0 } = this.#recopy ?? {}
    let next = Math.max(this.position.next, logStart)
    let hasHole = false
    for (const at of batchPositionsIn(batches)) {
      const [offset, count, crc] = [baseOffsetAt(batches, at), recordCountAt(batches, at), crcAt(batches, at)]
      const isHole = offset > next || offset + count < nextOffsetAt(batches, at)
      next = nextOffsetAt(batches, at)
      hasHole ||= isHole
      // A fetch leaves out its leading empty batches, so only the batches before a hole may count.
      if (isHole) digestAtHole = digest || 1
      if (count === 0) continue
      this.#anchor = { offset, crc }
      if (this.#recopy !== null) digest = crc32c(Buffer.from(`${place.leaderEpoch} ${offset} ${crc}`), digest)
      if (offset + count < next) digestAtHole = digest || 1
    }
    this.#recopy &&= { ...this.#recopy, digest, digestAtHole }
    return hasHole
  }

  /** Adds what a reader and a resuming writer must know about the piece, and ends the recopy if it is whole. */
  #describe(piece: FetchedRecordRange): FetchedRecordRange {
    const [recopy, anchor] = [this.#recopy, this.#anchorToResumeAt]
    if (recopy === null) return { ...piece, anchor }
    assert(recopy.attempt <= ATTEMPTS_MAX, 'the attempts of a recopy are bounded')
    const recopyPart = this.#startsRecopy ? RecopyPart.FIRST : RecopyPart.LATER
    this.#startsRecopy = false
    const missed = Math.max(0, Math.min(piece.missed, piece.from - recopy.replacedEnd))
    const part = { ...piece, missed, anchor, recopyPart }
    if (!this.#isWhole) return { ...part, recopy }
    // If two attempts agree, the replica had each record after it had all holes, so none of those hides its tombstone.
    const isProven = !this.#isSuspect || recopy.digestAtHole === recopy.previousDigest
    // Compaction never lowers the high watermark.
    const isLoss = piece.to < recopy.replacedEnd
    if (isProven || recopy.attempt === ATTEMPTS_MAX) {
      this.#recopy = null
      if (isLoss) this.#host.report(this.name, 'lost')
      if (!isProven) this.#host.report(this.name, 'unproven')
      return { ...part, isUnproven: !isProven }
    }
    this.#recopy = { ...recopy, attempt: recopy.attempt + 1 }
    this.startOver(piece.logStart, isLoss ? 'lost' : 'compacted')
    return { ...part, recopy }
  }
}
