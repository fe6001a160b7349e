// Finds the harm of a deletion that its request does not name: finished jobs that run again, unfinished ones that are
// lost, a transaction that is cut, and what depends on a topic. The command line and the HTTP API ask for consent to it.

import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { type CompanionTopics, companionContents } from '#foundation/base/features/companion-topics.ts'
import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'
import { plural } from '#foundation/base/text/amounts.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { findOffsets, type TopicPartition } from '../partition-offsets.ts'
import { describeShareSource } from '../redrive/dead-letter-topics.ts'
import { findShareOffsets } from '../share/admin-share-offsets.ts'
import { describeConfig } from './configs.ts'
import { briefly } from './deletion-amounts.ts'
import type { DescribedGroup } from './group-descriptions.ts'
import { findGroup } from './groups.ts'
import { describeIceberg } from './iceberg.ts'
import { listSchedules } from './schedules.ts'
import { streamsTopicWarnings } from './streams-warnings.ts'
import { findTopicReaders } from './topic-readers.ts'
import { describeTopics } from './topics.ts'
import { topicsWithWebhook, webhookDeletionWarning } from './webhook-warnings.ts'

/** The records of a partition from its log start offset `from` up to `offset`. */
export interface TrimmedRange extends TopicPartition {
  readonly from: number
  readonly offset: number
}

/** For a caller who acts for another principal than that of the connection. */
interface Visibility {
  readonly topic: (name: string) => boolean
  readonly group: (group: DescribedGroup) => boolean
}

const PARTITIONS_SHOWN_MAX = 3

/** The harm of deleting the group's offsets in the selected topics. Throws KafkaError, RequestError. */
export async function rerunHarm(
  cluster: Cluster,
  groupId: string,
  isSelected: (topic: string) => boolean,
): Promise<string | undefined> {
  const group = await findGroup(cluster, groupId)
  // The broker refuses a group with members.
  if (group?.type !== 'share' || group.members.length > 0) return undefined
  const started = (await findShareOffsets(cluster, groupId)).filter(({ startOffset }) => startOffset !== null)
  const finished: string[] = []
  for (const [topic, partitions] of Map.groupBy(started, (progress) => progress.topic)) {
    if (!isSelected(topic) || !(await describeShareSource(cluster, groupId, topic)).isQueue) continue
    const starts = await findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at: 'beginning' })),
    )
    const count = partitions.reduce((sum, { startOffset }, i) => sum + Math.max(0, startOffset! - starts[i]!.offset), 0)
    if (count > 0) finished.push(`${plural(count, 'finished job')} of ${topic}`)
  }
  return finished.length === 0 ? undefined : `workers that return to the group would run ${finished.join(', ')} again`
}

/** The harm of deleting the ranges, if the topic is a queue. Throws KafkaError, RequestError. */
export async function unfinishedJobsHarm(
  cluster: Cluster,
  topic: string,
  trimmed: readonly TrimmedRange[],
): Promise<string | undefined> {
  if ((await visibleConfigOf(cluster, topic, QUEUE_CONFIG)) !== 'true') return undefined
  const { visible, hidden } = await findTopicReaders(cluster, topic)
  // A hidden group may have finished nothing.
  const groups = hidden === 'none' ? visible.filter(({ isShareGroup }) => isShareGroup) : []
  let count = 0
  for (const { partition, from, offset } of trimmed) {
    const starts = groups.map(({ offsets }) => Math.max(from, offsets.get(partition) ?? from))
    count += Math.max(0, offset - (starts.length === 0 ? from : Math.min(...starts)))
  }
  const doubt = hidden === 'none' ? '' : ', as far as you may describe its groups'
  return count === 0 ? undefined : `that deletes up to ${plural(count, 'unfinished job')} of ${topic}${doubt}`
}

/** Says why the ranges must not be deleted, if a transaction is open within one. Throws KafkaError, RequestError. */
export async function cutTransactionProblem(
  cluster: Cluster,
  trimmed: readonly TrimmedRange[],
): Promise<string | undefined> {
  const wanted = trimmed.map((partition) => ({ ...partition, at: 'end' as const }))
  const stable = await findOffsets(cluster, wanted, cluster.requestTimeoutMs, 'read_committed')
  const cut = trimmed.filter(({ offset }, i) => stable[i]!.offset < offset).map(partitionName)
  if (cut.length === 0) return undefined
  const more = cut.length > PARTITIONS_SHOWN_MAX ? ` and ${cut.length - PARTITIONS_SHOWN_MAX} more` : ''
  return (
    `nothing was deleted, because that would cut an open transaction in ${cut.slice(0, PARTITIONS_SHOWN_MAX).join(', ')}${more}, ` +
    'and consumers would get only the rest of it; wait until it has ended, or abort it'
  )
}

/**
 * Says why the ranges, or else the whole topic, must not be deleted, if the topic's Iceberg table lacks some of their
 * records. Throws KafkaError, RequestError.
 */
export async function tableGapProblem(
  cluster: Cluster,
  topic: string,
  trimmed?: readonly TrimmedRange[],
): Promise<string | undefined> {
  if (((await visibleConfigOf(cluster, topic, ICEBERG_MODE_CONFIG)) ?? 'off') === 'off') return undefined
  const { topicId, partitions } = (await describeTopics(cluster, [topic]))[0]!
  const [table] = (await describeIceberg(cluster, { topicId })).tables
  const find = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map(({ partition }) => ({ topic, partition, at })),
    )
  const starts = await find('beginning')
  const count = (trimmed ?? (await find('end'))).reduce(
    (sum, { partition, offset }) =>
      sum + Math.max(0, offset - Math.max(starts[partition]!.offset, table?.offsets.get(partition) ?? 0)),
    0,
  )
  if (count === 0) return undefined
  return (
    `nothing was deleted, because the Iceberg table of ${topic} lacks the records of ${plural(count, 'offset')}; wait with ` +
    `"chronik iceberg status ${topic} --wait 600", or set ${ICEBERG_MODE_CONFIG}=off to do without them`
  )
}

/** Undefined if the topic does not exist, or the caller may neither delete it nor describe its configs. */
async function visibleConfigOf(cluster: Cluster, topic: string, name: string): Promise<string | null | undefined> {
  const configs = await describeConfig(cluster, { type: 'topic', name: topic }, name).catch((error: unknown) => {
    if (error instanceof KafkaError && /^TOPIC_AUTHORIZATION_FAILED$|^UNKNOWN_TOPIC/.test(error.error)) return []
    throw error
  })
  return configs.find((config) => config.name === name)?.value
}

/** What is lost with the topics, apart from their own records. Schedules that can't be listed count as lost. */
export async function topicDeletionHarms(
  cluster: Cluster,
  names: readonly string[],
  family: CompanionTopics | undefined,
  isVisible: Visibility = { topic: () => true, group: () => true },
): Promise<string[]> {
  const harms = await streamsTopicWarnings(cluster, 'delete', names, isVisible.group)
  harms.push(...(await topicsWithWebhook(cluster, names)).map(webhookDeletionWarning))
  if (family === undefined) return harms
  const owners = family.ownersOf(names[0]!).filter(({ topic, owner }) => topic === names[0] && family.has(owner))
  for (const companion of owners.filter(({ owner }) => isVisible.topic(owner)))
    harms.push(`deleting ${companion.topic} loses ${companionContents(companion)}`)
  for (const companion of family.leftOutOf(names)) {
    const { role, owner, topic } = companion
    if (role !== 'schedule' || !names.includes(owner)) continue
    if ((await briefly(cluster, listSchedules(cluster, topic, { limit: 1 })))?.schedules.length === 0) continue
    harms.push(`${companionContents(companion)}${isVisible.topic(topic) ? ` in ${topic}` : ''} are deleted too`)
  }
  return harms
}
