// The group coordinator: routes each request to its group's partition, and adapts requests and responses to their API
// versions.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { type CoordinatorRoute, CoordinatorRouter } from '#log/replicated-log/coordinator-router.ts'
import { ClassicGroup } from './classic/classic-group.ts'
import { joinGroupErrorFields, syncGroupErrorFields } from './classic/classic-member.ts'
import { describeClassicGroup, type GroupDescription } from './classic/describe.ts'
import type { CommittedOffsets, IsTopicDeleted } from './committed-offsets.ts'
import {
  type ConsumerGroupDescription,
  describeConsumerGroup,
  consumerGroupDescribeError,
} from './consumer/describe.ts'
import type { Group } from './group.ts'
import type {
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
  GroupApi,
  GroupCoordinatorControl,
  GroupCoordinatorOptions,
  GroupRequestContext,
  HeartbeatRequest,
  HeartbeatResponse,
  JoinGroupRequest,
  JoinGroupResponse,
  LeaveGroupRequest,
  LeaveGroupResponse,
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
  SyncGroupRequest,
  SyncGroupResponse,
} from './group-api.ts'
import { GroupLimits } from './group-limits.ts'
import { GroupError } from './group-write-batch.ts'
import { offsetsPartitionForGroup } from './group-partition.ts'
import { OffsetsPartition } from './offsets-partition.ts'
import type { SavedProgress } from './progress-records.ts'
import { describeStreamsGroup, streamsGroupDescribeError, type StreamsGroupDescription } from './streams/describe.ts'
import type { MemberUsers } from './member-users.ts'
import { commitGroupOffsets } from './offset-commit.ts'
import { deleteOffsets } from './offset-delete.ts'
import { fetchOffsets } from './offset-fetch.ts'

/** The first JoinGroup version whose protocol name may be null. Earlier versions use ''. */
const NULL_PROTOCOL_SINCE = 7
/** The first LeaveGroup version with several members per request. */
const LEAVE_BATCH_SINCE = 3
/** The first DescribeGroups version that returns an error for an unknown group. Earlier versions report it as Dead. */
const GROUP_NOT_FOUND_SINCE = 6

export interface CoordinatedGroup {
  readonly group: Group
  /** The offsets of all groups of the group's partition. */
  readonly offsets: Omit<CommittedOffsets, 'apply' | 'clear' | 'noteResets'>
  readonly progress: Pick<SavedProgress, 'get' | 'save'>
  readonly memberUsers: Pick<MemberUsers, 'of'>
}

export class GroupCoordinator implements GroupApi, GroupCoordinatorControl {
  readonly limits: GroupLimits
  readonly #options: GroupCoordinatorOptions
  readonly #router: CoordinatorRouter<OffsetsPartition>

  constructor(options: GroupCoordinatorOptions) {
    this.#options = options
    this.limits = new GroupLimits(options, {
      groupCount: () => this.#groupCount(),
      offsetsBytes: () => this.offsetsBytes,
    })
    const { env, metadata } = options
    this.#router = new CoordinatorRouter({
      log: env.log,
      open: (log) => new OffsetsPartition({ ...options, log, limits: this.limits }),
      topic: {
        description: 'the offsets topic',
        partitionCount: () => metadata.offsetsPartitionCount(),
        create: () => metadata.createOffsetsTopic(),
        partitionOf: offsetsPartitionForGroup,
      },
    })
  }

  addPartition(partition: number, log: ReplicatedLog): void {
    this.#router.add(partition, log)
  }

  removePartition(partition: number): void {
    this.#router.remove(partition)
  }

  /** The estimated memory of the committed offsets. Followers count too, because every replica holds them. */
  get offsetsBytes(): number {
    let bytes = 0
    for (const { offsets } of this.#router.all()) bytes += offsets.bytes
    return bytes
  }

  onTopicsDeleted(...[topics]: Parameters<GroupCoordinatorControl['onTopicsDeleted']>): void {
    const gone = new Map(topics.map(({ name, id }) => [name, id]))
    // Keep offsets committed for a newer topic of the same name, which this node may not know yet.
    const isGone: IsTopicDeleted = (topic, id) => gone.has(topic) && (id ?? gone.get(topic)) === gone.get(topic)
    const names = new Set(gone.keys())
    for (const offsetsPartition of this.#router.all()) offsetsPartition.dropTopics(isGone, names)
  }

  /** Yields the groups that this node coordinates, with their committed offsets. */
  *coordinatedGroups(): Iterable<CoordinatedGroup> {
    for (const offsetsPartition of this.#router.all()) {
      if (offsetsPartition.unavailable !== ErrorCode.NONE) continue
      const { groups, progress, memberUsers } = offsetsPartition.host
      for (const group of groups.values())
        yield { group, offsets: offsetsPartition.offsets.committed, progress, memberUsers }
    }
  }

  get isLoading(): boolean {
    return [...this.#router.all()].some(({ isLoading }) => isLoading)
  }

  close(): void {
    this.#router.close()
  }

  findCoordinator(groupId: string): ReturnType<GroupCoordinatorControl['findCoordinator']> {
    return this.#router.find(groupId)
  }

  route(groupId: string): CoordinatorRoute<OffsetsPartition> {
    if (groupId === '') return { coordinatorPartition: undefined, errorCode: ErrorCode.INVALID_GROUP_ID }
    return this.#routeAnyId(groupId)
  }

  /** Like `route`, for the requests that accept an empty group id. */
  #routeAnyId(groupId: string): CoordinatorRoute<OffsetsPartition> {
    const route = this.#router.route(groupId)
    if (route.coordinatorPartition?.isDeleting(groupId) !== true) return route
    return { coordinatorPartition: undefined, errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS }
  }

  async joinGroup(request: JoinGroupRequest, context: GroupRequestContext): Promise<JoinGroupResponse> {
    const response = await this.#join(request, context)
    if (context.apiVersion >= NULL_PROTOCOL_SINCE) return response
    return { ...response, protocolName: response.protocolName ?? '' }
  }

  #join(request: JoinGroupRequest, context: GroupRequestContext): Promise<JoinGroupResponse> {
    const fail = (errorCode: ErrorCode): Promise<JoinGroupResponse> =>
      Promise.resolve({ ...joinGroupErrorFields(request.memberId), errorCode })
    if (request.groupId === '') return fail(ErrorCode.INVALID_GROUP_ID)
    const configs = this.#options.configs()
    const timeoutMs = request.sessionTimeoutMs
    if (timeoutMs < configs['group.min.session.timeout.ms'] || timeoutMs > configs['group.max.session.timeout.ms']) {
      return fail(ErrorCode.INVALID_SESSION_TIMEOUT)
    }
    const { coordinatorPartition: offsetsPartition, errorCode } = this.#routeAnyId(request.groupId)
    return offsetsPartition?.classicProtocol(request.groupId).join(request, context) ?? fail(errorCode)
  }

  syncGroup(request: SyncGroupRequest, _context: GroupRequestContext): Promise<SyncGroupResponse> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.route(request.groupId)
    if (offsetsPartition === undefined) return Promise.resolve({ ...syncGroupErrorFields(), errorCode })
    return offsetsPartition.classicProtocol(request.groupId).sync(request)
  }

  async heartbeat(request: HeartbeatRequest, { user }: GroupRequestContext): Promise<HeartbeatResponse> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.route(request.groupId)
    // As in Kafka, heartbeats succeed while the group is loading.
    if (errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) return { errorCode: ErrorCode.NONE }
    if (offsetsPartition === undefined) return { errorCode }
    offsetsPartition.host.memberUsers.note(offsetsPartition.group(request.groupId), user)
    return { errorCode: await offsetsPartition.classicProtocol(request.groupId).heartbeat(request) }
  }

  async leaveGroup(
    { groupId, memberId, members }: LeaveGroupRequest,
    { apiVersion }: GroupRequestContext,
  ): Promise<LeaveGroupResponse> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.route(groupId)
    if (offsetsPartition === undefined) return { errorCode }
    const protocol = offsetsPartition.classicProtocol(groupId)
    if (apiVersion >= LEAVE_BATCH_SINCE) return protocol.leave(groupId, members)
    const left = await protocol.leave(groupId, [{ memberId, groupInstanceId: null, reason: null }])
    return { errorCode: left.members[0]?.errorCode ?? left.errorCode }
  }

  offsetCommit(request: OffsetCommitRequest, context: GroupRequestContext): Promise<OffsetCommitResponse> {
    const routeOf = () => this.#routeAnyId(request.groupId)
    return commitGroupOffsets(routeOf, request, context, this.#options)
  }

  offsetFetch(request: OffsetFetchRequest, context: GroupRequestContext): Promise<OffsetFetchResponse> {
    const routeOf = (groupId: string) => this.#routeAnyId(groupId)
    return fetchOffsets(routeOf, request, context, this.#options.metadata)
  }

  async listGroups(request: ListGroupsRequest, _context: GroupRequestContext): Promise<ListGroupsResponse> {
    const offsetsPartitions = [...this.#router.all()]
    const confirmed = await Promise.all(offsetsPartitions.map((offsetsPartition) => offsetsPartition.confirm()))
    const failed = offsetsPartitions
      .map(({ unavailable }, i) => listGroupsError(confirmed[i]!, unavailable))
      .find((error) => error !== ErrorCode.NONE)
    if (failed !== undefined) return { errorCode: failed, groups: [] }
    const groups = offsetsPartitions.flatMap((offsetsPartition) => [...offsetsPartition.host.groups.values()])
    return { errorCode: ErrorCode.NONE, groups: filterGroups(groups, request) }
  }

  async describeGroups(request: DescribeGroupsRequest, context: GroupRequestContext): Promise<DescribeGroupsResponse> {
    const groups = request.groups.map((groupId) => this.#describe(groupId, context))
    return { groups: await Promise.all(groups) }
  }

  async #describe(groupId: string, { apiVersion }: GroupRequestContext): Promise<GroupDescription> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.#routeAnyId(groupId)
    const confirmed = (await offsetsPartition?.confirm()) ?? errorCode
    // The coordinator may have resigned, and unloaded its groups, since its leadership was confirmed.
    const error = confirmed === ErrorCode.NONE ? (offsetsPartition?.unavailable ?? errorCode) : confirmed
    if (error !== ErrorCode.NONE) return describeClassicGroup(groupId, undefined, { errorCode: error })
    const group = offsetsPartition?.group(groupId)
    const classic = group instanceof ClassicGroup ? group : undefined
    if (classic !== undefined || apiVersion < GROUP_NOT_FOUND_SINCE) {
      return describeClassicGroup(groupId, classic, { errorCode: ErrorCode.NONE })
    }
    return describeClassicGroup(groupId, undefined, {
      errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
      errorMessage: `Group ${groupId} ${group === undefined ? 'not found' : 'is not a classic group'}.`,
    })
  }

  async describeConsumerGroup(groupId: string): Promise<ConsumerGroupDescription> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.route(groupId)
    if (offsetsPartition === undefined) return consumerGroupDescribeError(groupId, new GroupError(errorCode))
    return describeConsumerGroup(offsetsPartition.host, groupId)
  }

  async describeStreamsGroup(groupId: string): Promise<StreamsGroupDescription> {
    const { coordinatorPartition: offsetsPartition, errorCode } = this.route(groupId)
    if (offsetsPartition === undefined) return streamsGroupDescribeError(groupId, new GroupError(errorCode))
    return describeStreamsGroup(offsetsPartition.host, groupId)
  }

  async deleteGroups(
    { groupsNames }: DeleteGroupsRequest,
    _context: GroupRequestContext,
  ): Promise<DeleteGroupsResponse> {
    const results = [...new Set(groupsNames)].map(async (groupId) => {
      const { coordinatorPartition: offsetsPartition, errorCode } = this.#routeAnyId(groupId)
      return { groupId, errorCode: offsetsPartition === undefined ? errorCode : await offsetsPartition.delete(groupId) }
    })
    return { results: await Promise.all(results) }
  }

  offsetDelete(request: OffsetDeleteRequest, _context: GroupRequestContext): Promise<OffsetDeleteResponse> {
    return deleteOffsets(() => this.route(request.groupId), request, this.#options)
  }

  #groupCount(): number {
    let count = 0
    for (const offsetsPartition of this.#router.all()) count += offsetsPartition.host.groups.size
    return count
  }
}

/** Applies the ListGroups filters. As in Kafka, they ignore case, and an empty filter matches everything. */
function filterGroups(
  groups: readonly Group[],
  { statesFilter, typesFilter }: ListGroupsRequest,
): ListGroupsResponse['groups'] {
  const states = new Set(statesFilter.map((state) => state.toLowerCase()))
  const types = new Set(typesFilter.map((type) => type.toLowerCase()))
  return groups
    .filter(({ type }) => types.size === 0 || types.has(type))
    .filter(({ state }) => states.size === 0 || states.has(state.toLowerCase()))
    .map(({ groupId, protocolType, state, type }) => ({
      groupId,
      protocolType: protocolType ?? '',
      groupState: state,
      groupType: type,
    }))
}

/**
 * Returns NONE if the partition's groups are loaded here or belong to another node. A partition that moved while the
 * others were being confirmed may be missing from every node's list, so it yields an error.
 */
function listGroupsError(confirmed: ErrorCode, now: ErrorCode): ErrorCode {
  if (confirmed === now && now === ErrorCode.NOT_COORDINATOR) return ErrorCode.NONE
  if (confirmed !== ErrorCode.NONE && confirmed !== ErrorCode.NOT_COORDINATOR) return confirmed
  return confirmed === now ? ErrorCode.NONE : ErrorCode.COORDINATOR_NOT_AVAILABLE
}
