// When a partition's log is compacted, and from where on. Each replica compacts its own copy, whoever leads: what is gone was
// outlived on all of them. A tombstone is another matter: a follower that has not got it yet would keep the value for ever, and
// begins its log anew (law R10). So tombstones that a follower is about to get stay for now.

import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import { Level } from '../../base/format-level.ts'
import type { Env } from '../../env/env.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import type { SegmentInfo } from '../../storage/store.ts'
import { compactOnce, type CompactableLog, type CompactionResult } from './compaction.ts'
import type { CompactedTransactions } from '../transactions/cleaner.ts'

/** What a compactor must know of a replica. */
type Replica = CompactableLog & Pick<ReplicatedLog, 'highWatermark' | 'tombstonesKeptFrom'>

/** What it must know of the replica's transactions. */
export interface CompactorTransactions extends CompactedTransactions {
  /** Compaction stops here, at the last stable offset or below. Undefined: that is not known yet. */
  readonly cleanableEnd: Offset | undefined
  /** No abort marker is left below `end` but those at the offsets `abortsKept`. */
  onCompacted(end: Offset, abortsKept: readonly Offset[]): void
}

/** How soon it is looked again whether tombstones that another replica needs may go. */
const KEPT_LOOK_MS = 10 * 60_000

export class Compactor {
  readonly #log: Replica
  readonly #env: Pick<Env, 'clock' | 'log'>
  readonly #formatLevel: () => number
  readonly #transactions: CompactorTransactions
  /** Sealed segments below it were compacted by this process. */
  #cleanedTo = asOffset(0)
  /** Memory did not suffice for all keys: the next run looks at those from here on. */
  #resumeFrom: Offset | undefined
  /** When tombstones are due that the last run left, by the time of day. */
  #deleteHorizonMs = Infinity
  /** Grows when something below `#cleanedTo` may have changed. */
  #resets = 0

  /** `formatLevel`: of what may be written to the log's directory. */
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
   * Undefined when not enough is new (min.cleanable.dirty.ratio), nothing is new for too long (max.compaction.lag.ms), and no
   * tombstones are due. What
   * is younger than min.compaction.lag.ms stays as it is. `pause` sets the pace. Once `isWanted` is false no more segments are replaced.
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
  ): Promise<CompactionResult | undefined> {
    const log = this.#log
    const now = this.#env.clock.nowMs()
    const segments = log.segments()
    const { cleanableEnd } = this.#transactions
    if (cleanableEnd === undefined) return undefined
    const youngFrom = this.#youngFrom(segments, now, config['min.compaction.lag.ms'])
    const upTo = asOffset(Math.min(cleanableEnd, youngFrom))
    const dueSince = now - config['max.compaction.lag.ms']
    const ratioMin = config['min.cleanable.dirty.ratio']
    const isDue = now > this.#deleteHorizonMs || this.#isDue(segments, upTo, ratioMin, dueSince)
    if (!isDue) return undefined
    const resets = this.#resets
    const result = await compactOnce(log, {
      upTo,
      now,
      deleteRetentionMs: config['delete.retention.ms'],
      deleteHorizons: this.#formatLevel() >= Level.DELETE_HORIZONS,
      segmentBytes: config['segment.bytes'],
      ...(this.#resumeFrom === undefined ? {} : { dirtyFrom: this.#resumeFrom }),
      tombstonesUpTo: this.#tombstonesUpTo(),
      transactions: this.#transactions,
      pause,
      isCurrent: () => this.#resets === resets && isWanted(),
    })
    if (this.#resets !== resets) return result
    if (result.kind === 'compacted') {
      const { cleanedTo, sealedTo, deleteHorizonMs = Infinity, abortsKept = [], ...totals } = result
      this.#transactions.onCompacted(cleanedTo, abortsKept)
      // Those that are due already are kept for another replica.
      this.#deleteHorizonMs = deleteHorizonMs >= now ? deleteHorizonMs : now + KEPT_LOOK_MS
      this.#resumeFrom = cleanedTo < sealedTo ? cleanedTo : undefined
      if (this.#resumeFrom === undefined) this.#cleanedTo = sealedTo
      this.#env.log.info('a log was compacted', { upTo: cleanedTo, ...totals })
    } else if (result.kind === 'interrupted') {
      this.#env.log.debug('a compaction was interrupted', { why: result.why })
    }
    return result
  }

  /** Where the topic was tiered, what a tombstone ends may still be read from the bucket. */
  #tombstonesUpTo(): Offset {
    const { localStart, logStart, tombstonesKeptFrom } = this.#log
    return localStart > logStart ? asOffset(0) : tombstonesKeptFrom
  }

  /** Where the first segment begins that holds something younger (Kafka's `cleanableOffsets`). */
  #youngFrom(segments: readonly SegmentInfo[], now: number, lagMsMin: number): number {
    // Timestamps may lie ahead of the clock.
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
