// Finds the cut at which each topic of a cluster link fails over (decision 0109). The link stages its cuts along with
// each topic's generation, which rises when a process takes the topic over, and when its promotion begins.
//
// A cut `isChosen` once a failover has picked it and stored it again. `leftOut` names the partitions that it does not
// cover.

import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type StagedCut, type StagedTopic, StagingTopic } from '../cut/staging-topic.ts'
import { describeLinks } from '../link-state.ts'
import type { LinkedTopic } from '../link-types.ts'

export interface TopicCut {
  readonly staging: StagingTopic
  readonly cut: StagedCut
  readonly staged: StagedTopic
}

export const listStagingTopics = (destination: Cluster, topics: readonly LinkedTopic[]): Promise<StagingTopic[]> =>
  StagingTopic.list(
    destination,
    topics.map(({ sourceClusterId }) => sourceClusterId),
  )

/**
 * Returns, by topic id, the last cut of the highest generation. A fenced link may still stage a cut, but can't append
 * it. Throws LinkError, KafkaError, RequestError.
 */
export async function readLatestCuts(stagings: readonly StagingTopic[]): Promise<Map<string, TopicCut>> {
  const latest = new Map<string, TopicCut>()
  for (const staging of stagings) {
    for await (const cut of staging.cuts()) {
      for (const staged of cut.topics) {
        if (staged.generation >= (latest.get(staged.topicId)?.staged.generation ?? -1))
          latest.set(staged.topicId, { staging, cut, staged })
      }
    }
  }
  return latest
}

/**
 * Returns, by topic id, the cuts that a failover completed right before it began to promote these topics, with only the
 * partitions that they cover. The generations prove that no link has written since. Throws as `readLatestCuts` does.
 */
export async function readCompletedCuts(
  destination: Cluster,
  promoting: readonly LinkedTopic[],
): Promise<Map<string, TopicCut>> {
  const latest =
    promoting.length === 0 ? undefined : await readLatestCuts(await listStagingTopics(destination, promoting))
  return new Map(
    promoting.flatMap(({ name, topicId, generation, partitions }) => {
      const found = latest?.get(topicId)
      if (found?.cut.isChosen !== true || found.staged.generation + 1 !== generation) return []
      const leftOut = new Set(found.cut.leftOut)
      const covered = found.staged.partitions.filter(({ index }) => !leftOut.has(`${name}-${index}`))
      const isAppended = covered.every(({ index, to }) => (partitions.get(index)?.copiedEnd ?? -1) >= to)
      return isAppended ? [[topicId, { ...found, staged: { ...found.staged, partitions: covered } }] as const] : []
    }),
  )
}

/**
 * Deletes the staging topics of those sources of `promoted` that have no linked topic left. Throws as `readLatestCuts`
 * does.
 */
export async function deleteUnusedStagingTopics(destination: Cluster, promoted: readonly LinkedTopic[]): Promise<void> {
  const links = await describeLinks(destination, { includePartitions: false })
  const inUse = new Set(links.filter(({ phase }) => phase !== LinkPhase.promoted).map((link) => link.sourceClusterId))
  const finished = promoted.filter(({ sourceClusterId }) => !inUse.has(sourceClusterId))
  for (const staging of finished.length === 0 ? [] : await listStagingTopics(destination, finished))
    await staging.delete()
}
