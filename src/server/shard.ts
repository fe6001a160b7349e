// What a node needs from its supervisor when it is one of several shards of a machine (decision 0051).

import type { Readiness } from '../admin/cluster-admin.ts'
import type { ReadinessCriteria } from '../admin/health.ts'
import type { ShardMetrics } from '../admin/metrics/shard-metrics.ts'
import type { Metrics } from '../base/metrics/registry.ts'

/** The stages of a controlled shutdown. A machine's stage is that of its slowest shard. */
export const StopStage = { NEEDED: 0, SPARE: 1, HANDED_OVER: 2, DONE: 3 } as const
export type StopStage = (typeof StopStage)[keyof typeof StopStage]

export interface MachineStop {
  /** Resolves with the position in the stop order that all shards of the machine share. */
  agreeOnTurn(ownTurn: number): Promise<number>
  /** Reports this shard's stage, and returns the machine's. */
  agreeOnStage(own: StopStage): StopStage
}

export interface ShardContext extends MachineStop, ShardMetrics {
  readonly count: number
  /** Called as a start begins, and again if the node's identity changes. `nodeIdType` is undefined while it joins. */
  onOpening(node: { readonly nodeId: number | undefined; readonly metrics: Metrics }): void
  readinessOfOthers(when?: ReadinessCriteria): Readiness
}
