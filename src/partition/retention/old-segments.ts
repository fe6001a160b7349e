// What of a partition is old enough to go: from the log, wherever its records are, or from this replica's disk, since the bucket has them.
// As in Kafka, `local.retention.*` takes nothing that is not in the bucket (KIP-405). `retention.*` takes records that are past it whether
// they have been copied or not, so that a bucket that can't be reached fills no disk with what nobody wants to keep.

import { assert } from '../../base/assert.ts'
import { localRetentionOf } from '../../base/config/tiered-topics.ts'
import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { Clock } from '../../env/env.ts'
import type { RemoteLog } from '../../replicated-log/remote-log.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import type { SegmentInfo } from '../../storage/store.ts'
import { FutureSegments } from './future-segments.ts'
import { bytesOfSegments, retainedFrom, RetentionWalk } from './retention.ts'
import { UntimedSegments } from './untimed-segments.ts'

type Limits = Pick<TopicConfigs, 'retention.bytes' | 'retention.ms'>
type LocalLimits = Limits &
  Pick<
    TopicConfigs,
    'local.retention.bytes' | 'local.retention.ms' | 'remote.log.copy.disable' | 'remote.storage.enable'
  >

/** What it asks the replica. */
type Replica = Pick<ReplicatedLog, 'epochs' | 'highWatermark' | 'localStart' | 'logEnd' | 'logStart' | 'segments'>

export class OldSegments {
  readonly #log: Replica
  readonly #clock: Clock
  readonly #older: RemoteLog | undefined
  readonly #untimed: UntimedSegments
  readonly #future: FutureSegments
  /** Of those in the bucket. */
  readonly #untimedOlder: UntimedSegments
  /** The first one in the bucket, as long as that begins there: it alone says on most days that nothing is to be done. */
  #first: { readonly start: Offset; readonly segment: SegmentInfo } | undefined

  constructor(log: Replica, clock: Clock, older: RemoteLog | undefined) {
    this.#log = log
    this.#clock = clock
    this.#older = older
    this.#untimed = new UntimedSegments(clock)
    this.#future = new FutureSegments(clock)
    this.#untimedOlder = new UntimedSegments(clock)
  }

  /** To be called from time to time, on followers too: one of them may lead by the time. */
  look(): void {
    this.#untimed.look(this.#log.segments())
  }

  /**
   * Up to where this replica may let go of its records: the bucket has them, and they are past `local.retention.*`. Undefined: of none,
   * or it can't be told now.
   */
  toRelease(config: LocalLimits): Offset | undefined {
    return this.#pastLocalRetention(config, this.#alsoInBucket())
  }

  /**
   * Whether the active segment is all that is left on disk and is past `local.retention.*`. Only closed segments are uploaded, so Kafka
   * rolls it then. While older ones wait for their upload it stays open, or an outage of the store would leave many small segments.
   */
  isRollDue(config: LocalLimits): boolean {
    if (!isCopied(config)) return false
    const [active, next] = this.#log.segments()
    if (active === undefined || active.bytes === 0 || next !== undefined) return false
    return this.#pastLocalRetention(config, this.#log.highWatermark) === active.endOffset
  }

  #pastLocalRetention(config: LocalLimits, upTo: Offset | undefined): Offset | undefined {
    if (!isCopied(config)) return undefined
    // Also before the first upload, so that time counts from the write.
    const segments = this.#future.clamped(this.#log.segments())
    if (upTo === undefined) return undefined
    const limits = localRetentionOf(config)
    return retainedFrom({
      retentionMs: limits.ms,
      retentionBytes: limits.bytes,
      segments,
      logStart: asOffset(this.#log.localStart),
      highWatermark: upTo,
      nowMs: this.#clock.nowMs(),
      untimedAgeMs: (segment) => this.#untimedAgeMs(segment),
    })
  }

  /** A new replica may skip the records below it, which are in the bucket (KIP-1023). */
  remoteEnd(config: LocalLimits): Offset | undefined {
    const end = isCopied(config) ? this.#alsoInBucket() : undefined
    // The high watermark of a new leader may lag, and an install must not end up between two of the bucket's objects.
    return end === this.#older?.state?.end.offset ? end : undefined
  }

  /** The older half of what the bucket has too, whatever `local.retention.*` says: the disk has no room for new records. */
  toMakeRoom(): Offset | undefined {
    const upTo = this.#alsoInBucket()
    if (upTo === undefined) return undefined
    const there = this.#log.segments().filter(({ endOffset }) => endOffset <= upTo)
    return there[Math.ceil(there.length / 2) - 1]?.endOffset
  }

  /**
   * How far local segments may be released, after a read from the store has shown their objects. `wanted` is `toRelease` or `toMakeRoom`.
   * It is asked again after the reads, since the log and its configs may have changed. Undefined: nothing may be released.
   */
  async verified(wanted: () => Offset | undefined): Promise<Offset | undefined> {
    const asked = wanted()
    if (asked === undefined || this.#older === undefined) return undefined
    const from = asOffset(Math.max(this.#log.localStart, this.#log.logStart))
    const proven = await this.#older.verifiedUpTo(from, asked)
    const limit = Math.min(proven, wanted() ?? -1)
    const to = this.#log.segments().findLast(({ endOffset }) => endOffset <= limit)?.endOffset
    if (to === undefined || to <= this.#log.localStart) return undefined
    assert(to <= (this.#alsoInBucket() ?? -1), 'a release of records that are not in the bucket')
    return to
  }

  /** Up to there this replica could do without its records. */
  #alsoInBucket(): Offset | undefined {
    const state = this.#older?.state
    if (state === undefined || !this.#isSafe(state)) return undefined
    const { highWatermark } = this.#log
    const { offset } = state.end
    return offset < highWatermark ? offset : highWatermark
  }

  /** The new log start by `retention.*`; undefined when everything stays, or it can't be told now. Fails with ObjectStoreError. */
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
    if (localStart <= logStart) return retainedFrom({ ...rules, segments, logStart, highWatermark })
    const state = this.#older?.state
    // The metadata has yet to say where the records below the local start are, or the leader has to leave out what the log has lost.
    if (state === undefined || !this.#isSafe(state)) return undefined
    const own = segments.flatMap((segment) => beyond(segment, state.end.offset))
    const bytes = state.bytes + bytesOfSegments(own)
    const walk = await this.#throughOlder(state, () => new RetentionWalk({ ...rules, bytes, upTo: highWatermark }))
    walk?.through(own)
    return walk !== undefined && walk.end > logStart ? walk.end : undefined
  }

  /** Undefined: the first one stays, or the bucket has changed meanwhile. */
  async #throughOlder(state: TierState, newWalk: () => RetentionWalk): Promise<RetentionWalk | undefined> {
    const { start, end, bytes, manifest } = state
    const first = this.#first
    if (first?.start === start && !newWalk().passes(first.segment)) return undefined
    // Where size alone takes all of it, the bucket need not be asked, which may be out of reach.
    const whole = newWalk()
    const maxTimestampMs = Infinity
    if (whole.passes({ baseOffset: start, endOffset: end.offset, bytes, maxTimestampMs })) {
      return whole
    }
    let walk = newWalk()
    let seen: SegmentInfo[] = []
    await this.#older?.oldest((segment) => {
      // Where something had to be read again, it begins again.
      if (segment.baseOffset <= (seen.at(-1)?.baseOffset ?? -1)) {
        walk = newWalk()
        seen = []
      }
      seen.push(segment)
      return walk.passes(segment)
    })
    this.#untimedOlder.look(seen)
    const [oldest] = seen
    this.#first = oldest === undefined ? undefined : { start, segment: oldest }
    // Bytes and segments of two manifests don't belong together.
    return this.#older?.state?.manifest === manifest ? walk : undefined
  }

  #untimedAgeMs(segment: SegmentInfo): number {
    return Math.max(this.#untimed.ageMs(segment), this.#untimedOlder.ageMs(segment))
  }

  /**
   * The bucket has the same records as this log, from its beginning here on. After an accepted loss others may stand at these offsets
   * (law R1).
   */
  #isSafe({ start, end }: TierState): boolean {
    const { epochs, localStart, logEnd } = this.#log
    return start <= localStart && end.offset >= localStart && epochs.holds(end, logEnd.offset)
  }
}

const isCopied = (config: LocalLimits): boolean => config['remote.storage.enable'] && !config['remote.log.copy.disable']

/** What of a segment is not in the bucket. Its bytes count there if it begins there, as in Kafka, so that none counts twice. */
function beyond(segment: SegmentInfo, tierEnd: Offset): readonly SegmentInfo[] {
  if (segment.endOffset <= tierEnd) return []
  return segment.baseOffset >= tierEnd ? [segment] : [{ ...segment, bytes: 0 }]
}
