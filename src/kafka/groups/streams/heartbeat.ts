// StreamsGroupHeartbeat (KIP-1071): a stream thread joins with its topology, reports its tasks, learns which it should
// have, or leaves. A heartbeat that changes nothing writes nothing.
//
// Kafka Streams retries the coordinator errors, and rejoins after UNKNOWN_MEMBER_ID and FENCED_MEMBER_EPOCH. Any other
// error ends the thread, so a passing condition is reported as a status in a successful response.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseInputOf } from '#foundation/protocol/message.ts'
import { type streamsGroupHeartbeat, StreamsStatusCode } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import type { CoordinatedGroups } from '../coordinated-groups.ts'
import { isReplaceable } from '../group.ts'
import type { GroupRequestContext } from '../group-api.ts'
import { GroupError, type GroupWriteBatch } from '../group-write-batch.ts'
import { JOIN_EPOCH, ReconciliationState } from '../heartbeat/current-assignment.ts'
import { admitMember, checkMemberEpoch, handleMemberLeave, memberError } from '../heartbeat/membership.ts'
import { AWAITING_PARTITIONS_HEARTBEAT_MS } from '../heartbeat/pacing.ts'
import type { StreamsHeartbeatRequest } from './heartbeat-request.ts'
import { reconcileStreamsMember, updateStreamsMember } from './members.ts'
import { assignedTasksOf, STREAMS_GROUP_RECORD_TYPES } from './records.ts'
import { StreamsGroup } from './streams-group.ts'
import { type AssignmentDelay, updateTargetTasks } from './target.ts'
import { TASK_OFFSETS_MAX, type TaskOffset } from './task-offsets.ts'
import { fromTaskIds, isSameTasks, type TasksByRole, toTaskLists } from './tasks.ts'
import { type InternalTopic, isSameTopology, sortTopology, topicsOf, type Topology } from './topology.ts'
import type { StreamsStatus } from './topology-plan.ts'

export type StreamsHeartbeatResponse = ResponseInputOf<typeof streamsGroupHeartbeat>

export interface StreamsHeartbeatResult extends StreamsHeartbeatResponse {
  /** The internal topics that the caller should create. */
  readonly missingTopics?: readonly InternalTopic[]
}

interface StreamsHeartbeatContext extends GroupRequestContext {
  /** Whether the client's ACLs allow Describe on the topic. */
  readonly mayDescribe: (topic: string) => boolean
}

/** Older clients fail on the status MISSING_CLIENT_TAGS. */
const CLIENT_TAGS_STATUS_SINCE = 1
/** A member that waits for tasks sends its next heartbeat after this fraction of the time that it has waited. */
const WAITING_INTERVAL_SHARE = 1 / 4

/** The request must have passed `checkStreamsHeartbeat`. */
export async function handleStreamsGroupHeartbeat(
  host: CoordinatedGroups,
  request: StreamsHeartbeatRequest,
  context: StreamsHeartbeatContext,
): Promise<StreamsHeartbeatResult> {
  const result = await host.write(request.groupId, (batch) => decide(host, batch, request, context))
  if (!(result instanceof GroupError)) return result
  return { errorCode: result.errorCode, errorMessage: result.errorMessage }
}

function decide(
  host: CoordinatedGroups,
  batch: GroupWriteBatch,
  request: StreamsHeartbeatRequest,
  context: StreamsHeartbeatContext,
): StreamsHeartbeatResult | GroupError {
  const { groupId, memberId, instanceId, memberEpoch } = request
  if (memberEpoch === JOIN_EPOCH) {
    const group = getOrCreateGroup(host, batch, groupId)
    if (group instanceof GroupError) return group
    return (
      adoptTopology(group, batch, request.topology!) ??
      authorizeStaleJoin(group.topology, request.topology!, context) ??
      admitMember(group, batch, request) ??
      advanceMember(group, batch, request, context)
    )
  }
  const { group } = batch
  if (!(group instanceof StreamsGroup)) {
    if (host.mayHaveLost(groupId)) return memberError()
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, 'There is no streams group with this id.')
  }
  const unknown = group.checkMember(memberId, instanceId)
  if (unknown === ErrorCode.UNKNOWN_MEMBER_ID) {
    return new GroupError(unknown, `Member ${shorten(memberId)} is not a member of group ${shorten(groupId)}.`)
  }
  if (unknown !== ErrorCode.NONE) return memberError(unknown)
  if (memberEpoch > JOIN_EPOCH) {
    const fenced = checkMemberEpoch(group, request, ownedTasksOf(request)?.active ?? null)
    return fenced ?? advanceMember(group, batch, request, context)
  }
  if (request.shutdownApplication) batch.onAppended(() => (group.shutdownRequester ??= memberId))
  handleMemberLeave(group, batch, request)
  return { errorCode: ErrorCode.NONE, memberId, memberEpoch }
}

/** An id may be as long as the longest string of the protocol, and would then not fit into a message. */
const shorten = (id: string): string => id.slice(0, 255)

/** An empty classic or consumer group is replaced in the same batch. Its committed offsets stay with the group id. */
function getOrCreateGroup(host: CoordinatedGroups, batch: GroupWriteBatch, groupId: string): StreamsGroup | GroupError {
  const before = batch.group
  if (before instanceof StreamsGroup) return before
  if (before !== undefined && !isReplaceable(before)) {
    const advice =
      before.type === 'share'
        ? 'Use another application.id.'
        : 'Stop all of its members, and wait until their sessions have timed out.'
    const message = `The id belongs to a ${before.type} group, which is not a streams group. ${advice}`
    return new GroupError(ErrorCode.GROUP_ID_NOT_FOUND, message)
  }
  const group = new StreamsGroup(host, groupId)
  batch.replace(group)
  return group
}

/** Stores the group's first topology, and compares later ones with it. */
function adoptTopology(group: StreamsGroup, batch: GroupWriteBatch, topology: Topology): GroupError | undefined {
  const stored = group.table.get(STREAMS_GROUP_RECORD_TYPES.topology)
  if (stored === undefined) batch.put(group.table, STREAMS_GROUP_RECORD_TYPES.topology, '', sortTopology(topology))
  if (stored === undefined || topology.epoch < stored.epoch || isSameTopology(stored, topology)) return undefined
  const message =
    "The topology differs from the group's, which cannot be updated. Use a new application.id, or stop the " +
    'application and delete the group, which also deletes its offsets. To keep them, stop it and run it once with ' +
    'group.protocol=classic.'
  return new GroupError(ErrorCode.INVALID_REQUEST, message)
}

/** The handler authorizes only the request's topology. If that is stale, responses name the topics of another. */
function authorizeStaleJoin(
  stored: Topology,
  requested: Topology,
  { mayDescribe }: StreamsHeartbeatContext,
): GroupError | undefined {
  const isAllowed = requested.epoch >= stored.epoch || topicsOf(stored.subtopologies).every(mayDescribe)
  return isAllowed ? undefined : new GroupError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
}

function ownedTasksOf({ activeTasks, standbyTasks }: StreamsHeartbeatRequest): TasksByRole | null {
  return activeTasks && standbyTasks && { active: fromTaskIds(activeTasks), standby: fromTaskIds(standbyTasks) }
}

/** Updates the member and the target assignment, and moves the member towards its target. */
function advanceMember(
  group: StreamsGroup,
  batch: GroupWriteBatch,
  request: StreamsHeartbeatRequest,
  context: GroupRequestContext,
): StreamsHeartbeatResult | GroupError {
  const { memberId } = request
  // `pacing` tracks each member's latest assignment change, on which its heartbeat interval depends.
  const { configs, pacing } = group
  const plan = group.canJudgeTopics ? group.plan : undefined
  if (plan?.isInvalid === true) return new GroupError(ErrorCode.STREAMS_INVALID_TOPOLOGY, plan.status?.statusDetail)
  // This needs no rollback: if the join fails, the group is still empty, and the next join sets the time again.
  if (group.isEmpty) {
    group.initialDelayEndMs = group.host.env.clock.monotonicMs() + configs['streams.initial.rebalance.delay.ms']
  }
  if (updateStreamsMember(group, batch, request, context) || group.isEpochOutdated) group.bumpEpoch(batch)
  const offsets = request.taskOffsets && usableOffsets(group, request.taskOffsets)
  const delay = updateTargetTasks(group, batch, (id) => (id === memberId ? offsets : null) ?? group.taskOffsets.of(id))

  const owned = ownedTasksOf(request)
  const before = group.current(memberId)
  reconcileStreamsMember(group, batch, request, owned)
  const current = group.current(memberId)
  const assigned = assignedTasksOf(current)
  const isChanged = !isSameTasks(assignedTasksOf(before), assigned)
  // Repeat the assignment until the member reports it, because a response may be lost.
  const isUnconfirmed = owned === null ? isChanged || pacing.isUnconfirmed(memberId) : !isSameTasks(owned, assigned)
  // A matching report does not prove that the last response arrived. The member may still be about to start a task
  // that this response had withdrawn. Its new epoch frees that task for others, so the assignment must come with it.
  const mayHaveOldTarget = owned !== null && request.memberEpoch !== current.memberEpoch
  batch.onAppended(() => {
    group.touch(memberId)
    group.timeRevocation(memberId, { isNew: isChanged || before.state !== current.state })
    if (current !== before) pacing.markChanged(memberId)
    pacing.setUnconfirmed(memberId, isUnconfirmed)
    if (offsets !== null) group.taskOffsets.set(memberId, offsets)
    if (request.taskEndOffsets !== null)
      group.taskEndOffsets.set(memberId, usableOffsets(group, request.taskEndOffsets))
    if (request.shutdownApplication) group.shutdownRequester ??= memberId
  })
  const endpoints = group.canJudgeTopics ? group.endpointMap : { epoch: request.endpointInformationEpoch, entries: [] }
  // Topics are created with the caller's ACLs, which must not serve the names and configs of another client's topology.
  const isStale = group.members.get(memberId)!.topologyEpoch < group.topology.epoch
  const waitedMs = current === before ? pacing.sinceChangeMs(memberId) : 0
  return {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: current.memberEpoch,
    heartbeatIntervalMs: heartbeatIntervalMsOf(group, memberId, waitedMs, delay),
    taskOffsetIntervalMs: configs['streams.task.offset.interval.ms'],
    acceptableRecoveryLag: configs['streams.acceptable.recovery.lag'],
    status: statusesOf(group, request, context, delay),
    ...(isChanged || isUnconfirmed || mayHaveOldTarget || request.memberEpoch === JOIN_EPOCH
      ? toTaskLists(assigned)
      : {}),
    endpointInformationEpoch: endpoints.epoch,
    partitionsByUserEndpoint: endpoints.epoch === request.endpointInformationEpoch ? null : endpoints.entries,
    missingTopics: isStale ? [] : (plan?.missingTopics ?? []),
  }
}

function usableOffsets(group: StreamsGroup, offsets: readonly TaskOffset[]): TaskOffset[] {
  return offsets.slice(0, TASK_OFFSETS_MAX).filter(({ subtopologyId }) => group.inputs.has(subtopologyId))
}

/** A member learns of its tasks only from responses, so its interval is shorter while it waits for some. */
function heartbeatIntervalMsOf(
  group: StreamsGroup,
  memberId: string,
  waitedMs: number,
  delay: AssignmentDelay | undefined,
): number {
  const configuredMs = group.configs['streams.heartbeat.interval.ms']
  const { status, missingTopics } = group.plan
  // Kafka Streams measures its wait for a source topic in heartbeat intervals, and then gives up.
  if (status?.statusCode === StreamsStatusCode.MISSING_SOURCE_TOPICS) return configuredMs
  const isWaiting =
    missingTopics.length > 0 || group.current(memberId).state === ReconciliationState.UNRELEASED_PARTITIONS
  const dueInMs = delay?.delayMs ?? (isWaiting ? waitedMs * WAITING_INTERVAL_SHARE : Infinity)
  return Math.min(configuredMs, Math.ceil(Math.max(AWAITING_PARTITIONS_HEARTBEAT_MS, dueInMs)))
}

/** The list is sent even if it is empty, because a client keeps its previous statuses otherwise. */
function statusesOf(
  group: StreamsGroup,
  { memberId, shutdownApplication }: StreamsHeartbeatRequest,
  { apiVersion }: GroupRequestContext,
  delay: AssignmentDelay | undefined,
): StreamsStatus[] {
  const statuses: StreamsStatus[] = []
  const report = (name: keyof typeof StreamsStatusCode, statusDetail: string): void => {
    statuses.push({ statusCode: StreamsStatusCode[name], statusDetail })
  }
  const { topologyEpoch, clientTags } = group.members.get(memberId)!
  if (topologyEpoch < group.topology.epoch) {
    report('STALE_TOPOLOGY', `The member has topology epoch ${topologyEpoch}, and the group ${group.topology.epoch}.`)
  }
  if (delay !== undefined) report('ASSIGNMENT_DELAYED', `Assignment delayed due to ${delay.cause}.`)
  if (group.canJudgeTopics && group.plan.status !== undefined) statuses.push(group.plan.status)
  const requester = group.shutdownRequester ?? (shutdownApplication ? memberId : undefined)
  if (requester !== undefined) {
    report('SHUTDOWN_APPLICATION', `Member ${shorten(requester)} has failed, and asks all instances to shut down.`)
  }
  const missingTags = group.configs['streams.rack.aware.assignment.tags'].filter(
    (tag) => !clientTags.some(({ key }) => key === tag),
  )
  if (missingTags.length > 0 && apiVersion >= CLIENT_TAGS_STATUS_SINCE) {
    report('MISSING_CLIENT_TAGS', `The group expects the tags ${missingTags.join(', ')}. Set each as client.tag.NAME.`)
  }
  return statuses
}
