// What a heartbeat changes in the records of a streams group's member: its details, and its current tasks.
//
// The code is shared with consumer groups, so `assignedPartitions` are the active tasks, and a `topicId` is a
// subtopology id.

import type { GroupRequestContext } from '../group-api.ts'
import type { GroupWriteBatch } from '../group-write-batch.ts'
import { JOIN_EPOCH, ReconciliationState } from '../heartbeat/current-assignment.ts'
import { flattenWithEpochs, groupEpochPartitionsByTopic } from '../heartbeat/reconcile.ts'
import type { StreamsHeartbeatRequest } from './heartbeat-request.ts'
import { reconcileTasks } from './reconcile-tasks.ts'
import { STREAMS_GROUP_RECORD_TYPES, type StreamsMember } from './records.ts'
import type { StreamsGroup } from './streams-group.ts'
import { filterTasks, type TasksByRole } from './tasks.ts'

/** A change of these fields starts a rebalance. */
const PLACEMENT_FIELDS = ['processId', 'rackId', 'clientTags', 'topologyEpoch'] as const
const OTHER_FIELDS = ['instanceId', 'clientId', 'clientHost', 'rebalanceTimeoutMs', 'userEndpoint'] as const

/** Adds or updates the member. Returns true if the group needs a new target assignment. */
export function updateStreamsMember(
  group: StreamsGroup,
  batch: GroupWriteBatch,
  request: StreamsHeartbeatRequest,
  { clientId, clientHost }: GroupRequestContext,
): boolean {
  const { memberId, rebalanceTimeoutMs } = request
  const before = group.members.get(memberId)
  // A join carries all fields, so nothing is inherited from a static predecessor or an earlier membership.
  const known = request.memberEpoch === JOIN_EPOCH ? undefined : before
  const member: StreamsMember = {
    instanceId: request.instanceId ?? known?.instanceId ?? null,
    rackId: request.rackId ?? known?.rackId ?? null,
    clientId,
    clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? known!.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: known?.topologyEpoch ?? request.topology!.epoch,
    // A running thread cannot move to another process.
    processId: known?.processId ?? request.processId ?? '',
    userEndpoint: request.userEndpoint ?? known?.userEndpoint ?? null,
    clientTags: request.clientTags ?? known?.clientTags ?? [],
  }
  const isChanged = (field: keyof StreamsMember): boolean =>
    before?.[field] !== member[field] && JSON.stringify(before?.[field]) !== JSON.stringify(member[field])
  const needsRebalance = PLACEMENT_FIELDS.some(isChanged)
  if (!needsRebalance && !OTHER_FIELDS.some(isChanged)) return false
  batch.hasMemberUpdate = true
  batch.put(group.table, STREAMS_GROUP_RECORD_TYPES.member, memberId, member)
  if (before !== undefined && needsRebalance) {
    // Name the member as the cause of this rebalance, for operators.
    group.blame(batch, memberId, 'it changed its process id, rack, tags or topology epoch')
    if (isChanged('processId')) dropTasksOfSiblings(group, batch, memberId)
  }
  return needsRebalance
}

/** A member that rejoins from another process runs nothing yet, so it can lose tasks without revoking them. */
function dropTasksOfSiblings(group: StreamsGroup, batch: GroupWriteBatch, memberId: string): void {
  const current = group.current(memberId)
  const isFree = (id: string, partition: number): boolean => !group.isHeldBySibling(memberId, id, partition)
  const active = flattenWithEpochs(current.assignedPartitions, current.memberEpoch)
  batch.put(group.table, STREAMS_GROUP_RECORD_TYPES.current, memberId, {
    ...current,
    state: ReconciliationState.UNRELEASED_PARTITIONS,
    assignedPartitions: groupEpochPartitionsByTopic(active.filter((task) => isFree(task.topicId, task.partition))),
    standbyTasks: filterTasks(current.standbyTasks, isFree),
    partitionsPendingRevocation: [],
    standbyTasksPendingRevocation: [],
  })
}

/** Moves the member towards its target. `owned` is what it reports, or null if that is unchanged. */
export function reconcileStreamsMember(
  group: StreamsGroup,
  batch: GroupWriteBatch,
  { memberId, memberEpoch }: StreamsHeartbeatRequest,
  owned: TasksByRole | null,
): void {
  const before = group.current(memberId)
  const targetEpoch = group.assignmentEpoch
  if (before.state === ReconciliationState.STABLE && before.memberEpoch === targetEpoch) return
  const next = reconcileTasks(before, {
    target: group.targetTasks(memberId),
    targetEpoch,
    owned,
    isActiveElsewhere: (id, partition) => (group.ownerOf(id, partition) ?? memberId) !== memberId,
    isHeldBySibling: (id, partition) => group.isHeldBySibling(memberId, id, partition),
  })
  if (next === before) return
  // The request's epoch stays valid, in case the response is lost.
  batch.put(group.table, STREAMS_GROUP_RECORD_TYPES.current, memberId, { ...next, previousMemberEpoch: memberEpoch })
}
