// Handlers that return a queue's jobs with their progress and outcome, and that store progress and results. They use the
// code of `chronik/queue`, with the caller's ACLs.

import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { missingGroupProblem } from '#clients/queue/group-watch.ts'
import type { QueueOfGroup } from '#clients/queue/job-counts.ts'
import { jobIdOfRecord, jobRecordBytes } from '#clients/queue/job-record.ts'
import { JobEventWriter, jobValueJsonOf } from '#clients/queue/outcomes/event-writer.ts'
import { listJobsByState } from '#clients/queue/outcomes/job-lists.ts'
import { awaitJobEnd, findJob, type FoundJob, jobAt } from '#clients/queue/outcomes/job-lookup.ts'
import { jobSummaryOf, snapshotOf } from '#clients/queue/outcomes/job-snapshot.ts'
import { ApiError } from '../../errors.ts'
import { JOB_SEARCH_MS_MAX } from '../../queues/limits.ts'
import { requireLogin, requirePermission } from '../access.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import type { IsAuthorized } from '../operation.ts'
import type { jobOutcomeOperations } from '../operations/job-outcomes.ts'

export const jobOutcomeHandlers: Handlers<typeof jobOutcomeOperations> = {
  getJob: async (
    { params: { name: topic, job: id }, query: { group = topic, by, waitMs } },
    context,
    may,
    visit,
    meter,
  ) => {
    requirePermission(may, AclOperation.describe, AclResource.group, group)
    const of = queueOf(context, topic, group, waitMs)
    meter.beginFetch()
    const signal = waitMs > 0 ? visit.watchExchange() : undefined
    await requireGroupOfQueue(of, may)
    const found = await asApiErrors(
      signal ? waitForJob(context, of, id, { by, timeoutMs: waitMs, signal }) : findJob(of, id, { by }),
    )
    if (signal !== undefined) requireLogin(visit)
    if (found === undefined)
      throw new ApiError('JOB_NOT_FOUND', `queue ${topic} has no such job; it may have been removed`)
    const { data, progress, returnvalue } = await snapshotOf(found, {
      topic,
      encoding: 'json',
      deserializer: undefined,
    })
    meter.fetched(jobRecordBytes(found.record) + Buffer.byteLength(JSON.stringify([progress, returnvalue])))
    return { ...jobSummaryOf(found), data, progress, returnvalue }
  },

  getJobs: async (
    { params: { name: topic }, query: { state, group = topic, start, limit } },
    context,
    may,
    _visit,
    meter,
  ) => {
    requirePermission(may, AclOperation.describe, AclResource.group, group)
    const of = queueOf(context, topic, group)
    meter.beginFetch()
    await requireGroupOfQueue(of, may)
    const page = { start, end: start + limit - 1, isAscending: false, omitsValues: true }
    const jobs = (await asApiErrors(listJobsByState(of, [state], page))).map(jobSummaryOf)
    meter.fetched(Buffer.byteLength(JSON.stringify(jobs)))
    return { jobs }
  },

  updateJobProgress: async ({ params: { id: group }, body: { topic, progress, ...place } }, context, may) => {
    requirePermission(may, AclOperation.read, AclResource.topic, topic)
    const of = queueOf(context, topic, group)
    const json = jobValueArgument('progress', progress)
    const writer = await jobEventWriterOf(context, topic)
    const job = await jobAt(of, place)
    if (job === undefined) throw new ApiError('JOB_NOT_FOUND', `queue ${topic} has no job at this offset`)
    await asApiErrors(
      writer.storeProgress({ jobId: jobIdOfRecord(job), group, ...place, jobTimestamp: job.timestampMs }, json),
    )
  },
}

/** Its searches end `JOB_SEARCH_MS_MAX` after the request's wait. Throws ApiError. */
export function queueOf(context: ApiContext, topic: string, group: string, waitMs = 0): QueueOfGroup {
  requirePartitionsExist(context, topic, [])
  const { cluster } = context.kafka
  const deadline = new Deadline(cluster.env.clock, waitMs + JOB_SEARCH_MS_MAX)
  const onSearch = (): void => {
    if (!deadline.isExpired) return
    const advice = 'name a job by PARTITION:OFFSET, or use "chronik queue", which has no limit'
    throw new QueueError('timed-out', `searching ${topic} took more than ${JOB_SEARCH_MS_MAX / 1000} s; ${advice}`)
  }
  return { cluster, topic, group, onSearch }
}

/** Rejects with ApiError. */
async function requireGroupOfQueue(of: QueueOfGroup, may: IsAuthorized): Promise<void> {
  const problem = await asApiErrors(
    missingGroupProblem(of, (group) => may(AclOperation.describe, AclResource.group, group)),
  )
  if (problem !== undefined) throw new ApiError('GROUP_ID_NOT_FOUND', problem)
}

async function waitForJob(
  context: ApiContext,
  ...[of, id, wait]: Parameters<typeof awaitJobEnd>
): Promise<FoundJob | undefined> {
  const { jobWaits } = await context.queues()
  return jobWaits.hasFreeSlot ? jobWaits.within(() => awaitJobEnd(of, id, wait)) : findJob(of, id, { by: wait.by })
}

/** Throws ApiError. */
export function jobValueArgument(what: 'result' | 'progress', value: unknown): string {
  try {
    const json = jobValueJsonOf(what, value)
    if (json === undefined) throw new TypeError(`${what} is missing`)
    return json
  } catch (error) {
    throw error instanceof TypeError ? new ApiError('BAD_REQUEST', error.message) : error
  }
}

/** Rejects with ApiError unless the queue stores results. */
export async function jobEventWriterOf(context: ApiContext, topic: string): Promise<JobEventWriter> {
  const { controller, kafka } = context
  const hasResults = (): boolean => {
    const image = controller.image.topics.get(topic)
    return image !== undefined && controller.topicConfigs(image)[QUEUE_RESULTS_CONFIG]
  }
  if (!hasResults()) await catchUpMetadata(context)
  if (hasResults()) return new JobEventWriter(kafka.cluster, kafka.producer, topic)
  throw new ApiError('BAD_REQUEST', `results and progress need ${QUEUE_RESULTS_CONFIG}=true on topic ${topic}`)
}

/** The library wraps the client's errors, which have their own statuses. */
export function asApiErrors<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    if (!(error instanceof QueueError)) throw error
    const codes = { unavailable: 'NOT_READY', 'not-found': 'JOB_NOT_FOUND', 'timed-out': 'TIMED_OUT' } as const
    throw error.cause ?? new ApiError(codes[error.code as keyof typeof codes] ?? 'BAD_REQUEST', error.message)
  })
}
