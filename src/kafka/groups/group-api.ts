// The group coordinator's interface to the request handlers, and its dependencies on the rest of the node. There is one
// method per API, using the protocol's own types. Each response is valid for the context's API version.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { deleteGroups } from '#foundation/protocol/messages/delete-groups.ts'
import type { describeGroups } from '#foundation/protocol/messages/describe-groups.ts'
import type { heartbeat } from '#foundation/protocol/messages/heartbeat.ts'
import type { joinGroup } from '#foundation/protocol/messages/join-group.ts'
import type { leaveGroup } from '#foundation/protocol/messages/leave-group.ts'
import type { listGroups } from '#foundation/protocol/messages/list-groups.ts'
import type { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import type { offsetDelete } from '#foundation/protocol/messages/offset-delete.ts'
import type { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import type { syncGroup } from '#foundation/protocol/messages/sync-group.ts'
import type { ShareStatePort } from '#foundation/protocol/share-state-port.ts'
import type { LossView } from '#log/replicated-log/position-mending.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { CoordinatorRoute } from '#log/replicated-log/coordinator-router.ts'
import type { ConsumerGroupDescription } from './consumer/describe.ts'
import type { OffsetsPartition } from './offsets-partition.ts'
import type { StreamsGroupDescription } from './streams/describe.ts'

/** The first version of OffsetFetch whose clients know UNSTABLE_OFFSET_COMMIT (KIP-447). */
export const UNSTABLE_SINCE = 7

export interface GroupRequestContext {
  /** Empty if the client sent none. */
  readonly clientId: string
  /** In Kafka's format: '/' followed by the address. */
  readonly clientHost: string
  readonly apiVersion: number
  /** The principal's name, as quotas know it. */
  readonly user?: string
  /** The same object for all requests of one connection. */
  readonly connection?: object
  /**
   * Authorizes commits for a topic that this node did not know yet when the request arrived. If absent, all are
   * allowed.
   */
  readonly mayCommit?: (topic: string) => boolean
  /** True for offsets of topics that are being restored, which are committed without a membership check. */
  readonly isOfRestore?: boolean
  /** True for offsets copied by a cluster link, which never rewind an offset that was committed in this cluster. */
  readonly isOfLink?: boolean
}

export type JoinGroupRequest = RequestOf<typeof joinGroup>
export type JoinGroupResponse = ResponseInputOf<typeof joinGroup>
export type SyncGroupRequest = RequestOf<typeof syncGroup>
export type SyncGroupResponse = ResponseInputOf<typeof syncGroup>
export type HeartbeatRequest = RequestOf<typeof heartbeat>
export type HeartbeatResponse = ResponseInputOf<typeof heartbeat>
export type LeaveGroupRequest = RequestOf<typeof leaveGroup>
export type LeaveGroupResponse = ResponseInputOf<typeof leaveGroup>
export type OffsetCommitRequest = RequestOf<typeof offsetCommit>
export type OffsetCommitResponse = ResponseInputOf<typeof offsetCommit>
export type OffsetFetchRequest = RequestOf<typeof offsetFetch>
export type OffsetFetchResponse = ResponseInputOf<typeof offsetFetch>
export type ListGroupsRequest = RequestOf<typeof listGroups>
export type ListGroupsResponse = ResponseInputOf<typeof listGroups>
export type DescribeGroupsRequest = RequestOf<typeof describeGroups>
export type DescribeGroupsResponse = ResponseInputOf<typeof describeGroups>
export type DeleteGroupsRequest = RequestOf<typeof deleteGroups>
export type DeleteGroupsResponse = ResponseInputOf<typeof deleteGroups>
export type OffsetDeleteRequest = RequestOf<typeof offsetDelete>
export type OffsetDeleteResponse = ResponseInputOf<typeof offsetDelete>

/** The group APIs. The methods never reject; errors are reported in the response. */
export interface GroupApi {
  joinGroup(request: JoinGroupRequest, context: GroupRequestContext): Promise<JoinGroupResponse>
  syncGroup(request: SyncGroupRequest, context: GroupRequestContext): Promise<SyncGroupResponse>
  heartbeat(request: HeartbeatRequest, context: GroupRequestContext): Promise<HeartbeatResponse>
  leaveGroup(request: LeaveGroupRequest, context: GroupRequestContext): Promise<LeaveGroupResponse>
  offsetCommit(request: OffsetCommitRequest, context: GroupRequestContext): Promise<OffsetCommitResponse>
  offsetFetch(request: OffsetFetchRequest, context: GroupRequestContext): Promise<OffsetFetchResponse>
  listGroups(request: ListGroupsRequest, context: GroupRequestContext): Promise<ListGroupsResponse>
  describeGroups(request: DescribeGroupsRequest, context: GroupRequestContext): Promise<DescribeGroupsResponse>
  deleteGroups(request: DeleteGroupsRequest, context: GroupRequestContext): Promise<DeleteGroupsResponse>
  offsetDelete(request: OffsetDeleteRequest, context: GroupRequestContext): Promise<OffsetDeleteResponse>
}

/** The broker's internal interface to the coordinator, apart from the Kafka APIs. */
export interface GroupCoordinatorControl {
  /** Starts following a partition of `__consumer_offsets` that now has a replica on this node. */
  addPartition(partition: number, log: ReplicatedLog): void
  /** Stops following a partition whose replica is being removed. */
  removePartition(partition: number): void
  /** Deletes the committed offsets of these topics. */
  onTopicsDeleted(topics: readonly { readonly name: string; readonly id: string }[]): void
  /**
   * Serves FindCoordinator: returns the partition of `__consumer_offsets` whose leader coordinates the group. If that
   * topic is missing, creates it and returns COORDINATOR_NOT_AVAILABLE until it exists.
   */
  findCoordinator(groupId: string): Promise<{
    readonly errorCode: ErrorCode
    readonly errorMessage: string | null
    /** -1 on an error. */
    readonly partition: number
  }>
  describeConsumerGroup(groupId: string): Promise<ConsumerGroupDescription>
  describeStreamsGroup(groupId: string): Promise<StreamsGroupDescription>
  /** Finds the local partition that coordinates the group. The APIs of heartbeat-based groups operate on its `host`. */
  route(groupId: string): CoordinatorRoute<OffsetsPartition>
  close(): void
}

/** The cluster metadata that the group coordinator needs. */
export interface GroupMetadataPort {
  /** The partition count of `__consumer_offsets`; undefined if the topic does not exist yet. */
  offsetsPartitionCount(): number | undefined
  /** Resolves with NONE if the topic exists or was created, otherwise with the error. */
  createOffsetsTopic(): Promise<ErrorCode>
  /** Returns undefined if the topic does not exist. */
  partitionCount(topic: string): number | undefined
  topicName(topicId: string): string | undefined
  /** The partition's latest leader epoch known to this node. */
  leaderEpoch(topic: string, partition: number): number | undefined
  /**
   * The end offset of a leader epoch in the local replica, as in OffsetForLeaderEpoch. Undefined if no local replica
   * has reached the epoch.
   */
  endOfEpoch(topic: string, partition: number, epoch: number): number | undefined
  /**
   * Whether a controller is reachable. If so, this node is sure to learn of a topic's deletion before the topic's name
   * is reused.
   */
  hasController(): boolean
  /**
   * Resolves with true once this node has all metadata committed before the call, or false if that can't be confirmed
   * now.
   */
  caughtUp(): Promise<boolean>
  /** Returns the topic's id, or the zero UUID if the topic does not exist. */
  topicId(topic: string): string
  topicNames(): Iterable<string>
  /** A counter that increases whenever topics or ACLs change. */
  topicsVersion(): number
  groupConfigs(groupId: string): GroupConfigs
}

export interface GroupCoordinatorOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'host' | 'log'>
  /** Returns for how long the process has been frozen in all. That time does not count towards members' timeouts. */
  readonly frozenMs?: () => number
  /** Returns the current broker configs. */
  readonly configs: () => BrokerConfigs
  readonly metadata: GroupMetadataPort
  /** Tells where logs have lost records in an accepted data loss. If absent, no losses are assumed. */
  readonly losses?: LossView | undefined
  /** Returns the current memory limit for committed offsets. Absent: no limit. */
  readonly offsetsBytesMax?: (() => number) | undefined
  /** The memory for group members. Absent: no limit. */
  readonly membersBytesMax?: number | undefined
  /**
   * Returns the share coordinator, which share groups need. It is a function because the share coordinator is
   * constructed after the group coordinator.
   */
  readonly shareState?: (() => ShareStatePort) | undefined
}
