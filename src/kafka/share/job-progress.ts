// Tells how far a share group has got with single jobs (decision 0171). Clients ask for a job's state, and
// deduplication asks whether a job has finished, so that its unique id can be used again.
//
// The request goes to the partition's leader, which alone knows which records are acquired. The leader responds only
// once its state is durable, so a job that is reported as finished is not delivered again after a crash.

import { isJobUnfinished, type JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { defineRpc, type RpcRequestOf } from '#log/peers/define-rpc.ts'
import { structBody } from '#log/peers/rpc-bodies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { array, bool, bytes, field, int32, int64, nullable, string, struct, uuid } from '#foundation/protocol/schema.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { SharePartition } from './delivery/share-partition.ts'
import {
  SHARE_NOT_LEADER,
  SHARE_SUCCESS,
  type ShareCluster,
  type ShareErrorStatus,
  type SharePartitionId,
  type ShareSourceReplica,
} from './ports.ts'
import type { ShareStateAdmin } from './state/state-admin.ts'
import { storedAmong } from './waiting-copies.ts'

export const JOB_PROGRESS_RPC = defineRpc({
  name: 'SHARE_JOB_PROGRESS',
  request: structBody('JobProgressRequest', [
    field('topicId', uuid),
    field('partition', int32),
    field('groupId', string),
    /** If that group does not read the partition, the group that is furthest with a job counts. */
    field('orAnyGroup', bool),
    /**
     * With a `dueMs` of -1, the job is whichever record has the offset. Otherwise the record must be the copy that the
     * schedule `id` appended for that due time, or the job is 'gone'.
     */
    field('jobs', array(struct([field('offset', int64), field('id', bytes), field('dueMs', int64)]))),
  ]),
  /** Null if the node can't tell. */
  response: structBody('JobProgressResponse', [field('progress', nullable(array(string)))]),
})

type Request = RpcRequestOf<typeof JOB_PROGRESS_RPC>

type Source = Pick<ShareSourceReplica, 'logStartOffset' | 'endOffset' | 'confirmLeadership' | 'read'>
type LoadedPartition = Pick<SharePartition, 'isLoaded' | 'progressAt' | 'verify'>

interface JobProgressOptions {
  readonly env: Pick<Env, 'timers'>
  readonly cluster: Pick<ShareCluster, 'calls' | 'nodeId' | 'leaderOf'> & {
    source(partition: ShareTopicPartition): Source | undefined
  }
  readonly partitions: {
    get(id: SharePartitionId): LoadedPartition | undefined
    withState(
      id: SharePartitionId,
      use: (loaded: LoadedPartition) => Promise<ShareErrorStatus>,
    ): Promise<ShareErrorStatus>
  }
  readonly state: Pick<ShareStateAdmin, 'list' | 'listReaders'>
}

const CALL_TIMEOUT_MS = 4000

/**
 * Combines one job's progress in several groups. The job has ended as soon as any group has ended it. A group that
 * skipped the job ('gone') counts only if all groups did.
 */
export function furthestProgress(ofGroups: readonly JobProgress[]): JobProgress {
  const counted = ofGroups.filter((groupState) => groupState !== 'gone')
  return counted.find((progress) => !isJobUnfinished(progress)) ?? counted[0] ?? ofGroups[0] ?? 'waiting'
}

export class JobProgressReader {
  readonly #options: JobProgressOptions

  constructor(options: JobProgressOptions) {
    this.#options = options
    JOB_PROGRESS_RPC.serve(options.cluster.calls, async (request) => {
      // The ids are views of the RPC's frame.
      const jobs = request.jobs.map((job) => ({ ...job, id: new Uint8Array(job.id) }))
      return { progress: (await this.#read({ ...request, jobs })) ?? null }
    })
  }

  /** The progress of each job at some time during the call. Undefined if that is not known. */
  async ask(request: Request): Promise<readonly JobProgress[] | undefined> {
    const { env, cluster } = this.#options
    const leader = cluster.leaderOf(request)
    if (leader === undefined) return undefined
    if (leader === cluster.nodeId || cluster.calls === undefined)
      return raceTimeout(env.timers, this.#read(request), CALL_TIMEOUT_MS)
    const response = await JOB_PROGRESS_RPC.tryCall(cluster.calls, leader, request, CALL_TIMEOUT_MS)
    return (response?.progress as readonly JobProgress[] | null | undefined) ?? undefined
  }

  async #read(request: Request): Promise<JobProgress[] | undefined> {
    const { topicId, partition, jobs } = request
    const source = this.#options.cluster.source({ topicId, partition })
    if (source === undefined || (await source.confirmLeadership()) !== ErrorCode.NONE) return undefined
    const ofGroups = await this.#ofGroups(request)
    const end = source.endOffset(false)
    if (ofGroups === undefined || end < 0) return undefined
    const progress = jobs.map(({ offset }, i) =>
      offset < source.logStartOffset || offset >= end
        ? 'gone'
        : furthestProgress(ofGroups.map((groupState) => groupState[i]!)),
    )
    const copies = new Set(jobs.filter(({ dueMs }, i) => dueMs >= 0 && isJobUnfinished(progress[i]!)))
    const stored = await storedAmong(source, [...copies])
    return stored && jobs.map((job, i) => (copies.has(job) && !stored.has(job) ? 'gone' : progress[i]!))
  }

  /** For each group that counts, the progress of each job. */
  async #ofGroups({ topicId, partition, groupId, orAnyGroup, jobs }: Request): Promise<JobProgress[][] | undefined> {
    const { partitions, state } = this.#options
    const id = { groupId, topicId, partition }
    // While the group's workers run, its share partition is loaded, and nothing needs to be listed.
    if (partitions.get(id)?.isLoaded === true) {
      const progress = await this.#ofGroup(id, jobs)
      return progress && [progress]
    }
    const listed = await (orAnyGroup ? state.listReaders(topicId) : state.list(groupId, [id]))
    if (listed.errorCode !== ErrorCode.NONE) return undefined
    const all = listed.states.filter((state) => state.partition === partition)
    const own = all.filter((group) => !orAnyGroup || group.groupId === groupId)
    const ofGroups = await Promise.all(
      (own.length > 0 ? own : all).map(async (reader) => {
        // Loading a share partition would choose its start offset.
        if (reader.startOffset < 0) return jobs.map((): JobProgress => 'waiting')
        const progress = await this.#ofGroup(orAnyGroup ? { ...id, groupId: reader.groupId } : id, jobs)
        // The group started at `skippedBelow`, so it never ran the jobs before that offset.
        return progress?.map((jobState, i) => (jobs[i]!.offset < reader.totals.skippedBelow ? 'gone' : jobState))
      }),
    )
    return ofGroups.every((groupState) => groupState !== undefined) ? ofGroups : undefined
  }

  async #ofGroup(id: SharePartitionId, jobs: Request['jobs']): Promise<JobProgress[] | undefined> {
    let progress: JobProgress[] = []
    const { errorCode } = await this.#options.partitions.withState(id, async (loaded) => {
      progress = jobs.map(({ offset }) => loaded.progressAt(offset))
      // An acknowledgement is applied before it is stored, and the group may have been reset or deleted.
      return (await loaded.verify()) ? SHARE_SUCCESS : SHARE_NOT_LEADER
    })
    return errorCode === ErrorCode.NONE ? progress : undefined
  }
}
