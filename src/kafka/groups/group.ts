// The interface that every group type offers to its coordinator partition. A group id has one type at a time. Committed
// offsets belong to the id and survive a conversion. Group objects exist only on the coordinator, and reflect both
// pending and committed writes.

import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RebalanceLog } from './rebalance-log.ts'
import type { CommittedOffsetEntry } from './committed-offsets.ts'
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
import type { ByteTally } from './member-memory.ts'
import type { OffsetsTopicRecord } from './stored-groups.ts'

/** The group types, as named in ListGroups. */
export type GroupType = 'classic' | 'consumer' | 'share' | 'streams'

/** The identity that a client presents with an offset commit. */
export interface CommitterIdentity {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** Negative for an admin tool, or for a consumer with manual partition assignment. */
  readonly generationIdOrMemberEpoch: number
  /** True for TxnOffsetCommit, false for OffsetCommit. */
  readonly isTransactional: boolean
  readonly apiVersion: number
}

export interface Group {
  readonly groupId: string
  readonly type: GroupType
  /** The state name that ListGroups reports. */
  readonly state: string
  /** Null if the group only stores offsets. */
  readonly protocolType: string | null
  readonly memberCount: number
  /** The estimated heap of the members. */
  readonly memory: ByteTally
  /** Increases with each rebalance. For a classic group, this is the generation. */
  readonly epoch: number
  readonly rebalances: RebalanceLog
  /** Whether the group has no members, so that DeleteGroups may delete it. */
  readonly isEmpty: boolean
  /** Whether the group is deleted automatically once it has no offsets. */
  readonly isExpirable: boolean
  /**
   * The handler for classic protocol members. Absent for classic groups themselves, and for types that admit no classic
   * members.
   */
  readonly classicProtocol?: ClassicProtocolHandlers

  /** Returns NONE if the offsets may be committed. Called in the same event loop turn as the append. */
  checkCommit(claim: CommitterIdentity, offsets: readonly OffsetRecord[]): ErrorCode
  /** Returns NONE if OffsetFetch may proceed. For a non-member, the member id is null and the epoch is negative. */
  checkFetch(memberId: string | null, memberEpoch: number): ErrorCode
  /** Returns NONE if OffsetDelete may delete the offsets of topics that the group does not subscribe to. */
  checkOffsetDelete(): ErrorCode
  isSubscribedTo(topic: string): boolean
  /** Empty if the subscriptions are not known. */
  subscribedTopics(): Iterable<string>
  clients(): Iterable<{ readonly memberId: string; readonly clientId: string }>
  /** When the offset's retention period began, in Unix milliseconds; undefined while it may be in use (KIP-211). */
  unusedSinceMs(offset: CommittedOffsetEntry): number | undefined

  /**
   * Called by DeleteGroups before it writes the tombstones. The deletion proceeds only if this resolves with NONE and
   * the group is still empty. Must not reject.
   */
  prepareDeletion?(): Promise<ErrorCode>
  /** The tombstones that delete the group, excluding those for its offsets. */
  tombstones(): OffsetsTopicRecord[]

  /** Starts the group's timers, once it is loaded or its first records are appended. */
  start?(): void
  /**
   * Stops the timers and fails pending requests with `errorCode`. Called on deletion, conversion or coordinator
   * resignation.
   */
  stop(errorCode: ErrorCode): void
}

/** Whether a group of another type may take over the id and its committed offsets. A share group has none. */
export function isReplaceable(group: Group): boolean {
  return group.isEmpty && group.type !== 'share'
}

export type LeavingMember = LeaveGroupRequest['members'][number]

export interface MemberLeaveResult {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly errorCode: ErrorCode
}

export interface LeaveResult {
  readonly errorCode: ErrorCode
  readonly members: readonly MemberLeaveResult[]
}

export interface ClassicProtocolHandlers {
  join(request: JoinGroupRequest, context: GroupRequestContext): Promise<JoinGroupResponse>
  sync(request: SyncGroupRequest): Promise<SyncGroupResponse>
  heartbeat(request: HeartbeatRequest): Promise<ErrorCode>
  leave(groupId: string, leaving: readonly LeavingMember[]): Promise<LeaveResult>
}
