// Decides when a partition's log is compacted, and from which offset. Each replica compacts its own copy independently,
// since a superseded record is superseded on all of them. Tombstones are different: a follower that missed one would
// keep the value for ever, so it has to rebuild its log (law R10 in docs/laws.md). Tombstones that a follower has yet
// to receive are therefore retained for now.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { asOffset, type LocalLogStartOffset, type Offset } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { bytesOfSegments } from '../retention/retention.ts'
import { compactOnce, type CompactionResult } from './compaction.ts'
import type { CompactableLog } from './pass.ts'
import type { CompactionProducerState } from './producer-sequences.ts'
import type { CompactionTransactionState } from '../transactions/cleaner.ts'

type Replica = CompactableLog & Pick<ReplicatedLog, 'highWatermark' | 'roll' | 'tombstonesKeptFrom' | 'txnIndex'>

/** The transaction and producer state that the compactor uses. */
export interface CompactorTransactions extends CompactionTransactionState, CompactionProducerState {
  /** Compaction stops here, at or below the last stable offset. Undefined if that is not known yet. */
  readonly cleanableEnd: Offset | undefined
  /** Reports that the only abort markers left below `end` are those at the offsets `abortsKept`. */
  onCompacted(end: Offset, abortsKept: readonly Offset[]): void
}

type CompactorConfig = Pick<
  TopicConfigs,
  | 'delete.retention.ms'
  | 'max.compaction.lag.ms'
  | 'min.cleanable.dirty.ratio'
  | 'min.compaction.lag.ms'
  | 'segment.bytes'
>

/** Smaller logs may be compacted several times a minute, so their passes are logged at debug level. */
const NOTABLE_BYTES_MIN = 4 * 1024 * 1024
/** A single interruption is routine. */
const INTERRUPTIONS_TO_WARN = 10
/** The interval for checking again whether tombstones retained for another replica may be removed. */
const TOMBSTONE_RECHECK_MS = 10 * 60_000
/** On a full disk, a smaller active segment is not rolled, because compacting it would free too little. */
const DISK_FULL_ROLL_BYTES_MIN = 1024 * 1024
/**
 * A pass is futile if its rewritten segments did not fit on the disk. The next pass then waits for `factor` times the
 * duration of the futile one.
 */
const FUTILE_PASS_REST = { factor: 10, msMax: 10 * 60_000 }

export class Compactor {
  readonly #log: Replica
  readonly #env: Pick<Env, 'clock' | 'log'>
  readonly #transactions: CompactorTransactions
  /** The log is compacted below this offset. It decides how much work a pass does, but no removal relies on it. */
  #cleanedTo = asOffset(0)
  /**
   * Set when a pass had no disk space for its scratch files. Later passes then scan only as many keys as fit in memory,
   * until they have compacted the whole dirty part.
   */
  #isDiskShort = false
  /**
   * Set when a pass skips segments for lack of disk space, and cleared when a pass skips none. Meanwhile no segments
   * are merged, because each may fit alone. `scanFrom` lets the short scans of `#isDiskShort` get past a skipped
   * segment.
   */
  #skipped: { readonly scanFrom: Offset; readonly restsUntilMs: number } | undefined
  /** Dirty segments up to this offset are due at any dirty ratio. */
  #urgentTo = asOffset(0)
  /** Wall-clock time at which the tombstones retained by the last run become removable. */
  #deleteHorizonMs = Infinity
  /**
   * Counts the truncations, installs and repairs that may have changed already compacted data, so that a running pass
   * can detect one.
   */
  #resets = 0
  #interruptionsInARow = 0
  /**
   * The generation of the aborted transaction index: a counter that changes whenever removed records may have come back
   * from another replica.
   */
  #generation: number
  /** The local start offset when the checkpoint was last loaded or saved. Undefined before it is loaded. */
  #checkpointStart: LocalLogStartOffset | undefined

  constructor(log: Replica, env: Pick<Env, 'clock' | 'log'>, transactions: CompactorTransactions) {
    this.#transactions = transactions
    this.#log = log
    this.#generation = log.txnIndex.generation
    this.#env = env
  }

  onTruncated(offset: Offset): void {
    if (offset >= this.#cleanedTo && offset >= this.#log.highWatermark) return
    this.#reset()
  }

  /**
   * Makes all committed records due for compaction, and rolls the active segment to include its records. A full disk
   * accepts no writes, so the log would never reach the dirty ratio or roll by itself.
   */
  onDiskFull(): void {
    this.#urgentTo = this.#log.highWatermark
    if ((this.#log.segments().at(-1)?.bytes ?? 0) >= DISK_FULL_ROLL_BYTES_MIN) this.#log.roll()
  }

  /** The size of the segments that `run` would compact now, or 0 if it is not due. */
  async dueBytes(config: CompactorConfig, allow: (due: Offset) => Offset): Promise<number> {
    await this.#refreshProgress()
    return bytesOfSegments(this.#dueSegments(config, allow))
  }

  /**
   * Compacts the log if min.cleanable.dirty.ratio or max.compaction.lag.ms is reached, or tombstones are due. Otherwise
   * returns undefined. Records younger than min.compaction.lag.ms are left alone. `pause` throttles the work. No more
   * segments are replaced once `isWanted` returns false. `allow` may lower the end of the segments that are ready to be
   * compacted.
   */
  async run(
    config: CompactorConfig,
    pause: () => Promise<void>,
    isWanted: () => boolean = () => true,
    allow: (due: Offset) => Offset = (due) => due,
    memoryBytesMax?: number,
  ): Promise<CompactionResult | undefined> {
    await this.#refreshProgress()
    const isUnchanged = this.#watchResets()
    const upTo = this.#dueSegments(config, allow).at(-1)?.endOffset
    if (upTo === undefined) return undefined
    const startedMs = this.#env.clock.monotonicMs()
    if (startedMs < (this.#skipped?.restsUntilMs ?? -Infinity)) {
      return { kind: 'interrupted', why: 'waiting for disk space', io: { readBytes: 0, writtenBytes: 0 } }
    }
    const dirtyFrom = asOffset(Math.max(this.#cleanedTo, this.#skipped?.scanFrom ?? 0))
    const now = this.#env.clock.nowMs()
    const result = await compactOnce(this.#log, {
      upTo,
      now,
      deleteRetentionMs: config['delete.retention.ms'],
      segmentBytes: this.#skipped === undefined ? config['segment.bytes'] : 0,
      dirtyFrom,
      followsSkip: dirtyFrom > this.#cleanedTo,
      // Keep all tombstones while disk space is short, because checking their keys could need scratch files too.
      tombstonesUpTo: this.#isDiskShort ? asOffset(0) : this.#tombstonesUpTo(),
      lastOffset: asOffset(Math.max(0, this.#log.highWatermark - 1)),
      transactions: this.#transactions,
      producers: this.#transactions,
      pause,
      memoryBytesMax,
      isDiskShort: this.#isDiskShort,
      isCurrent: () => isUnchanged() && isWanted(),
    })
    if (result.kind === 'compacted' && isUnchanged()) {
      // A scan that began beyond the clean part does not extend it.
      if (dirtyFrom > this.#cleanedTo) this.#onSkipped({ scannedTo: result.cleanedTo, upTo, futileMs: 0 })
      else await this.#onCompacted(result, now)
    } else if (result.kind === 'interrupted') {
      if (result.skipped !== undefined) {
        const { scannedTo, freedBytes } = result.skipped
        const isFutile = freedBytes <= 0 && this.#skipped !== undefined
        this.#onSkipped({ scannedTo, upTo, futileMs: isFutile ? this.#env.clock.monotonicMs() - startedMs : 0 })
      }
      this.#isDiskShort ||= result.lacksScratchSpace === true
      const level = ++this.#interruptionsInARow === INTERRUPTIONS_TO_WARN ? 'warn' : 'debug'
      this.#env.log[level]('a compaction was interrupted', { why: result.why })
    }
    return result
  }

  #onSkipped({ scannedTo, upTo, futileMs }: { scannedTo: Offset; upTo: Offset; futileMs: number }): void {
    const restMs = Math.min(futileMs * FUTILE_PASS_REST.factor, FUTILE_PASS_REST.msMax)
    this.#skipped =
      scannedTo < upTo
        ? { scanFrom: scannedTo, restsUntilMs: -Infinity }
        : { scanFrom: asOffset(0), restsUntilMs: this.#env.clock.monotonicMs() + restMs }
  }

  #onCompacted(result: Extract<CompactionResult, { kind: 'compacted' }>, startedMs: number): Promise<void> {
    const { cleanedTo, sealedTo, deleteHorizonMs = Infinity, abortsKept = [], io, ...totals } = result
    this.#transactions.onCompacted(cleanedTo, abortsKept)
    const recheckMs = startedMs + TOMBSTONE_RECHECK_MS
    // A pass that ended within the clean part has not seen all the tombstones that were waiting.
    const unseenMs = cleanedTo < this.#cleanedTo ? Math.max(this.#deleteHorizonMs, recheckMs) : Infinity
    // If the horizon has already passed, the tombstones were retained for another replica, so check again after an
    // interval.
    this.#deleteHorizonMs = Math.min(unseenMs, deleteHorizonMs >= startedMs ? deleteHorizonMs : recheckMs)
    this.#cleanedTo = asOffset(Math.max(this.#cleanedTo, cleanedTo))
    this.#isDiskShort = cleanedTo < sealedTo
    this.#skipped = undefined
    this.#interruptionsInARow = 0
    const level = totals.bytesBefore < NOTABLE_BYTES_MIN ? 'debug' : 'info'
    this.#env.log[level]('a log was compacted', { upTo: cleanedTo, ...totals, ...io })
    return this.#saveCheckpoint()
  }

  #reset(): void {
    this.#cleanedTo = asOffset(0)
    this.#generation = this.#log.txnIndex.generation
    this.#resets++
  }

  /**
   * Returns a function that tells whether the committed data is still what it is now, apart from compaction and
   * retention.
   */
  #watchResets(): () => boolean {
    const resets = (): number => {
      if (this.#generation !== this.#log.txnIndex.generation) this.#reset()
      return this.#resets
    }
    const before = resets()
    return () => resets() === before
  }

  async #refreshProgress(): Promise<void> {
    const isUnchanged = this.#watchResets()
    if (this.#checkpointStart === undefined) {
      this.#checkpointStart = this.#log.localStart
      const saved = await this.#log.cleanerFiles.loadCheckpoint()
      if (saved === undefined || !isUnchanged()) return
      this.#cleanedTo = saved.cleanedTo
      this.#deleteHorizonMs = saved.deleteHorizonMs
    } else if (this.#checkpointStart !== this.#log.localStart && this.#cleanedTo > this.#log.localStart) {
      // Retention has deleted segments that the checkpoint refers to.
      await this.#saveCheckpoint()
    }
  }

  #saveCheckpoint(): Promise<void> {
    this.#checkpointStart = this.#log.localStart
    return this.#log.cleanerFiles.saveCheckpoint({ cleanedTo: this.#cleanedTo, deleteHorizonMs: this.#deleteHorizonMs })
  }

  #dueSegments(config: CompactorConfig, allow: (due: Offset) => Offset): readonly SegmentInfo[] {
    const { cleanableEnd } = this.#transactions
    if (cleanableEnd === undefined) return []
    const now = this.#env.clock.nowMs()
    const segments = this.#log.segments()
    const youngFrom = this.#firstUncleanableOffset(segments, now, config['min.compaction.lag.ms'])
    const upTo = allow(sealedEndBelow(segments, Math.min(cleanableEnd, youngFrom)))
    const ready = segments.slice(0, -1).filter(({ endOffset }) => endOffset <= upTo)
    if (now > this.#deleteHorizonMs && this.#tombstonesUpTo() > this.#log.localStart) return ready
    const dirty = ready.filter(({ endOffset }) => endOffset > this.#cleanedTo)
    const dueSinceMs = now - config['max.compaction.lag.ms']
    const isOverdue = dirty.some(({ firstTimestampMs = -1 }) => firstTimestampMs >= 0 && firstTimestampMs < dueSinceMs)
    const isDirtyEnough = bytesOfSegments(dirty) >= bytesOfSegments(ready) * config['min.cleanable.dirty.ratio']
    const isUrgent =
      this.#isDiskShort || this.#skipped !== undefined || (dirty[0]?.endOffset ?? Infinity) <= this.#urgentTo
    return dirty.length > 0 && (isOverdue || isDirtyEnough || isUrgent) ? ready : []
  }

  /**
   * Retains all tombstones while older records are in tiered storage, which may still hold the values that they delete.
   */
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
}

/** The end of the last sealed segment that ends at or below `offset`, or 0. */
function sealedEndBelow(segments: readonly SegmentInfo[], offset: number): Offset {
  return segments.slice(0, -1).findLast(({ endOffset }) => endOffset <= offset)?.endOffset ?? asOffset(0)
}
