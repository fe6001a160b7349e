// ShareGroupHeartbeat: a member joins, stays or leaves, and moves to its target. A heartbeat that changes nothing
// writes nothing.

import { assert } from '#foundation/base/assert.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { shareGroupHeartbeat } from '#foundation/protocol/messages/share-group-heartbeat.ts'
import { shareGroupIdProblem } from '#foundation/protocol/share-state-port.ts'
import type { GroupRequestContext } from '../group-api.ts'
import { type GroupWriteBatch, GroupError } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { isSameAssignment, NO_PARTITIONS } from '../heartbeat/assignment.ts'
import { JOIN_EPOCH, LEAVE_EPOCH } from '../heartbeat/current-assignment.ts'
import { SHARE_RECORD_TYPES, type ShareMember, type ShareMemberAssignment } from './records.ts'
import { asShareGroup, ensureShareGroup, type ShareGroup } from './share-group.ts'

export type ShareHeartbeatRequest = RequestOf<typeof shareGroupHeartbeat>
export type ShareHeartbeatResponse = ResponseInputOf<typeof shareGroupHeartbeat>

/** Kafka's limit: the length of a UUID. */
const MEMBER_ID_LENGTH_MAX = 36
/** The maximum length of a topic name, also applied to rack ids. */
const NAME_LENGTH_MAX = 249
/**
 * Subscriptions are limited in size because they stay in memory on every replica. Other group types have the same
 * limit.
 */
const SUBSCRIPTION_BYTES_MAX = 1024 * 1024
/** The shortest interval that a member is given while it waits for its assignment. */
const HEARTBEAT_INTERVAL_MS_MIN = 100

const NOT_ASSIGNED: ShareMemberAssignment = {
  memberEpoch: 0,
  previousMemberEpoch: -1,
  state: 0,
  assignedPartitions: NO_PARTITIONS,
}

/** Validates the request independently of the group's state. Returns an error message, or undefined if it is valid. */
export function validateShareHeartbeat(
  { groupId, memberId, memberEpoch, rackId, subscribedTopicNames: topics }: ShareHeartbeatRequest,
  topicsMax: number,
): string | undefined {
  if (groupId.trim() === '') return 'The group id is empty.'
  if (memberId.trim() === '' || memberId.length > MEMBER_ID_LENGTH_MAX) {
    return `The member id must have 1 to ${MEMBER_ID_LENGTH_MAX} characters.`
  }
  if (rackId !== null && (rackId.trim() === '' || rackId.length > NAME_LENGTH_MAX)) {
    return `The rack id must be null, or have 1 to ${NAME_LENGTH_MAX} characters.`
  }
  if (memberEpoch < LEAVE_EPOCH) return `The member epoch ${memberEpoch} is not valid.`
  if (memberEpoch === JOIN_EPOCH && (topics === null || topics.length === 0)) {
    return 'A member must subscribe to at least one topic when it joins.'
  }
  if (topics !== null && topics.length > topicsMax) {
    return `A member can subscribe to at most ${topicsMax} topics (chronik.topics.max).`
  }
  if (topics?.some((name) => name.length > NAME_LENGTH_MAX) === true) {
    return `A topic name has at most ${NAME_LENGTH_MAX} characters.`
  }
  const bytes = topics?.reduce((sum, name) => sum + name.length + 1, 0) ?? 0
  if (bytes > SUBSCRIPTION_BYTES_MAX) {
    return `The subscribed topic names exceed ${SUBSCRIPTION_BYTES_MAX} bytes.`
  }
  return shareGroupIdProblem(groupId)
}

/** The request must have passed `validateShareHeartbeat`. */
export function handleShareGroupHeartbeat(
  host: CoordinatedGroups,
  request: ShareHeartbeatRequest,
  context: GroupRequestContext,
): Promise<ShareHeartbeatResponse | GroupError> {
  const { groupId, memberId, memberEpoch } = request
  host.memberUsers.note(host.groups.get(groupId), context.user)
  return host.write(groupId, (batch) => {
    if (memberEpoch !== JOIN_EPOCH && host.mayHaveLost(groupId)) return unknownMember(memberId)
    const group =
      memberEpoch === JOIN_EPOCH ? ensureShareGroup(host, groupId, batch) : asShareGroup(groupId, batch.group)
    if (group instanceof GroupError) return group
    const refusal = memberRefusal(group, request)
    if (refusal !== undefined) return refusal
    if (memberEpoch !== LEAVE_EPOCH) return updateAndAssignMember(group, batch, request, context)
    group.removeMembers(batch, [memberId])
    return { errorCode: ErrorCode.NONE, memberId, memberEpoch, heartbeatIntervalMs: 0 }
  })
}

const unknownMember = (memberId: string): GroupError =>
  new GroupError(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${memberId} is not in the group.`)

function memberRefusal(group: ShareGroup, { memberId, memberEpoch }: ShareHeartbeatRequest): GroupError | undefined {
  if (!group.members.has(memberId)) {
    if (memberEpoch !== JOIN_EPOCH) return unknownMember(memberId)
    if (group.isBeingDeleted) {
      return new GroupError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'The group is being deleted.')
    }
    const max = group.host.configs()['group.share.max.size']
    if (group.memberCount < max) return undefined
    const message = `The share group has reached its limit of ${max} members (group.share.max.size).`
    return new GroupError(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
  }
  const current = group.current(memberId) ?? NOT_ASSIGNED
  // Accept the previous epoch too, in case the member missed the last response.
  const valid = [JOIN_EPOCH, LEAVE_EPOCH, current.memberEpoch, current.previousMemberEpoch]
  if (valid.includes(memberEpoch)) return undefined
  const message = `The member's epoch is ${current.memberEpoch}, not ${memberEpoch}. The member must join again.`
  return new GroupError(ErrorCode.FENCED_MEMBER_EPOCH, message)
}

function updateAndAssignMember(
  group: ShareGroup,
  batch: GroupWriteBatch,
  request: ShareHeartbeatRequest,
  context: GroupRequestContext,
): ShareHeartbeatResponse {
  const { memberId } = request
  const configs = group.host.metadata.groupConfigs(group.groupId)
  const hasNewSubscription = updateMember(group, batch, request, context)
  if (hasNewSubscription || group.haveTopicsChanged) group.bumpEpoch(batch)
  const isDue = group.assignmentDelayMs(configs['share.assignment.interval.ms']) === 0
  // Postpone the first assignment until a topic's share state is initialized, which the group's `keeper` does in the
  // background. An empty assignment now would delay the real one by a whole assignment interval.
  const isFirstPending =
    group.statePartitions.initializedTopics.length === 0 && group.keeper.progressExpectedInMs !== undefined
  if (group.assignmentEpoch < group.epoch && isDue && !isFirstPending) group.assign(batch)
  const before = group.current(memberId) ?? NOT_ASSIGNED
  const after =
    hasNewSubscription || before.memberEpoch !== group.assignmentEpoch
      ? moveToTarget(group, batch, memberId, before)
      : before
  batch.onAppended(() => {
    group.touch(memberId)
    group.keeper.wake()
  })
  const sendsAssignment =
    request.subscribedTopicNames !== null ||
    request.memberEpoch !== before.memberEpoch ||
    !isSameAssignment(before.assignedPartitions, after.assignedPartitions)
  return {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: after.memberEpoch,
    heartbeatIntervalMs: heartbeatIntervalMs(group, configs),
    assignment: sendsAssignment ? { topicPartitions: after.assignedPartitions } : null,
  }
}

/**
 * Returns the heartbeat interval, shortened while a new assignment is pending so that members get their partitions
 * sooner than in Kafka.
 */
function heartbeatIntervalMs(group: ShareGroup, configs: GroupConfigs): number {
  const intervalMs = configs['share.heartbeat.interval.ms']
  const progressMs = group.keeper.progressExpectedInMs
  if (progressMs === undefined && group.assignmentEpoch === group.epoch) return intervalMs
  const delayMs = Math.ceil(group.assignmentDelayMs(configs['share.assignment.interval.ms']))
  return Math.min(intervalMs, Math.max(HEARTBEAT_INTERVAL_MS_MIN, progressMs ?? delayMs))
}

/** Adds or updates the member. Returns true if it is new or its subscription changed. */
function updateMember(
  group: ShareGroup,
  batch: GroupWriteBatch,
  { memberId, memberEpoch, rackId, subscribedTopicNames: asked }: ShareHeartbeatRequest,
  { clientId, clientHost }: GroupRequestContext,
): boolean {
  const before = group.members.get(memberId)
  const known = before?.subscribedTopicNames ?? []
  const topics = asked === null ? known : [...new Set(asked)].toSorted()
  const isSameSubscription =
    topics === known || (topics.length === known.length && topics.every((name, i) => name === known[i]))
  const after: ShareMember = {
    clientId,
    clientHost,
    // Null means "unchanged", except in a join, which carries all member fields.
    rackId: memberEpoch === JOIN_EPOCH ? rackId : (rackId ?? before?.rackId ?? null),
    subscribedTopicNames: topics,
  }
  const isSameClient =
    before?.clientId === clientId && before.clientHost === clientHost && before.rackId === after.rackId
  batch.hasMemberUpdate = !isSameSubscription || !isSameClient
  if (batch.hasMemberUpdate) batch.put(group.table, SHARE_RECORD_TYPES.member, memberId, after)
  return before === undefined || !isSameSubscription
}

/**
 * Gives the member its target assignment, minus any topics that it has unsubscribed from since the target was computed.
 */
function moveToTarget(
  group: ShareGroup,
  batch: GroupWriteBatch,
  memberId: string,
  before: ShareMemberAssignment,
): ShareMemberAssignment {
  const member = group.members.get(memberId)
  assert(member !== undefined, 'an assignment is stored for an unknown member')
  const subscribed = new Set(member.subscribedTopicNames)
  const assignedPartitions = group.target(memberId).filter(({ topicId }) => {
    const name = group.host.metadata.topicName(topicId)
    return name === undefined || subscribed.has(name)
  })
  const memberEpoch = group.assignmentEpoch
  const previousMemberEpoch = memberEpoch === before.memberEpoch ? before.previousMemberEpoch : before.memberEpoch
  const after = { ...before, memberEpoch, previousMemberEpoch, assignedPartitions }
  batch.put(group.table, SHARE_RECORD_TYPES.current, memberId, after)
  return after
}
