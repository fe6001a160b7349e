// Warnings for deleting a share group or resetting its offsets, if that affects a queue with deletion protection. Both
// changes can expose unfinished jobs to retention.
//
// The warnings are best effort: `briefly` returns undefined if a request fails or is slow.

import { readCompanionTopics } from './companions.ts'
import { briefly } from './deletion-amounts.ts'
import type { PlannedOffsetReset } from './offset-reset.ts'
import type { Cluster } from '../cluster.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { findShareOffsets } from '../share/admin-share-offsets.ts'

/** Call this before the deletion, and print the warnings if it succeeds. */
export async function groupDeletionWarnings(
  cluster: Cluster,
  groupId: string,
  isVisible: (topic: string) => boolean = () => true,
): Promise<string[]> {
  const offsets = (await briefly(cluster, findShareOffsets(cluster, groupId))) ?? []
  const unfinished = offsets.filter(({ topic, lag }) => lag !== null && lag > 0 && isVisible(topic))
  return (await protectedQueuesOf(cluster, unfinished)).map(
    (queue) =>
      `the group left unfinished jobs in the protected queue ${queue}; retention now waits only for other groups`,
  )
}

/** For a dry run, which the protocol can't ask the cluster to validate. */
export async function shareResetWarnings(
  cluster: Cluster,
  planned: readonly Pick<PlannedOffsetReset, 'topic' | 'partition' | 'from' | 'to'>[],
): Promise<string[]> {
  const forward = planned.filter(({ from, to }) => (to ?? 0) > (from ?? 0))
  return (await protectedQueuesOf(cluster, forward)).map(
    (queue) => `queue ${queue} is protected, so this reset is refused if retention would delete jobs that it skips`,
  )
}

async function protectedQueuesOf(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<string[]> {
  const names = [...new Set(partitions.map(({ topic }) => topic))]
  const topics = names.length === 0 ? undefined : await briefly(cluster, readCompanionTopics(cluster, names))
  return names.filter((name) => topics?.isQueue(name) === true && topics.protectionOf(name) !== undefined)
}
