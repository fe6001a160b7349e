// What every type of group offers to its shard. A group id has one type at a time; its committed offsets belong to the id, and outlive a
// conversion. Group objects exist only on the coordinator, and reflect its pending writes as well as the committed ones.

import type { ErrorCode } from '../protocol/error-codes.ts'
import type { CommittedEntry } from './committed-offsets.ts'
import type {
  GroupRequestContext,
  HeartbeatRequest,
  JoinGroupRequest,
  JoinGroupResponse,
  LeaveGroupRequest,
  SyncGroupRequest,
  SyncGroupResponse,
} from './group-api.ts'
import type { OffsetRecord } from './group-records.ts'
import type { OffsetsTopicRecord } from './stored-groups.ts'

/** As ListGroups names them. */
export type GroupType = 'classic' | 'consumer' | 'share'

/** Who commits offsets. */
export interface CommitClaim {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** Negative: an admin tool, or a consumer that assigns its partitions itself. */
  readonly generationIdOrMemberEpoch: number
  /** TxnOffsetCommit rather than OffsetCommit. */
  readonly isTransactional: boolean
  readonly apiVersion: number
}

export interface Group {
  readonly groupId: string
  readonly type: GroupType
  /** As ListGroups shows it. */
  readonly state: string
  /** Null: the group only stores offsets. */
  readonly protocolType: string | null
  readonly memberCount: number
  /** Rises with each rebalance; a classic group's generation. */
  readonly epoch: number
  /** Whether DeleteGroups may delete it. */
  readonly isEmpty: boolean
  /** Whether it is deleted automatically once it has no offsets. */
  readonly isExpirable: boolean
  /** How it serves members of the classic protocol; absent where it is a classic group itself, or takes none. */
  readonly classicProtocol?: ClassicProtocol

  /** 0 if the offsets may be committed. Called in the event loop turn of the append. */
  checkCommit(claim: CommitClaim, offsets: readonly OffsetRecord[]): ErrorCode
  /** 0 if OffsetFetch may proceed. The member id is null, and the epoch negative, where the caller is no member. */
  checkFetch(memberId: string | null, memberEpoch: number): ErrorCode
  /** 0 if OffsetDelete may delete the offsets of topics that the group does not subscribe to. */
  checkOffsetDelete(): ErrorCode
  isSubscribedTo(topic: string): boolean
  /** When the offset's retention began, in milliseconds since 1970; undefined while it may be in use (KIP-211). */
  unusedSinceMs(offset: CommittedEntry): number | undefined

  /** Runs before DeleteGroups writes the tombstones, which it does only on 0, and if the group is still empty. Must not reject. */
  prepareDeletion?(): Promise<ErrorCode>
  /** The records that delete the group, without those of its offsets. */
  tombstones(): OffsetsTopicRecord[]

  /** The group is loaded, or its first records are appended: its timers start. */
  start?(): void
  /** The group is deleted or converted, or this node resigned: its timers stop, and waiting requests get the error. */
  stop(errorCode: ErrorCode): void
}

export type LeavingMember = LeaveGroupRequest['members'][number]

export interface LeftMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly errorCode: ErrorCode
}

export interface LeaveResult {
  readonly errorCode: ErrorCode
  readonly members: readonly LeftMember[]
}

/** JoinGroup, SyncGroup, Heartbeat and LeaveGroup. */
export interface ClassicProtocol {
  join(request: JoinGroupRequest, context: GroupRequestContext): Promise<JoinGroupResponse>
  sync(request: SyncGroupRequest): Promise<SyncGroupResponse>
  heartbeat(request: HeartbeatRequest): Promise<ErrorCode>
  leave(groupId: string, leaving: readonly LeavingMember[]): Promise<LeaveResult>
}
