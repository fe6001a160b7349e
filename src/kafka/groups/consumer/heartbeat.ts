// ConsumerGroupHeartbeat: a member joins, reports what it owns, learns what it should own, or leaves. A heartbeat that
// changes nothing writes nothing, and its cost does not depend on the size of the group. The `batch` collects the
// records that one request writes to `__consumer_offsets`.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseInputOf } from '#foundation/protocol/message.ts'
import type { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import type { GroupRequestContext } from '../group-api.ts'
import { type GroupWriteBatch, GroupError } from '../group-write-batch.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { isSameAssignment } from '../heartbeat/assignment.ts'
import { admitMember, checkMemberEpoch, handleMemberLeave, memberError } from '../heartbeat/membership.ts'
import { POST_ASSIGNMENT_HEARTBEAT_MS, AWAITING_PARTITIONS_HEARTBEAT_MS } from '../heartbeat/pacing.ts'
import { JOIN_EPOCH, ReconciliationState } from '../heartbeat/current-assignment.ts'
import { ConsumerGroup } from './consumer-group.ts'
import { checkHeartbeatRequest, type ConsumerHeartbeatRequest } from './heartbeat-request.ts'
import { reconcileMember, updateMember } from './members.ts'
import type { PatternResolutionContext } from './pattern-subscriptions.ts'
import {
  CONSUMER_GROUP_RECORD_TYPES,
  type ConsumerMember,
  CONSUMER_MEMBER_DEFAULTS,
  sortedTopicNames,
} from './records.ts'
import { updateTargetAssignment } from './target.ts'
import { getOrCreateConsumerGroup } from './upgrade.ts'

export type ConsumerHeartbeatResponse = ResponseInputOf<typeof consumerGroupHeartbeat>
export type ConsumerHeartbeatContext = GroupRequestContext & PatternResolutionContext

const { UNREVOKED_PARTITIONS, UNRELEASED_PARTITIONS } = ReconciliationState
/** A member without partitions counts as new for this long after it joins or changes its subscription. */
const NEWCOMER_MS = 2_000
/**
 * In groups up to this size, heartbeat intervals are shortened so that a pending target assignment is computed on time.
 * Larger groups receive heartbeats often enough anyway.
 */
const SMALL_GROUP_MEMBERS = 20

export async function handleConsumerGroupHeartbeat(
  host: CoordinatedGroups,
  request: ConsumerHeartbeatRequest,
  context: ConsumerHeartbeatContext,
): Promise<ConsumerHeartbeatResponse> {
  host.memberUsers.note(host.groups.get(request.groupId), context.user)
  const result =
    checkHeartbeatRequest(request, context.apiVersion, host.configs()) ??
    (await checkPattern(host, request, context)) ??
    (await host.write(request.groupId, (batch) => decide(host, batch, request, context)))
  if (!(result instanceof GroupError)) return result
  return { errorCode: result.errorCode, errorMessage: result.errorMessage }
}

async function checkPattern(
  host: CoordinatedGroups,
  { groupId, subscribedTopicRegex: pattern }: ConsumerHeartbeatRequest,
  { matcher }: PatternResolutionContext,
): Promise<GroupError | undefined> {
  if (pattern === null || pattern === '') return undefined
  const group = host.groups.get(groupId)
  if (group instanceof ConsumerGroup && group.patterns.has(pattern)) return undefined
  const problem = await matcher.validate(pattern)
  if (problem === undefined) return undefined
  return new GroupError(ErrorCode.INVALID_REGULAR_EXPRESSION, problem)
}

function decide(
  host: CoordinatedGroups,
  batch: GroupWriteBatch,
  request: ConsumerHeartbeatRequest,
  context: ConsumerHeartbeatContext,
): ConsumerHeartbeatResponse | GroupError {
  const { groupId, memberId, instanceId, memberEpoch } = request
  if (memberEpoch === JOIN_EPOCH) {
    const group = getOrCreateConsumerGroup(host, batch, groupId)
    if (group instanceof GroupError) return group
    const id = memberId || Buffer.from(host.env.random.bytes(16)).toString('base64url')
    const join = { ...request, memberId: id }
    return admitMember(group, batch, join) ?? updateAndReconcileMember(group, batch, join, context)
  }
  const { group } = batch
  // The group was downgraded to classic without this member. Return UNKNOWN_MEMBER_ID so that the client rejoins; it
  // would treat GROUP_ID_NOT_FOUND as fatal.
  if (group?.type === 'classic' && memberEpoch > JOIN_EPOCH) return memberError()
  if (!(group instanceof ConsumerGroup)) {
    if (host.mayHaveLost(groupId)) return memberError()
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, 'There is no consumer group with this id.')
  }
  const unknown = group.checkMember(memberId, instanceId)
  if (unknown !== ErrorCode.NONE) return memberError(unknown)
  if (memberEpoch < JOIN_EPOCH) {
    handleMemberLeave(group, batch, request)
    batch.onAppended(() => group.inheritedMembers.delete(memberId))
    return { errorCode: ErrorCode.NONE, memberId, memberEpoch }
  }
  return checkEpoch(group, batch, request) ?? updateAndReconcileMember(group, batch, request, context)
}

function checkEpoch(
  group: ConsumerGroup,
  batch: GroupWriteBatch,
  { memberId, memberEpoch, topicPartitions: owned }: ConsumerHeartbeatRequest,
): GroupError | undefined {
  const current = group.current(memberId)
  // A bump of only the epoch is not written to the log, so the member may have this one from the previous coordinator.
  if (group.isUnwrittenEpoch(memberId, memberEpoch)) {
    const epochs = { memberEpoch, previousMemberEpoch: current.memberEpoch }
    batch.putInMemory(group.table, CONSUMER_GROUP_RECORD_TYPES.current, memberId, { ...current, ...epochs })
    return undefined
  }
  return checkMemberEpoch(group, { memberId, memberEpoch }, owned)
}

function updateAndReconcileMember(
  group: ConsumerGroup,
  batch: GroupWriteBatch,
  request: ConsumerHeartbeatRequest,
  context: ConsumerHeartbeatContext,
): ConsumerHeartbeatResponse {
  const { memberId, memberEpoch: knownEpoch, topicPartitions: owned } = request
  // A join carries all member fields, so nothing is inherited from a static predecessor or an earlier membership.
  const known = knownEpoch === JOIN_EPOCH ? CONSUMER_MEMBER_DEFAULTS : group.members.get(memberId)!
  const member = updatedMember(known, request, context)
  const isResubscribed = updateMember(group, batch, memberId, member)
  const isRecent = isResubscribed || group.pacing.sinceChangeMs(memberId) < NEWCOMER_MS
  const forNewcomer = isRecent && group.target(memberId).length === 0
  const targetInMs = updateTargetAssignment(group, batch, { forNewcomer })
  const before = group.current(memberId)
  const isChanged = reconcileMember(group, batch, { memberId, knownEpoch, owned, isResubscribed })
  const { memberEpoch, state, assignedPartitions } = group.current(memberId)
  const isFresh = isChanged || isResubscribed
  const awaitsTarget = forNewcomer || group.memberCount <= SMALL_GROUP_MEMBERS
  const heartbeatIntervalMs = Math.ceil(
    Math.min(
      intervalMsOf(group, memberId, isFresh ? 0 : group.pacing.sinceChangeMs(memberId)),
      awaitsTarget ? Math.max(AWAITING_PARTITIONS_HEARTBEAT_MS, targetInMs ?? Infinity) : Infinity,
    ),
  )
  // Resend the assignment until the member reports owning it. librdkafka gives up on a response after one heartbeat
  // interval, and would not request the lost assignment again.
  const isUnconfirmed =
    (isChanged || group.pacing.isUnconfirmed(memberId)) &&
    (owned === null || !isSameAssignment(owned, assignedPartitions))
  batch.onAppended(() => {
    group.touch(memberId)
    group.inheritedMembers.delete(memberId)
    if (isFresh) group.pacing.markChanged(memberId)
    group.pacing.expectHeartbeat(memberId, heartbeatIntervalMs)
    group.pacing.setUnconfirmed(memberId, isUnconfirmed)
    group.timeRevocation(memberId, { isNew: isChanged || before.state !== state })
    group.patterns.refresh(member, context)
  })
  // A client sends a full request after an error or a timeout. It may have missed its assignment, so the response
  // repeats the assignment.
  const isFull = request.rebalanceTimeoutMs !== -1 && owned !== null
  const assignment = isChanged || isUnconfirmed || isFull || knownEpoch !== before.memberEpoch
  return {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch,
    heartbeatIntervalMs,
    assignment: assignment ? { topicPartitions: assignedPartitions } : null,
  }
}

/** Applies the request to the member. A null field leaves the member's value unchanged. */
function updatedMember(
  member: ConsumerMember,
  request: ConsumerHeartbeatRequest,
  { clientId, clientHost }: GroupRequestContext,
): ConsumerMember {
  const { subscribedTopicNames: names, rebalanceTimeoutMs } = request
  return {
    clientId,
    clientHost,
    instanceId: request.instanceId ?? member.instanceId,
    rackId: request.rackId ?? member.rackId,
    subscribedTopicNames: names === null ? member.subscribedTopicNames : sortedTopicNames(names),
    subscribedTopicRegex: request.subscribedTopicRegex ?? member.subscribedTopicRegex,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? member.serverAssignor,
    classicMemberMetadata: null,
  }
}

/**
 * Returns the member's next heartbeat interval. It is shorter than the configured one while the member waits for
 * partitions, or has just changed (`pacing.ts`).
 */
function intervalMsOf(group: ConsumerGroup, memberId: string, sinceChangeMs: number): number {
  const pattern = group.members.get(memberId)?.subscribedTopicRegex ?? null
  const firstMs = group.patterns.isUnresolved(pattern) ? AWAITING_PARTITIONS_HEARTBEAT_MS : POST_ASSIGNMENT_HEARTBEAT_MS
  let intervalMs = Math.max(firstMs, sinceChangeMs)
  if (group.current(memberId).state === UNRELEASED_PARTITIONS) {
    let releaseInMs = Infinity
    for (const owner of group.awaitedOwners(memberId)) {
      releaseInMs = Math.min(releaseInMs, expectedReleaseMs(group, owner) ?? intervalMs)
    }
    intervalMs = AWAITING_PARTITIONS_HEARTBEAT_MS + releaseInMs
  }
  return Math.min(intervalMs, group.configs['consumer.heartbeat.interval.ms'])
}

/**
 * Estimates the time until `owner` releases a partition, normally right after its next heartbeat. If the owner is
 * already late, the estimate is half of its delay so far.
 */
function expectedReleaseMs(group: ConsumerGroup, owner: string): number | undefined {
  const dueInMs = group.pacing.dueInMs(owner)
  if (dueInMs === undefined) return undefined
  if (group.current(owner).state === UNREVOKED_PARTITIONS) {
    return group.pacing.sinceChangeMs(owner) / 2
  }
  return dueInMs >= 0 ? dueInMs : -dueInMs / 2
}
