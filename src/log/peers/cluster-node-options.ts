// The options and callbacks of `ClusterNode`, which connects this node to its peers and tracks their liveness.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Store } from '#log/storage/store.ts'
import type { RollbackGuardSetup } from './history/rollback-guard.ts'
import type { LivenessHandlers } from './liveness/liveness-options.ts'
import type { RpcOptions } from './rpc.ts'
import type { PeerEncryptionMode } from './transport/encryption.ts'
import type { NodeIdentity, PeerAddress } from './transport/transport.ts'

export interface ClusterTiming {
  readonly heartbeatMs: number
  /** A node is considered down after it has been silent this long. */
  readonly electionTimeoutMs: number
}

export interface ClusterNodeOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'> & Partial<Pick<Env, 'log'>> & Pick<RpcOptions, 'host'>
  readonly nodeId: NodeId
  /**
   * `advertisedId` differs from `directoryId` if the directory has replaced a lost one. `levelAge` is how long this node
   * has supported its highest feature level.
   */
  readonly store: Pick<
    Store,
    | 'directoryId'
    | 'advertisedId'
    | 'replacedDirectories'
    | 'level'
    | 'levelAge'
    | 'suspect'
    | 'full'
    | 'probe'
    | 'stats'
  >
  /** The other nodes. Empty on a standalone node, which has no listener. */
  readonly peers: readonly NodeId[]
  /** The feature levels that this node supports. */
  readonly levels: FeatureLevelRange
  /** The number of replicas beyond which this node should get no new partitions. */
  readonly replicasMax?: number | undefined
  /** The number of nodes with which this one would found a new cluster if its data directory were empty. */
  readonly founders?: number | undefined
  /** Whether other nodes run on this machine. */
  readonly isShard?: boolean | undefined
}

export interface ClusterJoinOptions {
  readonly env: Env
  readonly timing: ClusterTiming
  readonly listen: { readonly host: string; readonly port: number }
  /** The other nodes. */
  readonly peers: readonly PeerAddress[]
  readonly secret?: Uint8Array
  /** See TransportOptions. */
  readonly encryption?: PeerEncryptionMode
  readonly memory?: MemoryBudget
  /** Sets up the check for rollbacks. If absent, no peer is checked. */
  readonly rollbacks?: RollbackGuardSetup
  readonly frameBytesMax: number
  readonly handlers: ClusterHandlers
}

/** Callbacks for the replication layer. They are called synchronously, in event order. */
export interface ClusterHandlers extends Pick<
  LivenessHandlers,
  'onClaim' | 'onClaimGone' | 'onHigherEpoch' | 'epochOf'
> {
  onPeerUp(peer: NodeId): void
  onPeerDown(peer: NodeId): void
  onDrain(peer: NodeId): void
  /**
   * Handles a frame of a kind that `ClusterNode` does not handle. `reader` is past the kind byte. Returns false if the
   * kind is unknown.
   */
  onFrame(from: NodeIdentity, kind: number, reader: Reader): boolean
  /** Called when this node becomes able or unable to start elections (law R8 in docs/laws.md). */
  onFit(fit: boolean): void
  /** Called repeatedly while this node should transfer its leaderships to other nodes (law R8). */
  onHandOver(): void
  /** Whether this node has told the other nodes in which groups the peer, which is up, lags. */
  hasReportedOn(peer: NodeId): boolean
  /** How many replicas this node holds. */
  replicaCount(): number
  /** The peers that this node's Raft groups depend on (`partners.ts`). */
  groupPeers(): Iterable<NodeId>
}

/** The part of the health monitor that leadership depends on. */
export interface HealthPolicy {
  /** Whether the node, which may be this one, should lead only where no other node can. */
  isDemoted(node: NodeId): boolean
  onPeerDown(peer: NodeId): void
  /** Whether this node's health report says anything other than that all is well. */
  hasFindings(): boolean
}
