// The interface between a shard and its supervisor (decision 0051). The supervisor is the parent process of a machine's
// shards.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import type { ReadinessCriteria } from '#node/admin/health.ts'
import type { ShardMetrics } from '#node/admin/metrics/shard-metrics.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'

/**
 * The stages of a controlled shutdown. A machine's stage is that of its slowest shard. A shard is `SPARE` once the
 * cluster can do without it, and `HANDED_OVER` once it has also given up its leaderships.
 */
export const ShutdownStage = { NEEDED: 0, SPARE: 1, HANDED_OVER: 2, DONE: 3 } as const
export type ShutdownStage = (typeof ShutdownStage)[keyof typeof ShutdownStage]

export interface ShardShutdownCoordinator {
  /**
   * Proposes this shard's position in the cluster's shutdown order, and resolves with the position agreed for the
   * machine.
   */
  agreeOnTurn(ownTurn: number): Promise<number>
  /** Reports this shard's shutdown stage, and returns the stage of the machine's slowest shard. */
  agreeOnStage(own: ShutdownStage): ShutdownStage
}

export interface ShardContext extends ShardShutdownCoordinator, ShardMetrics {
  readonly count: number
  /** How many other shards must be able to join after this one. If the cluster has no room for them, none joins. */
  readonly joinsWith: number
  /** The data directory of shard 0, which contains those of the others. */
  readonly machineDataDir: string
  /**
   * Called when startup begins, and again if the node's identity changes. `nodeId` is undefined while the node is
   * joining.
   */
  onOpening(node: { readonly nodeId: number | undefined; readonly metrics: Metrics }): void
  readinessOfOthers(when?: ReadinessCriteria): Readiness
}
