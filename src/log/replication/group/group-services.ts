// The options of a Raft group's replica, and the services that it needs from its node, which `ReplicaServices`
// implements.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { FrameEntrySlot } from '#log/peers/transport/frame-builder.ts'
import type { FrameSendOptions } from '#log/peers/transport/frames.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import type { PreVoteReply, PreVoteRequest } from '#log/raft/messages.ts'
import type { RaftTiming } from '#log/raft/raft.ts'
import type { Store, StoredLog } from '#log/storage/store.ts'
import type { CatchUpThrottle } from '../catch-up/catch-up-throttle.ts'
import type { CatchUpReadScheduler } from '../catch-up/disk-reads.ts'
import type { FollowerGains } from '../catch-up/follower-gains.ts'
import type { ExpressBudget } from '../leader/express-budget.ts'
import type { DamagedActivity } from '../loss/replica-repair.ts'
import type { RaftGroup } from './group.ts'
import type { GroupListener } from './group-listener.ts'
import type { GroupObserver } from '../observer.ts'
import type { PeerDistances } from '../peer-distances.ts'
import type { TieredRangeVerifier } from '../catch-up/remote-starts.ts'
import type { StoredCommits } from '#log/peers/history/stored-commits.ts'
import type { Lane } from '#log/peers/transport/transport.ts'

export interface RaftGroupServices {
  readonly nodeId: NodeId
  readonly store: Pick<Store, 'admits' | 'directoryId'>
  readonly clock: Clock
  /** Returns uniform numbers in [0, 1). */
  readonly jitter: () => number
  readonly timing: RaftTiming
  /** The round-trip time to each peer, which extends timeouts and the limits on bytes in flight. */
  readonly distances: PeerDistances
  readonly diskReads: CatchUpReadScheduler
  /** Counts by how many bytes each peer has reduced its lag, for the health monitor. */
  readonly gains: FollowerGains
  readonly express: ExpressBudget
  /** True during a request of a quiet client while others keep the node busy. Its appends may be sent express. */
  isClientQuiet(): boolean
  /** Limits concurrent snapshot transfers, because each is held in memory. */
  readonly installs: Limiter
  readonly throttle: Pick<CatchUpThrottle, 'acquire' | 'config' | 'hasProduced'>
  /** Asks a learner's node how much of a log it can read from tiered storage, and so need not copy. */
  readonly remoteStarts: Pick<TieredRangeVerifier, 'ask'>
  readonly observer: GroupObserver | undefined
  /** The commit positions that survive a restart. Undefined on a standalone node, whose logs no other can truncate. */
  readonly storedCommits?: Pick<StoredCommits, 'positionOf' | 'record' | 'reportTruncation'> | undefined
  isUp(node: NodeId): boolean
  /** Makes this node watch the peer closely (`peers/partners.ts`). */
  addPartner(peer: NodeId): void
  /** True if so many of these voters have full disks that no majority can accept records. */
  lacksSpace(voters: VoterSet): boolean
  /** Whether the node is eligible to lead a new group. */
  readonly mayLead: (node: NodeId) => boolean
  /** Returns false if the frame is refused. A refused control frame is lost, as on a broken connection. */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameSendOptions): boolean
  /**
   * Reserves space in the batched frame that is sent to the node at the end of this event loop turn. Returns undefined
   * if the lane is full; use `send` instead.
   */
  addEntry(to: NodeId, lane: Lane, bytes: number): FrameEntrySlot | undefined
  /** Schedules the group's `pump` for the end of this event loop turn. */
  markDirty(group: RaftGroup): void
  /** Schedules the group's `tellCommit`, which sends the commit position unless an append has carried it by then. */
  commitWaits(group: RaftGroup): void
  /** Schedules the group's `pump` for when a full lane has room again. */
  awaitDrain(group: RaftGroup): void
  deadlineMoved(group: RaftGroup): void
  /** Called after the group has handled the message, which tells the node's election queue who can win. */
  preVoteReceived(group: RaftGroup, from: NodeId, message: PreVoteRequest | PreVoteReply): void
  /** False if the data lane would refuse a frame now. The caller must then `awaitDrain`. */
  hasRoom(to: NodeId): boolean
  /** True while the socket of the data lane takes no more bytes. */
  hasBacklog(to: NodeId): boolean
  /** The number of changes of any peer's liveness so far. See `PeerEvents`. */
  readonly peerEventCount: number
  /**
   * Calls the group's `peerUp` and `peerDown` for the changes that it has not seen yet. Never call this within a Raft
   * step.
   */
  deliverPeerEvents(group: RaftGroup): void
  claim(group: LogId, epoch: LeaderEpoch): void
  unclaim(group: LogId): void
  termChanged(group: LogId): void
  /** Confirms this node's leadership with a majority (ReadIndex). */
  confirm(group: LogId, voters: VoterSet, epoch: LeaderEpoch): Promise<boolean>
  /** Called within a Raft step, after the listener's `onRole`. */
  roleChanged(group: RaftGroup): void
  /** False while votes must be withheld from the peer, because the check for a restored disk snapshot is incomplete. */
  mayVoteWith(peer: NodeId): boolean
  /** Called when the replica has refused to drop committed entries for this leader (law R16 in docs/laws.md). */
  keepCommitted(group: RaftGroup, leader: NodeId): void
  /** Schedules the repair of a damaged replica (law R5). */
  heal(group: RaftGroup): void
  /** Whether a damaged replica may acknowledge or lead despite its damage, because its repair is stuck (law R5). */
  toleratesDamage(group: RaftGroup, activity: DamagedActivity): boolean
  /** Ends the process after a fatal error. */
  failed(what: string, error: unknown): void
}

export interface GroupOptions {
  readonly node: RaftGroupServices
  readonly stored: StoredLog
  readonly initialVoters: VoterSet
  /**
   * If true, a commit notification may be piggybacked on the next append instead of being sent at once, because nothing
   * on a follower waits for it.
   */
  readonly commitMayWait?: boolean
  readonly listenerOf: (group: RaftGroup) => GroupListener
}
