// What a replica of a group is made with, and what it needs of its node; `ReplicaServices` is one.

import type { LeaderEpoch, LogId, NodeId } from '../../base/brand.ts'
import type { VoterSet } from '../../base/voter-set.ts'
import type { EntrySpace } from '../../peers/transport/frame-builder.ts'
import type { FrameNotes } from '../../peers/transport/frames.ts'
import type { Clock, Random } from '../../env/env.ts'
import type { Limiter } from '../../env/limiter.ts'
import type { RaftTiming } from '../../raft/raft.ts'
import type { Store, StoredLog } from '../../storage/store.ts'
import type { CatchUpThrottle } from '../catch-up/catch-up-throttle.ts'
import type { RaftConfiguration } from './descriptor.ts'
import type { DiskReads } from '../catch-up/disk-reads.ts'
import type { RaftGroup } from './group.ts'
import type { GroupListener } from './group-listener.ts'
import type { GroupObserver } from '../observer.ts'
import type { RemoteStarts } from '../catch-up/remote-starts.ts'
import type { Lane } from '../../peers/transport/transport.ts'

export interface GroupNode {
  readonly nodeId: NodeId
  readonly store: Pick<Store, 'admits' | 'directoryId' | 'flush' | 'level'>
  readonly clock: Clock
  readonly random: Random
  readonly timing: RaftTiming
  /** Reads that could not be answered from memory, for replicas that are behind. */
  readonly diskReads: DiskReads
  /** Snapshots that are being sent: each is in memory meanwhile. */
  readonly installs: Limiter
  readonly throttle: Pick<CatchUpThrottle, 'acquire' | 'config' | 'hasProduced'>
  readonly remoteStarts: Pick<RemoteStarts, 'ask'>
  readonly observer: GroupObserver | undefined
  isUp(node: NodeId): boolean
  /** Whether the build that runs there can read formats of that level. */
  knowsLevel(node: NodeId, level: number): boolean
  /** Whether full disks leave these voters without a majority that takes records. */
  lacksSpace(voters: VoterSet): boolean
  /** Whether it could lead a new group. */
  mayLead(node: NodeId): boolean
  /** False: not taken. Control frames that are not taken are lost, as on a broken connection. */
  send(to: NodeId, lane: Lane, frame: readonly Uint8Array[], notes?: FrameNotes): boolean
  /** Space in this turn's batched frame to the node. Undefined: use `send`, because the node can't read such frames or takes none now. */
  addEntry(to: NodeId, lane: Lane, bytes: number): EntrySpace | undefined
  /** `pump` the group at the end of this turn. */
  markDirty(group: RaftGroup): void
  /** Has `tellCommit` of the group called a little later. */
  commitWaits(group: RaftGroup): void
  deadlineMoved(group: RaftGroup): void
  claim(group: LogId, epoch: LeaderEpoch): void
  unclaim(group: LogId): void
  termChanged(group: LogId): void
  confirm(group: LogId, voters: VoterSet, epoch: LeaderEpoch): Promise<boolean>
  /** The replica leads, and has committed its epoch start or called off a change of voters. Called within a step. */
  established(group: RaftGroup): void
  /** The replica has damage: it is to be healed (law R5). */
  heal(group: RaftGroup): void
  /** A leader has sent a configuration, which proves that the cluster has that feature level: the data directory follows. */
  raiseLevel(level: number): void
  /** What must not fail did: the process ends. */
  failed(what: string, error: unknown): never
}

export interface GroupOptions {
  readonly node: GroupNode
  readonly stored: StoredLog
  readonly descriptor: RaftConfiguration
  /** Nobody waits for its followers to hear of a commit: that may go with the next records, and needs no message of its own. */
  readonly commitMayWait?: boolean
  readonly listenerOf: (group: RaftGroup) => GroupListener
}
