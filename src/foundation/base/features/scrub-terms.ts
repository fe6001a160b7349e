// The types that storage, replication and the HTTP API share for scrubs, damage and the state of its repair. A
// `node-file` belongs to no partition.

export const SCRUB_FINDING_KINDS = ['segment', 'index', 'transaction-index', 'snapshot', 'node-file'] as const
export type ScrubFindingKind = (typeof SCRUB_FINDING_KINDS)[number]

/**
 * - `repairing`: the repair has begun recently, or makes progress.
 * - `waiting`: it needs something that is missing now, such as a replica that is down.
 * - `unrepairable`: no replica can supply the records.
 */
export const REPAIR_STATES = ['repairing', 'waiting', 'unrepairable'] as const
export type RepairState = (typeof REPAIR_STATES)[number]

export interface ReplicaDamage {
  /** Null if the topic is unknown, or if the caller may not describe it. */
  readonly topic: string | null
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
  readonly state: RepairState
}

/** A node's damage that is not repaired yet. */
export interface NodeDamage {
  /** The number of damaged replicas. */
  readonly replicas: number
  /** Their first ranges, beginning with the unrepairable ones. */
  readonly ranges: readonly ReplicaDamage[]
  /** Whether ranges were left out. */
  readonly hasMore: boolean
}
