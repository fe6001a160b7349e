// Cancels one job of a queue for one share group, on the partition's leader (decision 0245). The job is archived without
// a dead letter. Of a cancellation and an acknowledgement, the first wins.

import { type CancelOutcome, PRIORITY_RUNS_MAX, REMOVAL_GAPS_MAX } from '#foundation/base/features/queue-terms.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { DeliveryWindow } from './delivery/delivery-window.ts'
import { progressAt } from './delivery/listed-jobs.ts'
import type { SharePartitions } from './delivery/share-partitions.ts'
import { SHARE_NOT_LEADER, type ShareCluster, type ShareErrorStatus, type SharePartitionId } from './ports.ts'
import { isCancelled } from './state/cancelled-jobs.ts'
import type { ShareStateAdmin } from './state/state-admin.ts'

export interface JobCancellation extends SharePartitionId {
  readonly offset: number
  /** If false, a job that a worker holds is left alone. */
  readonly includesActive: boolean
}

interface CancelServices {
  readonly cluster: Pick<ShareCluster, 'source'>
  readonly partitions: Pick<SharePartitions, 'get' | 'open' | 'withState'>
  readonly state: Pick<ShareStateAdmin, 'listReaders'>
}

/** `unread` means that no share group has joined the queue yet, so the caller may create its group. */
export type CancelResponse = CancelOutcome | 'unread' | ShareErrorStatus

const NO_COORDINATOR = { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: null }
const OTHER_GROUPS = {
  errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
  errorMessage: "Other share groups read the queue, but this one does not. Name the workers' group.",
}
const TOO_SCATTERED = {
  errorCode: ErrorCode.POLICY_VIOLATION,
  errorMessage: `Removed jobs have split the backlog into ${REMOVAL_GAPS_MAX} parts. Remove adjacent jobs, or let workers catch up.`,
}

/** Every outcome is durable when this resolves. */
export async function cancelJobInGroup(services: CancelServices, request: JobCancellation): Promise<CancelResponse> {
  const { cluster, partitions } = services
  const { groupId, topicId, partition, offset, includesActive } = request
  const id = { groupId, topicId, partition }
  const source = cluster.source(id)
  if (source === undefined || (await source.confirmLeadership()) !== ErrorCode.NONE) return SHARE_NOT_LEADER
  const endOffset = source.endOffset(false)
  if (endOffset < 0) return SHARE_NOT_LEADER
  if (offset < source.logStartOffset || offset >= endOffset) return 'not-found'
  if (partitions.get(id)?.isLoaded !== true) {
    const absence = await absenceOfGroup(services, id)
    if (absence !== undefined) return absence
    partitions.open(id, source)?.allowStartOffset()
  }
  let response: CancelResponse = SHARE_NOT_LEADER
  const status = await partitions.withState(id, (loaded) =>
    loaded.change((window) => void (response = cancelInWindow(window, offset, includesActive))),
  )
  if (status.errorCode === ErrorCode.NONE) return response
  return status.errorCode === ErrorCode.REQUEST_TIMED_OUT ? { ...status, errorMessage: null } : SHARE_NOT_LEADER
}

export function cancelInWindow(window: DeliveryWindow, offset: number, includesActive: boolean): CancelResponse {
  const progress = progressAt(window, offset)
  if (!isJobUnfinished(progress)) return isCancelled(window, offset) ? 'cancelled' : 'finished'
  if (progress === 'active' && !includesActive) return 'active'
  const isScattered =
    window.ranges.length >= 2 * REMOVAL_GAPS_MAX || window.priorities.runCount >= PRIORITY_RUNS_MAX + REMOVAL_GAPS_MAX
  if (isScattered && [offset - 1, offset, offset + 1].every((at) => progressAt(window, at) === 'waiting'))
    return TOO_SCATTERED
  window.cancel(offset)
  return 'cancelled'
}

/** Undefined if the group has state in the partition. */
async function absenceOfGroup({ state }: CancelServices, id: SharePartitionId): Promise<CancelResponse | undefined> {
  const { errorCode, states } = await state.listReaders(id.topicId)
  if (errorCode !== ErrorCode.NONE) return NO_COORDINATOR
  const own = states.filter(({ groupId }) => groupId === id.groupId)
  if (own.some(({ partition }) => partition === id.partition)) return undefined
  return own.length === 0 && states.length > 0 ? OTHER_GROUPS : 'unread'
}
