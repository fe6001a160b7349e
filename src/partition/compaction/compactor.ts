// Decides when a partition's log is compacted, and from which offset. Each replica compacts its own copy independently, since a
// superseded record is superseded on all of them. Tombstones are different: a follower that missed one would keep the value for ever,
// so it has to rebuild its log (law R10). Tombstones that a follower has yet to receive are therefore retained for now.

import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import { FeatureLevel } from '../../base/format-level.ts'
import type { Env } from '../../env/env.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import type { SegmentInfo } from '../../storage/store.ts'
import { compactOnce, type CompactableLog, type CompactionResult } from './compaction.ts'
import type { CompactionTransactionState } from '../transactions/cleaner.ts'

/** The parts of a replica that the compactor uses. */
type Replica = CompactableLog & Pick<ReplicatedLog, 'highWatermark' | 'tombstonesKeptFrom'>

/** The transaction state that the compactor uses. */
export interface CompactorTransactions extends CompactionTransactionState {
  /** Compaction stops here, at or below the last stable offset. Undefined if that is not known yet. */
  readonly cleanableEnd: Offset | undefined
  /** Reports that the only abort markers left below `end` are those at the offsets `abortsKept`. */
  onCompacted(end: Offset, abortsKept: readonly Offset[]): void
}

/** The interval for checking again whether tombstones retained for another replica may be removed. */
const TOMBSTONE_RECHECK_MS = 10 * 60_000

export class Compactor {
  readonly #log: Replica
  readonly #env: Pick<Env, 'clock' | 'log'>
  readonly #formatLevel: () => number
  readonly #transactions: CompactorTransactions
  /** This process has compacted the sealed segments below this offset. */
  #cleanedTo = asOffset(0)
  /** Set if the last run ran out of memory for keys. The next run scans from this offset. */
  #resumeFrom: Offset | undefined
  /** Wall-clock time at which the tombstones retained by the last run become removable. */
  #deleteHorizonMs = Infinity
  /** Counts the truncations that may have changed already compacted data, so that a running pass can detect one. */
  #resets = 0

  /** `formatLevel` returns the feature level whose formats may be written to the log's directory. */
  constructor(
    log: Replica,
    env: Pick<Env, 'clock' | 'log'>,
    formatLevel: () => number,
    transactions: CompactorTransactions,
  ) {
    this.#transactions = transactions
    this.#log = log
    this.#env = env
    this.#formatLevel = formatLevel
  }

  onTruncated(offset: Offset): void {
    if (offset >= this.#cleanedTo && offset >= this.#log.highWatermark) return
    this.#cleanedTo = asOffset(0)
    this.#resumeFrom = undefined
    this.#resets++
  }

  /**
   * Compacts the log if min.cleanable.dirty.ratio or max.compaction.lag.ms is reached, or tombstones are due. Otherwise returns
   * undefined. Records younger than min.compaction.lag.ms are left alone. `pause` throttles the work. No more segments are replaced
   * once `isWanted` returns false. `allow` may lower the end of the segments that are ready to be compacted.
   */
  async run(
    config: Pick<
      TopicConfigs,
      | 'delete.retention.ms'
      | 'max.compaction.lag.ms'
      | 'min.cleanable.dirty.ratio'
      | 'min.compaction.lag.ms'
      | 'segment.bytes'
    >,
    pause: () => Promise<void>,
    isWanted: () => boolean = () => true,
    allow: (due: Offset) => Offset = (due) => due,
    keyBytesMax?: number,
  ): Promise<CompactionResult | undefined> {
    const log = this.#log
    const now = this.#env.clock.nowMs()
    const segments = log.segments()
    const { cleanableEnd } = this.#transactions
    if (cleanableEnd === undefined) return undefined
    const youngFrom = this.#firstUncleanableOffset(segments, now, config['min.compaction.lag.ms'])
    const upTo = sealedEndBelow(segments, allow(sealedEndBelow(segments, Math.min(cleanableEnd, youngFrom))))
    // A key scan can't resume beyond the end of its pass.
    if (upTo < (this.#resumeFrom ?? 0)) return undefined
    const dueSince = now - config['max.compaction.lag.ms']
    const ratioMin = config['min.cleanable.dirty.ratio']
    const isDue = now > this.#deleteHorizonMs || this.#isDue(segments, upTo, ratioMin, dueSince)
    if (!isDue) return undefined
    const resets = this.#resets
    const result = await compactOnce(log, {
      upTo,
      now,
      deleteRetentionMs: config['delete.retention.ms'],
      deleteHorizons: this.#formatLevel() >= FeatureLevel.DELETE_HORIZONS,
      segmentBytes: config['segment.bytes'],
      ...(this.#resumeFrom === undefined ? {} : { dirtyFrom: this.#resumeFrom }),
      tombstonesUpTo: this.#tombstonesUpTo(),
      lastOffset: asOffset(Math.max(0, log.highWatermark - 1)),
      transactions: this.#transactions,
      pause,
      keyBytesMax,
      isCurrent: () => this.#resets === resets && isWanted(),
    })
    if (this.#resets !== resets) return result
    if (result.kind === 'compacted') {
      const { cleanedTo, sealedTo, deleteHorizonMs = Infinity, abortsKept = [], ...totals } = result
      this.#transactions.onCompacted(cleanedTo, abortsKept)
      // If the horizon has already passed, the tombstones were retained for another replica, so check again after an interval.
      this.#deleteHorizonMs = deleteHorizonMs >= now ? deleteHorizonMs : now + TOMBSTONE_RECHECK_MS
      this.#resumeFrom = cleanedTo < sealedTo ? cleanedTo : undefined
      if (this.#resumeFrom === undefined) this.#cleanedTo = sealedTo
      this.#env.log.info('a log was compacted', { upTo: cleanedTo, ...totals })
    } else if (result.kind === 'interrupted') {
      this.#env.log.debug('a compaction was interrupted', { why: result.why })
    }
    return result
  }

  /** Retains all tombstones while older records are in tiered storage, which may still hold the values that they delete. */
  #tombstonesUpTo(): Offset {
    const { localStart, logStart, tombstonesKeptFrom } = this.#log
    return localStart > logStart ? asOffset(0) : tombstonesKeptFrom
  }

  /** The base offset of the first segment with a record younger than `lagMsMin` (Kafka's `cleanableOffsets`). */
  #firstUncleanableOffset(segments: readonly SegmentInfo[], now: number, lagMsMin: number): number {
    // Without a minimum lag, even timestamps in the future must not block compaction.
    if (lagMsMin === 0) return Infinity
    const young = segments.find(({ maxTimestampMs }) => maxTimestampMs > now - lagMsMin)
    return young?.baseOffset ?? Infinity
  }

  #isDue(segments: readonly SegmentInfo[], upTo: Offset, ratioMin: number, dueSinceMs: number): boolean {
    if (this.#resumeFrom !== undefined) return true
    let bytes = 0
    let dirty = 0
    let overdue = false
    for (const segment of segments.slice(0, -1)) {
      if (segment.endOffset > upTo) break
      bytes += segment.bytes
      if (segment.endOffset <= this.#cleanedTo) continue
      dirty += segment.bytes
      const { firstTimestampMs = -1 } = segment
      overdue ||= firstTimestampMs >= 0 && firstTimestampMs < dueSinceMs
    }
    return dirty > 0 && (overdue || dirty >= bytes * ratioMin)
  }
}

/** The end of the last sealed segment that ends at or below `offset`, or 0. */
function sealedEndBelow(segments: readonly SegmentInfo[], offset: number): Offset {
  return segments.slice(0, -1).findLast(({ endOffset }) => endOffset <= offset)?.endOffset ?? asOffset(0)
}
