// Asks a partition's leader how far a share group has got with a job, cancels jobs, and pauses queues. Only Chronik
// serves this.
// The functions retry transient failures, and throw KafkaError, RequestError or ClientError.

import { type CancelOutcome, NEEDS_JOBS_LEVEL, QUEUE_PAUSED_CONFIG } from '#foundation/base/features/queue-terms.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { poll } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import { cancelJobApi, describeJobApi, findScheduledJobsApi } from '#foundation/protocol/messages/jobs.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { ServerAssignedMember } from '../consumer/server-assigned-member.ts'
import { groupByLeader, type TopicPartition } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { alterConfig } from './configs.ts'
import { hasFeatureLevel } from './feature-level.ts'
import { untilLeadersAgree } from './leader-configs.ts'

const JOIN_POLL_MS = 20
/** A request to a frozen leader takes its whole timeout, so only a burst of calls shares its metadata. */
const TRUSTED_METADATA_MS = 100

/** Whether the cluster's feature level allows priorities, pausing a queue, and cancelling a job. */
export const hasJobControls = (cluster: Cluster): Promise<boolean> =>
  hasFeatureLevel(cluster, FeatureLevel.KEYS_AND_JOBS)

export async function requireJobControls(cluster: Cluster, what: string): Promise<void> {
  if (!(await hasJobControls(cluster)))
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, what, `it needs Chronik, and ${NEEDS_JOBS_LEVEL}`)
}

/** Resolves once the leader of each partition has applied the change. */
export async function setQueuePaused(cluster: Cluster, topic: string, isPaused: boolean): Promise<void> {
  await requireJobControls(cluster, `the pause of queue ${topic}`)
  const resource = { type: 'topic', name: topic } as const
  await alterConfig(cluster, resource, { [QUEUE_PAUSED_CONFIG]: isPaused ? 'true' : null })
  await untilLeadersAgree(cluster, topic, resource, [QUEUE_PAUSED_CONFIG], ({ value }) => value !== `${isPaused}`)
}

/** If no share group reads the queue yet, this creates the group, whose state holds the cancellation. */
export async function cancelJob(cluster: Cluster, request: RequestOf<typeof cancelJobApi>): Promise<CancelOutcome> {
  const { topic, groupId } = request
  await requireJobControls(cluster, `cancelling a job of ${topic}`)
  const ask = async (): Promise<string> =>
    (await askLeader(cluster, request, (leader) => leader.request(cancelJobApi, () => request))).outcome
  let outcome = await ask()
  if (outcome !== 'unread') return outcome as CancelOutcome
  const timeoutMs = cluster.requestTimeoutMs
  const options = { kind: 'share', groupId, topics: [topic], rebalanceTimeoutMs: timeoutMs } as const
  const member = new ServerAssignedMember(cluster, options, () => undefined)
  try {
    await member.join()
    if (await poll(cluster.env, { delay: JOIN_POLL_MS, timeoutMs }, async () => (outcome = await ask()) !== 'unread'))
      return outcome as CancelOutcome
    throw new KafkaError(
      ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
      `share group ${groupId}`,
      `it has no state for ${topic} yet`,
    )
  } finally {
    // If that fails, the coordinator removes the member at its session timeout.
    await Promise.allSettled([member.leave()])
    member.stop()
  }
}

/**
 * Finds jobs by their job id (`key`) or deduplication id. `request.topic` is the queue's schedule topic, in which such
 * jobs wait until they are due.
 */
export async function findScheduledJobs(
  cluster: Cluster,
  request: RequestOf<typeof findScheduledJobsApi>,
): Promise<{ readonly key: Uint8Array; readonly progress: JobProgress }[]> {
  const { jobs } = await askLeader(cluster, request, (leader) => leader.request(findScheduledJobsApi, () => request))
  return jobs.map(({ key, progress }) => ({ key, progress: progress as JobProgress }))
}

type JobOfGroup = Omit<RequestOf<typeof describeJobApi>, 'runLength'>

export async function describeJob(
  cluster: Cluster,
  job: JobOfGroup,
  timeoutMs?: number,
): Promise<Exclude<JobProgress, 'publishing'>> {
  const { progress } = await askLeader(cluster, job, (leader) => leader.request(describeJobApi, () => job), timeoutMs)
  return progress as Exclude<JobProgress, 'publishing'>
}

export interface JobRunProgress {
  /** For each offset. */
  readonly run: readonly JobProgress[]
  readonly storesResults: boolean
  readonly hasEventsTopic: boolean
}

/** Describes `runLength` offsets from the job's on, at most `JOB_RUN_LENGTH_MAX`. */
export async function describeJobRun(cluster: Cluster, job: JobOfGroup, runLength: number): Promise<JobRunProgress> {
  await requireJobControls(cluster, `looking up jobs of ${job.topic}`)
  const response = await askLeader(cluster, job, (leader) =>
    leader.request(describeJobApi, () => ({ ...job, runLength })),
  )
  return { ...response, run: response.run as readonly JobProgress[] }
}

export function askLeader<Response extends { readonly errorCode: number; readonly errorMessage: string | null }>(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  ask: (leader: BrokerConnection) => Promise<Response>,
  timeoutMs = cluster.requestTimeoutMs,
): Promise<Response> {
  let isCacheTrusted = cluster.metadataAgeMs(topic) < TRUSTED_METADATA_MS
  return retryKafkaRequest(cluster, { timeoutMs }, async () => {
    if (!isCacheTrusted) await cluster.refresh([topic])
    isCacheTrusted = false
    const [leader] = (await groupByLeader(cluster, [{ topic, partition }])).keys()
    const response = await ask(await cluster.connectionTo(leader!))
    throwIfError(response.errorCode, `jobs of ${topic}-${partition}`, response.errorMessage)
    return response
  })
}
