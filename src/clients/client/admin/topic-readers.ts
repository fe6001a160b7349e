// Finds the groups that read a topic, before a change that affects them all.

import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { fetchAllGroupOffsets } from './all-offsets.ts'

export interface ReadingGroup {
  readonly group: string
  readonly isShareGroup: boolean
  /** By partition. For a share group, they are start offsets. */
  readonly offsets: ReadonlyMap<number, number>
}

/** The groups that have an offset in the topic, of those that the caller may describe. Throws KafkaError, RequestError. */
export async function findTopicReaders(cluster: Cluster, topic: string): Promise<ReadingGroup[]> {
  const onFailure = (_group: string | null, error: unknown): void => {
    if (!(error instanceof KafkaError && error.error.endsWith('_AUTHORIZATION_FAILED'))) throw error
  }
  const groups = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    fetchAllGroupOffsets(cluster, { allowsHidden: true, onFailure }),
  )
  return groups.flatMap(({ group, isShareGroup, topics }) => {
    const partitions = topics.find(({ name }) => name === topic)?.partitions ?? []
    const offsets = new Map(partitions.map(({ partition, offset }) => [partition, offset]))
    return offsets.size === 0 ? [] : [{ group, isShareGroup, offsets }]
  })
}
