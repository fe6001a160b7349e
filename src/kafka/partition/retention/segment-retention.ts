// Decides which segments of a partition to delete: from the whole log, local or tiered, or only from this replica's
// disk because tiered storage has them. As in Kafka, `local.retention.*` deletes only uploaded segments (KIP-405).
// `retention.*` deletes expired records whether or not they were uploaded, so that an unreachable object store does not
// fill the disk with them.

import { assert } from '#foundation/base/assert.ts'
import { localRetentionOf } from '#foundation/base/config/topic/tiered-topics.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { FutureTimestampClamp } from './future-segments.ts'
import { bytesOfSegments, logStartAfterRetention, RetentionScan } from './retention.ts'
import { UntimestampedSegmentAges } from './untimed-segments.ts'

type Limits = Pick<TopicConfigs, 'retention.bytes' | 'retention.ms'>
type LocalLimits = Limits &
  Pick<
    TopicConfigs,
    'local.retention.bytes' | 'local.retention.ms' | 'remote.log.copy.disable' | 'remote.storage.enable'
  >

/** The parts of the replica that retention reads. */
type Replica = Pick<ReplicatedLog, 'epochs' | 'highWatermark' | 'localStart' | 'logEnd' | 'logStart' | 'segments'>

export class SegmentRetention {
  readonly #log: Replica
  readonly #clock: Clock
  readonly #remoteLog: RemoteLog | undefined
  readonly #untimed: UntimestampedSegmentAges
  readonly #future: FutureTimestampClamp
  /** Tracks the segments without timestamps in tiered storage. */
  readonly #untimedTiered: UntimestampedSegmentAges
  /**
   * Caches the oldest tiered segment. If that one has not expired, nothing has, and the object store need not be
   * queried.
   */
  #first: { readonly start: Offset; readonly segment: SegmentInfo } | undefined

  constructor(log: Replica, clock: Clock, older: RemoteLog | undefined) {
    this.#log = log
    this.#clock = clock
    this.#remoteLog = older
    this.#untimed = new UntimestampedSegmentAges(clock)
    this.#future = new FutureTimestampClamp(clock)
    this.#untimedTiered = new UntimestampedSegmentAges(clock)
  }

  /**
   * Tracks the age of segments without timestamps. Call it periodically, on followers too, since they may become
   * leader.
   */
  trackUntimedSegments(): void {
    this.#untimed.track(this.#log.segments())
  }

  /**
   * The offset up to which this replica may delete local segments, because they are tiered and past
   * `local.retention.*`. Undefined if there are none, or it cannot be determined now.
   */
  localRetentionEnd(config: LocalLimits): Offset | undefined {
    return this.#pastLocalRetention(config, this.#tieredEnd())
  }

  /**
   * Whether to roll the active segment so that it can be uploaded, as Kafka does once it is past `local.retention.*`.
   * It must be the only local segment, or an object store outage would produce many small ones.
   */
  isRollDue(config: LocalLimits): boolean {
    if (!isCopied(config)) return false
    const [active, next] = this.#log.segments()
    if (active === undefined || active.bytes === 0 || next !== undefined) return false
    return this.#pastLocalRetention(config, this.#log.highWatermark) === active.endOffset
  }

  #pastLocalRetention(config: LocalLimits, upTo: Offset | undefined): Offset | undefined {
    if (!isCopied(config)) return undefined
    // `clamped` limits timestamps that lie in the future. Call it before the early return, so that it records when
    // segments were written even if none is uploaded yet.
    const segments = this.#future.clamped(this.#log.segments())
    if (upTo === undefined) return undefined
    const limits = localRetentionOf(config)
    return logStartAfterRetention({
      retentionMs: limits.ms,
      retentionBytes: limits.bytes,
      segments,
      logStart: asOffset(this.#log.localStart),
      highWatermark: upTo,
      nowMs: this.#clock.nowMs(),
      untimedAgeMs: (segment) => this.#untimedAgeMs(segment),
    })
  }

  /** The end of tiered storage. A new replica may skip the records below it (KIP-1023). */
  remoteEnd(config: LocalLimits): Offset | undefined {
    const end = isCopied(config) ? this.#tieredEnd() : undefined
    // Return undefined if a lagging high watermark capped `end`, because a new replica may start only at the true end
    // of tiered storage.
    return end === this.#remoteLog?.state?.end.offset ? end : undefined
  }

  /**
   * For a full disk: the end of the older half of the local segments that are also tiered, regardless of
   * `local.retention.*`.
   */
  diskFullReleaseEnd(): Offset | undefined {
    const upTo = this.#tieredEnd()
    if (upTo === undefined) return undefined
    const there = this.#log.segments().filter(({ endOffset }) => endOffset <= upTo)
    return there[Math.ceil(there.length / 2) - 1]?.endOffset
  }

  /**
   * Returns the offset up to which local segments may be deleted, after verifying their copies in the object store;
   * undefined if none may. `wanted` gives the desired offset, and is called again after the verification because the
   * log or its configs may have changed.
   */
  async verified(wanted: () => Offset | undefined): Promise<Offset | undefined> {
    const asked = wanted()
    if (asked === undefined || this.#remoteLog === undefined) return undefined
    const from = asOffset(Math.max(this.#log.localStart, this.#log.logStart))
    const proven = await this.#remoteLog.verifiedUpTo(from, asked)
    const limit = Math.min(proven, wanted() ?? -1)
    const to = this.#log.segments().findLast(({ endOffset }) => endOffset <= limit)?.endOffset
    if (to === undefined || to <= this.#log.localStart) return undefined
    assert(to <= (this.#tieredEnd() ?? -1), 'a release of records that are not in the bucket')
    return to
  }

  /** The offset below which this replica's committed records are also in tiered storage. */
  #tieredEnd(): Offset | undefined {
    const state = this.#remoteLog?.state
    if (state === undefined || !this.#tierMatchesLog(state)) return undefined
    const { highWatermark } = this.#log
    const { offset } = state.end
    return offset < highWatermark ? offset : highWatermark
  }

  /**
   * The new log start offset under `retention.*`. Undefined if nothing has expired or it cannot be determined now.
   * Fails with ObjectStoreError.
   */
  async expired(config: Limits): Promise<Offset | undefined> {
    const { logStart, localStart, highWatermark } = this.#log
    const segments = this.#log.segments()
    const rules = {
      retentionMs: config['retention.ms'],
      retentionBytes: config['retention.bytes'],
      nowMs: this.#clock.nowMs(),
      untimedAgeMs: (segment: SegmentInfo) => this.#untimedAgeMs(segment),
    }
    if (rules.retentionMs < 0 && rules.retentionBytes < 0) return undefined
    if (localStart <= logStart) return logStartAfterRetention({ ...rules, segments, logStart, highWatermark })
    const state = this.#remoteLog?.state
    // Delete nothing while the tiered state (the metadata's summary of the tiered segments) is unknown, or while it
    // still contains records that the log lost in an accepted data loss.
    if (state === undefined || !this.#tierMatchesLog(state)) return undefined
    const own = segments.flatMap((segment) => beyond(segment, state.end.offset))
    const bytes = state.bytes + bytesOfSegments(own)
    const walk = await this.#walkTiered(state, () => new RetentionScan({ ...rules, bytes, upTo: highWatermark }))
    walk?.through(own)
    return walk !== undefined && walk.end > logStart ? walk.end : undefined
  }

  /**
   * Applies retention to the tiered segments. Undefined if the first one is retained, or the tier changed meanwhile.
   */
  async #walkTiered(state: TierState, newWalk: () => RetentionScan): Promise<RetentionScan | undefined> {
    const { start, end, bytes, manifest } = state
    const first = this.#first
    if (first?.start === start && !newWalk().passes(first.segment)) return undefined
    // If the size limit alone deletes all tiered data, skip the object store, which may be unreachable.
    const whole = newWalk()
    const maxTimestampMs = Infinity
    if (whole.passes({ baseOffset: start, endOffset: end.offset, bytes, maxTimestampMs })) {
      return whole
    }
    let walk = newWalk()
    let seen: SegmentInfo[] = []
    await this.#remoteLog?.oldest((segment) => {
      // The listing restarts from the beginning after a retry, so restart the walk too.
      if (segment.baseOffset <= (seen.at(-1)?.baseOffset ?? -1)) {
        walk = newWalk()
        seen = []
      }
      seen.push(segment)
      return walk.passes(segment)
    })
    this.#untimedTiered.track(seen)
    const [oldest] = seen
    this.#first = oldest === undefined ? undefined : { start, segment: oldest }
    // Discard the result if the manifest changed, because its size and its segments would not match.
    return this.#remoteLog?.state?.manifest === manifest ? walk : undefined
  }

  #untimedAgeMs(segment: SegmentInfo): number {
    return Math.max(this.#untimed.ageMs(segment), this.#untimedTiered.ageMs(segment))
  }

  /**
   * True if tiered storage has the same records as this log, from the local log start on. After an accepted data loss,
   * the log may have different records at these offsets (law R1 in docs/laws.md).
   */
  #tierMatchesLog({ start, end }: TierState): boolean {
    const { epochs, localStart, logEnd } = this.#log
    return start <= localStart && end.offset >= localStart && epochs.holds(end, logEnd.offset)
  }
}

const isCopied = (config: LocalLimits): boolean => config['remote.storage.enable'] && !config['remote.log.copy.disable']

/**
 * Returns the segment unless it is fully tiered. A partly tiered one counts as 0 bytes, as in Kafka, so that no data is
 * counted twice.
 */
function beyond(segment: SegmentInfo, tierEnd: Offset): readonly SegmentInfo[] {
  if (segment.endOffset <= tierEnd) return []
  return segment.baseOffset >= tierEnd ? [segment] : [{ ...segment, bytes: 0 }]
}
