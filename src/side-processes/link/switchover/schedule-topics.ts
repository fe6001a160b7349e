// Handles schedule topics when a cluster link's topics become writable, by a planned promotion or by a failover (law
// R14 in docs/laws.md).
//
// Delivery starts as soon as a schedule topic is writable, so these checks guard against duplicate and lost deliveries.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { LinkProblemWithSource } from '#foundation/base/features/link-report.ts'
import { SCHEDULE_PAUSED_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listScheduleTopics, type ScheduleTopic } from '#clients/client/admin/schedules.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { rescheduledMessage, rescheduleMissingCopies } from '#side-processes/restore/missing-copies.ts'
import { describeLinks } from '../link-state.ts'
import { isExpectedLinkError, type LinkedTopic, type PromotionObstacle } from '../link-types.ts'

const mayLackTombstones = ({ partitions }: LinkedTopic): boolean =>
  [...partitions.values()].some((partition) => partition.mayLackTombstones)

/** The schedule topics among `links`. A cluster without the API has none. */
async function scheduleTopicsAmong(
  cluster: Cluster,
  links: readonly LinkedTopic[],
): Promise<[ScheduleTopic, LinkedTopic][]> {
  if (links.length === 0) return []
  const byName = new Map(links.map((link) => [link.name, link]))
  try {
    const topics = (await listScheduleTopics(cluster)).filter(({ topic }) => byName.has(topic))
    return topics.map((topic) => [topic, byName.get(topic.topic)!])
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'UNSUPPORTED_VERSION') return []
    throw error
  }
}

/** Both clusters would deliver the pending schedules of a topic that is not paused in the source. */
export async function findUnpausedSchedules(
  source: Cluster,
  links: readonly LinkedTopic[],
): Promise<PromotionObstacle[]> {
  const message = `it still delivers its schedules in the source: set ${SCHEDULE_PAUSED_CONFIG}=true there`
  return (await scheduleTopicsAmong(source, links))
    .filter(([{ isPaused }]) => !isPaused)
    .map(([{ topic }]) => ({ kind: 'written', topic, partition: null, message }))
}

/**
 * Pauses the schedule topics that may lack tombstones, which would deliver cancelled or already delivered schedules.
 * Call it before a failover makes them writable. Returns the topics that could not be paused and must stay linked, each
 * with the reason.
 */
export async function pauseIncompleteSchedules(
  destination: Cluster,
  links: readonly LinkedTopic[],
): Promise<Map<string, string>> {
  const unfinished = new Map<string, string>()
  for (const [{ topic: name }] of await scheduleTopicsAmong(destination, links.filter(mayLackTombstones))) {
    await alterConfig(destination, { type: 'topic', name }, { [SCHEDULE_PAUSED_CONFIG]: 'true' }).catch(
      (error: unknown) => {
        if (!isExpectedLinkError(error)) throw error
        unfinished.set(name, `it may lack tombstones, and could not be paused (${error.message})`)
      },
    )
  }
  return unfinished
}

/**
 * Reschedules the records that the source delivered, but that the link had not yet copied from the target topic. Call
 * it after a failover, with all promoted topics. Failed requests are returned as problems, because the topics are
 * already writable.
 */
export async function recoverSchedules(
  destination: Cluster,
  promoted: readonly LinkedTopic[],
): Promise<LinkProblemWithSource[]> {
  const problems: LinkProblemWithSource[] = []
  const report = ({ sourceClusterId, name }: LinkedTopic, severity: string, message: string): void =>
    void problems.push({ sourceClusterId, kind: 'topic', severity, message, names: [name], count: 1 })
  try {
    const topics = await scheduleTopicsAmong(destination, promoted)
    if (topics.length === 0) return []
    const links = new Map((await describeLinks(destination)).map((link) => [link.sourceTopicId, link]))
    // A target that is still linked has no final end, so its last report counts.
    const endOf = (topicId: string, partition: number): number | undefined => {
      const link = links.get(topicId)
      const { copiedEnd = -1, end = 0 } = link?.partitions.get(partition) ?? {}
      return link && (copiedEnd < 0 ? end : copiedEnd)
    }
    for (const [topic, link] of topics) {
      if (topic.isPaused && mayLackTombstones(link)) {
        const advice = `check its overdue schedules, and then delete its config ${SCHEDULE_PAUSED_CONFIG}`
        report(link, 'error', `it is paused, because it may hold schedules that were cancelled or delivered: ${advice}`)
      }
      const missing = await rescheduleMissingCopies(destination, topic, endOf)
      if (missing.rescheduled > 0) report(link, 'warning', rescheduledMessage(missing.rescheduled))
      for (const message of missing.problems) report(link, 'error', message)
    }
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    const message = `schedule topics could not be checked for missing copies (${messageOfError(error)}); repeat this command`
    const { sourceClusterId } = promoted[0]!
    problems.push({ sourceClusterId, kind: 'topic', severity: 'warning', message, names: [], count: 0 })
  }
  return problems
}
