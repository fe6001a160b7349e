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

export interface TopicReaders {
  /** The groups that have an offset in the topic, of those that the caller may describe. */
  readonly visible: readonly ReadingGroup[]
  /** Whether other groups read it. It is `unknown` if ACLs may hide some, and the broker does not say. */
  readonly hidden: 'none' | 'some' | 'unknown'
}

/** `exceptGroup` does not count as hidden if the caller may describe its configs. Throws KafkaError, RequestError. */
export async function findTopicReaders(cluster: Cluster, topic: string, exceptGroup = ''): Promise<TopicReaders> {
  let hidden: TopicReaders['hidden'] = 'none'
  const onFound = (readers: TopicReaders['hidden']): void => void (hidden = readers)
  const onFailure = (_group: string | null, error: unknown): void => {
    if (!(error instanceof KafkaError && error.error.endsWith('_AUTHORIZATION_FAILED'))) throw error
  }
  const groups = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    fetchAllGroupOffsets(cluster, { hidden: { readersOf: topic, exceptGroup, onFound }, onFailure }),
  )
  const visible = groups.flatMap(({ group, isShareGroup, topics }) => {
    const partitions = topics.find(({ name }) => name === topic)?.partitions ?? []
    const offsets = new Map(partitions.map(({ partition, offset }) => [partition, offset]))
    return offsets.size === 0 ? [] : [{ group, isShareGroup, offsets }]
  })
  return { visible, hidden }
}
