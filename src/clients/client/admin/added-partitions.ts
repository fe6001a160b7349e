// Finds the harm that more partitions would do to a topic. They change the partition that a key maps to, which matters
// only if the topic's present records still count: as a compacted topic's state, or as records that a group has not read.

import { addedPartitionsWarning } from '#foundation/base/config/topic/added-partitions.ts'
import type { TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import type { Cluster } from '../cluster.ts'
import { sampleNewestRecords } from '../consumer/newest-sample.ts'
import { consumerLagAtPosition, findOffsets } from '../partition-offsets.ts'
import { fetchAllGroupOffsets, type GroupCommittedOffsets } from './all-offsets.ts'
import { briefly, measureDeletions } from './deletion-amounts.ts'
import type { DescribedGroup } from './group-descriptions.ts'
import { streamsTopicWarnings } from './streams-warnings.ts'

export interface GrowingTopic {
  readonly name: string
  /** The effective configs after the change. */
  readonly configs: TopicConfigTexts
}

/**
 * Returns one sentence for each harm. What can't be checked in a few seconds counts as harm. `isVisible` is for a caller
 * who acts for another principal than that of the connection.
 */
export async function addedPartitionsRisks(
  cluster: Cluster,
  topics: readonly GrowingTopic[],
  isVisible: (group: Pick<DescribedGroup, 'groupId' | 'sourceTopics' | 'internalTopics'>) => boolean = () => true,
): Promise<string[]> {
  const names = topics.map(({ name }) => name)
  const amounts = await measureDeletions(
    cluster,
    names.map((topic) => ({ topic })),
  )
  const filled = topics.filter((_, i) => amounts[i]!.totalRecords !== 0)
  const allGroups = filled.length === 0 ? [] : await briefly(cluster, fetchAllGroupOffsets(cluster))
  const groups = allGroups?.filter(({ group }) => isVisible({ groupId: group }))
  const risks = await Promise.all(
    filled.map(async ({ name, configs }) => addedPartitionsWarning(name, configs) ?? orderRisk(cluster, name, groups)),
  )
  return [
    ...risks.filter((risk) => risk !== undefined),
    ...(await streamsTopicWarnings(cluster, 'add-partitions', names, isVisible)),
  ]
}

/** `groups` is undefined if they could not be listed. */
async function orderRisk(
  cluster: Cluster,
  topic: string,
  groups: readonly GroupCommittedOffsets[] | undefined,
): Promise<string | undefined> {
  const lagging = groups && (await briefly(cluster, laggingGroups(cluster, topic, groups)))
  if (lagging?.length === 0) return undefined
  const newest = (await briefly(cluster, sampleNewestRecords(cluster, topic, cluster.requestTimeoutMs))) ?? []
  if (newest.length > 0 && newest.every(({ key }) => key === null)) return undefined
  const reader = lagging === undefined ? 'a group may have' : `group ${lagging[0]} has`
  return (
    `${reader} unread records in topic ${topic}, which newer records of the same keys would overtake in the added ` +
    'partitions; first stop the producers, and wait until no group has lag'
  )
}

/** The group that is furthest behind in each partition with unread records. Share groups read in no order anyway. */
async function laggingGroups(
  cluster: Cluster,
  topic: string,
  groups: readonly GroupCommittedOffsets[],
): Promise<string[]> {
  const readers = groups.flatMap(({ group, isShareGroup, topics }) => {
    const committed = isShareGroup ? undefined : topics.find(({ name }) => name === topic)
    if (committed === undefined) return []
    return [{ group, offsets: new Map(committed.partitions.map(({ partition, offset }) => [partition, offset])) }]
  })
  if (readers.length === 0) return []
  const partitions = cluster.topic(topic)?.partitions ?? []
  const starts = await findOffsets(
    cluster,
    partitions.map(({ partition }) => ({ topic, partition, at: 'beginning' })),
  )
  const slowest = starts.map(({ partition, offset: start }) =>
    readers
      .map(({ group, offsets }) => ({ group, partition, lagFrom: Math.max(start, offsets.get(partition) ?? 0) }))
      .reduce((a, b) => (b.lagFrom < a.lagFrom ? b : a)),
  )
  const ends = await findOffsets(
    cluster,
    slowest.map(({ partition, lagFrom }) => ({ topic, partition, lagFrom, at: 'end' })),
  )
  return slowest.filter(({ lagFrom }, i) => consumerLagAtPosition(ends[i]!, lagFrom) > 0).map(({ group }) => group)
}
