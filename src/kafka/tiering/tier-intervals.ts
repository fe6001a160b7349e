// The intervals and sizes of tiered storage that are not configurable. The intervals are long, because tiering is not
// urgent. The simulation overrides these values so that everything happens within seconds.

import type { TierLimits } from './tier-limits.ts'

export interface TierIntervals {
  /** How often to check for segments to upload. Closed segments are not urgent. */
  readonly lookMs: number
  /** The longest interval between checks of an idle partition that had nothing to upload. */
  readonly restMs: number
  /** The longest backoff between probes of the store during an outage. */
  readonly outageMs: number
  /**
   * The delay before unreferenced objects are deleted, since they may still be read. Like Kafka's
   * `file.delete.delay.ms`.
   */
  readonly deletionMs: number
  /**
   * The longest delay before a partition's list of tiered segments (its manifest) is rewritten only because the log
   * start offset has moved within a segment.
   */
  readonly startMs: number
  /** How often to clean up after deleted topics. */
  readonly cleanMs: number
  /** How often to check for orphans (unreferenced objects), and how old they must be before they are deleted. */
  readonly orphansMs: number
}

export const TIER_INTERVALS: TierIntervals = {
  lookMs: 5000,
  restMs: 60_000,
  outageMs: 30_000,
  deletionMs: 60_000,
  startMs: 10 * 60_000,
  cleanMs: 60_000,
  orphansMs: 24 * 60 * 60_000,
}

/** How often the cluster renews the lease that keeps copies of it from changing the bucket: 15 s. */
export const leaseRenewalMs = ({ deletionMs }: TierIntervals): number => deletionMs / 4

/**
 * How long a leader waits before it replaces a missing manifest, so that pending deletions have finished, even after a
 * store outage: 3 minutes.
 */
export const manifestReplacementMs = ({ deletionMs }: Pick<TierIntervals, 'deletionMs'>): number => 3 * deletionMs

/** The time between two requests of the automatic check for missing objects: 200 ms. */
export const checkRequestGapMs = ({ lookMs }: TierIntervals): number => lookMs / 25

/** Overrides of the default intervals and limits, for tests. */
export interface TieringOverrides {
  readonly pace?: TierIntervals
  readonly limits?: TierLimits
  /** The size of one store request that reads records. */
  readonly partBytes?: number
  /** Replaces `chronik.object.check.interval.ms`, which released builds in the same cluster would refuse. */
  readonly checkMs?: number
}
