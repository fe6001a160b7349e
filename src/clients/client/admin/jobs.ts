// Asks a partition's leader how far a share group has got with a job. Only Chronik serves this.
// The functions retry transient failures, and throw KafkaError, RequestError or ClientError.

import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import { describeJobApi, findScheduledJobsApi } from '#foundation/protocol/messages/jobs.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { groupByLeader, type TopicPartition } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'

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

export async function describeJob(
  cluster: Cluster,
  request: RequestOf<typeof describeJobApi>,
  timeoutMs?: number,
): Promise<JobProgress> {
  const { progress } = await askLeader(
    cluster,
    request,
    (leader) => leader.request(describeJobApi, () => request),
    timeoutMs,
  )
  return progress as JobProgress
}

function askLeader<Response extends { readonly errorCode: number; readonly errorMessage: string | null }>(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  ask: (leader: BrokerConnection) => Promise<Response>,
  timeoutMs = cluster.requestTimeoutMs,
): Promise<Response> {
  return retryKafkaRequest(cluster, { timeoutMs }, async () => {
    await cluster.refresh([topic])
    const [leader] = (await groupByLeader(cluster, [{ topic, partition }])).keys()
    const response = await ask(await cluster.connectionTo(leader!))
    throwIfError(response.errorCode, `jobs of ${topic}-${partition}`, response.errorMessage)
    return response
  })
}
