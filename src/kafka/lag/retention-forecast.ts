// Predicts when retention may delete a record, by the rules of `partition/retention/retention.ts`: its whole segment
// goes once the newest timestamp in it is `retention.ms` old, or once the later segments hold `retention.bytes`.
// The forecast errs on the early side. Records that are only in the journal are listed as part of the active segment,
// and are split into segments when they are written out, which can happen at any time.

import type { RetentionRisk } from '#foundation/base/features/group-progress.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { bytesOfCurve, curveOfSegments, GrowthHistory, secondsToGrow } from './growth-curve.ts'

/** Producers are never quite as regular as their past. */
const SIZE_MARGIN = 0.9

/** The segments up to the one that holds the record. */
interface Prefix {
  readonly maxTimestampMs: number
  readonly bytesAfter: number
}

/** A partition's tiered segments are listed at most this often, and only for records that have waited a while. */
const TIER = { listEveryMs: 300_000, waitMsMin: 30_000, prefixesMax: 64 }

interface TierListing {
  readonly atMs: number
  /** The partition's growth and its log end when the prefixes were listed. */
  appendedBytes: number
  end: number
  /** `from` is the base offset of a prefix's last segment. */
  prefixes: readonly (Prefix & { readonly from: number })[]
}

export class RetentionForecast {
  readonly #env: Pick<Env, 'clock' | 'log'>
  readonly #listings = new WeakMap<Partition, TierListing>()
  /** Only of partitions with `retention.bytes` that this node leads and groups read. About 1 kB each. */
  readonly #growth = new WeakMap<Partition, GrowthHistory>()
  #isListing = false

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#env = env
  }

  /** Call with every probe, so that the partition's growth is known before a group falls behind. */
  observe(partition: Partition): void {
    if (partition.config['retention.bytes'] < 0) return void this.#growth.delete(partition)
    let growth = this.#growth.get(partition)
    if (growth === undefined) this.#growth.set(partition, (growth = new GrowthHistory()))
    growth.observe(partition.log.segments(), this.#env.clock.monotonicMs() / 1000, partition.role.epoch)
  }

  /** Undefined if nothing will delete the record, or if that is not known. */
  of(partition: Partition, record: { offset: number; waitMs: number }): RetentionRisk | undefined {
    const { config, log } = partition
    const { 'retention.ms': retentionMs, 'retention.bytes': retentionBytes } = config
    // A partition is read-only while a restore or a cluster link fills it.
    if (partition.isReadOnly || !config['cleanup.policy'].includes('delete')) return undefined
    if (retentionMs < 0 && retentionBytes < 0) return undefined
    const isTiered = record.offset < log.localStart
    const segments = log.segments()
    const prefix = isTiered ? this.#tieredPrefix(partition, record) : prefixOf(segments, record.offset)
    if (prefix === undefined) return undefined

    let ageMs = prefix.maxTimestampMs < 0 ? record.waitMs : this.#env.clock.nowMs() - prefix.maxTimestampMs
    let bytesLeft = retentionBytes - prefix.bytesAfter
    let untilRoll = { bytes: 0, ms: 0 }
    const active = segments.at(-1)
    if (active !== undefined && record.offset >= active.baseOffset) {
      const aheadFraction = (active.endOffset - record.offset) / (active.endOffset - active.baseOffset)
      const spanMs =
        active.firstTimestampMs === undefined
          ? record.waitMs / aheadFraction
          : active.maxTimestampMs - active.firstTimestampMs
      const left = { bytes: config['segment.bytes'] - active.bytes, ms: config['segment.ms'] - spanMs }
      if (left.bytes < 0 || left.ms < 0) {
        // A split is due, and the record may be the last of its segment. The records after it may be the large ones.
        bytesLeft -= active.bytes
        ageMs = Math.max(ageMs, record.waitMs)
        // Local retention rolls a tiered topic's segment early.
      } else if (!config['remote.storage.enable']) untilRoll = left
    }
    const byAge = retentionMs < 0 ? Infinity : (retentionMs - ageMs) / 1000
    let bySize = Infinity
    if (retentionBytes >= 0) {
      const secondsFor = this.#growthOf(partition, segments)
      // `segment.ms` counts from the segment's first record, and so runs out during a pause too.
      const rollSeconds = Math.max(0, untilRoll.ms - ageMs) / 1000
      bySize = SIZE_MARGIN * Math.min(secondsFor(bytesLeft + untilRoll.bytes), rollSeconds + secondsFor(bytesLeft))
      if (retentionBytes === 0) bySize = 0
    }
    const secondsLeft = Math.max(0, Math.floor(Math.min(byAge, bySize)))
    return Number.isFinite(secondsLeft) ? { secondsLeft, by: bySize < byAge ? 'size' : 'age' } : undefined
  }

  /** Returns the shortest time in which the partition may grow by some bytes, by everything known of its past. */
  #growthOf(partition: Partition, segments: readonly SegmentInfo[]): (bytes: number) => number {
    const { curve, bytesPerSecond } = this.#growth.get(partition) ?? new GrowthHistory()
    const stored = curveOfSegments(segments, this.#env.clock.nowMs())
    const segmentBytes = Math.max(0, ...segments.slice(-2).map(({ bytes }) => bytes))
    // Timestamps do not show how a segment was filled. If little arrives now, it may have been in one batch.
    const isSeen = bytesOfCurve(curve) >= bytesOfCurve(stored)
    const isSteady = 2 * bytesPerSecond * secondsToGrow(stored, segmentBytes) >= segmentBytes
    return (bytes) => {
      if (bytes <= 0) return 0
      const byTimestamps = isSeen ? Infinity : secondsToGrow(stored, isSteady ? bytes : bytes - segmentBytes)
      return Math.min(secondsToGrow(curve, bytes), bytes / bytesPerSecond, byTimestamps)
    }
  }

  /** Never waits for the object store: a later call gets the result. */
  #tieredPrefix(partition: Partition, { offset, waitMs }: { offset: number; waitMs: number }): Prefix | undefined {
    const known = this.#listings.get(partition)
    const atMs = this.#env.clock.monotonicMs()
    const ageMs = atMs - (known?.atMs ?? -Infinity)
    const isBeyond = offset >= (known?.end ?? 0)
    if (!this.#isListing && waitMs >= TIER.waitMsMin && ageMs >= (isBeyond ? TIER.waitMsMin : TIER.listEveryMs)) {
      const listing = { appendedBytes: 0, end: 0, prefixes: [], ...known, atMs }
      this.#listings.set(partition, listing)
      void this.#list(partition, listing)
    }
    const prefix = known?.prefixes.findLast(({ from }) => from <= offset)
    if (known === undefined || prefix === undefined) return undefined
    const sinceListing = Math.max(0, this.#appendedBytesOf(partition) - known.appendedBytes)
    return { ...prefix, bytesAfter: prefix.bytesAfter + sinceListing }
  }

  #appendedBytesOf(partition: Partition): number {
    return this.#growth.get(partition)?.appendedBytes ?? 0
  }

  /** Keeps evenly spaced prefixes. A record between two of them gets the forecast of the earlier one. */
  async #list(partition: Partition, listing: TierListing): Promise<void> {
    this.#isListing = true
    try {
      // `older` is the part of the log in tiered storage.
      const tiered = (await partition.older?.oldest(() => true)) ?? []
      if (partition.isClosed) return
      const tierEnd = tiered.at(-1)?.endOffset ?? 0
      const segments = [...tiered, ...partition.log.segments().filter(({ endOffset }) => endOffset > tierEnd)]
      const step = Math.ceil(segments.length / TIER.prefixesMax)
      this.observe(partition)
      listing.appendedBytes = this.#appendedBytesOf(partition)
      listing.end = segments.at(-1)?.endOffset ?? 0
      listing.prefixes = segments
        .filter((_, index) => index % step === 0)
        .map(({ baseOffset }) => ({ from: baseOffset, ...prefixOf(segments, baseOffset) }))
    } catch (error) {
      // The object store's reader has logged the failure, and the next listing tries again.
      if (!(error instanceof ObjectStoreError))
        this.#env.log.error('a retention forecast failed unexpectedly', { error: stackOfError(error) })
    } finally {
      this.#isListing = false
    }
  }
}

function prefixOf(segments: readonly SegmentInfo[], offset: number): Prefix {
  let maxTimestampMs = -1
  let bytesAfter = 0
  for (const segment of segments) {
    if (segment.baseOffset > offset) bytesAfter += segment.bytes
    else maxTimestampMs = Math.max(maxTimestampMs, segment.maxTimestampMs)
  }
  return { maxTimestampMs, bytesAfter }
}
