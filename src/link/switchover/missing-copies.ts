// After a failover, names the schedules whose tombstone the link has copied, but not their copy in the target.

import { messageOfError } from '../../base/error-text.ts'
import type { LinkProblemWithSource } from '../../base/link-report.ts'
import { listScheduleTopics } from '../../client/admin/schedules.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { describeMissingCopies } from '../../restore/missing-copies.ts'
import { describeLinks } from '../link-state.ts'
import { isExpectedLinkError, type LinkedTopic } from '../link-types.ts'

/** Never fails for a reason that the cluster has, because the topics are writable by now. */
export async function findMissingCopies(
  destination: Cluster,
  promoted: readonly LinkedTopic[],
): Promise<LinkProblemWithSource[]> {
  const byName = new Map(promoted.map((topic) => [topic.name, topic]))
  const problem = ({ sourceClusterId, name }: LinkedTopic, message: string): LinkProblemWithSource => ({
    sourceClusterId,
    kind: 'topic',
    severity: 'error',
    message,
    names: [name],
    count: 1,
  })
  try {
    const topics = (await listScheduleTopics(destination)).filter(({ topic }) => byName.has(topic))
    if (topics.length === 0) return []
    const links = new Map((await describeLinks(destination)).map((link) => [link.sourceTopicId, link]))
    // A target that is still linked has no final end, so its last report counts.
    const endOf = (topicId: string, partition: number): number | undefined => {
      const link = links.get(topicId)
      const { copiedEnd = -1, end = 0 } = link?.partitions.get(partition) ?? {}
      return link && (copiedEnd < 0 ? end : copiedEnd)
    }
    const problems: LinkProblemWithSource[] = []
    for (const topic of topics) {
      const messages = await describeMissingCopies(destination, topic, endOf)
      problems.push(...messages.map((message) => problem(byName.get(topic.topic)!, message)))
    }
    return problems
  } catch (error) {
    // A cluster without this API has no schedule topics.
    if (error instanceof KafkaError && error.error === 'UNSUPPORTED_VERSION') return []
    if (!isExpectedLinkError(error)) throw error
    const message = `schedule topics could not be checked for missing copies: ${messageOfError(error)}`
    return promoted
      .slice(0, 1)
      .map((topic) => ({ ...problem(topic, message), severity: 'warning', names: [], count: 0 }))
  }
}
