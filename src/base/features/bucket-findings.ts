// What a node's automatic check of tiered storage has found, as its health report and the cluster status carry it.

/** The offsets of one partition that depend on missing or damaged objects. Some between them may be readable. */
export interface TieredDamage {
  /** Null if the caller may not describe the topic. */
  readonly topic: string | null
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

export interface BucketFindings {
  readonly damagedPartitions: number
  /** The first of those partitions. */
  readonly damaged: readonly TieredDamage[]
  /** The partitions whose check is late by more than its interval. */
  readonly uncheckedPartitions: number
}
