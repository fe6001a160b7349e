// `chronik produce --priority`, which sets a job's priority header.

import { usageError } from '#foundation/base/failure.ts'
import {
  NEEDS_JOBS_LEVEL,
  PRIORITY_HEADER,
  QUEUE_CONFIG,
  retryHeaderProblem,
} from '#foundation/base/features/queue-terms.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { hasJobControls } from '#clients/client/admin/jobs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'

export function priorityHeadersOf(priority: string | undefined): RecordHeader[] {
  if (priority === undefined) return []
  const problem = retryHeaderProblem(PRIORITY_HEADER, priority)
  if (problem !== undefined) throw usageError(problem.replace(PRIORITY_HEADER, '--priority').replace(', as text', ''))
  return [{ key: Buffer.from(PRIORITY_HEADER), value: Buffer.from(priority) }]
}

/** Throws a usage error if the topic would ignore a priority. It needs the ACL DescribeConfigs. */
export async function refuseIgnoredPriority(cluster: Cluster, topic: string): Promise<void> {
  const isQueue = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    try {
      const configs = await describeConfig(cluster, { type: 'topic', name: topic })
      return configs.some(({ name, value }) => name === QUEUE_CONFIG && value === 'true')
    } catch (error) {
      if (error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return false
      throw error
    }
  })
  if (!isQueue) throw usageError(`--priority needs a topic with ${QUEUE_CONFIG}=true, and ${topic} is none`)
  if (!(await hasJobControls(cluster))) throw usageError(`--priority ${NEEDS_JOBS_LEVEL}`)
}
