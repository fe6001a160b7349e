// Keeps a backup's copy of one partition equal to the cluster's log (decision 0124). Appending blindly could go wrong
// in two ways. After a rollback to a disk snapshot, the log has other records at the same offsets. And compaction may
// remove a tombstone before the backup reads it, so a restore would bring the key back. So records are appended only on
// proof that the log continues the copy.
//
// A hole may have held a tombstone or an abort marker. A recopy is whole once it reaches the high watermark seen at its
// start or at its last hole. It is suspect (unrelated to suspect replicas) if one of its holes may hide a tombstone. It
// is *proven* if it is not suspect, or if two attempts read the same batches up to their last hole.
//
// `Link` (unrelated to cluster links) has the first three of these transitions, and `Copy` the others:
//
//   connected → unknown     on a reconnect, because a node that restarts from a snapshot of its disk repeats
//                           offsets and leader epochs
//   unknown   → comparing   the anchor is fetched again
//   comparing → connected   the anchor is unchanged, or else the copy starts over
//
//   following → recopying   compaction has left no proof either way
//   recopying → recopying   the recopy is whole, but may lack a tombstone, so the next attempt begins
//   recopying → following   the recopy is whole and proven, or was the last attempt; or the log provably differs

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { SessionFetchPosition, SessionFetchResult } from '#clients/client/consumer/fetch-session.ts'
import type { Clock } from '#foundation/env/env.ts'
import { baseOffsetAt, batchPositionsIn, crcAt, nextOffsetAt, recordCountAt } from '#foundation/records/batch-header.ts'
import { isCompactedAt } from '#foundation/records/filter.ts'
import type { FetchedRecordRange } from './chunk-draft.ts'
import { type Anchor, RecopyPart, type RecopyProgress } from './chunk-index.ts'
import { FollowedPartition, type FollowedPartitionId } from '#side-processes/cluster-reader/followed-partition.ts'
import type { BackupPosition } from './positions.ts'
import { type TombstoneRetention, TombstoneWindow } from './tombstone-window.ts'

/** After this many unproven recopies in a row, the last one is used, and `verify` fails. */
const ATTEMPTS_MAX = 3
const NO_ANCHOR: Anchor = { offset: -1, crc: 0 }

export interface TopicCleanup extends TombstoneRetention {
  readonly isCompacted: boolean
  readonly isTiered: boolean
}

/**
 * Why the copy does not simply continue. `lost`: the log provably differs. `compacted`: there is no proof either way.
 * `unproven`: even the last attempt of a recopy may lack tombstones.
 */
export type Discontinuity = 'lost' | 'compacted' | 'unproven'

export interface ContinuityHost extends Clock {
  cleanupOf(topicId: string): TopicCleanup
  report(partition: string, what: Discontinuity): void
}

type Link = { readonly kind: 'unknown' | 'connected' } | { readonly kind: 'comparing'; readonly offset: number }

type Copy =
  | { readonly kind: 'following' }
  | {
      readonly kind: 'recopying'
      progress: RecopyProgress
      /** False until this attempt has returned its first piece. */
      hasPiece: boolean
      /** True once the recopy has a hole that may hide a tombstone, or whose replacement a rollback may have lost. */
      isSuspect: boolean
    }

const UNKNOWN: Link = { kind: 'unknown' }
const CONNECTED: Link = { kind: 'connected' }
const FOLLOWING: Copy = { kind: 'following' }

export class ContinuousPartition extends FollowedPartition {
  readonly #host: ContinuityHost
  readonly #tombstones: TombstoneWindow
  #link: Link = UNKNOWN
  #copy: Copy
  /** Null if the position is from version 0.4.0 or earlier. */
  #anchor: Anchor | null
  /**
   * The copy is whole from this offset on, because the records that replaced its holes lie below. Undefined until a
   * recopy learns it.
   */
  #wholeAt: number | undefined

  constructor(of: FollowedPartitionId, position: BackupPosition | undefined, sinceMs: number, host: ContinuityHost) {
    super(of, position, sinceMs)
    this.#host = host
    this.#anchor = position === undefined ? NO_ANCHOR : position.anchor
    const progress = position?.recopy ?? null
    this.#copy = progress === null ? FOLLOWING : { kind: 'recopying', progress, hasPiece: true, isSuspect: false }
    this.#tombstones = new TombstoneWindow(host, sinceMs)
    this.reconnected()
  }

  override place(leaderEpoch: number): SessionFetchPosition {
    const place = super.place(leaderEpoch)
    return this.#link.kind === 'comparing' ? { ...place, offset: this.#link.offset } : place
  }

  override caughtUp(askedMs: number): void {
    if (this.#link.kind === 'comparing') return
    if (this.#copy.kind === 'following' && this.#isWhole) super.caughtUp(askedMs)
    else if (askedMs > -Infinity) this.fetchedMs = askedMs
  }

  /** Called before the first fetch from a leader, and after a failed one. */
  reconnected(): void {
    this.#link = UNKNOWN
    this.#anchor = this.#anchorToResumeAt
    const copy = this.#copy
    if (copy.kind === 'recopying' && copy.progress.digestAtHole !== 0) {
      // A rollback may have undone the holes read so far, even if the previous attempt had them too.
      copy.isSuspect = true
      copy.progress = { ...copy.progress, previousDigest: 0 }
    }
    this.#wholeAt = undefined
    this.#tombstones.onReconnected()
  }

  /** Handles a fetch offset outside the log, which starts at `logStart`. */
  outOfRange(logStart: number): void {
    if (this.#link.kind === 'comparing') this.#link = UNKNOWN
    else if (!this.skipToLogStart(logStart)) this.startOver(logStart, 'lost')
  }

  /** `askedMs` is when the fetch was sent, or -Infinity while the leader's high watermark may be stale. */
  override take(fetched: SessionFetchResult, askedMs: number): FetchedRecordRange | undefined {
    const { logStart, highWatermark } = fetched
    // `isOther` means that the leader's log diverges from the records that were read earlier.
    if (fetched.isOther) return this.startOver(Math.max(0, logStart), 'lost')
    if (this.undoWrongSkip(logStart)) return undefined
    const scanned = this.scan(fetched.bytes)
    const batches = fetched.bytes.subarray(0, scanned.length)
    // A recopy ends at the high watermark, which a new leader may not know yet.
    const isSure = askedMs > -Infinity
    if (this.#copy.kind === 'recopying' && !isSure) {
      if (batches.length > 0 || this.position.next < this.#copy.progress.replacedEnd) return undefined
    }
    const isFresh = this.position.next <= logStart
    if (isFresh) this.#beginAtLogStart()
    const verdict = this.#checkHistory(batches, logStart)
    if (verdict !== 'continues') return verdict === 'fetch-again' ? undefined : this.startOver(logStart, verdict)
    this.#tombstones.noticeSuspend(this.upToMs)
    const keepsTombstones = this.keepsTombstones()
    if (this.#readHeaders(batches.subarray(scanned.start), fetched)) {
      if (!isFresh && !keepsTombstones) {
        if (this.#copy.kind === 'following') return this.startOver(logStart, 'compacted')
        this.#copy.isSuspect = true
      }
      this.#wholeAt = highWatermark
    }
    if (this.#copy.kind === 'recopying') this.#wholeAt ??= highWatermark
    const piece = this.advance(fetched, scanned, this.#copy.kind === 'recopying' && scanned.next >= this.#wholeAt!)
    const described = piece && this.#describe(piece)
    this.caughtUp(askedMs)
    return described
  }

  /** Whether the log must still have every tombstone for a copied record. */
  keepsTombstones(): boolean {
    return this.#tombstones.isOpen(this.#host.cleanupOf(this.topicId), this.upToMs)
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

  /**
   * Reads the partition again from `logStart`. After a loss, the new records replace the copy at once. Otherwise they
   * do so when the recopy is whole.
   */
  startOver(logStart: number, why: 'lost' | 'compacted'): undefined {
    const previous = this.#copy.kind === 'recopying' ? this.#copy.progress : undefined
    const { attempt = 1, replacedEnd = this.position.next, digestAtHole = 0 } = previous ?? {}
    const progress = { attempt, replacedEnd, digest: 0, digestAtHole: 0, previousDigest: digestAtHole }
    this.#copy = why === 'lost' ? FOLLOWING : { kind: 'recopying', progress, hasPiece: false, isSuspect: false }
    this.#tombstones.onCopyReplaced(this.upToMs)
    this.restartAt(logStart)
    this.#beginAtLogStart()
    this.#host.report(this.name, why)
  }

  get #isWhole(): boolean {
    return this.position.next >= (this.#wholeAt ?? 0)
  }

  /**
   * A copy that is not whole has no usable anchor. A rollback could keep the anchor, yet lose the later records that
   * superseded the holes before it.
   */
  get #anchorToResumeAt(): Anchor | null {
    return this.#copy.kind === 'following' && !this.#isWhole ? NO_ANCHOR : this.#anchor
  }

  #beginAtLogStart(): void {
    this.#link = CONNECTED
    this.#anchor = NO_ANCHOR
    if (this.#copy.kind === 'recopying') this.#copy.isSuspect = false
    this.#wholeAt = undefined
    this.#tombstones.onLogStart()
  }

  #checkHistory(batches: Uint8Array, logStart: number): 'continues' | 'fetch-again' | 'lost' | 'compacted' {
    if (this.#link.kind === 'connected') return 'continues'
    const { isCompacted, isTiered } = this.#host.cleanupOf(this.topicId)
    const { next, lastCrc } = this.position
    if (this.#anchor === null && !isCompacted && lastCrc === 0) {
      // Versions up to 0.3.0 left nothing to compare but the leader epoch.
      this.#link = CONNECTED
      return 'continues'
    }
    // Earlier versions may have missed tombstones, so their last batch can prove only a loss.
    const needsRecopy = this.#anchor === null && isCompacted
    const anchor = this.#anchor ?? (lastCrc === 0 ? NO_ANCHOR : { offset: next - 1, crc: lastCrc })
    if (!needsRecopy) this.#anchor = anchor
    if (anchor.offset < 0) return 'compacted'
    if (this.#link.kind === 'unknown') {
      // Until there is something to append, avoid a read from tiered storage, and a fetch that may find no record.
      if (!needsRecopy && batches.length === 0 && (isTiered || anchor.offset < logStart)) return 'continues'
      this.#link = { kind: 'comparing', offset: Math.max(anchor.offset, logStart) }
      return 'fetch-again'
    }
    if (batches.length === 0) return 'fetch-again'
    this.#link = CONNECTED
    const verdict = this.compare(batches, anchor)
    return needsRecopy && verdict === 'continues' ? 'compacted' : verdict
  }

  /** Updates the anchor and the digests. Returns whether the new batches have a hole. */
  #readHeaders(batches: Uint8Array, { logStart, place }: SessionFetchResult): boolean {
    const recopy = this.#copy.kind === 'recopying' ? this.#copy : undefined
    let { digest = 0, digestAtHole = 0 } = recopy?.progress ?? {}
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
      if (recopy !== undefined) digest = crc32c(Buffer.from(`${place.leaderEpoch} ${offset} ${crc}`), digest)
      if (offset + count < next) digestAtHole = digest || 1
    }
    if (recopy !== undefined) recopy.progress = { ...recopy.progress, digest, digestAtHole }
    return hasHole
  }

  /** Adds what a reader and a resuming writer must know about the piece, and ends the recopy if it is whole. */
  #describe(piece: FetchedRecordRange): FetchedRecordRange {
    const [copy, anchor] = [this.#copy, this.#anchorToResumeAt]
    if (copy.kind === 'following') return { ...piece, anchor }
    const recopy = copy.progress
    assert(recopy.attempt <= ATTEMPTS_MAX, 'the attempts of a recopy are bounded')
    const recopyPart = copy.hasPiece ? RecopyPart.LATER : RecopyPart.FIRST
    copy.hasPiece = true
    const missed = Math.max(0, Math.min(piece.missed, piece.from - recopy.replacedEnd))
    const part = { ...piece, missed, anchor, recopyPart }
    if (!this.#isWhole) return { ...part, recopy }
    // If two attempts agree up to their last hole, the second one read each record after all those holes existed.
    // Compaction removes a record before its tombstone, so no hole hides the tombstone of a copied record.
    const isProven = !copy.isSuspect || recopy.digestAtHole === recopy.previousDigest
    // Compaction never lowers the high watermark, so a shorter log has lost records.
    const isLoss = piece.to < recopy.replacedEnd
    if (isProven || recopy.attempt === ATTEMPTS_MAX) {
      this.#copy = FOLLOWING
      if (isLoss) this.#host.report(this.name, 'lost')
      if (!isProven) this.#host.report(this.name, 'unproven')
      return { ...part, isUnproven: !isProven }
    }
    copy.progress = { ...recopy, attempt: recopy.attempt + 1 }
    this.startOver(piece.logStart, isLoss ? 'lost' : 'compacted')
    return { ...part, recopy }
  }
}
