// Scales the product's limits that count partitions, such as the elections in one turn. A simulated partition stands for many, so a turn
// of 50 would otherwise cost as much as one of several thousand.

import { CONCURRENT_TRANSFERS } from '#kafka/broker/leader-balancer.ts'
import { LOG_CHANGES } from '#kafka/broker/partitions.ts'
import { PASS_LIMITS } from '#foundation/env/turns.ts'
import { GRACE_STEP } from '#log/peers/grace.ts'
import { ELECTION_LIMITS } from '#log/replication/election-queue.ts'
import { SCHEDULER_LIMITS } from '#log/replication/group-scheduler.ts'
import { TRANSFER_LIMITS } from '#log/replication/leader/leader-transfers.ts'
import { DEFER_LIMITS } from '#log/replication/measured-timing.ts'
import { GROUP_LIMITS } from '#log/storage/journal/committer.ts'
import { RECYCLE_LIMITS } from '#log/storage/journal/maintenance.ts'

/** Every member of these objects is a number of partitions. */
const COUNTS: readonly Record<string, number>[] = [
  LOG_CHANGES,
  CONCURRENT_TRANSFERS,
  PASS_LIMITS,
  GRACE_STEP,
  ELECTION_LIMITS,
  SCHEDULER_LIMITS,
  TRANSFER_LIMITS,
  DEFER_LIMITS,
  GROUP_LIMITS,
  RECYCLE_LIMITS,
]

/** Divides the limits of today's build by the weight of a partition. Returns a function that restores them. */
export function scaleLimits(weight: number): () => void {
  const before = COUNTS.map((limits) => ({ ...limits }))
  for (const limits of COUNTS) {
    for (const [name, count] of Object.entries(limits)) limits[name] = Math.max(1, Math.round(count / weight))
  }
  return () => COUNTS.forEach((limits, i) => Object.assign(limits, before[i]))
}
