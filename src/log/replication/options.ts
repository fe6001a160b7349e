// The options and default timeouts of a node's replication layer.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Env } from '#foundation/env/env.ts'
import type { RaftTiming } from '#log/raft/raft.ts'
import type { Store } from '#log/storage/store.ts'
import type { GroupObserver } from './observer.ts'
import type { ClusterTiming } from '#log/peers/cluster-node-options.ts'
import type { RollbackGuardSetup } from '#log/peers/history/rollback-guard.ts'
import type { PeerEncryptionMode } from '#log/peers/transport/encryption.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'

export interface StandaloneRaftOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'scheduler' | 'random' | 'host'> & Partial<Pick<Env, 'log'>>
  readonly nodeId: NodeId
  readonly store: Store
  readonly timing: MultiRaftTiming
  readonly observer?: GroupObserver
  /** The supported versions of the stored and wire formats. Defaults to those of this build; tests override it. */
  readonly levels?: FeatureLevelRange
  /** The number of replicas beyond which this node should get no new partitions. */
  readonly replicasMax?: number | undefined
  /** The number of nodes with which this one would found a new cluster if its data directory were empty. */
  readonly founders?: number | undefined
  /** Whether other nodes run on this machine. */
  readonly isShard?: boolean | undefined
}

export interface MultiRaftOptions extends StandaloneRaftOptions {
  readonly env: Env
  readonly cluster: {
    readonly listen: { readonly host: string; readonly port: number }
    /** The other nodes. */
    readonly peers: readonly PeerAddress[]
    readonly secret?: Uint8Array
    /** See TransportOptions. */
    readonly encryption?: PeerEncryptionMode
    readonly memory?: MemoryBudget
    /** Sets up the check for rollbacks. */
    readonly rollbacks?: RollbackGuardSetup
  }
}

export type MultiRaftTiming = RaftTiming & ClusterTiming

export const DEFAULT_TIMING: MultiRaftTiming = {
  heartbeatMs: 100,
  // Chosen so that a paused leader is replaced within a second, including one more heartbeat interval and the election.
  electionTimeoutMs: 800,
  // Voters campaign in order of preference, this far apart, or `firstStepMs` apart in a new group.
  rankStepMs: 20,
  firstStepMs: 1000,
  retryMs: 100,
  // How long a follower waits for a new leader to list the group in its node's heartbeat.
  claimMs: 1000,
  quorumMs: 1000,
  // The delay before a leader retries a follower that could not take an append.
  deferMs: 200,
  transferMs: 1000,
}
