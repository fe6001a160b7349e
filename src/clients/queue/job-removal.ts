// Cancels the newest job with an id once it is due, for one share group (decision 0245). It finds the job's offset, and
// has the partition's leader archive it. Throws QueueError, or an error of the client.

import type { CancelOutcome } from '#foundation/base/features/queue-terms.ts'
import { isJobUnfinished } from '#foundation/base/features/unique-job-terms.ts'
import { cancelJob, describeJob, requireJobControls } from '#clients/client/admin/jobs.ts'
import { poll } from '#foundation/env/retry.ts'
import { QueueError } from './errors.ts'
import { findOtherReader } from './group-watch.ts'
import { groupProgressOf, type QueueOfGroup } from './job-counts.ts'
import { findJobByPosition, type JobName } from './job-position.ts'
import { JobSearch, type StoredJob, storedRangesOf } from './job-search.ts'
import { findInSchedules } from './job-state.ts'

export interface JobRemoval extends JobName {
  readonly includesActive: boolean
}

/** `unseen`: the search has found no unfinished job. An `arriving` job is still on its way from the schedule topic. */
export type RemovalOutcome = CancelOutcome | 'unseen' | 'delayed' | 'arriving'

/** A due job leaves the schedule topic, usually within milliseconds. */
const ARRIVAL = { delay: { firstMs: 5, maxMs: 500 }, timeoutMs: 5000 }

export async function removeDueJob(of: QueueOfGroup, removal: JobRemoval): Promise<RemovalOutcome> {
  await requireJobControls(of.cluster, `cancelling a job of ${of.topic}`)
  const placed = await findJobByPosition(of, removal)
  if (placed !== undefined || removal.by === 'position') return removeStored(of, placed, removal.includesActive)
  return poll(of.cluster.env, { ...ARRIVAL, until: (outcome) => outcome !== 'arriving' }, () => tryRemoval(of, removal))
}

async function tryRemoval(
  of: QueueOfGroup,
  { id, scheduleKey = Buffer.from(id), includesActive }: JobRemoval,
): Promise<RemovalOutcome> {
  const { cluster, topic, group: groupId } = of
  // In the order in which a job moves, so that it is not missed.
  const { state, dueKey } = await findInSchedules(of, id, scheduleKey)
  const group = await groupProgressOf(of)
  // Without a start offset, the search would read the whole topic, only for the leader to refuse.
  const other = group.length === 0 ? await findOtherReader(of) : undefined
  if (other !== undefined)
    throw new QueueError('refused', `group ${other} reads ${topic}, but ${groupId} does not. Name the workers' group.`)
  const search = new JobSearch(cluster, id, await storedRangesOf(cluster, topic))
  await search.lookUp()
  await search.readBackTo((partition) => group.find((own) => own.partitionIndex === partition)?.startOffset ?? 0)
  const outcome = await removeStored(of, search.newest, includesActive)
  if (outcome === 'cancelled' || outcome === 'active') return outcome
  if (state === 'waiting' || dueKey !== undefined) return 'arriving'
  return state === 'delayed' ? state : outcome
}

async function removeStored(
  { cluster, topic, group: groupId }: QueueOfGroup,
  stored: StoredJob | undefined,
  includesActive: boolean,
): Promise<RemovalOutcome> {
  if (stored === undefined) return 'unseen'
  const job = { topic, groupId, partition: stored.partition, offset: stored.offset }
  const progress = await describeJob(cluster, job)
  if (isJobUnfinished(progress)) return cancelJob(cluster, { ...job, includesActive })
  return progress === 'finished' ? progress : 'unseen'
}
