// Size limits of tiered storage. A manifest is rewritten after each batch of uploads. To keep it small, older entries
// move to pages.

export interface TierLimits {
  /** A manifest is written after this many bytes or segments, so that many small segments share one. */
  readonly batchBytes: number
  readonly batchSegments: number
  /** The most segments that a manifest lists directly. Beyond that, the oldest move to a page. */
  readonly listedSegments: number
  readonly pageSegments: number
  /** No more segments are dropped while this many objects await deletion, because every manifest lists them all. */
  readonly garbage: number
}

export const TIER_LIMITS: TierLimits = {
  batchBytes: 64 * 1024 * 1024,
  batchSegments: 64,
  listedSegments: 320,
  pageSegments: 256,
  garbage: 2000,
}
