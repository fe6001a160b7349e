// Reads the index of a queue's ids. The functions retry transient failures, and throw KafkaError, RequestError or
// ClientError.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { RequestOf, ResponseOf } from '#foundation/protocol/message.ts'
import { describeJobIdsApi } from '#foundation/protocol/messages/job-ids.ts'
import type { Cluster } from '../cluster.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { hasFeatureLevel } from './feature-level.ts'
import { askLeader } from './jobs.ts'

type Request = TopicPartition & Partial<RequestOf<typeof describeJobIdsApi>>

/** Undefined unless the partition checks the ids of the records that are appended to it. */
export async function describeJobIds(
  cluster: Cluster,
  asked: Request,
): Promise<ResponseOf<typeof describeJobIdsApi> | undefined> {
  if (!(await hasFeatureLevel(cluster, FeatureLevel.JOB_ACTIONS))) return undefined
  const request = { jobId: null, below: 0, ...asked }
  const response = await askLeader(cluster, asked, (leader) => leader.request(describeJobIdsApi, () => request))
  return response.checksIds ? response : undefined
}
