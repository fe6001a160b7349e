// The lease on a cluster's prefix in the object store, as recorded in the metadata (decision 0031). Every renewal is committed before
// its marker object is written, so a marker that is missing from up-to-date metadata was written by another copy of the cluster.

export interface BucketLease {
  /** Grows with every renewal. */
  readonly generation: number
  /** Random ids of the latest renewals: `ids[i]` belongs to `generation - i`. Never empty. */
  readonly ids: readonly string[]
}

/** A compare-and-set of the lease. */
export interface BucketLeaseChange {
  /** The newest id of the lease being replaced, or null if there is no lease yet. */
  readonly replaces: string | null
  readonly generation: number
  readonly id: string
}
