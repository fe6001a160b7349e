// Moves one member of a streams group towards its target tasks. The consumer protocol's reconciliation does the work:
// it sees the active and the standby tasks of a subtopology as the partitions of two topics.
//
// This file adds changes of role, which happen in place so that the member keeps the task's state stores open. A member
// keeps a standby until it gets that task as active (promotion), and an active task becomes its standby as soon as it
// is revoked (demotion).
//
// Invariants, counting pending revocations: an active task has one owner, and a process holds a task on one thread.
// Siblings share a state directory.

import { type Assignment, isSameAssignment } from '../heartbeat/assignment.ts'
import type { PartitionsWithEpochs } from '../heartbeat/current-assignment.ts'
import { reconcileAssignment } from '../heartbeat/reconcile.ts'
import { assignedTasksOf, type CurrentTasks } from './records.ts'
import { intersectTasks, isSameTasks, subtractTasks, type TasksByRole, uniteTasks } from './tasks.ts'

interface TaskReconciliationInput {
  readonly target: TasksByRole
  readonly targetEpoch: number
  /** The tasks that the member reports. Null means unchanged. */
  readonly owned: TasksByRole | null
  readonly isActiveElsewhere: (subtopologyId: string, partition: number) => boolean
  readonly isHeldBySibling: (subtopologyId: string, partition: number) => boolean
}

/** One-character prefixes that turn a subtopology id into the "topic id" of a role. */
const ACTIVE = 'A'
const STANDBY = 'S'

/** Returns `current` itself if nothing changes. Leaves `previousMemberEpoch` to the caller. */
export function reconcileTasks(current: CurrentTasks, input: TaskReconciliationInput): CurrentTasks {
  const { target, owned } = input
  const awaitingPromotion = intersectTasks(current.standbyTasks, target.active)
  const merged = reconcileAssignment(
    {
      ...current,
      assignedPartitions: mergeRoles(current.assignedPartitions, current.standbyTasks),
      partitionsPendingRevocation: mergeRoles(
        current.partitionsPendingRevocation,
        current.standbyTasksPendingRevocation,
      ),
    },
    {
      target: mergeRoles(target.active, uniteTasks(target.standby, awaitingPromotion)),
      targetEpoch: input.targetEpoch,
      owned: owned && mergeRoles([...owned.active, ...missedPromotions(current, owned, target)], owned.standby),
      isSubscribed: () => true,
      isOwnedByOther: (id, partition) =>
        input.isHeldBySibling(id.slice(1), partition) ||
        (id.startsWith(ACTIVE) && input.isActiveElsewhere(id.slice(1), partition)),
    },
  )
  const active = tasksOfRole(merged.assignedPartitions, ACTIVE)
  const demoted = intersectTasks(target.standby, [
    ...current.assignedPartitions,
    ...current.partitionsPendingRevocation,
  ])
  const next: CurrentTasks = {
    ...merged,
    assignedPartitions: active,
    partitionsPendingRevocation: tasksOfRole(merged.partitionsPendingRevocation, ACTIVE),
    standbyTasks: subtractTasks(uniteTasks(tasksOfRole(merged.assignedPartitions, STANDBY), demoted), active),
    standbyTasksPendingRevocation: tasksOfRole(merged.partitionsPendingRevocation, STANDBY),
  }
  const isSame =
    next.memberEpoch === current.memberEpoch &&
    next.state === current.state &&
    isSameTasks(assignedTasksOf(next), assignedTasksOf(current)) &&
    isSameAssignment(next.partitionsPendingRevocation, current.partitionsPendingRevocation) &&
    isSameAssignment(next.standbyTasksPendingRevocation, current.standbyTasksPendingRevocation)
  return isSame ? current : next
}

/**
 * The tasks that the member still reports as standbys although they were promoted. They count as active, because the
 * member must close them before a sibling may open them. A task that is demoted again need not be closed.
 */
function missedPromotions(current: CurrentTasks, owned: TasksByRole, target: TasksByRole): Assignment {
  return subtractTasks(owned.standby, [...current.standbyTasks, ...target.standby])
}

function mergeRoles(active: Assignment, standby: Assignment): PartitionsWithEpochs {
  const prefixed = (tasks: Assignment, role: string): PartitionsWithEpochs =>
    tasks.map((entry) => ({ assignmentEpochs: null, ...entry, topicId: role + entry.topicId }))
  return [...prefixed(active, ACTIVE), ...prefixed(standby, STANDBY)]
}

function tasksOfRole(merged: PartitionsWithEpochs, role: string): PartitionsWithEpochs {
  return merged
    .filter(({ topicId }) => topicId.startsWith(role))
    .map((entry) => ({ ...entry, topicId: entry.topicId.slice(1) }))
}
