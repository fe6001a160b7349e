// Lists the jobs that a share group has started, retries or gives up one, and describes the settings that apply to them
// (decision 0255). The functions retry transient failures, and throw KafkaError, RequestError or ClientError.

import type { ShareSetting } from '#foundation/base/config/topic/share-settings.ts'
import type { JobAction, JobActionOutcome, StartedJob } from '#foundation/base/features/job-actions.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseOf } from '#foundation/protocol/message.ts'
import { actOnJobApi, describeShareSettingsApi, listStartedJobsApi } from '#foundation/protocol/messages/jobs.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { askLeader } from './jobs.ts'

type JobLists = Readonly<Record<'active' | 'retrying' | 'blocking', readonly StartedJob[]>>
export type StartedJobsResponse = Omit<ResponseOf<typeof listStartedJobsApi>, keyof JobLists> & JobLists

export interface ShareSettings {
  readonly isQueue: boolean
  readonly isPaused: boolean
  /** Empty without DescribeConfigs on both the topic and the group. */
  readonly settings: readonly ShareSetting[]
}

/** Resolves once the outcome is durable. If a response is lost, the outcome may be the state that the action has led to. */
export async function actOnJob(
  cluster: Cluster,
  request: RequestOf<typeof actOnJobApi> & { readonly action: JobAction },
): Promise<JobActionOutcome> {
  const ask = (leader: BrokerConnection) => requireSupport(leader).request(actOnJobApi, () => request)
  return (await askLeader(cluster, request, ask)).outcome as JobActionOutcome
}

export async function listStartedJobs(
  cluster: Cluster,
  request: RequestOf<typeof listStartedJobsApi>,
): Promise<StartedJobsResponse> {
  const ask = (leader: BrokerConnection) => requireSupport(leader).request(listStartedJobsApi, () => request)
  return (await askLeader(cluster, request, ask)) as StartedJobsResponse
}

/** The group need not exist. It asks a leader of the topic if there is one, because only leaders know the workers. */
export function describeShareSettings(cluster: Cluster, topic: string, groupId: string): Promise<ShareSettings> {
  const limits = { timeoutMs: cluster.requestTimeoutMs, final: 'UNKNOWN_TOPIC_OR_PARTITION' as const }
  return retryKafkaRequest(cluster, limits, async () => {
    await cluster.refresh([topic])
    const leaders = cluster.topic(topic)?.partitions.map((_, partition) => cluster.leaderOf(topic, partition))
    const leader = leaders?.find((known) => known !== undefined)
    const connection = await (leader === undefined ? cluster.anyConnection() : cluster.connectionTo(leader.node))
    const response = await requireSupport(connection).request(describeShareSettingsApi, () => ({ topic, groupId }))
    throwIfError(response.errorCode, `settings of group ${groupId} in ${topic}`, response.errorMessage)
    return response as ShareSettings
  })
}

function requireSupport(connection: BrokerConnection): BrokerConnection {
  if (connection.levelMax >= FeatureLevel.JOB_ACTIONS) return connection
  const problem = `it needs Chronik nodes that support feature level ${FeatureLevel.JOB_ACTIONS}`
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, 'managing jobs', problem)
}
