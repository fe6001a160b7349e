// What operators do with the jobs that a share group has started, on the partition's leader: list them, end a back-off,
// and give a job up (decision 0255). Both actions override the job's own options.

import type { JobAction, JobActionOutcome, StartedJob } from '#foundation/base/features/job-actions.ts'
import type { Env } from '#foundation/env/env.ts'
import { poll } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { DeliveryWindow } from './delivery/delivery-window.ts'
import { blockingJobs, firstStartedJobs, progressAt } from './delivery/listed-jobs.ts'
import type { SharePartition } from './delivery/share-partition.ts'
import type { SharePartitions } from './delivery/share-partitions.ts'
import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareCluster,
  type ShareErrorStatus,
  type SharePartitionId,
} from './ports.ts'
import { DeliveryState } from './state/share-state.ts'
import type { ShareStateAdmin } from './state/state-admin.ts'

export interface JobActionRequest {
  readonly offset: number
  readonly action: JobAction
  /** If false, a job that a worker holds is not given up. */
  readonly includesActive: boolean
}

export interface StartedJobLists {
  readonly active: readonly StartedJob[]
  readonly retrying: readonly StartedJob[]
  readonly blocking: readonly StartedJob[]
  readonly failingCount: number
  readonly blockedKeyCount: number
  /** False if later jobs may wait for a key too. */
  readonly hasReadAllKeys: boolean
}

interface StartedJobsOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ShareCluster, 'source'>
  readonly partitions: Pick<SharePartitions, 'get' | 'withState'>
  readonly state: Pick<ShareStateAdmin, 'list'>
}

export const NO_STARTED_JOBS: StartedJobLists = {
  active: [],
  retrying: [],
  blocking: [],
  failingCount: 0,
  blockedKeyCount: 0,
  hasReadAllKeys: true,
}
const KEY_READING = { delay: { firstMs: 2, maxMs: 50 }, timeoutMs: 1000 }

export class StartedJobs {
  readonly #options: StartedJobsOptions

  constructor(options: StartedJobsOptions) {
    this.#options = options
  }

  async list(id: SharePartitionId, limit: number): Promise<StartedJobLists | ShareErrorStatus> {
    const hasBegun = await this.#hasBegun(id)
    if (hasBegun !== true) return hasBegun || NO_STARTED_JOBS
    const { env, partitions } = this.#options
    let lists = NO_STARTED_JOBS
    const inspect = async (loaded: SharePartition): Promise<ShareErrorStatus> => {
      const until = (read: string | undefined): boolean => read !== 'pending'
      const read = await poll(env, { ...KEY_READING, until }, async () => loaded.records?.learnKeysBehindRetries())
      if (!loaded.isOpen) return SHARE_NOT_LEADER
      lists = loaded.inspect((window, now) => {
        const blocking = blockingJobs(window, now)
        return {
          active: firstStartedJobs(window, 'active', limit, now),
          retrying: firstStartedJobs(window, 'retrying', limit, now),
          blocking: blocking.slice(0, limit),
          failingCount: window.countIn(DeliveryState.ARCHIVING),
          blockedKeyCount: blocking.length,
          hasReadAllKeys: read === 'all',
        }
      })
      return SHARE_SUCCESS
    }
    const { errorCode } = await partitions.withState(id, (loaded) => loaded.hold(inspect(loaded)))
    return errorCode === ErrorCode.NONE ? lists : SHARE_NOT_LEADER
  }

  /** Every outcome is durable when this resolves. */
  async act(id: SharePartitionId, request: JobActionRequest): Promise<JobActionOutcome | ShareErrorStatus> {
    const { cluster, partitions } = this.#options
    const hasBegun = await this.#hasBegun(id)
    if (typeof hasBegun !== 'boolean') return hasBegun
    const source = cluster.source(id)
    const endOffset = source?.endOffset(false) ?? -1
    if (source === undefined || endOffset < 0) return SHARE_NOT_LEADER
    if (request.offset < source.logStartOffset || request.offset >= endOffset) return 'not-found'
    if (!hasBegun)
      return { errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage: 'The group does not read this partition.' }
    let outcome: JobActionOutcome = 'not-found'
    const status = await partitions.withState(id, (loaded) =>
      loaded.change((window) => void (outcome = actInWindow(window, request))),
    )
    if (status.errorCode === ErrorCode.NONE) return outcome
    return status.errorCode === ErrorCode.REQUEST_TIMED_OUT ? { ...status, errorMessage: null } : SHARE_NOT_LEADER
  }

  /** Whether the group has a start offset in the partition. Without one, its state can't be loaded. */
  async #hasBegun(id: SharePartitionId): Promise<boolean | ShareErrorStatus> {
    const { cluster, partitions, state } = this.#options
    if ((await cluster.source(id)?.confirmLeadership()) !== ErrorCode.NONE) return SHARE_NOT_LEADER
    if (partitions.get(id)?.isLoaded === true) return true
    const { errorCode, states } = await state.list(id.groupId, [id])
    if (errorCode !== ErrorCode.NONE) return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: null }
    return states.some(({ startOffset }) => startOffset >= 0)
  }
}

export function actInWindow(
  window: DeliveryWindow,
  { offset, action, includesActive }: JobActionRequest,
): JobActionOutcome {
  const progress = progressAt(window, offset)
  if (progress === 'waiting') return progress
  if (progress === 'active' && !(action === 'give-up' && includesActive)) return progress
  if (progress !== 'active' && progress !== 'delayed') return 'finished'
  if (action === 'retry') window.retryNow(offset)
  else
    window.giveUp(offset, (error) => (error === '' ? 'Given up by an operator.' : `Given up by an operator: ${error}`))
  return 'done'
}
