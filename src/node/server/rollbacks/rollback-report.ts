// Reports a node's latest rollback to the cluster status and the metrics. `HistoryStore` holds the record of that
// rollback.

import type { NodeRollback } from '#foundation/base/features/rollback-terms.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import type { HistoryStore } from '#log/peers/history/history-store.ts'

/** How long a rollback is reported after it was detected. */
export const ROLLBACK_REPORTED_MS = 24 * 3_600_000

/** Undefined if there was none, or if it was handled long ago. */
export function recentRollback({ state: { rollback } }: HistoryStore, clock: Clock): NodeRollback | undefined {
  if (rollback === null) return undefined
  const isOld = rollback.stage === 'handled' && clock.nowMs() - rollback.report.detectedAtMs >= ROLLBACK_REPORTED_MS
  return isOld ? undefined : rollback.report
}

export function declareRollbackMetrics(
  metrics: Metrics,
  clock: Clock,
  histories: HistoryStore,
  cluster: ClusterNode,
): void {
  const gauge = (name: string, help: string, read: () => number): void => metrics.read('gauge', { name, help }, read)
  gauge(
    'chronik_rolled_back',
    'Whether this node is recovering from a rollback of its data directory, or has detected one within the last 24 hours',
    () => Number(recentRollback(histories, clock) !== undefined),
  )
  gauge(
    'chronik_rollback_shortened_partitions',
    'Single-replica partitions on this node that have lost any records written after the snapshot, while chronik_rolled_back is 1',
    () => recentRollback(histories, clock)?.shortened?.count ?? 0,
  )
  gauge(
    'chronik_diverged_peers',
    'Nodes with which this node refuses to replicate because of a rollback',
    () => cluster.peers.filter((peer) => cluster.rollbacks?.refusalOf(peer) !== undefined).length,
  )
  metrics.read(
    'counter',
    {
      name: 'chronik_restart_truncated_records_total',
      help:
        'Records from before the last start that replicas dropped for a leader that lacks them, without knowing them ' +
        'as committed',
    },
    () => cluster.rollbacks?.commits.truncatedOffsets ?? 0,
  )
}
