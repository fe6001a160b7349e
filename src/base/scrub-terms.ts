// The names that storage, replication and the HTTP API share for what a scrub finds, and for how its repair stands.

export const SCRUB_FINDING_KINDS = ['segment', 'index', 'transaction-index', 'snapshot', 'node-file'] as const
export type ScrubFindingKind = (typeof SCRUB_FINDING_KINDS)[number]

/**
 * - `repairing`: the repair has begun recently, or makes progress.
 * - `waiting`: it needs something that is missing now, such as a replica that is down.
 * - `unrepairable`: no replica can supply the records.
 */
export const REPAIR_STATES = ['repairing', 'waiting', 'unrepairable'] as const
export type RepairState = (typeof REPAIR_STATES)[number]
