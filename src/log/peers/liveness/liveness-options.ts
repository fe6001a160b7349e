// The options and callbacks of `Liveness`, which tracks by heartbeats which nodes are up and which groups they lead.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import type { Clock, Logger, Random, Timers } from '#foundation/env/env.ts'
import type { PeerLeaderClaim } from './peer.ts'

/** One process of a node. */
export interface NodeIncarnation {
  readonly nodeId: NodeId
  readonly bootId: string
}

/**
 * `lost`: the connection closed, as when a process is killed. `silent`: no reply for an election timeout, in either
 * direction.
 */
export type DownReason = 'lost' | 'silent'

/**
 * Handlers are called synchronously, in event order, and may call back into `Liveness`. A peer counts as up from
 * `onPeerUp` on. From just before `onPeerDown` on, it counts as down and has no leadership claims.
 */
export interface LivenessHandlers {
  onPeerUp(node: NodeId): void
  /** `claims` are those that the peer had until now. */
  onPeerDown(node: NodeId, reason: DownReason, claims: ReadonlyMap<LogId, PeerLeaderClaim>): void
  /**
   * A peer claims to lead the group in this epoch. Called for a new claim, and for each existing one after a reconnect.
   */
  onClaim(group: LogId, leader: NodeId, epoch: LeaderEpoch): void
  /**
   * A peer no longer claims to lead the group. Also called for a claim that was withdrawn before this node received it.
   */
  onClaimGone(group: LogId, leader: NodeId): void
  /**
   * A peer knows a higher epoch of a group that this node claims to lead. Repeated every interval until the claim is
   * withdrawn.
   */
  onHigherEpoch(group: LogId, epoch: LeaderEpoch, from: NodeId): void
  /**
   * Returns this node's epoch of the group, which is never below an epoch in which the node has voted or acknowledged
   * entries. Returns undefined if that cannot be guaranteed: the node is not a member, has not opened the group, or may
   * have lost data (law R5 in docs/laws.md). The node then does not count towards a read quorum.
   */
  epochOf(group: LogId): LeaderEpoch | undefined
  /** Delivers what the peer passed to `setStatus`, and again after each reconnect. The handler may keep the bytes. */
  onStatus(node: NodeId, status: Uint8Array): void
}

/** What `Liveness` needs in order to stop the regular heartbeats with some peers (`../partners.ts`). */
export interface QuietPolicy {
  /** Whether this node can do without the peer's regular heartbeats. */
  mayBeQuiet(peer: NodeId): boolean
  isAwaited(peer: NodeId): boolean
  /** Called when a peer that is not quiet has used up most of its timeout. */
  onLate(peer: NodeId): void
}

export interface LivenessOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers; readonly random: Random; readonly log: Logger }
  readonly self: NodeIncarnation
  /** The other nodes. */
  readonly peers: readonly NodeId[]
  /** The heartbeat interval. Default 100. */
  readonly intervalMs?: number
  /** A peer is down after being silent this long. At least three intervals. Default 1,000. */
  readonly electionTimeoutMs?: number
  /** Added to the election timeout of a peer. Default 0. */
  readonly graceMsOf?: (peer: NodeId) => number
  /** For how long a peer that has exceeded its timeout still counts as up. Default 0. */
  readonly overdueMsOf?: (peer: NodeId) => number
  /** If absent, no peer is quiet. */
  readonly quiet?: QuietPolicy
  /** Called in each interval, just before the heartbeats are sent. */
  readonly onInterval?: () => void
  /** The timeout of `confirm`, the ReadIndex check of a leadership. Default twice the election timeout. */
  readonly confirmTimeoutMs?: number
  /** Sends in order on the peer's current connection. Returns false if the frame was refused and is lost. */
  send(to: NodeId, frame: readonly Uint8Array[]): boolean
  readonly handlers: LivenessHandlers
}
