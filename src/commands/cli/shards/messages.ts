// The messages between a supervisor and its shards. Both sides send their full state, so no message depends on an
// earlier one.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import type { ShardHealth, ShardMetricsPage } from '#node/admin/metrics/shard-metrics.ts'
import type { ExitCode } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import type { ShutdownStage } from '#node/server/host/shard.ts'
import type { BannerInfo } from '../start/banner.ts'
import type { Container } from '../start/container.ts'
import type { NodeOptions } from '../options/start.ts'

export interface ShardSpec {
  readonly index: number
  readonly count: number
  /** Includes the secrets, so that they do not appear on any command line. */
  readonly options: NodeOptions
  /** For shard 0: the other shards that have no data, with their Raft addresses. */
  readonly emptyShards: readonly (Address & { readonly index: number })[]
  /** For shard 0: how many other shards must be able to join after it. */
  readonly joinsWith: number
  readonly container: Container | undefined
  readonly isUnderSystemd?: boolean | undefined
  /** The supervisor's version. A shard that restarts after an upgrade was installed may have another version. */
  readonly version: string
}

export interface ShardReadiness {
  /** Whether the node serves clients. */
  readonly serving: Readiness
  /** Like `serving`, but its replicas must be in sync too. */
  readonly inSync: Readiness
  /** Like `inSync`, but also ready if the node has given up its leaderships for bad health and still replicates. */
  readonly voter: Readiness
}

export interface ServingShardInfo extends Pick<BannerInfo, 'nodeId' | 'listeners' | 'http' | 'registryAddress'> {
  /** How many nodes the cluster has. Only shard 0 keeps it current. */
  readonly members: number
}

export interface ShardStatus {
  readonly nodeId?: number | undefined
  readonly readiness: ShardReadiness
  /** Absent until the node has started. */
  readonly serving?: ServingShardInfo | undefined
  readonly isRemoved?: boolean
  /**
   * True if the shard's data directory belongs to another cluster. No shard on this machine may then serve (law R6 in
   * docs/laws.md).
   */
  readonly isWrongCluster?: boolean
  /** The position that the shard proposes in the order in which the cluster's nodes shut down. */
  readonly stopTurn?: number
  /** How far its controlled shutdown has come. */
  readonly stopStage?: ShutdownStage
  readonly stopWaitsFor?: string
  /** Reported when the controlled shutdown begins. */
  readonly replicas?: number
  /** Why the node could not start; the process then exits. */
  readonly failure?: { readonly message: string; readonly exitCode: ExitCode }
}

export type MessageToShard =
  | { readonly kind: 'start'; readonly spec: ShardSpec }
  /** Sent only to shard 0, which serves HTTP. */
  | { readonly kind: 'machine'; readonly health: readonly ShardHealth[]; readonly others: ShardReadiness }
  /**
   * Starts a controlled shutdown. `turn` is the machine's position in the shutdown order, undefined until every shard
   * has proposed one.
   */
  | { readonly kind: 'leave'; readonly turn: number | undefined; readonly stageOfOthers: ShutdownStage }
  | { readonly kind: 'stop' }
  | { readonly kind: 'renderMetrics' }
  | { readonly kind: 'metricsOfOthers'; readonly pages: readonly ShardMetricsPage[] }

export type MessageFromShard =
  /** Sent on every change, and every second as a heartbeat. */
  | { readonly kind: 'status'; readonly status: ShardStatus }
  | { readonly kind: 'collectMetrics' }
  | { readonly kind: 'metrics'; readonly page: ShardMetricsPage }

export function notReady(reason: string): ShardReadiness {
  const readiness = { ready: false, reason } as const
  return { serving: readiness, inSync: readiness, voter: readiness }
}
